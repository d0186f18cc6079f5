/** The SuperNode pauses between two reads of a change log. A file can be written, deleted and erased within one pause. */
import { expect, test } from "bun:test";
import { MemoryCluster } from "../memory-cluster.ts";

test.each([1, 3])("the past is not called whole while it lacks a file that no listing saw (%d DataNodes)", async (n) => {
  const quorum = (n + 1) / 2;
  const cluster = new MemoryCluster({ n, w: quorum, r: quorum });
  const client = await cluster.client();
  await cluster.until(client.usage("/"));
  await cluster.until(client.put("/other/begins-the-pause", Uint8Array.of(1)));
  cluster.runtime.advance(5);
  await cluster.until(client.put("/b/f", Uint8Array.of(1)));
  const existedAtMs = cluster.runtime.clock.wallMs();
  cluster.runtime.advance(2);
  await cluster.until(client.remove("/b/f"));
  const deletedByMs = Math.ceil(cluster.runtime.clock.wallMs());
  await cluster.until(client.purge("/b", { trash: true }));
  const { wholeSinceMs } = await cluster.until(client.usage("/b", { past: true }));
  expect(wholeSinceMs).toBeGreaterThan(existedAtMs);
  expect(wholeSinceMs).toBeLessThanOrEqual(deletedByMs);
  expect(cluster.fatal).toEqual([]);
});
