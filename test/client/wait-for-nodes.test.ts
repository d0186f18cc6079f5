/** What `--wait` does while DataNodes restart. */
import { expect, test } from "bun:test";
import { MemoryCluster } from "../datanode/memory-cluster.ts";

const CONTENT = Buffer.from("content");

async function waitingClient(away: readonly number[]) {
  const cluster = new MemoryCluster();
  const client = await cluster.client();
  await cluster.until(client.put("/a", CONTENT, { ack: 3 }));
  for (const node of away) cluster.crash(node);
  client.waitForNodes(60_000);
  const startMs = cluster.runtime.clock.monotonicMs();
  return { cluster, client, elapsedMs: () => cluster.runtime.clock.monotonicMs() - startMs };
}

test.each([
  ["a put", [2, 3], (client) => client.put("/b", CONTENT)],
  ["a put to all replicas", [2], (client) => client.put("/b", CONTENT, { ack: 3 })],
  ["a read", [2, 3], (client) => client.read("/a")],
  ["an eventual read", [1, 2, 3], (client) => client.read("/a", { consistency: "eventual" })],
])("%s waits for the DataNode that it needs, and for no other", async (_, away, work) => {
  const { cluster, client, elapsedMs } = await waitingClient(away);
  const working = work(client);
  cluster.runtime.advance(40_000);
  cluster.restart(2);
  await cluster.until(working);
  expect(elapsedMs()).toBeLessThan(50_000);
});

test("the wait ends once for all operations, with the usual error", async () => {
  const { cluster, client, elapsedMs } = await waitingClient([2, 3]);
  for (const work of [() => client.put("/b", CONTENT), () => client.read("/a")])
    expect(await cluster.until(work().catch(({ code }) => code))).toBe("QUORUM_UNAVAILABLE");
  expect(elapsedMs()).toBeWithin(60_000, 70_000);
});

test("a missing file is reported at once", async () => {
  const { cluster, client, elapsedMs } = await waitingClient([3]);
  for (const consistency of ["strong", "eventual"] as const)
    expect(await cluster.until(client.read("/b", { consistency }).catch(({ code }) => code))).toBe("NOT_FOUND");
  expect(elapsedMs()).toBeLessThan(5_000);
});
