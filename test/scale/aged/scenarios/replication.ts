/** Verifying, repairing, moving and encoding the copies of a store. */
import { deepEqual, equal, ok } from "node:assert/strict";
import { rmSync } from "node:fs";
import { join } from "node:path";
import { chunkPath } from "../../../../src/adapters/storage/datanode/chunk-files.ts";
import { NODE_MIGRATIONS } from "../../../../src/adapters/storage/datanode/node-schema.ts";
import { Database } from "../../../../src/adapters/storage/sqlite/sqlite.ts";
import { DAY_MS } from "../../../../src/core/base/units.ts";
import { replicasOf } from "../../../../src/core/cluster/map/map.ts";
import { LEFT_PARTITION_MS } from "../../../../src/core/limits.ts";
import { headCodec } from "../../../../src/core/wire/codec.ts";
import { chunksOf } from "../../../../src/core/wire/extents.ts";
import type { OwnedChunk } from "../../../../src/core/wire/owned-chunk.ts";
import type { SuperNode } from "../../../../src/supernode/supernode.ts";
import type { Disk } from "../cluster.ts";
import { NO_WRITES, PART_BYTES, pathOf, type Shape } from "../fabricate.ts";
import { chunksOn, type Scenario, type Trial } from "../trial.ts";

function everyNthPath(shape: Shape, step: number): string[] {
  return Array.from({ length: Math.ceil(shape.keys / step) }, (_, index) => pathOf(shape, index * step));
}

function sumOver(disks: readonly Disk[], count: (disk: Disk) => number): number {
  return disks.reduce((sum, disk) => sum + count(disk), 0);
}

/** Removes one head in a hundred. */
function loseHeads({ shape }: Trial, { store }: Disk): Promise<void> {
  return store.commit({ ...NO_WRITES, dropped: everyNthPath(shape, 100) });
}

function regainHeads(trial: Trial, { store }: Disk): Promise<string> {
  const lost = everyNthPath(trial.shape, 100).length;
  return trial.reach(lost, "heads fetched", () => store.usage().files - (trial.shape.keys - lost));
}

const catchUp: Scenario = {
  rows: ["catch-up"],
  replicas: 2,
  async run(trial) {
    const { cluster } = trial;
    cluster.copyDisk(2);
    const [ahead, behind] = [await trial.replica(1), cluster.openDisk(2)];
    await loseHeads(trial, behind);
    await cluster.startSuperNode(cluster.copyCatalogue());
    for (const disk of [ahead, behind]) await cluster.startDataNode(disk);
    await trial.measure("catch-up", async () => {
      await trial.reach(trial.shape.keys, "changes read", () => trial.workers.done("catch-up"));
      return await regainHeads(trial, behind);
    });
  },
};

const antiEntropy: Scenario = {
  rows: ["anti-entropy"],
  replicas: 2,
  async run(trial) {
    const { shape, workers } = trial;
    const { disk } = await trial.start((last) => loseHeads(trial, last));
    await trial.measure("anti-entropy", async () => {
      workers.turnOnLast("anti-entropy");
      await trial.reach(shape.keys + trial.chunks, "names compared", () => workers.done("anti-entropy"));
      return await regainHeads(trial, disk);
    });
  },
};

/** One of two replicas does not know that its last ten values are chosen, as after a crash. */
const lostMarks: Scenario = {
  rows: ["lost-marks"],
  replicas: 2,
  policy: { r: 1 },
  async run(trial) {
    const { cluster, shape } = trial;
    const paths = Array.from({ length: 10 }, (_, index) => pathOf(shape, shape.keys - 1 - index));
    const copied = await trial.replica(2);
    copied.store.close();
    const database = Database.open(join(copied.directory, "node.db"), { synchronous: "NORMAL", migrations: NODE_MIGRATIONS });
    database.prepare("REPLACE INTO meta VALUES ('chosen', ?)").run(String(shape.keys - paths.length));
    database.close();
    const [other, disk] = [await trial.replica(1), cluster.openDisk(2)];
    await cluster.startSuperNode(cluster.copyCatalogue());
    for (const one of [other, disk]) await cluster.startDataNode(one);
    const marked = (): number => paths.filter((path) => disk.store.register(path).chosen).length;
    equal(marked(), 0);
    await trial.measure("lost-marks", () => {
      trial.workers.turnOn("lost-marks");
      return trial.reach(paths.length, "values marked", marked);
    });
  },
};

const scrub: Scenario = {
  rows: ["scrub"],
  needsFiles: true,
  async run(trial) {
    const { client } = await trial.start();
    await trial.measure("scrub", async () => {
      await client.scrub(1, { start: true });
      trial.workers.turnOn("scrub");
      await trial.finish("scrub");
      const { running, files, chunks, found } = await client.scrub(1);
      deepEqual([running, files, chunks, found], [false, trial.shape.keys, trial.chunks, 0]);
      return `${chunks} chunks verified`;
    });
  },
};

/** One key in ten has lost the chunks of its current version: all files, and every other row. A scrub finds that. */
const repair: Scenario = {
  rows: ["chunk-repair"],
  includes: ["file-repair"],
  needsFiles: true,
  replicas: 2,
  async run(trial) {
    let lost: readonly OwnedChunk[] = [];
    const { client, disk } = await trial.start(({ store }) => {
      lost = everyNthPath(trial.shape, 10).flatMap((owner) =>
        Array.from(chunksOf(headCodec.decode(store.register(owner).head).current), ({ chunk }) => ({ chunk, owner })),
      );
      return store.commit({ ...NO_WRITES, droppedChunks: lost.filter((_, index) => index % 2 === 0) });
    });
    for (const { chunk } of lost) rmSync(chunkPath(disk.directory, chunk));
    await trial.measure("chunk-repair", async () => {
      await client.scrub(disk.number, { start: true });
      trial.workers.turnOnLast("scrub");
      await trial.reach(trial.chunks, "chunks indexed", () => chunksOn(disk));
      let back = 0;
      return await trial.reach(lost.length, "chunks fetched", () => {
        while (back < lost.length && disk.files.blob(lost[back].chunk) !== undefined) back += 1;
        return back;
      });
    });
  },
};

/** The third of three DataNodes never starts, and an empty one takes its place. */
async function startWithSpare(trial: Trial): Promise<{ superNode: SuperNode; spare: Disk }> {
  const { cluster } = trial;
  const spare = cluster.openDisk(4);
  const disks = [await trial.replica(1), await trial.replica(2), spare];
  const superNode = await cluster.startSuperNode(cluster.copyCatalogue(), 1_000);
  await Promise.all(disks.map((disk) => cluster.startDataNode(disk)));
  return { superNode, spare };
}

function rebuiltPartitions({ map }: SuperNode): number {
  return map.partitions.filter((partition) => !replicasOf(partition).includes(3)).length;
}

const rebuild: Scenario = {
  rows: ["rebuild"],
  includes: ["node-replacement", "rebalancer", "migration"],
  needsFiles: true,
  replicas: 3,
  async run(trial) {
    const { superNode, spare } = await startWithSpare(trial);
    await trial.measure("rebuild", async () => {
      await trial.reach(superNode.map.partitions.length, "partitions rebuilt", () => rebuiltPartitions(superNode));
      equal(spare.store.usage().files, trial.shape.keys);
      ok(chunksOn(spare) >= trial.namedChunks, `only ${chunksOn(spare)} chunks were copied`);
      return `${chunksOn(spare)} chunks copied`;
    });
  },
};

/** Copying a large store would take too long, but the inventory that comes first reads all of it. */
const inventory: Scenario = {
  rows: ["rebuild-begins"],
  replicas: 3,
  async run(trial) {
    const { spare } = await startWithSpare(trial);
    await trial.measure("rebuild-begins", () =>
      trial.reach(Math.ceil(trial.chunks / 1_000), "chunks copied", () => chunksOn(spare)),
    );
  },
};

const unowned: Scenario = {
  rows: ["unowned-data"],
  needsFiles: true,
  replicas: 2,
  async run(trial) {
    const { client, disks, superNode } = await trial.start();
    await client.setQuorum({ n: 1, w: 1, r: 1, name: "custom", dryRun: false });
    const moved = (): number => superNode.map.partitions.filter((partition) => replicasOf(partition).length === 1).length;
    await trial.reach(superNode.map.partitions.length, "partitions moved", moved);
    await trial.sleep(LEFT_PARTITION_MS + 1_000);
    await trial.measure("unowned-data", async () => {
      trial.workers.turnOn("unowned-data");
      await trial.finish("unowned-data");
      return await trial.reach(trial.chunks, "chunks dropped", () => 2 * trial.chunks - sumOver(disks, chunksOn));
    });
    deepEqual([sumOver(disks, chunksOn), sumOver(disks, ({ store }) => store.usage().files)], [trial.chunks, trial.shape.keys]);
    await trial.readSample(client);
  },
};

/** Stripes belong to chunks, whatever has happened to their files, so churn would add nothing. */
const erasureCode: Scenario = {
  rows: ["stripe-keeper", "stripe-audit", "shard-collector"],
  includes: ["shard-recheck"],
  stores: ["dumps", "many"],
  // Chunks that are far below the policy's size are not encoded.
  policy: { chunkSizeBytes: PART_BYTES, inlineLimitBytes: PART_BYTES / 2 },
  needsFiles: true,
  replicas: 3,
  async run(trial) {
    const { chunks, workers } = trial;
    const { client, disks, disk } = await trial.start();
    const shards = (): number => sumOver(disks, ({ store }) => store.shardUsage().shards);
    await trial.measure("stripe-keeper", async () => {
      await client.setStorage({ k: 2, m: 1, acceptRisk: true, dropCopiesAfterMs: DAY_MS });
      const done = await trial.reach(3 * chunks, "shards stored", shards);
      await trial.reach(3 * chunks, "stripes recorded", () => workers.done("stripe-keeper"));
      return done;
    });
    const [{ shard }] = disk.store.shardsAfter("", 1);
    rmSync(chunkPath(disk.directory, shard));
    await trial.measure("stripe-audit", async () => {
      const before = workers.done("stripe-audit");
      await client.scrub(1, { start: true });
      await trial.reach(1, "shard rebuilt", () => Number(disk.files.blob(shard) !== undefined));
      await trial.reach(1, "shard checked again", () => workers.done("shard-recheck"));
      return await trial.reach(chunks, "stripes audited", () => workers.done("stripe-audit") - before);
    });
    await trial.measure("shard-collector", async () => {
      await client.setStorage({ k: 0, m: 0 });
      return await trial.reach(3 * chunks, "shards deleted", () => 3 * chunks - shards());
    });
    equal(sumOver(disks, chunksOn), 3 * chunks);
    await trial.readSample(client);
  },
};

export const REPLICATION: readonly Scenario[] = [
  catchUp,
  antiEntropy,
  lostMarks,
  scrub,
  repair,
  rebuild,
  inventory,
  unowned,
  erasureCode,
];
