import { expect, test } from "bun:test";
import { MemoryCluster } from "./memory-cluster.ts";

test.each([1, 2])("a file that was written just before a crash is later readable without dn-%d of two", async (lost) => {
  const cluster = new MemoryCluster({ nodes: 2, partitions: 4, n: 2, w: 2, r: 1 });
  const client = await cluster.client();
  await cluster.until(client.put("/a", Uint8Array.of(1)));
  await cluster.until(client.names("/")); // otherwise, the catalogue might settle the file
  for (const number of [1, 2]) cluster.crash(number);
  for (const number of [1, 2]) cluster.restart(number);
  expect(cluster.disk(3 - lost).store.unmarkedSequences()).toHaveLength(1);
  cluster.runtime.advance(6_000);
  cluster.crash(lost);
  expect(await cluster.until(client.stat("/a"))).toMatchObject({ version: { version: 1 } });
  expect(cluster.fatal).toEqual([]);
});

test.each([1, 2])("a file is readable without dn-%d of two, even if that fails as soon as the put is answered", async (lost) => {
  const cluster = new MemoryCluster({ nodes: 2, partitions: 4, n: 2, w: 2, r: 1 });
  const client = await cluster.client();
  await cluster.until(client.put("/a", Uint8Array.of(1)));
  cluster.crash(lost);
  cluster.runtime.advance(10);
  expect(await cluster.until(client.stat("/a"))).toMatchObject({ version: { version: 1 } });
});
