/** When a migration is not done, so that the old replicas keep their data, and what the drop of a partition must leave. */

import { expect, test } from "bun:test";
import { FakeRuntime } from "../../src/adapters/runtime/fake-runtime.ts";
import { QdfsError } from "../../src/core/base/errors.ts";
import { chunkPartitionOf, partitionOf } from "../../src/core/cluster/map/map.ts";
import { LEFT_PARTITION_MS, MIB } from "../../src/core/limits.ts";
import { Workers } from "../../src/core/workers/workers.ts";
import { Backfill } from "../../src/datanode/migration/backfill.ts";
import { InventoryService } from "../../src/datanode/migration/inventory-service.ts";
import { PartitionMigration } from "../../src/datanode/migration/partition-migration.ts";
import { UnownedDataSweep } from "../../src/datanode/migration/unowned-data-sweep.ts";
import { codeFrom } from "../support/refusal.ts";

const OF = { partition: 0, number: 1 };
const ROW = { chunk: "00000000000000ff-0", owner: "/a" };
const replica = { readBetweenCommits: async (read) => read(), erasureOf: () => ({ forgotten: 0 }) };
const silence = () => Promise.reject(new QdfsError("DEADLINE", "no answer"));

/** The answers of a healthy replica, by kind of request. All that it holds is on the second page of a scan. */
const ANSWERS = {
  map: (map) => ({ map }),
  scan: ({ after }) => ({
    scanned:
      after === ""
        ? { paths: [], chunks: [], next: "/" }
        : { paths: ["/a"], chunks: [ROW], memories: [{ partition: 0, forgotten: 1 }] },
  }),
  complete: () => ({ completed: {} }),
  take: () => ({ taken: {} }),
  remember: () => ({ remembered: true }),
};

/** Replaces DataNode 3 by 4 for 20 seconds. The `faulty` DataNodes give the answers of `faults`. */
function migrate(faulty: readonly number[] = [], faults = {}, quorum = { w: 2, r: 2 }) {
  const runtime = new FakeRuntime();
  const joint = { sets: [3, 4].map((node) => ({ nodes: [1, 2, node], ...quorum })) };
  const map = { generation: 1, version: 2, nodes: [], partitions: [joint], policy: { chunkSizeBytes: MIB } };
  const call = async (node, _, body) => {
    const [[kind, request]] = Object.entries(body);
    return { ...ANSWERS, ...(faulty.includes(node) && faults) }[kind](request);
  };
  const migration = new PartitionMigration({
    runtime,
    workers: new Workers({ runtime }),
    maps: { map, self: 3, checkPartition: () => joint, numberOfPartition: () => of.number },
    peers: { call, inOrder: (nodes) => nodes },
    coordinator: { settle: async () => ({ ballot: { configuration: 1, counter: 1, node: 1 } }) },
  });
  const of = { ...OF };
  migration.order([of]);
  runtime.advance(20_000);
  return { of, progress: () => migration.order([of]).carried[0] };
}

test("a migration ends without a replica that it does not need, and starts again for a newer configuration", () => {
  const { of, progress } = migrate([1], { map: silence, complete: silence, take: silence, remember: silence });
  expect(progress()).toMatchObject({ done: true, files: 1, chunks: 1 });
  of.number += 2;
  expect(progress()).toMatchObject({ of, done: false });
});

test.each([
  ["the joining replica has an old map", [4], { map: () => ({ map: { generation: 1, version: 1 } }) }],
  ["too few old replicas can be scanned", [1, 2], { scan: silence }],
  ["only the joining replica has a file", [1, 2], { complete: silence }],
  ["the joining replica lacks a chunk", [4], { take: () => ({ taken: { missing: [ROW.chunk] } }) }],
  ["the joining replica has not confirmed the chunks", [4], { take: () => ({}) }],
  ["the joining replica has not confirmed a file", [4], { complete: () => ({}) }],
  ["the joining replica has not confirmed the erased operations", [4], { remember: () => ({}) }],
])("a migration is not done while %s", (_, faulty, faults) => {
  expect(migrate(faulty, faults).progress().done).toBe(false);
});

test("a migration waits at the barrier while an old replica could still form a read quorum", () => {
  expect(migrate([1], { map: silence }, { w: 3, r: 1 }).progress()).toMatchObject({ done: false, files: 0 });
});

const scanOf = (service: InventoryService, after: string) =>
  new Promise((reply) => service.answer({ of: [OF], chunks: false, after, limit: 0 }, reply));

test("a replica neither lists nor takes data for another configuration than its own", async () => {
  const checkPartition = () => {
    throw new QdfsError("CONFIGURATION_STALE", "the configuration has changed");
  };
  const maps = { checkPartition };
  expect(await scanOf(new InventoryService({ pathsAfter: () => [] }, maps, replica), "")).not.toHaveProperty("scanned");
  const backfill = new Backfill({ runtime: new FakeRuntime(), maps });
  expect(await codeFrom(backfill.take({ of: OF, chunks: [] }))).toBe("CONFIGURATION_STALE");
});

test("an inventory omits no file if long names do not fit into one answer", async () => {
  const paths = Array.from({ length: 500 }, (_, at) => `/${100 + at}`.padEnd(1_000, "x"));
  const store = { pathsAfter: (after) => paths.filter((path) => path > after), damage: () => [] };
  const service = new InventoryService(store, { map: { partitions: [{ sets: [{ r: 2 }] }] }, checkPartition: () => {} }, replica);
  const first = (await scanOf(service, "")).scanned;
  const second = (await scanOf(service, first.next)).scanned;
  expect(first.paths.length).toBeLessThan(paths.length);
  expect(first.paths.length + second.paths.length).toBe(paths.length);
});

test.each(["unavailable", "rebuilding"])("a replica reports a chunk that is %s as missing", async (outcome) => {
  const parts = { runtime: new FakeRuntime(), maps: { checkPartition: () => {} }, chunkRepair: { take: async () => outcome } };
  expect(await new Backfill(parts).take({ of: OF, chunks: [ROW] })).toMatchObject({ missing: [ROW.chunk], lost: [] });
});

/** A DataNode with data in two partitions. It is a replica of the `owned` ones. `dropped` has those that lose data. */
function sweeping(owned: Set<number>, beforeCommit = () => {}, afterCommit = () => {}) {
  const runtime = new FakeRuntime();
  const map = { nodes: [], partitions: [0, 1].map(() => ({ sets: [{ nodes: [1] }] })) };
  const rows = Array.from({ length: 10 }, (_, at) => ({ chunk: `00000000000000ff-${at}`, owner: `/${at}` }));
  const dropped = { files: new Set(), chunks: new Set() };
  const write = async (writes) => {
    beforeCommit();
    for (const path of writes().dropped) dropped.files.add(partitionOf(map, path));
    for (const { chunk } of writes().droppedChunks) dropped.chunks.add(chunkPartitionOf(map, chunk));
    afterCommit();
  };
  const index = { rows, scans: 0, onAdded: (_: typeof rows) => {} };
  const chunksAfter = (after: string) => {
    if (after === "") index.scans += 1;
    return after === "" ? index.rows : [];
  };
  const sweep = new UnownedDataSweep({
    runtime,
    workers: new Workers({ runtime }),
    maps: { map, self: 1, numberOfPartition: (partition) => (owned.has(partition) ? 1 : undefined) },
    store: {
      damage: () => [],
      register: () => ({}),
      pathsAfter: (after) => (after === "" ? rows.map(({ owner }) => owner) : []),
      chunksAfter,
      changesAfter: () => ({ changes: rows.map(({ owner }) => ({ path: `/new${owner}` })) }),
    },
    chunks: { drop: (_, commit) => commit() },
    stripeRecords: { whileJoining: (_, join) => join() },
    replica: { ...replica, write, watchChunks: (onAdded) => Object.assign(index, { onAdded }) },
  });
  return { runtime, map, sweep, dropped, index };
}

test("a partition that comes back just before the sweep's commit keeps its data", () => {
  const owned = new Set<number>();
  const { runtime, sweep, dropped } = sweeping(
    owned,
    () => owned.add(0),
    () => owned.clear(),
  );
  sweep.later();
  runtime.advance(2 * LEFT_PARTITION_MS);
  expect(dropped).toEqual({ files: new Set([1]), chunks: new Set([1]) });
});

test("joining scans the chunks again only if one has arrived in the partition", async () => {
  const { map, sweep, dropped, index } = sweeping(new Set());
  const { rows } = index;
  index.rows = [];
  for (const partition of [0, 1]) await sweep.adopt(map, new Set([partition]), () => {});
  expect(index.scans).toBe(1);
  index.rows = rows;
  index.onAdded(rows);
  await sweep.adopt(map, new Set([1]), () => {});
  expect([index.scans, dropped.chunks]).toEqual([2, new Set([1])]);
});

test("joining a partition drops nothing of the others (P15)", async () => {
  const { map, sweep, dropped } = sweeping(new Set([0]));
  await sweep.adopt(map, new Set([1]), () => {});
  expect(dropped).toEqual({ files: new Set([1]), chunks: new Set([1]) });
});
