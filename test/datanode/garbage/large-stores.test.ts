/** The collectors work once for each file, and no limit on memory slows them down. Tiny limits stand in for a large store. */

import { expect, spyOn, test } from "bun:test";
import { QdfsError } from "../../../src/core/base/errors.ts";
import { OVERDUE_MS_MAX, workerFindings } from "../../../src/core/doctor/workers.ts";
import { rowName } from "../../../src/core/wire/owned-chunk.ts";
import { Coordinator } from "../../../src/datanode/coordinator/coordinator.ts";
import { ChunkCollector } from "../../../src/datanode/garbage/chunks/chunk-collector.ts";
import { RELEASE_MEMORY } from "../../../src/datanode/garbage/chunks/chunk-release.ts";
import { ORPHAN_MEMORY } from "../../../src/datanode/garbage/chunks/orphan-list.ts";
import { SCAN_SCHEDULE } from "../../../src/datanode/garbage/chunks/orphan-watch.ts";
import { RecentPuts } from "../../../src/datanode/garbage/chunks/recent-puts.ts";
import { decodeProgress, encodeProgress, SCAN_HINT } from "../../../src/datanode/garbage/chunks/scan-progress.ts";
import { SCAN_MEMORY } from "../../../src/datanode/garbage/chunks/suspect-scan.ts";
import { TOMBSTONE_MEMORY } from "../../../src/datanode/garbage/expiry/tombstone-collector.ts";
import { Peers } from "../../../src/datanode/membership/peers.ts";
import { writes } from "../../adapters/conformance/node-writes.ts";
import { ANYONE } from "../../client/fakes.ts";
import { LONG } from "../../support/long.ts";
import { collectingCluster, HOUR_MS, MINUTE_MS, newChunk } from "./collecting-cluster.ts";

const DAY_MS = 24 * HOUR_MS;
const RARE_SCANS = { shortMs: -1, restFactor: 1e9 };
const PATHS = Array.from({ length: 40 }, (_, at) => `/f${at}`);

function override(limits: object, values: object) {
  const before = { ...limits };
  Object.assign(limits, values);
  return { [Symbol.dispose]: () => Object.assign(limits, before) };
}

async function start(shape = { keepVersions: 0 }) {
  const started = await collectingCluster(shape);
  const { cluster, client, until, run, skip } = started;
  const { store } = cluster.disk(1);
  const status = () => {
    cluster.runtime.advance(2_000);
    return until(client.status({ workers: true }));
  };
  /** Stores a version of many parts, whose chunks have rows but no files. */
  const putParts = async (path: string, count: number) => {
    const { random } = cluster.runtime;
    const extents = Array.from({ length: count }, (_, at) => {
      return {
        upload: random.hex(16),
        chunkSizeBytes: 4096,
        checksums: new Uint8Array(8),
        first: 0,
        sizeBytes: at < count - 1 ? 4096 : 0,
      };
    });
    await until(started.put(path));
    const { version } = await until(client.stat(path));
    const chunks = extents.map(({ upload }) => ({
      chunk: `${upload}-0`,
      owner: path,
      sizeBytes: 4096,
      checksum: "0".repeat(16),
    }));
    await until(store.commit(writes({ chunks })));
    const operation = { stamp: version.operation.stamp + 1, random: random.hex(16) };
    const put = { version: { ...version, checksum: "", sizeBytes: count * 4096, extents }, content: new Uint8Array() };
    const mutate = { path, operation, attempt: 1, budgetMs: 10_000, ack: 0, put };
    const request = { id: 1, configuration: cluster.map.partitions[0].number, mutate };
    expect((await until(new Promise((resolve) => cluster.member(1).node.request(request, resolve, ANYONE)))).failure).toBeFalsy();
    return { version: version.version + 1, random: operation.random };
  };
  return {
    ...started,
    store,
    status,
    putParts,
    rowCount: () => store.chunksAfter("", 1e6).length,
    putAll: async () => {
      for (const path of PATHS) await until(client.put(path, newChunk()));
    },
    collectAfter: (spanMs: number) => {
      skip(spanMs);
      return run("chunk-collector");
    },
  };
}

test.each([
  ["in one pass", {}, 3],
  ["in several passes if memory is short", { largeBytes: 1 }, 6],
])("a scan reads the heads of large files once for all their parts, and finds their orphans %s", async (_, limits, readsMax) => {
  using _memory = override(SCAN_MEMORY, limits);
  using _scans = override(SCAN_SCHEDULE, RARE_SCANS);
  const { putParts, store, until, run, status } = await start();
  const owners = ["/a", "/b", "/c"];
  for (const owner of owners) await putParts(owner, 200);
  const chunks = owners.map((owner, at) => ({ chunk: `${"f".repeat(15)}${at}-0`, owner, sizeBytes: 5, checksum: "" }));
  await until(store.commit(writes({ chunks })));
  using call = spyOn(Peers.prototype, "call");
  await run("chunk-collector");
  const reads = call.mock.calls.filter(([, , { read }]) => read).length;
  expect(reads - chunks.length).toBeLessThanOrEqual(readsMax); // each suspect takes one more
  expect((await status()).garbage).toMatchObject({ orphanChunks: 3, orphanBytes: 15 });
});

test.each(LONG ? ["discarded", "replaced"] : ["discarded"])(
  "a %s version of many parts is freed with one settle and a few commits",
  async (how) => {
    const { cluster, client, until, put, putParts, store, rowCount, collectAfter } = await start();
    const version = await putParts("/f", 300);
    await putParts("/kept", 3);
    await until(how === "discarded" ? client.removeVersion("/f", version) : put("/f"));
    using settle = spyOn(Coordinator.prototype, "settledHead");
    using commit = spyOn(store, "commit");
    if (how === "discarded") cluster.runtime.advance(11_000);
    else for (const spanMs of [0, HOUR_MS]) await collectAfter(spanMs);
    expect(rowCount()).toBe(3);
    expect(settle.mock.calls.filter(([path]) => path === "/f")).toHaveLength(1);
    expect(commit.mock.calls.filter(([{ droppedChunks }]) => droppedChunks.length > 0)).toHaveLength(2);
  },
);

test("overwritten files wait on disk, are all counted, and are freed in shared commits without a scan", async () => {
  using _memory = override(ORPHAN_MEMORY, { writtenBytes: 1_000 });
  using _scans = override(SCAN_SCHEDULE, RARE_SCANS);
  const { putAll, store, status, chunkFiles, collectAfter } = await start();
  await putAll();
  await collectAfter(0);
  using scan = spyOn(ChunkCollector.prototype, "scan");
  await putAll();
  await collectAfter(0);
  expect(store.hintsAfter("", 99).filter(([key]) => key.startsWith("orphan"))).toHaveLength(40);
  expect((await status()).garbage).toMatchObject({ orphanChunks: 40, orphanBytes: 40 * 4096 });
  await collectAfter(58 * MINUTE_MS);
  expect(chunkFiles()).toHaveLength(80);
  using commit = spyOn(store, "commit");
  await collectAfter(2 * MINUTE_MS);
  expect(chunkFiles()).toHaveLength(40);
  expect(commit.mock.calls.filter(([{ droppedChunks }]) => droppedChunks.length > 0).length).toBeLessThan(8);
  expect(store.hintsAfter("", 99).filter(([key]) => key.startsWith("orphan"))).toEqual([]);
  expect((await status()).garbage.orphanChunks).toBe(0);
  expect(scan).not.toHaveBeenCalled();
  await collectAfter(DAY_MS);
  expect(scan).toHaveBeenCalledTimes(1);
});

test("watching the copies of one object reads a few rows for each, and counts their space once", async () => {
  const { store, until, status, collectAfter, rowCount } = await start();
  const owners = Array.from({ length: 100 }, (_, at) => `/${at}.copy`);
  const rowsOf = (owner: string) =>
    [0, 1].map((index) => ({ chunk: `${"a".repeat(16)}-${index}`, owner, sizeBytes: 5, checksum: "" }));
  await until(store.commit(writes({ chunks: owners.flatMap(rowsOf) })));
  {
    using pages = spyOn(store, "chunksAfter");
    using lookUps = spyOn(store, "rowsOfChunk");
    await collectAfter(0);
    const rowsRead = [...pages.mock.results, ...lookUps.mock.results].flatMap(({ value }) => value).length;
    expect(rowsRead / rowCount()).toBeLessThan(60); // two rounds, which would take 400 if each read all owners
  }
  expect((await status()).garbage).toMatchObject({ orphanChunks: 2, orphanBytes: 10 });
  await collectAfter(HOUR_MS);
  expect(rowCount()).toBe(0);
});

test("the hints of an earlier process shorten no waiting period, and delete no named chunk", async () => {
  const { cluster, putAll, store, until, status, chunkFiles } = await start();
  await putAll();
  await putAll();
  const longAgo = `another ${-DAY_MS} ${-DAY_MS} 1 1 4096 1`;
  const hints = store.chunksAfter("", 99).map(({ chunk, owner }) => [`orphan ${owner}\x01${chunk.slice(0, 16)}`, longAgo]);
  cluster.crash(1);
  await until(store.commit(writes({ hints })));
  cluster.restart(1);
  cluster.runtime.advance(10_000);
  expect(chunkFiles()).toHaveLength(80);
  expect((await status()).garbage).toMatchObject({ orphanChunks: 40, isCounting: false });
});

test("a replaced version stays for a whole hour, although a scan has seen its chunks during the upload", async () => {
  using _scans = override(SCAN_SCHEDULE, RARE_SCANS);
  const { slowPut, put, until, skip, chunkFiles, collectAfter } = await start();
  using _forgotten = spyOn(RecentPuts.prototype, "of").mockReturnValue(undefined); // as after a restart during the put
  const upload = slowPut("/f");
  await collectAfter(0);
  await upload.finish();
  skip(30 * MINUTE_MS);
  await until(put("/f"));
  await collectAfter(0);
  await collectAfter(58 * MINUTE_MS);
  expect(chunkFiles()).toHaveLength(1);
  await collectAfter(2 * MINUTE_MS);
  expect(chunkFiles()).toEqual([]);
});

test("a release that does not fit into the queue is reported, and is carried out after the orphan age", async () => {
  using _memory = override(RELEASE_MEMORY, { bytesMax: 0 });
  using _scans = override(SCAN_SCHEDULE, RARE_SCANS);
  const { client, until, status, chunkFiles, collectAfter } = await start();
  const { version, random } = await until(client.put("/f", newChunk()));
  await collectAfter(0);
  await until(client.removeVersion("/f", { version, random }));
  expect((await status()).nodes[0].workers.find(({ name }) => name === "chunk-release").lastError).toContain("queue is full");
  for (const spanMs of [0, HOUR_MS]) await collectAfter(spanMs);
  expect(chunkFiles()).toEqual([]);
});

test("tombstones that do not fit into memory are counted and erased on time, and younger or restored files stay", async () => {
  using _memory = override(TOMBSTONE_MEMORY, { bytesMax: 0 });
  const { put, putAndDelete, until, skip, run, store, status, versions } = await start({ keepVersions: 10 });
  await until(Promise.all(PATHS.map((path) => putAndDelete(path))));
  skip(2 * DAY_MS);
  await until(putAndDelete("/young"));
  await run("tombstone-collector");
  expect((await status()).garbage.tombstones).toBe(41);
  await until(put("/f0"));
  using commit = spyOn(store, "commit");
  for (const spanMs of [5 * DAY_MS, HOUR_MS]) {
    skip(spanMs);
    await run("tombstone-collector");
  }
  expect(await versions("/f0", "/f1", "/young")).toEqual([[3, 2, 1], [], [2, 1]]);
  expect((await status()).garbage).toMatchObject({ tombstones: 1, erasedTombstones: 39 });
  expect(commit.mock.calls.filter(([{ erased }]) => erased.length > 0).length).toBeLessThan(8);
});

test("the doctor names a collector that stays behind, but not one whose garbage only waits", async () => {
  const { slowPut, status, collectAfter } = await start();
  const findings = async () => workerFindings({ status: await status() });
  slowPut("/f");
  await collectAfter(0);
  {
    using _ = spyOn(Coordinator.prototype, "settledHead").mockImplementation(() =>
      Promise.reject(new QdfsError("OVERLOADED", "busy")),
    );
    await collectAfter(DAY_MS);
    expect(await findings()).toEqual([]);
    await collectAfter(OVERDUE_MS_MAX);
    expect((await findings())[0].examples[0]).toMatch(/^dn-1: chunk-collector has been behind for 6 h.*left: 1.*busy$/);
  }
  await collectAfter(0);
  expect(await findings()).toEqual([]);
});

test("a replaced version keeps its grace for downloads, although a scan has seen its upload an hour ago", async () => {
  using _scans = override(SCAN_SCHEDULE, RARE_SCANS);
  const { cluster, set, slowPut, put, until, run, chunkFiles, collectAfter } = await start();
  const { runtime } = cluster;
  await until(set("/b", { hasNoTrash: true }));
  const upload = slowPut("/b/f");
  await run("chunk-collector");
  const dueMs = runtime.clock.monotonicMs() + HOUR_MS;
  await upload.finish();
  await collectAfter(58 * MINUTE_MS);
  runtime.skip(dueMs - runtime.clock.monotonicMs() - 5_000);
  await until(put("/b/f"));
  runtime.advance(6_000);
  await run("chunk-collector");
  expect(chunkFiles()).toHaveLength(1);
  runtime.advance(25_000);
  expect(chunkFiles()).toEqual([]);
});

test.each([
  ["does not repeat a finished scan", (progress) => progress, 0],
  ["continues an unfinished scan", (progress, after) => ({ ...progress, endedAtMs: 0, after }), 10],
  ["scans again on the next day", (progress) => ({ ...progress, day: progress.day - 1 }), 40],
  ["ignores a malformed note of the last scan", (progress) => ({ ...progress, day: Number.NaN }), 40],
])("a restart %s, and still knows its orphans", async (_, change, headsRead) => {
  using _scans = override(SCAN_SCHEDULE, RARE_SCANS);
  const { cluster, putAll, store, until, status, collectAfter } = await start();
  await putAll();
  const after = rowName(store.chunksAfter("", 30).at(-1));
  await until(store.commit(writes({ chunks: [{ chunk: `${"0".repeat(16)}-0`, owner: "/gone", sizeBytes: 5, checksum: "" }] })));
  await collectAfter(0);
  cluster.crash(1);
  const progress = decodeProgress(store.hint(SCAN_HINT));
  expect(progress.after).toBe(rowName(store.chunksAfter("", 99).at(-1)));
  await until(store.commit(writes({ hints: [[SCAN_HINT, encodeProgress(change(progress, after))]] })));
  using call = spyOn(Peers.prototype, "call");
  cluster.restart(1);
  cluster.runtime.advance(10_000);
  expect(call.mock.calls.filter(([, , { read }]) => PATHS.includes(read?.path))).toHaveLength(headsRead);
  expect((await status()).garbage).toMatchObject({ orphanChunks: 1, isCounting: false });
});
