/**
 * Loads a part of a file into the page cache, in the thread pool. The HTTP server sends files with `sendfile` in the main thread,
 * where waiting for the disk would stop all other requests, and allow only one read at a time.
 */
import { MIB } from "../../../core/limits.ts";
import type { CachedReader } from "./cached-read.ts";
import { readFileRange } from "./direct-read.ts";
import { loadInHugePages } from "./huge-pages.ts";

const PROBE = new Uint8Array(1);
/** All reads share this buffer, because nobody looks at its bytes. */
let scratch: Uint8Array | undefined;

/** Returns false at once if the last byte is cached, or if the file system cannot tell. @throws what `open` and `read` throw */
export async function prefetch(cached: CachedReader, path: string, start: number, length: number): Promise<boolean> {
  const end = start + length;
  if (length === 0 || cached.read(path, end - 1, PROBE) || !cached.isSupported) return false;
  if (await loadInHugePages(path, length, start)) return true;
  scratch ??= new Uint8Array(4 * MIB);
  for (let at = start; at < end; at += scratch.length) await readFileRange(path, at, scratch.subarray(0, end - at));
  return true;
}
