/** Automatic purging takes buckets with little old data last, so that a busy bucket does not empty a quiet one's trash (P60). */
import type { Path } from "../../../core/base/ids.ts";
import { bucketOf } from "../../coordinator/bucket-settings.ts";

/** A bucket has little old data if that is below all these shares: of the file system, the DataNode, and the largest trash. */
const LITTLE = { ofDisk: 1 / 100, ofUsable: 1 / 32, ofLargest: 1 / 4 };
/** A second selection helps if the old data of the largest buckets turns out to be protected, or to free nothing. */
const SELECTIONS_MAX = 2;

/** The estimated size of the old data on this disk, by `trashOwnerOf`. */
export type OldSizes = ReadonlyMap<Path, number>;

/** The buckets that give way for now. */
export interface BucketSelection {
  includes(path: Path): boolean;
  /** Buckets with less old data than this are left out. */
  readonly littleBytes: number;
  /** The old data of those that are left out. */
  readonly sparedBytes: number;
}

export const ALL_BUCKETS: BucketSelection = { includes: () => true, littleBytes: 0, sparedBytes: 0 };

/** The files of the root directory count as one bucket. */
export function trashOwnerOf(path: Path): Path {
  return bucketOf(path) ?? "/";
}

/** Ever wider selections. The last one has all buckets. */
export function selectionsOf(sizes: OldSizes, diskBytes: number, usableBytes: number): BucketSelection[] {
  const selections: BucketSelection[] = [];
  let spared = [...sizes.values()];
  while (spared.length > 0 && selections.length < SELECTIONS_MAX) {
    const largestBytes = spared.reduce((most, bytes) => Math.max(most, bytes));
    const littleBytes = Math.min(diskBytes * LITTLE.ofDisk, usableBytes * LITTLE.ofUsable, largestBytes * LITTLE.ofLargest);
    spared = spared.filter((bytes) => bytes < littleBytes);
    const sparedBytes = spared.reduce((sum, bytes) => sum + bytes, 0);
    selections.push({ includes: (path) => (sizes.get(trashOwnerOf(path)) ?? 0) >= littleBytes, littleBytes, sparedBytes });
  }
  return [...selections, ALL_BUCKETS];
}
