/** A read that waits for its prefetch must look to the protocol like a read that the network has delayed. */
import { expect, test } from "bun:test";
import { partitionOf } from "../../src/core/cluster/map/map.ts";
import { Want } from "../../src/core/wire/generated/messages.ts";
import { signed } from "../../src/verify/sim/signed-maps.ts";
import { ANYONE } from "../client/fakes.ts";
import { MemoryCluster } from "./memory-cluster.ts";

const READS = 20;

/** Sends reads to a DataNode with a cold disk. `late` collects the outcomes of those that have to wait. */
function startReads() {
  const cluster = new MemoryCluster();
  const { node } = cluster.member(1);
  cluster.disk(1).prefetchMsMax = 10_000;
  const configuration = cluster.map.partitions[partitionOf(cluster.map, "/f")]?.number ?? 0;
  const read = { path: "/f", want: Want.HEAD, version: 0 };
  const late: string[] = [];
  for (let id = 1; id <= READS; id++)
    node.request({ id, configuration, read }, ({ failure }) => late.push(failure?.code ?? "answered"), ANYONE);
  const waitingCount = READS - late.splice(0).length;
  expect(waitingCount).toBeWithin(1, READS);
  return { cluster, node, late, waitingCount };
}

test("a read is checked against the map that is in force after its prefetch (P5)", async () => {
  const { cluster, node, late, waitingCount } = startReads();
  const { map } = cluster;
  const partitions = map.partitions.map((configuration) => ({ ...configuration, number: configuration.number + 1 }));
  await cluster.until(node.adopt(signed({ ...map, version: map.version + 1, partitions })));
  cluster.runtime.advance(10_000);
  expect(late).toEqual(Array(waitingCount).fill("CONFIGURATION_STALE"));
});

test("a DataNode that stops answers its waiting reads first, and only once", async () => {
  const { cluster, node, late, waitingCount } = startReads();
  await cluster.until(node.stop());
  expect(late).toEqual(Array(waitingCount).fill("answered"));
  cluster.runtime.advance(10_000);
  expect(late).toHaveLength(waitingCount);
});
