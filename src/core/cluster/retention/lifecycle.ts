/**
 * Lifecycle rules of a bucket: what is deleted automatically, and when. The bucket's settings hold them as JSON. The home
 * of a file applies them (datanode/garbage/expiry/lifecycle-collector.ts). Pure.
 */
import type { Path } from "../../base/ids.ts";
import { DAY_MS } from "../../base/units.ts";
import type { Version } from "../../wire/generated/messages.ts";

export { DAY_MS };

export interface LifecycleRule {
  readonly id: string;
  /** True if the rule is disabled: it is stored, but not applied. */
  readonly isOff?: boolean;
  /** A restore has disabled the rule, and `qdfs restore-backup --activate` enables it again. */
  readonly isPaused?: boolean;
  /** Written by a client of the old API. Such a client looks for the prefix in the rule itself, not in a filter. */
  readonly isOldForm?: boolean;
  /** Only files whose name in the bucket begins with this. */
  readonly prefix: string;
  /** Only versions with all of these tags. */
  readonly tags: Readonly<Record<string, string>>;
  /** Only versions that are larger or smaller than this. */
  readonly aboveBytes?: number;
  readonly belowBytes?: number;
  /** Delete files this long after they were written, or from this time on. */
  readonly expireAfterMs?: number;
  readonly expireFromMs?: number;
  /** Remove a delete marker when no older version is left. */
  readonly expireMarkers?: boolean;
  /** Discard old versions this long after they were replaced. */
  readonly discardAfterMs?: number;
  /** Always keep this many old versions, whatever `discardAfterMs` says. */
  readonly keepOld?: number;
  /** Abort multipart uploads this long after they began. */
  readonly abortAfterMs?: number;
}

/** Whether the rule applies to this version of a file. `key`: the file's name in the bucket. */
export function ruleApplies(
  rule: LifecycleRule,
  key: Path,
  { sizeBytes, headers }: Pick<Version, "sizeBytes" | "headers">,
): boolean {
  const { prefix, tags, aboveBytes = -1, belowBytes = Number.POSITIVE_INFINITY } = rule;
  if (!key.startsWith(prefix) || sizeBytes <= aboveBytes || sizeBytes >= belowBytes) return false;
  const own = new URLSearchParams(headers["x-amz-tagging"] ?? "");
  return Object.entries(tags).every(([name, value]) => own.get(name) === value);
}

/** When the waiting time of a rule ends. As in S3, a number of days ends at the next midnight, UTC. */
export function dueAtMs(afterMs: number, sinceMs: number): number {
  const isDays = afterMs > 0 && afterMs % DAY_MS === 0;
  return isDays ? Math.ceil((sinceMs + afterMs) / DAY_MS) * DAY_MS : sinceMs + afterMs;
}

/** Whether the waiting time of a rule has passed. */
export function hasPassed(afterMs: number, sinceMs: number, nowMs: number): boolean {
  return nowMs >= dueAtMs(afterMs, sinceMs);
}

/** When the rule deletes a file that was written at this time. Undefined: the rule deletes no current versions. */
export function expiresAtMs({ expireAfterMs, expireFromMs }: LifecycleRule, writtenAtMs: number): number | undefined {
  if (expireAfterMs === undefined) return expireFromMs;
  return Math.min(dueAtMs(expireAfterMs, writtenAtMs), expireFromMs ?? Number.POSITIVE_INFINITY);
}

/**
 * Whether the file is to be deleted now. `current`: its current version, which is not a deletion. `passedMs` is that of P59. A
 * rule's fixed date may be older than any jump of the clock, so no unconfirmed jump brings it closer.
 */
export function isExpired(rule: LifecycleRule, { writtenAtMs }: Version, passedMs: (sinceMs?: number) => number): boolean {
  const { expireAfterMs, expireFromMs = Number.POSITIVE_INFINITY } = rule;
  return (
    passedMs() >= expireFromMs || (expireAfterMs !== undefined && hasPassed(expireAfterMs, writtenAtMs, passedMs(writtenAtMs)))
  );
}

/** Whether an old version is to be discarded now. `newerOld`: how many old versions are newer. */
export function isOldVersionExpired(rule: LifecycleRule, replacedAtMs: number, newerOld: number, nowMs: number): boolean {
  const { discardAfterMs, keepOld = 0 } = rule;
  return discardAfterMs !== undefined && newerOld >= keepOld && hasPassed(discardAfterMs, replacedAtMs, nowMs);
}
