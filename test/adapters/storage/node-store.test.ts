import { expect, spyOn, test } from "bun:test";
import { copyFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { DatabaseCare } from "../../../src/adapters/storage/datanode/database-care.ts";
import { NODE_MIGRATIONS } from "../../../src/adapters/storage/datanode/node-schema.ts";
import { type NodeStoreOptions, SqliteNodeStore } from "../../../src/adapters/storage/datanode/node-store.ts";
import { KEY_BYTES, SealingKey } from "../../../src/adapters/storage/files/sealing-key.ts";
import { MemoryNodeStore } from "../../../src/adapters/storage/memory/memory-node-store.ts";
import { Database } from "../../../src/adapters/storage/sqlite/sqlite.ts";
import type { NodeStore } from "../../../src/core/datanode-ports.ts";
import { LONG } from "../../support/long.ts";
import { temporaryDirs } from "../../support/temporary-dirs.ts";
import { nodeStoreConformance } from "../conformance/node-store.ts";
import { nodeStoreGarbageConformance } from "../conformance/node-store-garbage.ts";
import { acceptOf, ballotOf, writes } from "../conformance/node-writes.ts";

const temporary = temporaryDirs();
const KEY = new SealingKey(Buffer.alloc(KEY_BYTES, 7));

function inFile(options?: NodeStoreOptions) {
  const path = join(temporary(), "node.db");
  let open: NodeStore = SqliteNodeStore.open(path, "disk-1", options);
  const reopen = () => {
    open.close();
    open = SqliteNodeStore.open(path, "disk-1", options);
    return open;
  };
  const dispose = () => open.close();
  return { store: open, reopen, dispose, path };
}

nodeStoreConformance("SQLite", () => inFile());
nodeStoreGarbageConformance("SQLite", () => inFile());
nodeStoreConformance("SQLite with a path index that is folded all the time", () => inFile({ youngMax: 1 }));
nodeStoreGarbageConformance("SQLite with a path index that is folded all the time", () => inFile({ youngMax: 1 }));
nodeStoreConformance("SQLite with a path index that is folded now and then", () => inFile({ youngMax: 5 }));
if (LONG) nodeStoreGarbageConformance("SQLite with a path index that is folded now and then", () => inFile({ youngMax: 5 }));

nodeStoreConformance("encrypted SQLite", () => inFile({ key: KEY }));
nodeStoreGarbageConformance("encrypted SQLite", () => inFile({ key: KEY, youngMax: 5 }));

nodeStoreConformance("memory", () => ({ store: new MemoryNodeStore(), dispose: () => {} }));
nodeStoreGarbageConformance("memory", () => ({ store: new MemoryNodeStore(), dispose: () => {} }));

/** Timers that fire when the test says so. */
function handTimers() {
  const due: (() => void)[] = [];
  const after = (_: number, run: () => void) => {
    due.push(run);
    return () => {};
  };
  return { due, timers: { after, soon: (run: () => void) => run() } };
}

test("a crash loses the commit under way as a whole, and no acknowledged one", async () => {
  const { due, timers } = handTimers();
  const store = new MemoryNodeStore({ timers });
  const first = store.commit(writes({ accepts: [acceptOf("/a", 1)] }));
  expect(store.register("/a")).toBeUndefined();
  due.shift()?.();
  await first;
  expect(store.register("/a")?.ballot).toEqual(ballotOf(1));
  let ended = false;
  void store.commit(writes({ accepts: [acceptOf("/a", 2), acceptOf("/b", 2)], ceiling: 7 })).finally(() => {
    ended = true;
  });
  store.crash();
  const third = store.commit(writes({ accepts: [acceptOf("/c", 3)] }));
  while (due.length > 0) due.shift()?.();
  await third;
  expect([store.register("/b"), store.diskState.ceiling, ended]).toEqual([undefined, 0, false]);
  expect(store.register("/a")?.ballot).toEqual(ballotOf(1));
  expect(store.register("/c")?.sequence).toBe(2);
});

test("a crash may keep an unacknowledged commit, and forgets chosen marks that were not saved", async () => {
  const { due, timers } = handTimers();
  const store = new MemoryNodeStore({ timers });
  void store.commit(writes({ accepts: [acceptOf("/a", 1), acceptOf("/b", 1)], ceiling: 7 }));
  due.shift()?.();
  store.choose("/a", ballotOf(1));
  store.maintain();
  store.choose("/b", ballotOf(1));
  void store.commit(writes({ accepts: [acceptOf("/c", 2)] }));
  store.crash(true);
  expect(store.register("/c")?.ballot).toEqual(ballotOf(2));
  expect([store.diskState.ceiling, store.register("/a")?.chosen, store.register("/b")?.chosen]).toEqual([7, true, false]);
});

test("a commit that stores the records of other disks also saves the chosen marks (P34)", async () => {
  const { store, path, dispose } = inFile();
  await store.commit(writes({ accepts: [acceptOf("/a", 1), acceptOf("/b", 1)] }));
  store.choose("/a", ballotOf(1));
  await store.commit(writes({ heard: [{ node: 2, diskId: "disk-2", run: "r", commits: 5 }] }));
  const crashed = join(temporary(), "node.db");
  for (const suffix of ["", "-wal"]) copyFileSync(path + suffix, crashed + suffix);
  dispose();
  const reopened = SqliteNodeStore.open(crashed, "disk-1");
  expect(["/a", "/b"].map((file) => reopened.register(file)?.chosen)).toEqual([true, false]);
  reopened.close();
});

test("the store in memory shows nothing of a commit before it is flushed, either", async () => {
  const { due, timers } = handTimers();
  const store = new MemoryNodeStore({ timers });
  const chunk = { chunk: `${"0".repeat(16)}-0`, owner: "/big", sizeBytes: 1, checksum: "xxh3:0" };
  const flushing = store.commit(writes({ accepts: [acceptOf("/a", 1)], chunks: [chunk], ceiling: 9 }));
  expect([store.register("/a"), store.rowsOfChunk(chunk.chunk), store.sequence, store.diskState.ceiling]).toEqual([
    undefined,
    [],
    0,
    0,
  ]);
  expect(() => store.changesAfter(0, 10)).toThrow();
  expect(() => store.current("/a")).toThrow();
  due.shift()?.();
  await flushing;
  expect(store.register("/a")?.ballot.counter).toBe(1);
  expect([store.rowsOfChunk(chunk.chunk), store.sequence, store.diskState.ceiling]).toEqual([[chunk], 1, 9]);
});

test("no part of a commit is visible before it is flushed: neither its values nor its chunks (P1)", async () => {
  const store = SqliteNodeStore.open(join(temporary(), "node.db"), "disk-1");
  await store.commit(writes({ accepts: [acceptOf("/a", 1)] }));
  const chunk = { chunk: `${"0".repeat(16)}-0`, owner: "/big", sizeBytes: 1, checksum: "xxh3:0" };
  const flushing = store.commit(writes({ accepts: [2, 3, 4].map((counter) => acceptOf("/a", counter)), chunks: [chunk] }));
  expect(store.register("/a")?.ballot.counter).toBe(1);
  expect(store.rowsOfChunk(chunk.chunk)).toEqual([]);
  expect(store.sequence).toBe(1);
  await flushing;
  expect(store.register("/a")?.ballot.counter).toBe(4);
  expect(store.rowsOfChunk(chunk.chunk)).toEqual([chunk]);
  store.close();
});

test("a failed transaction leaves no changes in the path index", async () => {
  for (const youngMax of [1, 100]) {
    const { store, dispose } = inFile({ youngMax });
    await store.commit(writes({ accepts: [acceptOf("/a", 1), acceptOf("/b", 1)] }));
    const unwritable = { ...acceptOf("/c", 2), head: JSON.parse("null") };
    const settled = { ...acceptOf("/a", 1), ballot: ballotOf(2) };
    await expect(store.commit(writes({ accepts: [settled, acceptOf("/b", 2), unwritable] }))).rejects.toThrow();
    expect(store.changesAfter(0, 10).changes.map(({ path, ballot }) => [path, ballot])).toEqual([
      ["/a", ballotOf(1)],
      ["/b", ballotOf(1)],
    ]);
    await store.commit(writes({ accepts: [settled] }));
    expect(store.changesAfter(0, 10).changes.map(({ path, sequence }) => [path, sequence])).toEqual([
      ["/b", 2],
      ["/a", 3],
    ]);
    expect(store.usage().files).toBe(2);
    dispose();
  }
});

function copyOf(path: string): string {
  const copy = join(temporary(), "node.db");
  for (const suffix of ["", "-wal"]) copyFileSync(path + suffix, copy + suffix);
  return copy;
}

/** Opens a copy of what is on the disk, as after a crash. */
function afterCrash(path: string): NodeStore {
  return SqliteNodeStore.open(copyOf(path), "disk-1");
}

test("a crash may bring trimmed bytes back until the next trim, but never a file that was dropped since", async () => {
  for (const youngMax of [1, 100]) {
    const { store, dispose, path } = inFile({ youngMax });
    for (const counter of [1, 2]) await store.commit(writes({ accepts: [acceptOf("/a", counter), acceptOf("/b", counter)] }));
    const trims = ["/a", "/b"].map((file) => ({ path: file, ballot: ballotOf(2), keep: ["op-2"] }));
    await store.commit(writes({ trims }));
    await store.commit(writes({ dropped: ["/a"] }));
    const crashed = afterCrash(path);
    expect([crashed.register("/a"), crashed.register("/b")?.ballot]).toEqual([undefined, ballotOf(2)]);
    await crashed.commit(writes({ trims }));
    expect(crashed.held("/b")?.contents).toEqual(["op-2"]);
    expect([crashed.pathsAfter("", 9), crashed.usage().files]).toEqual([["/b"], 1]);
    crashed.close();
    dispose();
  }
});

test("a file that is overwritten for ever needs no more space for ever", async () => {
  const { store, dispose } = inFile({ youngMax: 16 });
  const overwrite = async (from: number, to: number) => {
    for (let counter = from; counter <= to; counter++) {
      const trims = [{ path: "/a", ballot: ballotOf(counter - 1), keep: [`op-${counter - 1}`] }];
      await store.commit(writes({ accepts: [acceptOf("/a", counter, { content: new Uint8Array(20_000) })], trims }));
    }
  };
  await overwrite(1, 100);
  const { bytes } = store.usage();
  await overwrite(101, 300);
  expect(store.usage().bytes).toBeLessThan(1.5 * bytes);
  dispose();
});

test("maintenance writes a small batch of the path index only when the store is idle", async () => {
  const { store, dispose, path } = inFile({ youngMax: 100 });
  const indexedPaths = () => {
    const copy = Database.open(copyOf(path), { synchronous: "NORMAL", pageBytes: 4096, migrations: NODE_MIGRATIONS });
    const [count] = copy.prepare("SELECT count(*) FROM paths").row();
    copy.close();
    return count;
  };
  await store.commit(writes({ accepts: Array.from({ length: 50 }, (_, at) => acceptOf(`/f${at}`, 1)) }));
  store.maintain();
  expect(indexedPaths()).toBe(0);
  store.maintain();
  expect(indexedPaths()).toBe(50);
  dispose();
});

/** A store of 1,000 files whose path index has copied some of them to its table, including the first. */
async function duringFold() {
  const opened = inFile({ youngMax: 1000 });
  const files = Array.from({ length: 1000 }, (_, at) => `/f${1000 + at}`);
  await opened.store.commit(writes({ accepts: files.map((file) => acceptOf(file, 1)) }));
  await opened.store.commit(writes({ accepts: [acceptOf("/f1000", 2)] }));
  return { ...opened, files };
}

test("a commit waits for only a small part of a fold, and plain SQL deletes leave none of its entries behind", async () => {
  const { dispose, path } = await duringFold();
  const copy = Database.open(copyOf(path), { synchronous: "NORMAL", pageBytes: 4096, migrations: NODE_MIGRATIONS });
  const count = copy.prepare("SELECT count(*) FROM paths");
  expect(count.row()).toEqual([12]);
  copy.prepare("DELETE FROM accepted WHERE sequence = 2").run();
  expect(count.row()).toEqual([11]);
  copy.close();
  dispose();
});

test("a start reads the stored number of files, which triggers keep right", async () => {
  using _ = spyOn(DatabaseCare.prototype, "openingStep").mockReturnValue(false); // it would correct a small store at once
  const { dispose, path } = await duringFold();
  const filesAfter = (sql: string): number => {
    const copy = copyOf(path);
    const database = Database.open(copy, { synchronous: "NORMAL", pageBytes: 4096, migrations: NODE_MIGRATIONS });
    database.exec(sql);
    const store = afterCrash(copy);
    const { files } = store.usage();
    store.close();
    database.close();
    return files;
  };
  expect(filesAfter("INSERT OR REPLACE INTO paths SELECT path, sequence, random FROM accepted")).toBe(1000);
  expect(filesAfter("DELETE FROM accepted WHERE path IN ('/f1000', '/f1001', '/f1999')")).toBe(997);
  expect(filesAfter("DELETE FROM meta WHERE name = 'indexed-files'; PRAGMA user_version = 4")).toBe(1000);
  expect(filesAfter("UPDATE meta SET value = value + 5 WHERE name = 'indexed-files'")).toBe(1005); // it does not count again
  dispose();
});

test("files that change during a fold are right after each of its steps, also after a crash", async () => {
  const { store, dispose, path, files } = await duringFold();
  const dropped = ["/f1001", "/f1998"];
  const settled = ["/f1002", "/f1997"].map((file) => ({ ...acceptOf(file, 1), ballot: ballotOf(3) }));
  await store.commit(writes({ dropped, accepts: [...settled, acceptOf("/f1999", 2)] }));
  const check = (one: NodeStore): void => {
    expect(one.pathsAfter("", 2000)).toEqual(files.filter((file) => !dropped.includes(file)));
    expect(one.usage().files).toBe(998);
    for (const file of dropped) expect(one.acceptedRow(file)).toBeUndefined();
    for (const file of ["/f1000", "/f1999"])
      expect(one.held(file)).toMatchObject({ ballot: ballotOf(2), contents: ["op-1", "op-2"] });
    for (const { path: file, ballot } of settled) expect(one.held(file)).toMatchObject({ ballot, contents: ["op-1"] });
  };
  for (let step = 0; step < 4; step++) {
    store.maintain();
    const crashed = afterCrash(path);
    check(store);
    check(crashed);
    crashed.close();
  }
  dispose();
});

test("a database of the first format, with an index in SQLite, is converted", async () => {
  const { store, dispose, path } = inFile();
  store.close();
  rmSync(path);
  const first = Database.open(path, { synchronous: "NORMAL", pageBytes: 4096, migrations: NODE_MIGRATIONS.slice(0, 1) });
  const insert = first.prepare<[]>("INSERT INTO accepted VALUES (?, ?, 0, ?, 1, ?, x'', ?)");
  for (const [sequence, file] of ["/b", "/a", "/b"].entries())
    insert.run(sequence + 1, file, sequence + 1, `operation-${sequence}`, Buffer.from(`bytes ${sequence}`));
  first.close();

  const taken = SqliteNodeStore.open(path, "disk-1");
  expect(taken.changesAfter(0, 10).changes.map((change) => [change.path, change.sequence])).toEqual([
    ["/a", 2],
    ["/b", 3],
  ]);
  expect(Buffer.from(taken.content("/b", "operation-0") ?? []).toString()).toBe("bytes 0");
  expect([taken.usage().files, taken.register("/b")?.ballot.counter]).toEqual([2, 3]);
  taken.close();
  dispose();
});
