/** Listing by prefix and delimiter: the code that both catalogue stores share. */
import { compareUtf8, LAST_CHARACTER, prefixUpperBound } from "../../core/base/utf8-order.ts";
import { PATH_BYTES_MAX } from "../../core/limits.ts";
import type { FoundNames, NamesQuery } from "../../core/supernode-ports.ts";
import type { NameEntry } from "../../core/wire/generated/messages.ts";

/** A string that sorts after every valid name. */
const BEHIND_ALL = LAST_CHARACTER.repeat(PATH_BYTES_MAX / 4 + 1);

/** The numbers of files that are tried in turn to find an unchanged one below a common prefix. */
const SAMPLE_SIZES: readonly number[] = [2, 32];

/** The names of a page: from `from` on, and before `end`. */
export interface NameRange {
  readonly from: string;
  readonly end: string;
  /** TEXT + `behind` is the first text that sorts after all texts that begin with TEXT + delimiter. */
  readonly behind: string;
}

export function nameRange(query: NamesQuery): NameRange {
  const { prefix, delimiter, after } = query;
  const behind = prefixUpperBound(delimiter) ?? BEHIND_ALL;
  const isGroup = after.startsWith(prefix) && groupOf(query, after) === after;
  const next = isGroup ? after.slice(0, -delimiter.length) + behind : `${after}\u0001`; // no name has a NUL
  return { from: compareUtf8(next, prefix) < 0 ? prefix : next, end: prefixUpperBound(prefix) ?? BEHIND_ALL, behind };
}

/** Files that were deleted before this time need not be listed. */
export function deletedSince({ deletedSinceMs }: NamesQuery): number {
  return deletedSinceMs || Number.MIN_SAFE_INTEGER;
}

/** The common prefix of a name. Undefined if it has none. */
function groupOf({ prefix, delimiter }: NamesQuery, name: string): string | undefined {
  const at = delimiter === "" ? -1 : name.indexOf(delimiter, prefix.length);
  return at === -1 ? undefined : name.slice(0, at + delimiter.length);
}

/**
 * Builds one page from the `names` in the range, given in any order. One name is enough for each common prefix. `list` asks the
 * same store for the files below a common prefix.
 */
export function namePage(query: NamesQuery, names: NameEntry[], list: (query: NamesQuery) => FoundNames): FoundNames {
  const { unchangedSinceMs = 0 } = query;
  const isUnchanged = ({ deleted, writtenAtMs }: NameEntry): boolean => !deleted && writtenAtMs <= unchangedSinceMs;
  const hasUnchanged = (prefix: string): boolean =>
    SAMPLE_SIZES.some((limit) => list({ prefix, delimiter: "", after: "", deleted: false, limit }).entries.some(isUnchanged));
  const entries: NameEntry[] = [];
  let last: string | undefined;
  for (const entry of names.sort((a, b) => compareUtf8(a.name, b.name))) {
    const group = groupOf(query, entry.name);
    if (group !== undefined && group === last) continue;
    if (entries.length === query.limit) return { entries, more: true };
    last = group;
    if (group === undefined) entries.push(entry);
    else if (unchangedSinceMs === 0) entries.push(groupEntry(group));
    else entries.push({ ...groupEntry(group), hasUnchanged: isUnchanged(entry) || hasUnchanged(group) });
  }
  return { entries, more: false };
}

export function groupEntry(name: string): NameEntry {
  const empty = { deleted: false, sizeBytes: 0, version: 0, writtenAtMs: 0, modifiedAtMs: 0, checksum: "", etag: "" };
  return { name, group: true, ...empty };
}
