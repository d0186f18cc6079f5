import { expect, test } from "bun:test";
import { NodeState } from "../../src/core/wire/generated/messages.ts";
import { MemoryCluster } from "../datanode/memory-cluster.ts";

test.each([1, 2, 3, 4, 5, 6])("a listing counts on a DataNode as soon as it is up again (seed %d)", async (seed) => {
  const cluster = new MemoryCluster(undefined, seed);
  const client = await cluster.client();
  await cluster.until(client.put("/f", Uint8Array.of(1)));
  cluster.crash(2);
  cluster.runtime.advance(10_000);
  cluster.restart(2);
  cluster.runtime.advanceUntil(() => cluster.map.nodes.every(({ state }) => state === NodeState.UP), 5_000);
  cluster.crash(3);
  expect(await cluster.until(client.usage("/"))).toMatchObject({ files: 1, incomplete: "" });
});
