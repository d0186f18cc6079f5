/** The erasure code of a simulated cluster changes while it runs. There are no random faults. */
import { beforeAll, describe, expect, test } from "bun:test";
import { warmUpChecksums } from "../../src/base/checksum.ts";
import { LeaveStep } from "../../src/wire/messages.ts";
import { MemoryCluster } from "../datanode/memory-cluster.ts";

beforeAll(() => warmUpChecksums(8));

const FOUR_TWO = { k: 4, m: 2, dropCopiesAfterMs: 0 };
const BYTES = Uint8Array.from({ length: 10 * 4096 }, (_, at) => (at * 7 + (at >> 8)) % 251);

async function clusterOf(nodes: number) {
  const cluster = new MemoryCluster({ n: 3, w: 2, r: 2, nodes });
  const client = await cluster.client();
  await cluster.until(client.put("/f", BYTES));
  return { cluster, client };
}

describe("the code of a running cluster", () => {
  test("is set with its holders, which follow the nodes", async () => {
    const { cluster, client } = await clusterOf(7);
    const reply = await cluster.until(client.setStorage(FOUR_TWO));
    expect(reply).toMatchObject({ before: { k: 0, space: 3 }, after: { ...FOUR_TWO, space: 1.5, survivesDisks: 2 }, risk: "" });
    expect(cluster.map.storeLevel).toBe(1);
    expect(new Set(cluster.map.storage?.holders)).toEqual(new Set([1, 2, 3, 4, 5, 6, 7]));
    cluster.runtime.advance(30_000);
    expect(cluster.members.reduce((sum, { store }) => sum + store.shardUsage().sizeBytes, 0)).toBe(1.5 * BYTES.length);
    await cluster.until(client.leave({ node: 7, step: LeaveStep.DRAIN, dryRun: false, acceptLoss: false }));
    expect(new Set(cluster.map.storage?.holders)).toEqual(new Set([1, 2, 3, 4, 5, 6]));
    expect((await cluster.until(client.read("/f"))).bytes).toEqual(BYTES);
    expect(cluster.fatal).toEqual([]);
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
