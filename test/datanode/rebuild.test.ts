/** Missing copies come back quickly and safely, while a rebalancing stays gentle. */
import { afterEach, beforeAll, expect, mock, spyOn, test } from "bun:test";
import { FakeRuntime } from "../../src/adapters/runtime/fake-runtime.ts";
import { checksumOf, warmUpChecksums } from "../../src/core/base/checksum.ts";
import { Semaphore } from "../../src/core/base/concurrency/semaphore.ts";
import { sleep } from "../../src/core/base/concurrency/sleep.ts";
import { setProcessMemory } from "../../src/core/base/memory/memory-budget.ts";
import { isRebuild } from "../../src/core/cluster/map/rebuild.ts";
import { MIB } from "../../src/core/limits.ts";
import { LeaveStep, NodeState, Standing } from "../../src/core/wire/generated/messages.ts";
import { Workers } from "../../src/core/workers/workers.ts";
import { MigrationThrottle } from "../../src/datanode/migration/migration-throttle.ts";
import { PartitionMigration } from "../../src/datanode/migration/partition-migration.ts";
import { RebuildWindow } from "../../src/datanode/migration/rebuild-window.ts";
import { ChunkRepair } from "../../src/datanode/reconciler/chunk-repair.ts";
import { ChunkSources } from "../../src/datanode/reconciler/chunk-sources.ts";
import { someBytes } from "../client/fakes.ts";
import { LONG } from "../support/long.ts";
import { MemoryCluster } from "./memory-cluster.ts";

beforeAll(() => warmUpChecksums(8));
afterEach(() => {
  mock.restore();
  setProcessMemory("datanode", Number.POSITIVE_INFINITY);
});

/** Enough for the window to open fully. */
const CHUNKS = 224;
const CONTENT = someBytes(CHUNKS * 4096, 1);

/** One of three replicas leaves. The fourth DataNode takes its place, and needs `writeMs` to store a chunk. */
async function migrate(step: LeaveStep, writeMs = 100) {
  const cluster = new MemoryCluster({ n: 3, w: 2, r: 2, nodes: 4, partitions: 1 });
  const { runtime } = cluster;
  await cluster.until((await cluster.client()).put("/a", CONTENT));
  runtime.advance(1_000);
  const [leaving, ...staying] = cluster.map.partitions[0].sets[0].nodes;
  const joining = cluster.members.find(({ files }) => files.names().length === 0);
  const chunks = cluster.disk(leaving).files.names();
  const write = joining.files.write.bind(joining.files);
  const writes = { now: 0, most: 0 };
  spyOn(joining.files, "write").mockImplementation(async (...args) => {
    writes.now += 1;
    writes.most = Math.max(writes.most, writes.now);
    await sleep(cluster.member(joining.number).proc.timers, writeMs);
    writes.now -= 1;
    return await write(...args);
  });
  if (step === LeaveStep.REMOVE_DEAD) {
    cluster.crash(leaving);
    runtime.advanceUntil(() => cluster.map.nodes.some(({ state }) => state === NodeState.DOWN), 60_000);
  }
  await cluster.until(cluster.superNode.leave({ node: leaving, step, dryRun: false, acceptLoss: false }));
  const rows = () => chunks.flatMap((chunk) => joining.store.rowsOfChunk(chunk));
  const intactRows = () => rows().filter((row) => checksumOf(joining.files.peek(row.chunk) ?? new Uint8Array()) === row.checksum);
  const finish = () => {
    expect(runtime.advanceUntil(() => cluster.map.partitions[0].sets[0].nodes.includes(joining.number), 300_000)).toBe(true);
    expect(intactRows()).toHaveLength(CHUNKS);
    expect(cluster.fatal).toEqual([]);
  };
  return { cluster, joining: joining.number, staying, writes, rows, intactRows, finish };
}

test.each([
  ["a rebuild stores 64 chunks at a time, so that they share flushes", LeaveStep.REMOVE_DEAD, 100, 64],
  ...(LONG
    ? [["a rebuild stores at most 16 chunks at a time on a disk that cannot keep up", LeaveStep.REMOVE_DEAD, 2_100, 16]]
    : []),
  ["a rebalancing stores 8 chunks at a time", LeaveStep.DRAIN, 100, 8],
])("%s", async (_, step, writeMs, expected) => {
  const [bytes, file] = [spyOn(MigrationThrottle.prototype, "bytes"), spyOn(MigrationThrottle.prototype, "file")];
  const { writes, finish } = await migrate(step, writeMs);
  finish();
  expect(writes.most).toBe(expected);
  const throttledAsRebuild = [...bytes.mock.calls, ...file.mock.calls].map((args) => args.at(-1));
  expect(new Set(throttledAsRebuild)).toEqual(new Set([step === LeaveStep.REMOVE_DEAD]));
});

test("a rebuild fetches no more chunks than fit into the memory budget", async () => {
  setProcessMemory("datanode", 128 * MIB);
  const { writes, finish } = await migrate(LeaveStep.REMOVE_DEAD);
  finish();
  expect(writes.most).toBe(4);
});

test("a rebuild frees the memory of each chunk that it has written", async () => {
  const downloads = spyOn(ChunkSources.prototype, "download");
  (await migrate(LeaveStep.REMOVE_DEAD)).finish();
  const outcomes = await Promise.allSettled(downloads.mock.results.map(({ value }) => value));
  expect(outcomes.flatMap(({ value }) => value?.length ?? [])).toEqual(Array(CHUNKS).fill(0));
});

test.each([
  [4 * MIB, { first: 2, second: 2, own: 2 }],
  [4096, { first: 8, second: 8, own: 16 }],
])("chunks of %d bytes are read from both replicas, and only small ones form long queues at the disks", (sizeBytes, expected) => {
  const runtime = new FakeRuntime();
  const bytes = new Uint8Array(sizeBytes);
  const [queued, longest] = [0, 1].map(() => ({ first: 0, second: 0, own: 0 }));
  const use = async (disk: string) => {
    queued[disk] += 1;
    longest[disk] = Math.max(longest[disk], queued[disk]);
    await sleep(runtime.timers, 10);
    queued[disk] -= 1;
  };
  const putChunk = mock(async (_chunk, _owner, body) => {
    for await (const _ of body) await use("own");
  });
  const nodes = Object.keys(queued).map((http, at) => ({ number: at + 1, http }));
  const repair = new ChunkRepair({
    runtime,
    workers: new Workers({ runtime }),
    maps: { self: 3, map: { nodes, partitions: [{ sets: [{ nodes: [1, 2, 3] }] }], policy: { chunkSizeBytes: 4 * MIB } } },
    peers: { inOrder: (all: number[]) => [...all], doubtful: () => false },
    bulk: { getChunk: (disk: string) => use(disk).then(() => bytes.slice()) },
    repairSpace: { kindOfCopy: () => "file", requireAny: mock(), use: (_bytes, _kind, write) => write() },
    stripes: { steps: { takeOver: () => "copy" } },
    chunks: { putChunk, stays: mock(), rowOf: mock(), shareOne: mock(), held: () => [], bad: { has: mock(), onNeeded: mock() } },
  });
  const checksum = checksumOf(bytes);
  for (const count of [1, 16]) {
    for (let index = 0; index < count; index++) void repair.take({ chunk: `00000000000000ff-${index}`, owner: "/a", checksum });
    runtime.advance(1_000);
  }
  expect(putChunk).toHaveBeenCalledTimes(17);
  expect(longest).toEqual(expected);
});

test.each(LONG ? ["the new DataNode", "all DataNodes"] : ["all DataNodes"])(
  "a rebuild survives repeated power cuts of %s",
  async (whom) => {
    const { cluster, joining, staying, rows, intactRows, finish } = await migrate(LeaveStep.REMOVE_DEAD);
    const nodes = whom === "all DataNodes" ? [...staying, joining] : [joining];
    for (const stored of [30, 100]) {
      expect(cluster.runtime.advanceUntil(() => cluster.disk(joining).files.names().length >= stored, 300_000)).toBe(true);
      for (const node of nodes) cluster.cutPower(node);
      cluster.runtime.advance(1_000);
      expect(rows().length).toBeWithin(1, CHUNKS);
      expect(intactRows()).toEqual(rows());
      for (const node of nodes) cluster.restart(node);
    }
    finish();
    cluster.crash(staying[0]);
    const { bytes } = await cluster.until((await cluster.client("reader")).read("/a"));
    expect(checksumOf(bytes)).toBe(checksumOf(CONTENT));
  },
);

test.each([
  ["MEMBER", "DOWN", false],
  ["DRAINING", "UP", false],
  ["DRAINING", "DOWN", true],
  ["REPLACED", "DOWN", true],
])("a move away from a DataNode that is %s and %s is a rebuild: %p", (standing, state, expected) => {
  const nodes = [{ number: 1, standing: Standing[standing], state: NodeState[state] }, { number: 2 }, { number: 3 }];
  expect(isRebuild({ nodes }, { sets: [{ nodes: [1, 2] }, { nodes: [2, 3] }] })).toBe(expected);
});

/** DataNode 1 joins partitions with these old replicas, and fetches 600 chunks of the first. Returns the SuperNode's order. */
function startJoining(runtime: FakeRuntime, oldSets: number[][], transfer = async () => {}) {
  const partitions = oldSets.map((old) => ({ sets: [old, [1, 2]].map((nodes) => ({ nodes, w: nodes.length, r: 1 })) }));
  const map = { generation: 1, version: 1, nodes: [], partitions, policy: { chunkSizeBytes: 4 * MIB } };
  const maps = { map, self: 1, checkPartition: (partition: number) => partitions[partition], numberOfPartition: () => 1 };
  const chunks = Array.from({ length: 600 }, (_, index) => ({ chunk: `00000000000000ff-${index}`, owner: "/a" }));
  const call = async (node: number, _: number, { take }) => {
    if (take && node === 1) await transfer();
    return take
      ? { taken: { sizeBytes: node === 1 ? take.chunks.length * 4 * MIB : 0 } }
      : { map, scanned: { paths: [], chunks } };
  };
  const workers = new Workers({ runtime, hasClients: () => true });
  const migration = new PartitionMigration({ runtime, maps, workers, peers: { call, inOrder: (nodes: number[]) => nodes } });
  return (...ordered: number[]) =>
    migration.order(ordered.map((partition) => ({ partition, number: 1 }))).carried.map(({ done }) => done);
}

test("requests that have timed out do not pile up at a DataNode with a slow link", () => {
  const [runtime, link] = [new FakeRuntime(), new Semaphore(1)];
  startJoining(runtime, [[2]], () => link.run(() => sleep(runtime.timers, 3_000)))(0);
  runtime.advance(600_000);
  expect(link.used + link.waiting).toBeWithin(1, 8);
});

test("a rebuild overtakes a long rebalancing, which continues afterwards", () => {
  const runtime = new FakeRuntime();
  const order = startJoining(runtime, [[2, 3], [2]]);
  order(0);
  runtime.advance(5_000);
  order(0, 1);
  runtime.advance(100);
  expect(order(0, 1)).toEqual([false, true]);
  runtime.advance(300_000);
  expect(order(0, 1)).toEqual([true, true]);
});

test("rebuilds begin while rebalancings fill the limit of changing partitions", async () => {
  const cluster = new MemoryCluster({ n: 3, w: 2, r: 2, nodes: 5, partitions: 4, changingMax: 1 });
  const { order } = PartitionMigration.prototype;
  const isRebuilt = ({ partition }) => isRebuild(cluster.map, cluster.map.partitions[partition]);
  const stalled = spyOn(PartitionMigration.prototype, "order").mockImplementation(function (of) {
    return order.call(this, of.filter(isRebuilt));
  });
  const leave = (node: number, step: LeaveStep) =>
    cluster.until(cluster.superNode.leave({ node, step, dryRun: false, acceptLoss: false }));
  const eventually = (holds: () => boolean) => expect(cluster.runtime.advanceUntil(holds, 300_000)).toBe(true);
  const changing = () => cluster.map.partitions.filter(({ sets }) => sets.length > 1);
  const uses = (node: number, partitions = cluster.map.partitions) =>
    partitions.some(({ sets }) => sets.some(({ nodes }) => nodes.includes(node)));
  await leave(1, LeaveStep.DRAIN);
  eventually(() => changing().length > 0);
  const rebalancings = changing();
  const lost = cluster.members.find(({ number }) => uses(number) && !uses(number, rebalancings)).number;
  cluster.crash(lost);
  eventually(() => cluster.map.nodes.some(({ state }) => state === NodeState.DOWN));
  await leave(lost, LeaveStep.REMOVE_DEAD);
  let mostChanging = 0;
  eventually(() => {
    mostChanging = Math.max(mostChanging, changing().length);
    return !uses(lost) && changing().length === 1;
  });
  expect([changing(), mostChanging]).toEqual([rebalancings, 2]);
  stalled.mockRestore();
  eventually(() => !uses(1));
  expect(cluster.fatal).toEqual([]);
});

test("the window of a rebuild shrinks when chunks become slow, and chunks that were already there do not widen it", () => {
  const window = new RebuildWindow();
  const sizeAfter = (tookMs: number, sizeBytes: number) => {
    for (let count = 0; count < 100; count++) window.record(tookMs, sizeBytes);
    return window.size;
  };
  expect([sizeAfter(1, 0), sizeAfter(100, MIB), sizeAfter(5_000, 0)]).toEqual([16, 64, 8]);
  expect([sizeAfter(10_000, 0), sizeAfter(5_000, MIB), sizeAfter(100, MIB)]).toEqual([1, 8, 64]);
});
