/** A copy of a file shares its chunks, and needs an index row of its own for each. */
import { expect, test } from "bun:test";
import { checksumOf } from "../../../src/core/base/checksum.ts";
import { MemoryCluster } from "../memory-cluster.ts";

test("a file gets its row of a chunk that is just arriving for another file", async () => {
  const cluster = new MemoryCluster();
  const { node, store } = cluster.member(1);
  const bytes = new Uint8Array(2_000).fill(7);
  const row = { chunk: `${"0".repeat(16)}-0`, owner: "/copy", sizeBytes: bytes.length, checksum: checksumOf(bytes) };
  const [hasBegun, mayEnd] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  async function* body() {
    hasBegun.resolve();
    await mayEnd.promise;
    yield bytes;
  }
  const arrival = node.chunks.putChunk(row.chunk, "/original", body(), row.checksum);
  await cluster.until(hasBegun.promise);
  expect(node.repairs.chunks.holds(row)).toBe(false);
  const check = node.repairs.chunks.check(row, false);
  mayEnd.resolve();
  await cluster.until(Promise.all([arrival, check]));
  expect(store.rowsOfChunk(row.chunk).map(({ owner }) => owner)).toContainValues(["/copy", "/original"]);
});
