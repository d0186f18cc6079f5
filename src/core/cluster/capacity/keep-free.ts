/** The share of a file system that old data leaves free for other programs (`--keep-free`). Pure. */

export const KEEP_FREE_PERCENT_DEFAULT = 20;
export const KEEP_FREE_PERCENT_MAX = 90;
/** Old data of this share of the file system stays until the disk is low, so that a disk that others have filled has an undo. */
export const SMALL_TRASH_SHARE = 0.02;

export interface FileSystemSpace {
  /** It includes the files of other programs. */
  readonly sizeBytes: number;
  readonly freeBytes: number;
}

/** How much is missing until this percentage of the file system is free. */
export function shortfallBytes(percent: number, { sizeBytes, freeBytes }: FileSystemSpace): number {
  return Math.max(0, (sizeBytes * percent) / 100 - freeBytes);
}
