/** The leader's replacements and moves leave room for clients, and do not double the copies of an absent machine. */
import { expect, test } from "bun:test";
import { checkRoom, checkRoomForStorage, describeNeededDisks } from "../../src/cli/administration/room-check.ts";
import { withHolders } from "../../src/core/cluster/capacity/holders.ts";
import { purgingByMoves, shortagesOf, withSuccessors } from "../../src/core/cluster/capacity/room.ts";
import { begun, movesOf, redirectsOf } from "../../src/core/cluster/map/rebalance-plan.ts";
import { partitionsOf, withStanding } from "../../src/core/cluster/membership/leave.ts";
import { FREE_BYTES_MIN, MIB } from "../../src/core/limits.ts";
import { LeaveStep, Standing } from "../../src/core/wire/generated/messages.ts";
import { gauges } from "../../src/supernode/metrics.ts";
import { planMoves } from "../../src/supernode/rebalancing/room-plan.ts";
import { LONG } from "../support/long.ts";
import { ScriptedCluster } from "./scripted-cluster.ts";

const PARTITION_BYTES = 1024 * MIB;

/** Machines with two disks each. `sizes` says how many partitions fit on each disk; at first, `share` of that is used. */
async function machines(count: number, share: number, quorum?: string) {
  const cluster = new ScriptedCluster(quorum, { expect: 2 * count, replaceAfterMs: 10_000 });
  const sizes = new Map<number, number>();
  const held = (node: number) => partitionsOf(cluster.superNode.map, node).length;
  const add = async (hostId: string) => {
    const node = cluster.addNode();
    await cluster.join(node, { hostId });
    sizes.set(node.number, (3 * 1024) / (2 * count) / share);
    node.report = () => {
      const usedBytes =
        PARTITION_BYTES * cluster.superNode.map.partitions.filter(({ sets }) => sets[0].nodes.includes(node.number)).length;
      return { usedBytes, freeBytes: FREE_BYTES_MIN + sizes.get(node.number) * PARTITION_BYTES - usedBytes };
    };
  };
  for (let disk = 0; disk < 2 * count; disk++) await add(`machine${1 + (disk >> 1)}`);
  cluster.runtime.advance(2_000);
  const settle = () => cluster.runtime.advance(30_000);
  const status = () => cluster.until(cluster.superNode.status({ eventual: true }));
  return {
    ...{ cluster, sizes, held, add, settle, status },
    used: (node: number) => held(node) / sizes.get(node),
    waits: async () =>
      (await status()).raised.flatMap(({ node, alarm }) => (/-waits$/.test(alarm.kind) ? `${node} ${alarm.kind}` : [])),
    leave: (node: number, step: LeaveStep) =>
      cluster.until(cluster.superNode.leave({ node, step, dryRun: false, acceptLoss: true })),
    fail: (...nodes: number[]) => {
      for (const node of nodes) cluster.node(node).reach = "unreachable";
      settle();
    },
  };
}

test("the copies of one machine of three are doubled on the others only when an operator drains it", async () => {
  const { cluster, fail, held, leave, settle, status, waits } = await machines(3, 0.2);
  const before = cluster.superNode.map.partitions;
  fail(5, 6);
  expect(cluster.superNode.map.partitions).toEqual(before);
  expect(await waits()).toEqual(["5 replacement-waits", "6 replacement-waits"]);
  expect(gauges(await status(), cluster.superNode.map, 0)).toContain('qdfs_repair_waiting_nodes{reason="placement"} 2');
  for (const node of [5, 6]) await leave(node, LeaveStep.DRAIN);
  settle();
  expect([held(5), held(6), await waits()]).toEqual([0, 0, []]);
});

test("one machine of four is replaced on the others, and a disk without room is passed over", async () => {
  const { fail, held, sizes, used } = await machines(4, 0.4);
  sizes.set(1, held(1) / 0.85);
  fail(7, 8);
  expect([held(7), held(8)]).toEqual([0, 0]);
  expect(used(1)).toBeWithin(0.88, 0.9);
  expect([1, 3, 5].map((node) => held(node) + held(node + 1))).toEqual([1024, 1024, 1024]);
});

test.if(LONG)("a dead disk fills its sibling only to 90 %, and a new disk ends the wait", async () => {
  const { add, fail, held, leave, settle, status, used, waits } = await machines(3, 0.7);
  fail(5);
  expect(used(6)).toBeWithin(0.89, 0.9);
  expect(await waits()).toEqual(["6 repair-waits"]);
  expect((await status()).rebalance).toMatchObject({ moving: 0, waitsFor: ["dn-6 has no room"] });
  await add("machine3");
  await leave(5, LeaveStep.REMOVE_DEAD);
  settle();
  expect([held(6) + held(7), (await status()).rebalance, await waits()]).toEqual([1024, null, []]);
});

test.if(LONG)("the copies that wait for a sibling do not go to other machines when the sibling stops, too", async () => {
  const { fail, held } = await machines(3, 0.7);
  fail(5);
  fail(6);
  expect([held(1) + held(2), held(3) + held(4)]).toEqual([1024, 1024]);
});

test("a move whose DataNode has run out of space goes to a disk that was added meanwhile", async () => {
  const { add, cluster, leave } = await machines(3, 0.2);
  await leave(5, LeaveStep.DRAIN);
  const partitions = [...cluster.superNode.map.partitions];
  for (const { partition, to } of movesOf(cluster.superNode.map)) partitions[partition] = begun(partitions[partition], to);
  expect(redirectsOf({ ...cluster.superNode.map, partitions }, new Set([6]))).toEqual([]);
  await add("machine3");
  const map = { ...cluster.superNode.map, partitions };
  expect(redirectsOf(map)).toEqual([]);
  expect(new Set(redirectsOf(map, new Set([6])).map(({ next }) => next.sets[1].nodes.includes(7)))).toEqual(new Set([true]));
});

const draining = (map, ...nodes: number[]) => nodes.reduce((next, node) => withStanding(next, node, Standing.DRAINING), map);

test.each([...(LONG ? [[0.6, true]] : []), [0.7, false]])(
  "with four machines at %p of their space, the check for room predicts whether one can leave",
  async (share, fits) => {
    const { cluster, held, leave, settle, status } = await machines(4, share);
    const warnings: string[] = [];
    const output = { warning: (text: string) => void warnings.push(text) };
    const check = (onlyWarn = false) =>
      checkRoom({ status, map: cluster.superNode.map }, output, (map) => draining(map, 7, 8), { onlyWarn }).catch(
        ({ code }) => code,
      );
    expect([await check(), await check(true)]).toEqual([fits ? undefined : "STORAGE_FULL", undefined]);
    for (const node of [7, 8]) await leave(node, LeaveStep.DRAIN);
    settle();
    expect(held(7) + held(8) === 0).toBe(fits);
    expect(await check()).toBeUndefined(); // repeating the command only waits for the drain
    expect(warnings).toHaveLength(fits ? 0 : 2);
  },
);

test("the check for room warns of automatic purging only where that is on", async () => {
  const { cluster, status } = await machines(4, 0.7);
  for (const autoPurge of [true, false]) {
    const map = { ...cluster.superNode.map, policy: { ...cluster.superNode.map.policy, autoPurge } };
    const warnings: string[] = [];
    const output = { warning: (text: string) => void warnings.push(text) };
    await checkRoom({ status, map }, output, (before) => draining(before, 7, 8), { onlyWarn: true });
    expect(warnings.map((text) => text.includes("--auto-purge off"))).toEqual([autoPurge]);
  }
});

test("the check for room counts more copies, shards, and DataNodes that share a file system", async () => {
  const { cluster, status } = await machines(3, 0.7);
  const [{ map }, { nodes }] = [cluster.superNode, await status()];
  const short = (from, to, reports) => shortagesOf(from, to, reports).map(({ node }) => node);
  const withCopies = (n: number) => ({ ...map, policy: { ...map.policy, n } });
  expect([2, 3, 5].map((n) => short(map, withCopies(n), nodes).length)).toEqual([0, 0, 6]);
  const sized = (partitions: number) =>
    nodes.map((node) => ({ ...node, freeBytes: 200 * PARTITION_BYTES, capacityBytes: partitions * PARTITION_BYTES }));
  expect([750, 1300].map((size) => short(map, draining(map, 5), sized(size)))).toEqual([[6], []]);
  const apart = sized(1300).map((one) => ({ ...one, fileSystem: { device: `${one.node.number}`, usedBytes: one.usedBytes } }));
  expect(short(map, draining(map, 5), apart)).toEqual([6]);
  const coded = withHolders({ ...map, storage: { k: 2, m: 1, holders: [] } });
  const onlyShards = nodes.map((node) => ({ ...node, shardBytes: node.usedBytes }));
  expect(short(coded, draining(coded, 5), onlyShards)).toEqual([6]);
});

test("data that a cancelled drain has not deleted yet needs no room when it moves back", async () => {
  const { cluster, leave, settle, status } = await machines(4, 0.5);
  const before = (await status()).nodes;
  await leave(8, LeaveStep.DRAIN);
  settle();
  const map = withStanding(cluster.superNode.map, 8, Standing.MEMBER);
  expect(shortagesOf(map, map, (await status()).nodes.with(7, before[7]))).toEqual([]);
});

test("a machine can be retired before the others have deleted the data that has moved to its successor", async () => {
  const { cluster, add, held, settle, status } = await machines(3, 0.75);
  for (const node of cluster.nodes) {
    const [usage, heldBefore] = [node.report(), held(node.number)];
    node.report = () => ({ ...usage, leftoverPartitions: heldBefore - held(node.number) });
  }
  for (let disk = 0; disk < 2; disk++) await add("machine4");
  settle();
  const [{ map }, { nodes }] = [cluster.superNode, await status()];
  expect(shortagesOf(map, draining(map, 5, 6), nodes)).toEqual([]);
  expect(shortagesOf(map, draining(map, 1, 5, 6), nodes).map(({ node }) => node)).toEqual([2]);
});

test("a change that fits says beforehand if it will purge, and a replacement says how large its disk must be", async () => {
  const { cluster, held, status } = await machines(3, 0.5);
  const reported = await status();
  const map = { ...cluster.superNode.map, policy: { ...cluster.superNode.map.policy, autoPurge: true } };
  /** With a copy on each of the six disks, this share of their space is in use. */
  const clientAt = (share: number) => {
    const freeBytes = (usedBytes: number) => FREE_BYTES_MIN + (1024 * PARTITION_BYTES) / share - usedBytes;
    const nodes = reported.nodes.map((node) => ({ ...node, freeBytes: freeBytes(node.usedBytes) }));
    const setStorage = async (after) => ({ after, chunkBytes: 1024 * PARTITION_BYTES });
    return { map, status: async () => ({ ...reported, nodes }), setStorage };
  };
  const purging = async (check, share: number, change) => {
    const named: string[] = [];
    await check(clientAt(share), { warning: (_, { willPurge }) => named.push(...willPurge) }, change, { onlyWarn: false });
    return named.length;
  };
  const sixCopies = () => ({ ...map, policy: { ...map.policy, n: 6 } });
  expect([await purging(checkRoom, 0.85, sixCopies), await purging(checkRoom, 0.88, sixCopies)]).toEqual([0, 6]);
  const coding = (share: number, dropCopiesAfterMs: number) =>
    purging(checkRoomForStorage, share, { k: 4, m: 2, dropCopiesAfterMs });
  expect([await coding(1, 1), await coding(1.4, 1), await coding(1.4, 0)]).toEqual([0, 6, 0]);
  const [needed] = await describeNeededDisks(clientAt(0.5), [5]);
  expect(held(5) / Number(/at least ([\d.]+) GiB/.exec(needed)[1])).toBeCloseTo(7 / 8, 2);
});

test("a replacement keeps its copies off a disk that would purge, and warns of the shards that it cannot keep off", async () => {
  const { cluster, status } = await machines(3, 0.8);
  const map = { ...cluster.superNode.map, policy: { ...cluster.superNode.map.policy, autoPurge: true } };
  const replaced = withSuccessors(map, [5]);
  const takers = (always: number[], forTrash: number[]) => {
    const moves = planMoves(replaced, { always, forTrash }, () => false);
    return [6, 7].filter((node) => moves.some(({ partition, to }) => lost.includes(partition) && to.nodes.includes(node)));
  };
  const lost = partitionsOf(map, 5);
  expect([takers([], []), takers([], [6]), takers([7], [6, 7])]).toEqual([[6, 7], [7], [6]]);
  const { nodes } = await status();
  expect(purgingByMoves(map, replaced, nodes)).toEqual([]);
  const coded = withHolders({ ...map, storage: { k: 2, m: 1, holders: [] } });
  const onlyShards = nodes.map((node) => ({ ...node, shardBytes: node.usedBytes }));
  expect(purgingByMoves(coded, withSuccessors(coded, [5]), onlyShards).map(({ node }) => node)).toEqual([6]);
});
