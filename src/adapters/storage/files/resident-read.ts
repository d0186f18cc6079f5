/**
 * Reads a file only if the kernel has its path and its bytes in memory. Unlike cached-read.ts, it looks nothing up on the disk,
 * starts no read there and does not update the access time. So a process that must outlive a hung disk can call it in its main
 * thread. Only the file's owner can read in this way.
 */
import { closeSync, constants } from "node:fs";
import type { ReadResident } from "../../../core/ports.ts";
import { tryLoadLibc } from "../../runtime/libc.ts";
import { loadIsResident, loadReadNoWait } from "./cached-read.ts";

const SYS_OPENAT2 = 437;
const AT_FDCWD = -100;
const O_CLOEXEC = 0x80000;
const RESOLVE_CACHED = 0x20n;

/** Returns undefined unless this is Linux 5.12 or later, and the process may call `openat2`. */
export function residentReader(): ReadResident | undefined {
  const read = loadReadNoWait();
  const libc = read && tryLoadLibc(["syscall"]);
  if (read === undefined || libc === undefined) return undefined;
  const open = (path: string, flags: number): number => {
    const how = BigUint64Array.of(BigInt(constants.O_RDONLY | constants.O_NONBLOCK | O_CLOEXEC | flags), 0n, RESOLVE_CACHED);
    return libc.syscall(SYS_OPENAT2, AT_FDCWD, Buffer.from(`${path}\0`), how, how.byteLength);
  };
  const isResident = loadIsResident();
  const root = open("/", 0);
  if (root < 0) return undefined;
  closeSync(root);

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
