/** The ticket of a command names the leader that may carry it out, by its incarnation, and the command, by a random id (P46). */
import type { ClusterMap } from "../wire/generated/messages.ts";

/** Builds a ticket (idempotency key) that is valid for the leader which issued this map. */
export function formatTicket({ lives }: ClusterMap, id: string): string {
  return `${lives?.at(-1)?.id ?? ""}.${id}`;
}

/** Whether the ticket is for the leader that has issued this map. */
export function isTicketOf(map: ClusterMap, ticket: string): boolean {
  return ticket.startsWith(formatTicket(map, ""));
}
