import { expect, spyOn, test } from "bun:test";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { SqliteNodeStore } from "../../../src/adapters/storage/datanode/node-store.ts";
import { KEY_BYTES, SealingKey } from "../../../src/adapters/storage/files/sealing-key.ts";
import type { Walk } from "../../../src/adapters/storage/sqlite/btree-walk.ts";
import {
  ACTIVE_MS,
  type PageFile,
  PagePrefetcher,
  QUEUE_LENGTH_MAX,
  WAIT_MS_MAX,
} from "../../../src/adapters/storage/sqlite/page-prefetcher.ts";
import { Database } from "../../../src/adapters/storage/sqlite/sqlite.ts";
import { evictFromCache } from "../../../src/tools/bench/machine.ts";
import { temporaryDirs } from "../../support/temporary-dirs.ts";
import { acceptOf, writes } from "../conformance/node-writes.ts";

const temporary = temporaryDirs();

function* walkOf(...pages: number[]): Walk {
  for (const page of pages) yield page;
}

function fail(): never {
  throw new Error("broken");
}

/** A prefetcher on a file of which only the first page is cached. `loaded` lists the cached ranges. */
function onFakeFile(overrides: Partial<PageFile> = {}) {
  const [clock, loaded, logged] = [{ nowMs: 0 }, [{ start: 0, end: 4096 }], [] as string[]];
  const file: PageFile = {
    isCached: (start, end) => loaded.some((range) => range.start <= start && end <= range.end),
    readNow: (target) => target.length,
    read: async (target, start) => {
      await Promise.resolve();
      loaded.push({ start, end: start + target.length });
      return target.length;
    },
    ...overrides,
  };
  const log = { info: (message: string) => void logged.push(message) };
  return {
    clock,
    loaded,
    logged,
    prefetcher: new PagePrefetcher({ open: () => file, pageBytes: 4096, nowMs: () => clock.nowMs, log }),
  };
}

test.each([
  ["a hard disk", true, 20, 8, 1],
  ["a busy SSD", false, 10_000, 0.2, 0],
  ["occasional waits for a CPU", false, 1_000, 8, 20],
  ["one long pause", false, 1, 30_000, 0],
])("after look-ups with %s, the prefetcher is active for a minute: %p", (_, isActive, count, tookMs, pauseMs) => {
  const { prefetcher, clock } = onFakeFile();
  for (let done = 0; done < count; done++) {
    clock.nowMs += pauseMs;
    prefetcher.timed(() => {
      clock.nowMs += tookMs;
    });
  }
  expect(prefetcher.isActive).toBe(isActive);
  clock.nowMs += ACTIVE_MS;
  expect(prefetcher.isActive).toBe(false);
});

test("two walks are loaded at a time, neighbouring pages share a read, and a cached walk does not wait", async () => {
  const { prefetcher, loaded } = onFakeFile();
  const cold = [walkOf(1, 1_000, 1_001, 2_000), walkOf(3_000), walkOf(4_000), walkOf(1_000)].map((walk) =>
    prefetcher.prefetch(walk),
  );
  expect(prefetcher.prefetch(walkOf(1))).toBeUndefined();
  await Promise.all(cold);
  expect(loaded.map(({ start }) => Math.round(start / 4096 / 1_000))).toEqual([0, 1, 3, 2, 4]);
});

test("the oldest look-ups go ahead when the queue is too long or too old, and all do at a stop", () => {
  const { prefetcher, clock } = onFakeFile({ read: () => new Promise(() => {}) });
  const all = Array.from({ length: QUEUE_LENGTH_MAX + 2 }, () => prefetcher.prefetch(walkOf(2)));
  const firstWaiting = (): number => all.findIndex((promise) => Bun.peek.status(promise) === "pending");
  expect(firstWaiting()).toBe(2);
  clock.nowMs += WAIT_MS_MAX + 1;
  all.push(prefetcher.prefetch(walkOf(2)));
  expect(firstWaiting()).toBe(all.length - 1);
  prefetcher.stop();
  expect(firstWaiting()).toBe(-1);
});

test.each<[string, boolean, Partial<PageFile>]>([
  ["a failed load", true, { read: async () => fail() }],
  ["a failed read of a cached page", true, { readNow: fail }],
  ["a file system that bypasses the page cache", true, { isCached: () => false }],
  ["a page beyond the end of the file", false, { read: async () => 0 }],
])("%s fails no look-up, and turns the prefetcher off: %p", async (_, isOff, overrides) => {
  const { prefetcher, logged } = onFakeFile(overrides);
  await Promise.all(Array.from({ length: 20 }, () => prefetcher.prefetch(walkOf(1, 2))));
  expect([prefetcher.prefetch(walkOf(2)) === undefined, logged.length]).toEqual([isOff, isOff ? 1 : 0]);
});

const contentOf = (index: number): Buffer => Buffer.alloc(50 * 1024, index);

/** A store that is not in the page cache, and whose clock makes each look-up seem to take `lookUpMs`. */
async function coldStore(lookUpMs: number, key?: SealingKey) {
  const directory = temporary();
  const path = join(directory, "node.db");
  const writer = SqliteNodeStore.open(path, "disk", { key, youngMax: 1 });
  const accepts = Array.from({ length: 100 }, (_, index) => acceptOf(`/${index}`, index + 1, { content: contentOf(index) }));
  for (const part of [accepts.slice(0, 70), accepts.slice(70)]) await writer.commit(writes({ accepts: part }));
  writer.close();
  let [calls, stepMs] = [0, 0];
  const store = SqliteNodeStore.open(path, "disk", { key, nowMs: () => Math.ceil(calls++ / 2) * stepMs });
  [calls, stepMs] = [0, lookUpMs];
  for (let index = 0; index < 20; index++) store.register(`/absent-${index}`);
  evictFromCache(directory);
  return { store, [Symbol.dispose]: () => store.close() };
}

/** How many bytes this thread has read from disks. */
const diskBytes = (): number => Number(/^read_bytes: (\d+)/m.exec(readFileSync("/proc/thread-self/io", "utf8"))?.[1]);

test("a prefetched file is read without the disk", async () => {
  using cold = await coldStore(8);
  const diskBytesOf = async (index: number, isPrefetched: boolean): Promise<number> => {
    if (isPrefetched) await cold.store.prefetch(`/${index}`, true);
    const before = diskBytes();
    const found = cold.store.current(`/${index}`);
    const readBytes = diskBytes() - before;
    expect(found?.content).toEqual(contentOf(index));
    return readBytes;
  };
  expect([await diskBytesOf(50, true), await diskBytesOf(85, true)]).toEqual([0, 0]);
  if ((await diskBytesOf(25, false)) === 0) console.warn("not checked: the temporary directory is not on a disk");
});

test("closing a store releases the reads that wait", async () => {
  const { store } = await coldStore(8);
  const loading = store.prefetch("/50", true);
  store.close();
  expect(Bun.peek.status(loading)).toBe("fulfilled");
});

test.each([
  ["on a fast disk", 0.1, undefined],
  ["that is encrypted", 8, new SealingKey(Buffer.alloc(KEY_BYTES, 7))],
])("a store %s prefetches nothing", async (_, lookUpMs, key) => {
  using cold = await coldStore(lookUpMs, key);
  using opened = spyOn(Database.prototype, "pageFile");
  expect(cold.store.prefetch("/50", true)).toBeUndefined();
  expect(opened).not.toHaveBeenCalled();
});
