/**
 * Checks listings against the operations on the listed files. A listing is not an operation on one register, and need not show a
 * single moment. It promises this (`qdfs help consistency`):
 * - It has every put that returned before it began, at that version or a later one, unless a removal may have followed.
 * - It has no file whose removal returned before it began, unless the file may have been written again.
 * - It has no file or version that no operation created. A change with an unknown outcome may be shown, and be undone later.
 *
 * For eventual listings, and for those that report that something may be missing, only the last point counts.
 */

import { countWhile } from "../../core/base/count-while.ts";
import { CHECK_VIOLATIONS_MAX } from "../../core/limits.ts";
import { FileChanges } from "./file-changes.ts";
import type { RecordedListing, RecordedOperation } from "./history.ts";
import type { CheckOptions } from "./linearizability.ts";
import type { Violation } from "./verdict.ts";

export interface ListingVerdict {
  readonly verdict: "ok" | "violated";
  readonly listingsChecked: number;
  readonly listingsViolated: number;
  /** One violation for each of the first few listings, in order. */
  readonly violations: readonly Violation[];
}

export function checkListings(
  operations: readonly RecordedOperation[],
  listings: Iterable<RecordedListing>,
  { tombstonesErased = false, listsOnlyChosen = false }: CheckOptions = {},
): ListingVerdict {
  const files = FileChanges.of(operations, { tombstonesErased, listsOnlyChosen });
  const paths = [...files.keys()].sort();
  const violations: Violation[] = [];
  let listingsChecked = 0;
  let listingsViolated = 0;
  for (const listing of listings) {
    listingsChecked++;
    const violation = violationOf(listing, files, paths);
    if (violation !== undefined && listingsViolated++ < CHECK_VIOLATIONS_MAX) violations.push(violation);
  }
  return { verdict: listingsViolated > 0 ? "violated" : "ok", listingsChecked, listingsViolated, violations };
}

/** `paths` are the sorted keys of `files`. */
function violationOf(
  listing: RecordedListing,
  files: ReadonlyMap<string, FileChanges>,
  paths: readonly string[],
): Violation | undefined {
  const listed = new Map(listing.entries.map(({ path, version }) => [path, version]));
  for (const [path, version] of listed) {
    const file = files.get(path);
    const violation = file === undefined ? inventedFile(listing, path) : wrongEntry(listing, file, path, version);
    if (violation !== undefined) return violation;
  }
  if (!isComplete(listing)) return undefined;
  const directory = listing.path === "/" ? "/" : `${listing.path}/`;
  for (let at = countWhile(paths, (path) => path < directory); paths[at]?.startsWith(directory); at++) {
    const path = paths[at] ?? "";
    const put = listed.has(path) ? undefined : files.get(path)?.putThatMustBeListed(listing);
    if (put === undefined) continue;
    return found(listing, path, "a listing lacks a file whose put had returned before it began", [put]);
  }
  return undefined;
}

function wrongEntry(listing: RecordedListing, file: FileChanges, path: string, version: number): Violation | undefined {
  const makers = file.makersOf(version, listing);
  if (makers.length === 0) return found(listing, path, `a listing shows version ${version}, which no operation had created`, []);
  if (!isComplete(listing)) return undefined;
  const newer = file.newerReturnedBefore(version, listing);
  if (newer?.kind === "rm") {
    return found(listing, path, `a listing shows version ${version} of a file whose removal had returned before it began`, [
      newer,
    ]);
  }
  if (newer !== undefined) {
    return found(listing, path, `a listing shows version ${version}; version ${newer.version} had returned before it began`, [
      newer,
    ]);
  }
  const removal = file.removalAfterAll(makers, listing);
  if (removal === undefined) return undefined;
  return found(listing, path, "a listing shows a file whose removal had returned before it began", [removal]);
}

function inventedFile(listing: RecordedListing, path: string): Violation {
  return found(listing, path, "a listing shows a file that no operation wrote", []);
}

function isComplete({ complete, guarantee }: RecordedListing): boolean {
  return complete !== false && (guarantee === undefined || guarantee === "linearizable");
}

/** Only shows the listing's entry for this file. */
function found(
  listing: RecordedListing,
  path: string,
  contradiction: string,
  operations: readonly RecordedOperation[],
): Violation {
  const shown = { ...listing, entries: listing.entries.filter((entry) => entry.path === path) };
  return { path, contradiction, operations: [...operations, shown] };
}
