/**
 * Decides what the copy of one object lacks. The mirror only ever adds versions, so the copy may have versions that the source
 * has discarded. Each copied version records its origin, which is its ID and time at the source. Pure.
 */
import type { FileVersion } from "../../client/types.ts";
import { LOCK, mayRelock, retainedUntilMs } from "../../cluster/locks.ts";
import { formatOrigin, originIn, TAGGING, tagsOf, UPLOAD } from "../attributes.ts";
import type { RemoteObject } from "../import/listing.ts";
import { isCopy, timeOf } from "../import/objects.ts";

type Headers = FileVersion["headers"];

export interface Plan {
  /** The versions and delete markers to add, oldest first. */
  readonly missing: readonly RemoteObject[];
  /** The source has nothing of the object any more, so the copy gets a deletion. */
  readonly removes: boolean;
  /** The current object is deleted, or goes back to an older version. */
  readonly isLoss: boolean;
  /** The last of `missing`, if it is not new, but has become current again at the source. */
  readonly setBackTo?: RemoteObject | undefined;
}

/** Finds the version of the source from which a stored version was made, and returns its index or -1. */
export function matcher(versions: readonly RemoteObject[]): (stored: FileVersion | undefined) => number {
  const indexes = new Map(versions.map((version, at) => [formatOrigin(version), at]));
  return (stored) => {
    const at = indexes.get(stored?.headers[UPLOAD] ?? "") ?? -1;
    const version = versions[at];
    if (stored === undefined || version === undefined || version.isDeleteMarker) return -1;
    // A null version can be replaced within the resolution of its time.
    const isIdentified = (version.versionId ?? "null") !== "null" || version.etag === "";
    return isIdentified || isCopy(stored.headers.etag, stored.sizeBytes, version) ? at : -1;
  };
}

/** The time that a stored version had at the source. Undefined for a deletion, and for what was written here. */
export function originTimeOf({ headers }: FileVersion): number | undefined {
  const origin = originIn(headers);
  return origin && (timeOf(origin) ?? 0);
}

/** `versions`: those of the source, oldest first. `stored`: those of the copy, newest first, down to the first that matches. */
export function planFor(versions: readonly RemoteObject[], stored: readonly FileVersion[]): Plan {
  const [top] = stored;
  const isLive = top !== undefined && !top.tombstone;
  const latest = versions.at(-1);
  if (latest === undefined) return { missing: [], removes: isLive, isLoss: isLive };
  const indexOf = matcher(versions);
  const newestMs = stored.map(originTimeOf).find((atMs) => atMs !== undefined) ?? 0;
  // Older versions are not fetched, because the copy's own rules may have discarded them.
  const missing = versions.slice(knownCount(versions, stored)).filter((version) => (timeOf(version) ?? newestMs) >= newestMs);
  const isCurrent = latest.isDeleteMarker ? top?.tombstone === true : indexOf(top) === versions.length - 1;
  const setBackTo = missing.at(-1) !== latest && (missing.length > 0 || !isCurrent) ? latest : undefined;
  if (setBackTo !== undefined) missing.push(setBackTo);
  const isBack = latest.isDeleteMarker || (timeOf(latest) ?? newestMs) < newestMs;
  return { missing, removes: false, isLoss: isLive && missing.length > 0 && isBack, setBackTo };
}

/** How many of the source's versions, from the oldest, the copy has seen. Delete markers have no origin, and are counted. */
function knownCount(versions: readonly RemoteObject[], stored: readonly FileVersion[]): number {
  const [top] = stored;
  const matched = stored.map(matcher(versions)).find((at) => at !== -1) ?? -1;
  const deletions = leading(stored, ({ tombstone }) => tombstone);
  const markers = leading(versions.slice(matched + 1), ({ isDeleteMarker = false }) => isDeleteMarker);
  const counted = matched + 1 + Math.min(deletions, markers);
  if (matched !== -1 || !top?.tombstone) return counted;
  // The copy may have nothing left but a delete marker, which has kept its time.
  return Math.max(counted, 1 + versions.findIndex((version) => version.isDeleteMarker && timeOf(version) === top.writtenAtMs));
}

function leading<Item>(items: readonly Item[], isCounted: (item: Item) => boolean): number {
  const end = items.findIndex((item) => !isCounted(item));
  return end === -1 ? items.length : end;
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
