/** Space can be had back: purges, discarded versions, and buckets without a trash. */
import { expect, spyOn, test } from "bun:test";
import { requirePurged } from "../../../src/cli/output/purged.ts";
import { MapHolder } from "../../../src/client/cluster/map-holder.ts";
import { warmUpChecksums } from "../../../src/core/base/checksum.ts";
import { sleep } from "../../../src/core/base/concurrency/sleep.ts";
import { QdfsError } from "../../../src/core/base/errors.ts";
import { bucketName } from "../../../src/core/base/register-name.ts";
import { isReplica } from "../../../src/core/cluster/map/map.ts";
import { LOCK } from "../../../src/core/cluster/retention/locks.ts";
import { SETTINGS_KNOWN_MS } from "../../../src/core/limits.ts";
import { absentHead } from "../../../src/core/register/head.ts";
import { headCodec } from "../../../src/core/wire/codec.ts";
import { LeaveStep, PurgeStep } from "../../../src/core/wire/generated/messages.ts";
import { NOTHING_PURGED } from "../../../src/core/wire/purge.ts";
import { Workers } from "../../../src/core/workers/workers.ts";
import { ChunkCollector } from "../../../src/datanode/garbage/chunks/chunk-collector.ts";
import { SKIPPED_BUCKETS } from "../../../src/datanode/garbage/expiry/purge.ts";
import { FOUND_CHARACTERS_MAX } from "../../../src/datanode/garbage/expiry/purge-scan.ts";
import { PurgeService } from "../../../src/datanode/garbage/expiry/purge-service.ts";
import { LONG } from "../../support/long.ts";
import { codeFrom } from "../../support/refusal.ts";
import { MemoryCluster } from "../memory-cluster.ts";

const HOUR_MS = 3_600_000;
const CHUNK_BYTES = 4096;
const ALL = { trash: true, versions: true };
const SMALL = new Uint8Array(3);
const HELD = { headers: () => ({ [LOCK.HOLD]: "ON" }) };

/** Two chunks, different for each seed. */
const large = (seed: number) => new Uint8Array(2 * CHUNK_BYTES).fill(seed);

async function start(nodes = 3, quorum = { n: 3, w: 2, r: 2 }) {
  await warmUpChecksums(64);
  const cluster = new MemoryCluster({ ...quorum, nodes });
  const client = await cluster.client();
  const until: MemoryCluster["until"] = (promise) => cluster.until(promise);
  return {
    cluster,
    client,
    until,
    put: async (path: string, ...contents: Uint8Array[]) => {
      for (const content of contents) await until(client.put(path, content));
    },
    set: async (bucket: string, settings: object) => {
      await until(client.put(bucketName(bucket), new TextEncoder().encode(JSON.stringify(settings))));
      cluster.runtime.advance(SETTINGS_KNOWN_MS);
    },
    versions: async (path: string) => (await until(client.versions(path))).map(({ version }) => version),
    bytes: async (path: string) => (await until(client.read(path))).bytes,
    trash: async () => (await until(Array.fromAsync(client.trash("/", { withEmpty: true })))).map(({ path }) => path),
    /** The chunk files on these disks. */
    chunks: (numbers = Array.from({ length: nodes }, (_, at) => at + 1)) =>
      numbers.flatMap((number) => {
        const { store, files } = cluster.disk(number);
        return [...new Set(store.chunksAfter("", 10_000).map(({ chunk }) => chunk))].filter((chunk) => files.blob(chunk));
      }).length,
  };
}

/** For tests that wait for minutes, and do not depend on the number of replicas. */
const startSmall = () => (LONG ? start() : start(1, { n: 1, w: 1, r: 1 }));

/** Content that stalls after its first chunks, until `resume` is called. */
function stalling() {
  const { promise, resolve: resume } = Promise.withResolvers<void>();
  async function* pieces() {
    yield large(1);
    await promise;
    yield large(2);
  }
  return { content: pieces(), resume };
}

test("a purge empties the trash and drops old versions below its path, and a dry run only counts them", async () => {
  const { cluster, client, until, put, versions, bytes, trash, chunks } = await start(5);
  await put("/a/kept", large(1), SMALL, large(2));
  await put("/a/small", SMALL, SMALL);
  for (const path of ["/a/deep/gone", "/a-b/gone"]) {
    await put(path, large(3));
    await until(client.remove(path));
  }
  const counts = { trashFiles: 1, trashBytes: 8192, oldVersions: 3, oldVersionBytes: 8198, absent: [], failures: 0 };
  expect(await until(client.purge("/a", { ...ALL, dryRun: true }))).toMatchObject({ ...counts, freedBytes: 0 });
  expect([chunks(), await versions("/a/kept"), await trash()]).toEqual([24, [3, 2, 1], ["/a-b/gone", "/a/deep/gone"]]);

  const startMs = cluster.runtime.clock.monotonicMs();
  expect(await until(client.purge("/a", ALL))).toMatchObject({ ...counts, freedBytes: 12 * CHUNK_BYTES, waitingTombstones: 0 });
  expect(cluster.runtime.clock.monotonicMs() - startMs).toBeLessThan(10_000);
  expect([chunks(), await versions("/a/kept"), await trash()]).toEqual([12, [3], ["/a-b/gone"]]);
  expect([await bytes("/a/kept"), await bytes("/a/small")]).toEqual([large(2), SMALL]);
  expect(cluster.members.flatMap(({ store }) => store.held("/a/small")?.contents.length ?? [])).toEqual([1, 1, 1]);
  expect(cluster.members.filter(({ store }) => store.register("/a/deep/gone"))).toEqual([]);
  await until(client.restore("/a-b/gone", 1));
  expect([await bytes("/a-b/gone"), cluster.fatal]).toEqual([large(3), []]);
});

test("a purge takes only the kinds that it is asked for, and only what is old enough", async () => {
  const { cluster, client, until, put, versions, trash } = await start();
  await put("/f", SMALL, SMALL);
  for (const path of ["/early", "/late"]) await put(path, SMALL);
  await until(client.remove("/early"));
  cluster.skewAllClocks(2 * HOUR_MS);
  await put("/f", SMALL); // version 2 is old, but was replaced only now
  await until(client.remove("/late"));
  await until(client.purge("/", { versions: true, olderMs: HOUR_MS }));
  expect([await versions("/f"), await trash()]).toEqual([
    [3, 2],
    ["/early", "/late"],
  ]);
  await until(client.purge("/", { trash: true, olderMs: HOUR_MS }));
  expect([await versions("/late"), await trash()]).toEqual([[2, 1], ["/late"]]);
  await until(client.purge("/", { trash: true }));
  expect([await versions("/f"), await trash()]).toEqual([[3, 2], []]);
  await until(client.purge("/f", { versions: true }));
  expect(await versions("/f")).toEqual([3]);
});

test("chunks that a copy shares stay, and those of versions that retention has dropped go", async () => {
  const { client, until, put, bytes, chunks } = await start();
  await put("/source", large(1));
  await until(client.copy("/source", "/copy"));
  await until(client.remove("/source"));
  await put("/busy", ...[2, 3, 4, 5, 6, 7, 8].map(large)); // the head keeps three of the six old ones
  await until(client.purge("/", ALL));
  expect([await bytes("/copy"), await bytes("/busy"), chunks()]).toEqual([large(1), large(8), 12]);
});

test("a purge says so if it has skipped more buckets than it lists", async () => {
  const { countMax } = SKIPPED_BUCKETS;
  using _ = { [Symbol.dispose]: () => Object.assign(SKIPPED_BUCKETS, { countMax }) };
  SKIPPED_BUCKETS.countMax = 1;
  const { client, until, put, set } = await start();
  for (const bucket of ["/a", "/b"]) {
    await set(bucket, { versioned: [{ fromMs: 0 }] });
    for (const name of "efgh") await put(`${bucket}/${name}`, SMALL, SMALL);
  }
  expect((await until(client.purge("/a", ALL))).hasMoreSkipped).toBeUndefined();
  expect((await until(client.purge("/", ALL))).hasMoreSkipped).toBe(true);
});

test("a bucket with versioning is skipped unless it is named, and its locked versions stay in any case", async () => {
  const { client, until, put, set, versions, chunks } = await start();
  await set("/b", { versioned: [{ fromMs: 0 }] });
  for (let version = 1; version <= 30; version += 1)
    await until(client.put("/b/f", large(version), version === 7 || version === 29 ? HELD : {})); // 7 gets archived
  await until(client.put("/b/locked", SMALL, HELD));
  await put("/b/gone", large(31));
  for (const path of ["/b/locked", "/b/gone"]) await until(client.remove(path));

  expect(await until(client.purge("/", ALL))).toMatchObject({ skipped: ["/b"], oldVersions: 0, trashFiles: 0, freedBytes: 0 });
  expect([(await versions("/b/f")).length, await versions("/b/gone")]).toEqual([30, [2, 1]]);
  const counts = { skipped: [], oldVersions: 27, trashFiles: 1, lockedVersions: 3, failures: 0, waitingTombstones: 0 };
  expect(await until(client.purge("/", { ...ALL, versioned: ["/b"], dryRun: true }))).toMatchObject(counts);
  expect(await until(client.purge("/", { ...ALL, versioned: ["/b"] }))).toMatchObject(counts);
  expect([await versions("/b/f"), await versions("/b/locked"), chunks()]).toEqual([[30, 29, 7], [2, 1], 18]);
  expect((await until(client.read("/b/f", { version: 7 }))).bytes).toEqual(large(7));
  expect(await until(codeFrom(client.versions("/b/gone")))).toBe("NOT_FOUND");
});

test("a purge leaves a bucket alone whose settings cannot be read, and says so", async () => {
  const { client, until, put, versions } = await start();
  await put("/b/f", SMALL, SMALL);
  await put(bucketName("/b"), new TextEncoder().encode("{"));
  const purged = await until(client.purge("/", ALL));
  expect(purged).toMatchObject({ oldVersions: 0, failures: 1, causes: ["/b/f: the stored settings of a bucket cannot be read"] });
  expect(await versions("/b/f")).toEqual([2, 1]);
});

test("a replica that is down is named: the others free their space, and no tombstone is erased without it", async () => {
  const { cluster, client, until, put, trash, chunks } = await start();
  const paths = ["/a", "/b", "/c", "/d", "/e", "/f"];
  for (const path of paths) await put(path, large(1));
  cluster.runtime.advance(100);
  cluster.crash(2);
  for (const path of paths) await until(client.remove(path));
  const purged = await until(client.purge("/", ALL));
  expect(purged).toMatchObject({ trashFiles: 6, waitingTombstones: 6, failures: 0, absent: [{ node: "dn-2" }] });
  expect([chunks([1, 3]), chunks([2]), await trash()]).toEqual([0, 12, paths]);

  cluster.restart(2);
  expect(await until(client.purge("/", ALL))).toMatchObject({ waitingTombstones: 0, failures: 0, absent: [] });
  expect([chunks(), await trash()]).toEqual([0, []]);
  for (const path of paths) expect(await until(codeFrom(client.read(path)))).toBe("NOT_FOUND");
});

test("a purge misses no file whose partition moves meanwhile", async () => {
  const { cluster, client, until, put, trash } = await start(4);
  const paths = Array.from({ length: 12 }, (_, at) => `/f${at}`);
  for (const path of paths) {
    await put(path, SMALL);
    await until(client.remove(path));
  }
  // dn-1 looks at its files only after it has lost them to DataNodes that have already finished.
  const { answer } = PurgeService.prototype;
  let slow: PurgeService | undefined;
  using _ = spyOn(PurgeService.prototype, "answer").mockImplementation(async function (request) {
    slow ??= this;
    const isWaiting = request.step === PurgeStep.HEADS && cluster.map.partitions.some((one) => isReplica(one, 1));
    if (this !== slow || !isWaiting) return await answer.call(this, request);
    await sleep(cluster.runtime.timers, 1_000);
    return { ...NOTHING_PURGED, done: false, skipped: [], causes: [] };
  });
  const scope = { ...ALL, id: "0".repeat(16), prefix: "/", beforeMs: 0, uploads: false, versioned: [], dryRun: true };
  await until(cluster.member(1).node.purge({ ...scope, step: PurgeStep.BEGIN, absent: [] })); // makes it the slow one
  const purging = client.purge("/", ALL);
  await until(sleep(cluster.runtime.timers, 5_000));
  await until(client.leave({ node: 1, step: LeaveStep.DRAIN, dryRun: false, acceptLoss: false }));
  expect(await until(purging)).toMatchObject({ trashFiles: paths.length, failures: 0, waitingTombstones: 0, absent: [] });
  expect(await trash()).toEqual([]);
});

test("a purge that cannot find out whether partitions have moved does not report success", async () => {
  const { client, until } = await start();
  using _ = spyOn(MapHolder.prototype, "refreshAnew").mockResolvedValue(false);
  const purged = await until(client.purge("/", ALL));
  expect(() => requirePurged(purged)).toThrow("not complete: 64 partitions may have moved");
});

test("a purge works on full disks, also for files whose current version is small", async () => {
  const { cluster, client, until, put, set, versions, chunks } = await start();
  await put("/f", large(1), SMALL);
  await put("/gone", large(2));
  cluster.runtime.advance(100);
  for (const { files } of cluster.members) files.freeBytes = () => 0;
  cluster.runtime.advance(1_000);
  expect(await until(codeFrom(client.put("/new", SMALL)))).toBe("STORAGE_FULL");
  await set("/b", { hasNoTrash: true });
  await until(client.remove("/gone"));
  expect(await until(client.purge("/", ALL))).toMatchObject({ oldVersions: 1, trashFiles: 1, failures: 0 });
  expect([await versions("/f"), chunks()]).toEqual([[2], 0]);
});

test("a purge counts the old versions that the usage counts, and no deletions between them", async () => {
  const { client, until } = await startSmall();
  await until(client.put("/f", SMALL));
  await until(client.remove("/f"));
  await until(client.put("/f", SMALL));
  const { reclaimable } = await until(client.usage("/", { reclaimable: true }));
  expect(reclaimable.find(({ why }) => why === "old-versions").count).toBe(1);
  expect(await until(client.purge("/", ALL))).toMatchObject({ oldVersions: 1 });
});

test("a put that is under way survives a purge, unless uploads are purged", async () => {
  const { cluster, client, until, bytes, chunks } = await startSmall();
  const begin = (path: string, options: object) => {
    const { content, resume } = stalling();
    const ended = codeFrom(client.put(path, content, options));
    cluster.runtime.advance(60_000);
    return () => until(Promise.resolve(resume()).then(() => ended));
  };
  for (const [path, options] of [
    ["/plain", {}],
    ["/resumable", { resumeKey: "key" }],
  ] as const) {
    const finish = begin(path, options);
    const unfinishedBytes = 2 * cluster.map.policy.n * CHUNK_BYTES;
    expect(await until(client.purge("/", ALL))).toMatchObject({ unfinishedBytes, freedBytes: 0 });
    expect(await until(client.purge("/", { uploads: true, olderMs: HOUR_MS }))).toMatchObject({ freedBytes: 0 });
    await finish();
    expect(await bytes(path)).toHaveLength(4 * CHUNK_BYTES);

    const before = chunks();
    const fail = begin(`${path}-2`, options);
    const purged = await until(client.purge(`${path}-2`, { uploads: true }));
    expect([purged.abortedUploads, purged.unfinishedBytes, chunks()]).toEqual([path === "/plain" ? 0 : 1, 0, before]);
    expect([await fail(), await until(codeFrom(client.stat(`${path}-2`)))]).toEqual(["CHUNKS_MISSING", "NOT_FOUND"]);
    await until(client.purge("/", ALL)); // the rest of the put that has failed
    expect(chunks()).toBe(before);
  }
});

test("aborting multipart uploads frees their parts, but not those of a file that was completed from them", async () => {
  const { cluster, client, until, bytes, chunks } = await start();
  const { uploads } = client;
  const [open, completed] = [await until(uploads.begin("/b/open", {}, "")), await until(uploads.begin("/b/done", {}, ""))];
  await until(uploads.put(open, 1, large(1), { headers: () => ({}) }));
  const part = await until(uploads.put(completed, 1, large(2), { headers: () => ({}) }));
  // As if the gateway had died before it removed the upload.
  const abort = uploads.abort;
  uploads.abort = () => new Promise(() => undefined);
  await until(uploads.complete(completed, [part], {}, {}));
  uploads.abort = abort;
  expect(await until(client.purge("/b", { uploads: true }))).toMatchObject({ abortedUploads: 2, failures: 0 });
  expect([await until(codeFrom(uploads.attributes(open))), await bytes("/b/done"), chunks()]).toEqual(["NOT_FOUND", large(2), 6]);
  expect(cluster.member(1).store.pathsAfter("", 100)).toEqual(["/b/done"]);
});

test("the parts of a multipart upload that its client aborts are freed within seconds, and those of others stay", async () => {
  const { cluster, client, until, chunks } = await start(5);
  const { uploads } = client;
  const [aborted, open] = [await until(uploads.begin("/b/f", {}, "")), await until(uploads.begin("/b/f", {}, ""))];
  for (const upload of [aborted, open])
    for (const number of [1, 2]) await until(uploads.put(upload, number, large(number), { headers: () => ({}) }));
  await until(uploads.abort(aborted));
  cluster.runtime.advance(15_000);
  expect([chunks(), cluster.fatal]).toEqual([12, []]);
});

test("a chunk that is put again while two callers collect it is not lost", async () => {
  const { cluster, client, until, put } = await start();
  await put("/f", large(1));
  const { node, store, proc } = cluster.member(1);
  cluster.runtime.advance(100);
  const rows = [...store.chunksAfter("", 10)];
  const named = store.register("/f")?.head ?? new Uint8Array(0);
  // The first settle is from before the put, the second from after it.
  const [first, second] = [Promise.withResolvers<object>(), Promise.withResolvers<object>()];
  const settles = [first.promise, second.promise];
  const coordinator = { settledHead: () => settles.shift() };
  const workers = new Workers({ runtime: proc });
  const parts = { runtime: proc, workers, store, chunks: node.chunks, maps: { numberOf: () => 1 }, coordinator };
  const collector = new ChunkCollector(parts as never);
  const group = { key: "", owner: "/f", rows };
  const collecting = [collector.collect(group)];
  cluster.runtime.advance(100);
  for (const row of rows) await until(node.chunks.stays(row));
  collecting.push(collector.collect(group));
  cluster.runtime.advance(100);
  first.resolve(absentHead(0));
  cluster.runtime.advance(100);
  second.resolve(headCodec.decode(named));
  await until(Promise.all(collecting));
  expect([store.chunksAfter("", 10).length, (await until(client.read("/f"))).bytes]).toEqual([2, large(1)]);
});

test("the chunks of a discarded version are freed within seconds", async () => {
  const { cluster, client, until, put, bytes, chunks } = await start(5);
  await put("/f", large(1), large(2));
  const [, old] = await until(client.versions("/f"));
  await until(client.removeVersion("/f", { version: 1, random: old?.operation.random ?? "" }));
  cluster.runtime.advance(15_000);
  expect([chunks(), await bytes("/f")]).toEqual([6, large(2)]);
});

test("a bucket without a trash keeps nothing, but lets a reader finish", async () => {
  const { cluster, client, until, put, set, versions, trash, chunks } = await start();
  await set("/b", { hasNoTrash: true });
  await until(client.purge("/b/", ALL)); // as `qdfs bucket set` does
  await put("/b/f", large(1));
  await put("/b/gone", large(3));
  await put("/other/f", SMALL, SMALL);
  const reading = await until(client.get("/b/f"));
  cluster.runtime.advance(2 * SETTINGS_KNOWN_MS);
  await put("/b/f", large(2));
  await until(client.remove("/b/gone"));
  expect([await versions("/b/f"), await versions("/b/gone"), await versions("/other/f")]).toEqual([[2], [2], [2, 1]]);
  cluster.runtime.advance(20_000);
  expect(new Uint8Array(Buffer.concat(await until(Array.fromAsync(reading.body))))).toEqual(large(1));
  cluster.runtime.advance(20_000);
  expect([chunks(), await trash(), cluster.fatal]).toEqual([6, [], []]);
});

test("DataNodes find out by themselves that a bucket has no trash, and purge what it has kept", async () => {
  const { cluster, client, until, put, set, versions, trash, chunks } = await start();
  await put("/idle/f", large(1), large(2));
  await put("/idle/gone", large(3));
  await until(client.remove("/idle/gone"));
  cluster.runtime.advance(60_000);
  for (const bucket of ["/idle", "/busy"]) await set(bucket, { hasNoTrash: true });
  await put("/busy/f", SMALL, SMALL);
  cluster.runtime.advance(20_000);
  expect(await versions("/busy/f")).toEqual([2]);
  if (!LONG) return; // purge-guards.test.ts sweeps an idle bucket without waiting for the round
  cluster.runtime.advance(HOUR_MS / 5); // a round begins every ten minutes
  expect([await versions("/idle/f"), chunks(), await trash()]).toEqual([[2], 6, []]);
});

test("a bucket keeps its versions if an older gateway has added a setting that needs them", async () => {
  const { cluster, client, until, put, set, versions } = await startSmall();
  const rule = { id: "rule", arn: "arn:minio:sqs::index:webhook", events: [], prefix: "", suffix: "", since: "" };
  const added = { versioned: [{ fromMs: 0 }], objectLock: {}, notifications: [rule] };
  for (const [name, value] of Object.entries(added)) {
    await set(`/${name}`, { hasNoTrash: true });
    await until(client.purge(`/${name}/`, ALL));
    await set(`/${name}`, { hasNoTrash: true, [name]: value });
    await put(`/${name}/f`, SMALL, SMALL);
    await until(client.remove(`/${name}/f`));
    cluster.runtime.advance(60_000);
    expect([name, await versions(`/${name}/f`)]).toEqual([name, [3, 2, 1]]);
  }
});

test("a tombstone loses its versions before it is erased, so it names no bytes that are gone if it is settled again", async () => {
  const cluster = new MemoryCluster({ n: 3, w: 2, r: 2, garbage: { tombstoneGraceMs: 5_000, orphanAgeMs: 5_000 } });
  const client = await cluster.client();
  await cluster.until(client.put("/a", new Uint8Array(1)));
  await cluster.until(client.remove("/a"));
  const isErased = () => cluster.members.every(({ store }) => store.register("/a") === undefined);
  expect(cluster.runtime.advanceUntil(isErased, 120_000)).toBe(true);
  expect(headCodec.decode(cluster.accepts.at(-1).head)).toMatchObject({ current: { tombstone: true }, history: [] });
});

const fullPage = (after: number, limit: number, nameOf: (at: number) => string) =>
  Array.from({ length: limit }, (_, at) => ({ sequence: after, path: nameOf(at), head: new Uint8Array() }));

test.each([
  ["reads no file by name", undefined],
  ["scans by name if writes outrun it", (after, limit) => fullPage(after + limit, limit, () => "/live")],
  ["scans by name if it finds too much", (_, limit) => fullPage(0, limit, (at) => `/${at}`.padEnd(FOUND_CHARACTERS_MAX / 32))],
  [
    "scans by name if a row is unreadable",
    () => {
      throw new QdfsError("DATA_DIR_UNUSABLE", "damaged");
    },
  ],
])("a purge of everything %s, and counts each file once", async (_, headsAfter) => {
  const { cluster, client, until, put } = await start();
  await put("/live", SMALL);
  await put("/replaced", SMALL, SMALL, SMALL);
  await put("/gone", SMALL, SMALL);
  await until(client.remove("/gone"));
  const reads = cluster.members.map(({ store }) => spyOn(store, "held"));
  if (headsAfter) for (const { store } of cluster.members) spyOn(store, "headsAfter").mockImplementation(headsAfter);
  for (const dryRun of [true, false])
    expect(await until(client.purge("/", { ...ALL, dryRun }))).toMatchObject({ trashFiles: 1, oldVersions: 2, failures: 0 });
  expect(reads.some(({ mock }) => mock.calls.flat().includes("/live"))).toBe(headsAfter !== undefined);
});
