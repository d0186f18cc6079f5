/** How much of a disk repair and rebalancing may use. The rest, the headroom, is kept for the writes of clients. Pure. */
import { FREE_BYTES_MIN } from "../../limits.ts";

/** The leader begins no move that would leave less than this share of a DataNode's space free. */
export const MOVE_HEADROOM = 0.1;
/** A DataNode takes no data from other DataNodes below this share. It is lower, so that a move that has begun can finish. */
export const REPAIR_HEADROOM = 0.05;
/** The same for new shards of whole copies. It is lower still, because they free space once the copies are dropped. */
export const ENCODING_HEADROOM = REPAIR_HEADROOM / 2;

export interface DiskUsage {
  readonly usedBytes: number;
  readonly freeBytes: number;
}

/** The bytes that fit before the headroom begins; negative inside it. Other programs' files on the disk do not count as space. */
export function spareBytes({ usedBytes, freeBytes }: DiskUsage, headroom: number): number {
  const writableBytes = freeBytes - FREE_BYTES_MIN;
  return writableBytes - headroom * Math.max(0, usedBytes + writableBytes);
}

export function formatHeadroom(headroom: number): string {
  return `the last ${Math.round(100 * headroom)} % of its space are kept for clients' writes`;
}
