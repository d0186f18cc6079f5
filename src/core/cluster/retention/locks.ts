/**
 * Locks of versions, as S3 has them. Nobody can discard a locked version before its time. The lock is in the version's headers,
 * so it changes without a new version. Only buckets with versioning have locks. A lock is checked when a version is discarded,
 * when a lock changes, and before a head drops a version, because somebody may have replaced the settings of the bucket. Pure.
 */
import type { Version } from "../../wire/generated/messages.ts";

/** The headers with which S3 clients set and see a lock. */
export const LOCK = {
  /** GOVERNANCE or COMPLIANCE. */
  MODE: "x-amz-object-lock-mode",
  /** An ISO date. */
  UNTIL: "x-amz-object-lock-retain-until-date",
  /** The legal hold. While it is ON, the version is locked without a time limit. */
  HOLD: "x-amz-object-lock-legal-hold",
} as const;

type Headers = Version["headers"];

/** Returns the headers without the object lock, because a copy of a version does not inherit its lock. */
export function withoutLock(headers: Headers): Headers {
  const names: readonly string[] = Object.values(LOCK);
  return Object.fromEntries(Object.entries(headers).filter(([name]) => !names.includes(name)));
}

/** Until when the version is retained; 0: it is not. */
export function retainedUntilMs(headers: Headers): number {
  if (headers[LOCK.MODE] === undefined) return 0;
  const until = Date.parse(headers[LOCK.UNTIL] ?? "");
  return Number.isNaN(until) ? 0 : until;
}

/** Whether the version must stay. `bypass`: the caller may ignore locks in governance mode. */
export function isLocked(headers: Headers, nowMs: number, bypass: boolean): boolean {
  if (headers[LOCK.HOLD] === "ON") return true;
  return retainedUntilMs(headers) > nowMs && !(bypass && headers[LOCK.MODE] === "GOVERNANCE");
}

/** Whether a retention lock may change from `before` to `after`. An active lock can be extended, but only in the same mode. */
export function mayRelock(before: Headers, after: Headers, nowMs: number, bypass: boolean): boolean {
  if (retainedUntilMs(before) <= nowMs || (bypass && before[LOCK.MODE] === "GOVERNANCE")) return true;
  return after[LOCK.MODE] === before[LOCK.MODE] && retainedUntilMs(after) >= retainedUntilMs(before);
}
