/** Finds the files in which a purge may have something to delete. Scans bypass the cache of heads, which clients need. */

import { ignoreFailure, isOperatingFailure } from "../../../core/base/errors.ts";
import type { Path } from "../../../core/base/ids.ts";
import { isInternalName, markerOf } from "../../../core/base/register-name.ts";
import type { NodeStore } from "../../../core/datanode-ports.ts";
import { MIB } from "../../../core/limits.ts";
import { newestArchived } from "../../../core/register/archived.ts";
import { isFullPage } from "../../../core/store-page.ts";
import { readableHead } from "../../../core/wire/codec.ts";
import type { TimeSlice } from "../../../core/workers/time-slice.ts";
import type { Replica } from "../../replica/replica.ts";
import { pathPages } from "../../replica/store-pages.ts";

/** At most this many heads are examined in one turn of the event loop. */
const HEADS_PER_PAGE = 256;
/** The total length of the names that a sequential scan keeps in memory. */
export const FOUND_CHARACTERS_MAX = MIB;

export interface PurgeScan {
  readonly store: NodeStore;
  readonly replica: Pick<Replica, "readBetweenCommits">;
  readonly slice: TimeSlice;
  /** Whether this node purges the file. */
  readonly isOurs: (name: Path) => boolean;
  readonly isStopped: () => boolean;
}

/** Yields each file at or below `prefix` at most once, and leaves out most of those that have only a live version. */
export async function* purgeCandidates(scan: PurgeScan, prefix: Path): AsyncGenerator<Path, undefined> {
  // If a row cannot be read, the scan by name finds out which file it belongs to.
  const found = prefix === "/" ? await scanSequentially(scan).catch(ignoreFailure) : undefined;
  yield* found ?? scanByName(scan, prefix);
}

/**
 * Reads all heads in their order on disk, which avoids a random read for each file. A file that changes moves to the end of that
 * order, so the scan must reach the end before the purge changes anything.
 * @returns undefined if it finds too many files, or if writes keep it from reaching the end
 */
async function scanSequentially({ store, replica, isOurs, isStopped }: PurgeScan): Promise<ReadonlySet<Path> | undefined> {
  const found = new Set<Path>();
  const sequenceMax = store.sequence + store.usage().files;
  for (let after = 0, characters = 0; after <= sequenceMax && characters <= FOUND_CHARACTERS_MAX && !isStopped();) {
    const rows = await replica.readBetweenCommits(() => store.headsAfter(after, HEADS_PER_PAGE));
    for (const { sequence, path, head } of rows) {
      after = sequence;
      if (isInternalName(path) || !isOurs(path) || found.has(path) || hasOnlyLiveVersion(head)) continue;
      found.add(path);
      characters += path.length;
    }
    if (!isFullPage(rows, HEADS_PER_PAGE)) return found;
  }
  return undefined;
}

async function* scanByName(scan: PurgeScan, prefix: Path): AsyncGenerator<Path, undefined> {
  const { store, replica, slice, isOurs, isStopped } = scan;
  const isCandidate = (name: Path): boolean => {
    try {
      return isOurs(name) && !hasOnlyLiveVersion(store.held(name)?.head);
    } catch (error) {
      if (!isOperatingFailure(error)) throw error;
      return true; // the work on the file reports the failure
    }
  };
  if (prefix !== "/") yield* new Set([prefix, markerOf(prefix)]);
  for await (const names of pathPages(scan, { prefix: markerOf(prefix), pageRows: HEADS_PER_PAGE, isStopped })) {
    let at = 0;
    const examineSome = (): Path[] => {
      const found: Path[] = [];
      for (const name of names.slice(at)) {
        if (isCandidate(name)) found.push(name);
        at += 1;
        if (slice.isOver()) break;
      }
      return found;
    };
    while (at < names.length && !isStopped()) yield* await replica.readBetweenCommits(examineSome);
  }
}

function hasOnlyLiveVersion(bytes: Uint8Array | undefined): boolean {
  const head = bytes && readableHead(bytes);
  return head !== undefined && !head.current.tombstone && head.history.length === 0 && newestArchived(head) === 0;
}
