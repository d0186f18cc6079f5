/** On a slow disk, large commits share a checkpoint. */
import { expect, spyOn, test } from "bun:test";
import { join } from "node:path";
import { SqliteNodeStore } from "../../../src/adapters/storage/datanode/node-store.ts";
import { DiskLatency } from "../../../src/adapters/storage/files/disk-latency.ts";
import { Database } from "../../../src/adapters/storage/sqlite/sqlite.ts";
import { KIB, MIB } from "../../../src/core/limits.ts";
import { temporaryDirs } from "../../support/temporary-dirs.ts";
import { acceptOf, writes } from "../conformance/node-writes.ts";

const newDir = temporaryDirs();

/** How many commits of this size it takes until the first checkpoint. */
async function commitsInLog(sizeBytes: number, flushMs: number, isLow = false): Promise<number> {
  const { observe } = DiskLatency.prototype;
  using _ = spyOn(DiskLatency.prototype, "observe").mockImplementation(function (this: DiskLatency) {
    observe.call(this, flushMs);
  });
  using checkpoint = spyOn(Database.prototype, "checkpoint");
  const store = SqliteNodeStore.open(join(newDir(), "node.db"), "id", { nowMs: () => 0 });
  store.shrink(1024 * MIB, isLow);
  let commits = 0;
  while (checkpoint.mock.calls.length === 0)
    await store.commit(writes({ accepts: [acceptOf(`/${++commits}`, 1, { content: new Uint8Array(sizeBytes) })] }));
  await store.commit(writes({})); // waits for the checkpoint
  store.close();
  return commits;
}

test("the log of a slow disk holds ten large commits, within a bound", async () => {
  expect(await commitsInLog(2 * MIB, 10)).toBe(10);
  expect(await commitsInLog(6 * MIB, 10)).toBe(4);
});

test("the log stays short on a fast disk, on a nearly full one, and with small commits", async () => {
  expect(await commitsInLog(2 * MIB, 0.1)).toBe(4);
  expect(await commitsInLog(2 * MIB, 10, true)).toBe(4);
  expect(await commitsInLog(250 * KIB, 10)).toBe(await commitsInLog(250 * KIB, 0.1));
});
