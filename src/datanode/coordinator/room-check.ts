/**
 * Asks the replicas whether they have room, before inline bytes are proposed (P6). Otherwise those with room would accept, and
 * the others would have to use their reserves.
 */

import { isOperatingFailure, messageOf } from "../../core/base/errors.ts";
import type { NodeNumber } from "../../core/base/ids.ts";
import { nodeOf, replicasOf } from "../../core/cluster/map/map.ts";
import { QUORUM_TIMEOUT_MS } from "../../core/limits.ts";
import { Tally, writeNeed } from "../../core/register/quorum.ts";
import type { Configuration } from "../../core/wire/generated/messages.ts";
import { NO_ROOM } from "../health/alarms.ts";
import type { AdoptedMap } from "../membership/adopted-map.ts";
import type { Peers } from "../membership/peers.ts";

export class RoomCheck {
  readonly #maps: AdoptedMap;
  readonly #peers: Peers;
  /** The DataNodes that were asked to use their reserve, until they report room. The map may not say yet that they are full. */
  readonly #onReserve = new Set<NodeNumber>();

  constructor(maps: AdoptedMap, peers: Peers) {
    this.#maps = maps;
    this.#peers = peers;
  }

  noteReserveUse(node: NodeNumber): void {
    this.#onReserve.add(node);
  }

  /** Whether too many replicas seem to be full. That is only a hint: it may be old, and small files may still fit. */
  mayLackRoom({ sets }: Configuration): boolean {
    const { map } = this.#maps;
    if (sets.some(({ nodes }) => nodes.some((node) => this.#onReserve.has(node)))) return true;
    return sets.some(({ nodes, w }) => nodes.filter((node) => !nodeOf(map, node).full).length < w);
  }

  /**
   * Returns as soon as a write quorum has room. A refusal waits for all replicas, so that it names every full one.
   * @throws QdfsError STORAGE_FULL, QUORUM_UNAVAILABLE
   */
  async requireRoom(configuration: Configuration): Promise<void> {
    const tally = new Tally(configuration, writeNeed);
    const won = Promise.withResolvers<void>();
    const answers = replicasOf(configuration).map(async (node) => {
      await this.#ask(node, tally);
      if (tally.vote() === "won") won.resolve();
    });
    await Promise.race([won.promise, Promise.all(answers)]);
    if (tally.vote() === "lost") throw tally.unavailable("write");
  }

  async #ask(node: NodeNumber, tally: Tally): Promise<void> {
    try {
      const { sequence } = await this.#peers.call(node, 0, { sequence: {} }, QUORUM_TIMEOUT_MS / 3);
      if (sequence?.full) tally.no(node, NO_ROOM, "STORAGE_FULL");
      else {
        tally.yes(node);
        this.#onReserve.delete(node);
      }
    } catch (error) {
      if (!isOperatingFailure(error)) throw error;
      if (this.#peers.doubtful(node)) tally.no(node, messageOf(error)); // any other may still answer the accept
    }
  }
}
