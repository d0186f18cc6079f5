/** An expired token or S3 key is marked in the map, so that it stays expired when the clock is set back (P59). Pure. */
import type { Account, ClusterMap } from "../../wire/generated/messages.ts";
import { hasVote } from "./agreement.ts";

/** A time before all that a clock can show. */
const LONG_AGO_MS = 1;

/** The time to which the clock is compared when the account is used; 0: it never expires. */
export function validUntilMs({ untilMs, expired }: Pick<Account, "untilMs" | "expired">): number {
  return expired ? LONG_AGO_MS : untilMs;
}

/**
 * Returns the same map if nothing is to be marked. With three or more machines, one wrong clock cannot revive an expired token,
 * so none is marked.
 */
export function withExpiredMarked(map: ClusterMap, nowMs: number): ClusterMap {
  const isDue = ({ untilMs, expired }: Account): boolean => !expired && untilMs !== 0 && untilMs < nowMs;
  if (!map.accounts?.some(isDue) || hasVote(map)) return map;
  return { ...map, accounts: map.accounts.map((account) => (isDue(account) ? { ...account, expired: true } : account)) };
}
