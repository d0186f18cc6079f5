/**
 * The file `reserve` of a data directory holds disk space for the time when another program has filled the disk. A server needs
 * some space to start, and to record that files were deleted. The space is released in small steps, and only for a write that has
 * just failed, because the other program may go on writing and take whatever is free.
 *
 * The content of the file means nothing, and a server works without it.
 */
import { randomBytes } from "node:crypto";
import { closeSync, constants, fstatSync, ftruncateSync, openSync, statSync, truncateSync, writeSync } from "node:fs";
import { join } from "node:path";
import { untilSharedMs } from "../../../core/base/concurrency/rest.ts";
import { codeOf, systemCode } from "../../../core/base/errors.ts";
import { FREE_BYTES_MIN, MIB } from "../../../core/limits.ts";
import type { Cancel, Timers } from "../../../core/ports.ts";
import { type LibcCalls, tryLoadLibc } from "../../runtime/libc.ts";
import { diskSpace } from "./disk-space.ts";
import { isOutOfSpace } from "./file-failure.ts";
import { requireClaim } from "./held-claims.ts";
import { watchDisk } from "./same-disk.ts";
import { volumeOf } from "./volume.ts";

export const RESERVE_FILE = "reserve";

const STEP_BYTES = MIB / 2;
/** The reserve grows only if this much stays free. So it never takes back space that the server still needs. */
const LEFT_FREE_BYTES = FREE_BYTES_MIN / 2;
const REFILL_EVERY_MS = 5_000;
/** On a network or FUSE volume, each check is a request to its server. */
const REMOTE_REFILL_EVERY_MS = 60_000;
/** The unit of `st_blocks`. */
const STAT_BLOCK_BYTES = 512;

/** Creates the reserve, and refills it whenever the disk has room again, until the result is called. */
export function keepReserve(timers: Timers, directory: string, sizeBytes: number): Cancel {
  const isUnmounted = watchDisk(directory);
  const everyMs = volumeOf(directory).kind === "local" ? REFILL_EVERY_MS : REMOTE_REFILL_EVERY_MS;
  let cancel: Cancel;
  const refill = (): void => {
    if (!isUnmounted()) fillReserve(directory, sizeBytes);
    cancel = timers.after(untilSharedMs(Date.now(), everyMs), refill);
  };
  refill();
  return () => cancel();
}

/** Brings the reserve to its size if the disk has room for that. A failure of the disk is left for the databases to report. */
export function fillReserve(directory: string, sizeBytes: number): void {
  const path = join(directory, RESERVE_FILE);
  try {
    const missingBytes = sizeBytes - heldBytes(statSync(path, { throwIfNoEntry: false }));
    if (missingBytes <= 0 || diskSpace(directory).freeBytes - missingBytes < LEFT_FREE_BYTES) return;
    requireClaim(directory);
    const file = openSync(path, constants.O_WRONLY | constants.O_CREAT | constants.O_NOFOLLOW, 0o600);
    try {
      allocate(file, sizeBytes);
    } finally {
      closeSync(file);
    }
  } catch (error) {
    if (systemCode(error) === "") throw error;
  }
}

/**
 * Runs `write`. If it fails because the disk is full, releases a part of the directory's reserve and runs it again, until the
 * reserve is used up. So a `write` that fails must change nothing.
 */
export function withReserve<T>(directory: string, write: () => T): T {
  for (let stepBytes = STEP_BYTES; ; stepBytes *= 2) {
    try {
      return write();
    } catch (error) {
      const isFull = codeOf(error) === "STORAGE_FULL" || isOutOfSpace(error);
      if (!isFull || !release(directory, stepBytes)) throw error;
    }
  }
}

/** Shrinks the reserve file by up to `stepBytes`. Returns false if there was nothing to release. */
function release(directory: string, stepBytes: number): boolean {
  const path = join(directory, RESERVE_FILE);
  try {
    const { size } = statSync(path);
    if (size > 0) truncateSync(path, Math.max(0, size - stepBytes));
    return size > 0;
  } catch (error) {
    if (systemCode(error) === "") throw error;
    return false;
  }
}

/** The disk space that the reserve file holds. This is 0 if a program that copied the directory made the file sparse. */
function heldBytes(stats: { readonly size: number; readonly blocks: number } | undefined): number {
  return stats === undefined || stats.blocks * STAT_BLOCK_BYTES < stats.size / 2 ? 0 : stats.size;
}

/** `fallocate` takes no time. Where it is missing or reserves nothing, as on ZFS, bytes are written that cannot be compressed. */
function allocate(file: number, sizeBytes: number): void {
  const fromBytes = heldBytes(fstatSync(file));
  ftruncateSync(file, fromBytes);
  if (fallocate(file, sizeBytes) && fstatSync(file).blocks * STAT_BLOCK_BYTES >= sizeBytes) return;
  for (let at = fromBytes; at < sizeBytes;) {
    const piece = randomBytes(Math.min(STEP_BYTES, sizeBytes - at));
    at += writeSync(file, piece, 0, piece.length, at);
  }
}

let libc: LibcCalls<"fallocate"> | undefined;

function fallocate(file: number, sizeBytes: number): boolean {
  libc ??= tryLoadLibc(["fallocate"]);
  return libc?.fallocate(file, 0, 0, sizeBytes) === 0;
}
