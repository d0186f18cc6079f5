/** What purges, and the sweeps of buckets without a trash, must keep. */

import { expect, spyOn, test } from "bun:test";
import { FakeRuntime } from "../../../src/adapters/runtime/fake-runtime.ts";
import * as reads from "../../../src/client/files/read.ts";
import { sleep } from "../../../src/core/base/concurrency/sleep.ts";
import { QdfsError } from "../../../src/core/base/errors.ts";
import { partName, uploadName } from "../../../src/core/base/register-name.ts";
import { LOCK } from "../../../src/core/cluster/retention/locks.ts";
import { OPERATION_BUDGET_MS } from "../../../src/core/limits.ts";
import { headAlone, NO_VERSION } from "../../../src/core/register/head.ts";
import { PurgeStep } from "../../../src/core/wire/generated/messages.ts";
import { Workers } from "../../../src/core/workers/workers.ts";
import { Coordinator } from "../../../src/datanode/coordinator/coordinator.ts";
import { RecentPuts } from "../../../src/datanode/garbage/chunks/recent-puts.ts";
import { NoTrashCollector } from "../../../src/datanode/garbage/expiry/no-trash-collector.ts";
import { Purge } from "../../../src/datanode/garbage/expiry/purge.ts";
import { PurgeService } from "../../../src/datanode/garbage/expiry/purge-service.ts";
import { TombstoneCollector } from "../../../src/datanode/garbage/expiry/tombstone-collector.ts";
import { ROUND_INTERVAL_MS_MAX } from "../../../src/datanode/garbage/scheduling.ts";
import { codeFrom } from "../../support/refusal.ts";
import { collectingCluster, HOUR_MS, interrupt, newChunk, SMALL, VERSIONED } from "./collecting-cluster.ts";

const ALL = { trash: true, versions: true };
const REQUEST = { ...ALL, id: "0".repeat(16), prefix: "/", beforeMs: 2 ** 50, uploads: false, versioned: [], absent: [] };
/** With this many versions, some are in the archive. */
const MANY = 30;

test("a sweep takes nothing from a bucket that has a trash again", async () => {
  const { cluster, until, putAndDelete, set, run, versions } = await collectingCluster();
  await until(putAndDelete("/b/f"));
  using heads = interrupt(Purge, "heads", () => set("/b", {}));
  await until(set("/b", { hasNoTrash: true }));
  await run("lifecycle");
  cluster.runtime.advance(10_000);
  expect(heads).toHaveBeenCalled();
  expect(await versions("/b/f")).toEqual([[2, 1]]);
});

test("a sweep leaves a fresh tombstone for retries, and chunks for running downloads", async () => {
  const { cluster, client, until, set, run, versions, chunkFiles } = await collectingCluster();
  await until(client.put("/b/f", newChunk()));
  await until(client.remove("/b/f"));
  await until(set("/b", { hasNoTrash: true }));
  await run("lifecycle");
  cluster.runtime.advance(20_000);
  expect(await versions("/b/f")).toEqual([[2]]);
  expect(chunkFiles()).toHaveLength(1);
});

test("a deletion without a trash erases only its own bare tombstone, after its client has stopped retrying", () => {
  const runtime = new FakeRuntime();
  const own = headAlone({ ...NO_VERSION, writtenAtMs: runtime.clock.wallMs() });
  const later = headAlone({ ...NO_VERSION, writtenAtMs: runtime.clock.wallMs() + 1 });
  const heads = [own, later, { ...own, history: [NO_VERSION] }, { ...own, older: { archived: [1, 1] } }];
  const erased = [];
  const tombstones = { eraseNow: async (_, isDue) => erased.push(...heads.filter(isDue)) };
  const coordinator = { buckets: { watch: () => {} } };
  new NoTrashCollector({ runtime, tombstones, coordinator }, new Workers({ runtime })).deleted("/b/f");
  runtime.advance(OPERATION_BUDGET_MS - 1_000);
  expect(erased).toEqual([]);
  runtime.advance(2_000);
  expect(erased).toEqual([own]);
});

test("a file that is deleted again just before its tombstone is erased stays in the trash", async () => {
  const { client, until, putAndDelete, versions } = await collectingCluster();
  await until(putAndDelete("/f"));
  using _ = interrupt(TombstoneCollector, "eraseNow", () => putAndDelete("/f"));
  expect(await until(client.purge("/", ALL))).toMatchObject({ waitingTombstones: 0 });
  expect(await versions("/f")).toEqual([[4, 3, 2]]);
});

test.each(["deleted", "moved"])("a %s file that is written again while the trash is emptied keeps its history", async (how) => {
  const { client, until, put, versions } = await collectingCluster();
  await until(put("/f"));
  if (how === "moved") await until(client.move("/f", "/g"));
  await until(client.remove(how === "moved" ? "/g" : "/f"));
  using drop = interrupt(Coordinator, "dropVersions", () => put("/f"));
  await until(client.purge("/f", { trash: true }));
  expect(drop).toHaveBeenCalled();
  expect((await versions("/f"))[0]).toContain(1);
});

test("emptying the trash takes the old name of a moved file only together with that file", async () => {
  const { client, until, put, skip, versions } = await collectingCluster();
  const paths = ["/live", "/recent", "/due"];
  for (const path of paths) await until(put(path).then(() => client.move(path, `/to${path}`)));
  await until(client.remove("/to/due"));
  skip(2 * HOUR_MS);
  await until(client.remove("/to/recent"));
  await until(client.purge("/", { trash: true, olderMs: HOUR_MS }));
  expect((await versions(...paths)).map((numbers) => numbers.includes(1))).toEqual([true, true, false]);
});

test("an earlier deleted file at the old name of a moved one goes with the trash of its own path only", async () => {
  const { client, until, put, skip, versions } = await collectingCluster();
  const paths = ["/versions", "/trash", "/recent", "/outside"];
  for (const path of paths) await until(put(path).then(() => client.remove(path)));
  skip(HOUR_MS / 2);
  for (const path of paths) await until(client.put(path, Buffer.from("later")).then(() => client.move(path, `/to${path}`)));
  await until(client.purge("/versions", { trash: false, versions: true }));
  const purged = await until(client.purge("/trash", { trash: true, versions: false, olderMs: HOUR_MS / 4 }));
  expect(purged).toMatchObject({ trashFiles: 1, trashBytes: SMALL.length, oldVersionBytes: 0, movedBytes: 0 });
  await until(client.purge("/recent", { trash: true, versions: false, olderMs: HOUR_MS }));
  await until(client.remove("/to/outside").then(() => client.purge("/to", { trash: true, versions: false })));
  expect(await versions(...paths)).toEqual([
    [4, 2, 1],
    [4, 3, 2],
    [4, 3, 2, 1],
    [4, 2, 1],
  ]);
  const trash = await until(Array.fromAsync(client.trash("/")));
  expect(trash).toMatchObject(["/outside", "/recent", "/versions"].map((path) => ({ path, sizeBytes: SMALL.length })));
});

test.each(["/", "/via"])(
  "a purge of %s takes a deleted file from its first name, although a later file has moved on",
  async (prefix) => {
    const { client, until, put, skip, versions } = await collectingCluster();
    const paths = ["/deleted", "/restored", "/recent"];
    for (const path of paths) await until(put(path).then(() => client.move(path, `/via${path}`)));
    for (const path of ["/via/deleted", "/via/restored"]) await until(client.remove(path));
    skip(2 * HOUR_MS);
    await until(client.remove("/via/recent"));
    await until(client.restore("/via/restored", 0));
    for (const path of ["/via/deleted", "/via/recent"]) await until(client.put(path, Buffer.from("later")));
    for (const path of paths) await until(client.move(`/via${path}`, `/to${path}`));
    await until(client.purge(prefix, { trash: true, versions: false, olderMs: HOUR_MS }));
    const kept = await versions(...paths);
    expect(paths.filter((_, at) => kept[at].includes(1))).toEqual(["/restored", "/recent"]);
  },
);

test("the trash says that it is incomplete if it cannot read an old name that may keep a deleted file", async () => {
  const { client, until, put, putAndDelete } = await collectingCluster();
  for (const path of ["/covered", "/plain"]) await until(putAndDelete(path));
  await until(client.put("/covered", Buffer.from("later")).then(() => client.move("/covered", "/to")));
  await until(put("/moved").then(() => client.move("/moved", "/away")));
  const listed = async () => {
    const paths = [];
    const code = await codeFrom(Array.fromAsync(client.trash("/"), ({ path }) => paths.push(path)));
    return { paths, isIncomplete: code === "LISTING_INCOMPLETE" };
  };
  expect(await until(listed())).toEqual({ paths: ["/covered", "/plain"], isIncomplete: false });
  using _ = spyOn(reads, "readStrong").mockRejectedValue(new QdfsError("QUORUM_UNAVAILABLE", "no replica answers"));
  expect(await until(listed())).toEqual({ paths: ["/plain"], isIncomplete: true });
});

test("a recently deleted file keeps its tombstone and all its versions, however old these are", async () => {
  const { client, until, put, skip, versions } = await collectingCluster();
  await until(put("/f", 2));
  skip(2 * HOUR_MS);
  for (const path of ["/f", "/bare"]) await until(client.remove(path, { always: true }));
  await until(client.purge("/", { trash: true, olderMs: HOUR_MS }));
  expect(await versions("/f", "/bare")).toEqual([[3, 2, 1], [1]]);
});

test("a delete marker stays unless its bucket is named", async () => {
  const { client, until, set, versions } = await collectingCluster();
  await until(set("/b", VERSIONED));
  await until(client.remove("/b/f", { always: true }));
  await until(client.purge("/", ALL));
  expect(await versions("/b/f")).toEqual([[1]]);
});

test("archived versions stay if they are young or not asked for, or if their bucket has lost its settings", async () => {
  const { client, until, put, set, versions } = await collectingCluster();
  await until(set("/b", VERSIONED));
  await until(put("/b/f", MANY));
  await until(client.purge("/", { trash: true, versioned: ["/b"] }));
  await until(client.purge("/", { versions: true, olderMs: HOUR_MS, versioned: ["/b"] }));
  await until(set("/b", {}));
  await until(client.purge("/", ALL));
  expect((await versions("/b/f"))[0]).toHaveLength(MANY);
});

test("emptying the trash leaves the archive of a file that is re-created meanwhile", async () => {
  const { client, until, put, putAndDelete, set, versions } = await collectingCluster();
  await until(set("/b", VERSIONED));
  await until(putAndDelete("/b/f", MANY));
  using _ = interrupt(Coordinator, "discardOld", () => put("/b/f"));
  await until(client.purge("/", { trash: true, versioned: ["/b"] }));
  expect((await versions("/b/f"))[0]).toHaveLength(MANY + 2);
});

test.each([0, MANY])("a tombstone stays while a locked version is behind it and %d others", async (count) => {
  const { client, until, putAndDelete, set, versions } = await collectingCluster();
  await until(set("/b", VERSIONED));
  await until(client.put("/b/f", SMALL, { headers: () => ({ [LOCK.HOLD]: "ON" }) }));
  await until(putAndDelete("/b/f", count));
  await until(client.purge("/", { trash: true, versioned: ["/b"] }));
  expect(await versions("/b/f")).toEqual([[count + 2, 1]]);
});

test.each([
  ["of older uploads", "/", { uploads: true, olderMs: HOUR_MS }],
  ["of another directory", "/a", { uploads: true }],
  ["of the trash and old versions", "/", ALL],
  ["that is a dry run", "/", { uploads: true, dryRun: true }],
])("every kind of running upload survives a purge %s", async (_, prefix, options) => {
  const { client, until, slowPut, chunkFiles } = await collectingCluster();
  const upload = await until(client.uploads.begin("/ab/parts", {}, ""));
  const part = await until(client.uploads.put(upload, 1, newChunk(), { headers: () => ({}) }));
  const puts = [slowPut("/ab/plain"), slowPut("/ab/resumable", { resumeKey: "key" })];
  await until(client.purge(prefix, options));
  expect(chunkFiles()).toHaveLength(3);
  expect(await until(client.uploads.parts(upload, [1]))).toMatchObject([{ number: 1 }]);
  expect(await until(codeFrom(client.uploads.attributes(upload)))).toBeUndefined();
  for (const { finish } of puts) expect(await finish()).toBeUndefined();
  expect(await until(codeFrom(client.uploads.complete(upload, [part], {}, {})))).toBeUndefined();
});

test("a purge that aborts no upload reports the inline parts of an open one, and erases those of an aborted one", async () => {
  const { cluster, client, until } = await collectingCluster();
  const upload = await until(client.uploads.begin("/b/f", {}, ""));
  await until(client.uploads.put(upload, 1, new Uint8Array(7).fill(1), { headers: () => ({}) }));
  const content = () => cluster.disk(1).store.current(partName("/b/f", upload.id, 1))?.content?.length ?? 0;
  const open = await until(client.purge("/b", ALL));
  const keptBytes = content();
  await until(client.uploads.abort(upload));
  const aborted = await until(client.purge("/b", ALL));
  expect([open.unfinishedBytes, keptBytes, aborted.unfinishedBytes, content()]).toEqual([7, 7, 0, 0]);
});

test("the reclaimable space has the inline parts of an open upload, as a purge counts them", async () => {
  const { cluster, client, until } = await collectingCluster();
  const reported = async () => {
    cluster.runtime.advance(ROUND_INTERVAL_MS_MAX + 2_000);
    return (await until(client.usage("/", { reclaimable: true }))).reclaimable.find(({ why }) => why === "unfinished-uploads");
  };
  const upload = await until(client.uploads.begin("/b/f", {}, ""));
  await until(client.uploads.put(upload, 1, new Uint8Array(7).fill(1), { headers: () => ({}) }));
  expect(await reported()).toMatchObject({ count: 1, sizeBytes: 7 });
  await until(client.uploads.abort(upload));
  await until(client.purge("/b", ALL));
  expect(await reported()).toMatchObject({ count: 0, sizeBytes: 0 });
});

test("a dry run does not even remove a part whose upload has ended", async () => {
  const { client, until, put } = await collectingCluster();
  await until(put(partName("/b/f", "0".repeat(16), 1)));
  using remove = spyOn(Coordinator.prototype, "remove");
  await until(client.purge("/", { uploads: true, dryRun: true }));
  expect(remove).not.toHaveBeenCalled();
  await until(client.purge("/", { uploads: true }));
  expect(remove).toHaveBeenCalledTimes(1);
});

test("an upload that begins again under the same name during a purge is not aborted", async () => {
  const { client, until, put } = await collectingCluster();
  const name = uploadName("/f", "0".repeat(16));
  await until(put(name));
  using remove = interrupt(Coordinator, "remove", () => put(name));
  expect(await until(client.purge("/", { uploads: true }))).toMatchObject({ abortedUploads: 0 });
  expect(remove).toHaveBeenCalled();
});

test("a purge does not collect the chunks of a version that is being proposed", async () => {
  const { client, until, slowPut, chunkFiles } = await collectingCluster();
  slowPut("/f");
  using _ = spyOn(RecentPuts.prototype, "of").mockReturnValue({ stage: "proposing", quietMs: 0 });
  await until(client.purge("/", ALL));
  expect(chunkFiles()).toHaveLength(1);
});

test("a request with the same ID does not continue a purge that has another scope", async () => {
  const { cluster, until, putAndDelete, versions } = await collectingCluster();
  await until(putAndDelete("/f"));
  const { node } = cluster.member(1);
  await until(node.purge({ ...REQUEST, step: PurgeStep.BEGIN }));
  for (const other of [{ dryRun: true }, { prefix: "/other" }, { beforeMs: 1 }, { trash: false }])
    await until(node.purge({ ...REQUEST, ...other, step: PurgeStep.HEADS }));
  expect(await versions("/f")).toEqual([[2, 1]]);
});

test("a purge counts all its files although each of its requests arrives twice", async () => {
  const { client, until, putAndDelete } = await collectingCluster();
  for (const name of ["/a", "/b", "/c"]) await until(putAndDelete(name));
  const { answer } = PurgeService.prototype;
  using _ = spyOn(PurgeService.prototype, "answer").mockImplementation(async function (request) {
    await answer.call(this, request);
    return await answer.call(this, request);
  });
  expect(await until(client.purge("/", ALL))).toMatchObject({ trashFiles: 3, trashBytes: 3 * SMALL.length });
});

test("emptying the trash of a directory takes the old names of its deleted files, and nothing else outside it", async () => {
  const { client, until, put, putAndDelete, versions } = await collectingCluster();
  for (const name of ["deleted", "live", "elsewhere"]) await until(put(`/in/${name}`));
  await until(putAndDelete("/in/trash"));
  for (const [from, to] of [
    ["/in/deleted", "/via"],
    ["/via", "/d/deleted"],
    ["/in/live", "/d/live"],
    ["/in/elsewhere", "/e"],
  ])
    await until(client.move(from, to));
  for (const path of ["/d/deleted", "/e"]) await until(client.remove(path));
  const moved = { trashFiles: 1, movedBytes: 2 * SMALL.length };
  expect(await until(client.purge("/d", { trash: true, dryRun: true }))).toMatchObject(moved);
  expect(await until(client.purge("/d", { trash: true }))).toMatchObject(moved);
  expect(await versions("/in/deleted", "/via")).toEqual([[2], [2]]);
  expect(await versions("/in/live", "/in/elsewhere", "/in/trash", "/e")).toEqual(Array(4).fill([2, 1]));
});

test("a purge stops when its client has gone", async () => {
  const { cluster, until, putAndDelete, versions } = await collectingCluster();
  await until(putAndDelete("/f"));
  using _ = interrupt(Purge, "heads", () => sleep(cluster.runtime.timers, 11_000));
  await until(cluster.member(1).node.purge({ ...REQUEST, step: PurgeStep.HEADS }));
  cluster.runtime.advance(12_000);
  expect(await versions("/f")).toEqual([[2, 1]]);
});

test("a purge finishes a key that is being written, and leaves the version that was current", async () => {
  const { cluster, client, until, put, set, versions } = await collectingCluster();
  await until(set("/b", VERSIONED));
  await until(put("/b/f", MANY));
  using _ = interrupt(Coordinator, "discardOld", () => sleep(cluster.runtime.timers, 10).then(() => put("/b/f", MANY)));
  expect(await until(client.purge("/", { ...ALL, versioned: ["/b"] }))).toMatchObject({ oldVersions: MANY - 1, failures: 0 });
  expect(await versions("/b/f")).toEqual([Array.from({ length: MANY + 1 }, (_, at) => 2 * MANY - at)]);
});

test("the coordinator leaves a version that is current again, whatever its caller's condition says", async () => {
  const { client, until, put, set, versions } = await collectingCluster();
  await until(set("/b", VERSIONED));
  await until(put("/b/f", MANY));
  const [current] = await until(client.versions("/b/f"));
  const { discardOld } = Coordinator.prototype;
  using discard = spyOn(Coordinator.prototype, "discardOld").mockImplementationOnce(function (path, _old, budgetMs) {
    return discardOld.call(this, path, current, budgetMs, () => true);
  });
  await until(client.purge("/", { ...ALL, versioned: ["/b"] }));
  expect([await discard.mock.results[0].value, await versions("/b/f")]).toEqual(["not-due", [[MANY, 1]]]);
});

test("a purge leaves an archived version that is current again", async () => {
  const { client, until, put, set, versions } = await collectingCluster();
  await until(set("/b", VERSIONED));
  await until(put("/b/f", MANY));
  using _ = interrupt(Coordinator, "discardOld", async () => {
    for (const { version, operation } of (await client.versions("/b/f")).slice(0, -1))
      await client.removeVersion("/b/f", { version, random: operation.random });
  });
  await until(client.purge("/", { ...ALL, versioned: ["/b"] }));
  expect(await versions("/b/f")).toEqual([[1]]);
});

test.each([
  ["NOT_ALLOWED", { lockedVersions: 1, failures: 0 }],
  ["BAD_USAGE", { failures: 1, causes: [expect.stringContaining("too many gaps")] }],
])("a purge reports a version that is refused with %s, and takes the others", async (refusal, expected) => {
  const { client, until, put, set, versions } = await collectingCluster();
  await until(set("/b", VERSIONED));
  await until(put("/b/f", MANY));
  using _ = spyOn(Coordinator.prototype, "mutate").mockResolvedValueOnce({ outcome: { refusal } });
  expect(await until(client.purge("/", { ...ALL, versioned: ["/b"] }))).toMatchObject(expected);
  expect(await versions("/b/f")).toEqual([[MANY, 1]]);
});

test("the archived versions of a deleted file stay unless the trash is emptied", async () => {
  const { client, until, putAndDelete, set, versions } = await collectingCluster();
  await until(set("/b", VERSIONED));
  await until(putAndDelete("/b/f", MANY));
  await until(client.purge("/", { versions: true, versioned: ["/b"] }));
  expect((await versions("/b/f"))[0]).toHaveLength(MANY + 1);
});

test("a purge leaves an archived version that becomes current and is then deleted", async () => {
  const { client, until, put, set, versions } = await collectingCluster();
  await until(set("/b", VERSIONED));
  await until(put("/b/f", MANY));
  using _ = interrupt(Coordinator, "discardOld", async () => {
    for (const { version, operation } of (await client.versions("/b/f")).slice(0, -1))
      await client.removeVersion("/b/f", { version, random: operation.random });
    await client.remove("/b/f");
  });
  await until(client.purge("/", { versions: true, versioned: ["/b"] }));
  expect(await versions("/b/f")).toEqual([[MANY + 1, 1]]);
});
