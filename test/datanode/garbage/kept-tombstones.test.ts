/** Heads without a live version that must stay: deleted files with kept content (P61), and marks of left-out objects (P62). */
import { beforeAll, expect, test } from "bun:test";
import { warmUpChecksums } from "../../../src/core/base/checksum.ts";
import { DAY_MS } from "../../../src/core/base/units.ts";
import { configurationOf, replicasOf } from "../../../src/core/cluster/map/map.ts";
import { partitionsOf } from "../../../src/core/cluster/membership/leave.ts";
import { LeaveStep } from "../../../src/core/wire/generated/messages.ts";
import { Buckets } from "../../../src/frontends/buckets/buckets.ts";
import { MemoryCluster } from "../memory-cluster.ts";

beforeAll(() => warmUpChecksums(8));

const [KEPT, MARKED, ERASED] = ["/copy/kept", "/moved/marked", "/erased"];

/** A later tombstone has been erased, so both heads lie below the erase floor of the only partition. */
async function belowEraseFloor(nodes: number) {
  const garbage = { tombstoneGraceMs: 5_000, orphanAgeMs: 0 };
  const cluster = new MemoryCluster({ n: 3, w: 2, r: 2, nodes, partitions: 1, isOpen: true, garbage });
  const client = await cluster.client();
  await cluster.until(new Buckets(client, cluster.runtime).create("copy", "", false, { keep: { forMs: DAY_MS } }));
  await cluster.until(client.leftOut.add(MARKED));
  for (const path of [KEPT, ERASED]) {
    await cluster.until(client.put(path, Buffer.from("text")));
    await cluster.until(client.remove(path));
  }
  const replicas = () => replicasOf(configurationOf(cluster.map, 0));
  const holders = (path: string) => replicas().filter((node) => cluster.disk(node).store.held(path) !== undefined);
  const copies = () => [KEPT, MARKED, ERASED].map((path) => holders(path).length);
  cluster.runtime.advance(30_000);
  expect(copies()).toEqual([3, 3, 0]);
  return { cluster, client, replicas, copies };
}

test("kept tombstones and marks move to new replicas", async () => {
  const { cluster, client, replicas, copies } = await belowEraseFloor(5);
  for (const node of replicas().slice(0, 2)) {
    await cluster.until(cluster.superNode.leave({ node, step: LeaveStep.DRAIN, dryRun: false, acceptLoss: false }));
    expect(cluster.runtime.advanceUntil(() => partitionsOf(cluster.map, node).length === 0, 60_000)).toBe(true);
  }
  expect(copies()).toEqual([3, 3, 0]);
  expect(await cluster.until(client.leftOut.read(MARKED))).toBe("all");
  expect(Buffer.from((await cluster.until(client.read(KEPT, { version: 1 }))).bytes).toString()).toBe("text");
});
