/** Imports from another S3 service. Here, both buckets are in one cluster. */

import { afterAll, beforeAll, expect, test } from "bun:test";
import { realRuntime } from "../../../../src/adapters/runtime/runtime.ts";
import { Buckets } from "../../../../src/frontends/buckets/buckets.ts";
import { storedVersions } from "../../../../src/frontends/buckets/versions.ts";
import { Windows } from "../../../../src/frontends/buckets/windows.ts";
import { copyBucket } from "../../../../src/frontends/s3/import/copy-bucket.ts";
import { copyVersion, missingVersions } from "../../../../src/frontends/s3/import/objects.ts";
import { pairsOf } from "../../../../src/frontends/s3/import/pairing.ts";
import { SettingsImport, uncarriedSettings } from "../../../../src/frontends/s3/import/settings.ts";
import { RemoteBucket } from "../../../../src/frontends/s3-client/remote-bucket.ts";
import { LONG } from "../../../support/long.ts";
import { ServedS3 } from "../served.ts";

let s3: ServedS3;
let remote: RemoteBucket;
let settings: SettingsImport;
const skipped: string[] = [];

beforeAll(async () => {
  s3 = await ServedS3.start();
  remote = bucketOf("old");
  await s3.send("PUT", "/old", "", { "x-amz-bucket-object-lock-enabled": "true" });
  settings = settingsImport(remote, "/new/copy");
  expect(await settings.begin()).toBe(true);
});

afterAll(async () => {
  await s3[Symbol.asyncDispose]();
});

function bucketOf(bucket: string): RemoteBucket {
  return new RemoteBucket({ ...s3.gateway, endpoint: new URL(s3.gateway.endpoint), bucket, runtime: realRuntime("warn") });
}

function settingsImport(from: RemoteBucket, directory: string): SettingsImport {
  const onSkipped = (what: string) => void skipped.push(what);
  const runtime = realRuntime("warn");
  return new SettingsImport({
    client: s3.client,
    runtime,
    remote: from,
    prefix: "",
    directory,
    by: "",
    dryRun: false,
    onSkipped,
  });
}

/** Copies at most so many versions, as if it was interrupted then. Returns how many. */
async function importVersions(most = Number.POSITIVE_INFINITY): Promise<number> {
  let count = 0;
  for await (const pair of pairsOf(s3.client, remote.list("", true), { prefix: "", directory: "/new/copy" })) {
    for (const version of missingVersions(pair.versions, await Array.fromAsync(storedVersions(s3, pair.path)))) {
      if (count === most) return count;
      await copyVersion(s3.client, remote, version, pair.path, "");
      count += 1;
    }
  }
  return count;
}

/** All versions of an object, oldest first. Undefined: a deletion. */
async function contents(path: string): Promise<readonly (string | undefined)[]> {
  const versions = (await s3.client.versions(path)).toReversed();
  const content = async (version: number) => Buffer.from((await s3.client.read(path, { version })).bytes).toString();
  return await Promise.all(versions.map(({ version, tombstone }) => (tombstone ? undefined : content(version))));
}

test("versions are imported in their order, and never twice", async () => {
  const put = (path: string, body: string) => s3.send("PUT", path, body, { "x-amz-meta-a": body });
  await put("/old/a%20%2B", "one");
  await s3.send("DELETE", "/old/a%20%2B");
  await s3.send("DELETE", "/old/a%20%2B");
  for (const body of ["two", "one"]) await put("/old/a%20%2B", body);
  await put("/old/b", "gone");
  await s3.send("DELETE", "/old/b");
  // These were imported when only current versions could be.
  for (const path of ["/new/copy/c", "/new/copy/d", "/old/d"]) await put(path, "new");
  for (const body of ["old", "new"]) await put("/old/c", body);
  const [a, b] = ["/new/copy/a +", "/new/copy/b"];
  expect(await importVersions(2)).toBe(2);
  expect(await contents(a)).toStrictEqual(["one", undefined]);
  expect(await importVersions(4)).toBe(4);
  expect([await importVersions(), await importVersions()]).toEqual([3, 0]);
  expect(await contents(a)).toStrictEqual(["one", undefined, undefined, "two", "one"]);
  expect(await contents(b)).toStrictEqual(["gone", undefined]);
  expect(await contents("/new/copy/c")).toStrictEqual(["new", "old", "new"]);
  expect(await contents("/new/copy/d")).toStrictEqual(["new"]);
  expect((await s3.client.stat(a, { version: 4 })).version.metadata).toEqual({ a: "two" });

  await put("/old/b", "back");
  await s3.client.put(a, Buffer.from("written here"));
  expect([await importVersions(), await importVersions()]).toEqual([2, 0]);
  expect((await contents(a)).at(-1)).toBe("one");
  expect((await contents(b)).at(-1)).toBe("back");
});

test.if(LONG)("locks and lifecycle rules are imported, too", async () => {
  const until = new Date(Date.now() + 3_600_000).toISOString();
  const lock = { "x-amz-object-lock-mode": "COMPLIANCE", "x-amz-object-lock-retain-until-date": until };
  await s3.send("PUT", "/old/locked", "text", lock);
  expect(await importVersions()).toBe(1);
  expect((await s3.send("GET", "/new/copy/locked?retention")).xml?.textOf("RetainUntilDate")).toBe(until);

  const rule = (filter: string) =>
    `<Rule><ID>a</ID>${filter}<Status>Enabled</Status><Expiration><Days>1</Days></Expiration></Rule>`;
  const setRules = (rules: string) =>
    s3.send("PUT", "/old?lifecycle", `<LifecycleConfiguration>${rules}</LifecycleConfiguration>`);
  await setRules(rule("<Prefix>tmp/</Prefix>"));
  await settings.finish();
  const imported = async () => (await s3.send("GET", "/new?lifecycle")).xml?.first("Rule")?.textOf("Prefix");
  expect(await imported()).toBe("copy/tmp/");
  await setRules(rule("<Prefix>other/</Prefix>"));
  await settings.finish();
  expect([await imported(), skipped]).toEqual(["copy/tmp/", []]);
});

test("a bucket without objects is imported, too", async () => {
  await s3.send("PUT", "/empty");
  const empty = bucketOf("empty");
  const copied = settingsImport(empty, "/empty-too");
  expect(await copied.begin()).toBe(false);
  await copied.finish();
  expect((await s3.send("PUT", "/empty-too/a", "text")).status).toBe(200);
});

test.if(LONG)("an import can keep times, version IDs, the policy, the quota and the tags", async () => {
  const path = "/old/kept";
  const ids = [];
  for (const body of ["one", undefined, "two"])
    ids.push((await s3.send(body ? "PUT" : "DELETE", path, body)).headers.get("x-amz-version-id"));
  const Statement = { Effect: "Allow", Principal: "*", Action: "s3:GetObject", Resource: "arn:aws:s3:::kept/kept" };
  const source = Object.assign(bucketOf("old"), {
    policy: async () => JSON.stringify({ Statement }),
    quotaBytes: async () => 1e9,
  });
  await s3.send("PUT", "/old?tagging", "<Tagging><TagSet><Tag><Key>a</Key><Value>b</Value></Tag></TagSet></Tagging>");
  const { accessKey } = s3.gateway;
  const options = {
    remote: source,
    prefix: "",
    runtime: realRuntime("warn"),
    keep: { times: true, versionIds: true, policy: true, quota: true, tags: true },
    policyAuthor: { client: s3.client, caller: { name: accessKey, accessKey } },
  };
  const notices = [];
  const output = { row() {}, notice: (text) => notices.push(text) };
  const context = { output, report: { failed: 0, attempt: (_, work) => work(), guard: (_, work) => work() } };
  const run = (directory: string, dryRun = false) =>
    copyBucket(s3.client, { ...options, directory, dryRun }, { ...context, progress: { advance() {} } });
  await run("/kept", true);
  expect((await s3.send("HEAD", "/kept")).status).toBe(404);
  await run("/kept");
  expect(notices).toEqual([expect.stringContaining("allows requests without a key")]);
  const times = async (bucket: string) => (await s3.send("GET", `/${bucket}?versions`)).text.match(/<LastModified>.*?</g);
  expect(await times("kept")).toEqual(await times("old"));
  const read = async (id: string, bucket = "kept") => await s3.send("GET", `/${bucket}/kept?versionId=${id}`);
  await s3.send("PUT", "/kept/kept", "", { "x-amz-copy-source": `/kept/kept?versionId=${ids[0]}` });
  expect([(await read(ids[0])).text, (await read(ids[2])).text]).toEqual(["one", "two"]);
  expect([(await read("unknown")).status, (await read("unknown", "old")).status]).toEqual([404, 400]);
  await s3.send("DELETE", `/kept/kept?versionId=${ids[0]}`);
  expect((await read(ids[0])).status).toBe(404);
  expect(await (await fetch(`${s3.gateway.endpoint}/kept/kept`)).text()).toBe("one");
  expect(await new Buckets(s3.client, options.runtime).require("kept")).toMatchObject({ quotaBytes: 1e9, tags: [["a", "b"]] });
  expect(await bucketOf("kept").quotaBytes()).toBe(1e9);
  for (const dryRun of [true, false]) await expect(run("/new", dryRun)).rejects.toMatchObject({ code: "WRONG_STATE" });
  await expect(run("/new/below")).rejects.toMatchObject({ code: "BAD_USAGE" });

  source.policy = async () => JSON.stringify({ Statement: { ...Statement, Principal: { AWS: "anna" } } });
  expect(await uncarriedSettings(source, "kept")).toMatchObject([{ setting: "policy", why: expect.stringContaining("anna") }]);
  for (const isAbsent of [true, false]) {
    source.policy = async () =>
      JSON.stringify({ Statement: { ...Statement, Condition: { Null: { "s3:versionid": isAbsent } } } });
    expect(await uncarriedSettings(source, "kept")).toHaveLength(isAbsent ? 1 : 0);
  }
});

test("an import says that the objects which an unversioned bucket already has keep their times", async () => {
  for (const path of ["/timeless", "/timed-later", "/timed-later/a"]) await s3.send("PUT", path);
  const notices = [];
  const parts = { client: s3.client, runtime: realRuntime("warn"), remote: bucketOf("timeless"), prefix: "", by: "" };
  const onNotice = (text) => notices.push(text);
  for (const directory of ["/timed-at-once", "/timed-later"])
    await new SettingsImport({ ...parts, directory, keep: { times: true }, onNotice }).begin();
  expect(notices).toEqual([expect.stringContaining("those already in timed-later keep theirs")]);
});

test("an import from a running MinIO skips a policy that would open more than it did there", async () => {
  const Statement = { Effect: "Allow", Principal: "*", Action: "s3:getobject", Resource: "arn:aws:s3:::closed/*" };
  const remote = Object.assign(bucketOf("old"), { policy: async () => JSON.stringify({ Statement }) });
  const { client } = s3;
  const { accessKey } = s3.gateway;
  const skipped = [];
  const settings = new SettingsImport({
    remote: Object.defineProperty(remote, "isMinio", { value: true }),
    client,
    runtime: realRuntime("warn"),
    prefix: "",
    directory: "/closed",
    by: "test",
    keep: { policy: true },
    policyAuthor: { client, caller: { name: accessKey, accessKey } },
    onSkipped: (why) => skipped.push(why),
  });
  await settings.begin();
  await settings.finish();
  expect(skipped).toContainEqual(expect.stringContaining("could allow s3:GetObject"));
  expect((await s3.send("GET", "/closed?policy")).status).toBe(404);
});

test("a version's original time is never in the future, and never before that of the version before it", async () => {
  const beganMs = Date.now();
  for (const originalAtMs of [5_000, 1_000, beganMs + 1e9]) await s3.client.put("/times/a", Buffer.from("a"), { originalAtMs });
  const [future, ...others] = (await s3.client.versions("/times/a")).map(({ writtenAtMs }) => writtenAtMs);
  expect(others).toEqual([5_000, 5_000]);
  expect(future).toBeWithin(beganMs - 1, Date.now() + 1);
});

test.if(LONG)("an import with times restarts the window only if it stores something", async () => {
  const runtime = realRuntime("warn");
  const windows = new Windows(s3.client, runtime);
  for (const path of ["/dated", "/dated/a", "/windowed"]) await s3.send("PUT", path);
  await windows.setKeep("windowed", 3_600_000, "");
  const startMs = async () => (await windows.facts("windowed")).keep.sinceMs;
  const options = { prefix: "", runtime, directory: "/windowed", keep: { times: true } };
  const report = { failed: 0, attempt: (_, work) => work() };
  const context = { output: { row() {}, notice() {} }, report, progress: { advance() {} } };
  const run = (source: RemoteBucket) => copyBucket(s3.client, { ...options, remote: source }, context);
  const firstMs = await startMs();
  await expect(run(bucketOf("mistyped"))).rejects.toMatchObject({ code: "NOT_FOUND" });
  const unreadable = Object.assign(bucketOf("dated"), { read: () => Promise.reject(new Error("denied")) });
  await expect(run(unreadable)).rejects.toThrow("denied");
  expect(await startMs()).toBe(firstMs);
  await run(bucketOf("dated"));
  const secondMs = await startMs();
  expect(secondMs).toBeGreaterThan(firstMs);
  expect([(await run(bucketOf("dated"))).same, await startMs()]).toEqual([1, secondMs]);
  await windows.close("windowed", "");
  await run(bucketOf("dated"));
  expect(await startMs()).toBeGreaterThan(secondMs);
});
