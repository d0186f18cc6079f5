/** Bad sectors and flipped bits in the databases of a SuperNode. Each is either harmless or noticed. */
import { expect, test } from "bun:test";
import { readFileSync, utimesSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { SealingKey } from "../../../src/adapters/storage/files/sealing-key.ts";
import { openConnection } from "../../../src/adapters/storage/sqlite/driver.ts";
import { SqliteCatalogueStore } from "../../../src/adapters/storage/supernode/catalogue-store.ts";
import { SqliteEventStore } from "../../../src/adapters/storage/supernode/event-store.ts";
import { mapInDirectory, repairMap } from "../../../src/adapters/storage/supernode/map-repair.ts";
import { mapInBackup, SqliteMapStore } from "../../../src/adapters/storage/supernode/map-store.ts";
import { CHECK_PAUSE_MS, ReplaceableCatalogue } from "../../../src/adapters/storage/supernode/replaceable-catalogue.ts";
import { termOf } from "../../../src/core/cluster/map/votes.ts";
import type { CatalogueStore } from "../../../src/core/supernode-ports.ts";
import { mapCodec } from "../../../src/core/wire/codec.ts";
import { ListKind } from "../../../src/core/wire/generated/messages.ts";
import { temporaryDirs } from "../../support/temporary-dirs.ts";
import { NODE_MAP } from "../conformance/node-writes.ts";
import { fileOf } from "../conformance/super-store.ts";

const temporary = temporaryDirs();
const PAGE_BYTES = 4096;

function flipped(bytes: Buffer, at: number, bit = 0): Buffer {
  const copy = Buffer.from(bytes);
  copy.writeUInt8(copy.readUInt8(at) ^ (1 << bit), at);
  return copy;
}

/** For each page: its first and last sector zeroed, and a bit flipped in its cell count and in its last cells. */
function* damagesOf(bytes: Buffer): Generator<Buffer> {
  for (let page = 0; page < bytes.length / PAGE_BYTES; page++) {
    const [start, end] = [page * PAGE_BYTES, (page + 1) * PAGE_BYTES];
    for (const at of [start, end - 512]) yield Buffer.from(bytes).fill(0, at, at + 512);
    for (const at of [start + 4, end - 1, end - 9, end - 20 - page]) yield flipped(bytes, at, page % 7);
  }
}

function closing<Store extends { close(): void }, T>(store: Store, use: (store: Store) => T): T {
  try {
    return use(store);
  } finally {
    store.close();
  }
}

/** Runs a statement without updating any checksum. */
function execute(path: string, sql: string, ...values: unknown[]): void {
  closing(openConnection(path, {}, undefined), (connection) => connection.prepare(sql).run(...values));
}

async function mapDirectory(key?: SealingKey) {
  const directory = temporary();
  const path = join(directory, "map.db");
  const store = new SqliteMapStore(path, key);
  store.keepCopy((why) => expect.unreachable(why));
  await store.save(NODE_MAP);
  await store.saveVote({ promised: { ...termOf(NODE_MAP), round: 7 }, accepted: NODE_MAP });
  store.close();
  return { directory, path, state: () => closing(new SqliteMapStore(path, key), (opened) => opened.state()) };
}

test.each([
  ["plain", undefined],
  ["encrypted", new SealingKey(new Uint8Array(32).fill(7))],
])("the map and the vote survive damage to each page of a %s map.db", async (_, key) => {
  const { directory, path, state } = await mapDirectory(key);
  const intact = state();
  expect(repairMap(directory, key)).toBeUndefined();
  for (const bytes of [...damagesOf(readFileSync(path)), Buffer.alloc(0)]) {
    writeFileSync(path, bytes);
    expect(mapInDirectory(directory, key)).toEqual(intact?.map);
    repairMap(directory, key);
    expect(state()).toEqual(intact);
  }
});

test.each(["map", "vote"])("a %s that was lost with the write-ahead log is restored", async (what) => {
  const { directory, path, state } = await mapDirectory();
  const older = readFileSync(path);
  const store = new SqliteMapStore(path);
  store.keepCopy((why) => expect.unreachable(why));
  if (what === "map") await store.save({ ...NODE_MAP, version: NODE_MAP.version + 1 });
  else await store.saveVote({ promised: { ...termOf(NODE_MAP), round: 8 }, accepted: NODE_MAP });
  store.close();
  const newer = state();
  writeFileSync(path, older);
  expect(repairMap(directory, undefined)).toContain("lost changes");
  expect(state()).toEqual(newer);
});

test("a newer map is never replaced by an outdated copy of the old form", async () => {
  const { directory, path, state } = await mapDirectory();
  const newer = { ...NODE_MAP, version: NODE_MAP.version + 1 };
  execute(path, "INSERT OR REPLACE INTO state VALUES (1, ?, ?)", mapCodec.encode(newer), newer.nextNode);
  expect([repairMap(directory, undefined), state()?.map.version]).toEqual([undefined, newer.version]);
  writeFileSync(join(directory, "place"), "");
  const copy = join(directory, "map.copy");
  utimesSync(copy, 1, 1);
  writeFileSync(path, readFileSync(path).fill(0, 0, 512));
  expect(mapInDirectory(directory, undefined)?.version, "a copy with the flag KEPT counts at any age").toBe(NODE_MAP.version);
  const body = readFileSync(copy).subarray(32).fill(0, 0, 1);
  writeFileSync(copy, Buffer.concat([Bun.SHA256.hash(body), body]));
  expect(mapInDirectory(directory, undefined)?.version).toBe(NODE_MAP.version);
  utimesSync(copy, 1, 1);
  expect(repairMap(directory, undefined)).toBeUndefined();
  expect(() => mapInDirectory(directory, undefined)).toThrow("--recover-from");
});

test("a flipped bit is not believed in a backup, or in both copies of the map", async () => {
  const { directory, path } = await mapDirectory();
  const flip = (bytes: Buffer): Buffer => flipped(bytes, bytes.indexOf(NODE_MAP.clusterId));
  const backup = closing(new SqliteMapStore(path), (store) => store.backup());
  expect(() => mapInBackup(flip(backup), "backup")).toThrow("checksum");
  for (const file of [path, join(directory, "map.copy")]) writeFileSync(file, flip(readFileSync(file)));
  expect(() => mapInDirectory(directory, undefined)).toThrow("checksum");
});

const HEARD = { run: "run", commits: 40 };
const nameOf = (index: number): string => `/b/${index % 1500}/file-${index}.txt`;
const namesOf = (store: CatalogueStore, prefix: string) =>
  store.names({ prefix, delimiter: "", after: "", deleted: false, limit: 1000 }).entries;

function catalogueWith(count: number): string {
  const path = join(temporary(), "catalogue.db");
  const files = Array.from({ length: count }, (_, index) => ({
    ...fileOf(nameOf(index), 1),
    etag: "e".repeat(200),
    soleOperation: `op-${index}`,
  }));
  closing(SqliteCatalogueStore.open(path), (store) =>
    store.apply({ files, cursors: [{ diskId: "d", sequence: 9 }], heard: new Map([["d", HEARD]]) }),
  );
  return path;
}

test("a small catalogue opens unchanged or empty, whichever page is damaged", () => {
  const path = catalogueWith(40);
  const contentOf = (store: CatalogueStore) => [
    store.names({ prefix: "/", delimiter: "", after: "", deleted: true, limit: 99, soleOperations: true }),
    store.list({ prefix: "/b", recursive: false, kind: ListKind.FILES, after: "", limit: 99 }),
    [store.changes(0, 0, 99), store.usage("/b"), store.totals(), store.cursor("d"), store.heard("d"), store.log],
  ];
  const intact = closing(
    SqliteCatalogueStore.open(path, undefined, (why) => expect.unreachable(why)),
    contentOf,
  );
  for (const bytes of damagesOf(readFileSync(path))) {
    writeFileSync(path, bytes);
    closing(new ReplaceableCatalogue(path, undefined, { monotonicMs: () => 0 }), (store) => {
      if (store.wasReplaced) expect([store.cursor("d"), namesOf(store, "/")]).toEqual([0, []]);
      else expect(contentOf(store)).toEqual(intact);
    });
  }
});

let large: Buffer | undefined;

/** Opens a catalogue that is too large to be checked at once, and makes its check due. */
function largeCatalogue(change: (path: string) => void): ReplaceableCatalogue {
  large ??= readFileSync(catalogueWith(8000));
  const path = join(temporary(), "catalogue.db");
  writeFileSync(path, large);
  change(path);
  let nowMs = 0;
  const store = new ReplaceableCatalogue(path, undefined, { monotonicMs: () => nowMs }, (why) => expect.unreachable(why));
  nowMs = CHECK_PAUSE_MS;
  return store;
}

test.each([
  ["misnames a file", "file-7.txt", "file-6.txt", "/b/7/"],
  ["moves a file behind the listed range", "/b/7/file-7507", "/c/7/file-7507", "/b/7/"],
  ["moves a file before the listed range", "/b/7/file-1507", "/B/7/file-1507", "/b/7/"],
])("a listing notices a flipped bit that %s", (_, intact, wrong, prefix) => {
  const flip = (path: string): void => writeFileSync(path, readFileSync(path, "latin1").replaceAll(intact, wrong), "latin1");
  closing(largeCatalogue(flip), (store) => {
    expect(() => namesOf(store, prefix)).toThrow("being rebuilt");
    expect(() => namesOf(store, "/b/8/")).toThrow("being rebuilt");
    store.clear();
    expect([store.damage, store.cursor("d"), store.heard("d"), namesOf(store, "/")]).toEqual([undefined, 0, HEARD, []]);
  });
});

test.each([
  `DELETE FROM files WHERE path = '${nameOf(999)}'`,
  `UPDATE files SET counter = counter + 64 WHERE path = '${nameOf(999)}'`,
  "UPDATE sole_operations SET operation = 'op-4' WHERE operation = 'op-5'",
  "DELETE FROM directories WHERE path = '/b/999'",
  "UPDATE directories SET listed = 0 WHERE path = '/b/999'",
  "UPDATE directories SET parent = 1 WHERE path = '/b/999'",
  "UPDATE directories SET size = size + 4294967296 WHERE path = '/b'",
  "UPDATE totals SET files = files + 1",
])("the regular check notices the effect of %s", (sql) => {
  closing(
    largeCatalogue((path) => execute(path, sql)),
    (store) => {
      expect(() => {
        for (let step = 0; step < 20; step++) store.maintain();
      }).toThrow("being rebuilt");
    },
  );
});

test("the check accepts writes between its steps, and adds checksums to the rows that have none", () => {
  const path = catalogueWith(3000);
  execute(path, "UPDATE files SET kind = kind & 0xffffffff");
  closing(
    SqliteCatalogueStore.open(path, undefined, (why) => expect.unreachable(why)),
    (store) => {
      expect(store.wasChecked).toBe(false);
      for (let round = 2, checks = 0; checks < 3; round++) {
        const files = Array.from({ length: 200 }, (_, index) => {
          const name = index % 9 === 0 ? `/b/${index * 7}é😀//${round}/` : nameOf((index * 17 + round) % 4000);
          return { ...fileOf(name, round), sizeBytes: 2 ** 33 + index, tombstone: (index + round) % 3 === 0 };
        });
        store.apply({ files: files.slice(40), erased: files.slice(0, 40) });
        if (store.checkStep()) checks += 1;
      }
    },
  );
  expect(closing(SqliteCatalogueStore.open(path), (store) => [store.wasChecked, store.cursor("d")])).toEqual([true, 9]);
});

test("an event log opens unchanged or empty, whichever page is damaged", () => {
  const path = join(temporary(), "events.db");
  const events = Array.from({ length: 99 }, (_, index) => ({
    serial: index + 1,
    atMs: 5,
    kind: "k",
    node: 1,
    severity: "note",
    words: "w".repeat(60),
  }));
  closing(SqliteEventStore.open(path), (store) => store.replace(events));
  for (const bytes of damagesOf(readFileSync(path))) {
    writeFileSync(path, bytes);
    const reasons: string[] = [];
    const found = closing(
      SqliteEventStore.open(path, undefined, (why) => reasons.push(why)),
      (store) => store.find({ after: 0, sinceMs: 0, limit: 0 }),
    );
    expect(found).toEqual(reasons.length > 0 ? [] : events);
  }
});

test("the catalogue has work left from when its check is due until that has ended", () => {
  let nowMs = 0;
  closing(new ReplaceableCatalogue(catalogueWith(3), undefined, { monotonicMs: () => nowMs }), (store) => {
    expect(store.hasWorkLeft).toBe(false);
    nowMs = CHECK_PAUSE_MS;
    expect(store.hasWorkLeft).toBe(true);
    for (let step = 0; step < 5; step++) store.maintain();
    expect(store.hasWorkLeft).toBe(false);
  });
});

test("a request that outlasts the shutdown is told so, and finds neither a bug nor damage", () => {
  const store = new ReplaceableCatalogue(catalogueWith(3), undefined, { monotonicMs: () => 0 });
  store.close();
  const uses = [
    () => namesOf(store, "/"),
    () => store.entry("/a"),
    () => store.usage("/"),
    () => store.changes(0, 0, 1),
    () => store.clear(),
  ];
  for (const use of uses) expect(use).toThrow("the server is stopping");
  expect(store.damage).toBeUndefined();
});
