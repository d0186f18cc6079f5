/** How much of a disk repair and rebalancing may use. The rest, the headroom, is kept for the writes of clients. Pure. */
import { FREE_BYTES_MIN, LOW_SPACE_BYTES } from "../../limits.ts";

/** The leader begins no move that would leave less than this share of a DataNode's space free. */
export const MOVE_HEADROOM = 0.1;
/** A DataNode takes no data from other DataNodes below this share. It is lower, so that a move that has begun can finish. */
export const REPAIR_HEADROOM = 0.05;
/** The same for new shards of whole copies. It is lower still, because they free space once the copies are dropped. */
export const ENCODING_HEADROOM = REPAIR_HEADROOM / 2;

/** Work that spares the trash keeps this many margins away from automatic purging. As above, the leader stops first. */
export const MOVE_MARGINS = 1.5;
export const REPAIR_MARGINS = 1;

export interface DiskUsage {
  /** The space that a DataNode's data takes on its disk. */
  readonly usedBytes: number;
  readonly freeBytes: number;
  /** How much larger the data is than `usedBytes`, because the file system compresses it. */
  readonly savedBytes?: number | undefined;
}

/** The size of a DataNode's data before compression. Sizes of files, chunks and shards can only be compared with this. */
export function logicalBytesOf({ usedBytes, savedBytes = 0 }: DiskUsage): number {
  return usedBytes + savedBytes;
}

/** The space that data of this size takes on the disk, if it compresses like the data that is there. */
export function bytesOnDisk(usage: DiskUsage, logicalBytes: number): number {
  return usage.savedBytes ? (logicalBytes * usage.usedBytes) / logicalBytesOf(usage) : logicalBytes;
}

/**
 * Automatic purging begins when less than this can be written (P60). It keeps a disk clear of the warnings about low space,
 * unless that would take more than a quarter of it.
 */
export function purgeBelowBytes(usableBytes: number): number {
  return Math.max(usableBytes / 8, Math.min(usableBytes / 4, 2 * LOW_SPACE_BYTES));
}

/** The free space that an empty disk needs in order to hold this much without automatic purging. It inverts `purgeBelowBytes`. */
export function freeBytesToHold(sizeBytes: number): number {
  return Math.ceil(FREE_BYTES_MIN + sizeBytes + Math.max(sizeBytes / 7, Math.min(sizeBytes / 3, 2 * LOW_SPACE_BYTES)));
}

/** The bytes that fit before the headroom begins; negative inside it. Other programs' files on the disk do not count as space. */
export function spareBytes({ usedBytes, freeBytes }: DiskUsage, headroom: number): number {
  const writableBytes = freeBytes - FREE_BYTES_MIN;
  return writableBytes - headroom * Math.max(0, usedBytes + writableBytes);
}

/** The bytes that fit before automatic purging begins. A margin allows for late reports, and for the growth of database logs. */
export function bytesBeforePurging({ usedBytes, freeBytes }: DiskUsage, margins: number): number {
  const writableBytes = freeBytes - FREE_BYTES_MIN;
  const lowBytes = purgeBelowBytes(Math.max(0, usedBytes + writableBytes));
  const marginBytes = Math.max(lowBytes / 8, Math.min(lowBytes / 4, FREE_BYTES_MIN / 2));
  return writableBytes - lowBytes - margins * marginBytes;
}

export function formatHeadroom(headroom: number): string {
  return `the last ${Math.round(100 * headroom)} % of its space are kept for clients' writes`;
}
