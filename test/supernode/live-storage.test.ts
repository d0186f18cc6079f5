/** The erasure code of a simulated cluster changes while it runs. There are no random faults. */

import { beforeAll, describe, expect, spyOn, test } from "bun:test";
import { warmUpChecksums } from "../../src/core/base/checksum.ts";
import { FREE_BYTES_MIN, LOW_SPACE_BYTES } from "../../src/core/limits.ts";
import { LeaveStep } from "../../src/core/wire/generated/messages.ts";
import { NodeMetrics } from "../../src/datanode/node-metrics.ts";
import { MemoryCluster } from "../datanode/memory-cluster.ts";
import { LONG } from "../support/long.ts";

beforeAll(() => warmUpChecksums(8));

const FOUR_TWO = { k: 4, m: 2, dropCopiesAfterMs: 0 };
const BYTES = Uint8Array.from({ length: 10 * 4096 }, (_, at) => (at * 7 + (at >> 8)) % 251);

async function clusterOf(nodes: number) {
  const cluster = new MemoryCluster({ n: 3, w: 2, r: 2, nodes });
  const client = await cluster.client();
  await cluster.until(client.put("/f", BYTES));
  return { cluster, client };
}

const leaving = (node: number, step: LeaveStep, acceptLoss = false) => ({ node, step, dryRun: false, acceptLoss });
const statusOf = (cluster: MemoryCluster) => cluster.until(cluster.superNode.status({ eventual: true }));

async function codedCluster(nodes: number) {
  const made = await clusterOf(nodes);
  await made.cluster.until(made.client.setStorage(FOUR_TWO));
  expect((await statusOf(made.cluster)).storage?.settled).toBe(false);
  made.cluster.runtime.advance(12_000);
  return made;
}

test("a code leaves what gateways count for quotas as it is: N times the size of all versions", async () => {
  const { cluster, client } = await codedCluster(6);
  expect((await statusOf(cluster)).storage?.settled).toBe(true);
  expect(await cluster.until(client.usage("/"))).toMatchObject({ sizeBytes: BYTES.length, storedBytes: 3 * BYTES.length });
});

describe("a DataNode with shards", () => {
  test.each([["with the code", false], ...(LONG ? [["after the cluster went back to copies", true]] : [])])(
    "is removed only when it has reported none, %s",
    async (_, toCopies) => {
      const { cluster, client } = await codedCluster(7);
      expect(cluster.member(7).store.shardUsage().shards).toBeGreaterThan(0);
      await cluster.until(client.leave(leaving(7, LeaveStep.DRAIN)));
      if (toCopies) await cluster.until(client.setStorage({ k: 0, m: 0 }));
      cluster.crash(7);
      cluster.runtime.advance(25_000);
      expect((await statusOf(cluster)).nodes[6]).toMatchObject({ partitions: 0, mayHoldShards: !toCopies });
      if (!toCopies)
        await expect(cluster.until(client.leave(leaving(7, LeaveStep.REMOVE)))).rejects.toThrow(
          /may still hold shards.* wiped or lost, run: qdfs remove --dead dn-7$/,
        );
      cluster.restart(7);
      cluster.runtime.advance(12_000);
      expect(cluster.member(7).store.shardUsage().shards).toBe(0);
      await cluster.until(client.leave(leaving(7, LeaveStep.REMOVE)));
      expect((await cluster.until(client.read("/f"))).bytes).toEqual(BYTES);
    },
  );

  test.each(["leave", "vacate"])("needs no consent to %s while the other DataNodes are still starting", async (call) => {
    const { cluster, client } = await codedCluster(6);
    for (const node of [1, 2, 3, 4]) cluster.crash(node);
    cluster.runtime.advance(8_000);
    cluster.restart(2);
    const request = { ...leaving(1, LeaveStep.REMOVE_DEAD), nodes: [1], cancel: false };
    const refusal = await cluster.until(cluster.superNode[call](request)).catch((error) => error);
    expect(refusal.message).toContain("it is not known yet");
    expect(refusal.message).not.toContain("--accept-loss");
    const waiting = client[call](request);
    cluster.runtime.advance(2_000);
    for (const node of [3, 4]) cluster.restart(node);
    expect(await cluster.until(waiting)).toMatchObject({ shardLoss: "" });
    expect((await cluster.until(client.read("/f"))).bytes).toEqual(BYTES);
  });

  test("is not given up before a SuperNode that has just started knows which other DataNodes are lost", async () => {
    const { cluster, client } = await codedCluster(6);
    cluster.crash(1);
    cluster.runtime.advance(8_000);
    cluster.crashSuperNode();
    for (const node of [2, 3]) cluster.crash(node);
    cluster.restartSuperNode();
    await expect(cluster.until(client.leave(leaving(1, LeaveStep.REMOVE_DEAD)))).rejects.toThrow(
      "erasure-coded files may be lost",
    );
  });

  test("is given up as dead only with consent if stripes would have fewer than k shards", async () => {
    const { cluster, client } = await codedCluster(6);
    expect((await statusOf(cluster)).storage).toMatchObject({
      settled: true,
      spares: [0, 0, 10],
      shardBytes: 1.5 * BYTES.length,
    });
    for (const node of [1, 2]) cluster.crash(node);
    cluster.runtime.advance(8_000);
    const dry = { ...leaving(1, LeaveStep.REMOVE_DEAD), dryRun: true };
    expect((await cluster.until(client.leave(dry))).shardLoss).toBe("");
    expect((await statusOf(cluster)).storage).toMatchObject({ settled: false, unreadable: 0, spares: [expect.any(Number)] });
    cluster.crash(3);
    cluster.runtime.advance(8_000);
    expect((await statusOf(cluster)).storage?.unreadable).toBeGreaterThan(0);
    await expect(cluster.until(client.leave(leaving(1, LeaveStep.REMOVE_DEAD)))).rejects.toThrow(
      "erasure-coded files may be lost",
    );
    const { events } = await cluster.superNode.events({ after: 0, limit: 100, sinceMs: 0 });
    expect(events.map(({ kind }) => kind)).toEqual(
      expect.arrayContaining(["storage-changing", "storage-changed", "stripes-unreadable"]),
    );
  });
});

describe("the code of a running cluster", () => {
  test("is set with its holders, which follow the nodes", async () => {
    const { cluster, client } = await clusterOf(7);
    const reply = await cluster.until(client.setStorage(FOUR_TWO));
    expect(reply).toMatchObject({ before: { k: 0, space: 3 }, after: { ...FOUR_TWO, space: 1.5, survivesDisks: 2 }, risk: "" });
    expect(new Set(cluster.map.storage?.holders)).toEqual(new Set([1, 2, 3, 4, 5, 6, 7]));
    cluster.runtime.advance(12_000);
    expect(cluster.members.reduce((sum, { store }) => sum + store.shardUsage().sizeBytes, 0)).toBe(1.5 * BYTES.length);
    await cluster.until(client.leave({ node: 7, step: LeaveStep.DRAIN, dryRun: false, acceptLoss: false }));
    expect(new Set(cluster.map.storage?.holders)).toEqual(new Set([1, 2, 3, 4, 5, 6]));
    expect((await cluster.until(client.read("/f"))).bytes).toEqual(BYTES);
    expect(cluster.fatal).toEqual([]);
  });

  test("does not go back to copies while a DataNode has no room for them", async () => {
    const { cluster, client } = await codedCluster(6);
    const free = spyOn(cluster.member(1).files, "freeBytes").mockReturnValue(LOW_SPACE_BYTES);
    cluster.runtime.advance(1_000);
    await expect(cluster.until(client.setStorage({ k: 0, m: 0 }))).rejects.toThrow("no room for copies: dn-1 needs");
    free.mockRestore();
    cluster.runtime.advance(1_000);
    expect((await cluster.until(client.setStorage({ k: 0, m: 0 }))).after.space).toBe(3);
  });

  test("does not become one that takes more space than the disks have, but may return to the code of the files", async () => {
    const { cluster, client } = await codedCluster(6);
    const set = (k: number) => cluster.until(client.setStorage({ k, m: 2 }));
    const spies = cluster.members.map(({ files }) => spyOn(files, "freeBytes"));
    const leaveFree = (bytes: number) => {
      for (const spy of spies) spy.mockReturnValue(FREE_BYTES_MIN + bytes);
      cluster.runtime.advance(1_000);
    };
    leaveFree(0);
    await expect(set(2)).rejects.toThrow("no room for 2+2: the files need at least 20.0 KiB more, and the disks can take 0 B");
    expect(cluster.map.storage?.k).toBe(4);
    expect((await set(4)).after.k).toBe(4);
    leaveFree(BYTES.length);
    expect((await set(2)).after.k).toBe(2);
    leaveFree(0);
    expect((await set(4)).after.k).toBe(4);
  });

  test("does not go back to copies that would exceed the capacity of a DataNode", async () => {
    const { cluster, client } = await codedCluster(6);
    const { report } = NodeMetrics.prototype;
    const atCapacity = spyOn(NodeMetrics.prototype, "report").mockImplementation(function (...args) {
      const found = report.apply(this, args);
      return { ...found, capacityBytes: found.usedBytes };
    });
    cluster.runtime.advance(1_000);
    const refusal = await cluster.until(client.setStorage({ k: 0, m: 0 })).catch((error) => error);
    atCapacity.mockRestore();
    expect(refusal.message).toMatch(/would hold .*, and its --capacity is/);
  });

  test("stays the same after a dry run, and without consent to a risk", async () => {
    const { cluster, client } = await clusterOf(3);
    expect((await cluster.until(client.setStorage({ k: 2, m: 1, dryRun: true }))).risk).toContain("copies survive 2");
    await expect(cluster.until(client.setStorage({ k: 2, m: 1 }))).rejects.toThrow("--accept-risk");
    expect(cluster.map.storage ?? null).toBeNull();
    await cluster.until(client.setStorage({ k: 2, m: 1, acceptRisk: true }));
    expect(cluster.map.storage).toMatchObject({ k: 2, m: 1, dropCopiesAfterMs: 3_600_000 });
    await cluster.until(client.setStorage({ k: 2, m: 1, dropCopiesAfterMs: 0 }));
    await cluster.until(client.setStorage({ k: 2, m: 1 }));
    expect(cluster.map.storage?.dropCopiesAfterMs).toBe(0);
    const all = client.setQuorum({ n: 3, w: 3, r: 1, name: "", dryRun: false });
    await expect(cluster.until(all)).rejects.toThrow("the erasure code does not fit");
  });
});
