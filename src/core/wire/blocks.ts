/**
 * Block checksums, which let a reader verify a range of a chunk or a shard without the rest of it (I10). They are not stored. A
 * DataNode derives them from bytes that it has verified as a whole.
 */
import { CHECKSUM_BYTES } from "../base/checksum.ts";
import { xxHash3 } from "../base/xxhash.ts";
import { KIB, MIB } from "../limits.ts";
import type { Blocks } from "./generated/messages.ts";

export const BLOCK_BYTES_MAX = 16 * KIB;
/** A small chunk has smaller blocks, so that it has about this many. */
const BLOCKS_MIN = 16;
/** The longest range of one request. */
export const RANGE_BYTES_MAX = 4 * MIB;
/** The longest range whose bytes come with their checksums. A longer answer would hold up the other answers on its session. */
export const RANGE_REQUEST_BYTES_MAX = 512 * KIB;

export function blockBytesOf(sizeBytes: number): number {
  return Math.min(BLOCK_BYTES_MAX, Math.ceil(sizeBytes / BLOCKS_MIN));
}

/** The checksums of the consecutive blocks of `content`, in the format of `Blocks.checksums`. */
export function blockChecksums(content: Uint8Array, blockBytes: number): Uint8Array {
  const count = Math.ceil(content.length / blockBytes);
  const checksums = new Uint8Array(count * CHECKSUM_BYTES);
  const view = new DataView(checksums.buffer);
  for (let block = 0; block < count; block += 1)
    view.setBigUint64(block * CHECKSUM_BYTES, xxHash3(content.subarray(block * blockBytes, (block + 1) * blockBytes)));
  return checksums;
}

/** Whether every block matches its checksum, and no block or checksum is missing. */
export function areIntact({ blockBytes, content, checksums }: Blocks): boolean {
  if (blockBytes < 1 || checksums.length !== Math.ceil(content.length / blockBytes) * CHECKSUM_BYTES) return false;
  return Buffer.compare(blockChecksums(content, blockBytes), checksums) === 0;
}
