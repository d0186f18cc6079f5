/**
 * Flushes a file or directory to stable storage. On macOS, Bun's `fsync` only passes the data to the disk's cache, so F_FULLFSYNC
 * follows, which empties that cache. The thread pool has no such call, so it blocks the calling thread.
 */
import { fdatasync, fdatasyncSync, fsync, fsyncSync } from "node:fs";
import { getSystemErrorName } from "node:util";
import { loadFullFsync } from "./libc.ts";

/** "data" leaves out the metadata that is not needed to read the bytes, as `fdatasync` does. */
type Scope = "all" | "data";

/** Some file systems, such as those on the network, answer F_FULLFSYNC with one of these. They offer no more than `fsync`. */
const UNSUPPORTED: readonly string[] = ["ENOTSUP", "ENOTTY", "EINVAL"];

let fullFsync: ((file: number) => number) | undefined;

/** Waits for the disk in the thread pool. @throws what `fsync` throws: EIO, ENOSPC … */
export async function flushFile(file: number, scope: Scope = "all"): Promise<void> {
  const call = scope === "all" ? fsync : fdatasync;
  await new Promise<void>((resolve, reject) => call(file, (error) => (error ? reject(error) : resolve())));
  flushDiskCache(file);
}

/** Like `flushFile`, but blocks until the flush is done. */
export function flushFileNow(file: number, scope: Scope = "all"): void {
  (scope === "all" ? fsyncSync : fdatasyncSync)(file);
  flushDiskCache(file);
}

function flushDiskCache(file: number): void {
  // Node.js, which runs the library, uses F_FULLFSYNC by itself.
  if (process.platform !== "darwin" || typeof Bun === "undefined") return;
  fullFsync ??= loadFullFsync();
  const errno = -fullFsync(file);
  if (errno === 0) return;
  const code = getSystemErrorName(errno);
  if (!UNSUPPORTED.includes(code)) throw Object.assign(new Error(`${code}: fsync failed`), { code, errno, syscall: "fsync" });
}
