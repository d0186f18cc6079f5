/** A start after a crash must not throw away a write-ahead log that a salvage can rescue. */
import { expect, test } from "bun:test";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { SqliteNodeStore } from "../../../../src/adapters/storage/datanode/node-store.ts";
import { LARGE_PAGE_BYTES } from "../../../../src/adapters/storage/sqlite/sqlite.ts";
import { temporaryDirs } from "../../../support/temporary-dirs.ts";
import { writes } from "../../conformance/node-writes.ts";
import { ONLY_DISK, openDisk, putOf } from "./stores.ts";

const temporary = temporaryDirs();

test.each([false, true])("a start refuses a damaged log, but not a torn one (encrypted: %p)", async (isEncrypted) => {
  const root = temporary();
  const keyFile = isEncrypted ? join(root, "key") : undefined;
  if (keyFile) writeFileSync(keyFile, crypto.getRandomValues(Buffer.alloc(32)), { mode: 0o600 });
  const disk = openDisk(root, keyFile);
  const path = disk.file("node.db");
  const store = SqliteNodeStore.open(path, disk.identity.diskId, { key: disk.key, youngMax: 8 });
  disk.joinCluster(ONLY_DISK.clusterId, 1);
  for (let at = 1; at < 8; at++) await store.commit(writes({ accepts: [putOf(`/b/${at}`, at, 100)] }));
  // Maintenance is not flushed, so a power loss can tear anything from here on.
  const flushedBytes = readFileSync(`${path}-wal`).length;
  for (let step = 0; step < 4; step++) store.maintain();
  await store.commit(writes({ accepts: Array.from({ length: 50 }, (_, at) => putOf(`/c/${at}`, 10 + at, 2_000)) }));
  const [database, log] = [readFileSync(path), readFileSync(`${path}-wal`)];
  store.close();
  disk.close();
  const startWithFlip = (at: number): void => {
    writeFileSync(path, database);
    writeFileSync(`${path}-wal`, log.with(at, log[at] ^ 1));
    openDisk(root, keyFile).close();
  };
  for (const at of [20, 2 * LARGE_PAGE_BYTES]) {
    expect(() => startWithFlip(at)).toThrow(/hides later writes.*qdfs salvage/);
    expect(readFileSync(`${path}-wal`).length).toBe(log.length);
  }
  for (let at = flushedBytes + 100; at < log.length; at += 4 * LARGE_PAGE_BYTES) startWithFlip(at);
});
