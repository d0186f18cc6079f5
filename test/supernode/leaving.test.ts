/** DataNodes that leave: what the map says of them, which requests are refused, and which nodes are replaced. */

import { describe, expect, test } from "bun:test";
import { DOWN_AFTER_MS_MAX } from "../../src/core/cluster/health/phi-detector.ts";
import { standingOf } from "../../src/core/cluster/map/standing.ts";
import { partitionsOf } from "../../src/core/cluster/membership/leave.ts";
import { REPLACE_AFTER_MS } from "../../src/core/limits.ts";
import { LeaveStep, Standing } from "../../src/core/wire/generated/messages.ts";
import { SuperNodeFront } from "../../src/supernode/front.ts";
import { LONG } from "../support/long.ts";
import { heartbeat, joinRequest, refusal, ScriptedCluster } from "./scripted-cluster.ts";

const MOVED_MS = LONG ? 300_000 : 30_000;
const REPLACED_MS = LONG ? REPLACE_AFTER_MS : 30_000;
const SETTINGS = LONG ? {} : { replaceAfterMs: REPLACED_MS };

function leave(cluster: ScriptedCluster, node: number, step: LeaveStep, dryRun = false) {
  return cluster.until(cluster.superNode.leave({ node, step, dryRun, acceptLoss: false }));
}

function standing(cluster: ScriptedCluster, number: number): Standing | undefined {
  const node = cluster.superNode.map.nodes.find((member) => member.number === number);
  return node && standingOf(node);
}

function held(cluster: ScriptedCluster, number: number): number {
  return partitionsOf(cluster.superNode.map, number).length;
}

/** Four nodes that have their shares. */
async function four(quorum?: string, settings = {}): Promise<ScriptedCluster> {
  // If the SuperNode expects all four, no partitions have to move to the last one.
  const cluster = await ScriptedCluster.of(4, quorum, LONG ? settings : { ...settings, expect: 4 });
  cluster.runtime.advance(LONG ? MOVED_MS : 2_000);
  expect(held(cluster, 4)).toBeGreaterThan(600);
  return cluster;
}

describe("a drain", () => {
  test.if(LONG)(
    "empties the node, despite restarts of the SuperNode and of the node, which is then removed for good",
    async () => {
      const cluster = await four();
      const before = cluster.superNode.map.version;
      const plan = await leave(cluster, 2, LeaveStep.DRAIN, true);
      expect([plan.partitions, plan.remaining]).toEqual([held(cluster, 2), [1, 3, 4]]);
      expect(cluster.superNode.map.version).toBe(before);

      await leave(cluster, 2, LeaveStep.DRAIN);
      expect(await refusal(leave(cluster, 2, LeaveStep.REMOVE))).toContain("wait until it is drained");
      cluster.restart();
      await cluster.join(cluster.node(2));
      expect(standing(cluster, 2)).toBe(Standing.DRAINING);
      cluster.runtime.advance(MOVED_MS);
      expect(held(cluster, 2)).toBe(0);
      const status = await cluster.until(cluster.superNode.status({ eventual: true }));
      expect(status.nodes[1]).toMatchObject({ partitions: 0, files: 0, node: { standing: Standing.DRAINING } });

      // Only a report under the current map proves that the node holds no shards.
      const { generation: mapGeneration, version: mapVersion } = cluster.superNode.map;
      await cluster.superNode.heartbeat(heartbeat(2, { mapGeneration, mapVersion }));
      await leave(cluster, 2, LeaveStep.REMOVE);
      expect(cluster.superNode.map.nodes.map(({ number }) => number)).toEqual([1, 3, 4]);
      expect(await refusal(cluster.superNode.heartbeat(heartbeat(2)))).toContain("DISK_REFUSED");
      cluster.restart();
      for (const number of [2, 0])
        expect(await refusal(cluster.superNode.join({ ...joinRequest(cluster.node(2)), number }))).toContain("DISK_REFUSED");
      const wiped = cluster.addNode(cluster.node(2).grpc);
      await cluster.join(wiped);
      expect(wiped.number).toBe(5);
    },
  );

  test.if(LONG)("of two nodes at once is refused for the second one if fewer than n nodes would be left", async () => {
    const cluster = await four();
    const [first, second] = await Promise.all([
      cluster.superNode.leave({ node: 1, step: LeaveStep.DRAIN, dryRun: false, acceptLoss: false }).then(() => "done"),
      refusal(cluster.superNode.leave({ node: 3, step: LeaveStep.DRAIN, dryRun: false, acceptLoss: false })),
    ]);
    expect(first).toBe("done");
    expect(second).toBe(
      "CLUSTER_WAITING: without dn-3, only 2 DataNodes are left for 3 copies (dn-1 is being drained). Start another one first",
    );
    await cluster.join(cluster.addNode());
    await leave(cluster, 3, LeaveStep.DRAIN);
    cluster.runtime.advance(MOVED_MS);
    expect([held(cluster, 1), held(cluster, 3)]).toEqual([0, 0]);
  });

  test("returns the node's share when it is cancelled", async () => {
    const cluster = await four();
    const before = held(cluster, 2);
    await leave(cluster, 2, LeaveStep.DRAIN);
    cluster.runtime.advance(2_300);
    expect(cluster.superNode.map.partitions.some(({ sets }) => sets.length > 1)).toBe(true);
    await leave(cluster, 2, LeaveStep.CANCEL);
    cluster.runtime.advance(MOVED_MS);
    expect(held(cluster, 2)).toBe(before);
    expect(cluster.superNode.map.partitions.every(({ sets }) => sets.length === 1)).toBe(true);
  });
});

test("the log says who gave an operator's command", async () => {
  const cluster = await four();
  const served = new SuperNodeFront(cluster.runtime);
  served.serve(cluster.superNode);
  const operator = { address: "10.0.0.5:4242", node: 0 };
  await cluster.until(served.calls.leave({ node: 2, step: LeaveStep.DRAIN, dryRun: false, acceptLoss: false }, operator));
  expect(cluster.runtime.lines.at(-1)).toContain("done: qdfs drain dn-2 from=10.0.0.5:4242");
});

describe("a dead node", () => {
  test("is given up only when it is down, and stops being a member once others have its share", async () => {
    const cluster = await four();
    expect(await refusal(leave(cluster, 3, LeaveStep.REMOVE_DEAD))).toContain("dn-3 is up, not down");
    cluster.node(3).reach = "silent";
    cluster.runtime.advance(DOWN_AFTER_MS_MAX + 1_000);
    await leave(cluster, 3, LeaveStep.REMOVE_DEAD);
    expect(await refusal(cluster.superNode.heartbeat(heartbeat(3)))).toContain("was declared dead");
    expect(await refusal(cluster.superNode.join(joinRequest(cluster.node(3))))).toContain("was declared dead");
    expect(await refusal(leave(cluster, 3, LeaveStep.CANCEL))).toContain("which cannot be undone");
    cluster.runtime.advance(MOVED_MS);
    expect(cluster.superNode.map.nodes.map(({ number }) => number)).toEqual([1, 2, 4]);
    expect(cluster.superNode.map.gone).toEqual([{ number: 3, diskId: "disk3" }]);
    expect(held(cluster, 3)).toBe(0);
  });

  test("with w=1 is not given up unless the operator accepts that writes may be lost", async () => {
    const cluster = await four("n=3,w=1,r=3");
    cluster.node(3).reach = "silent";
    cluster.runtime.advance(DOWN_AFTER_MS_MAX + 1_000);
    const share = held(cluster, 3);
    expect((await leave(cluster, 3, LeaveStep.REMOVE_DEAD, true)).losing).toBe(share);
    expect(await refusal(leave(cluster, 3, LeaveStep.REMOVE_DEAD))).toContain(`Writes to ${share} of 1024 partitions`);
    const request = { node: 3, step: LeaveStep.REMOVE_DEAD, dryRun: false, acceptLoss: true };
    await cluster.until(cluster.superNode.leave(request));
    cluster.runtime.advance(MOVED_MS);
    expect(held(cluster, 3)).toBe(0);
  });
});

describe("a node that is down for long", () => {
  test("is replaced, and gets its share again when it returns", async () => {
    const cluster = await four(undefined, SETTINGS);
    const before = held(cluster, 4);
    cluster.node(4).reach = "silent";
    cluster.runtime.advance(REPLACED_MS - 5_000);
    expect(standing(cluster, 4)).toBe(Standing.MEMBER);
    cluster.runtime.advance(10_000 + MOVED_MS);
    expect([standing(cluster, 4), held(cluster, 4)]).toEqual([Standing.REPLACED, 0]);
    cluster.node(4).reach = "up";
    cluster.runtime.advance(MOVED_MS);
    expect([standing(cluster, 4), held(cluster, 4)]).toEqual([Standing.MEMBER, before]);
  });

  test("is not replaced if fewer than n others are up", async () => {
    const cluster = await ScriptedCluster.of(3, undefined, SETTINGS);
    cluster.node(3).reach = "silent";
    cluster.runtime.advance(REPLACED_MS + MOVED_MS);
    expect([standing(cluster, 3), held(cluster, 3)]).toEqual([Standing.MEMBER, 1024]);
  });
});

describe("of two DataNodes that have died together", () => {
  async function withTwoDown(hosts: readonly string[]): Promise<ScriptedCluster> {
    const cluster = new ScriptedCluster();
    for (const hostId of hosts) await cluster.join(cluster.addNode(), { hostId });
    cluster.runtime.advance(MOVED_MS);
    for (const number of [1, 2]) cluster.node(number).reach = "unreachable";
    cluster.runtime.advance(DOWN_AFTER_MS_MAX);
    return cluster;
  }

  test.if(LONG)("the first is removed without waiting for the second", async () => {
    const cluster = await withTwoDown(["a", "a", "b", "c", "d"]);
    await leave(cluster, 1, LeaveStep.REMOVE_DEAD);
    cluster.runtime.advance(REPLACE_AFTER_MS / 4);
    expect([standing(cluster, 1), standing(cluster, 2)]).toEqual([undefined, Standing.MEMBER]);
  });

  test.if(LONG)("the second is named if the removal of the first needs its copies", async () => {
    const cluster = await withTwoDown(["a", "b", "c", "d", "e"]);
    await leave(cluster, 1, LeaveStep.REMOVE_DEAD);
    cluster.runtime.advance(REPLACE_AFTER_MS / 4);
    const { rebalance } = await cluster.until(cluster.superNode.status({ eventual: true }));
    expect(rebalance?.waitsFor).toContainEqual(expect.stringMatching(/too few replicas are up without dn-2.*remove --dead/));
  });
});

test("a refused disk is still shown after a restart of the SuperNode, until its DataNode is up again", async () => {
  const cluster = await ScriptedCluster.of(3);
  const kinds = async () =>
    (await cluster.until(cluster.superNode.status({ eventual: true }))).raised.map(({ alarm }) => alarm.kind);
  cluster.node(2).reach = "unreachable";
  const alarms = [{ kind: "refused", count: 1, words: ["it is a copy"] }];
  await cluster.until(cluster.superNode.heartbeat(heartbeat(2, { alarms, leaving: true })));
  for (let restarts = 0; restarts < 2; restarts += 1) {
    cluster.restart();
    cluster.runtime.advance(DOWN_AFTER_MS_MAX);
    expect(await kinds()).toEqual(["down", "refused"]);
  }
  cluster.node(2).reach = "up";
  await cluster.join(cluster.node(2));
  expect(cluster.superNode.map.nodes.filter(({ refused }) => refused)).toEqual([]);
  expect(await kinds()).not.toContain("refused");
});

test("with W = N, a DataNode is replaced although another replica of its partitions is held back", async () => {
  const cluster = await four("n=3,w=3,r=1");
  for (let flaps = 0; flaps < 7; flaps++) {
    cluster.node(2).reach = "silent";
    cluster.runtime.advance(8_000);
    cluster.node(2).reach = "up";
    cluster.runtime.advance(600);
  }
  const shared = () => partitionsOf(cluster.superNode.map, 4).filter((one) => partitionsOf2.has(one)).length;
  const partitionsOf2 = new Set(partitionsOf(cluster.superNode.map, 2));
  const before = shared();
  await leave(cluster, 4, LeaveStep.DRAIN);
  cluster.runtime.advance(20_000);
  expect(cluster.superNode.map.nodes[1]?.held).toBe(true);
  expect(shared()).toBeLessThan(before);
});

test("a DataNode gets no share before its first heartbeat, because it may not know that it was admitted (P17)", async () => {
  const cluster = await ScriptedCluster.of(3);
  const node = cluster.addNode();
  for (let tries = 0; tries < 60; tries++) {
    await cluster.until(cluster.superNode.join(joinRequest(node))); // the answer is lost
    cluster.runtime.advance(500);
  }
  expect(held(cluster, 4)).toBe(0);
  await cluster.join(node);
  cluster.runtime.advanceUntil(() => held(cluster, 4) > 0, 30_000);
  expect(held(cluster, 4)).toBeGreaterThan(0);
});
