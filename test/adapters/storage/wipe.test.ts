/** After a purge, closing a DataNode's database overwrites what deleted rows have left in it. */
import { expect, mock, test } from "bun:test";
import { cpSync, existsSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { seededRandom } from "../../../src/adapters/runtime/seeded-random.ts";
import { SqliteNodeStore } from "../../../src/adapters/storage/datanode/node-store.ts";
import { KEY_BYTES, SealingKey } from "../../../src/adapters/storage/files/sealing-key.ts";
import { inspectDatabase, LARGE_PAGE_BYTES } from "../../../src/adapters/storage/sqlite/sqlite.ts";
import { wipeDatabase } from "../../../src/adapters/storage/sqlite/wipe.ts";
import { temporaryDirs } from "../../support/temporary-dirs.ts";
import { acceptOf, writes } from "../conformance/node-writes.ts";

const temporary = temporaryDirs();
const open = (path: string, options = {}) => SqliteNodeStore.open(path, "disk-1", options);

function marksIn(path: string): readonly string[] {
  return [...new Set([...readFileSync(path, "latin1").matchAll(/<(\/f\d+)>/g)].map(([, name]) => name))].sort();
}

/** Adds and deletes files in turns, so that SQLite moves rows and reuses pages. The store stays open. */
async function churn(sizeBytesMax: number) {
  const [path, random] = [join(temporary(), "node.db"), seededRandom(sizeBytesMax)];
  const [store, kept] = [open(path), new Map<string, Buffer>()];
  for (let round = 0; round < 4; round++) {
    const added = Array.from({ length: 100 }, (_, at) => `/f${100 * round + at}`);
    for (const name of added) kept.set(name, Buffer.alloc(20 + Math.floor(random.unit() * sizeBytesMax), `<${name}>`));
    await store.commit(writes({ accepts: added.map((name) => acceptOf(name, 1, { content: kept.get(name) })) }));
    const dropped = [...kept.keys()].filter(() => random.unit() < 0.4);
    for (const name of dropped) kept.delete(name);
    await store.commit(writes({ dropped }));
  }
  return { path, store, kept };
}

test.each([500, 4_000, 40_000, 255_000])(
  "only the files that exist stay, and are whole (up to %d bytes)",
  async (sizeBytesMax) => {
    const { path, store, kept } = await churn(sizeBytesMax);
    store.close();
    expect(marksIn(path).length).toBeGreaterThan(kept.size);
    const purged = open(path);
    expect(purged.wipeAtClose()).toBe(true);
    purged.close();
    expect(marksIn(path)).toEqual([...kept.keys()].sort());
    expect([existsSync(`${path}-wal`), existsSync(`${path}-purged`)]).toEqual([false, false]);
    inspectDatabase(path, true);
    const reopened = open(path);
    for (const [name, content] of kept) expect(content.equals(reopened.content(name, "op-1"))).toBe(true);
    reopened.close();
  },
);

test("after a crash, the next regular stop wipes the database", async () => {
  const { path, store, kept } = await churn(4_000);
  store.wipeAtClose();
  const crashed = join(temporary(), "node.db");
  cpSync(dirname(path), dirname(crashed), { recursive: true });
  store.close();
  open(crashed).close();
  expect(marksIn(crashed)).toEqual([...kept.keys()].sort());
});

test("a database whose list of free pages names a page in use is not changed", async () => {
  const { path, store } = await churn(40_000);
  store.close();
  const bytes = readFileSync(path);
  const firstLeaf = (bytes.readUInt32BE(32) - 1) * LARGE_PAGE_BYTES + 8;
  bytes.writeUInt32BE(3, firstLeaf);
  writeFileSync(path, bytes);
  expect(() => wipeDatabase(path)).toThrow("damaged");
  expect(readFileSync(path).equals(bytes)).toBe(true);
});

test("an encrypted database says that it needs a rewrite instead", () => {
  const log = { warn: mock() };
  const store = open(join(temporary(), "node.db"), { key: new SealingKey(Buffer.alloc(KEY_BYTES, 7)), log });
  expect(store.wipeAtClose()).toBe(false);
  store.close();
  expect(log.warn).not.toHaveBeenCalled();
});
