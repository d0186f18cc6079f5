/** Idempotency keys (tickets): a command is executed once, however often it is retried (P46). */

import { QdfsError } from "../core/base/errors.ts";
import { BoundedCache } from "../core/base/memory/bounded-cache.ts";
import { isTicketOf } from "../core/cluster/ticket.ts";
import type { ClusterMap } from "../core/wire/generated/messages.ts";

/** The size of the ticket cache. At least the last 10,000 tickets are kept. */
const TICKETS_MAX = 20_000;
const TICKET_CHARS_MAX = 128;

/** The tickets of one kind of command. */
export class Tickets<Answer> {
  readonly #answers = new BoundedCache<string, Promise<Answer>>(TICKETS_MAX);

  /**
   * Runs the command once per ticket, and always if there is no ticket. Only the leader calls this, with its current map.
   * @throws QdfsError CONFIGURATION_STALE: the ticket is for another leader; BAD_REQUEST; or like `carryOut`
   */
  async once(map: ClusterMap, ticket: string | undefined, carryOut: () => Promise<Answer>): Promise<Answer> {
    if (!ticket) return await carryOut();
    if (ticket.length > TICKET_CHARS_MAX)
      throw new QdfsError("BAD_REQUEST", `a ticket has at most ${TICKET_CHARS_MAX} characters`);
    if (!isTicketOf(map, ticket)) throw new QdfsError("CONFIGURATION_STALE", "the command was meant for an earlier leader");
    // Errors are cached, too. Otherwise a late retry could succeed after the operator has seen the command fail.
    const answer = this.#answers.get(ticket) ?? carryOut();
    this.#answers.set(ticket, answer);
    return await answer;
  }
}
