/** When a DataNode stores the commit counts of other disks, which are the evidence of a rollback (P34). Times are simulated. */
import { expect, test } from "bun:test";
import { MemoryCluster } from "../memory-cluster.ts";

/** Two DataNodes take four puts. Returns the most commits that either disk's record of the other lacks `idleMs` later. */
async function lackingAfter(idleMs: number): Promise<number> {
  const cluster = new MemoryCluster();
  const client = await cluster.client();
  cluster.crash(3);
  for (const pauseMs of [0, 5_000, 30, 30, 30]) {
    cluster.runtime.advance(pauseMs);
    await cluster.until(client.put("/f", Uint8Array.of(1)));
  }
  cluster.runtime.advance(idleMs);
  const lacking = (witness: number, other: number) =>
    cluster.member(other).store.commits -
    cluster.member(witness).store.diskState.heard.find(({ node }) => node === other).commits;
  return Math.max(lacking(1, 2), lacking(2, 1));
}

test("a commit stores the counts of all earlier puts", async () => {
  expect(await lackingAfter(0)).toBeLessThanOrEqual(1);
});

test("the count of the last put is stored within two seconds, although no commit follows", async () => {
  expect(await lackingAfter(2_000)).toBe(0);
});
