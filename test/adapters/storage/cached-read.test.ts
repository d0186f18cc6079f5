import { expect, test } from "bun:test";
import { randomBytes } from "node:crypto";
import { statfsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { CachedReader } from "../../../src/adapters/storage/files/cached-read.ts";
import { temporaryDirs } from "../../support/temporary-dirs.ts";

const temporary = temporaryDirs();
/** The magic numbers of ext4 and XFS, which support reads that do not wait. */
const SUPPORTED = [0xef53, 0x58465342];

test("a cached read fills exactly its target, and declines a file that is missing or too short", () => {
  const [path, bytes, reader] = [join(temporary(), "file"), randomBytes(100_000), new CachedReader()];
  writeFileSync(path, bytes);
  expect(reader.read(`${path}-missing`, 0, new Uint8Array(1))).toBe(false);
  expect(reader.read(path, 99_999, new Uint8Array(2))).toBe(false);
  for (const sizeBytes of [1, 90_000]) {
    const [memory, expected] = [Buffer.alloc(sizeBytes + 6), Buffer.alloc(sizeBytes + 6)];
    const isRead = reader.read(path, 5_000, memory.subarray(3, -3));
    if (SUPPORTED.includes(statfsSync(path).type)) expect(isRead).toBe(true);
    if (isRead) bytes.copy(expected, 3, 5_000, 5_000 + sizeBytes);
    expect(memory.equals(expected)).toBe(true);
  }
});
