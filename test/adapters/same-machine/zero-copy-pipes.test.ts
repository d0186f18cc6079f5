/** Chunks that are verified in the page cache, and held there by pipes. */
import { describe, expect, test } from "bun:test";
import { randomBytes } from "node:crypto";
import { closeSync, constants, openSync, readdirSync, readFileSync, rmSync, statSync, truncateSync, utimesSync } from "node:fs";
import { FILES_MAX, PIPES_MAX, zeroCopySource } from "../../../src/adapters/same-machine/zero-copy-pipes.ts";
import { MIB } from "../../../src/core/limits.ts";
import { evictFromCache } from "../../../src/tools/bench/machine.ts";
import { temporaryDirs } from "../../support/temporary-dirs.ts";
import { cachedChunk, flipBit, HAS_ZERO_COPY, openCount } from "../../support/zero-copy.ts";

const temporary = temporaryDirs();
const BYTES = randomBytes(4 * MIB);
const LAST = BYTES.length - 1;
const zeroCopy = zeroCopySource();
const restOf = (pages) => {
  const rest = Buffer.from(pages.copyTo(new Uint8Array(BYTES.length + 1)));
  pages.release();
  return rest;
};

describe.if(HAS_ZERO_COPY)("on Linux", () => {
  test.each([1, 2, 8])("a chunk in %i files is piped whole or in part, and leaves no descriptor and no mapping", (count) => {
    const [directory, pipes] = [temporary(), openCount("pipe")];
    const chunk = cachedChunk(directory, BYTES, count);
    for (const [start, end] of [
      [0, LAST],
      [1, LAST - 1],
      [2 * MIB - 1, 2 * MIB],
      [3 * MIB + 4097, LAST],
      [0, 0],
    ]) {
      const pages = zeroCopy(chunk, start, end);
      expect(pages.leftBytes).toBe(end + 1 - start);
      expect(readFileSync("/proc/self/maps", "utf8")).not.toContain(directory);
      const first = Buffer.from(pages.copyTo(new Uint8Array(MIB)));
      expect(Buffer.concat([first, restOf(pages)]).equals(BYTES.subarray(start, end + 1))).toBe(true);
      expect([pages.leftBytes, openCount("pipe")]).toEqual([0, pipes]);
    }
  });

  test("sections in the middle of a shard are piped without the rest of it", () => {
    const sections = BYTES.subarray(MIB, 3 * MIB);
    const cached = {
      ...cachedChunk(temporary(), BYTES),
      fileStart: MIB,
      sizeBytes: 2 * MIB,
      isIntact: (found) => sections.equals(found),
    };
    expect(restOf(zeroCopy(cached, 5, 2 * MIB - 2)).equals(sections.subarray(5, -1))).toBe(true);
  });

  test("a copy may end within a page, but a shard may not, because the next one could not be mapped behind it", () => {
    const bytes = BYTES.subarray(0, 300_002);
    expect(restOf(zeroCopy(cachedChunk(temporary(), bytes), 0, 300_001)).equals(bytes)).toBe(true);
    expect(zeroCopy(cachedChunk(temporary(), bytes, 2), 0, 300_001)).toBeUndefined();
  });

  test.each([1, 2])("a chunk in %i files with a flipped bit is not piped, nor is a range of it", (count) => {
    const [chunk, pipes] = [cachedChunk(temporary(), BYTES, count), openCount("pipe")];
    flipBit(chunk.files.at(-1).path, MIB);
    expect([zeroCopy(chunk, 0, LAST), zeroCopy(chunk, 0, 99), openCount("pipe")]).toEqual([undefined, undefined, pipes]);
  });

  test("a file that is short or missing is not piped", () => {
    const [chunk, pipes] = [cachedChunk(temporary(), BYTES), openCount("pipe")];
    for (const sizeBytes of [LAST, MIB, 0]) {
      truncateSync(chunk.files[0].path, sizeBytes);
      expect(zeroCopy(chunk, 0, LAST)).toBeUndefined();
    }
    rmSync(chunk.files[0].path);
    expect([zeroCopy(chunk, 0, LAST), openCount("pipe")]).toEqual([undefined, pipes]);
  });

  test("a file that is open for writing is not mapped, because it could shrink meanwhile", () => {
    const chunk = cachedChunk(temporary(), BYTES);
    const writer = openSync(chunk.files[0].path, "r+");
    expect(zeroCopy(chunk, 0, LAST)).toBeUndefined();
    closeSync(writer);
    expect(restOf(zeroCopy(chunk, 0, LAST)).equals(BYTES)).toBe(true);
  });

  test("zero copy neither loads evicted bytes nor updates the access time", () => {
    const directory = temporary();
    const chunk = cachedChunk(directory, BYTES);
    utimesSync(chunk.files[0].path, 1, 1);
    zeroCopy(chunk, 0, LAST).release();
    expect(statSync(chunk.files[0].path).atimeMs).toBe(1000);
    evictFromCache(directory);
    const { fsRead } = process.resourceUsage();
    expect([zeroCopy(chunk, 0, LAST), process.resourceUsage().fsRead]).toEqual([undefined, fsRead]);
  });

  test.each([
    ["before", 3 * MIB, LAST],
    ["behind", 0, MIB - 1],
  ])("the bytes %s a range cannot be evicted while the chunk is verified", (_, start, end) => {
    const [early, late] = [temporary(), temporary()];
    const chunk = cachedChunk(early, BYTES, 4);
    const { path } = cachedChunk(late, BYTES, 4).files[3];
    // The path of the last shard is read after the other shards have been mapped.
    let readsBefore: number;
    const evicting = {
      get path() {
        evictFromCache(early);
        readsBefore = process.resourceUsage().fsRead;
        return path;
      },
    };
    const pages = zeroCopy({ ...chunk, files: chunk.files.with(3, evicting) }, start, end);
    expect(process.resourceUsage().fsRead).toBe(readsBefore);
    expect(restOf(pages).equals(BYTES.subarray(start, end + 1))).toBe(true);
  });

  test("zero-copy bytes outlast an eviction and the deletion of their file", () => {
    const directory = temporary();
    const pages = zeroCopy(cachedChunk(directory, BYTES), 0, LAST);
    evictFromCache(directory);
    rmSync(directory, { recursive: true });
    expect(restOf(pages).equals(BYTES)).toBe(true);
  });

  test("files that were taken stay open after the release, but only a limited number, and without their leases", () => {
    const zeroCopy = zeroCopySource();
    const chunk = cachedChunk(temporary(), BYTES.subarray(0, MIB), 8);
    const before = readdirSync("/proc/self/fd").length;
    const taken = Array.from({ length: FILES_MAX / 8 }, () => {
      const pages = zeroCopy(chunk, 0, MIB - 1);
      const files = pages.takeFiles();
      pages.release();
      return files;
    });
    expect(zeroCopy(chunk, 0, MIB - 1)).toBeUndefined();
    expect(() => closeSync(openSync(chunk.files[0].path, constants.O_WRONLY | constants.O_NONBLOCK))).not.toThrow();
    for (const files of taken) files.close();
    zeroCopy(chunk, 0, MIB - 1).release();
    expect(readdirSync("/proc/self/fd").length).toBeLessThanOrEqual(before);
  });

  test.each([1, 2, 8])("%i gateways share a limited number of pipes, and released ones make room", (gatewayCount) => {
    const zeroCopy = zeroCopySource(gatewayCount);
    const [chunk, pipes] = [cachedChunk(temporary(), BYTES), openCount("pipe")];
    const all = Array.from({ length: PIPES_MAX / 4 + 2 }, () => zeroCopy(chunk, 0, LAST)).filter(Boolean);
    const usedCount = openCount("pipe") - pipes;
    for (const pages of all) pages.release();
    expect([usedCount, openCount("pipe")]).toEqual([PIPES_MAX / gatewayCount, pipes]);
    expect(restOf(zeroCopy(chunk, 0, LAST)).equals(BYTES)).toBe(true);
  });
});
