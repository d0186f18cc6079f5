/** The salvage of databases that SQLite has written, and that are then damaged. */
import { describe, expect, spyOn, test } from "bun:test";
import * as fs from "node:fs";
import { join } from "node:path";
import { NODE_MIGRATIONS } from "../../../../src/adapters/storage/datanode/node-schema.ts";
import { SqliteNodeStore } from "../../../../src/adapters/storage/datanode/node-store.ts";
import { refuseUnfinishedSalvage } from "../../../../src/adapters/storage/salvage-advice.ts";
import { openConnection } from "../../../../src/adapters/storage/sqlite/driver.ts";
import { Database, LARGE_PAGE_BYTES as PAGE } from "../../../../src/adapters/storage/sqlite/sqlite.ts";
import { archivedName } from "../../../../src/core/base/register-name.ts";
import { MIB } from "../../../../src/core/limits.ts";
import { testMap } from "../../../client/fakes.ts";
import { LONG } from "../../../support/long.ts";
import { onSmallDisk } from "../../../support/small-disk.ts";
import { temporaryDirs } from "../../../support/temporary-dirs.ts";
import { writes } from "../../conformance/node-writes.ts";
import { ONLY_DISK, openDisk, putOf, salvaged } from "./stores.ts";

const temporary = temporaryDirs();
const SECTOR = 4096;
const CONSENT = { acceptLoss: true, acceptLostSettings: true };
const NOTHING_LOST = { changed: true, named: [], unknown: [], warnings: [] };
const FIRST = Array.from({ length: 60 }, (_, at) => putOf(`/b/file-${at}`, at + 1, at === 30 ? 40_000 : 900));
const KEYS = putOf("access keys", 70, 50);
const PUTS = [
  ...[...FIRST, KEYS, putOf("policy /b", 71, 50), putOf("access keys", 72, 50, KEYS)],
  ...FIRST.slice(0, 20).map((before, at) => putOf(before.path, 100 + at, 900, before)),
];
const ERASED = Array.from({ length: 30 }, (_, at) => putOf(`/b/erased-${at}`, 200 + at, 3_000));
const CHUNK = { chunk: "0123456789abcdef-0", owner: "/of/another-disk", sizeBytes: 9, checksum: "xxh3:0123456789abcdef" };
const SHARD = { shard: `${CHUNK.chunk}-${"a".repeat(32)}-${"b".repeat(16)}`, sizeBytes: 5 };

/** An "old" database has no pointer map and no checksums. */
async function filled(kind = "plain", map = ONLY_DISK, root = temporary()) {
  const keyFile = join(root, "key");
  fs.writeFileSync(keyFile, crypto.getRandomValues(Buffer.alloc(32)), { mode: 0o600 });
  const disk = openDisk(root, kind === "encrypted" ? keyFile : undefined);
  const [path, { key }] = [disk.file("node.db"), disk];
  if (kind === "old") Database.open(path, { synchronous: "NORMAL", pageBytes: PAGE, migrations: NODE_MIGRATIONS }).close();
  const open = () => SqliteNodeStore.open(path, disk.identity.diskId, { key, youngMax: 8 });
  const store = open();
  disk.joinCluster(map.clusterId, 1);
  await store.commit(writes({ accepts: [...ERASED, ...PUTS], chunks: [CHUNK], shards: [SHARD], map, ceiling: 500 }));
  await store.commit(writes({ erased: ERASED }));
  for (let step = 0; step < 40; step++) store.maintain();
  store.close();
  const sql = (text: string, ...values: unknown[]) => {
    using stack = new DisposableStack();
    const statement = stack.adopt(openConnection(path, {}, key), (one) => one.close()).prepare(text);
    return statement.reader ? statement.raw().all(...values) : [statement.run(...values)];
  };
  if (kind === "old") sql("DELETE FROM sums");
  if (kind === "compacted") SqliteNodeStore.rewrite(path, key, false);
  const bytes = fs.readFileSync(path);
  return {
    ...{ disk, path, bytes, open, sql },
    [Symbol.dispose]: () => disk.close(),
    zero: (start: number) => fs.writeFileSync(path, Buffer.from(bytes).fill(0, start, start + SECTOR)),
    flip: (at: number, bit = 1) => fs.writeFileSync(path, bytes.with(at, bytes[at] ^ bit)),
    /** Leaves these writes in the log, as a killed server does. */
    crashAfter: async (puts) => {
      const running = open();
      for (const put of puts) await running.commit(writes({ accepts: [put] }));
      const files = ["", "-wal", "-open"].map((suffix) => [path + suffix, fs.readFileSync(path + suffix)] as const);
      running.close();
      const putBack = () => files.map(([name, content]) => fs.writeFileSync(name, content));
      putBack();
      return putBack;
    },
    /** The files that lack a version or a head that was written. No erased file may be back. */
    affected: (puts = PUTS): string[] => {
      using stack = new DisposableStack();
      const after = stack.adopt(open(), (one) => one.close());
      expect(ERASED.filter((put) => after.register(put.path))).toEqual([]);
      expect(after.diskState.restoredAsOfMs).toBeGreaterThan(0);
      expect(after.diskState.ceiling).toBeGreaterThan(500);
      const isIntact = (put): boolean => {
        const isNewest = put === puts.findLast((one) => one.path === put.path);
        if (isNewest && !Buffer.from(put.head).equals(after.register(put.path)?.head ?? Buffer.of())) return false;
        return put === KEYS || put.content.equals(after.content(put.path, put.operationId) ?? Buffer.of());
      };
      return [...new Set(puts.filter((put) => !isIntact(put)).map((put) => put.path))].sort();
    },
  };
}

const pathsOf = ({ named }): string[] => [...new Set<string>(named.map(({ path }) => path))].sort();
const LATE = Array.from({ length: 6 }, (_, at) => putOf(`/b/late-${at}`, 300 + at, 100));

describe.each(["plain", "encrypted", "compacted", "old"])("a database that is %s", (kind) => {
  test("loses nothing if it is intact, or if page 1, page 2 or an interior page is damaged", async () => {
    using store = await filled(kind);
    const [[root]] = store.sql("SELECT rootpage FROM sqlite_schema WHERE name = 'accepted'");
    expect(await salvaged(store.disk)).toMatchObject(NOTHING_LOST);
    for (const start of [0, PAGE - SECTOR, PAGE, (root - 1) * PAGE, root * PAGE - SECTOR]) {
      store.zero(start);
      const { named, unknown } = await salvaged(store.disk, { acceptLostSettings: true });
      expect([start, named, store.affected()]).toEqual([start, [], []]);
      expect(unknown.length > 0).toBe(kind === "old" && start === 0);
    }
  });

  test("has exactly its losses named, whichever sector is bad", async () => {
    using store = await filled(kind);
    let losses = 0;
    for (let start = PAGE; start < store.bytes.length; start += (LONG ? 1 : 7) * SECTOR) {
      store.zero(start);
      const result = await salvaged(store.disk, CONSENT);
      expect([start, pathsOf(result)]).toEqual([start, store.affected()]);
      losses += result.losses;
    }
    expect(losses).toBeGreaterThan(0);
  });

  test("names what a truncated tail held, or says that it cannot", async () => {
    using store = await filled(kind);
    const [[last]] = store.sql("SELECT max(pageno) FROM dbstat WHERE name = 'accepted'");
    fs.truncateSync(store.path, (last - 1) * PAGE - 100);
    const result = await salvaged(store.disk, CONSENT);
    expect(result.warnings).toEqual([expect.stringMatching(/is cut off after .* the old disk may still have the rest/)]);
    expect(result.notes[0]).toBe(result.warnings[0]);
    expect(result.records).toBeWithin(30, PUTS.length);
    if (result.unknown.length === 0) expect(pathsOf(result)).toEqual(store.affected());
  });

  test("keeps the writes in its log, also those after a damaged frame", async () => {
    using store = await filled(kind);
    const putBack = await store.crashAfter(LATE);
    expect(await salvaged(store.disk)).toMatchObject(NOTHING_LOST);
    expect(store.affected(LATE)).toEqual([]);
    putBack();
    fs.writeFileSync(`${store.path}-wal`, fs.readFileSync(`${store.path}-wal`).fill(0, 0, SECTOR));
    expect((await salvaged(store.disk, CONSENT)).unknown.join()).toContain("log is damaged");
    expect(store.affected(LATE)).toEqual([]);
  });
});

test("a database is not called cut off if its new pages are in the log, or if only its header may be wrong", async () => {
  using store = await filled("compacted");
  await store.crashAfter([putOf("/b/large", 300, 200_000)]);
  expect(await salvaged(store.disk)).toMatchObject(NOTHING_LOST);
  store.flip(29);
  expect((await salvaged(store.disk, { dryRun: true })).warnings.join()).toContain("unless its header is wrong");
});

test("a flipped bit in the structure of a page loses nothing silently", async () => {
  using store = await filled();
  for (const [page] of store.sql("SELECT pageno FROM dbstat WHERE name = 'accepted' LIMIT 2")) {
    for (const offset of [0, 4, 9, 11, 13, PAGE - 2, PAGE - 1]) {
      store.flip((page - 1) * PAGE + offset);
      expect(pathsOf(await salvaged(store.disk, CONSENT))).toEqual(store.affected());
    }
  }
});

test.each([
  ["author 41;", { kind: "object", path: "/b/file-40", state: "lost" }],
  ["author 105;", { kind: "object", path: "/b/file-5", state: "older" }],
  ["content 41;", { kind: "object", path: "/b/file-40", state: "damaged" }],
  ["content 19;", { kind: "version", path: "/b/file-18", state: "damaged", version: 1 }],
])("a change in %p is named, needs no consent, and the original is kept", async (text, loss) => {
  using store = await filled("compacted");
  store.flip(store.bytes.lastIndexOf(text));
  const [before, names] = [fs.readFileSync(store.path), fs.readdirSync(store.disk.path)];
  expect(await salvaged(store.disk, { dryRun: true })).toMatchObject({ named: [loss], changed: false, needs: [] });
  expect(fs.readdirSync(store.disk.path)).toEqual(names);
  const { original } = await salvaged(store.disk);
  expect(before.equals(fs.readFileSync(join(original, "node.db")))).toBe(true);
  expect(JSON.parse(fs.readFileSync(join(original, "lost.jsonl"), "utf8"))).toEqual(loss);
});

test.each([
  ["content 72;", { kind: "keys", state: "older" }],
  ["author 71;", { kind: "setting", path: "policy /b", state: "lost" }],
])("lost settings need consent (%s)", async (text, loss) => {
  using store = await filled("compacted");
  store.flip(store.bytes.lastIndexOf(text));
  const before = fs.readFileSync(store.path);
  expect(await salvaged(store.disk, { acceptLoss: true })).toMatchObject({ named: [loss], needs: ["--accept-lost-settings"] });
  expect(before.equals(fs.readFileSync(store.path))).toBe(true);
  expect((await salvaged(store.disk, { acceptLostSettings: true })).changed).toBe(true);
});

test.each(["plain", "old"])("losses without names need consent (%s)", async (kind) => {
  using store = await filled(kind);
  store.sql("DELETE FROM paths");
  store.sql("DELETE FROM meta WHERE name = 'indexed'");
  const bytes = fs.readFileSync(store.path);
  const start = Math.floor(bytes.indexOf("author 41;") / PAGE) * PAGE;
  fs.writeFileSync(store.path, bytes.fill(0, start, start + PAGE));
  expect(await salvaged(store.disk)).toMatchObject({ changed: false, unknown: [expect.stringContaining("names are not known")] });
});

test("a log that is missing, or from another time, needs consent", async () => {
  using store = await filled();
  await store.crashAfter(LATE.slice(0, 1));
  const earlier = fs.readFileSync(`${store.path}-wal`);
  await store.crashAfter(LATE.slice(1, 2));
  await store.crashAfter(LATE.slice(2));
  fs.rmSync(`${store.path}-wal`);
  expect(await salvaged(store.disk)).toMatchObject({ changed: false, unknown: [expect.stringContaining("is missing")] });
  fs.writeFileSync(`${store.path}-wal`, earlier);
  expect((await salvaged(store.disk, CONSENT)).unknown.join()).toContain("another time");
  expect(store.affected(LATE.slice(0, 2))).toEqual([]);
});

test("a replica is referred to `replace`, and with --accept-loss keeps the rows for the heads of other disks", async () => {
  using store = await filled("plain", testMap({ nextNode: 4 }));
  store.sql("INSERT INTO stripes VALUES (?, 0, 7, x'0102')", CHUNK.chunk);
  const rows = () => ["chunks", "stripes", "shards"].flatMap((table) => store.sql(`SELECT * FROM ${table}`));
  const before = rows();
  fs.writeFileSync(store.path, fs.readFileSync(store.path).fill(0, 0, PAGE));
  await expect(salvaged(store.disk)).rejects.toMatchObject({ details: { hint: expect.stringContaining("qdfs replace dn-1") } });
  expect(await salvaged(store.disk, { acceptLoss: true })).toMatchObject(NOTHING_LOST);
  expect([before.length, rows()]).toEqual([3, before]);
});

test("a read error costs only the records in its sector", async () => {
  using store = await filled("compacted");
  const [bad, read] = [store.bytes.indexOf("author 41;"), fs.readSync];
  using _ = spyOn(fs, "readSync").mockImplementation((file, bytes, offset, length, start) => {
    if (start <= bad && bad < start + length) throw Object.assign(new Error("I/O error"), { code: "EIO" });
    return read(file, bytes, offset, length, start);
  });
  const result = await salvaged(store.disk);
  expect(result.notes.join()).toContain("could not read 1 of");
  expect(result.losses).toBeWithin(1, 7);
  expect(pathsOf(result)).toEqual(store.affected());
});

test.each([1, 2, 3, 4])("a salvage that ends before its rename %d is completed by the next one", async (fatal) => {
  using store = await filled();
  await store.crashAfter(LATE);
  {
    const rename = fs.renameSync;
    using spy = spyOn(fs, "renameSync").mockImplementation((from, to) => {
      if (spy.mock.calls.length === fatal) throw new Error("the power is gone");
      rename(from, to);
    });
    await expect(salvaged(store.disk)).rejects.toThrow("the power is gone");
  }
  if (fatal > 1) expect(() => refuseUnfinishedSalvage(store.disk.path)).toThrow("qdfs salvage");
  const { original } = await salvaged(store.disk);
  expect(fs.readdirSync(original).sort()).toEqual(["lost.jsonl", "node.db", "node.db-open", "node.db-wal"]);
  expect(store.affected([...PUTS, ...LATE])).toEqual([]);
});

test("the salvage of an encrypted store writes no names in the clear", async () => {
  using store = await filled("encrypted");
  store.zero((store.sql("SELECT max(pageno) FROM dbstat WHERE name = 'accepted'")[0][0] - 1) * PAGE);
  using _ = spyOn(fs, "rmSync").mockImplementation(() => undefined);
  expect((await salvaged(store.disk, CONSENT)).losses).toBeGreaterThan(0);
  const files = [...new Bun.Glob("**").scanSync({ cwd: store.disk.path, absolute: true })];
  expect(files.join()).toContain("scratch.db");
  expect(files.filter((file) => fs.readFileSync(file).includes("/b/file"))).toEqual([]);
});

test.if(LONG)("a nearly full disk is refused, unless the original goes to another one", () =>
  onSmallDisk(4 * MIB, async (small) => {
    using store = await filled("plain", ONLY_DISK, small.path);
    await expect(salvaged(store.disk)).rejects.toMatchObject({ code: "STORAGE_FULL" });
    const { original } = await salvaged(store.disk, { keepIn: temporary() });
    expect(store.bytes.equals(fs.readFileSync(join(original, "node.db")))).toBe(true);
    expect(store.affected()).toEqual([]);
  }),
);

test("the database of a newer release or of another disk is refused, but a flipped bit there is repaired", async () => {
  using store = await filled();
  store.sql("PRAGMA user_version = 9905");
  await expect(salvaged(store.disk, CONSENT)).rejects.toThrow("newer qdfs");
  store.sql("UPDATE meta SET value = '0123456789abcdef' WHERE name = 'disk'");
  await expect(salvaged(store.disk, CONSENT)).rejects.toThrow("belongs to disk");
  for (const at of [61, store.bytes.indexOf(store.disk.identity.diskId)]) {
    store.flip(at);
    expect([await salvaged(store.disk), store.affected()]).toMatchObject([NOTHING_LOST, []]);
  }
});

test("if page 1 and other pages are destroyed, the list of losses is not called complete", async () => {
  using store = await filled();
  const pages = store.sql(
    "SELECT max(pageno) FROM dbstat WHERE name IN ('accepted', 'meta') AND pagetype = 'leaf' GROUP BY name",
  );
  for (const page of [1, ...pages.flat()]) store.bytes.fill(0, (page - 1) * PAGE, page * PAGE);
  store.zero(0);
  expect((await salvaged(store.disk, { dryRun: true })).unknown.join()).toContain("their number is unknown");
});

test("a lost object is marked if old versions of it have survived", async () => {
  using store = await filled();
  const running = store.open();
  const archived = ["/b/file-40", "/b/file-41 1"].map((path, at) => putOf(archivedName(path, 1), 400 + at, 10));
  await running.commit(writes({ accepts: archived }));
  running.close();
  fs.writeFileSync(store.path, fs.readFileSync(store.path, "latin1").replace(/author 4[12];/g, "author ??;"), "latin1");
  expect((await salvaged(store.disk, CONSENT)).named.map((loss) => loss.hasOldVersions)).toEqual([true, undefined]);
});
