/**
 * Reads a file only if the kernel has its path and its bytes in memory. Unlike cached-read.ts, it looks nothing up on the disk,
 * starts no read there and does not update the access time. So a process that must outlive a hung disk can call it in its main
 * thread. Only the file's owner can read in this way.
 */

import { closeSync, constants } from "node:fs";
import type { ReadResident } from "../../core/ports.ts";
import { tryLoadLibc } from "../runtime/libc.ts";
import { AT_FDCWD, O_CLOEXEC, RESOLVE_CACHED, SYS_OPENAT2 } from "../runtime/linux.ts";
import { loadIsResident, loadReadNoWait } from "../storage/files/cached-read.ts";

/** Opens a file for reading. Returns -1 if that fails, or if a part of the path would have to be looked up on the disk. */
export type OpenResident = (path: string, flags: number) => number;

/** Returns undefined unless this is Linux 5.12 or later, and the process may call `openat2`. */
export function loadOpenResident(): OpenResident | undefined {
  const libc = tryLoadLibc(["syscall"]);
  if (libc === undefined) return undefined;
  const open: OpenResident = (path, flags) => {
    const how = BigUint64Array.of(BigInt(constants.O_RDONLY | constants.O_NONBLOCK | O_CLOEXEC | flags), 0n, RESOLVE_CACHED);
    return libc.syscall(SYS_OPENAT2, AT_FDCWD, Buffer.from(`${path}\0`), how, how.byteLength);
  };
  const root = open("/", 0);
  if (root < 0) return undefined;
  closeSync(root);
  return open;
}

/** Returns undefined where `loadOpenResident` does. */
export function residentReader(): ReadResident | undefined {
  const read = loadReadNoWait();
  const open = read && loadOpenResident();
  if (read === undefined || open === undefined) return undefined;
  const isResident = loadIsResident();
  return (path, start, target) => {
    const file = target.length === 0 ? -1 : open(path, constants.O_NOATIME);
    if (file < 0) return false;
    try {
      return isResident(file, start, start + target.length) && read(file, target, start) === target.length;
    } finally {
      closeSync(file);
    }
  };
}
