/** Automatic purging (P60): what gives way on a low disk, and in which order. The recipe `low-disks` checks the exemptions. */
import { afterEach, beforeAll, expect, spyOn, test } from "bun:test";
import { randomBytes } from "node:crypto";
import type { Client } from "../../../src/client/client.ts";
import { warmUpChecksums } from "../../../src/core/base/checksum.ts";
import { FREE_INODES_MIN } from "../../../src/core/base/inodes.ts";
import { bucketName } from "../../../src/core/base/register-name.ts";
import { arnOf } from "../../../src/core/bucket-settings/notification-rules.ts";
import { FREE_BYTES_MIN, MIB } from "../../../src/core/limits.ts";
import { partsOfId } from "../../../src/core/wire/extents.ts";
import * as chunkRelease from "../../../src/datanode/garbage/chunks/chunk-release.ts";
import { LONG } from "../../support/long.ts";
import { MemoryCluster } from "../memory-cluster.ts";

const CHUNK = new Uint8Array(4096).fill(7);
const GRACE_MS = 31_000;
const NAMES = Array.from({ length: 12 }, (_, at) => `/b/${99 - at}`);

let cluster: MemoryCluster;
let client: Client;
beforeAll(() => warmUpChecksums(64));
afterEach(() => expect(cluster.fatal).toEqual([]));

async function start(shape = {}): Promise<void> {
  cluster = new MemoryCluster({ n: 1, w: 1, r: 1, autoPurge: true, ...shape });
  client = await cluster.client();
}

const put = (path: string, content = randomBytes(CHUNK.length)) => cluster.until(client.put(path, content));
const codeOfPut = (path: string) => put(path).catch(({ code }) => code);
const reachMs = async () => (await cluster.until(client.status())).garbage?.trashReachMs;

async function putAndDelete(paths: readonly string[], content = CHUNK): Promise<void> {
  for (const path of paths) {
    await put(path, content);
    await cluster.until(client.remove(path));
    cluster.runtime.advance(10);
  }
}

function fill(node = 1): void {
  const { files, store } = cluster.disk(node);
  files.bytesMax = FREE_BYTES_MIN + store.copyBytes() + store.shardUsage().sizeBytes - 1;
}

/** The files whose first version is gone. */
async function purgedOf(paths: readonly string[]): Promise<string[]> {
  const read = (path: string) => client.read(path, { version: 1 }).catch(({ code }) => code);
  const found = await cluster.until(Promise.all(paths.map(read)));
  return paths.filter((_, at) => found[at] === "NOT_FOUND");
}

test("the oldest files give way, no more than needed, and the reports say so, also after a restart", async () => {
  await start();
  await putAndDelete(["/b/small"], new Uint8Array(10));
  await putAndDelete(NAMES);
  cluster.runtime.advance(GRACE_MS);
  expect(await reachMs()).toBe(0);
  fill();
  cluster.runtime.advance(2_000);
  expect(await purgedOf(["/b/small", ...NAMES])).toEqual(NAMES.slice(0, 4));
  cluster.crash(1);
  cluster.restart(1);
  cluster.runtime.advance(1_000);
  expect(await reachMs()).toBeWithin(GRACE_MS, GRACE_MS + 5_000);
  expect(cluster.superNode.metrics()).toMatch(/^qdfs_trash_reach_seconds 3\d\b/m);
  const events = (await cluster.until(client.events())).filter(({ kind }) => kind === "trash-shortened");
  expect(events).toHaveLength(1);
});

test("without free inodes, the disk counts as full for chunks only, and the oldest deleted files give way", async () => {
  await start();
  for (const path of NAMES) await put(path);
  cluster.disk(1).files.filesMax = FREE_INODES_MIN + NAMES.length - 1;
  cluster.runtime.advance(2_000);
  expect((await cluster.until(client.status())).nodes).toMatchObject([{ lacksInodes: true, node: { full: true } }]);
  expect(await put("/b/new").catch(String)).toContain("inodes");
  await put("/b/small", randomBytes(10));
  for (const path of NAMES) {
    await cluster.until(client.remove(path));
    cluster.runtime.advance(10);
  }
  cluster.runtime.advance(1_000);
  await put("/b/new");
  cluster.runtime.advance(2_000);
  expect(await purgedOf(NAMES)).toEqual(NAMES.slice(0, 8));
});

test("the files whose changes a webhook has not accepted yet do not give way, although they are the oldest", async () => {
  await start();
  const { position: since } = await cluster.until(cluster.superNode.watch({ prefix: "/", after: "" }));
  const rule = { id: "", arn: arnOf("hook"), events: ["s3:ObjectRemoved:*"], prefix: "waiting", suffix: "", since };
  await put(bucketName("/b"), Buffer.from(JSON.stringify({ notifications: [rule] })));
  await putAndDelete(["/b/waiting", ...NAMES]);
  // A scan takes files that were just deleted without looking at webhooks. So only the check before the purge protects them.
  fill();
  cluster.runtime.advance(GRACE_MS + 2_000);
  const purged = await purgedOf(["/b/waiting", ...NAMES]);
  expect(purged[0]).toBe(NAMES[0]);
});

test("without the setting, nothing gives way", async () => {
  await start({ autoPurge: false });
  await putAndDelete(NAMES);
  fill();
  cluster.runtime.advance(GRACE_MS + 2_000);
  expect([await codeOfPut("/b/new"), await purgedOf(NAMES)]).toEqual(["STORAGE_FULL", []]);
});

test("a disk that is full of current versions refuses a write without a long wait, and takes it after a delete", async () => {
  await start();
  for (const path of NAMES) await put(path);
  fill();
  cluster.runtime.advance(5_000);
  const beganMs = cluster.runtime.clock.monotonicMs();
  expect(await codeOfPut("/b/new")).toBe("STORAGE_FULL");
  expect(cluster.runtime.clock.monotonicMs() - beganMs).toBeLessThan(1_000);
  await cluster.until(client.remove(NAMES[0]));
  cluster.runtime.advance(1_000);
  expect(await codeOfPut("/b/new")).toMatchObject({ version: 1 });
});

test.each([false, true])("dropped versions make room (after a restart: %p)", async (restarts) => {
  await start({ keepVersions: 0 });
  for (const _ of NAMES) await put("/b/hot");
  if (restarts) {
    cluster.crash(1);
    cluster.restart(1);
  }
  fill();
  cluster.runtime.advance(restarts ? 15_000 : 0);
  await put("/b/new");
  cluster.runtime.advance(2_000);
  expect([cluster.disk(1).files.names().length, await reachMs()]).toEqual([2, 0]);
});

test("dropped versions go before the trash, although it is older", async () => {
  await start();
  await putAndDelete(["/b/deleted"]);
  for (const _ of NAMES) await put("/b/hot");
  cluster.runtime.advance(GRACE_MS);
  fill();
  cluster.runtime.advance(3_000);
  expect([cluster.disk(1).files.names().length, await purgedOf(["/b/deleted"])]).toEqual([5, []]);
});

test("a chunk that two dropped versions share stays for the downloads of the later one", async () => {
  await start({ keepVersions: 0 });
  for (const content of [CHUNK, CHUNK]) await put("/b/hot", content);
  cluster.runtime.advance(GRACE_MS);
  expect(cluster.disk(1).files.names()).toHaveLength(1);
  await put("/b/hot");
  fill();
  cluster.runtime.advance(GRACE_MS - 5_000);
  expect(cluster.disk(1).files.names()).toHaveLength(2);
  cluster.runtime.advance(5_000);
  expect(cluster.disk(1).files.names()).toHaveLength(1);
});

test("only files with a chunk on the low disk are purged, wherever their heads are", async () => {
  await start({ nodes: 3 });
  await putAndDelete(NAMES);
  cluster.runtime.advance(GRACE_MS);
  const there = cluster.disk(2).store.chunksAfter("", 100);
  cluster.disk(2).files.bytesMax = 0;
  cluster.runtime.advance(3_000);
  expect(there.length).toBeWithin(1, NAMES.length);
  expect((await purgedOf(NAMES)).sort()).toEqual(there.map(({ owner }) => owner).sort());
});

test("shards give way on a disk that is not their chunk's replica, but not while that would free nothing", async () => {
  await start({ n: 3, w: 2, r: 2, nodes: 6 });
  await cluster.until(cluster.superNode.setStorage({ k: 4, m: 2, dropCopiesAfterMs: 0, acceptRisk: true }));
  await putAndDelete(NAMES);
  cluster.runtime.advance(GRACE_MS);
  const { store, files } = cluster.disk(1);
  expect([store.copyBytes(), store.shardUsage().shards]).toEqual([0, NAMES.length]);
  const heldUp = cluster.disk(2).store.chunksAfter("", 100).length;
  expect(heldUp).toBeGreaterThan(0);
  cluster.crash(2);
  cluster.runtime.advance(2_000);
  files.bytesMax = 0;
  cluster.runtime.advance(5_000);
  expect([store.shardUsage().shards, (await purgedOf(NAMES)).length]).toEqual([heldUp, NAMES.length - heldUp]);
  cluster.restart(2);
  cluster.runtime.advanceUntil(() => store.shardUsage().shards === 0, 2 * GRACE_MS);
  expect(store.shardUsage().shards).toBe(0);
});

test("the parts of an unfinished multipart upload stay, and give way once its object is deleted", async () => {
  await start();
  const upload = await cluster.until(client.uploads.begin("/b/parts", {}, "test"));
  const part = await cluster.until(client.uploads.put(upload, 1, CHUNK, { headers: () => ({}), by: "test" }));
  fill();
  cluster.runtime.advance(3 * GRACE_MS);
  expect(cluster.disk(1).files.names()).toHaveLength(1);
  await cluster.until(client.uploads.complete(upload, [part], {}, { by: "test" }));
  await cluster.until(client.remove("/b/parts"));
  cluster.runtime.advance(GRACE_MS + 2_000);
  expect(cluster.disk(1).files.names()).toEqual([]);
});

/** Stands for one MiB of a large file. */
const UNIT_BYTES = LONG ? MIB : CHUNK.length;

/** Gives a download as much time for each unit as it normally gets for one MiB. Returns the spy. */
function scaleDownloadGrace() {
  const { downloadGraceMs } = chunkRelease;
  return spyOn(chunkRelease, "downloadGraceMs").mockImplementation((bytes) => downloadGraceMs((bytes * MIB) / UNIT_BYTES));
}

test("the trash is not emptied just because purged files stay long for their downloads", async () => {
  using _grace = scaleDownloadGrace();
  await start({ chunkSizeBytes: 4 * UNIT_BYTES });
  await putAndDelete(NAMES, new Uint8Array(30 * UNIT_BYTES).fill(7));
  cluster.runtime.advance(2 * GRACE_MS);
  for (const path of NAMES) await cluster.until(client.get(path, { version: 1 }));
  fill();
  cluster.runtime.advance(3 * GRACE_MS);
  expect(await purgedOf(NAMES)).toEqual(NAMES.slice(0, 6));
  expect(await codeOfPut("/b/new")).toMatchObject({ version: 1 });
});

test.each(["unread", "read", "read before a restart"])(
  "a large deleted file stays long only if it may be read: %s",
  async (kind) => {
    using _grace = scaleDownloadGrace();
    await start({ chunkSizeBytes: 4 * UNIT_BYTES });
    await put("/b/backup", Buffer.alloc(40 * UNIT_BYTES, 7));
    if (kind !== "unread") await cluster.until(client.get("/b/backup"));
    if (kind === "read before a restart") {
      cluster.crash(1);
      cluster.restart(1);
    }
    await cluster.until(client.remove("/b/backup"));
    fill();
    if (kind !== "unread") {
      cluster.runtime.advance(2 * GRACE_MS);
      expect(cluster.disk(1).files.names()).toHaveLength(10);
    }
    expect(await codeOfPut("/b/next")).toMatchObject({ version: 1 });
  },
);

/** Begins a put that pauses after two chunks. The returned function fills the disk for a while, and then finishes the put. */
function pausedPut(path: string): () => Promise<unknown> {
  const { promise, resolve } = Promise.withResolvers<void>();
  async function* content(): AsyncGenerator<Uint8Array> {
    yield randomBytes(2 * client.map.policy.chunkSizeBytes);
    await promise;
  }
  const outcome = client.put(path, content()).catch(({ code }) => code);
  cluster.runtime.advance(5_000);
  return () => {
    fill();
    cluster.runtime.advance(3 * GRACE_MS);
    cluster.disk(1).files.bytesMax = 2 ** 40;
    cluster.runtime.advance(2_000);
    resolve();
    return cluster.until(outcome);
  };
}

test("a paused put keeps its chunks on a low disk, although the DataNode restarts twice", async () => {
  await start({ keepVersions: 0 });
  for (const _ of [1, 2]) await put("/b/hot");
  const finish = pausedPut("/b/hot");
  for (const path of NAMES.slice(0, 2)) {
    await put(path);
    cluster.crash(1);
    cluster.restart(1);
  }
  expect(await finish()).toMatchObject({ version: 3 });
});

test("a paused put does not count as finished because another replica asks for its stripes", async () => {
  await start();
  const finish = pausedPut("/b/slow");
  const { node, store } = cluster.member(1);
  const { upload } = partsOfId(store.chunksAfter("", 1)[0].chunk);
  node.chunks.missing({ path: "/b/slow", upload, indexes: [], configurations: [], stripes: true });
  expect(await finish()).toMatchObject({ version: 1 });
});

test("on a full disk, the chunks of a put give way once its writer has gone, but not while it only pauses", async () => {
  await start();
  pausedPut("/b/failed");
  await cluster.until(client.close());
  client = await cluster.client();
  const remains = cluster.disk(1).files.names();
  expect(remains).toHaveLength(2);
  expect(await pausedPut("/b/slow")()).toMatchObject({ version: 1 });
  expect(cluster.disk(1).files.names()).not.toContainAnyValues(remains);
});

test("with suspended versioning, exactly the versions that S3 does not list give way", async () => {
  await start();
  const fromMs = cluster.runtime.clock.wallMs() + 1_000;
  await put(bucketName("/b"), Buffer.from(JSON.stringify({ versioned: [{ fromMs, toMs: fromMs + 1_000 }] })));
  const phases = [
    ["/b/null", "/b/mixed"],
    ["/b/null", "/b/mixed"],
    ["/b/mixed", "/b/mixed"],
  ];
  for (const paths of phases) {
    for (const path of paths) await put(path);
    cluster.runtime.advance(1_100);
  }
  await putAndDelete(["/b/marked"]);
  cluster.disk(1).files.bytesMax = 0;
  cluster.runtime.advance(3 * GRACE_MS);
  const kept = await cluster.until(Promise.all(["/b/null", "/b/mixed", "/b/marked"].map((path) => client.versions(path))));
  expect(kept.map((versions) => versions.map(({ version }) => version))).toEqual([[2, 1], [4, 2], [2]]);
  expect(cluster.disk(1).files.names()).toHaveLength(4);
});

/** The outcomes of some puts in a row, and how long the slowest took. */
async function timedPuts(paths: readonly string[]): Promise<{ codes: string[]; slowestMs: number }> {
  const result = { codes: [], slowestMs: 0 };
  for (const path of paths) {
    const beganMs = cluster.runtime.clock.monotonicMs();
    result.codes.push(await client.put(path, randomBytes(CHUNK.length)).catch(({ code }) => code));
    result.slowestMs = Math.max(result.slowestMs, cluster.runtime.clock.monotonicMs() - beganMs);
  }
  return result;
}

async function expectRefusedAtOnce(writers: readonly string[]): Promise<void> {
  cluster.runtime.advance(2_000);
  const results = await cluster.until(Promise.all(writers.map((name) => timedPuts([`${name}-1`, `${name}-2`]))));
  expect(new Set(results.flatMap(({ codes }) => codes))).toEqual(new Set(["STORAGE_FULL"]));
  expect(Math.max(...results.map(({ slowestMs }) => slowestMs))).toBeLessThan(1_000);
}

test("writers on a full disk do not wait for the release of each other's refused chunks", async () => {
  await start();
  for (const path of NAMES) await put(path);
  fill();
  await expectRefusedAtOnce(NAMES);
});

test("a writer does not wait for a dropped version whose chunks the current one shares", async () => {
  await start({ keepVersions: 0 });
  for (const content of [CHUNK, CHUNK]) await put("/b/same", content);
  fill();
  await expectRefusedAtOnce(["/b/new"]);
});

test("a small write is refused at once if nothing can be purged, and is taken after a delete", async () => {
  await start();
  for (const path of NAMES) await put(path);
  fill();
  cluster.runtime.advance(2_000);
  const beganMs = cluster.runtime.clock.monotonicMs();
  expect(await put("/b/small", randomBytes(10)).catch(({ code }) => code)).toBe("STORAGE_FULL");
  expect(cluster.runtime.clock.monotonicMs() - beganMs).toBeLessThan(500);
  await cluster.until(client.remove(NAMES[0]));
  cluster.runtime.advance(1_000);
  expect(await put("/b/small", randomBytes(10))).toMatchObject({ version: 1 });
});

test("a writer does not wait for a deleted file that is too small to make room", async () => {
  await start();
  for (const path of NAMES) await put(path);
  await putAndDelete(["/b/deleted"]);
  fill();
  cluster.disk(1).files.bytesMax -= 4 * CHUNK.length;
  await expectRefusedAtOnce(["/b/new"]);
});

test("a chunk whose tries are seconds apart, as on a slow link, waits for only one scan", async () => {
  await start();
  await put("/b/live");
  fill();
  const { node, store } = cluster.member(1);
  const chunk = store.chunksAfter("", 1)[0].chunk.replace(/^./, (first) => (first === "0" ? "1" : "0"));
  const codes: string[] = [];
  for (const _ of [1, 2]) {
    cluster.runtime.advance(3_000);
    codes.push(
      await cluster.until(
        node.bulk.putChunk(chunk, "/b/new", new Blob([CHUNK]).stream(), "0".repeat(16)).catch(({ code }) => code),
      ),
    );
  }
  expect(codes).toEqual(["OVERLOADED", "STORAGE_FULL"]);
});

function cutOff(isCut: boolean): void {
  for (const other of ["dn-2:1", "dn-3:1"]) cluster.network.setCut("dn-1:1", other, isCut);
}

const MANY = Array.from({ length: 30 }, (_, at) => `/b/${99 - at}`);

/** Makes the first disk low but not full, so that it needs the space of four of MANY. */
function makeLow(): void {
  fill();
  cluster.disk(1).files.bytesMax += 8 * CHUNK.length;
}

test.if(LONG).each([0, 6, 90])("after an outage of %d s, only the oldest files have given way", async (seconds) => {
  await start({ n: 3, w: 2, r: 2 });
  await putAndDelete(MANY);
  makeLow();
  // The scan is over, and the outage begins just before the first candidate is due.
  cluster.runtime.advance(28_500);
  cutOff(true);
  cluster.runtime.advance(1_000 * seconds);
  cutOff(false);
  cluster.runtime.advance(15_000);
  expect(await purgedOf(MANY)).toEqual(MANY.slice(0, 4));
});

test("no more is purged because an outage has delayed the deletion of purged chunks", async () => {
  await start({ n: 3, w: 2, r: 2 });
  await putAndDelete(MANY);
  for (const path of MANY.slice(0, 4)) await cluster.until(client.get(path, { version: 1 })); // their chunks stay 30 s longer
  makeLow();
  cluster.runtime.advance(55_000);
  cutOff(true);
  cluster.runtime.advance(20_000);
  cutOff(false);
  cluster.runtime.advance(2 * GRACE_MS);
  expect(await purgedOf(MANY)).toEqual(MANY.slice(0, 4));
  expect(cluster.disk(1).files.names()).toHaveLength(MANY.length - 4);
});

test("after a restart, dropped versions count as reclaimable within seconds, and the report says when they may be missing", async () => {
  await start({ keepVersions: 0 });
  for (const _ of [1, 2, 3]) await put("/b/hot");
  cluster.crash(1);
  cluster.restart(1);
  const orphansAfter = async (delayMs: number) => {
    cluster.runtime.advance(delayMs);
    const { reclaimable } = await cluster.until(client.usage("/", { reclaimable: true }));
    return reclaimable.find(({ why }) => why === "orphan-chunks");
  };
  expect((await orphansAfter(2_000)).when).toContain("still counting");
  expect(await orphansAfter(6_000)).toMatchObject({ sizeBytes: 2 * CHUNK.length, when: expect.not.stringContaining("counting") });
});
