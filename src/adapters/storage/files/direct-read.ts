/**
 * Reads a file past the page cache (O_DIRECT), if the file system and the alignment of the memory allow it. For a file that
 * is read only once, filling the cache would cost several times as much CPU time as the read, and evict pages that are needed.
 */

import { closeSync, constants, fstatSync, open, openSync, read } from "node:fs";
import { promisify } from "node:util";
import { systemCode } from "../../../core/base/errors.ts";
import type { AllocateBytes } from "../../../core/base/memory/buffer-pool.ts";
import { type LibcCalls, tryLoadLibc } from "../../runtime/libc.ts";
import { POSIX_FADV_RANDOM } from "../../runtime/linux.ts";
import { DIRECT_BYTES_MIN, wholeBlocks } from "./new-file.ts";

const openInPool = promisify(open);
const readInPool = promisify(read);
let libc: LibcCalls<"posix_fadvise"> | undefined;

/** Returns the file's bytes in memory from `allocate`. @throws what `open` and `read` throw: ENOENT, EIO … */
export async function readDirectly(path: string, allocate: AllocateBytes): Promise<Uint8Array> {
  const file = await openInPool(path, "r");
  try {
    const bytes = allocate(fstatSync(file).size);
    return bytes.subarray(0, await fill(file, bytes, 0, await readBlocks(path, bytes, 0))); // it may have been truncated meanwhile
  } finally {
    closeSync(file);
  }
}

/**
 * Fills `target` with the bytes from `start` on. Returns false if the file is too short. `isExact` turns off the kernel's
 * read-ahead, which would more than double what a section of a shard takes from the disk.
 * @throws as readDirectly
 */
export async function readFileRange(
  path: string,
  start: number,
  target: Uint8Array,
  isDirect = false,
  isExact = false,
): Promise<boolean> {
  const file = await openInPool(path, "r");
  try {
    if (isExact) {
      libc ??= tryLoadLibc(["posix_fadvise"]);
      libc?.posix_fadvise(file, 0, 0, POSIX_FADV_RANDOM);
    }
    return (await fill(file, target, start, isDirect ? await readBlocks(path, target, start) : 0)) === target.length;
  } finally {
    closeSync(file);
  }
}

/** Reads the rest of `bytes` through the page cache. Returns how many bytes are filled then. */
async function fill(file: number, bytes: Uint8Array, start: number, filledBefore: number): Promise<number> {
  let filled = filledBefore;
  while (filled < bytes.length) {
    const { bytesRead } = await readInPool(file, bytes, filled, bytes.length - filled, start + filled);
    if (bytesRead === 0) break;
    filled += bytesRead;
  }
  return filled;
}

/** Reads whole blocks from `start` on, and returns the number of bytes. */
async function readBlocks(path: string, bytes: Uint8Array, start: number): Promise<number> {
  const length = wholeBlocks(bytes.length);
  if (length < DIRECT_BYTES_MIN) return 0;
  let direct: number | undefined;
  try {
    direct = openSync(path, constants.O_RDONLY | (constants.O_DIRECT ?? 0));
    return (await readInPool(direct, bytes, 0, length, start)).bytesRead;
  } catch (error) {
    if (systemCode(error) === "EINVAL") return 0; // not supported by this file system or for this memory
    throw error;
  } finally {
    if (direct !== undefined) closeSync(direct);
  }
}
