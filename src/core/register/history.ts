/** Pure functions that decide which old versions a head keeps, which it drops, and which go to the archive (P37). */

import { isLocked } from "../cluster/retention/locks.ts";
import { isKept, type Periods } from "../cluster/retention/versioning.ts";
import { savedBytesOf } from "../wire/extents.ts";
import type { Head, Version } from "../wire/generated/messages.ts";
import { lastNumber, olderWith, withArchived } from "./archived.ts";
import { fileIdOf, withoutClaim } from "./file-id.ts";
import { bytesOfAll, fitsAsPrevious, fitsHistory, HISTORY_BYTES_MAX, historyBytes } from "./history-room.ts";

/** The usual number of versions that move from a head to the archive at a time. */
const ARCHIVED_AT_ONCE = 10;
/** The maximum number of versions archived at a time, if a head has many more versions than it should. */
const ARCHIVED_AT_ONCE_MAX = 100;

export interface HistoryLimits {
  /** Earlier versions that a file keeps. */
  readonly keepVersions: number;
  /** Versions that were replaced before this time are dropped, whatever their number. 0: no limit by age. */
  readonly keepSinceMs: number;
}

/**
 * Whether a version must stay until somebody discards it (P37). Versioning also keeps what was there when it began. So the
 * time at which a version was replaced counts, too. A locked version stays in any case: clocks may disagree about when that was,
 * and somebody may have replaced the settings of the bucket.
 */
export function mustStay(
  periods: Periods,
  { writtenAtMs, headers }: Pick<Version, "writtenAtMs" | "headers">,
  replacedAtMs: number,
): boolean {
  return isKept(periods, writtenAtMs) || isKept(periods, replacedAtMs) || isLocked(headers, replacedAtMs, false);
}

/**
 * The versions that must stay although the head has no room for them. They are archived before the next change. The oldest
 * go first: there are very many if the bucket's settings could not be read for a while.
 */
export function versionsBeyondRetention({ current, history }: Head, keepVersions: number, periods: Periods): readonly Version[] {
  const kept = history.filter((version, at) => mustStay(periods, version, (history[at - 1] ?? current).writtenAtMs));
  const oldest = kept.at(-1);
  if (oldest === undefined) return [];
  // Newer versions count even if they need not stay, because they get their room in the head first.
  const sizeBytes = bytesOfAll([current, ...history.slice(0, history.indexOf(oldest) + 1)]);
  if (sizeBytes > HISTORY_BYTES_MAX) return kept.slice(-ARCHIVED_AT_ONCE_MAX);
  if (history.length < keepVersions + ARCHIVED_AT_ONCE) return [];
  return kept.filter((version) => history.indexOf(version) >= keepVersions).slice(-ARCHIVED_AT_ONCE_MAX);
}

/** The head after these versions have moved to their own registers. What remains is newer than everything in the archive. */
export function archiving(head: Head, versions: readonly Version[]): Head {
  const archived = versions.reduce((ranges, { version }) => withArchived(ranges, version), head.older?.archived ?? []);
  const storedBytes = versions.reduce((sum, { sizeBytes }) => sum + sizeBytes, head.older?.storedBytes ?? 0);
  const savedBytes = versions.reduce((sum, version) => sum + savedBytesOf(version), head.older?.savedBytes ?? 0);
  const newest = versions[0]?.version ?? 0;
  const history = head.history.filter(({ version }) => version > newest);
  return { ...head, history, older: olderWith(head.current.version, lastNumber(head), archived, storedBytes, savedBytes) };
}

/**
 * The history, newest first, limited by number, by age and by the bytes of the chunk lists. The version that is superseded now
 * has age 0. Versions that the bucket keeps stay in any case. `droppedId` is the id of a file whose versions are not wanted.
 */
export function historyAfter(
  base: Head,
  next: Version,
  { keepVersions, keepSinceMs }: HistoryLimits,
  periods: Periods,
  droppedId: string | undefined,
): readonly Version[] {
  if (base.current.version === 0) return base.history;
  const history: Version[] = [];
  let sizeBytes = 0;
  let replacedAtMs = next.writtenAtMs;
  let hasRoom = true;
  const versions = [base.current, ...base.history];
  const superseded = oldestSuperseded(versions, next, periods);
  const isFull = (): boolean => versions.length > keepVersions || !fitsHistory(versions.length, bytesOfAll(versions), next);
  for (const version of versions) {
    if (version === superseded && isFull()) continue;
    sizeBytes += historyBytes(version);
    hasRoom &&= version === base.current || replacedAtMs >= keepSinceMs;
    hasRoom &&= history.length < keepVersions;
    hasRoom &&= fitsHistory(history.length + 1, sizeBytes, next) || fitsAsPrevious([...history, version], next);
    const isWanted = hasRoom && fileIdOf(version) !== droppedId;
    if (isWanted || mustStay(periods, version, replacedAtMs)) history.push(withoutClaim(version));
    replacedAtMs = version.writtenAtMs;
  }
  return history;
}

/**
 * P49: the version that a full history drops before any closed one. It is a write-back that another write-back has extended, so
 * all of its bytes remain in a newer version. `versions` are newest first, and `next` follows them.
 */
function oldestSuperseded(versions: readonly Version[], next: Version, periods: Periods): Version | undefined {
  return versions.findLast((version, at) => {
    const successor = versions[at - 1] ?? next;
    return version.unclosed && successor.unclosed && !mustStay(periods, version, successor.writtenAtMs);
  });
}
