/** What the tombstone collector must keep, with the default periods. */

import { expect, test } from "bun:test";
import { sleep } from "../../../src/core/base/concurrency/sleep.ts";
import { QdfsError } from "../../../src/core/base/errors.ts";
import { DAY_MS } from "../../../src/core/base/units.ts";
import { BATCH } from "../../../src/core/workers/batches.ts";
import { TimeSlice } from "../../../src/core/workers/time-slice.ts";
import { Coordinator } from "../../../src/datanode/coordinator/coordinator.ts";
import { codeFrom } from "../../support/refusal.ts";
import { answerInstead, collectingCluster, interrupt, MINUTE_MS, newChunk, VERSIONED } from "./collecting-cluster.ts";

const COLLECTOR = "tombstone-collector";

test("a deleted file stays in the trash for seven days, and a live file is never watched", async () => {
  const { cluster, until, put, putAndDelete, skip, run, versions } = await collectingCluster();
  await until(Promise.all([putAndDelete("/deleted"), put("/live", 2)]));
  await run(COLLECTOR);
  skip(7 * DAY_MS - MINUTE_MS);
  await run(COLLECTOR);
  expect(await versions("/deleted")).toEqual([[2, 1]]);
  skip(MINUTE_MS);
  await run(COLLECTOR);
  expect(await versions("/deleted", "/live")).toEqual([[], [2, 1]]);
  expect(cluster.member(1).node.metrics()).toMatch(/^qdfs_tombstones 0$/m);
});

test("each deletion is watched for an hour, however old it seems", async () => {
  const { until, putAndDelete, skip, run, versions } = await collectingCluster();
  await until(putAndDelete("/f"));
  await run(COLLECTOR);
  await until(putAndDelete("/f"));
  for (const spanMs of [8 * DAY_MS, 59 * MINUTE_MS]) {
    skip(spanMs);
    await run(COLLECTOR);
    expect(await versions("/f")).toEqual([[4, 3, 2, 1]]);
  }
  skip(MINUTE_MS);
  await run(COLLECTOR);
  expect(await versions("/f")).toEqual([[]]);
});

test.each([
  ["put", "dropVersions", Coordinator],
  ["putAndDelete", "dropVersions", Coordinator],
  ["putAndDelete", "run", TimeSlice],
])("a due file that changes meanwhile keeps its history (%s before %s)", async (change, method, type) => {
  const store = await collectingCluster();
  await store.until(store.putAndDelete("/f"));
  await store.run(COLLECTOR);
  store.skip(8 * DAY_MS);
  using _ = interrupt(type, method, () => store[change]("/f"));
  await store.run(COLLECTOR);
  expect(await store.versions("/f")).toEqual([change === "put" ? [3, 2, 1] : [4, 3, 2, 1]]);
});

test("a deleted file in a bucket with versioning never leaves the trash", async () => {
  const { until, putAndDelete, set, skip, run, versions } = await collectingCluster();
  await until(set("/b", VERSIONED));
  for (const path of ["/b/f", "/plain/f"]) await until(putAndDelete(path));
  await run(COLLECTOR);
  skip(8 * DAY_MS);
  await run(COLLECTOR);
  expect(await versions("/b/f", "/plain/f")).toEqual([[2, 1], []]);
});

test("the mark of a left-out object outlasts the trash and a purge", async () => {
  const { client, until, skip, run } = await collectingCluster({ isOpen: true });
  await until(client.leftOut.add("/b/f"));
  await run(COLLECTOR);
  skip(8 * DAY_MS);
  await run(COLLECTOR);
  await until(client.purge("/", { trash: true }));
  expect(await until(client.leftOut.read("/b/f"))).toBe("all");
});

test("an unfinished upload stays for a week, and a file does not expire with it", async () => {
  const { client, until, put, skip, run, versions } = await collectingCluster();
  await until(put("/b/f"));
  const upload = await until(client.uploads.begin("/b/f", {}, ""));
  skip(7 * DAY_MS - MINUTE_MS);
  await run(COLLECTOR);
  expect(await until(codeFrom(client.uploads.attributes(upload)))).toBeUndefined();
  skip(MINUTE_MS);
  await run(COLLECTOR);
  expect(await until(codeFrom(client.uploads.attributes(upload)))).toBe("NOT_FOUND");
  expect(await versions("/b/f")).toEqual([[1]]);
});

test("resumable uploads that begin anew while their expired predecessors are being deleted keep their chunks", async () => {
  const { cluster, client, until, skip, run, chunkFiles } = await collectingCluster();
  // The second upload has begun anew before its batch starts.
  using cleanup = new DisposableStack();
  cleanup.adopt({ ...BATCH }, (usual) => void Object.assign(BATCH, usual));
  Object.assign(BATCH, { itemsMax: 1 });
  const paths = ["/first", "/second"];
  const options = { resumeKey: "key" };
  async function* failingAfter(chunk: Uint8Array) {
    yield chunk;
    await sleep(cluster.runtime.timers, 1_000);
    throw new QdfsError("INTERRUPTED", "the source has failed");
  }
  const beginUploads = (chunk) => Promise.all(paths.map((path) => codeFrom(client.put(path, failingAfter(chunk), options))));
  const oldContent = newChunk();
  await until(beginUploads(oldContent));
  await run(COLLECTOR);
  let newChunks: string[] = [];
  using _ = interrupt(Coordinator, "remove", async () => {
    for (const path of paths) await client.put(path, oldContent, options);
    const oldChunks = chunkFiles();
    await beginUploads(newChunk());
    newChunks = chunkFiles().filter((name) => !oldChunks.includes(name));
  });
  skip(7 * DAY_MS);
  await run(COLLECTOR);
  for (let day = 0; day < 2; day += 1) {
    skip(DAY_MS);
    await run("chunk-collector");
  }
  expect(newChunks.filter((name) => chunkFiles().includes(name))).toHaveLength(2);
});

test("a tombstone is erased only when every replica is ready, and last at its home", async () => {
  const { cluster, client, until, putAndDelete } = await collectingCluster({ n: 3, w: 2, r: 2 });
  await until(putAndDelete("/f"));
  const last = cluster.map.partitions[0].sets[0].nodes[2];
  const copiesIfLast = async (answer) => {
    using _ = answerInstead(({ erase }, node) => (erase && node === last ? answer(erase) : undefined));
    await until(client.purge("/", { trash: true }));
    return cluster.members.filter(({ store }) => store.register("/f")).length;
  };
  expect(await copiesIfLast(() => ({ erased: { ready: false } }))).toBe(3);
  expect(await copiesIfLast(() => Promise.reject(new QdfsError("DEADLINE", "no answer")))).toBe(3);
  expect(await copiesIfLast(({ remove }) => ({ erased: { ready: !remove } }))).toBe(2);
  expect(await copiesIfLast(() => undefined)).toBe(0);
});
