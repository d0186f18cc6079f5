/** What reports say while a cluster changes, compared with what its disks hold. */
import { beforeAll, expect, spyOn, test } from "bun:test";
import { warmUpChecksums } from "../../src/core/base/checksum.ts";
import { sleep } from "../../src/core/base/concurrency/sleep.ts";
import { formatSize } from "../../src/core/base/units.ts";
import { diagnose } from "../../src/core/doctor/diagnose.ts";
import { formatRebalance, nodeColumns, nodeRow } from "../../src/core/views/cluster.ts";
import { LeaveStep } from "../../src/core/wire/generated/messages.ts";
import { MigrationThrottle } from "../../src/datanode/migration/migration-throttle.ts";
import { planOf } from "../../src/supernode/rebalancing/live-quorum.ts";
import { someBytes } from "../client/fakes.ts";
import { MemoryCluster } from "../datanode/memory-cluster.ts";
import { LONG } from "../support/long.ts";

beforeAll(() => warmUpChecksums(8));

const LARGE_BYTES = 4 * 4096;

async function clusterOf(nodes: number, files: number, changingMax = 64) {
  const cluster = new MemoryCluster({ n: 3, w: 2, r: 2, nodes, changingMax });
  const client = await cluster.client();
  for (let index = 0; index < files; index++) await cluster.until(client.put(`/f${index}`, someBytes(LARGE_BYTES, index)));
  const status = () => cluster.until(cluster.superNode.status({ eventual: true }));
  const leave = (node: number, step: LeaveStep, dryRun = false) =>
    cluster.until(client.leave({ node, step, dryRun, acceptLoss: false }));
  /** From now on, the DataNodes cannot fetch anything from each other. */
  const stopCopying = () => {
    for (const { store } of cluster.members) store.bytesMax = store.usage().bytes;
  };
  return { cluster, client, status, leave, stopCopying };
}

test("the estimate of a code counts old versions, and neither small files nor a chunk twice", async () => {
  const { cluster, client } = await clusterOf(3, 1);
  await cluster.until(client.put("/f0", someBytes(LARGE_BYTES, 7)));
  await cluster.until(client.put("/small", someBytes(100, 8)));
  await cluster.until(client.copy("/f0", "/copy"));
  cluster.runtime.advance(2_000);
  const plan = await cluster.until(client.setStorage({ k: 2, m: 1, dryRun: true }));
  expect(plan).toMatchObject({ chunkBytes: 2 * LARGE_BYTES, diskBytes: 6 * LARGE_BYTES });
});

test.if(LONG)("on the way back from a code, the copies of DataNodes that have finished are counted", async () => {
  const { cluster, client, status } = await clusterOf(3, 1);
  await cluster.until(client.setStorage({ k: 2, m: 1, dropCopiesAfterMs: 0, acceptRisk: true }));
  cluster.runtime.advance(12_000);
  expect((await status()).storage).toMatchObject({ settled: true, copyBytes: 0 });
  await cluster.until(client.setStorage({ k: 0, m: 0 }));
  let copyBytes = 0;
  for (let { storage } = await status(); storage; { storage } = await status()) {
    copyBytes = storage.copyBytes;
    cluster.runtime.advance(200);
  }
  expect(copyBytes).toBe(3 * LARGE_BYTES);
});

test("doctor does not count a replica that is still being filled as a missing copy", async () => {
  const { cluster, client, leave, stopCopying } = await clusterOf(4, 6);
  cluster.runtime.advance(2_000);
  stopCopying();
  await leave(4, LeaveStep.DRAIN);
  cluster.runtime.advance(4_000);
  const observations = await cluster.until(client.examine(100));
  expect(observations.map.partitions.some(({ sets }) => sets.length > 1)).toBe(true);
  expect(observations.files).toMatchObject({ checked: 6, thin: [] });
});

test("status and doctor say that copies are missing until those of a dead DataNode exist again", async () => {
  const { cluster, client, status, leave } = await clusterOf(4, 6);
  cluster.crash(4);
  cluster.runtime.advance(8_000);
  await leave(4, LeaveStep.REMOVE_DEAD);
  cluster.network.link("dn-1", "dn-2").cut = true; // so that the copying does not end
  cluster.runtime.advanceUntil(() => cluster.map.nodes.length === 3, 5_000);
  const { state, nodes } = await status();
  expect([state, nodes.length]).toEqual(["degraded", 3]);
  expect(diagnose(await cluster.until(client.examine(0))).map(({ kind }) => kind)).toContain("copies-to-come");
});

test.if(LONG)("the time before a drain does not slow down the rate from which its end is estimated", async () => {
  const { cluster, leave } = await clusterOf(4, 0, 2);
  cluster.runtime.advance(15_000);
  await leave(4, LeaveStep.DRAIN);
  cluster.runtime.advance(2_500);
  const { expectedMs } = await leave(4, LeaveStep.DRAIN, true);
  const askedMs = cluster.runtime.clock.monotonicMs();
  cluster.runtime.advanceUntil(() => cluster.map.partitions.every(({ sets }) => !sets[0].nodes.includes(4)), 60_000);
  expect(expectedMs / (cluster.runtime.clock.monotonicMs() - askedMs)).toBeWithin(0.5, 2);
});

test("status counts the files and bytes of a migration of small files, and estimates its end", async () => {
  const { cluster, client, status, leave } = await clusterOf(4, 0, 2);
  await cluster.until(Promise.all(Array.from({ length: 60 }, (_, index) => client.put(`/s${index}`, someBytes(10, index)))));
  cluster.runtime.advance(5_000);
  const held = cluster.members[3].store.usage().files;
  await leave(4, LeaveStep.DRAIN);
  const seen = [];
  for (let { rebalance } = await status(); rebalance !== null; { rebalance } = await status()) {
    seen.push({ ...rebalance, atMs: cluster.runtime.clock.monotonicMs() });
    cluster.runtime.advance(400);
  }
  for (const { files, filesLeft, sizeBytes } of seen) {
    expect(files + filesLeft).toBe(held);
    expect(sizeBytes).toBeGreaterThanOrEqual(10 * files);
  }
  const halfway = seen.find(({ filesLeft }) => filesLeft < held / 2);
  expect(halfway.remainingMs / (cluster.runtime.clock.monotonicMs() - halfway.atMs)).toBeWithin(0.5, 2);
  expect(formatRebalance(halfway)[1]).toMatch(/^ {2}\d\d % complete, \d+ files left, about .* to go$/);
});

test.if(LONG)("a slow migration of a few chunks begins without a burst, and its end is estimated", async () => {
  // The estimate assumes that chunks spread evenly. The default seed happens to put all of them into the first moves.
  const cluster = new MemoryCluster({ n: 1, w: 1, r: 1, nodes: 2, changingMax: 16 }, 2);
  const { clock, timers } = cluster.runtime;
  const client = await cluster.client();
  await cluster.until(client.put("/large", someBytes(24 * 4096, 1)));
  // The throttle of a DataNode whose limit is one chunk in two seconds.
  const atOnce = spyOn(MigrationThrottle.prototype, "chunksAtOnce").mockReturnValue(1);
  const bytes = spyOn(MigrationThrottle.prototype, "bytes").mockImplementation((count) => sleep(timers, (2_000 * count) / 4096));
  const seen = [];
  try {
    await cluster.until(client.leave({ node: 2, step: LeaveStep.DRAIN, dryRun: false, acceptLoss: false }));
    const beganMs = clock.monotonicMs();
    const status = () => cluster.until(cluster.superNode.status({ eventual: true }));
    for (let { rebalance } = await status(); rebalance !== null; { rebalance } = await status()) {
      expect(rebalance.sizeBytes / 4096).toBeLessThanOrEqual(1 + (clock.monotonicMs() - beganMs) / 2_000);
      seen.push({ ...rebalance, atMs: clock.monotonicMs() });
      cluster.runtime.advance(1_000);
    }
  } finally {
    for (const spy of [atOnce, bytes]) spy.mockRestore();
  }
  const estimates = seen.filter(({ remainingMs, atMs }) => remainingMs > 0 && clock.monotonicMs() - atMs > 8_000);
  expect(estimates.length).toBeGreaterThan(5);
  for (const { remainingMs, atMs } of estimates) expect(remainingMs / (clock.monotonicMs() - atMs)).toBeWithin(1 / 3, 3);
});

test("a DataNode counts as busy with clients while they read from it, but not while other DataNodes copy from it", async () => {
  const { cluster, client, leave } = await clusterOf(4, 0);
  const busy = async () => (await cluster.superNode.getMap()).loads.some(({ servesClients }) => servesClients);
  await cluster.until(Promise.all(Array.from({ length: 400 }, (_, index) => client.put(`/s${index}`, someBytes(10, index)))));
  await cluster.until(Promise.all(Array.from({ length: 400 }, (_, index) => client.read(`/s${index}`))));
  cluster.runtime.advance(1_200);
  expect(await busy()).toBe(true);
  cluster.runtime.advance(4_000);
  await leave(4, LeaveStep.DRAIN);
  for (let looks = 0; looks < 6; looks += 1) {
    cluster.runtime.advance(500);
    expect(await busy()).toBe(false);
  }
  // The files were indeed copied meanwhile.
  expect(cluster.map.partitions.filter(({ sets }) => sets[0].nodes.includes(4))).toEqual([]);
});

test.if(LONG)("the progress of a migration does not go back when another DataNode takes over the copying", async () => {
  const { cluster, client, status, leave } = await clusterOf(4, 16);
  await cluster.until(Promise.all(Array.from({ length: 40 }, (_, index) => client.put(`/s${index}`, someBytes(10, index)))));
  // There is room for the small files, but not for the chunks, so the moves stay unfinished.
  for (const { store } of cluster.members) store.bytesMax = store.usage().bytes + 2_000;
  await leave(4, LeaveStep.DRAIN);
  cluster.runtime.advance(3_500);
  const { rebalance: before } = await status();
  cluster.crash(1);
  cluster.runtime.advance(4_000);
  const { rebalance: after } = await status();
  expect(before.sizeBytes).toBeGreaterThan(0);
  expect(after.sizeBytes).toBeGreaterThanOrEqual(before.sizeBytes);
  expect(after.files).toBeGreaterThanOrEqual(before.files);
});

test("the table of DataNodes and the plan of a drain count a large file where its chunks are", async () => {
  const { cluster, client, status, leave } = await clusterOf(5, 0);
  await cluster.until(client.put("/large", someBytes(100 * 4096, 1)));
  cluster.runtime.advance(2_000);
  const held = cluster.members.map(({ store }) => store.usage().bytes);
  const rows = (await status()).nodes.map(nodeRow);
  const { cell } = nodeColumns(rows).find(({ title }) => title === "bytes");
  expect(rows.map(cell)).toEqual(held.map((bytes) => formatSize(bytes)));
  for (const [index, bytes] of held.entries())
    expect((await leave(index + 1, LeaveStep.DRAIN, true)).sizeBytes / bytes).toBeWithin(0.75, 1.25);
});

test("the plan of a lower N counts the reading of all data, and that of a larger R does not", async () => {
  const cluster = new MemoryCluster({ n: 2, w: 2, r: 1, nodes: 2 });
  await cluster.client();
  const { map } = cluster;
  const plan = (change) => planOf({ ...map, policy: { ...map.policy, ...change } }, new Map([[0, { files: 3 }]]), 2 ** 34);
  const [fewer, larger] = [plan({ n: 1, w: 1 }), plan({ r: 2 })];
  expect([fewer.files, fewer.sizeBytes, larger.files]).toEqual([3, 0, 0]);
  expect(fewer.aboutMs).toBeGreaterThan(3_600_000); // for 1 TiB
  expect(larger.aboutMs).toBeLessThan(10_000);
});

const quorum = (w: number, r: number, dryRun = false) => ({ n: 3, w, r, name: "custom", dryRun });

test.if(LONG)(
  "a quorum change that replaces a stalled one counts each partition once, and does not inherit its speed",
  async () => {
    const { cluster, client, status } = await clusterOf(3, 0, 8);
    const fresh = await cluster.until(client.setQuorum(quorum(1, 3, true)));
    await cluster.until(client.setQuorum(quorum(3, 1)));
    cluster.runtime.advanceUntil(() => cluster.map.partitions.some(({ sets }) => sets[0].w === 3), 10_000);
    cluster.crash(3);
    cluster.runtime.advance(20_000);
    expect((await cluster.until(client.setQuorum(quorum(1, 3)))).aboutMs).toBe(fresh.aboutMs);
    cluster.restart(3);
    const totals = new Set<number>();
    for (let { rebalance } = await status(); rebalance !== null; { rebalance } = await status()) {
      totals.add(rebalance.moving + rebalance.waiting + rebalance.moved);
      cluster.runtime.advance(200);
    }
    expect([...totals]).toEqual([64]);
  },
);

test("the plan of a quorum change includes the partitions that are changing already", async () => {
  const { cluster, client } = await clusterOf(3, 0);
  await cluster.until(client.setQuorum(quorum(3, 1)));
  cluster.runtime.advanceUntil(() => cluster.map.partitions.every(({ sets }) => sets.length === 2), 10_000);
  expect((await cluster.until(client.setQuorum(quorum(3, 1)))).partitions).toBe(64);
});
