/**
 * The quorum of a simulated cluster changes while it runs: what is stored, refused, replaced and taken back. There are no random
 * faults.
 */
import { describe, expect, test } from "bun:test";
import { codeOf, messageOf } from "../../src/core/base/errors.ts";
import { partitionOf } from "../../src/core/cluster/map/map.ts";
import { MemoryCluster } from "../datanode/memory-cluster.ts";
import { LONG } from "../support/long.ts";

const to = (w: number, r: number, n = 3) => ({ n, w, r, name: "custom", dryRun: false });

function settledAt(cluster: MemoryCluster, w: number, r: number): boolean {
  return cluster.map.partitions.every(({ sets }) => sets.length === 1 && sets[0]?.w === w && sets[0].r === r);
}

describe("the quorum of a running cluster", () => {
  test("changes, and a client with the old map can still read and write, eventual reads included", async () => {
    const cluster = new MemoryCluster();
    const client = await cluster.client();
    await cluster.until(client.put("/f", Buffer.from("one")));
    const reply = await cluster.until(cluster.superNode.setQuorum(to(3, 1)));
    expect(reply).toMatchObject({ before: { w: 2, r: 2 }, after: { w: 3, r: 1 }, partitions: 64, placements: 0 });
    cluster.runtime.advance(20_000);
    expect(settledAt(cluster, 3, 1)).toBe(true);
    expect(cluster.map.policy.sinceMs).toBeGreaterThan(0);
    const eventual = await cluster.until(client.read("/f", { consistency: "eventual" }));
    expect(Buffer.from(eventual.bytes).toString()).toBe("one");
    await cluster.until(client.put("/f", Buffer.from("two")));
    expect(cluster.members.every(({ store }) => store.register("/f") !== undefined)).toBe(true);
    expect(cluster.fatal).toEqual([]);
  });

  test("stays the same after a dry run, with fewer DataNodes than n, and for a quorum that does not intersect", async () => {
    const cluster = new MemoryCluster();
    const before = cluster.map.policy;
    const dry = await cluster.until(cluster.superNode.setQuorum({ ...to(1, 3), dryRun: true }));
    expect(dry).toMatchObject({ partitions: 64, files: 0, after: { w: 1, r: 3 } });
    for (const [request, code, words] of [
      [to(3, 3, 5), "CLUSTER_WAITING", "n = 5 replicas need 5 DataNodes, and the cluster has 3: 2 more must join first"],
      [to(1, 2), "BAD_QUORUM", "must be greater than n = 3"],
    ] as const) {
      const error = await cluster.until(cluster.superNode.setQuorum(request).catch((failure: unknown) => failure));
      expect([codeOf(error), messageOf(error)]).toEqual([code, expect.stringContaining(words)]);
    }
    expect(cluster.map.policy).toEqual(before);
  });

  test.if(LONG)("can be set back if the change is stuck because a replica is down", async () => {
    const cluster = new MemoryCluster();
    const client = await cluster.client();
    await cluster.until(client.put("/f", Buffer.from("one")));
    await cluster.until(cluster.superNode.setQuorum(to(3, 1)));
    const ofFile = () => cluster.map.partitions[partitionOf(cluster.map, "/f")]?.sets ?? [];
    for (let i = 0; i < 10_000 && ofFile().length === 1; i += 1) cluster.runtime.advance(1);
    cluster.crash(3);
    cluster.runtime.advance(20_000);
    expect(ofFile()).toHaveLength(2); // its file cannot be copied to three replicas
    await cluster.until(cluster.superNode.setQuorum(to(2, 2)));
    cluster.runtime.advance(5_000);
    expect(ofFile()).toMatchObject([{ w: 2, r: 2 }]);
    await cluster.until(client.put("/f", Buffer.from("two")));
    cluster.restart(3);
    cluster.runtime.advance(30_000);
    expect(settledAt(cluster, 2, 2)).toBe(true);
    expect(cluster.fatal).toEqual([]);
  });
});
