/** What automatic purging must keep, however low a disk is (P60). */

import { expect, mock, spyOn, test } from "bun:test";
import { FakeRuntime } from "../../../src/adapters/runtime/fake-runtime.ts";
import { QdfsError } from "../../../src/core/base/errors.ts";
import { bucketName } from "../../../src/core/base/register-name.ts";
import { arnOf } from "../../../src/core/bucket-settings/notification-rules.ts";
import { LOCK } from "../../../src/core/cluster/retention/locks.ts";
import { FREE_BYTES_MIN, MIB, SETTINGS_KNOWN_MS } from "../../../src/core/limits.ts";
import { NO_VERSION } from "../../../src/core/register/head.ts";
import { CandidateScan } from "../../../src/datanode/garbage/auto-purge/candidate-scan.ts";
import { DroppedChunks } from "../../../src/datanode/garbage/auto-purge/dropped-chunks.ts";
import { ExemptBuckets, purgeableVersions } from "../../../src/datanode/garbage/auto-purge/exemptions.ts";
import { spaceOf } from "../../../src/datanode/garbage/auto-purge/low-space.ts";
import { ReadTimes } from "../../../src/datanode/garbage/auto-purge/read-times.ts";
import { ReclaimService } from "../../../src/datanode/garbage/auto-purge/reclaim-service.ts";
import { UndeliveredChanges } from "../../../src/datanode/garbage/auto-purge/undelivered.ts";
import { downloadGraceMs } from "../../../src/datanode/garbage/chunks/chunk-release.ts";
import { ACCEPT_MS, RecentPuts } from "../../../src/datanode/garbage/chunks/recent-puts.ts";
import { UnfinishedPuts } from "../../../src/datanode/garbage/chunks/unfinished-puts.ts";
import { codeFrom } from "../../support/refusal.ts";
import { answerInstead, collectingCluster, HOUR_MS, MINUTE_MS, newChunk, VERSIONED } from "./collecting-cluster.ts";

const UPLOAD = "00112233aabbccdd";
const MAPS = { map: { policy: { chunkSizeBytes: 4 * MIB } } };
const silence = () => Promise.reject(new QdfsError("DEADLINE", "no answer"));
const versionOf = (version: number, more = {}) => ({
  ...NO_VERSION,
  tombstone: false,
  version,
  operation: { random: "r" },
  ...more,
});
const headOf = (current, ...history) => ({ current, history });

test("locked files, internal registers, and files whose archive shows versioning are exempt", () => {
  const head = headOf(versionOf(2), versionOf(1));
  const locked = headOf(versionOf(2), versionOf(1, { headers: { [LOCK.HOLD]: "ON" } }));
  expect(purgeableVersions("/b/f", head, [])).toEqual(head.history);
  expect(purgeableVersions("/b/f", head, undefined)).toEqual([]);
  expect(purgeableVersions("/b/f", locked, [])).toEqual([]);
  expect(purgeableVersions(bucketName("/b"), head, [])).toEqual([]);
  expect(purgeableVersions("/b/f", { ...head, older: { archived: [1, 1] } }, [])).toEqual([]);
});

test("a bucket is protected as soon as it becomes the copy of a mirror", async () => {
  const runtime = new FakeRuntime();
  let mirror = NO_VERSION;
  const coordinator = { settledHead: async () => headOf(mirror), buckets: { require: async () => ({ periods: [] }) } };
  const buckets = new ExemptBuckets({ runtime, coordinator });
  expect(await buckets.periodsOf("/b/f")).toEqual([]);
  mirror = versionOf(1);
  runtime.advance(SETTINGS_KNOWN_MS);
  expect(await buckets.periodsOf("/b/f")).toBeUndefined();
});

const UNREAD = async () => ({ reclaimed: { readAtMs: 0, unreadAfterMs: 1 } });

/** Asks a coordinator to purge one of three versions of 100 MiB, which were written a minute ago. The file has two replicas. */
function reclaim({ version = 1, random = "r", autoPurge = true, isExempt = false, otherReplica = UNREAD, known = () => [] }) {
  const runtime = new FakeRuntime();
  const large = { sizeBytes: 100 * MIB, extents: [{}], writtenAtMs: runtime.clock.wallMs() - MINUTE_MS };
  const head = headOf(...[3, 2, 1].map((number) => versionOf(number, large)));
  return new ReclaimService({
    runtime,
    clusterTime: { passedMs: runtime.clock.wallMs },
    maps: { map: { policy: { autoPurge }, partitions: [] }, configurationOf: () => ({ sets: [{ nodes: [1, 2] }] }) },
    exemptBuckets: { periodsOf: async () => (isExempt ? undefined : []), knownPeriodsOf: known },
    coordinator: { dropVersions: async (_, choose) => choose(head) },
    peers: { doubtful: () => false, call: (node) => (node === 1 ? UNREAD() : otherReplica()) },
    release: { announceAfter: () => {} },
  }).answer({ purge: { path: "/b/f", version, random } });
}

test("a coordinator purges only the requested version and older ones, and checks the request again", async () => {
  for (const version of [1, 2]) expect(await reclaim({ version })).toMatchObject({ count: version });
  for (const request of [{ version: 3 }, { random: "another" }, { isExempt: true }])
    expect(await reclaim(request)).toMatchObject({ count: 0 });
  expect(await codeFrom(reclaim({ autoPurge: false }))).toBe("WRONG_STATE");
});

test("a purge reads expired settings again, and fails instead of passing over the version if they stay unknown", async () => {
  expect(await reclaim({ known: mock(() => []).mockReturnValueOnce(undefined) })).toMatchObject({ count: 1 });
  expect(await codeFrom(reclaim({ known: () => undefined }))).toBe("QUORUM_UNAVAILABLE");
});

test("purged chunks stay for downloads unless every replica knows that there are none", async () => {
  const answering = (reclaimed) => ({ otherReplica: async () => ({ reclaimed }) });
  expect(await reclaim({})).toMatchObject({ afterMs: 0 });
  expect(await reclaim(answering({ unreadAfterMs: Infinity }))).toMatchObject({ afterMs: 130_000 - MINUTE_MS });
  expect(await reclaim(answering({ readAtMs: Infinity }))).toMatchObject({ afterMs: 130_000 });
  expect(await reclaim({ otherReplica: silence })).toMatchObject({ afterMs: 130_000 });
});

test("a replica does not vouch for the reads from before partitions have moved", () => {
  const runtime = new FakeRuntime();
  const times = new ReadTimes(runtime.clock, { partitions: [{ number: 1 }] });
  runtime.advance(HOUR_MS);
  times.follow({ partitions: [{ number: 2 }] });
  expect(times.completeSinceMs).toBe(runtime.clock.wallMs());
});

test.each([
  ["of a dropped version", {}, 1],
  ["of a silent put on a full disk", { stage: "uploading", isFull: true }, 1],
  ["of a silent put while there is room", { stage: "uploading" }, 0],
  ["that are being proposed", { stage: "proposing", isFull: true }, 0],
  ["whose release is scheduled", { isScheduled: true }, 0],
  ["of a put from before a restart", { unfinished: UPLOAD }, 0],
  ["of a file that has dropped no version", { version: 1 }, 0],
])("unnamed chunks %s: %j leads to %d collections after a minute", async (_, given, count) => {
  const { stage, isFull = false, isScheduled = false, unfinished = "", version = 2 } = given;
  const runtime = new FakeRuntime();
  const collect = mock();
  const dropped = new DroppedChunks({
    runtime,
    maps: MAPS,
    store: { rowsOfChunk: () => [] },
    orphans: { collectOrDefer: collect, recentPuts: { of: () => stage && { stage, quietMs: runtime.clock.monotonicMs() } } },
    release: { isScheduled: () => isScheduled, keptAliveAtMs: () => -Infinity },
    unfinishedPuts: new UnfinishedPuts(runtime.clock, unfinished, () => HOUR_MS),
  });
  for (const spanMs of [0, MINUTE_MS - 1, 1]) {
    expect(collect).not.toHaveBeenCalled();
    runtime.advance(spanMs);
    dropped.beginScan({ isFull });
    await dropped.examine(
      { key: "", owner: "/f", rows: [{ chunk: `${UPLOAD}-0`, owner: "/f", sizeBytes: 1 }] },
      headOf(versionOf(version)),
    );
  }
  expect(collect).toHaveBeenCalledTimes(count);
});

test("unnamed chunks that are compressed stay for as long as a download of their content may take", async () => {
  const [runtime, collect] = [new FakeRuntime(), mock()];
  const dropped = new DroppedChunks({
    runtime,
    maps: MAPS,
    orphans: { collectOrDefer: collect, recentPuts: { of: () => ({ stage: "finished" }) } },
    store: { rowsOfChunk: () => [] },
    release: { isScheduled: () => false },
  });
  const rows = [{ chunk: `${UPLOAD}-250`, owner: "/f", sizeBytes: MIB / 2 }];
  for (const spanMs of [0, downloadGraceMs(1_000 * MIB), MINUTE_MS]) {
    expect(collect).not.toHaveBeenCalled();
    runtime.advance(spanMs);
    dropped.beginScan({ isFull: false });
    await dropped.examine({ key: "", owner: "/f", rows }, headOf(versionOf(2)));
  }
  expect(collect).toHaveBeenCalledTimes(1);
});

test("a put keeps its chunks on a full disk for as long as its keep-alives arrive", async () => {
  const { cluster, slowPut, chunkFiles } = await collectingCluster({ autoPurge: true });
  slowPut("/f");
  cluster.disk(1).files.bytesMax = 0;
  cluster.runtime.advance(1.5 * MINUTE_MS);
  expect(chunkFiles()).toHaveLength(1);
});

test("a delete marker stays when the version behind it gives way", async () => {
  const { cluster, client, until, set, skip, versions } = await collectingCluster({ autoPurge: true });
  await until(set("/b", { versioned: [{ fromMs: 0, toMs: 1 }] }));
  for (const path of ["/b/f", "/plain/f"]) await until(client.put(path, newChunk()).then(() => client.remove(path)));
  cluster.disk(1).files.bytesMax = 0;
  skip(MINUTE_MS);
  cluster.runtime.advance(35_000);
  expect(await versions("/b/f", "/plain/f")).toEqual([[2], []]);
});

test("any put may be unfinished if the list of them is missing or has overflowed", () => {
  const [missing, listed] = [undefined, ""].map((stored) => new UnfinishedPuts(new FakeRuntime().clock, stored, () => HOUR_MS));
  expect([missing.mayHave(UPLOAD), listed.mayHave(UPLOAD)]).toEqual([true, false]);
  for (let upload = 0; upload < 1_000; upload += 1) listed.add(`${upload}`);
  expect(listed.mayHave("999")).toBe(true);
});

test("a change counts as delivered only if its webhook is known to have accepted it", async () => {
  const since = "a-1";
  const isUndelivered = ({ objects = [], incomplete = "", end = since, clusterId = "own", target = "hook" }) => {
    const places = { b: { since, position: since, refused: { position: since, count: objects.length, objects } } };
    const supernode = {
      getMap: async () => ({ map: { clusterId } }),
      list: async () => ({ incomplete }),
      watch: async ({ after }) => ({ files: [], position: after || end }),
    };
    const coordinator = {
      buckets: { require: async () => ({ notifications: [{ arn: arnOf(target), prefix: "", suffix: "", since }] }) },
      settledHead: async () => headOf(versionOf(1)),
      inlineBytes: async (register) =>
        Buffer.from(JSON.stringify({ gateway: "", places: register === `webhook ${target}` ? places : {} })),
    };
    const maps = { map: { clusterId: "own" } };
    return new UndeliveredChanges({ coordinator, maps, supernodes: { call: (ask) => ask(supernode) } }).has("/b/f", 2);
  };
  const change = { writtenAtMs: 1, version: 2 };
  expect(await isUndelivered({})).toBe(false);
  const objects = [{ key: "f", status: 400, first: change, last: change }];
  for (const target of ["hook", "hook:kafka"]) expect(await isUndelivered({ objects, target })).toBe(true);
  expect(await codeFrom(isUndelivered({ incomplete: "dn-2 is down" }))).toBe("QUORUM_UNAVAILABLE");
  expect(await codeFrom(isUndelivered({ clusterId: "other" }))).toBe("WRONG_CLUSTER");
  expect(await codeFrom(isUndelivered({ end: "a-999999" }))).toBe("OVERLOADED");
});

/** Deletes 30 files of one chunk, from /0 on. The disk is then low but not full, and needs the space of four of them. */
async function lowDisk() {
  const store = await collectingCluster({ autoPurge: true });
  const { cluster, client, until, versions } = store;
  const paths = Array.from({ length: 30 }, (_, at) => `/${at}`);
  for (const path of paths) await until(client.put(path, newChunk()).then(() => client.remove(path)));
  cluster.disk(1).files.bytesMax = FREE_BYTES_MIN + (paths.length + 8) * newChunk().length - 1;
  const purgedAfter = async (spanMs: number) => {
    cluster.runtime.advance(spanMs);
    return (await versions(...paths)).flatMap((numbers, at) => (numbers.includes(1) ? [] : [at]));
  };
  return { cluster, purgedAfter };
}

test("a file that was just deleted can be restored for half a minute", async () => {
  const { purgedAfter } = await lowDisk();
  expect(await purgedAfter(25_000)).toEqual([]);
  expect(await purgedAfter(10_000)).toEqual([0, 1, 2, 3]);
});

test.each([
  [1_024, 256, 288],
  [6_000, 1_024, 1_152],
  [64_000, 8_000, 9_000],
])("on a disk of %d MiB, purging begins below %d MiB of spare space, and ends at %d MiB", (usable, low, goal) => {
  expect(spaceOf(usable * MIB, FREE_BYTES_MIN)).toMatchObject({ lowBytes: low * MIB, goalBytes: goal * MIB });
});

test("nothing gives way just above the thresholds for bytes and inodes, and little just below one", async () => {
  const { cluster, purgedAfter } = await lowDisk();
  const { files } = cluster.disk(1);
  files.bytesMax += 4 * newChunk().length;
  files.filesMax = 71; // 41 are free, which is just enough for the reserve of 32 and an eighth of all
  expect(await purgedAfter(35_000)).toEqual([]);
  files.filesMax -= 1;
  expect(await purgedAfter(10_000)).toEqual([0, 1]);
});

test("no more gives way because the file system is late in reporting the freed space", async () => {
  const { cluster, purgedAfter } = await lowDisk();
  const { files } = cluster.disk(1);
  const freeBytes = files.freeBytes();
  using _ = spyOn(files, "freeBytes").mockReturnValue(freeBytes);
  expect(await purgedAfter(50_000)).toEqual([0, 1, 2, 3]);
});

test("a file does not give way if its chunks have left the disk since the scan", async () => {
  const { cluster, purgedAfter } = await lowDisk();
  await purgedAfter(25_000);
  using _ = spyOn(cluster.disk(1).store, "rowsOfChunk").mockReturnValue([]);
  using _scan = spyOn(CandidateScan.prototype, "run").mockImplementation(silence);
  expect(await purgedAfter(10_000)).toEqual([]);
});

test.each([
  ["scanned", ({ read }) => read?.path],
  ["purged", ({ reclaim }) => reclaim?.purge?.path],
])("no newer file gives way for the oldest while that is out of reach, and cannot be %s", async (_, pathOf) => {
  const { purgedAfter } = await lowDisk();
  using _call = answerInstead((body) => (pathOf(body) === "/0" ? silence() : undefined));
  expect(await purgedAfter(45_000)).not.toContain(4);
});

test("a deleted file stays if its purge frees nothing, because a live or exempt version shares its chunk", async () => {
  const { cluster, client, until, set, skip, versions } = await collectingCluster({ autoPurge: true });
  await until(set("/b", VERSIONED));
  const paths = ["/live", "/exempt", "/alone"];
  for (const path of paths) await until(client.put(path, newChunk()));
  for (const path of ["/live", "/exempt"]) await until(client.copy(path, `/b${path}`));
  for (const path of [...paths, "/b/exempt"]) await until(client.remove(path));
  cluster.disk(1).files.bytesMax = 0;
  skip(MINUTE_MS);
  expect(await versions(...paths)).toEqual([[2, 1], [2, 1], [2]]);
});

test("a scan promises writers no space that a live copy or an undelivered change holds", async () => {
  const { cluster, client, until, skip, versions } = await collectingCluster({ autoPurge: true });
  const paths = ["/copied", "/undelivered", "/alone"];
  for (const path of paths) await until(client.put(path, newChunk()));
  await until(client.copy("/copied", "/copy"));
  for (const path of paths) await until(client.remove(path));
  using _ = spyOn(UndeliveredChanges.prototype, "has").mockImplementation(async (path) => path === "/undelivered");
  using scans = spyOn(CandidateScan.prototype, "run");
  cluster.disk(1).files.bytesMax = 0;
  skip(MINUTE_MS);
  expect(scans.mock.contexts[0].candidates.map(({ targets }) => targets[0]?.path)).toStrictEqual(["/alone"]);
  expect(await versions(...paths)).toEqual([[2, 1], [2, 1], [2]]);
});

test("a few small files stay in the trash of a full disk, even if the database is large", async () => {
  const { cluster, until, putAndDelete, skip, versions } = await collectingCluster({ autoPurge: true });
  await until(putAndDelete("/f"));
  const { store, files } = cluster.disk(1);
  const usage = { ...store.usage(), bytes: 100 * MIB };
  using _ = spyOn(store, "usage").mockReturnValue(usage);
  files.bytesMax = 0;
  skip(MINUTE_MS);
  expect(await versions("/f")).toEqual([[2, 1]]);
});

test("a confirmed put counts as finished only after the time for its proposal", () => {
  const runtime = new FakeRuntime();
  const puts = new RecentPuts(runtime.clock);
  puts.note(UPLOAD, "confirmed");
  runtime.advance(ACCEPT_MS - 1);
  expect(puts.of(UPLOAD).stage).toBe("proposing");
  runtime.advance(1);
  expect(puts.of(UPLOAD).stage).toBe("finished");
});
