/** How a DataNode's database returns free pages, and which counts of inodes are believed. */
import { describe, expect, test } from "bun:test";
import { chmodSync, readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { NODE_MIGRATIONS } from "../../../src/adapters/storage/datanode/node-schema.ts";
import { SqliteNodeStore } from "../../../src/adapters/storage/datanode/node-store.ts";
import { InodeCounter } from "../../../src/adapters/storage/files/inodes.ts";
import { KEY_BYTES, SealingKey } from "../../../src/adapters/storage/files/sealing-key.ts";
import { Database, LARGE_PAGE_BYTES } from "../../../src/adapters/storage/sqlite/sqlite.ts";
import { UNLIMITED_INODES } from "../../../src/core/base/inodes.ts";
import { FREE_BYTES_MIN, MIB } from "../../../src/core/limits.ts";
import { temporaryDirs } from "../../support/temporary-dirs.ts";
import { acceptOf, writes } from "../conformance/node-writes.ts";

const temporary = temporaryDirs();
const content = Buffer.alloc(60_000, "readable");

describe.each([
  ["a plain", undefined],
  ["an encrypted", new SealingKey(Buffer.alloc(KEY_BYTES, 7))],
])("%s database", (_, key) => {
  const open = (path: string) => SqliteNodeStore.open(path, "disk-1", { key });

  async function withFreePages(isOld: boolean): Promise<string> {
    const path = join(temporary(), "node.db");
    const options = { synchronous: "NORMAL", pageBytes: LARGE_PAGE_BYTES, migrations: NODE_MIGRATIONS, key } as const;
    if (isOld) Database.open(path, options).close();
    const store = open(path);
    const paths = Array.from({ length: 100 }, (_, at) => `/f${at}`);
    await store.commit(writes({ accepts: [...paths, "/kept"].map((name) => acceptOf(name, 1, { content })) }));
    await store.commit(writes({ dropped: paths }));
    expect(store.needsRewrite()).toBe(isOld);
    store.close();
    return path;
  }

  function expectIntact(path: string): void {
    const store = open(path);
    expect([content.equals(store.content("/kept", "op-1")), store.sequence, store.needsRewrite()]).toEqual([true, 101, false]);
    store.close();
  }

  test.each([false, true])("shrinks on a low disk, if that helps (created without auto_vacuum: %p)", async (isOld) => {
    const path = await withFreePages(isOld);
    const store = open(path);
    expect([store.shrink(100_000, true), store.shrink(2 ** 40, false)]).toEqual([false, false]);
    expect(store.reusableBytes()).toBeGreaterThan(5 * MIB);
    while (store.shrink(FREE_BYTES_MIN, true)) await store.commit(writes({}));
    expect(statSync(path).size).toBeLessThan(1.5 * MIB);
    store.close();
    expectIntact(path);
  });

  test("is rewritten with its permissions and its key, and an interrupted rewrite leaves nothing behind", async () => {
    const path = await withFreePages(true);
    chmodSync(path, 0o640);
    const { size } = statSync(path);
    expect([SqliteNodeStore.rewrite(path, key, true).afterBytes < MIB, statSync(path).size]).toEqual([true, size]);
    writeFileSync(`${path}-compact`, "half a copy");
    expect(SqliteNodeStore.rewrite(path, key, false)).toEqual({ beforeBytes: size, afterBytes: statSync(path).size });
    expect([statSync(path).size < MIB, statSync(path).mode & 0o777]).toEqual([true, 0o640]);
    expect(readFileSync(path).includes("readable")).toBe(key === undefined);
    writeFileSync(`${path}-compact`, "half a copy");
    expectIntact(path);
    expect(readdirSync(dirname(path)).sort()).toEqual(["node.db", "node.db-wiped"]);
  });
});

test("a low count of inodes is believed only if a new file changes it", () => {
  const directory = temporary();
  const counted = (total: number, free: () => number) => new InodeCounter(directory, () => ({ total, free: free() })).count();
  expect(counted(1_000, () => 5 - readdirSync(directory).length)).toEqual({ total: 1_000, free: 5 });
  expect([counted(1_000, () => 0), counted(1_000, () => -1), counted(0, () => 0)]).toEqual(Array(3).fill(UNLIMITED_INODES));
  expect(readdirSync(directory)).toEqual([]);
});
