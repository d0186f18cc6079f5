/** What a large store keeps on disk, so that a start scans no whole index and pending work needs no memory. */
import { expect, spyOn, test } from "bun:test";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { ChunkCounter } from "../../../src/adapters/storage/datanode/chunk-totals.ts";
import { SqliteNodeStore } from "../../../src/adapters/storage/datanode/node-store.ts";
import { PathIndex } from "../../../src/adapters/storage/datanode/path-index.ts";
import { MemoryNodeStore } from "../../../src/adapters/storage/memory/memory-node-store.ts";
import { openConnection } from "../../../src/adapters/storage/sqlite/driver.ts";
import { acceptOf, writes } from "../conformance/node-writes.ts";

const rowOf = (number: number) => ({
  chunk: `${number.toString(16).padStart(16, "0")}-0`,
  owner: "/f",
  sizeBytes: 10,
  checksum: "",
});

function newDisk(options = {}) {
  const directory = mkdtempSync(join(tmpdir(), "qdfs-totals-"));
  let [store, starts] = [undefined, 0];
  return {
    restart: (): SqliteNodeStore => {
      store?.close();
      store = SqliteNodeStore.open(join(directory, "node.db"), "disk", options);
      store.addIncarnation(`start-${++starts}`, store.commits);
      return store;
    },
    giveFormat4(sql = ""): void {
      store.close();
      openConnection(join(directory, "node.db"), {}, undefined).exec(`${sql}; PRAGMA user_version = 604`).close();
    },
    [Symbol.dispose]: () => {
      store?.close();
      rmSync(directory, { recursive: true });
    },
  };
}

test("the totals of a converted database are counted again beside writes, and later starts read no chunk row", async () => {
  using disk = newDisk();
  const chunks = Array.from({ length: 18_000 }, (_, at) => rowOf(at + 1));
  await disk.restart().commit(writes({ chunks, shards: [{ shard: `${rowOf(50_000).chunk}.0`, sizeBytes: 7 }] }));
  disk.giveFormat4("UPDATE meta SET value = '~ 10 0 0' WHERE name = 'totals'");
  const store = disk.restart();
  expect(store.copyBytes()).toBeLessThan(180_000);
  expect(store.shardUsage().shards).toBe(1);
  await store.commit(writes({ chunks: [rowOf(0), rowOf(20_000), rowOf(20_001)], droppedChunks: [rowOf(2), rowOf(17_999)] }));
  while (store.continueOpening());
  expect(store.copyBytes()).toBe(180_010);
  store.maintain();

  using countMore = spyOn(ChunkCounter.prototype, "countMore");
  await disk.restart().commit(writes({ droppedChunks: [rowOf(3)] }));
  expect(disk.restart().copyBytes()).toBe(180_000);
  expect(disk.restart().shardUsage()).toEqual({ shards: 1, sizeBytes: 7 });
  expect(countMore).not.toHaveBeenCalled();
});

test.each([
  ["0 5 6 700", ["orphan", "trash file /a", "trash state"]],
  ["0 5 6", ["orphan"]],
])("a conversion drops the index of the trash only if an entry lacks its size: %p", async (entry, keys) => {
  using disk = newDisk();
  await disk.restart().commit(writes({ hints: Object.entries({ orphan: "1", "trash state": "9 0", "trash file /a": entry }) }));
  disk.giveFormat4();
  expect(
    disk
      .restart()
      .hintsAfter("", 9)
      .map(([key]) => key),
  ).toEqual(keys);
});

test("files are found while the filter of paths is still being filled", async () => {
  using disk = newDisk({ youngMax: 2 });
  const paths = Array.from({ length: 12 }, (_, at) => `/${at}`);
  let store = disk.restart();
  for (const path of paths) await store.commit(writes({ accepts: [acceptOf(path, 1)] }));
  using _ = spyOn(PathIndex.prototype, "fillFilter").mockReturnValue(true);
  store = disk.restart();
  expect(paths.filter((path) => store.register(path) === undefined)).toEqual([]);
  expect(store.usage().files).toBe(12);
});

test("both stores list hints in the order of their bytes, and keep them across a restart", async () => {
  using disk = newDisk();
  const memory = new MemoryNodeStore();
  for (const restart of [disk.restart, () => memory]) {
    expect(restart().hintsAfter("", 9)).toEqual([]);
    await restart().commit(writes({ hints: Object.entries({ "😀": "1", "\uff21": "2", a: "3", b: "4" }) }));
    await restart().commit(writes({ hints: Object.entries({ b: undefined, a: "5" }) }));
    const store = restart();
    expect(store.hintsAfter("a", 9).flat()).toEqual(["\uff21", "2", "😀", "1"]);
    expect(store.hint("a")).toBe("5");
  }
});
