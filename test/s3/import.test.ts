/** Imports from another S3 service. Here, both buckets are in one cluster. */

import { afterAll, beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import { realRuntime } from "../../src/runtime/runtime.ts";
import { copyVersion, missingVersions } from "../../src/s3/import/objects.ts";
import { pairsOf } from "../../src/s3/import/pairing.ts";
import { RemoteBucket } from "../../src/s3/import/remote-bucket.ts";
import { SettingsImport } from "../../src/s3/import/settings.ts";
import { LONG } from "../long.ts";
import { ServedS3 } from "./served.ts";

setDefaultTimeout(600_000); // for busy machines; Bun resets it after each file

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
    for (const version of await missingVersions(s3.client, pair)) {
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
  expect(await contents(a)).toEqual(["one", undefined]);
  expect(await importVersions(4)).toBe(4);
  expect([await importVersions(), await importVersions()]).toEqual([3, 0]);
  expect(await contents(a)).toEqual(["one", undefined, undefined, "two", "one"]);
  expect(await contents(b)).toEqual(["gone", undefined]);
  expect(await contents("/new/copy/c")).toEqual(["new", "old", "new"]);
  expect(await contents("/new/copy/d")).toEqual(["new"]);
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
