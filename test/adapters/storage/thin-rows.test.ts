/** Thin rows (P75) in a real database: the space that they take, with and without encryption, and their salvage. */

import { expect, test } from "bun:test";
import { randomBytes } from "node:crypto";
import { readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { SqliteNodeStore } from "../../../src/adapters/storage/datanode/node-store.ts";
import { SealingKey } from "../../../src/adapters/storage/files/sealing-key.ts";
import { Database } from "../../../src/adapters/storage/sqlite/sqlite.ts";
import type { AcceptWrite, ContentWrite } from "../../../src/core/datanode-ports.ts";
import { rowShardOf } from "../../../src/core/erasure/row-shard.ts";
import { KIB, MIB } from "../../../src/core/limits.ts";
import { headCodec } from "../../../src/core/wire/codec.ts";
import { until } from "../../support/patience.ts";
import { temporaryDirs } from "../../support/temporary-dirs.ts";
import { ONLY_DISK, openDisk, putOf, salvaged } from "./salvage/stores.ts";

const newDir = temporaryDirs();
const NOTHING = { accepts: [], trims: [], chunks: [], droppedChunks: [] };
const FILES = 100;

function thinningOf({ path, operationId, head, content, ballot }: AcceptWrite, k: number): ContentWrite {
  const shard = rowShardOf(content ?? expect.unreachable(), headCodec.decode(head).current, k, 0);
  return { path, operationId, head, content: shard, thinsAt: ballot };
}

// The last figure is a tenth more than MinIO takes on ext4, on 4 and 12 disks, divided by the number of replicas.
test.each([
  [20, 2, false, 18],
  [100, 2, true, 62],
  [26, 5, false, 12.5],
])("files of %d KiB with k=%d leave no free pages and no log behind (encrypted: %p)", async (kib, k, isEncrypted, kibMax) => {
  const path = join(newDir(), "node.db");
  const store = SqliteNodeStore.open(path, "disk", { key: isEncrypted ? new SealingKey(randomBytes(32)) : undefined });
  const sizeBytes = () => statSync(path).size + statSync(`${path}-wal`).size;
  const emptyBytes = sizeBytes();
  const accepts = Array.from({ length: FILES }, (_, at) => putOf(`/${at}`, at + 1, kib * KIB));
  const contents = accepts.map((accept) => thinningOf(accept, k));
  await store.commit({ ...NOTHING, accepts });
  await store.commit({ ...NOTHING, contents });
  await until(() => !store.shrink(100_000 * MIB, false) && statSync(`${path}-wal`).size === 0);
  expect((sizeBytes() - emptyBytes) / FILES / KIB).toBeLessThan(kibMax);
  await store.commit(NOTHING);
  store.close();
});

test("a database such as the catalogue truncates its log when it has become idle", () => {
  let nowMs = 0;
  const path = join(newDir(), "any.db");
  const migrations = ["CREATE TABLE rows (bytes BLOB)"];
  const database = Database.open(path, { synchronous: "NORMAL", pageBytes: 4_096, migrations, nowMs: () => nowMs });
  database.transaction(() => database.exec(`INSERT INTO rows VALUES (zeroblob(${MIB}))`), MIB);
  const isEmptyAt = (timeMs: number) => {
    nowMs = timeMs;
    database.maintain();
    return statSync(`${path}-wal`).size === 0;
  };
  expect([9_000, 11_000].map(isEmptyAt)).toEqual([false, true]);
  database.close();
});

test("a salvage keeps intact shards, and names a damaged one", async () => {
  const disk = openDisk(newDir());
  const path = join(disk.path, "node.db");
  const store = SqliteNodeStore.open(path, disk.identity.diskId);
  const accepts = [putOf("/intact", 1, 9 * KIB), putOf("/damaged", 2, 9 * KIB)];
  const contents = accepts.map((accept) => thinningOf(accept, 2));
  await store.commit({ ...NOTHING, accepts, map: ONLY_DISK });
  await store.commit({ ...NOTHING, contents });
  store.close();
  const bytes = readFileSync(path);
  bytes.fill(0, bytes.indexOf(contents[1]?.content ?? "") + 100, bytes.indexOf(contents[1]?.content ?? "") + 101);
  writeFileSync(path, bytes);
  const { named } = await salvaged(disk, { acceptLoss: true });
  expect(named).toMatchObject([{ path: "/damaged", state: "damaged" }]);
  const rescued = SqliteNodeStore.open(path, disk.identity.diskId);
  expect(rescued.current("/intact")?.content).toEqual(Buffer.from(contents[0]?.content ?? []));
  rescued.close();
  disk.close();
});
