import { expect, test } from "bun:test";
import { existsSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { KEY_BYTES, SealingKey } from "../../../src/adapters/storage/files/sealing-key.ts";
import {
  MemoryCatalogueStore,
  MemoryEventStore,
  MemoryMapStore,
} from "../../../src/adapters/storage/memory/memory-super-store.ts";
import { Database } from "../../../src/adapters/storage/sqlite/sqlite.ts";
import { TableSums } from "../../../src/adapters/storage/sqlite/table-sums.ts";
import { CATALOGUE_MIGRATIONS } from "../../../src/adapters/storage/supernode/catalogue-schema.ts";
import { SqliteCatalogueStore } from "../../../src/adapters/storage/supernode/catalogue-store.ts";
import { SqliteEventStore } from "../../../src/adapters/storage/supernode/event-store.ts";
import { MAP_MIGRATIONS, SqliteMapStore } from "../../../src/adapters/storage/supernode/map-store.ts";
import { mapCodec } from "../../../src/core/wire/codec.ts";
import { LONG } from "../../support/long.ts";
import { temporaryDirs } from "../../support/temporary-dirs.ts";
import { MAP } from "../conformance/sample-map.ts";
import {
  catalogueStoreConformance,
  eventStoreConformance,
  fileOf,
  mapStoreConformance,
  type OpenedStore,
  queryOf,
} from "../conformance/super-store.ts";

const temporary = temporaryDirs();
const KEY = new SealingKey(Buffer.alloc(KEY_BYTES, 7));

function onDisk<T extends { close(): void }>(open: (path: string) => T): Required<OpenedStore<T>> & { readonly path: string } {
  const path = join(temporary(), "store.db");
  let store = open(path);
  const reopen = () => {
    store.close();
    store = open(path);
    return store;
  };
  const dispose = () => store.close();
  return { store, reopen, dispose, path };
}

mapStoreConformance("SQLite", () => onDisk((path) => new SqliteMapStore(path)));
mapStoreConformance("encrypted SQLite", () => onDisk((path) => new SqliteMapStore(path, KEY)));
mapStoreConformance("memory", () => ({ store: new MemoryMapStore(), dispose: () => {} }));
eventStoreConformance("SQLite", () => onDisk((path) => SqliteEventStore.open(path)));
if (LONG) eventStoreConformance("encrypted SQLite", () => onDisk((path) => SqliteEventStore.open(path, KEY)));
if (LONG) eventStoreConformance("memory", () => ({ store: new MemoryEventStore(), dispose: () => {} }));
catalogueStoreConformance("SQLite", () => onDisk((path) => SqliteCatalogueStore.open(path)));
catalogueStoreConformance("encrypted SQLite", () => onDisk((path) => SqliteCatalogueStore.open(path, KEY)));
catalogueStoreConformance("memory", () => ({ store: new MemoryCatalogueStore(), dispose: () => {} }));

test("the time of the last backup survives a restart, and a backup contains the time of the one before", async () => {
  const { store, path, dispose, reopen } = onDisk((file) => new SqliteMapStore(file));
  await store.save(MAP);
  store.backup();
  expect(store.backedUpAtMs).toBe(0);
  store.noteBackup(1_000);
  const second = store.backup();
  store.noteBackup(2_000);
  expect(store.backedUpAtMs).toBe(2_000);
  expect(reopen().backedUpAtMs).toBe(2_000);
  writeFileSync(`${path}-put-back`, second);
  const restored = new SqliteMapStore(`${path}-put-back`);
  expect([restored.isBackup, restored.backedUpAtMs]).toEqual([true, 1_000]);
  restored.close();
  dispose();
});

test("a map.db of the first format is converted, and so is that of a backup", () => {
  for (const isBackup of [false, true]) {
    const { store, path, dispose, reopen } = onDisk((file) => {
      if (!existsSync(file)) writeFirstFormat(file, isBackup);
      return new SqliteMapStore(file);
    });
    expect([store.load()?.nextNode, store.backedUpAtMs, store.isBackup]).toEqual([4, 0, isBackup]);
    store.noteBackup(1_000);
    expect([reopen().backedUpAtMs, existsSync(path)]).toEqual([1_000, true]);
    dispose();
  }
});

test("a converted map.db keeps a vote, but its backup does not", async () => {
  const { store, path, dispose, reopen } = onDisk((file) => {
    if (!existsSync(file)) writeFirstFormat(file, false);
    return new SqliteMapStore(file);
  });
  expect(store.loadVote().promised).toBeNull();
  const promised = { generation: 1, round: 1, incarnation: "a" };
  await store.saveVote({ promised, accepted: null });
  const later = reopen();
  expect([later.loadVote().promised, later.load()?.version]).toEqual([promised, MAP.version]);
  writeFileSync(`${path}-put-back`, later.backup());
  const restored = new SqliteMapStore(`${path}-put-back`);
  expect(restored.loadVote().promised).toBeNull();
  restored.close();
  dispose();
});

function writeFirstFormat(path: string, isBackup: boolean): void {
  const database = Database.open(path, { synchronous: "FULL", pageBytes: 4096, migrations: MAP_MIGRATIONS.slice(0, 1) });
  database.transaction(() => {
    database.prepare("INSERT INTO state VALUES (1, ?, 4)").run(mapCodec.encode(MAP));
    if (isBackup) database.setKind(0x71_64_73_62);
  }, 0);
  database.close();
}

test("a damaged catalogue is rebuilt, because it is derived data", () => {
  const { store, path, dispose, reopen } = onDisk(SqliteCatalogueStore.open);
  store.apply({ files: [fileOf("/a", 1)], cursors: [{ diskId: "d", sequence: 9 }] });
  store.close();
  writeFileSync(path, "this is no database, and was never one; it is long enough to be looked at as one though".repeat(50));
  const again = reopen();
  expect([again.entry("/a"), again.cursor("d")]).toEqual([undefined, 0]);
  dispose();
});

test.if(LONG)("the first page of a large directory costs about as much as that of a small one", () => {
  const firstPageMs = (directories: number, filesEach: number): number => {
    const { store, dispose } = onDisk(SqliteCatalogueStore.open);
    for (let directory = 0; directory < directories; directory += 1) {
      store.apply({ files: Array.from({ length: filesEach }, (_, file) => fileOf(`/big/d${directory}/f${file}`, 1)) });
    }
    const elapsed: number[] = [];
    for (let round = 0; round < 15; round += 1) {
      const start = performance.now();
      expect(store.list(queryOf({ limit: 50 })).entries.length).toBe(1);
      expect(store.list(queryOf({ prefix: "/big", limit: 50 })).entries.length).toBe(50);
      expect(store.list(queryOf({ prefix: "/big/d0", limit: 50 })).entries.length).toBe(50);
      expect(store.list(queryOf({ recursive: true, limit: 50 })).entries.length).toBe(50);
      expect(store.usage("/big").files).toBe(directories * filesEach);
      elapsed.push(performance.now() - start);
    }
    dispose();
    return elapsed.sort((a, b) => a - b)[7] ?? 0;
  };
  const small = firstPageMs(60, 50);
  const large = firstPageMs(60, 1000);
  expect(large).toBeLessThan(5 * small + 2);
});

test("a sole operation does not count for another head of its file", () => {
  const { store, path, reopen, dispose } = onDisk((file) => SqliteCatalogueStore.open(file));
  store.apply({ files: ["/a", "/b"].map((name) => ({ ...fileOf(name, 1), soleOperation: `of ${name}` })) });
  store.close();
  const older = Database.open(path, { synchronous: "NORMAL", pageBytes: 4096, migrations: CATALOGUE_MIGRATIONS });
  older.transaction(() => older.prepare("UPDATE files SET counter = counter + 1, kind = 0 WHERE path = '/b'").run(), 0);
  older.close();
  const { entries } = reopen().names({ prefix: "/", delimiter: "", after: "", limit: 9, deleted: true, soleOperations: true });
  expect(entries.map(({ soleOperation }) => soleOperation)).toEqual(["of /a", undefined]);
  dispose();
});

test("a catalogue of format 7 keeps its log, and its erasures count for all directories", () => {
  const { store, path, reopen, dispose } = onDisk((file) => SqliteCatalogueStore.open(file));
  store.close();
  rmSync(path);
  const older = Database.open(path, { synchronous: "NORMAL", pageBytes: 4096, migrations: CATALOGUE_MIGRATIONS.slice(0, 7) });
  older.transaction(() => {
    older.prepare("INSERT INTO log VALUES ('0123456789abcdef', 9, 5)").run();
    new TableSums(older).update("log");
  }, 0);
  older.close();
  expect(reopen().log).toMatchObject({ id: "0123456789abcdef", erased: new Map([["", 5]]) });
  dispose();
});
