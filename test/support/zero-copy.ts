/** Helpers for the tests of downloads that are sent from the page cache without a copy. */
import { closeSync, openSync, readdirSync, readlinkSync, readSync, statfsSync, writeFileSync, writeSync } from "node:fs";
import { release, tmpdir } from "node:os";
import { join } from "node:path";
import type { CachedChunk } from "../../src/core/ports.ts";

const [EXT4, XFS, BTRFS] = [0xef53, 0x58465342, 0x9123683e];

/** It does not ask the code under test, so that a runtime which turns zero copy off fails the tests instead of skipping them. */
export const HAS_ZERO_COPY: boolean =
  process.platform === "linux" &&
  release().localeCompare("5.14", "en", { numeric: true }) >= 0 &&
  [EXT4, XFS, BTRFS].includes(statfsSync(tmpdir()).type);

/** Writes a chunk as one copy, or as `count` data shards. */
export function cachedChunk(directory: string, bytes: Uint8Array, count = 1): CachedChunk {
  const fileBytes = Math.ceil(bytes.length / count);
  const files = Array.from({ length: count }, (_, place) => {
    const path = join(directory, String(place));
    writeFileSync(path, bytes.subarray(place * fileBytes, (place + 1) * fileBytes), { flush: true });
    return { path, read: () => false };
  });
  return { files, fileStart: 0, sizeBytes: bytes.length, isIntact: (found) => Buffer.compare(found, bytes) === 0 };
}

/** Changes the file in place, so that its pages stay in the cache. */
export function flipBit(path: string, at: number): void {
  const [file, byte] = [openSync(path, "r+"), new Uint8Array(1)];
  readSync(file, byte, 0, 1, at);
  byte[0] ^= 1;
  writeSync(file, byte, 0, 1, at);
  closeSync(file);
}

/** How many descriptors of a process are pipes or sockets. */
export function openCount(kind: "pipe" | "socket", pid: number = process.pid): number {
  return readdirSync(`/proc/${pid}/fd`).filter((descriptor) => {
    try {
      return readlinkSync(`/proc/${pid}/fd/${descriptor}`).startsWith(`${kind}:`);
    } catch {
      return false; // It was closed meanwhile.
    }
  }).length;
}
