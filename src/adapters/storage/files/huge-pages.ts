/**
 * Loads a file into the page cache in huge pages. A read loads pages of 4 KiB, and mapping these for their verification costs as
 * much as copying them (zero-copy-pipes.ts). Linux uses huge pages only for a file that is loaded by a mapping that wants them.
 */

import { closeSync, constants, fstatSync, open, writev } from "node:fs";
import { promisify } from "node:util";
import { systemCode } from "../../../core/base/errors.ts";
import { KIB, MIB } from "../../../core/limits.ts";
import { type LibcCalls, tryLoadLibc } from "../../runtime/libc.ts";
import { MADV_HUGEPAGE, MAP_SHARED, MFD_CLOEXEC, PROT_READ } from "../../runtime/linux.ts";
import { loadIsResident } from "./cached-read.ts";

export const HUGE_PAGE_BYTES: number = 2 * MIB;
const FILE_BYTES_MIN = 256 * KIB;
const CALLS = ["madvise", "memfd_create", "mmap", "munmap"] as const;
type Libc = LibcCalls<(typeof CALLS)[number]>;

const openInPool = promisify(open);
const writeInPool = promisify(writev);
let libc: Libc | "not loaded" | undefined = "not loaded";
let isResident: ReturnType<typeof loadIsResident> | undefined;

/**
 * Returns whether `sizeBytes` of the file from `start` on are in the page cache now. It loads nothing unless they begin with a
 * huge page, and end with one or with the file. After false, the caller must read in the usual way, which also reports any error.
 */
export async function loadInHugePages(path: string, sizeBytes: number, start = 0): Promise<boolean> {
  if (sizeBytes < FILE_BYTES_MIN || start % HUGE_PAGE_BYTES !== 0) return false;
  if (libc === "not loaded") libc = tryLoadLibc(CALLS);
  const calls = libc;
  if (calls === undefined) return false;
  try {
    const file = await openInPool(path, constants.O_RDONLY | constants.O_NOATIME);
    try {
      const restBytes = fstatSync(file).size - start;
      const isWhole = sizeBytes === restBytes || (sizeBytes < restBytes && sizeBytes % HUGE_PAGE_BYTES === 0);
      return isWhole && (await load(calls, file, start, sizeBytes));
    } finally {
      closeSync(file);
    }
  } catch (error) {
    if (systemCode(error) === "") throw error;
    return false;
  }
}

/**
 * The thread pool writes one byte of each huge page to a file in memory. So the kernel touches the mapping: the page fault waits
 * for the disk in that thread, and a failure is an error of the write instead of SIGBUS.
 */
async function load(
  { madvise, memfd_create, mmap, munmap }: Libc,
  file: number,
  start: number,
  sizeBytes: number,
): Promise<boolean> {
  const { toArrayBuffer }: typeof import("bun:ffi") = require("bun:ffi");
  const address = Number(mmap(0, sizeBytes, PROT_READ, MAP_SHARED, file, start));
  if (address === -1) return false;
  const sink = madvise(address, sizeBytes, MADV_HUGEPAGE) === 0 ? memfd_create(Buffer.from("sink\0"), MFD_CLOEXEC) : -1;
  try {
    const byteOf = (_: unknown, page: number): Uint8Array =>
      new Uint8Array(toArrayBuffer(address as import("bun:ffi").Pointer, page * HUGE_PAGE_BYTES, 1));
    if (sink < 0) return false;
    await writeInPool(sink, Array.from({ length: Math.ceil(sizeBytes / HUGE_PAGE_BYTES) }, byteOf));
    isResident ??= loadIsResident();
    return isResident(file, start, start + sizeBytes);
  } finally {
    munmap(address, sizeBytes);
    if (sink >= 0) closeSync(sink);
  }
}
