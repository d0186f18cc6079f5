/** An import or a mirror must not publish uploads whose public ACLs the source has ignored. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import { realRuntime } from "../../../../src/adapters/runtime/runtime.ts";
import { newToken } from "../../../../src/cli/locations/new-token.ts";
import { Buckets } from "../../../../src/frontends/buckets/buckets.ts";
import { withIgnoredAcls } from "../../../../src/frontends/buckets/minio-acls.ts";
import { copyBucket } from "../../../../src/frontends/s3/import/copy-bucket.ts";
import { isAwsOrCeph } from "../../../../src/frontends/s3-client/connection.ts";
import { RemoteBucket } from "../../../../src/frontends/s3-client/remote-bucket.ts";
import { patientClient } from "../../../support/patient-client.ts";
import { SharedConsole } from "../../console/shared-console.ts";
import { BUCKET, openSite } from "../mirror/site.ts";
import { ServedS3 } from "../served.ts";

const runtime = realRuntime("quiet");
let s3: ServedS3;

beforeAll(async () => {
  s3 = await ServedS3.start();
  await s3.send("PUT", "/old");
  await s3.send("PUT", "/old/a", "a");
});
afterAll(() => s3[Symbol.asyncDispose]());

const sourceAt = (endpoint = s3.gateway.endpoint, bucket = "old") =>
  new RemoteBucket({ ...s3.gateway, endpoint: new URL(endpoint), bucket, runtime });
const unknownSource = (bucket?: string) => Object.defineProperty(sourceAt(undefined, bucket), "honorsAcls", { value: false });
const settingsOf = (bucket: string) => new Buckets(s3.client, runtime).readSettings(bucket);
const ignoresAcls = async (bucket: string) => (await settingsOf(bucket))?.publicAccessBlock?.ignorePublicAcls === true;

/** Returns the notices. */
async function importInto(
  directory: string,
  { client = s3.client, remote = unknownSource(), dryRun = false, deletes = false, onCopied = () => {} } = {},
) {
  const notices: string[] = [];
  const run = (_, work) => work();
  const output = { row() {}, notice: (text) => notices.push(text) };
  const context = { output, report: { failed: 0, attempt: run, guard: run }, progress: { advance() {} }, by: "", onCopied };
  await copyBucket(client, { remote, bucket: "old", prefix: "", runtime, directory, dryRun, deletes }, context);
  return notices;
}

test.each([
  ["MinIO", true, false],
  ["Silo", true, false],
  ["RustFS", false, false],
  ["", false, false],
  ["AmazonS3", false, false],
  ["Ceph Object Gateway (squid)", false, true],
])("the Server header %j tells whether a source is MinIO, and whether it honors ACLs", async (server, isMinio, honorsAcls) => {
  const fetch = () => new Response("<VersioningConfiguration/>", { headers: server ? { server } : {} });
  await using service = Bun.serve({ hostname: "127.0.0.1", port: 0, fetch });
  const remote = sourceAt(service.url.href);
  await remote.setting("versioning");
  expect([remote.isMinio, remote.honorsAcls]).toEqual([isMinio, honorsAcls]);
});

test.each([
  ["s3.amazonaws.com", "AmazonS3", true],
  ["s3.eu-central-1.amazonaws.com", "AmazonS3", true],
  ["s3-fips.dualstack.us-east-1.amazonaws.com", "AmazonS3", true],
  ["bucket.vpce-1a2b.s3.us-east-1.vpce.amazonaws.com", "AmazonS3", true],
  ["s3.cn-north-1.amazonaws.com.cn", "AmazonS3", true],
  ["s3.example.com", "AmazonS3", false],
  ["ec2-192-0-2-1.compute-1.amazonaws.com", "AmazonS3", false],
  ["s3-1234.us-east-1.elb.amazonaws.com", "MinIO", false],
])("%s with the Server header %s is AWS: %p", (host, server, isAws) => {
  expect(isAwsOrCeph(new URL(`https://${host}`), server)).toBe(isAws);
});

test("uploads stay private in a bucket from an unknown service, and the import says so once", async () => {
  expect(await importInto("/fresh", { dryRun: true })).toEqual([]);
  expect(await settingsOf("fresh")).toBeUndefined();
  expect(await importInto("/fresh")).toEqual([expect.stringContaining("qdfs bucket set fresh --public-acls honor")]);
  expect(await importInto("/fresh")).toEqual([]);
  expect((await s3.send("PUT", "/fresh/b", "b", { "x-amz-acl": "public-read" })).status).toBe(200);
  expect((await fetch(`${s3.gateway.endpoint}/fresh/b`)).status).toBe(403);
});

test("an empty target, a new bucket around the target, and the target of an interrupted import ignore public ACLs", async () => {
  await s3.send("PUT", "/empty");
  await importInto("/empty");
  await importInto("/around/folder");
  const onCopied = () => {
    throw new Error("interrupted");
  };
  await expect(importInto("/halfway", { onCopied })).rejects.toThrow("interrupted");
  expect(await Promise.all(["empty", "around", "halfway"].map(ignoresAcls))).toEqual([true, true, true]);
});

test("an import into the root directory protects each bucket that it creates, and no other", async () => {
  const keys = ["first/a", "first/b", "second/", "busy/a", "plain", "Not a bucket/a", "twin/a"];
  for (const path of ["/folders", "/busy", "/busy/own", ...keys.map((key) => `/folders/${key}`)]) await s3.send("PUT", path);
  await s3.client.put("/twin", Buffer.from("a file"));
  expect(await importInto("/", { remote: unknownSource("folders") })).toHaveLength(3);
  expect(await Promise.all(["first", "second", "busy", "plain"].map(ignoresAcls))).toEqual([true, true, false, false]);
});

test("a bucket from qdfs, one that is in use, and one that has chosen still honor public ACLs", async () => {
  expect(await importInto("/used", { remote: sourceAt() })).toEqual([]);
  expect(await importInto("/used")).toEqual([]);
  await new Buckets(s3.client, runtime).create("chosen", "", false, withIgnoredAcls({}, false));
  expect(await importInto("/chosen")).toEqual([]);
  expect(await Promise.all(["used", "chosen"].map(ignoresAcls))).toEqual([false, false]);
});

test.each([false, true])("a mirror's bucket honors public ACLs only if its source does (%p)", async (honorsAcls) => {
  const site = await openSite({ hasFeed: honorsAcls });
  Object.assign(site.source, { honorsAcls });
  const said: string[] = [];
  await site.start({ say: (text) => said.push(text) });
  await site.caughtUp();
  const { publicAccessBlock } = await site.until(site.buckets.readSettings(BUCKET));
  expect(publicAccessBlock?.ignorePublicAcls ?? false).toBe(!honorsAcls);
  expect(said.filter((text) => text.includes("--public-acls honor"))).toHaveLength(honorsAcls ? 0 : 1);
});

test("a token that may not change the bucket's settings can still import", async () => {
  await using secure = await SharedConsole.start("secure");
  for (const [role, path, notices] of [
    ["writer", "/shared/folder", []],
    ["editor", "/edited", [expect.stringContaining("qdfs bucket set edited --public-acls ignore")]],
  ]) {
    const { token } = await newToken(secure.s3.client, [secure.address], { name: role, role, prefixes: [path], untilMs: 0 });
    const client = await patientClient({ addresses: [token] });
    expect(await importInto(path, { client }).finally(() => client.close())).toEqual(notices);
    expect(await secure.s3.client.versions(`${path}/a`)).toHaveLength(1);
  }
});

// This test comes last, because it deletes the objects of the others.
test("--delete keeps the buckets that an import into the root directory has created", async () => {
  await using other = await ServedS3.start();
  for (const path of ["/old", "/old/created/a"]) await other.send("PUT", path);
  const source = new RemoteBucket({ ...other.gateway, endpoint: new URL(other.gateway.endpoint), bucket: "old", runtime });
  const remote = Object.defineProperty(source, "honorsAcls", { value: false });
  for (const deletes of [false, true]) await importInto("/", { remote, deletes });
  expect((await s3.client.names("/created/")).entries.map(({ name }) => name)).toEqual(["/created/", "/created/a"]);
});
