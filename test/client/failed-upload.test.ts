/** With automatic purging, an upload that fails and cannot be resumed gives its space back at once (P60). */
import { beforeAll, expect, test } from "bun:test";
import { randomBytes } from "node:crypto";
import { warmUpChecksums } from "../../src/core/base/checksum.ts";
import { sleep } from "../../src/core/base/concurrency/sleep.ts";
import { MemoryCluster } from "../datanode/memory-cluster.ts";

beforeAll(() => warmUpChecksums(8));

test.each([
  ["frees its own chunks, but not those that it shares", {}, 1],
  ["keeps its chunks if it can be resumed", { resumeKey: "key" }, 3],
])("a put that is cut off %s", async (_, options, chunksLeft) => {
  const cluster = new MemoryCluster({ n: 1, w: 1, r: 1, autoPurge: true });
  const client = await cluster.client();
  const first = randomBytes(cluster.map.policy.chunkSizeBytes);
  await cluster.until(client.put("/b/file", first));
  async function* cutOff() {
    yield Buffer.concat([first, randomBytes(2 * first.length + 1)]);
    await sleep(cluster.runtime.timers, 500);
    throw new Error("cut off");
  }
  expect(await cluster.until(client.put("/b/file", cutOff(), options).catch(String))).toContain("cut off");
  expect(cluster.disk(1).files.names()).toHaveLength(3);
  cluster.runtime.advance(4_000);
  expect(cluster.disk(1).files.names()).toHaveLength(chunksLeft);
  await cluster.until(client.read("/b/file"));
  expect(cluster.fatal).toEqual([]);
});
