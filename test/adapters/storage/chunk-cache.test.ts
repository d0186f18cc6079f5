import { describe, expect, test } from "bun:test";
import { randomBytes } from "node:crypto";
import { copyFileSync, mkdirSync, readFileSync, rmSync, statfsSync, statSync, truncateSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { openChunkCache } from "../../../src/adapters/storage/cache/chunk-cache.ts";
import { QdfsError } from "../../../src/core/base/errors.ts";
import { freeBytes } from "../../../src/core/base/memory/free-bytes.ts";
import { KIB, MIB } from "../../../src/core/limits.ts";
import { onSmallDisk } from "../../support/small-disk.ts";
import { temporaryDirs } from "../../support/temporary-dirs.ts";

const newDir = temporaryDirs();
const quiet = { debug() {}, info() {}, warn() {} };
const filesIn = (directory) => [...new Bun.Glob("qdfs-cache-*/*.chunk").scanSync({ cwd: directory, absolute: true })];
const bytesIn = (directory) => filesIn(directory).reduce((sum, path) => sum + statSync(path).size, 0);
const onDisk = (directory, diskBytes = 100 * MIB, log = quiet) => openChunkCache(directory, { memoryBytes: 0, diskBytes }, log);
const inMemory = (memoryBytes) => openChunkCache(undefined, { memoryBytes, diskBytes: 0 }, quiet);

/** Chunks of one size. Every read checks the bytes that it gets. */
function origin(sizeBytes = 200_000) {
  const chunks = new Map();
  const chunk = (key) => chunks.get(key) ?? chunks.set(key, randomBytes(sizeBytes)).get(key);
  const fetched = [];
  const read = async (cache, key, { before, ...options } = {}) => {
    const fetch = async (buffers) => {
      fetched.push(key);
      await before?.();
      const bytes = buffers.take(sizeBytes);
      bytes.set(chunk(key));
      return bytes;
    };
    const wanted = { key, sizeBytes, start: 0, end: sizeBytes - 1, signal: new AbortController().signal, fetch, ...options };
    const bytes = await cache.read(wanted);
    expect(Buffer.compare(bytes, chunk(key).subarray(wanted.start, wanted.end + 1))).toBe(0);
    return bytes;
  };
  const readEach = async (cache, keys) => {
    fetched.length = 0;
    for (const key of keys) {
      await read(cache, key);
      await cache.written();
    }
    return fetched.join("");
  };
  return { chunk, fetched, read, readEach };
}

describe("a cache in memory", () => {
  test("drops the chunk that was used least recently", async () => {
    const cache = inMemory(3 * 64 * KIB);
    expect(await origin(64 * KIB).readEach(cache, "abcadacb")).toBe("abcdb");
    expect(cache.counts()).toMatchObject({ memoryBytes: 192 * KIB, reads: { memory: { count: 3 }, miss: { bytes: 320 * KIB } } });
  });

  test("shares no memory with its callers", async () => {
    const { read, chunk, fetched } = origin();
    const cache = inMemory(MIB);
    (await read(cache, "a")).fill(0);
    (await read(cache, "a")).fill(0);
    await read(cache, "a");
    const stored = new Uint8Array(chunk("b"));
    cache.put("b", stored);
    stored.fill(0);
    await read(cache, "b");
    expect(fetched).toEqual(["a"]);
  });

  test("does not use the memory of a borrowed chunk again before it is given back", async () => {
    const { read, chunk } = origin();
    const cache = inMemory(0);
    const borrowed = await read(cache, "a", { mayBorrow: true });
    const other = await read(cache, "b", { mayBorrow: true });
    expect([chunk("a").equals(borrowed), other.buffer === borrowed.buffer]).toEqual([true, false]);
    freeBytes(borrowed);
    freeBytes(borrowed);
    const [next, last] = [await read(cache, "c", { mayBorrow: true }), await read(cache, "d", { mayBorrow: true })];
    expect([next.buffer === borrowed.buffer, last.buffer === borrowed.buffer]).toEqual([true, false]);
  });

  test("fetches a chunk once for all who wait for it, even if it has no room for it", async () => {
    const { read, fetched } = origin();
    const cache = inMemory(0);
    const other = new Uint8Array(200_000);
    await Promise.all([..."aabbaacc"].map((key, at) => read(cache, key, { start: at }).then(() => cache.put("x", other))));
    expect(fetched).toEqual(["a", "b", "c"]);
  });

  test("passes a failure to all who wait, and does not remember it", async () => {
    const { read, fetched } = origin();
    const cache = inMemory(MIB);
    const before = () => Promise.reject(new QdfsError("CORRUPT", "no copy"));
    const results = await Promise.allSettled([read(cache, "a", { before }), read(cache, "a")]);
    expect(results.map(({ reason }) => reason?.code)).toEqual(["CORRUPT", "CORRUPT"]);
    await read(cache, "a");
    expect(fetched).toEqual(["a", "a"]);
  });

  test("serves a reader although the one that began the fetch has left", async () => {
    const { read } = origin();
    const cache = inMemory(MIB);
    const abort = new AbortController();
    const { promise, reject } = Promise.withResolvers();
    const reads = Promise.allSettled([read(cache, "a", { signal: abort.signal, before: () => promise }), read(cache, "a")]);
    abort.abort();
    reject(new QdfsError("QUORUM_UNAVAILABLE", "aborted"));
    expect((await reads).map(({ status }) => status)).toEqual(["rejected", "fulfilled"]);
  });
});

describe.each(["in clear", "encrypted"])("a cache on disk, %s,", (kind) => {
  const open = (...settings) => {
    const cache = onDisk(...settings);
    if (kind === "encrypted") cache.encrypt();
    return cache;
  };

  test("serves any range", async () => {
    const sizeBytes = MIB + 128 * KIB + 5;
    const { read, readEach, fetched } = origin(sizeBytes);
    const cache = open(newDir());
    await readEach(cache, "a");
    const edges = [0, 1, 64 * KIB - 1, 64 * KIB, MIB, MIB + 64 * KIB, sizeBytes - 1];
    for (const start of edges) for (const end of edges) if (start <= end) await read(cache, "a", { start, end });
    expect(fetched).toEqual(["a"]);
    expect(cache.counts().reads.disk.count).toBe(28);
    await cache.close();
  });

  const rewrite = (change) => (path) => writeFileSync(path, change(readFileSync(path)));
  const stride = 64 * KIB + (kind === "encrypted" ? 32 : 8);
  test.each([
    ["changed", rewrite((bytes) => bytes.fill(bytes[70_000] ^ 1, 70_000, 70_001))],
    ["zeroed", rewrite((bytes) => bytes.fill(0))],
    ["cut", (path) => truncateSync(path, statSync(path).size - 1)],
    ["shuffled", rewrite((bytes) => bytes.fill(bytes.subarray(0, stride), stride, 2 * stride))],
    ["replaced by another", (path, other) => copyFileSync(other, path)],
    ["removed", (path) => rmSync(path)],
    ["removed with its directory", (path) => rmSync(dirname(path), { recursive: true })],
  ])("fetches a chunk again whose file was %s", async (_, damage) => {
    const { readEach } = origin();
    const directory = newDir();
    const cache = open(directory);
    await readEach(cache, "a");
    const [path] = filesIn(directory);
    await readEach(cache, "b");
    damage(
      path,
      filesIn(directory).find((other) => other !== path),
    );
    expect(await readEach(cache, "aa")).toBe("a");
    await cache.close();
  });

  test("gives the right bytes to many readers while it drops chunks all the time", async () => {
    const { read } = origin(70_000);
    const directory = newDir();
    const cache = openChunkCache(directory, { memoryBytes: 200_000, diskBytes: 300_000 }, quiet);
    if (kind === "encrypted") cache.encrypt();
    const reader = async (_, seed) => {
      for (let step = 0; step < 40; step += 1)
        await read(cache, String((seed + step * step) % 9), { start: step * 1_700, before: () => new Promise(setImmediate) });
    };
    await Promise.all(Array.from({ length: 8 }, reader));
    await cache.close();
    expect(bytesIn(directory)).toBeLessThanOrEqual(300_000);
  });
});

describe("a cache on disk", () => {
  test("is private, stays within its size, and survives a restart within a smaller one", async () => {
    const { readEach } = origin();
    const directory = newDir();
    const first = onDisk(directory, 700_000);
    expect(await readEach(first, "abcadac")).toBe("abcd");
    expect(filesIn(directory).map((path) => statSync(path).mode & 0o777)).toEqual([0o600, 0o600, 0o600]);
    expect(statSync(join(directory, "qdfs-cache-1")).mode & 0o777).toBe(0o700);
    await first.close();
    const second = onDisk(directory, 700_000);
    expect(await readEach(second, "acd")).toBe("");
    await second.close();
    await onDisk(directory, 300_000).close();
    expect(filesIn(directory)).toHaveLength(1);
  });

  test("makes no reader wait for the disk, and queues no more than is in memory", async () => {
    const { read } = origin(64 * KIB);
    const directory = newDir();
    const cache = openChunkCache(directory, { memoryBytes: 256 * KIB, diskBytes: 100 * MIB }, quiet);
    // These reads need no turn of the event loop, so no write can end meanwhile.
    for (let chunk = 0; chunk < 50; chunk += 1) await read(cache, String(chunk));
    expect(cache.counts().diskBytes).toBe(0);
    await cache.written();
    expect(filesIn(directory)).toHaveLength(1 + 4);
    await cache.close();
  });

  test("touches neither other files nor another cache in its directory", async () => {
    const { readEach } = origin();
    const directory = newDir();
    mkdirSync(join(directory, "qdfs-cache-1"), { mode: 0o700 });
    const others = [join(directory, `${"0".repeat(32)}.chunk`), join(directory, "qdfs-cache-1", "notes.txt")];
    for (const path of others) writeFileSync(path, "mine");
    const [small, large] = [onDisk(directory, 300_000), onDisk(directory)];
    await readEach(large, "abc");
    await readEach(small, "abcd");
    small.encrypt();
    expect(await readEach(large, "abc")).toBe("");
    expect(others.map((path) => readFileSync(path, "utf8"))).toEqual(["mine", "mine"]);
    await Promise.all([small.close(), large.close()]);
  });

  test("has nothing in clear once it encrypts: not from a write under way, nor from an ended process", async () => {
    const { read, readEach, chunk } = origin();
    const directory = newDir();
    const [cache, ended] = [onDisk(directory), onDisk(directory)];
    await readEach(ended, "a");
    await ended.close();
    await readEach(cache, "b");
    const inClear = () =>
      [..."abcd"].filter((key) => filesIn(directory).some((path) => readFileSync(path).includes(chunk(key).subarray(0, 32))));
    expect(inClear()).toEqual(["a", "b"]);
    await read(cache, "c");
    cache.encrypt();
    await cache.written();
    expect(await readEach(cache, "dd")).toBe("d");
    expect(inClear()).toEqual([]);
    await cache.close();
  });

  test("warns once if its disk fails, and goes on without it", async () => {
    const { readEach } = origin();
    const directory = newDir();
    const warnings = [];
    const cache = onDisk(directory, MIB, { ...quiet, warn: (message) => warnings.push(message) });
    await readEach(cache, "ab");
    rmSync(directory, { recursive: true });
    writeFileSync(directory, "");
    expect(await readEach(cache, "abca")).toBe("abca");
    expect(warnings).toEqual(["the disk of the cache fails"]);
    expect(cache.counts().diskBytes).toBe(0);
    await cache.close();
  });

  test("leaves a tenth of a small disk free, and shrinks when others fill it", async () => {
    await onSmallDisk(2 * MIB, async ({ path }) => {
      const { readEach } = origin();
      const freeBytes = () => statfsSync(path).bavail * statfsSync(path).bsize;
      const cache = onDisk(path);
      await readEach(cache, "abcdefghijklmn");
      expect(freeBytes()).toBeGreaterThanOrEqual(0.2 * MIB);
      expect(await readEach(cache, "hijklmn")).toBe("");
      const before = bytesIn(path);
      writeFileSync(join(path, "other"), new Uint8Array(freeBytes()));
      expect(await readEach(cache, "xx")).toBe("x");
      expect(bytesIn(path)).toBeLessThan(before);
      await cache.close();
    });
  });
});

test("a stream goes through one buffer and leaves nothing in the cache, until it is read a second time", async () => {
  const { read, fetched } = origin();
  const cache = openChunkCache(newDir(), { memoryBytes: 10 * MIB, diskBytes: 10 * MIB }, quiet);
  const buffers = new Set();
  const pass = async () => {
    fetched.length = 0;
    for (const key of "abcde") {
      await read(cache, key, { end: 0, isStreamed: true });
      for (const start of [0, 100_000]) {
        const bytes = await read(cache, key, { start, end: start + 99_999, mayBorrow: true });
        buffers.add(bytes.buffer);
        freeBytes(bytes);
      }
    }
    await cache.written();
    return fetched.join("");
  };
  expect([await pass(), buffers.size]).toEqual(["abcde", 1]);
  expect(cache.counts()).toMatchObject({ memoryBytes: 0, diskBytes: 0 });
  expect([await pass(), await pass()]).toEqual(["abcde", ""]);
  expect(cache.counts().diskBytes).toBeGreaterThan(5 * 200_000);
  await cache.close();
});

test("the last use of a chunk takes it from the cache if it is there, and otherwise does not put it there", async () => {
  const { read, fetched } = origin();
  const cache = openChunkCache(newDir(), { memoryBytes: 10 * MIB, diskBytes: 10 * MIB }, quiet);
  freeBytes(await read(cache, "a", { isLastUse: true, mayBorrow: true }));
  await cache.written();
  expect(cache.counts()).toMatchObject({ memoryBytes: 0, diskBytes: 0 });
  await read(cache, "b");
  await read(cache, "b", { isLastUse: true });
  expect(fetched).toEqual(["a", "b"]);
  await cache.close();
});
