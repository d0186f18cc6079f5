/**
 * The numbers of a file's archived versions (P37). A bucket with versioning keeps every version, but a head has room for a few.
 * The others move to registers of their own (datanode/coordinator/archive.ts). The head lists their numbers as ranges: the first
 * and the last number of each, ascending.
 */
import { NO_BYTES } from "../base/bytes.ts";
import { checksumOf } from "../base/checksum.ts";
import { type Head, Kind, type Older, type Version } from "../wire/generated/messages.ts";

/** The highest number that a version of the file ever had. No number is assigned twice (I3). */
export function lastNumber({ current, older }: Head): number {
  return Math.max(current.version, older?.last ?? 0);
}

/** The newest archived version; 0: the archive is empty. */
export function newestArchived({ older }: Head): number {
  return older?.archived.at(-1) ?? 0;
}

export function isArchived({ older }: Head, version: number): boolean {
  const ranges = older?.archived ?? [];
  return ranges.some((first, at) => at % 2 === 0 && first <= version && version <= (ranges[at + 1] ?? 0));
}

/** Whether an old version of `seen` cannot have been current since, because `newest` still has one of its successors. */
export function hasStayedOld({ version }: Version, seen: Head, newest: Head): boolean {
  const [archived = 0] = archivedBelow(newest, seen.current.version + 1);
  const numbers = [archived, newest.current.version, ...newest.history.map((one) => one.version)];
  return numbers.some((number) => version < number && number <= seen.current.version);
}

/** How many versions are archived, as the head says. A damaged head can say anything. */
export function archivedCount({ older }: Head): number {
  return pairs(older?.archived ?? []).reduce((sum, [first, last]) => sum + Math.max(0, last - first + 1), 0);
}

/** The archived versions below a number, newest first. */
export function* archivedBelow({ older }: Head, below: number): Generator<number, undefined> {
  for (const [first, last] of pairs(older?.archived ?? []).toReversed()) {
    for (let version = Math.min(last, below - 1); version >= first; version -= 1) yield version;
  }
}

/** The number of the archived version at this index, counted from the newest. Undefined if there are too few. */
export function archivedAt({ older }: Head, index: number): number | undefined {
  let left = index;
  for (const [first, last] of pairs(older?.archived ?? []).toReversed()) {
    if (last - left >= first) return last - left;
    left -= Math.max(0, last - first + 1);
  }
  return undefined;
}

/** Builds the head's `older` field, which describes versions that the head does not hold. Undefined if there are none. */
export function olderWith(
  current: number,
  last: number,
  archived: readonly number[],
  storedBytes: number,
  savedBytes: number = 0,
): Older | undefined {
  if (archived.length > 0)
    return { last, archived, storedBytes: Math.max(0, storedBytes), ...(savedBytes > 0 && { savedBytes }) };
  return last > current ? { last, archived, storedBytes: 0 } : undefined;
}

export function withArchived(ranges: readonly number[], version: number): readonly number[] {
  const others = pairs(withoutArchived(ranges, version));
  const joined: [number, number] = [version, version];
  const apart = others.filter(([first, last]) => {
    if (last + 1 === version) joined[0] = first;
    else if (first - 1 === version) joined[1] = last;
    else return true;
    return false;
  });
  return [...apart, joined].sort(([a], [b]) => a - b).flat();
}

export function withoutArchived(ranges: readonly number[], version: number): readonly number[] {
  return pairs(ranges).flatMap(([first, last]): number[] => {
    if (version < first || last < version) return [first, last];
    return [...(first < version ? [first, version - 1] : []), ...(version < last ? [version + 1, last] : [])];
  });
}

/** The ranges without the numbers above `most`. */
export function archivedUpTo(ranges: readonly number[], most: number): readonly number[] {
  return pairs(ranges).flatMap(([first, last]) => (first <= most ? [first, Math.min(last, most)] : []));
}

function pairs(ranges: readonly number[]): readonly (readonly [first: number, last: number])[] {
  return ranges.flatMap((first, at) => (at % 2 === 0 ? [[first, ranges[at + 1] ?? first] as const] : []));
}

/**
 * An archived version as its own register holds it. The register's numbers are its own, and a tombstone there would be collected
 * as garbage.
 */
export function toArchive(version: Version): Version {
  if (!version.tombstone) return version;
  return { ...version, tombstone: false, kind: Kind.DELETED, checksum: checksumOf(NO_BYTES) };
}

/** The reverse of `toArchive`. */
export function fromArchive(stored: Version, version: number): Version {
  if (stored.kind !== Kind.DELETED) return { ...stored, version };
  return { ...stored, version, tombstone: true, kind: Kind.FILE, checksum: "" };
}
