/** The record of the objects that a move has left out, and their fetch, with a cluster and a source in memory. */

import { expect, test } from "bun:test";
import { realRuntime } from "../../../src/adapters/runtime/runtime.ts";
import { sleep } from "../../../src/core/base/concurrency/sleep.ts";
import { QdfsError } from "../../../src/core/base/errors.ts";
import { leftOutName } from "../../../src/core/base/register-name.ts";
import { ROUND_INTERVAL_MS_MAX } from "../../../src/datanode/garbage/scheduling.ts";
import { Buckets } from "../../../src/frontends/buckets/buckets.ts";
import { LeftOutRecord, pageOfLeftOut } from "../../../src/frontends/buckets/left-out.ts";
import { keptVersions } from "../../../src/frontends/buckets/versions.ts";
import { fetchLeftOut } from "../../../src/frontends/s3/import/left-out.ts";
import { isFetched } from "../../../src/host/minio/read-back.ts";
import { ClusterSide } from "../../../src/host/sync/cluster-side.ts";
import { refuseMissing } from "../../../src/host/sync/existence.ts";
import { ignoredBy } from "../../../src/host/sync/ignored.ts";
import { BUCKET, openSite } from "../../frontends/s3/mirror/site.ts";
import { ServedS3 } from "../../frontends/s3/served.ts";
import { LONG } from "../../support/long.ts";
import { codeFrom } from "../../support/refusal.ts";

const DAY_MS = 86_400_000;
const NEW = Buffer.from("new");
const pathOf = (key: string) => `/${BUCKET}/${key}`;

/** Each key has these versions at the source. */
async function moved(keys: readonly string[], versions: readonly (string | undefined)[] = ["old"], settings = {}) {
  const hasVersions = versions.length > 1;
  const site = await openSite({ hasVersions, shape: { partitions: LONG ? 64 : 8 } });
  const { client, runtime, source, until } = site;
  for (const key of keys) for (const content of versions) source.write(key, content);
  const record = (hasList: boolean) =>
    until(new LeftOutRecord(client, BUCKET).add(keys.map(pathOf), hasList, "", () => undefined));
  await record(false);
  await until(
    site.buckets.create(BUCKET, "", false, { leftOut: "pending", versioned: hasVersions ? [{ fromMs: 0 }] : [], ...settings }),
  );
  const fetch = async (dryRun = false) => {
    const failures = [];
    const attempt = (path, work) =>
      work().catch(({ code }) => {
        report.failed = failures.push(`${path} ${code}`);
      });
    const report = { failed: 0, attempt };
    const context = { report, output: { row() {} }, progress: { advance() {} }, by: "" };
    return { ...(await fetchLeftOut({ client, runtime, remote: source, bucket: BUCKET, dryRun, ...context })), failures };
  };
  const passMonths = async () => {
    runtime.wallSkewMs += 90 * DAY_MS;
    await until(client.confirmClock(runtime.clock.wallMs())); // nothing ages by an unconfirmed jump
    site.wait(DAY_MS / 24);
  };
  const state = async () => (await until(site.buckets.readSettings(BUCKET))).leftOut;
  return { ...site, record, fetch, passMonths, state };
}

test.if(LONG)("only recorded keys are fetched, and none that was written or deleted, even after a purge", async () => {
  const many = Array.from({ length: 110 }, (_, index) => `many/ü\n${index}`);
  const site = await moved(["written", "deleted", "both", "renamed", "dir/a", "dir2", ...many]);
  const { client, until } = site;
  site.source.write("unrecorded", "old");
  expect((await until(client.names(pathOf(""), { deleted: true, after: pathOf("") }))).entries).toEqual([]);
  for (const key of ["written", "both", "temporary"]) await until(client.put(pathOf(key), NEW));
  for (const key of ["deleted", "both"]) await until(client.remove(pathOf(key)));
  await until(client.move(pathOf("temporary"), pathOf("renamed")));
  expect(await until(site.buckets.strikeLeftOut(pathOf("dir")))).toBe(1);
  expect(await until(codeFrom(client.put(pathOf("dir2"), NEW, { ifVersion: { version: 1 } })))).toBe("WRONG_STATE");
  await until(client.purge("/", { trash: true, versions: true }));
  site.cluster.crash(1);
  site.cluster.restart(1);
  await site.passMonths();
  expect(await site.versions("deleted")).toEqual([]);
  await site.record(true);

  expect(await until(site.fetch(true))).toMatchObject({ copied: 111, skipped: 5 });
  expect([await site.state(), site.source.reads]).toEqual(["pending", 0]);
  expect(await until(site.fetch())).toMatchObject({ copied: 111, skipped: 5, failures: [] });
  for (const key of ["deleted", "both", "dir/a", "unrecorded"]) expect(await site.contents(key)).toStrictEqual([]);
  for (const key of ["written", "renamed"]) expect(await site.contents(key)).toStrictEqual(["new"]);
  for (const key of ["dir2", many[109]]) expect(await site.contents(key)).toStrictEqual(["old"]);
  expect([await site.state(), (await until(site.fetch())).copied]).toEqual(["fetched", 0]);
});

test.each([[["old"]], [["1", "2", "3"]]])("a write or delete at any moment of a fetch of %j wins", async (versions) => {
  const keys = Array.from({ length: 30 }, (_, index) => `${index}`);
  const site = await moved(keys, versions);
  const changes = new Map();
  const read = site.source.read.bind(site.source);
  const change = async (key: string) => {
    await sleep(site.runtime.timers, 3 * versions.length * Number(key));
    await (Number(key) % 2 ? site.client.put(pathOf(key), NEW) : site.client.remove(pathOf(key)));
  };
  site.source.read = (object, work) => {
    if (!changes.has(object.key)) changes.set(object.key, change(object.key));
    return read(object, work);
  };
  const { copied, skipped, failures } = await site.until(site.fetch());
  await site.until(Promise.all(changes.values()));
  expect([copied > 0, skipped > 0, failures]).toEqual([true, true, []]);
  for (const key of keys) expect((await site.contents(key)).at(-1)).toBe(Number(key) % 2 ? "new" : undefined);
});

test.if(LONG)("an interrupted fetch resumes despite lifecycle rules, and two fetches store nothing twice", async () => {
  const versions = ["1", undefined, "2", "3", "4"];
  const site = await moved(["a"], versions, { lifecycle: [{ id: "all", prefix: "", tags: {}, expireAfterMs: DAY_MS }] });
  site.source.onRequest = async () => {
    if ((await keptVersions(site, pathOf("a"), {}))[0]?.version === 3) throw new QdfsError("NODE_UNREACHABLE", "cut");
  };
  expect((await site.until(site.fetch())).failures).toEqual(["/photos/a NODE_UNREACHABLE"]);
  expect(await site.until(codeFrom(site.client.get(pathOf("a"))))).toBe("WRONG_STATE");
  expect(await site.until(codeFrom(site.client.put(pathOf("a"), NEW, { ifVersion: { version: 3 } })))).toBe("WRONG_STATE");
  await site.until(site.client.put(pathOf("expires"), NEW));
  await site.passMonths();
  expect(await site.contents("expires")).toStrictEqual(["new", undefined]);
  site.source.onRequest = async () => {};
  await site.until(Promise.all([site.fetch(), site.fetch()]));
  expect(await site.contents("a")).toStrictEqual(versions);
});

test.each([
  ["a delete marker", [undefined, "1", "2"], 1, { expireMarkers: true }],
  ["an old version", ["1", "2", "3"], 2, { discardAfterMs: 1_000 }],
])("a lifecycle rule does not discard %s of an object whose fetch was interrupted", async (_, versions, fetched, rule) => {
  const site = await moved(["a"], versions, { lifecycle: [{ id: "all", prefix: "", tags: {}, ...rule }] });
  site.source.onRequest = async () => {
    if ((await keptVersions(site, pathOf("a"), {}))[0]?.version === fetched) throw new QdfsError("NODE_UNREACHABLE", "cut");
  };
  expect((await site.until(site.fetch())).failures).toEqual(["/photos/a NODE_UNREACHABLE"]);
  // Each rule discards one of these three versions, which shows that it has run.
  for (const key of ["control", "control"]) await site.until(site.client.put(pathOf(key), NEW));
  await site.until(site.client.remove(pathOf("marker"), { always: true }));
  site.wait(ROUND_INTERVAL_MS_MAX + 5_000);
  expect([...(await site.versions("control")), ...(await site.versions("marker"))]).toHaveLength(2);
  site.source.onRequest = async () => {};
  await site.until(site.fetch());
  expect(await site.contents("a")).toStrictEqual(versions);
});

test("an object that is missing or has an unreadable version stays in the record, until its bucket is deleted", async () => {
  const site = await moved(["damaged", "missing"], ["1", "22"]);
  site.source.objects.delete("missing");
  const read = site.source.read.bind(site.source);
  site.source.read = (object, work) =>
    object.sizeBytes === 2 ? Promise.reject(new QdfsError("CORRUPT", "")) : read(object, work);
  expect((await site.until(site.fetch())).failures.sort()).toEqual(["/photos/damaged CORRUPT", "/photos/missing NOT_FOUND"]);
  expect([await site.state(), await site.contents("damaged")]).toStrictEqual(["pending", []]);
  expect(await site.until(site.client.leftOut.read(pathOf("missing")))).toBeDefined();
  await site.until(site.buckets.remove(BUCKET, ""));
  expect(await site.until(site.client.leftOut.read(pathOf("missing")))).toBeUndefined();
});

test("a copy of a tree reports its left-out objects, and never takes one for deleted", async () => {
  const site = await moved(["dir/a", "dir/excluded", "dir/written", "dir2"]);
  const { client, until } = site;
  await until(client.put(pathOf("dir/written"), NEW));
  const sideOf = (root: string) => new ClusterSide(client, root, { ignored: ignoredBy(["excluded"], []) });
  const reported = async (side: ClusterSide) => {
    const paths = [];
    await until(side.reportLeftOut((path) => paths.push(path)));
    return paths.sort();
  };
  expect(await reported(sideOf(pathOf("dir")))).toEqual([pathOf("dir/a")]);
  expect(await reported(sideOf("/"))).toEqual([pathOf("dir/a"), pathOf("dir2")]);
  expect(await until(codeFrom(refuseMissing(client, pathOf("dir2"))))).toBe("WRONG_STATE");

  await until(client.put(leftOutName(`/${BUCKET}`), Buffer.from("damaged")));
  const side = sideOf(pathOf("dir"));
  await reported(side);
  const find = (name: string) => side.find({ name, kind: "file", location: name, sizeBytes: 0, modifiedAtMs: 0 });
  expect([await until(codeFrom(find("a"))), await until(find("b"))]).toEqual(["WRONG_STATE", undefined]);
});

test("the pages of left-out objects continue after one whose objects have all been written", async () => {
  const { client, until } = await moved(["b", "a"]);
  await until(client.put(pathOf("a"), NEW));
  expect(await until(pageOfLeftOut(client, "/", "", 1))).toEqual({ leftOut: [], nextAfter: pathOf("a") });
  expect(await until(pageOfLeftOut(client, "/", pathOf("a"), 1))).toEqual({ leftOut: [pathOf("b")], nextAfter: "" });
});

test("an object that MinIO serves but does not list is fetched, too", async () => {
  const site = await moved(["a", "a/b"], []);
  for (const key of ["a", "a/b"])
    site.source.write(key, "old", { "content-length": "3", "last-modified": new Date(1e12).toUTCString() });
  site.source.unlisted.add("a/b");
  expect(await site.until(site.fetch())).toMatchObject({ copied: 2, failures: [] });
  expect(await site.versions("a/b")).toMatchObject([{ sizeBytes: 3, writtenAtMs: 1e12 }]);
});

test("reads and conditional writes say that an object is left out, until it is fetched", async () => {
  const { client, until, fetch, contents } = await moved(["a", "replaced"]);
  const path = pathOf("a");
  await until(client.put(pathOf("replaced"), NEW));
  for (const attempt of [
    () => client.get(path),
    () => client.stat(path),
    () => client.head(path),
    () => client.move(path, pathOf("b")),
    () => client.move(pathOf("replaced"), path, { ifAbsent: true }),
    () => client.put(path, NEW, { ifAbsent: true }),
    () => client.remove(path, { ifVersion: { version: 1 } }),
  ])
    expect(await until(attempt().catch((error) => error.details))).toMatchObject({ leftOut: true });
  expect(await until(isFetched(client, path))).toBe(false);
  await until(fetch());
  expect([await contents("a"), await contents("replaced")]).toStrictEqual([["old"], ["new"]]);
  expect([await until(isFetched(client, path)), await until(isFetched(client, pathOf("replaced")))]).toEqual([true, false]);
});

test.if(LONG)("S3 never answers that a left-out object is absent", async () => {
  await using s3 = await ServedS3.start();
  await s3.client.leftOut.add("/data/a");
  await new Buckets(s3.client, realRuntime("quiet")).create("data", "", false, { leftOut: "pending" });
  for (const [method, path, headers] of [
    ["GET", "/data/a"],
    ["HEAD", "/data/a"],
    ["GET", "/data/a?tagging"],
    ["GET", `/data/a?versionId=${crypto.randomUUID()}`],
    ["PUT", "/data/b", { "x-amz-copy-source": "/data/a" }],
    ["PUT", "/data/a", { "if-none-match": "*" }],
    ["PUT", "/data/a", { "if-match": "*" }],
    ["DELETE", "/data/a", { "if-match": "*" }],
  ])
    expect((await s3.send(method, path, undefined, headers)).status, `${method} ${path}`).toBe(503);
  expect((await s3.send("GET", "/data/b")).status).toBe(404);
  expect((await s3.send("PUT", "/data/a", "new")).status).toBe(200);
  expect((await s3.send("GET", "/data/a")).status).toBe(200);
});
