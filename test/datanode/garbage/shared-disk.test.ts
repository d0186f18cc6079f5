/** Automatic purging on a disk that other programs and several buckets share (P60). */
import { expect, spyOn, test } from "bun:test";
import { configurationOf, partitionOf, replicasOf } from "../../../src/core/cluster/map/map.ts";
import { FREE_BYTES_MIN } from "../../../src/core/limits.ts";
import { DroppedChunks } from "../../../src/datanode/garbage/auto-purge/dropped-chunks.ts";
import { WriteCredit } from "../../../src/datanode/garbage/auto-purge/write-credit.ts";
import * as diskUsage from "../../../src/datanode/health/disk-usage.ts";
import { collectingCluster, HOUR_MS, MINUTE_MS, newChunk } from "./collecting-cluster.ts";

const FILE_BYTES = newChunk().length;
/** The small trash is then four files, and one file is little old data. */
const DISK_BYTES = 200 * FILE_BYTES;
const namesIn = (bucket: string, count: number) => Array.from({ length: count }, (_, at) => `/${bucket}/${999 - at}`);

async function start(shape = {}) {
  const world = await collectingCluster({ autoPurge: true, keepFreePercent: 20, ...shape });
  const { cluster, client, until, skip, versions } = world;
  const { files } = cluster.disk(1);
  const forEach = (change: (path: string) => Promise<unknown>) => async (paths: string[]) => {
    for (const path of paths) {
      await until(change(path));
      cluster.runtime.advance(110);
    }
  };
  const [write, remove] = [forEach((path) => client.put(path, newChunk())), forEach((path) => client.remove(path))];
  return {
    ...world,
    write,
    remove,
    trash: (paths: string[]) => write(paths).then(() => remove(paths)),
    /** Makes the disk low. */
    fill: () => {
      files.bytesMax = FREE_BYTES_MIN + cluster.disk(1).store.copyBytes() - 1;
    },
    purgedOf: async (paths: string[]) => {
      skip(MINUTE_MS);
      cluster.runtime.advance(3_000);
      return (await versions(...paths)).flatMap((numbers, at) => (numbers.includes(1) ? [] : [paths[at]]));
    },
  };
}

/** Other programs keep the file system this full, but it is not low. Its size is scaled down to that of the test's files. */
function sharedDisk(usedShare: number) {
  return spyOn(diskUsage, "fileSystemSpaceOf").mockReturnValue({
    sizeBytes: DISK_BYTES,
    freeBytes: (1 - usedShare) * DISK_BYTES,
  });
}

test("a mass deletion on a disk that is 85 % full can be undone whole, and leaves the earlier trash alone", async () => {
  using _ = sharedDisk(0.85);
  const { cluster, client, until, write, remove, trash, purgedOf } = await start();
  const [earlier, paths] = [namesIn("earlier", 3), namesIn("b", 20)];
  await trash(earlier);
  await write(paths);
  cluster.runtime.advance(2_000);
  await remove(paths);
  expect(await purgedOf([...earlier, ...paths])).toEqual([]);
  for (const path of paths) await until(client.restore(path, 1));
  for (const path of paths) expect(await until(client.stat(path))).toMatchObject({ version: { sizeBytes: FILE_BYTES } });
});

test("writes push out as much as they add, down to a small trash", async () => {
  using _ = sharedDisk(0.85);
  const { write, trash, purgedOf } = await start();
  const paths = namesIn("b", 12);
  await trash(paths);
  await write(namesIn("new", 3));
  expect(await purgedOf(paths)).toEqual(paths.slice(0, 3));
  await write(namesIn("more", 12));
  expect(await purgedOf(paths)).toEqual(paths.slice(0, 8));
});

test("the replicas of a write together push out only as much as one of them", async () => {
  using _ = sharedDisk(0.85);
  const { write, trash, purgedOf } = await start({ n: 3, w: 2, r: 2, nodes: 3 });
  const paths = namesIn("b", 12);
  await trash(paths);
  await write(namesIn("new", 2));
  expect(await purgedOf(paths)).toEqual(paths.slice(0, 2));
});

test("the purges of other DataNodes use up writes, and a DataNode's own do so only once", () => {
  const credit = new WriteCredit();
  credit.add(1, 10);
  credit.spend(3, 0);
  credit.noteRemoved(3 + 2);
  expect(credit.sizeBytes).toBe(5);
});

test("small files push old data out, too", async () => {
  using _ = sharedDisk(0.85);
  const { client, until, trash, purgedOf } = await start();
  const paths = namesIn("b", 12);
  await trash(paths);
  const content = new Uint8Array(client.map.policy.inlineLimitBytes);
  for (const path of namesIn("new", FILE_BYTES / content.length)) await until(client.put(path, content));
  expect((await purgedOf(paths))[0]).toBe(paths[0]);
});

test.each([10, 1])("restoring small files does not push out the rest of a deletion (%d versions)", async (keepVersions) => {
  using _ = sharedDisk(0.85);
  const { client, until, trash, remove, purgedOf } = await start({ keepVersions });
  const content = new Uint8Array(client.map.policy.inlineLimitBytes);
  const small = namesIn("b/small", FILE_BYTES / content.length);
  for (const path of small) await until(client.put(path, content));
  await trash(namesIn("b", 12));
  await remove(small);
  for (const path of small) await until(client.restore(path, 1));
  expect(await purgedOf(namesIn("b", 12))).toEqual([]);
});

test("renamed files do not count as the small trash", async () => {
  using _ = sharedDisk(0.85);
  const { client, until, write, trash, purgedOf } = await start();
  await trash(["/b/deleted"]);
  await write(namesIn("b", 8));
  for (const path of namesIn("b", 8)) await until(client.copy(path, `${path}.new`).then(() => client.remove(path)));
  await write(namesIn("new", 3));
  expect(await purgedOf(["/b/deleted"])).toEqual([]);
});

test.each([
  ["in an upgraded store, which lacks the setting", 0.85, { keepFreePercent: undefined }],
  ["while enough is free", 0.79, {}],
  ["without automatic purging", 0.85, { autoPurge: false }],
])("neither a start nor writes purge anything %s", async (_name, usedShare, shape) => {
  using _ = sharedDisk(usedShare);
  const { cluster, write, trash, purgedOf } = await start(shape);
  await trash(namesIn("b", 12));
  cluster.crash(1);
  cluster.restart(1);
  await write(namesIn("new", 3));
  expect(await purgedOf(namesIn("b", 12))).toEqual([]);
});

test("a write does not count against what is deleted after it, also when its record has been merged", () => {
  const credit = new WriteCredit();
  for (let second = 1; second <= 3_000; second += 1) credit.add(1_000 * second, 1);
  expect([credit.spend(1, 3_000_000), credit.spend(3_001, 0), credit.spend(3_000, 0)]).toEqual([false, false, true]);
});

test("a quiet bucket's trash goes last, also after a restart, and the reported reach stays true", async () => {
  const { cluster, client, until, trash, skip, fill, purgedOf } = await start();
  const churn = namesIn("cache", 40);
  await trash(["/photos/one"]);
  skip(HOUR_MS);
  await trash(churn);
  skip(2 * MINUTE_MS);
  cluster.crash(1);
  cluster.restart(1);
  fill();
  expect(await purgedOf(["/photos/one", churn[0], churn[39]])).toEqual([churn[0]]);
  expect((await until(client.status())).garbage.trashReachMs).toBeWithin(MINUTE_MS, HOUR_MS);
  cluster.disk(1).files.bytesMax = FREE_BYTES_MIN - FILE_BYTES;
  expect(await purgedOf(["/photos/one", churn[39]])).toHaveLength(2);
});

test("a fresh mass deletion does not go before older churn, although it is larger", async () => {
  const { trash, fill, purgedOf } = await start({ keepFreePercent: 0 });
  const paths = [...namesIn("cache", 8), ...namesIn("photos", 36)];
  await trash(paths);
  fill();
  const purged = await purgedOf(paths);
  expect(purged.length).toBeWithin(8, 20);
  expect(purged).toEqual(paths.slice(0, purged.length));
});

test("an idle, low disk sleeps until something is deleted", async () => {
  const { write, remove, skip, fill, purgedOf } = await start();
  await write(namesIn("b", 4));
  fill();
  skip(MINUTE_MS);
  skip(HOUR_MS);
  using scan = spyOn(DroppedChunks.prototype, "scan");
  for (let minute = 0; minute < 5; minute += 1) skip(MINUTE_MS);
  expect(scan).not.toHaveBeenCalled();
  await remove(["/b/999"]);
  expect(await purgedOf(["/b/999"])).toHaveLength(1);
});

test("an idle, low disk soon notices a deletion whose head is at another DataNode", async () => {
  const { cluster, client, write, remove, skip, fill, purgedOf } = await start({ nodes: 2, partitions: 8 });
  const { map } = client;
  const paths = namesIn("b", 24).filter((path) => !replicasOf(configurationOf(map, partitionOf(map, path))).includes(1));
  await write(paths);
  expect(cluster.disk(1).store.copyBytes()).toBeGreaterThan(0);
  fill();
  skip(MINUTE_MS);
  skip(5 * HOUR_MS);
  await remove(paths);
  skip(15 * MINUTE_MS);
  expect(await purgedOf(paths)).not.toEqual([]);
});
