/** A database overwrites what deleted rows have left in its files, while it stays in use. */
import { describe, expect, mock, spyOn, test } from "bun:test";
import { existsSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { seededRandom } from "../../../src/adapters/runtime/seeded-random.ts";
import { DATABASE_OPTIONS, SqliteNodeStore } from "../../../src/adapters/storage/datanode/node-store.ts";
import { KEY_BYTES, SealingKey } from "../../../src/adapters/storage/files/sealing-key.ts";
import { CleanPages } from "../../../src/adapters/storage/pages/clean-pages.ts";
import { pageDecoder, pageEncoder } from "../../../src/adapters/storage/pages/pages.ts";
import { WipePass } from "../../../src/adapters/storage/pages/unused-bytes.ts";
import { Database, inspectDatabase, LARGE_PAGE_BYTES } from "../../../src/adapters/storage/sqlite/sqlite.ts";
import { QdfsError } from "../../../src/core/base/errors.ts";
import { headCodec } from "../../../src/core/wire/codec.ts";
import { temporaryDirs } from "../../support/temporary-dirs.ts";
import { acceptOf, ballotOf, writes } from "../conformance/node-writes.ts";
import { putOf } from "./salvage/stores.ts";

const temporary = temporaryDirs();
const KEY = new SealingKey(Buffer.alloc(KEY_BYTES, 7));
const FRAME_BYTES = 24 + LARGE_PAGE_BYTES;
const open = (path: string, options = {}) => SqliteNodeStore.open(path, "disk-1", options);

/** A copy of the files as a kill would leave them. Another process makes it, because closing a file releases SQLite's locks. */
function killed(path: string): string {
  const copy = temporary();
  expect(Bun.spawnSync(["cp", "-r", `${dirname(path)}/.`, copy]).exitCode).toBe(0);
  return join(copy, "node.db");
}

/** The files whose content is in any page of the database or its log. */
function marksIn(path: string, key?: SealingKey): readonly string[] {
  const [decode, marks] = [pageDecoder(key), new Set<string>()];
  const search = (number: number, page: Buffer): void => {
    for (const [, name = ""] of decode(number, page)
      .toString("latin1")
      .matchAll(/<(\/f\d+) end>/g))
      marks.add(name);
  };
  const [file, log] = [readFileSync(path), existsSync(`${path}-wal`) ? readFileSync(`${path}-wal`) : Buffer.alloc(0)];
  for (let at = 0; at < file.length; at += LARGE_PAGE_BYTES)
    search(at / LARGE_PAGE_BYTES + 1, file.subarray(at, at + LARGE_PAGE_BYTES));
  for (let at = 32; at + FRAME_BYTES <= log.length; at += FRAME_BYTES)
    search(log.readUInt32BE(at), log.subarray(at + 24, at + FRAME_BYTES));
  return [...marks].sort();
}

/** Adds and deletes files in turns, so that SQLite moves rows and reuses pages. The store stays open. */
async function churn(
  sizeBytesMax: number,
  { key, count = 100, shrinks = true }: { key?: SealingKey; count?: number; shrinks?: boolean } = {},
) {
  const [path, random] = [join(temporary(), "node.db"), seededRandom(sizeBytesMax)];
  Database.open(path, { ...DATABASE_OPTIONS, key, shrinks }).close();
  const clock = { nowMs: 0 };
  const [store, kept] = [open(path, { key, nowMs: () => clock.nowMs }), new Map<string, Buffer>()];
  let next = 0;
  const change = async (addedCount: number, droppedShare: number): Promise<void> => {
    const added = Array.from({ length: addedCount }, () => `/f${next++}`);
    for (const name of added) kept.set(name, Buffer.alloc(20 + Math.floor(random.unit() * sizeBytesMax), `<${name} end>`));
    await store.commit(writes({ accepts: added.map((name) => acceptOf(name, 1, { content: kept.get(name) })) }));
    const dropped = [...kept.keys()].filter(() => random.unit() < droppedShare);
    for (const name of dropped) kept.delete(name);
    await store.commit(writes({ dropped }));
  };
  for (let round = 0; round < 4; round++) await change(count, 0.4);
  return { path, store, kept, change, clock };
}

async function wipe(store: SqliteNodeStore, betweenSteps?: () => Promise<void>): Promise<void> {
  for (let progress = await store.wipeStep(); progress !== "done"; progress = await store.wipeStep()) {
    expect(progress).toBe("advanced");
    await betweenSteps?.();
  }
}

function wipeRemains(store: SqliteNodeStore, betweenSteps?: () => Promise<void>): Promise<void> {
  store.remains.beginWipe({ isClosing: false });
  return wipe(store, betweenSteps);
}

function expectWhole(path: string, kept: ReadonlyMap<string, Buffer>, key?: SealingKey): void {
  const store = open(path, { key });
  for (const [name, content] of kept) expect(content.equals(store.content(name, "op-1") ?? Buffer.alloc(0))).toBe(true);
  store.close();
  inspectDatabase(path, true, key);
}

describe.each([
  ["a database", {}],
  ["an encrypted database", { key: KEY }],
  ["a database that cannot shrink", { shrinks: false }],
])("%s", (_, options: { key?: SealingKey; shrinks?: boolean }) => {
  test.each([
    [500, 1_000],
    [4_000, 100],
    [60_000, 40],
  ])("keeps only the files that exist, while others come and go (up to %d bytes)", async (sizeBytesMax, count) => {
    const { path, store, kept, change, clock } = await churn(sizeBytesMax, { ...options, count });
    const existing = new Set(kept.keys());
    const purgedIn = (file: string) =>
      marksIn(file, options.key).filter((name) => Number(name.slice(2)) < 4 * count && !existing.has(name));
    expect(purgedIn(killed(path))).not.toEqual([]);
    store.wipeAfter()();
    store.fileCopyLapse(); // notices the copy above, which postpones the wipe for some seconds
    clock.nowMs += 10_000;
    await wipe(store, () => change(2, 0.005));
    const copy = killed(path);
    store.close();
    expect(purgedIn(copy)).toEqual([]);
    expectWhole(copy, kept, options.key);
  });

  test.each([500, 4_000, 255 * 1024])(
    "wipes without a purge, again and again, and across restarts (up to %d bytes)",
    async (size) => {
      const { path, store, kept, change } = await churn(size, { ...options, count: size > 4_000 ? 8 : 200 });
      await wipeRemains(store, () => change(2, 0.01));
      await wipeRemains(store);
      expect(store.remains.exist).toBe(false);
      await change(10, 0.3);
      store.close();
      const restarted = open(path, { key: options.key });
      expect([restarted.remains.exist, restarted.remains.needsSearch]).toEqual([true, true]); // `churn` has made the file by hand
      await wipeRemains(restarted);
      expect(marksIn(killed(path), options.key)).toEqual([...kept.keys()].sort());
      restarted.close();
      expectWhole(path, kept, options.key);
    },
  );
});

const SECRET = { content: Buffer.alloc(100_000, "</f1 end>") };
const OTHER = { operationId: "op-1", head: Buffer.from("head"), content: Buffer.from("shard") };

test.each([
  ["a trim", { accepts: [acceptOf("/f1", 2)], trims: [{ path: "/f1", ballot: ballotOf(2), keep: ["op-2"] }] }],
  ["an accept that replaces the row", { accepts: [acceptOf("/f1", 2, OTHER)] }],
  ["other bytes in the same row", { contents: [{ path: "/f1", ...OTHER }] }],
  ["a move to another node", { dropped: ["/f1"] }],
  ["an erasure", { erased: [{ path: "/f1", ballot: ballotOf(1) }] }],
])("%s makes a wipe due, and a new file does not", async (_, removal) => {
  const path = join(temporary(), "node.db");
  const store = open(path);
  await store.commit(writes({ accepts: [acceptOf("/f1", 1, SECRET)] }));
  expect(store.remains.exist).toBe(false);
  await store.commit(writes(removal));
  await wipeRemains(store);
  expect(marksIn(killed(path))).toEqual([]);
  store.close();
  const restarted = open(path);
  expect([restarted.remains.exist, restarted.remains.needsSearch]).toEqual([false, false]);
  restarted.close();
});

test("a wipe reads the pages that have changed, also after a restart, and makes no deletion write more", async () => {
  const path = join(temporary(), "node.db");
  let store = open(path);
  const names = Array.from({ length: 2_000 }, (_, at) => `/f${at}`);
  await store.commit(
    writes({ accepts: names.map((name) => acceptOf(name, 1, { content: Buffer.alloc(4_000, `<${name} end>`) })) }),
  );
  await store.commit(writes({ accepts: [acceptOf("/large", 1, { content: Buffer.alloc(100 * LARGE_PAGE_BYTES, 1) })] }));
  using reads = spyOn(Database.prototype, "readPage");
  const readsAfterDropping = async (name: string): Promise<number> => {
    await store.commit(writes({ dropped: [name] }));
    reads.mockClear();
    await wipeRemains(store);
    return new Set(reads.mock.calls.flat()).size;
  };
  expect(await readsAfterDropping("/f1")).toBeGreaterThan(500);
  store.close();
  store = open(path);
  expect(await readsAfterDropping("/f2")).toBeLessThan(25);

  await store.commit(writes({ dropped: ["/f3"] }));
  store.remains.beginWipe({ isClosing: false });
  expect(store.remains.prepare()).toBeUndefined(); // the pass has begun
  await store.commit(writes({ dropped: ["/large"] }));
  expect(statSync(`${path}-wal`).size / FRAME_BYTES).toBeLessThan(25);
  store.close();
});

test("a page that cannot be read does not end the server", async () => {
  const { store } = await churn(40_000, { count: 20 });
  const { readPage } = Database.prototype;
  using _ = spyOn(Database.prototype, "readPage").mockImplementation(function (number) {
    if (number > 30) throw new QdfsError("DATA_DIR_UNUSABLE", "disk error");
    return readPage.call(this, number);
  });
  store.remains.beginWipe({ isClosing: false });
  let progress = "advanced";
  while (progress === "advanced") progress = await store.wipeStep();
  expect(progress).toBe("left-damage");
  store.close();
});

test("a wipe continues after a kill, even if the purge had not ended", async () => {
  const { path, store, kept } = await churn(4_000);
  store.wipeAfter();
  expect(await store.wipeStep()).toBe("done");
  const copy = killed(path);
  store.close();
  const restarted = open(copy);
  await wipeRemains(restarted);
  expect(marksIn(killed(copy))).toEqual([...kept.keys()].sort());
  restarted.close();
});

test.if(process.platform === "linux")("a wipe waits while another program reads the database", async () => {
  const { path, store, clock } = await churn(500);
  store.wipeAfter()();
  killed(path);
  expect(await store.wipeStep()).toBe("waiting");
  clock.nowMs += 10_000;
  await wipe(store);
  store.close();
});

test("an encrypted page that a power loss tears is restored from the log", async () => {
  const { path, store, kept } = await churn(4_000, { key: KEY });
  store.close();
  const database = Database.open(path, { ...DATABASE_OPTIONS, key: KEY });
  database.settleLog();
  const [[root] = [0]] = database.prepare<[number]>("SELECT rootpage FROM sqlite_schema WHERE name = 'accepted'").rows();
  const page = pageEncoder(KEY)(root, pageDecoder(KEY)(root, database.readPage(root)));
  let copy = "";
  database.copyGuard.during = (write) => {
    copy ||= killed(path);
    write();
  };
  await database.flushing(database.replacePages(new Map([[root, page]]), { isAtomic: true }));
  database.close();
  const torn = readFileSync(copy);
  page.copy(torn, (root - 1) * LARGE_PAGE_BYTES, 0, 4096);
  writeFileSync(copy, torn);
  expectWhole(copy, kept, KEY);
  expectWhole(path, kept, KEY);
});

test("the shortest steps advance, and reach every leaf", async () => {
  const { path, store, kept } = await churn(4_000);
  store.close();
  const database = Database.open(path, DATABASE_OPTIONS);
  database.settleLog();
  const trees = database.prepare<[string, number]>("SELECT name, rootpage FROM sqlite_schema WHERE rootpage > 0").rows();
  const pass = new WipePass(database, undefined, new CleanPages());
  let steps = 0;
  for (let isDone = false; !isDone; steps++) {
    const step = pass.advance(
      trees.map(([name, root]) => ({ name, root })),
      0,
    );
    database.flushingNow(database.replacePages(step.changed, { isAtomic: false }));
    isDone = step.isDone;
  }
  database.close();
  expect([steps > 20, pass.hasMetDamage]).toEqual([true, false]);
  expect(marksIn(path)).toEqual([...kept.keys()].sort());
});

test("a page in use is not changed if the list of free pages names it", async () => {
  const { path, store } = await churn(40_000);
  store.close();
  const bytes = readFileSync(path);
  const inUse = bytes.findIndex(
    (byte, at) =>
      at % LARGE_PAGE_BYTES === 0 &&
      byte === 13 &&
      bytes[at + 4] > 2 &&
      at > 30 * LARGE_PAGE_BYTES &&
      bytes[LARGE_PAGE_BYTES + 5 * (at / LARGE_PAGE_BYTES - 2)] === 5,
  );
  bytes.writeUInt32BE(inUse / LARGE_PAGE_BYTES + 1, (bytes.readUInt32BE(32) - 1) * LARGE_PAGE_BYTES + 8);
  writeFileSync(path, bytes);
  const log = { warn: mock() };
  const damaged = open(path, { log });
  damaged.wipeAfter()();
  let progress = "advanced";
  while (progress === "advanced") progress = await damaged.wipeStep();
  expect([progress, await damaged.wipeStep()]).toEqual(["left-damage", "done"]);
  damaged.close();
  const cells = (file: Buffer) => file.subarray(inUse + bytes.readUInt16BE(inUse + 5), inUse + LARGE_PAGE_BYTES).subarray(0, 100);
  expect(cells(readFileSync(path))).toEqual(cells(bytes));
  expect(log.warn).toHaveBeenCalledTimes(1);
});

test("the row on which a salvage would fall back still names the versions that remain", async () => {
  const store = open(join(temporary(), "node.db"));
  const puts = [1, 2, 3, 4].map((number) => putOf("/f", number, 10));
  const versions = puts.map(({ head }, at) => ({ ...headCodec.decode(head).current, version: at + 1 }));
  const older = { last: 9, archived: [], storedBytes: 0, savedBytes: 0 };
  for (const [at, put] of puts.entries()) {
    // The last write drops the first version.
    const history = versions.slice(at === 3 ? 1 : 0, at).toReversed();
    const head = headCodec.encode({ current: versions[at], history, window: [], forgotten: 0, older });
    await store.commit(writes({ accepts: [{ ...put, head, ballot: ballotOf(at + 1) }] }));
  }
  const keep = puts.slice(1).map(({ operationId }) => operationId);
  await store.commit(writes({ trims: [{ path: "/f", ballot: ballotOf(4), keep }] }));
  await wipeRemains(store);
  const heads = store.headsAfter(0, 10).map(({ head }) => headCodec.decode(head));
  store.close();
  expect(heads.map(({ current, history }) => [current, ...history].map(({ version }) => version))).toEqual([
    [2],
    [3, 2],
    [4, 3, 2],
  ]);
  expect(heads[1].older).toEqual(older);
});
