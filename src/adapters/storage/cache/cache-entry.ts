/**
 * The file format of a cached chunk: blocks of 64 KiB, each followed by an integrity check (its proof), so that a small read
 * verifies only what it needs. A proof also covers the block's position and the file's name, which is derived from the chunk's ID
 * and checksum.
 */
import { open } from "node:fs/promises";
import { CHECKSUM_BYTES } from "../../../core/base/checksum.ts";
import { BufferPool } from "../../../core/base/memory/buffer-pool.ts";
import { xxHash3 } from "../../../core/base/xxhash.ts";
import { KIB, MIB } from "../../../core/limits.ts";
import { SEAL_BYTES, type SealingKey } from "../files/sealing-key.ts";
import { PRIVATE_FILE } from "../private-directory.ts";

export const BLOCK_BYTES = 64 * KIB;
const BLOCKS_PER_READ = 16;
const scratch = new BufferPool(16 * MIB);

export interface BlockFormat {
  readonly proofBytes: number;
  /** Writes `block` and its integrity check into `stored`, which is longer than `block` by `proofBytes`. */
  encode(place: string, block: Uint8Array, stored: Uint8Array): void;
  /** Verifies and decodes `stored` in place, leaving the block in its first bytes. Returns false if the block is damaged. */
  decode(place: string, stored: Uint8Array): boolean;
}

export const CLEAR_BLOCKS: BlockFormat = {
  proofBytes: CHECKSUM_BYTES,
  encode: (place, block, stored) => {
    stored.set(block);
    proofIn(stored).setBigUint64(0, checksumAt(place, block));
  },
  decode: (place, stored) => proofIn(stored).getBigUint64(0) === checksumAt(place, stored.subarray(0, -CHECKSUM_BYTES)),
};

function proofIn({ buffer, byteOffset, length }: Uint8Array): DataView {
  return new DataView(buffer, byteOffset + length - CHECKSUM_BYTES);
}

function checksumAt(place: string, block: Uint8Array): bigint {
  return xxHash3(block) ^ xxHash3(Buffer.from(place));
}

export function sealedBlocks(key: SealingKey): BlockFormat {
  return {
    proofBytes: SEAL_BYTES,
    encode: (place, block, stored) => {
      const sealing = key.sealing(place);
      sealing.update(block, stored);
      stored.set(sealing.end(), block.length);
    },
    decode: (place, stored) => {
      const opening = key.opening(place, stored.subarray(-SEAL_BYTES));
      opening.update(stored.subarray(0, -SEAL_BYTES), stored);
      return opening.isWhole();
    },
  };
}

export interface CacheEntry {
  readonly path: string;
  readonly name: string;
  readonly format: BlockFormat;
  /** The size of the chunk, without the integrity checks. */
  readonly sizeBytes: number;
}

export function storedBytes({ sizeBytes, format }: CacheEntry): number {
  return sizeBytes + Math.ceil(sizeBytes / BLOCK_BYTES) * format.proofBytes;
}

/** Writes a chunk's cache file without fsync: a file truncated by a crash fails verification. Rejects with file system errors. */
export async function writeEntry(entry: CacheEntry, chunk: Uint8Array): Promise<void> {
  const { name, format } = entry;
  const stored = scratch.take(storedBytes(entry));
  try {
    for (let index = 0; index * BLOCK_BYTES < chunk.length; index += 1) {
      const block = chunk.subarray(index * BLOCK_BYTES, (index + 1) * BLOCK_BYTES);
      const at = index * (BLOCK_BYTES + format.proofBytes);
      format.encode(`${name} ${index}`, block, stored.subarray(at, at + block.length + format.proofBytes));
    }
    await using file = await open(entry.path, "w", PRIVATE_FILE);
    for (let done = 0; done < stored.length;) done += (await file.write(stored, done, stored.length - done, done)).bytesWritten;
  } finally {
    scratch.give(stored);
  }
}

/**
 * Fills `target` from offset `start` of the chunk. False if the file is damaged or truncated. Rejects with file system errors.
 */
export async function readEntry(entry: CacheEntry, start: number, target: Uint8Array): Promise<boolean> {
  const { name, format } = entry;
  const stride = BLOCK_BYTES + format.proofBytes;
  const end = start + target.length;
  const blocks = Math.ceil(end / BLOCK_BYTES);
  await using file = await open(entry.path, "r");
  for (let first = Math.floor(start / BLOCK_BYTES); first < blocks; first += BLOCKS_PER_READ) {
    const count = Math.min(BLOCKS_PER_READ, blocks - first);
    const stored = scratch.take(Math.min(count * stride, storedBytes(entry) - first * stride));
    try {
      if ((await file.read(stored, 0, stored.length, first * stride)).bytesRead < stored.length) return false;
      for (let index = 0; index < count; index += 1) {
        const block = stored.subarray(index * stride, (index + 1) * stride);
        if (!format.decode(`${name} ${first + index}`, block)) return false;
        const at = (first + index) * BLOCK_BYTES;
        target.set(block.subarray(Math.max(0, start - at), Math.min(BLOCK_BYTES, end - at)), Math.max(0, at - start));
      }
    } finally {
      scratch.give(stored);
    }
  }
  return true;
}
