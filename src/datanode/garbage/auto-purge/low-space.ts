/** When a disk counts as low, and how much automatic purging has to free on it (P60). Pure. */
import { purgeBelowBytes } from "../../../core/cluster/capacity/headroom.ts";
import type { NodeStore } from "../../../core/datanode-ports.ts";
import { FREE_BYTES_MIN } from "../../../core/limits.ts";

export interface Space {
  /** What the DataNode could hold. Data of other programs on the same disk does not count. */
  readonly usableBytes: number;
  /** What can still be written before the disk counts as full. It is negative on a full disk. */
  readonly spareBytes: number;
  /** Purging begins when `spareBytes` is below `lowBytes`, and ends when it has reached `goalBytes`. */
  readonly lowBytes: number;
  readonly goalBytes: number;
  /** Below this, chunks wait for space that is being freed, so that the rest remains for small files. */
  readonly tightBytes: number;
}

/** `heldBytes` is the space that the DataNode takes on the disk, after compression. */
export function spaceOf(heldBytes: number, freeBytes: number): Space {
  const spareBytes = freeBytes - FREE_BYTES_MIN;
  const usableBytes = Math.max(0, heldBytes + spareBytes);
  const lowBytes = purgeBelowBytes(usableBytes);
  const tightBytes = Math.min(lowBytes / 4, FREE_BYTES_MIN / 2);
  return { usableBytes, spareBytes, lowBytes, goalBytes: lowBytes + lowBytes / 8, tightBytes };
}

/** The size of the database without its free pages. */
export function databaseBytesOf(store: NodeStore): number {
  return store.usage().bytes - store.copyBytes() - store.shardUsage().sizeBytes;
}
