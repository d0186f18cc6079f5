/** Copies files on volumes whose cached pages and sizes may be out of date. */

import { chmodSync, chownSync, closeSync, openSync, readSync, rmSync, statSync, writeSync } from "node:fs";
import { systemCode } from "../../../core/base/errors.ts";
import { MIB } from "../../../core/limits.ts";
import { flushFileNow } from "../../runtime/flush.ts";
import { type LibcCalls, tryLoadLibc } from "../../runtime/libc.ts";
import { POSIX_FADV_DONTNEED } from "../../runtime/linux.ts";

let libc: LibcCalls<"posix_fadvise"> | undefined;

/** Makes the next read ask the file system. A length of 0 reaches to the end of the file. */
export function dropCachedPages(file: number, start = 0, lengthBytes = 0): void {
  libc ??= tryLoadLibc(["posix_fadvise"]);
  libc?.posix_fadvise(file, start, lengthBytes, POSIX_FADV_DONTNEED);
}

/** Copies an open file, which may have been deleted, into a new file, and flushes that. Returns the number of bytes. */
export function copyOpenFile(source: number, target: string, mode: number): number {
  const piece = Buffer.allocUnsafe(MIB);
  dropCachedPages(source);
  rmSync(target, { force: true });
  const file = openSync(target, "wx", mode & 0o777);
  try {
    let at = 0;
    for (;;) {
      const length = readSync(source, piece, 0, piece.length, at);
      if (length === 0) break;
      at += writeSync(file, piece, 0, length, at);
    }
    flushFileNow(file);
    return at;
  } finally {
    closeSync(file);
  }
}

/** Copies a file with its owner and permissions, and flushes the copy. */
export function copyDurably(path: string, target: string): void {
  const source = openSync(path, "r");
  try {
    copyOpenFile(source, target, statSync(path).mode);
    shareOwner(path, target);
  } finally {
    closeSync(source);
  }
}

/** Gives `path` the owner and permissions of `model`, so that a command which runs as root does not lock the server out. */
export function shareOwner(model: string, path: string): void {
  const [wanted, found] = [statSync(model), statSync(path)];
  if (found.mode !== wanted.mode) chmodSync(path, wanted.mode & 0o777);
  if (found.uid !== wanted.uid) chownSync(path, wanted.uid, wanted.gid);
}

/** Changes the owner or the mode of a file, unless the volume does not allow that. */
export function unlessRefused(change: () => void): void {
  try {
    change();
  } catch (error) {
    if (!["EPERM", "EACCES", "EINVAL", "ENOSYS", "ENOTSUP", "EOPNOTSUPP"].includes(systemCode(error))) throw error;
  }
}
