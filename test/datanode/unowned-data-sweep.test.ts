import { expect, test } from "bun:test";
import { FakeRuntime } from "../../src/adapters/runtime/fake-runtime.ts";
import { partitionOf } from "../../src/core/cluster/map/map.ts";
import { LEFT_PARTITION_MS } from "../../src/core/limits.ts";
import { LeaveStep } from "../../src/core/wire/generated/messages.ts";
import { Workers } from "../../src/core/workers/workers.ts";
import { UnownedDataSweep } from "../../src/datanode/migration/unowned-data-sweep.ts";
import { NODE_MAP } from "../adapters/conformance/node-writes.ts";
import { MemoryCluster } from "./memory-cluster.ts";

/** Adopts a map every 0.4 waiting periods, in which these files belong elsewhere. Returns in which step each was dropped. */
function droppedInSteps(full: boolean, steps: readonly (readonly string[])[]): Record<string, number> {
  const runtime = new FakeRuntime();
  const map = { ...NODE_MAP, nodes: [{ number: 1, full }] };
  const dropped: Record<string, number> = {};
  let step = 0;
  const isGone = (partition: number) => (steps[step] ?? steps.at(-1)).some((path) => partitionOf(map, path) === partition);
  const onFatal = (error: unknown): never => {
    throw error;
  };
  const sweep = new UnownedDataSweep({
    runtime,
    workers: new Workers({ runtime, hasClients: () => false, onFatal }),
    maps: { map, self: 1, numberOfPartition: (partition) => (isGone(partition) ? undefined : 1) },
    store: {
      pathsAfter: (after) => ["/a", "/b", "/c", "/stays"].filter((path) => path > after),
      chunksAfter: () => [],
      damage: () => [],
      register: () => ({}),
    },
    chunks: { drop: (_, write) => write() },
    replica: {
      readBetweenCommits: async (read) => read(),
      write: async (writes) => {
        for (const path of writes().dropped) dropped[path] ??= step;
      },
    },
  });
  for (; step < 10; step += 1) {
    if (step < steps.length) sweep.later();
    runtime.advance(0.4 * LEFT_PARTITION_MS);
  }
  return dropped;
}

const REBALANCING = [["/a"], ["/a", "/b"], ["/a", "/b"], ["/a", "/b", "/c"]];

test("a DataNode with room drops the data that has moved away when the rebalancing has ended", () => {
  expect(droppedInSteps(false, REBALANCING)).toEqual({ "/a": 5, "/b": 5, "/c": 5 });
});

test("a full DataNode drops data during the rebalancing, but keeps each partition for the whole waiting period", () => {
  expect(droppedInSteps(true, REBALANCING)).toEqual({ "/a": 2, "/b": 3, "/c": 5 });
});

test("the waiting period begins again for a partition that has come back and left again", () => {
  expect(droppedInSteps(true, [["/a", "/b"], [], ["/a"]])).toEqual({ "/a": 4 });
});

test("DataNodes report the partitions that have moved away until they drop them", async () => {
  const cluster = new MemoryCluster({ nodes: 4, n: 3, w: 2, r: 2 });
  const nodesAfter = async (waitMs: number) => {
    cluster.runtime.advance(waitMs);
    return (await cluster.until(cluster.superNode.status({ eventual: true }))).nodes;
  };
  const leftovers = (nodes) => nodes.map(({ leftoverPartitions }) => leftoverPartitions);
  const before = await nodesAfter(1.5 * LEFT_PARTITION_MS);
  expect(leftovers(before)).toEqual([0, 0, 0, 0]);
  await cluster.until(cluster.superNode.leave({ node: 4, step: LeaveStep.DRAIN, dryRun: false, acceptLoss: false }));
  expect(leftovers(await nodesAfter(0.5 * LEFT_PARTITION_MS))).toEqual([0, 0, 0, before[3].partitions]);
  expect(leftovers(await nodesAfter(LEFT_PARTITION_MS))).toEqual([0, 0, 0, 0]);
});
