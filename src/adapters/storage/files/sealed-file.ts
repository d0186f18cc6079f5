/** Writes and reads files that are encrypted and authenticated as a whole (sealing-key.ts). */
import { type FileHandle, open } from "node:fs/promises";
import { QdfsError } from "../../../core/base/errors.ts";
import { BufferPool } from "../../../core/base/memory/buffer-pool.ts";
import { limitToBudget } from "../../../core/base/memory/memory-budget.ts";
import { CHUNK_BYTES_DEFAULT } from "../../../core/limits.ts";
import type { NewFile } from "./new-file.ts";
import { SEAL_BYTES, type SealingCipher, type SealingKey } from "./sealing-key.ts";

/** Chunks of the usual size are encrypted and decrypted in one step. A larger step would keep this thread busy for too long. */
const PART_BYTES = CHUNK_BYTES_DEFAULT;
const KEPT_BYTES_MAX = 4 * PART_BYTES;
const buffers = new BufferPool(KEPT_BYTES_MAX);

/** Encrypts a piece and appends it. */
export async function appendSealed(file: NewFile, sealing: SealingCipher, piece: Uint8Array): Promise<void> {
  for (let start = 0; start < piece.length; start += PART_BYTES) {
    const part = piece.subarray(start, start + PART_BYTES);
    const buffer = buffers.take(part.length);
    try {
      sealing.update(part, buffer);
      await file.append(buffer);
    } finally {
      buffers.give(buffer);
    }
  }
}

/**
 * Decrypts a file, and passes its content to `take`, which must copy whatever it keeps.
 * @throws QdfsError CORRUPT; what `open` and `read` throw
 */
export async function readSealed<T>(
  path: string,
  key: SealingKey,
  name: string,
  take: (bytes: Uint8Array<ArrayBuffer>) => T,
): Promise<T> {
  const file = await open(path);
  try {
    const sizeBytes = (await file.stat()).size - SEAL_BYTES;
    const end = new Uint8Array(SEAL_BYTES);
    if (sizeBytes < 0 || !(await isRead(file, end, sizeBytes))) throw damaged(path);
    const opening = key.opening(name, end);
    const buffer = buffers.take(sizeBytes);
    try {
      for (let start = 0; start < sizeBytes; start += PART_BYTES) {
        const part = buffer.subarray(start, start + PART_BYTES);
        if (!(await isRead(file, part, start))) throw damaged(path);
        opening.update(part, part);
      }
      if (!opening.isWhole()) throw damaged(path);
      return take(buffer);
    } finally {
      buffers.give(buffer);
      buffers.shrinkTo(limitToBudget("unsentChunks", KEPT_BYTES_MAX));
    }
  } finally {
    await file.close();
  }
}

/** Fills the buffer with what begins at `start`. False: the file is too short. */
export async function isRead(file: FileHandle, buffer: Uint8Array, start: number): Promise<boolean> {
  for (let filled = 0; filled < buffer.length;) {
    const { bytesRead } = await file.read(buffer, filled, buffer.length - filled, start + filled);
    if (bytesRead === 0) return false;
    filled += bytesRead;
  }
  return true;
}

export function damaged(path: string): QdfsError {
  return new QdfsError("CORRUPT", `${path} is damaged: it cannot be decrypted`, { path });
}
