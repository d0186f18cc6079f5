/** When a disk counts as low on inodes, or as full. Each chunk and each shard takes one inode. Pure. */

export interface Inodes {
  readonly total: number;
  readonly free: number;
}

/** The count for a file system that has no fixed number of inodes, or does not report it. */
export const UNLIMITED_INODES: Inodes = { total: Number.POSITIVE_INFINITY, free: Number.POSITIVE_INFINITY };

/** With fewer free inodes, a DataNode refuses chunks. The rest is for the files that servers create when they start. */
export const FREE_INODES_MIN = 32;
const LOW_INODES_MAX = 16_384;

/** Automatic purging begins when fewer than `low` inodes are free, and ends when `goal` are free (P60). */
export function inodeGoalOf({ total }: Inodes): { readonly low: number; readonly goal: number } {
  const spare = Math.min(total / 8, LOW_INODES_MAX);
  return { low: FREE_INODES_MIN + spare, goal: FREE_INODES_MIN + spare + spare / 8 };
}
