/** Nothing that copies a bucket fills a target that is more public than the source. */

import { afterAll, beforeAll, expect, test } from "bun:test";
import { realRuntime } from "../../../../src/adapters/runtime/runtime.ts";
import { bucketsMeantBy, checkBucketCopy, checkSync } from "../../../../src/cli/locations/bucket-copy.ts";
import { Buckets } from "../../../../src/frontends/buckets/buckets.ts";
import { parsePolicy } from "../../../../src/frontends/iam/policy/parse.ts";
import { exposureOf, openedByCopy } from "../../../../src/frontends/iam/reach/wider-copy.ts";
import { copyBucket } from "../../../../src/frontends/s3/import/copy-bucket.ts";
import { beginMirror } from "../../../../src/frontends/s3/mirror/begin.ts";
import { RemoteBucket } from "../../../../src/frontends/s3-client/remote-bucket.ts";
import { xml } from "../../../../src/frontends/s3-protocol/xml.ts";
import { runCli } from "../../../cli/run-cli.ts";
import { BUCKET, openSite } from "../mirror/site.ts";
import { ServedS3 } from "../served.ts";

const runtime = realRuntime("quiet");
const PUBLIC = { publicRead: true };
const REFUSAL = { code: "WRONG_STATE", details: { hint: expect.stringContaining("--accept-wider-access") } };
let s3: ServedS3;
let buckets: Buckets;

beforeAll(async () => {
  s3 = await ServedS3.start();
  buckets = new Buckets(s3.client, runtime);
  for (const name of ["private", "open", "blocked", "site"])
    await buckets.create(name, "", false, name === "private" ? {} : PUBLIC);
  for (const path of ["/private/a", "/private/site/a", "/open/b", "/blocked/a"]) await s3.send("PUT", path, "x");
  await s3.send("PUT", "/blocked?publicAccessBlock", xml("PublicAccessBlockConfiguration", { RestrictPublicBuckets: true }));
});
afterAll(() => s3[Symbol.asyncDispose]());

/** A side is written as words: `read`, `listed`, `+PATTERN` and `-PATTERN` for statements, and `@PREFIX` for the copied part. */
function exposure(bucket: string, side: string) {
  const words = side.split(" ");
  const Statement = words
    .filter((word) => /^[+-]/.test(word))
    .map((word) => ({
      Effect: word[0] === "+" ? "Allow" : "Deny",
      Principal: "*",
      Action: "s3:GetObject",
      Resource: `arn:aws:s3:::${bucket}/${word.slice(1)}`,
    }));
  const policy = Statement.length === 0 ? [] : parsePolicy(JSON.stringify({ Statement }), bucket).statements;
  const settings = { publicRead: words.includes("read"), publicGrants: { id: "1", isListed: words.includes("listed") } };
  return exposureOf(bucket, words.find((word) => word[0] === "@")?.slice(1) ?? "", settings, policy);
}

test.each([
  ["", "", []],
  ["read", "", []],
  ["", "read", ["read"]],
  ["+*", "read", []],
  ["read", "read listed", ["list"]],
  ["+pub/*", "read", ["read"]],
  ["+pub/* @pub/", "read", []],
  ["+pub/*", "+pub/*", []],
  ["+pub/* @other/", "+pub/*", ["read"]],
  ["", "+pub/* @other/", []],
  ["read -secret/*", "read", ["read"]],
  ["read -secret/*", "read -secret/*", []],
])("a copy from %j to %j opens %j", (source, target, opened) => {
  expect(openedByCopy(exposure("old", source), exposure("new", target))).toEqual(opened);
});

function importInto(bucket: string, directory: string, acceptsWiderAccess = false) {
  const remote = new RemoteBucket({ ...s3.gateway, endpoint: new URL(s3.gateway.endpoint), bucket, runtime });
  const run = (_, work) => work();
  const output = { row() {}, notice() {} };
  const context = { output, report: { failed: 0, attempt: run, guard: run }, progress: { advance() {} }, by: "" };
  const options = { remote, bucket, prefix: "", runtime, directory, dryRun: false, deletes: false, acceptsWiderAccess };
  return copyBucket(s3.client, options, context);
}

test("an import fills a public bucket only from a public source, or if that is accepted", async () => {
  for (const [source, target] of [
    ["private", "/site"],
    ["private", "/site/folder"],
    ["private", "/"],
    ["blocked", "/site"],
  ])
    await expect(importInto(source, target)).rejects.toMatchObject(REFUSAL);
  expect(await buckets.hasVersions([], "/site/", "/site/")).toBe(false);
  expect(await importInto("open", "/site")).toMatchObject({ copied: 1 });
  expect(await importInto("private", "/site", true)).toMatchObject({ copied: 2 });
});

test("cp, mv and sync check whole buckets, but no folder", async () => {
  const check = (from: string, to: string) =>
    checkBucketCopy({ client: s3.client, directory: from }, { client: s3.client, directory: to });
  for (const [from, to] of [
    ["/private", "/site"],
    ["/private", "/site/private"],
    ["/private", "/"],
    ["/", "/site"],
  ])
    await expect(check(from, to)).rejects.toMatchObject(REFUSAL);
  for (const [from, to] of [
    ["/open", "/site"],
    ["/open", "/private"],
    ["/private", "/new"],
    ["/private/site", "/site"],
    ["/", "/"],
  ])
    await check(from, to);
});

test("a sync from an encrypted cluster into an unencrypted one needs consent", async () => {
  const tree = (encrypted: boolean) => ({ client: { map: { ...s3.client.map, encrypted } }, directory: "/private/folder" });
  const sync = (from: boolean, to: boolean, acceptsUnencrypted = false) =>
    checkSync(tree(from), tree(to), { acceptsWiderAccess: false, acceptsUnencrypted });
  await expect(sync(true, false)).rejects.toMatchObject({ code: "NOT_ALLOWED" });
  await Promise.all([sync(true, false, true), sync(true, true), sync(false, false), sync(false, true)]);
});

test("wildcards stand for the buckets that they have matched, unless they pick files by name", () => {
  const meant = (pattern: string) => bucketsMeantBy(pattern, ["/one/a.jpg", "/two/d/b.jpg"]);
  expect(["/one/**", "/*/**/*.*", "/one/*.jpg", "/two/d/*"].map(meant)).toEqual([["/one"], ["/one", "/two"], [], []]);
});

test("a pattern for all of a bucket counts as the bucket", async () => {
  const run = (...words: string[]) => runCli([...words, "--supernode", s3.client.map.supernodes.join()]);
  const refusal = { stderr: expect.stringContaining("nothing was copied into the bucket site") };
  expect(await run("cp", "-r", "/private/*", "/site/all/")).toMatchObject(refusal);
  for (const pattern of ["/private/**", "/private/**/*", "/priv*/?*", "/{private,none}/{*,.*}"])
    for (const flags of [["-r"], []]) expect(await run("cp", ...flags, pattern, "/site/all/"), pattern).toMatchObject(refusal);
  await run("cp", "/private/a*", "/site/chosen/");
  expect(await s3.client.head("/site/chosen/a")).toBeDefined();
  expect(await run("mv", "/private/*", "/site/all/")).toMatchObject(refusal);
  expect(await s3.client.head("/site/all/a")).toBeUndefined();
  await run("cp", "-r", "/private/site/*", "/site/folder/");
  await run("cp", "-r", "/private/*", "/site/all/", "--accept-wider-access");
  for (const path of ["/site/folder/a", "/site/all/a"]) expect(await s3.client.head(path)).toBeDefined();
});

test("a mirror does not begin in a public bucket unless that is accepted", async () => {
  const site = await openSite({ hasFeed: true });
  site.source.policy = async () => undefined;
  await site.until(site.buckets.create(BUCKET, "", false, PUBLIC));
  const parts = {
    client: site.client,
    runtime: site.runtime,
    source: site.source,
    bucket: BUCKET,
    signal: new AbortController().signal,
  };
  await expect(site.until(beginMirror(parts, undefined, { say() {} }))).rejects.toMatchObject(REFUSAL);
  await site.start({ acceptsWiderAccess: true });
  await site.caughtUp();
});
