/**
 * Decides what the mirror target lacks of one object. The mirror only adds versions, so the target may have some that the source
 * has discarded. Each copied version records its origin, which is its ID and time at the source. Pure.
 */
import type { FileVersion } from "../../../client/types.ts";
import { LOCK, mayRelock, retainedUntilMs } from "../../../core/cluster/retention/locks.ts";
import { originIn, TAGGING, tagsOf } from "../../s3-protocol/attributes.ts";
import type { RemoteObject } from "../import/listing.ts";
import { matcher, timeOf, unseenVersions } from "../import/matching.ts";

type Headers = FileVersion["headers"];

export interface Plan {
  /** The versions and delete markers to add, oldest first. */
  readonly missing: readonly RemoteObject[];
  /** The source has nothing of the object any more, so the target gets a deletion. */
  readonly removes: boolean;
  /** The current object is deleted, or goes back to an older version. */
  readonly isLoss: boolean;
  /** Those of `missing` that are stored on top of a newer version. */
  readonly setBack?: ReadonlySet<RemoteObject>;
}

/** The time that a stored version had at the source. Undefined for a deletion, and for what was written here. */
export function originTimeOf({ headers }: FileVersion): number | undefined {
  const origin = originIn(headers);
  return origin && (timeOf(origin) ?? 0);
}

/** `versions`: those of the source, oldest first. `stored`: those of the target, newest first, down to the first that matches. */
export function planFor(versions: readonly RemoteObject[], stored: readonly FileVersion[]): Plan {
  const [top] = stored;
  const isLive = top !== undefined && !top.tombstone;
  const latest = versions.at(-1);
  if (latest === undefined) return { missing: [], removes: isLive, isLoss: isLive };
  const indexOf = matcher(versions);
  const { later, isCurrent } = unseenVersions(versions, stored, indexOf);
  const times = stored.map((version) => timeOf(versions[indexOf(version)] ?? {}) ?? originTimeOf(version));
  const newestMs = times.find((atMs) => atMs !== undefined) ?? 0;
  // Older versions are not fetched, because the target's own rules may have discarded them.
  const missing = later.filter((version) => (timeOf(version) ?? newestMs) >= newestMs);
  const setBack = new Set(missing.at(-1) !== latest && (missing.length > 0 || !isCurrent) ? [latest] : []);
  missing.push(...setBack);
  const isBack = latest.isDeleteMarker || (timeOf(latest) ?? newestMs) < newestMs;
  return { missing, removes: false, isLoss: isLive && missing.length > 0 && isBack, setBack };
}

/** The source's versions with content that are not among `stored`. */
export function lackingVersions(versions: readonly RemoteObject[], stored: readonly FileVersion[]): readonly RemoteObject[] {
  const found = new Set(stored.map(matcher(versions)));
  return versions.filter(({ isDeleteMarker }, at) => !isDeleteMarker && !found.has(at));
}

/** Adds the earlier versions that the target lacks. Versions can only be appended, so the current one must follow them again. */
export function withEarlierVersions(plan: Plan, versions: readonly RemoteObject[], stored: readonly FileVersion[]): Plan {
  const planned = new Set(plan.missing);
  const earlier = lackingVersions(versions, stored).filter((version) => !planned.has(version));
  if (earlier.length === 0) return plan;
  const missing = [...earlier, ...(planned.size > 0 ? planned : versions.slice(-1))];
  return { ...plan, missing, setBack: new Set(missing) };
}

/** The amendment that gives a stored version the tags and the lock of the source. It never weakens a lock. */
export function amendmentFor(own: Headers, source: Headers, nowMs: number): Headers {
  const changes: Record<string, string> = {};
  const sorted = (headers: Headers): string => JSON.stringify([...tagsOf(headers[TAGGING] ?? "")].sort());
  if (sorted(own) !== sorted(source)) changes[TAGGING] = source[TAGGING] ?? "";
  if (source[LOCK.HOLD] === "ON" && own[LOCK.HOLD] !== "ON") changes[LOCK.HOLD] = "ON";
  const isLonger = retainedUntilMs(source) > retainedUntilMs(own);
  const isStricter = source[LOCK.MODE] === "COMPLIANCE" && own[LOCK.MODE] !== "COMPLIANCE";
  if (!isLonger && !isStricter) return changes;
  const until = (isLonger ? source : own)[LOCK.UNTIL] ?? "";
  const wanted = { [LOCK.MODE]: source[LOCK.MODE] ?? "", [LOCK.UNTIL]: until };
  return { ...changes, ...(mayRelock(own, wanted, nowMs, true) ? wanted : { [LOCK.UNTIL]: until }) };
}
