/** How much automatic purging, lifecycle rules and the search for stray files read and commit. */

import { expect, spyOn, test } from "bun:test";
import { randomBytes } from "node:crypto";
import { sleep } from "../../../src/core/base/concurrency/sleep.ts";
import { QdfsError } from "../../../src/core/base/errors.ts";
import { uploadName } from "../../../src/core/base/register-name.ts";
import { DAY_MS } from "../../../src/core/base/units.ts";
import { workerFindings } from "../../../src/core/doctor/workers.ts";
import { FREE_BYTES_MIN } from "../../../src/core/limits.ts";
import { PAGE_BYTES } from "../../../src/core/store-page.ts";
import { Coordinator } from "../../../src/datanode/coordinator/coordinator.ts";
import { ENOUGH } from "../../../src/datanode/garbage/auto-purge/candidate-scan.ts";
import { DroppedChunks } from "../../../src/datanode/garbage/auto-purge/dropped-chunks.ts";
import { FileCandidates } from "../../../src/datanode/garbage/auto-purge/file-candidates.ts";
import { TrashIndex } from "../../../src/datanode/garbage/auto-purge/trash-index.ts";
import { FILES_AT_ONCE } from "../../../src/datanode/garbage/chunks/file-window.ts";
import { StrayCollector } from "../../../src/datanode/garbage/chunks/stray-collector.ts";
import { LifecycleCollector } from "../../../src/datanode/garbage/expiry/lifecycle-collector.ts";
import { DUE_BYTES_MAX, LifecycleSchedule } from "../../../src/datanode/garbage/expiry/lifecycle-schedule.ts";
import { NoTrashCollector } from "../../../src/datanode/garbage/expiry/no-trash-collector.ts";
import { LONG } from "../../support/long.ts";
import { answerInstead, collectingCluster, HOUR_MS, interrupt, MINUTE_MS, newChunk, VERSIONED } from "./collecting-cluster.ts";

/** Their order is the opposite of the alphabet's. */
const namesIn = (directory: string, count: number) => Array.from({ length: count }, (_, at) => `${directory}/${999 - at}`);

async function purgingCluster(shape = {}) {
  const started = await collectingCluster({ autoPurge: true, ...shape });
  const { cluster, client, until, versions } = started;
  const store = async (paths: string[]) => {
    for (const path of paths) await until(client.put(path, newChunk()));
  };
  return {
    ...started,
    store,
    trash: async (paths: string[]) => {
      await store(paths);
      for (const path of paths) {
        await until(client.remove(path));
        cluster.runtime.advance(1);
      }
    },
    /** Leaves the first disk only its reserve, less `lackingBytes`. */
    fill: (lackingBytes = 1) => {
      cluster.disk(1).files.bytesMax = FREE_BYTES_MIN + cluster.disk(1).store.copyBytes() - lackingBytes;
      cluster.runtime.advance(5_000);
    },
    purgedOf: async (paths: string[]) =>
      (await versions(...paths)).flatMap((numbers, at) => (numbers.includes(1) ? [] : [paths[at]])),
    indexKeys: () =>
      cluster
        .disk(1)
        .store.hintsAfter("", 999)
        .flatMap(([key]) => (/^trash (?!state)/.test(key) ? [key] : [])),
  };
}

test.if(LONG)(
  "after a restart, purging reads only the heads of the trash, and does not wait for the search for dropped chunks",
  async () => {
    const { cluster, until, set, store, trash, run, skip, fill, purgedOf } = await purgingCluster();
    const deleted = namesIn("/b", 12);
    await until(set("/versioned", VERSIONED));
    await trash(namesIn("/versioned", 4));
    await store(namesIn("/live", 4));
    await trash(deleted.slice(0, 2));
    await run("trash-index");
    await trash(deleted.slice(2));
    cluster.crash(1);
    cluster.restart(1);
    skip(MINUTE_MS);
    using _ = spyOn(DroppedChunks.prototype, "scan").mockReturnValue(new Promise(() => {}));
    using examined = spyOn(FileCandidates.prototype, "chunked");
    fill();
    expect(await purgedOf(deleted)).toEqual(deleted.slice(0, 7));
    expect(examined.mock.calls.flat()).toEqual(deleted);
  },
);

/** Lets a scan end after this many candidates. */
function scansOf(count: number): Disposable {
  const usual = [ENOUGH.count, FILES_AT_ONCE.count];
  const set = (counts: number[]) => {
    [ENOUGH.count, FILES_AT_ONCE.count] = counts;
  };
  set([count, count / 2]);
  return { [Symbol.dispose]: () => set(usual) };
}

test.each(LONG ? [32, 512] : [32])(
  "in scans of %d, the trash is read once and purged in order, with shared commits",
  async (count) => {
    using _ = scansOf(count);
    const { cluster, trash, skip, fill, purgedOf } = await purgingCluster();
    const deleted = namesIn("/b", 1.5 * count);
    await trash(deleted);
    skip(MINUTE_MS);
    using examined = spyOn(FileCandidates.prototype, "chunked");
    using commit = spyOn(cluster.disk(1).store, "commit");
    fill(ENOUGH.count * newChunk().length);
    const purged = await purgedOf(deleted);
    expect(purged.length).toBeWithin(ENOUGH.count + 1, deleted.length);
    expect(purged).toEqual(deleted.slice(0, purged.length));
    expect(examined).toHaveBeenCalledTimes(deleted.length);
    expect(commit.mock.calls.filter(([{ accepts }]) => accepts.length > 0).length).toBeLessThan(purged.length / 2);
  },
);

test.each(["all", "none"])("the order holds across DataNodes of which %s have an index", async (which) => {
  const { cluster, trash, skip, fill, purgedOf } = await purgingCluster({ nodes: 2, partitions: 16 });
  const deleted = namesIn("/b", 30);
  await trash(deleted);
  skip(MINUTE_MS);
  const owners = cluster
    .disk(1)
    .store.chunksAfter("", 99)
    .map(({ owner }) => owner);
  const olderRelease = { reclaimed: { count: 0, afterMs: 0, owners: [] } };
  using _ = answerInstead(({ reclaim }) => (which === "none" && reclaim?.replacedAfter ? olderRelease : undefined));
  fill();
  const purged = await purgedOf(deleted);
  expect(purged.length).toBeWithin(3, owners.length);
  expect(purged).toEqual(deleted.filter((path) => owners.includes(path)).slice(0, purged.length));
});

test("without an index, a file with many chunks is still examined once", async () => {
  const { client, until, skip, fill, purgedOf } = await purgingCluster();
  await until(client.put("/f", randomBytes(40 * newChunk().length)).then(() => client.remove("/f")));
  skip(MINUTE_MS);
  using _ = spyOn(TrashIndex.prototype, "page").mockResolvedValue(undefined);
  using examined = spyOn(FileCandidates.prototype, "chunked");
  fill();
  expect([await purgedOf(["/f"]), examined.mock.calls]).toEqual([["/f"], [["/f"]]]);
});

test("the index forgets purged files and those that have left without a trace in the log, and lets an idle disk sleep", async () => {
  const { cluster, client, until, trash, store, run, fill, indexKeys } = await purgingCluster();
  await store(["/live"]);
  await trash(["/purged", "/dropped"]);
  await run("trash-index");
  expect(indexKeys()).toHaveLength(4);
  await until(client.purge("/purged", { trash: true }));
  await until(cluster.disk(1).store.commit({ accepts: [], trims: [], chunks: [], droppedChunks: [], dropped: ["/dropped"] }));
  await run("trash-index");
  expect(indexKeys()).toHaveLength(2);
  fill();
  await run("trash-index");
  expect(indexKeys()).toEqual([]);
  using read = spyOn(cluster.disk(1).store, "changesAfter");
  await run("trash-index");
  expect(read).not.toHaveBeenCalled();
});

/** A bucket of 40 files after its first pass. `readInRound` returns the files whose heads the next rounds read. */
async function bucketWith(settings: object) {
  const started = await collectingCluster();
  const { cluster, until, set, put, run, skip } = started;
  const paths = namesIn("/b", 40);
  skip(DAY_MS - (cluster.runtime.clock.wallMs() % DAY_MS)); // no test passes midnight
  await until(set("/b", settings));
  await until(Promise.all(paths.map((path) => put(path))));
  await run("lifecycle");
  const readInRound = async () => {
    using register = spyOn(cluster.disk(1).store, "register");
    await run("lifecycle");
    return [...new Set(register.mock.calls.flat().filter((path) => path.startsWith("/b/")))];
  };
  return { ...started, paths, readInRound };
}

const withRule = (rule: object) => ({ lifecycle: [{ id: "rule", prefix: "", tags: {}, ...rule }] });

test.each([withRule({ expireAfterMs: 30 * DAY_MS }), { keep: { forMs: DAY_MS, isOwn: true } }, { hasNoTrash: true }])(
  "between passes, a round reads only the files that have changed: %j",
  async (settings) => {
    const { until, put, readInRound } = await bucketWith(settings);
    await until(put("/b/new"));
    expect(await readInRound()).toEqual(["/b/new"]);
    expect(await readInRound()).toEqual([]);
  },
);

test.each([
  [withRule({ discardAfterMs: HOUR_MS }), [2]],
  [withRule({ expireAfterMs: HOUR_MS, prefix: "f" }), [3, 2, 1]],
  [{ keep: { forMs: HOUR_MS, isOwn: true } }, [2]],
])("a file that falls due between passes is found in time: %j", async (settings, left) => {
  const { until, put, skip, run, versions } = await bucketWith(settings);
  await until(put("/b/f", 2));
  await run("lifecycle");
  skip(59 * MINUTE_MS);
  await run("lifecycle");
  expect(await versions("/b/f")).toEqual([[2, 1]]);
  skip(MINUTE_MS);
  await run("lifecycle");
  expect(await versions("/b/f")).toEqual([left]);
});

test("a changed rule applies in the next round, its deletions share commits, and a failed one is repeated", async () => {
  const { cluster, until, set, run, paths, versions } = await bucketWith(withRule({ expireAfterMs: 30 * DAY_MS }));
  await until(set("/b", withRule({ expireFromMs: DAY_MS })));
  using commit = spyOn(cluster.disk(1).store, "commit");
  using _ = spyOn(Coordinator.prototype, "remove").mockImplementationOnce(() =>
    Promise.reject(new QdfsError("DEADLINE", "late")),
  );
  await run("lifecycle");
  expect(await versions(...paths)).toEqual(paths.map(() => [2, 1]));
  expect(commit.mock.calls.length).toBeLessThan(8);
});

test("a file that does not fit into the schedule is found in time by a pass", async () => {
  const { until, put, skip, run, versions } = await bucketWith(withRule({ expireAfterMs: HOUR_MS, prefix: "f" }));
  using revisit = spyOn(LifecycleSchedule.prototype, "revisit");
  await until(put("/b/f"));
  await run("lifecycle");
  revisit.mock.contexts[0].revisit("/other/".padEnd(DUE_BYTES_MAX, "x"), 0);
  skip(HOUR_MS);
  await run("lifecycle");
  expect(await versions("/b/f")).toEqual([[2, 1]]);
});

test("without a trash, a tombstone that the queue has lost goes in a later round, and names below it stay", async () => {
  const { cluster, until, put, putAndDelete, skip, run, versions } = await bucketWith({ hasNoTrash: true });
  cluster.runtime.advance(16_000); // the first sweep is over
  using _ = spyOn(NoTrashCollector.prototype, "deleted").mockReturnValue();
  await until(putAndDelete("/b/f").then(() => put("/b/f/below")));
  await run("lifecycle");
  expect(cluster.disk(1).store.register("/b/f")).toBeDefined();
  skip(MINUTE_MS);
  await run("lifecycle");
  expect([cluster.disk(1).store.register("/b/f"), await versions("/b/f/below")]).toEqual([undefined, [[1]]]);
});

test.each([true, false])("a stray file costs a request only for the head that names it (readable: %p)", async (isReadable) => {
  using _repair = spyOn(StrayCollector.prototype, "adoptNow").mockResolvedValue(); // the scrub must not get there first
  const { cluster, until, store, put, run, skip, chunkFiles } = await purgingCluster({ autoPurge: false });
  await until(Promise.all(namesIn("/b", 10).map((path) => put(path))));
  await store(["/z"]);
  await until(put("/z"));
  const disk = cluster.disk(1).store;
  await until(disk.commit({ accepts: [], trims: [], chunks: [], droppedChunks: disk.chunksAfter("", 9) }));
  await run("stray-collector");
  const headsAfter = disk.headsAfter.bind(disk);
  const damage = (row) => (isReadable || row.path !== "/z" ? row : { ...row, head: Uint8Array.of(255) });
  const content = new Uint8Array(PAGE_BYTES); // each page is full
  using _ = spyOn(disk, "headsAfter").mockImplementation((after) =>
    headsAfter(after, 3).map((row) => ({ ...damage(row), content })),
  );
  using call = answerInstead(() => undefined);
  skip(HOUR_MS);
  await run("stray-collector");
  expect(new Set(call.mock.calls.flatMap(([, , { read }]) => read?.path ?? []))).toEqual(new Set(["/z"]));
  expect([chunkFiles().length, disk.chunksAfter("", 9).length]).toEqual([1, 1]);
});

test("without a trash, the tombstones of finished uploads go in the next round, and open uploads stay", async () => {
  const { cluster, until, put, putAndDelete, run } = await bucketWith({ hasNoTrash: true });
  cluster.runtime.advance(16_000); // the first sweep is over
  const [finished, open] = ["0", "1"].map((digit) => uploadName("/b/f", digit.repeat(16)));
  await until(Promise.all([putAndDelete(finished), put(open), put("/b/f")]));
  await run("lifecycle");
  expect(cluster.disk(1).store.pathsAfter("upload ", 9)).toEqual([open]);
});

test("a long pass of an idle store does not leave the lifecycle worker behind for the rest of the day", async () => {
  const { cluster, client, until, skip, wake } = await collectingCluster();
  const findingsAfter = async (spanMs: number) => {
    skip(spanMs);
    return workerFindings({ status: await until(client.status({ workers: true })) });
  };
  skip(DAY_MS - (cluster.runtime.clock.wallMs() % DAY_MS));
  const pass = Promise.withResolvers();
  using _ = interrupt(LifecycleCollector, "round", () => pass.promise);
  wake("lifecycle");
  expect(await findingsAfter(7 * HOUR_MS)).toHaveLength(1);
  pass.resolve();
  skip(0);
  wake("lifecycle");
  expect(await findingsAfter(HOUR_MS)).toEqual([]);
});

test.each([
  ["does not wait", "another replica has one", { n: 2, w: 2 }],
  ["waits", "its files have no other replica", { nodes: 2, partitions: 16 }],
])("a full disk %s for an index that is being built if %s", async (what, _, shape) => {
  const { cluster, trash, skip, fill, purgedOf } = await purgingCluster(shape);
  const deleted = namesIn("/b", 12);
  await trash(deleted);
  skip(MINUTE_MS);
  {
    const building = { reclaimed: { replaced: { entries: [], hasMore: true, isStale: true } } };
    using _peer = answerInstead(
      ({ reclaim }) => reclaim?.replacedAfter && sleep(cluster.runtime.timers, 1_000).then(() => building),
    );
    fill();
    expect((await purgedOf(deleted)).length === 0).toBe(what === "waits");
  }
  cluster.runtime.advance(3_000);
  expect(await purgedOf(deleted)).not.toEqual([]);
});
