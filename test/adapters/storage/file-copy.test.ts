/** Copies of a database and its write-ahead log that are made while the store is open. */
import { describe, expect, test } from "bun:test";
import { closeSync, existsSync, openSync, readFileSync, statSync, truncateSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { openDataDir } from "../../../src/adapters/storage/data-dir.ts";
import { SqliteNodeStore } from "../../../src/adapters/storage/datanode/node-store.ts";
import { DIRECTORY_STAMP_FILE } from "../../../src/adapters/storage/files/directory-stamp.ts";
import { KEY_BYTES, SealingKey } from "../../../src/adapters/storage/files/sealing-key.ts";
import { CopyGuard } from "../../../src/adapters/storage/sqlite/copy-guard.ts";
import { openConnection } from "../../../src/adapters/storage/sqlite/driver.ts";
import { Database, LARGE_PAGE_BYTES, WAL_AGE_MS_MAX, WAL_BYTES_MAX } from "../../../src/adapters/storage/sqlite/sqlite.ts";
import { MIB } from "../../../src/core/limits.ts";
import { LONG } from "../../support/long.ts";
import { temporaryDirs } from "../../support/temporary-dirs.ts";
import { acceptOf, writes } from "../conformance/node-writes.ts";

const temporary = temporaryDirs();
const HOUR_MS = 3_600_000;

function running(key?: SealingKey) {
  const path = join(temporary(), "node.db");
  let nowMs = 0;
  let count = 0;
  const store = SqliteNodeStore.open(path, "disk-1", { key, nowMs: () => nowMs });
  const put = (): Promise<void> =>
    store.commit(writes({ accepts: [acceptOf(`/${++count}`, 1, { content: Buffer.alloc(40_000, count) })] }));
  return {
    path,
    store,
    put,
    /** Lets this time pass, and then puts a file, after which a checkpoint is due. */
    putLater: (ms: number = WAL_AGE_MS_MAX): Promise<void> => {
      store.fileCopyLapse();
      nowMs += ms;
      return put();
    },
    read: (suffix = ""): Buffer => readFileSync(path + suffix),
    [Symbol.dispose]: () => store.close(),
  };
}

/** Opens a store from these bytes, and verifies the content of its files. */
function start(database: Buffer, log: Buffer, key?: SealingKey): { files: number; isSetAside: boolean } {
  const path = join(temporary(), "node.db");
  writeFileSync(path, database);
  writeFileSync(`${path}-wal`, log);
  const store = SqliteNodeStore.open(path, "disk-1", { key });
  const { files } = store.usage();
  for (let file = 1; file <= files; file += 1) expect(store.current(`/${file}`)?.content).toEqual(Buffer.alloc(40_000, file));
  store.close();
  return { files, isSetAside: existsSync(`${path}-wal-set-aside`) };
}

describe.each([
  ["unencrypted", undefined],
  ["encrypted", new SealingKey(Buffer.alloc(KEY_BYTES, 7))],
])("an %s database", (_, key) => {
  test("starts with a log of any other time, and uses only one that continues it", async () => {
    using node = running(key);
    const databases = new Map([[0, node.read()]]);
    const logs = [];
    for (const from of [0, 2, 4]) {
      await node.put();
      logs.push({ from, to: from + 1, log: node.read("-wal") });
      await node.putLater();
      logs.push({ from, to: from + 2, log: node.read("-wal") });
      databases.set(from + 2, node.read());
    }
    for (const [files, database] of databases) {
      for (const { from, to, log } of logs) {
        const continues = from <= files && files <= to;
        expect(start(database, log, key)).toEqual({ files: continues ? to : files, isSetAside: !continues });
      }
    }
  });

  test("keeps its log after a power loss in a checkpoint, whichever sectors were written", async () => {
    using node = running(key);
    await node.put();
    await node.putLater();
    const before = node.read();
    await node.put();
    await node.putLater();
    const [after, log] = [node.read(), node.read("-wal")];
    for (let seed = 0; seed < (LONG ? 200 : 10); seed += 1) {
      const torn = Buffer.concat([before], seed % 3 === 0 ? before.length : after.length);
      const unit = seed % 2 === 0 ? LARGE_PAGE_BYTES : 512;
      for (let at = 0; at < torn.length; at += unit)
        if (Bun.hash.xxHash32(`${seed} ${at}`) % 2) after.copy(torn, at, at, at + unit);
      expect(start(torn, log, key)).toEqual({ files: 4, isSetAside: false });
    }
  });

  test("keeps a log that has no stamps", async () => {
    using node = running(key);
    await node.put();
    const path = join(temporary(), "node.db");
    for (const suffix of ["", "-wal"]) writeFileSync(path + suffix, node.read(suffix));
    const old = openConnection(path, {}, key);
    for (let log = 0; log < 3; log += 1) {
      old.exec(`INSERT INTO cursors VALUES ('${log}', 1)`);
      expect(start(readFileSync(path), readFileSync(`${path}-wal`), key)).toEqual({ files: 1, isSetAside: false });
      old.pragma("wal_checkpoint(PASSIVE)");
    }
    old.close();
  });
});

describe.if(process.platform === "linux")("while another program reads the database", () => {
  test("it does not change until the last reader has closed it", async () => {
    using node = running();
    const readers = [openSync(node.path, "r"), openSync(node.path, "r")];
    const before = node.read();
    await node.put();
    for (const reader of readers) {
      await node.putLater();
      expect(node.read().equals(before)).toBe(true);
      closeSync(reader);
    }
    await node.putLater();
    expect(start(node.read(), Buffer.alloc(0)).files).toBe(4);
    expect(node.store.fileCopyLapse()).toBe("");
  });

  test("the protection lapses after an hour, which is reported until the next undisturbed copy", async () => {
    using node = running();
    const reader = openSync(node.path, "r");
    await node.put();
    await node.putLater();
    await node.putLater(HOUR_MS);
    closeSync(reader);
    expect(node.store.fileCopyLapse()).toContain("more than an hour");
    expect(start(node.read(), Buffer.alloc(0)).files).toBe(3);
    expect(node.store.fileCopyLapse()).toBe("");
  });

  test("a read during a checkpoint and a log of 1 GiB are lapses, too", () => {
    const path = join(temporary(), "node.db");
    for (const suffix of ["", "-wal"]) writeFileSync(path + suffix, "");
    const guard = new CopyGuard(path, () => 0);
    guard.during(() => readFileSync(path));
    expect(guard.lapse).toContain("during a checkpoint");
    const reader = openSync(path, "r");
    expect(guard.postpones()).toBe(true);
    truncateSync(`${path}-wal`, 1024 * MIB);
    expect(guard.postpones()).toBe(false);
    guard.during(() => undefined);
    expect(guard.lapse).toContain("had grown");
    closeSync(reader);
    guard.close();
  });

  test.if(LONG)("the automatic checkpoint waits, and the log returns its space afterwards", () => {
    const path = join(temporary(), "any.db");
    let nowMs = 0;
    const migrations = ["CREATE TABLE rows (bytes BLOB)"];
    const database = Database.open(path, {
      synchronous: "NORMAL",
      pageBytes: LARGE_PAGE_BYTES,
      migrations,
      nowMs: () => (nowMs += 1000),
    });
    const add = (bytes: number): void =>
      database.transaction(() => database.prepare("INSERT INTO rows VALUES (zeroblob(?))").run(bytes), bytes);
    const reader = openSync(path, "r");
    add(WAL_BYTES_MAX);
    expect(statSync(path).size).toBeLessThan(MIB);
    closeSync(reader);
    for (let step = 0; step < 6; step += 1) add(MIB);
    expect(statSync(`${path}-wal`).size).toBeLessThan(16 * MIB);
    database.close();
  });
});

test("a torn database is refused with advice, and its log stays in place", async () => {
  using node = running();
  await node.put();
  const log = node.read("-wal");
  await node.putLater();
  const path = temporary();
  writeFileSync(
    join(path, "identity.json"),
    JSON.stringify({ format: 1, role: "datanode", clusterId: "c", node: 1, diskId: "ab".repeat(8) }),
  );
  writeFileSync(join(path, "node.db"), node.read().subarray(0, -LARGE_PAGE_BYTES));
  writeFileSync(join(path, "node.db-wal"), log);
  // A copy includes the fingerprint of the original's lock file.
  writeFileSync(join(path, DIRECTORY_STAMP_FILE), "boot 1 2 3");
  expect(() => openDataDir(path, "datanode", { unit: () => 0, hex: () => "" })).toThrow(/is damaged.*restore another backup/s);
  expect(readFileSync(join(path, "node.db-wal")).equals(log)).toBe(true);
});
