/** What the collectors of chunks and of stray files must keep, with the default periods. */

import { expect, mock, spyOn, test } from "bun:test";
import { FakeRuntime } from "../../../src/adapters/runtime/fake-runtime.ts";
import { Workers } from "../../../src/core/workers/workers.ts";
import { ChunkCollector } from "../../../src/datanode/garbage/chunks/chunk-collector.ts";
import { StrayCollector } from "../../../src/datanode/garbage/chunks/stray-collector.ts";
import { codeFrom } from "../../support/refusal.ts";
import { answerInstead, collectingCluster, HOUR_MS, MINUTE_MS, newChunk } from "./collecting-cluster.ts";

test("a put that outlasts the orphan age keeps its chunks, unless it is silent for an hour", async () => {
  const { slowPut, skip, run } = await collectingCluster();
  const [slow, silent] = [slowPut("/slow"), slowPut("/silent")];
  for (const _ of [1, 2]) {
    await run("chunk-collector");
    skip(59 * MINUTE_MS);
    await run("chunk-collector");
    slow.more();
  }
  expect([await slow.finish(), await silent.finish()]).toStrictEqual([undefined, "CHUNKS_MISSING"]);
});

test("a chunk whose version is committed stays, although a stale replica does not name it", async () => {
  const { cluster, client, until, put, skip, run, chunkFiles } = await collectingCluster();
  await until(put("/f"));
  const held = cluster.disk(1).store.register("/f");
  await until(client.put("/f", newChunk()));
  using _ = answerInstead(({ read }) => (read?.path === "/f" ? { held } : undefined));
  using collect = spyOn(ChunkCollector.prototype, "collect");
  await run("chunk-collector");
  skip(HOUR_MS);
  await run("chunk-collector");
  expect(collect).toHaveBeenCalled();
  expect(chunkFiles()).toHaveLength(1);
});

test("a chunk is deleted only after its owner's head was accepted with a new ballot (P22)", async () => {
  const { cluster, client, until, put, slowPut, chunkFiles } = await collectingCluster();
  await until(put("/f"));
  slowPut("/f");
  const counter = () => cluster.disk(1).store.register("/f").ballot.counter;
  const before = counter();
  await until(client.purge("/", { uploads: true }));
  expect(chunkFiles()).toEqual([]);
  expect(counter()).toBeGreaterThan(before);
});

test("the chunks of a discarded version stay for ten seconds", async () => {
  const { cluster, client, until, chunkFiles } = await collectingCluster();
  const { version, random } = await until(client.put("/f", newChunk()));
  await until(client.removeVersion("/f", { version, random }));
  cluster.runtime.advance(9_000);
  expect(chunkFiles()).toHaveLength(1);
  cluster.runtime.advance(2_000);
  expect(chunkFiles()).toEqual([]);
});

test("the release of a shared chunk does not shorten the time for which another file keeps it", async () => {
  const { cluster, client, until, put } = await collectingCluster({ keepVersions: 0 });
  const { version, random } = await until(client.put("/f", newChunk()));
  await until(client.copy("/f", "/copy"));
  await until(put("/copy"));
  await until(client.removeVersion("/f", { version, random }));
  cluster.runtime.advance(11_000);
  expect(cluster.disk(1).store.chunksAfter("", 9)).toMatchObject([{ owner: "/copy" }]);
});

/** The stray collector has just found two chunk files without rows. An old version of /z names one, and nothing the other. */
async function withStrayFiles() {
  const started = await collectingCluster();
  const { cluster, client, until, put, slowPut, run } = started;
  await until(client.put("/z", newChunk()));
  await until(put("/z"));
  slowPut("/unnamed");
  const { store } = cluster.disk(1);
  await until(store.commit({ accepts: [], trims: [], chunks: [], droppedChunks: store.chunksAfter("", 9) }));
  await run("stray-collector");
  return started;
}

test("a chunk file without a row stays for an hour, and for good if an old version on a later page of heads names it", async () => {
  using _repair = spyOn(StrayCollector.prototype, "adoptNow").mockResolvedValue(); // the scrub must not get there first
  const { client, until, skip, run, chunkFiles } = await withStrayFiles();
  using _ = answerInstead(({ scan }) => (scan?.after === "" ? { scanned: { paths: [], next: "/a" } } : undefined));
  skip(59 * MINUTE_MS);
  await run("stray-collector");
  expect(chunkFiles()).toHaveLength(2);
  skip(MINUTE_MS);
  await run("stray-collector");
  expect(chunkFiles()).toHaveLength(1);
  expect(await until(codeFrom(client.read("/z", { version: 1 })))).toBeUndefined();
});

test("stray files stay if a DataNode lists no heads", async () => {
  const { skip, run, chunkFiles } = await withStrayFiles();
  using _ = answerInstead(({ scan }) => (scan ? {} : undefined));
  skip(HOUR_MS);
  await run("stray-collector");
  expect(chunkFiles()).toHaveLength(2);
});

test("stray files stay while the partitions have no replicas", () => {
  const runtime = new FakeRuntime();
  const chunks = { isArriving: () => false, dropCopy: mock() };
  const { worker } = new StrayCollector({
    chunkRepair: { onUnindexed: () => {} },
    runtime,
    chunks,
    workers: new Workers({ runtime }),
    maps: { map: { policy: {}, nodes: [{ number: 1 }], partitions: [] } },
    files: { list: () => [["00112233aabbccdd-0"]] },
    store: { rowsOfChunk: () => [], damage: () => [] },
  });
  worker.start();
  runtime.advance(2 * HOUR_MS);
  expect(chunks.dropCopy).not.toHaveBeenCalled();
  expect(worker.report().lastError).toContain("no replicas");
});
