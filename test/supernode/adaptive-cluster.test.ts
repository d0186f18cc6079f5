import { describe, expect, test } from "bun:test";
import { seededRandom } from "../../src/adapters/runtime/seeded-random.ts";
import { MemoryMapStore } from "../../src/adapters/storage/memory/memory-super-store.ts";
import { ADAPTIVE_CALM_MS } from "../../src/core/cluster/quorum/adaptive-quorum.ts";
import { parseQuorumSpec } from "../../src/core/cluster/quorum/quorum-spec.ts";
import { firstMap, otherQuorum } from "../../src/supernode/membership/first-map.ts";
import { MemoryCluster } from "../datanode/memory-cluster.ts";
import { LONG } from "../support/long.ts";
import { ScriptedCluster } from "./scripted-cluster.ts";

describe("a cluster with an adaptive quorum", () => {
  test("begins with a majority, and stays adaptive after restarts, whatever the command line says", () => {
    const maps = new MemoryMapStore();
    const random = seededRandom(1);
    const map = firstMap(maps, parseQuorumSpec("adaptive"), random);
    expect(map.policy).toMatchObject({ n: 3, w: 2, r: 2, name: "adaptive" });
    const moved = { ...map, policy: { ...map.policy, w: 3, r: 1 } };
    maps.map = moved;
    expect(firstMap(maps, parseQuorumSpec("adaptive"), random).policy).toMatchObject({ w: 3, r: 1 });
    expect(firstMap(maps, undefined, random).policy).toMatchObject({ w: 3, r: 1, name: "adaptive" });
    for (const other of ["majority", "adaptive,n=5", "n=3,w=3,r=1"]) {
      const quorum = parseQuorumSpec(other);
      expect(firstMap(maps, quorum, random).policy).toMatchObject({ w: 3, r: 1, name: "adaptive" });
      expect(otherQuorum(moved, quorum)).toContain("qdfs quorum set");
    }
    expect(otherQuorum(moved, parseQuorumSpec("adaptive"))).toBeUndefined();
  });

  test("shows in its status which quorum it would choose, which a fixed one does not", async () => {
    const adaptive = await ScriptedCluster.of(3, "adaptive");
    const status = await adaptive.until(adaptive.superNode.status({ eventual: true }));
    expect(status.adaptive).toMatchObject({ wantedW: 2, wantedR: 2, moves: 0, failed: 0 });
    expect(adaptive.superNode.metrics()).toContain('qdfs_quorum_moves_total{end="done"} 0');
    const fixed = await ScriptedCluster.of(3);
    expect((await fixed.until(fixed.superNode.status({ eventual: true }))).adaptive).toBeNull();
    expect(fixed.superNode.metrics()).not.toContain("qdfs_quorum_moves_total");
  });

  test.if(LONG)("counts strong reads and writes, measures its replicas, and changes to the best quorum", async () => {
    const cluster = new MemoryCluster({ n: 3, w: 2, r: 2, quorumName: "adaptive" });
    const client = await cluster.client();
    await cluster.until(client.put("/f", Buffer.from("content")));
    cluster.runtime.advance(ADAPTIVE_CALM_MS);
    const before = cluster.runtime.clock.monotonicMs();
    for (let i = 0; i < 600; i += 1) {
      await cluster.until(client.read("/f", i % 3 === 0 ? { consistency: "eventual" } : {}));
      if (i % 40 === 0) await cluster.until(client.put("/f", Buffer.from(`content ${i}`)));
      cluster.runtime.advance(50);
    }
    const status = await cluster.until(client.status());
    const { adaptive } = status;
    const sec = (cluster.runtime.clock.monotonicMs() - before) / 1_000;
    // Eventual reads do not depend on the quorum.
    expect(Math.abs((adaptive?.readsPerSec ?? 0) - 400 / sec)).toBeLessThan(2.5);
    expect(adaptive?.writesPerSec ?? 0).toBeGreaterThan(0.1);
    expect(adaptive).toMatchObject({ wantedW: 3, wantedR: 1, moves: 1, failed: 0 });
    expect(status.policy).toMatchObject({ w: 3, r: 1, name: "adaptive" });
    expect(status.quorums).toEqual([{ n: 3, w: 3, r: 1, partitions: 64, changing: false }]);
    expect(cluster.fatal).toEqual([]);
  });
});
