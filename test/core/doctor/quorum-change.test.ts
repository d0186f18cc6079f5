/** While a change of the quorum is unfinished, verdicts, plans and advice start from the quorum that is in force. */
import { expect, test } from "bun:test";
import { conversionWaitsOf } from "../../../src/cli/administration/plan-waits.ts";
import { quorumsOf } from "../../../src/cli/flags/request-quorum.ts";
import { planRecovery } from "../../../src/client/admin/recover.ts";
import { begun } from "../../../src/core/cluster/map/rebalance-plan.ts";
import { currentQuorum, formerQuorum, quorumShares } from "../../../src/core/cluster/quorum/quorum-in-force.ts";
import { diagnose } from "../../../src/core/doctor/diagnose.ts";
import { obstaclesOf } from "../../../src/core/register/move-obstacles.ts";
import { formatQuorumMeaning } from "../../../src/core/views/cluster.ts";
import { statusOf } from "../../../src/frontends/console/cluster/status.ts";
import { FileOperations } from "../../../src/frontends/files-service/operations.ts";
import { gauges } from "../../../src/supernode/metrics.ts";
import { mapOf, observationsOf, single, type World } from "./fakes.ts";

const NODES = [1, 2, 3];
const MAJORITY = single(NODES, 2, 2);
const BEGUN = begun(MAJORITY, { nodes: NODES, w: 3, r: 1 });
const READ_OPTIMIZED = { nodes: 3, w: 3, r: 1 };
const UNDO = "qdfs quorum set n=3,w=2,r=2";

function observed(world: World) {
  const map = mapOf(world);
  const rebalance = { moving: 0, waiting: 1, moved: 0, files: 0, chunks: 0, sizeBytes: 0, waitsFor: [...obstaclesOf(map)] };
  return observationsOf({ ...world, status: { quorums: quorumShares(map), rebalance } });
}

function adviceOf(world: World): string {
  return diagnose(observed(world))
    .flatMap(({ fix }) => fix)
    .join("\n");
}

test.each([
  ["has not begun", MAJORITY],
  ["has begun", BEGUN],
])("a change that %s, and waits for a dead DataNode, is named and can be taken back without a recovery", (_, partition) => {
  const world = { ...READ_OPTIMIZED, dead: [3], partitions: [partition] };
  const observations = observed(world);
  expect(diagnose(observations).find(({ kind }) => kind === "quorum-waits")).toMatchObject({
    what: "the change of the quorum to n=3,w=3,r=1 waits, so n=3,w=2,r=2 still applies",
    examples: [expect.stringContaining("without dn-3")],
  });
  expect(adviceOf(world)).toContain(UNDO);
  expect(adviceOf(world)).not.toContain("--accept-loss");
  expect(() => planRecovery(observations)).toThrow(UNDO);
  expect(formatQuorumMeaning(observations.status)).toMatch(/a write needs 2 and a read 2 .*changing to n=3,w=3,r=1$/);
  expect(statusOf(observations)).toMatchObject({ quorum: { w: 2, r: 2 }, nextQuorum: { w: 3, r: 1 } });
});

test("once w=3 is in force, a recovery is the way on without a spare disk", () => {
  const advice = adviceOf({ ...READ_OPTIMIZED, dead: [3] });
  expect([advice.includes("qdfs recover --accept-loss"), advice.includes(UNDO)]).toEqual([true, false]);
});

test("the quorum in force is blamed for an exposure, and not the one that is to end it", () => {
  const findings = diagnose(observed({ nodes: 3, partitions: [single(NODES, 3, 1)] }));
  expect(findings.find(({ kind }) => kind === "exposed")?.what).toContain("this quorum (n=3, w=3, r=1) does not tolerate");
});

test("a plan names what it would wait for, and nothing if it can finish", () => {
  const waits = (world: World) => obstaclesOf(mapOf({ nodes: 3, partitions: [MAJORITY], ...world }));
  expect(waits(READ_OPTIMIZED)).toEqual([]);
  expect(waits({ ...READ_OPTIMIZED, dead: [2, 3] })).toEqual([expect.stringContaining("without dn-2 and dn-3")]);
  expect(waits({ nodes: 4, n: 4, w: 3, full: [4] })).toEqual(["dn-4 has no room"]);
  // Taking a change back needs no DataNode.
  expect(waits({ dead: [3], partitions: [BEGUN] })).toEqual([]);
});

test("the replacement of a dead replica is no change of the quorum, but a higher N is", () => {
  const rebuilding = mapOf({ partitions: [begun(MAJORITY, { nodes: [1, 2, 4], w: 2, r: 2 }, new Set([3]))] });
  expect(formerQuorum(rebuilding)).toBeUndefined();
  expect(currentQuorum(mapOf({ n: 4, w: 3, partitions: [MAJORITY] }))).toMatchObject({ n: 3, w: 2, r: 2 });
});

function clientOf(world: World) {
  const { map, status } = observed(world);
  const client = { map, refreshMap: async () => map, status: async () => status, observed: () => client };
  return client;
}

test("the metrics, the gRPC service and --quorum have the quorum in force while a change waits", async () => {
  const client = clientOf({ ...READ_OPTIMIZED, dead: [3], partitions: [BEGUN] });
  const metrics = gauges(await client.status(), client.map, 0);
  expect(metrics.match(/^qdfs_quorum_[nwr] .*/gm)).toEqual(["qdfs_quorum_n 3", "qdfs_quorum_w 2", "qdfs_quorum_r 2"]);
  const { cluster } = await new FileOperations(client, "/", "").list({ describeCluster: true });
  expect(cluster).toMatchObject({ n: 3, w: 2, r: 2 });
  expect(await quorumsOf(client)).toMatchObject({ n: 3, w: 2, r: 2 });
});

test("the plan of another erasure code names a dead DataNode, unless nothing is to be converted", async () => {
  const plan = { before: { k: 0, m: 0 }, after: { k: 4, m: 2 }, sizeBytes: 1_000 };
  const degraded = clientOf({ nodes: 6, dead: [5] });
  expect(await conversionWaitsOf(degraded, plan)).toEqual([expect.stringContaining("converted without dn-5")]);
  expect(await conversionWaitsOf(degraded, { ...plan, sizeBytes: 0 })).toEqual([]);
  expect(await conversionWaitsOf(degraded, { ...plan, before: plan.after })).toEqual([]);
  expect(await conversionWaitsOf(clientOf({ nodes: 6 }), plan)).toEqual([]);
});
