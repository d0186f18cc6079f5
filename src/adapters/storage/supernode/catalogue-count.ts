/** Sums up how a transaction changes the catalogue's counters, so that each counter is written only once. */
import type { Path } from "../../../core/base/ids.ts";
import { isInternalName, isMarker } from "../../../core/base/register-name.ts";
import { addSavings, type Savings } from "../../../core/base/savings.ts";
import type { CatalogueFile, CatalogueTotals } from "../../../core/supernode-ports.ts";

/**
 * The name of a directory's marker without the "/" at its end, so that the paths of children always begin with the directory and
 * "/". The root is "". A directory whose own name is empty is `/a/` here, and `/a//` everywhere else (base/register-name.ts).
 */
export type DirectoryPath = string;

export type CountedFile = Pick<
  CatalogueFile,
  "path" | "tombstone" | "partition" | "sizeBytes" | "storedBytes" | "oldVersions" | keyof Savings
>;

export interface Count {
  files: number;
  /** Markers of directories. They are not files, and have no bytes. */
  markers: number;
  deleted: number;
  sizeBytes: number;
  storedBytes: number;
  oldVersions: number;
  savedBytes: number;
  allSavedBytes: number;
}

const noCount = (): Count => ({
  files: 0,
  markers: 0,
  deleted: 0,
  sizeBytes: 0,
  storedBytes: 0,
  oldVersions: 0,
  savedBytes: 0,
  allSavedBytes: 0,
});

export function directoryOf(path: Path): DirectoryPath {
  return path.slice(0, path.lastIndexOf("/"));
}

/** All directories above the path, from the nearest to the root. */
export function* ancestorsOf(path: Path): Generator<DirectoryPath> {
  for (let end = path.lastIndexOf("/"); end >= 0; end = end === 0 ? -1 : path.lastIndexOf("/", end - 1)) yield path.slice(0, end);
}

function addFile(count: Count, file: CountedFile, sign: 1 | -1): void {
  if (file.tombstone) {
    count.deleted += sign;
    return;
  }
  if (isMarker(file.path)) {
    count.markers += sign;
    return;
  }
  count.files += sign;
  count.sizeBytes += sign * file.sizeBytes;
  count.storedBytes += sign * file.storedBytes;
  count.oldVersions += sign * file.oldVersions;
  count.savedBytes += sign * (file.savedBytes ?? 0);
  count.allSavedBytes += sign * (file.allSavedBytes ?? 0);
}

export function sumOf(base: CatalogueTotals | undefined, change: CatalogueTotals): CatalogueTotals {
  return {
    files: (base?.files ?? 0) + change.files,
    sizeBytes: (base?.sizeBytes ?? 0) + change.sizeBytes,
    storedBytes: (base?.storedBytes ?? 0) + change.storedBytes,
    ...addSavings(base, change),
  };
}

/** The changes of one transaction, by directory and by partition. */
export class Counts {
  readonly directories = new Map<DirectoryPath, Count>();
  readonly partitions = new Map<number, Count>();

  add(file: CountedFile, sign: 1 | -1): void {
    if (isInternalName(file.path)) return;
    addFile(entryOf(this.partitions, file.partition), file, sign);
    for (const directory of ancestorsOf(file.path)) addFile(entryOf(this.directories, directory), file, sign);
  }
}

function entryOf<K>(counts: Map<K, Count>, key: K): Count {
  let count = counts.get(key);
  if (count === undefined) {
    count = noCount();
    counts.set(key, count);
  }
  return count;
}
