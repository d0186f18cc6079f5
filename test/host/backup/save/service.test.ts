/** Targets that are services, with proxies, quotas, versions and archives, and what a run reports about them. */
import { expect, test } from "bun:test";
import { createServer } from "node:http";
import { Readable } from "node:stream";
import { realRuntime } from "../../../../src/adapters/runtime/runtime.ts";
import { BackupLock } from "../../../../src/host/backup/save/lock.ts";
import { BucketTarget } from "../../../../src/host/backup/target/bucket-target.ts";
import { ArchivedFile } from "../../../../src/host/backup/target/target.ts";
import { startMinio } from "../../../frontends/s3/minio/server.ts";
import { LONG } from "../../../support/long.ts";
import { codeFrom } from "../../../support/refusal.ts";
import { temporaryDirs } from "../../../support/temporary-dirs.ts";
import { ok } from "../../minio/answers.ts";

const temporary = temporaryDirs();
const { timers, random } = realRuntime("quiet");
const WITHOUT_PAUSES = { random, timers: { after: (ms, work) => timers.after(ms > 60_000 ? ms : 0, work), soon() {} } };
const BYTES = Buffer.from("0123456789");
const RANGE = { offset: 2, length: 3 };
const LISTING = `<ListBucketResult><IsTruncated>false</IsTruncated>
  <Contents><Key>a</Key><Size>10</Size><StorageClass>GLACIER</StorageClass></Contents></ListBucketResult>`;

const refusal = (status, code, more = "") => [status, `<Error><Code>${code}</Code>${more}</Error>`];

function targetAt({ endpoint, accessKey = "key", secretKey = "secret", prefix = "" }) {
  const place = { endpoint: new URL(endpoint), bucket: "safe", prefix, region: "us-east-1" };
  return new BucketTarget({ ...place, accessKey, secretKey, runtime: WITHOUT_PAUSES });
}

/** Gives the answers in turn, and repeats the last one. A body that is a function yields pieces, without Content-Length. */
async function answering(...answers) {
  const server = createServer((request, response) => {
    const next = () => (answers.length > 1 ? answers.shift() : answers[0]);
    const [status, body, headers] = request.resume().url.includes("list-type") ? [200, LISTING] : next();
    if (typeof body === "function") Readable.from(body()).pipe(response.writeHead(status, headers));
    else response.writeHead(status, { ...headers, "content-length": body.length }).end(body);
  });
  await new Promise((resolve) => server.listen(0, "127.0.0.1", resolve));
  const target = targetAt({ endpoint: `http://127.0.0.1:${server.address().port}` });
  return Object.assign(target, { [Symbol.dispose]: () => server.close().closeAllConnections() });
}

test.each([200, 404, 416])(
  "a proxy's page with the status %d is neither a file, nor its absence, nor a change",
  async (status) => {
    using target = await answering([status, "<html>Sign in</html>", { "content-type": "text/html" }]);
    const calls = [target.get("a"), target.get("a", RANGE), target.put("a", BYTES), target.delete("packs/a")];
    expect(await Promise.all(calls.map(codeFrom))).toEqual(Array(4).fill("NODE_UNREACHABLE"));
  },
);

test("a missing key, a missing bucket and an archived object are told apart", async () => {
  using target = await answering(refusal(404, "NoSuchKey"), refusal(404, "NoSuchBucket"), refusal(403, "InvalidObjectState"));
  expect([await target.get("a"), await codeFrom(target.get("a"))]).toEqual([undefined, "NOT_FOUND"]);
  expect(await target.get("a").catch((error) => error)).toBeInstanceOf(ArchivedFile);
  expect(await Array.fromAsync(target.list(""))).toMatchObject([{ mayBeArchived: true }]);
});

test("a file is read although its range is ignored, its length is dropped or its type is text", async () => {
  using target = await answering([
    200,
    () => ["0", "123", "456", "789"],
    { "content-type": "text/html", "x-amz-request-id": "1" },
  ]);
  expect([await target.get("a"), await target.get("a", RANGE)].map(String)).toEqual(["0123456789", "234"]);
});

test("an endless answer, a cut one and another range are not taken for damage", async () => {
  function* endless() {
    for (;;) yield Buffer.alloc(65_536);
  }
  const ranged = (body, range) => [206, body, { "content-range": `bytes ${range}/10` }];
  for (const answer of [[200, endless], [200, () => ["0", "1"]], ranged(endless, "2-4"), ranged("012", "0-2")]) {
    using target = await answering(answer);
    expect(await codeFrom(target.get("a", RANGE))).toBe("NODE_UNREACHABLE");
  }
});

test("a put survives passing failures, and its version ID does not prove versioning", async () => {
  const failures = [refusal(409, "OperationAborted"), [520, ""], refusal(200, "InternalError")];
  using target = await answering(...failures, [200, "", { "x-amz-version-id": "1" }], refusal(403, "AccessDenied"));
  await target.put("a", BYTES);
  expect(await target.rules()).toEqual({ keepsVersions: "unknown", deletesByAge: "unknown" });
});

/** The rules of a bucket that gives this answer about its lifecycle, hides its versioning, and adds `headers` to changes. */
async function rulesOf([status, body], headers = {}) {
  using server = Bun.serve({
    hostname: "127.0.0.1",
    port: 0,
    fetch({ method, url }) {
      if (method !== "GET") return new Response(null, { headers });
      return url.includes("?lifecycle") ? new Response(body, { status }) : new Response(null, { status: 403 });
    },
  });
  const target = targetAt({ endpoint: server.url.href, prefix: "store" });
  await target.put("packs/a", BYTES);
  await target.delete("packs/a");
  return await target.rules();
}

const lifecycle = (rule) => [200, `<LifecycleConfiguration><Rule>${rule}</Rule></LifecycleConfiguration>`];
const enabled = (rule) => lifecycle(`<Status>Enabled</Status>${rule}`);
const EXPIRY = "<Expiration><Days>30</Days></Expiration>";
const EXPIRY_HEADER = { "x-amz-expiration": 'expiry-date="Tue, 01 Jan 2030 00:00:00 GMT", rule-id="r"' };

test.each([
  EXPIRY,
  "<Filter/><Expiration><Date>2030-01-01T00:00:00Z</Date></Expiration>",
  `<Prefix>sto</Prefix>${EXPIRY}`,
  `<Filter><And><Prefix>store/packs/0</Prefix><ObjectSizeGreaterThan>9</ObjectSizeGreaterThan></And></Filter>${EXPIRY}`,
])("a rule that deletes the backup is noticed without any header: %s", async (rule) => {
  expect(await rulesOf(enabled(rule))).toMatchObject({ deletesByAge: true });
});

test.each([
  enabled("<NoncurrentVersionExpiration><NoncurrentDays>7</NoncurrentDays></NoncurrentVersionExpiration>"),
  enabled("<Expiration><ExpiredObjectDeleteMarker>true</ExpiredObjectDeleteMarker></Expiration>"),
  enabled(`<Prefix>store2/</Prefix>${EXPIRY}`),
  enabled(`<Filter><Prefix>store/logs/</Prefix></Filter>${EXPIRY}`),
  enabled(`<Filter><And><Tag><Key>a</Key><Value>b</Value></Tag></And></Filter>${EXPIRY}`),
  lifecycle(`<Status>Disabled</Status>${EXPIRY}`),
  refusal(404, "NoSuchLifecycleConfiguration"),
])("a harmless setting counts for more than an expiry header: %d %s", async (status, body) => {
  expect(await rulesOf([status, body], EXPIRY_HEADER)).toMatchObject({ deletesByAge: false });
});

test("an answer that is no lifecycle configuration of S3 leaves the rules unknown", async () => {
  for (const answer of [
    refusal(501, "NotImplemented"),
    [404, "<html/>"],
    [200, LISTING],
    lifecycle("<Action><Delete/></Action>"),
  ])
    expect(await rulesOf(answer)).toMatchObject({ deletesByAge: "unknown" });
});

test("headers still warn a key that may not read the settings", async () => {
  const denied = refusal(403, "AccessDenied");
  expect(await rulesOf(denied, EXPIRY_HEADER)).toMatchObject({ deletesByAge: true });
  expect(await rulesOf(denied, { ...EXPIRY_HEADER, "x-amz-version-id": "1" })).toMatchObject({ deletesByAge: "suspected" });
  expect(await rulesOf(denied, { "x-amz-delete-marker": "true" })).toMatchObject({ keepsVersions: true });
});

test("a target lists and deletes only below its own prefix", async () => {
  const requests = [];
  using server = Bun.serve({
    hostname: "127.0.0.1",
    port: 0,
    fetch({ method, url }) {
      const { pathname, searchParams } = new URL(url);
      requests.push(`${method} ${searchParams.get("prefix") ?? pathname}`);
      return new Response(method === "GET" ? LISTING.replace("<Key>", `<Key>${searchParams.get("prefix")}`) : null);
    },
  });
  const target = targetAt({ endpoint: server.url.href, prefix: "nightly" });
  await Array.fromAsync(target.list("packs/"));
  await target.delete("packs/a");
  expect(requests).toEqual(["GET nightly/packs/", "DELETE /safe/nightly/packs/a"]);
});

test("a redirect names the host and the region", async () => {
  const place = "<Bucket>safe</Bucket><Endpoint>safe.s3.test</Endpoint><Region>north</Region>";
  using target = await answering(refusal(301, "PermanentRedirect", place));
  expect(await target.get("a").catch(({ details }) => details.hint)).toMatch(/AWS_REGION=north.*https:\/\/s3\.test:/);
});

test("a bucket that refuses even an empty lock is not worked on, and the error names its quota", async () => {
  using target = await answering(refusal(400, "XMinioAdminBucketQuotaExceeded"));
  const outcome = await new BackupLock(target, timers).holding(async () => "worked").catch(({ details }) => details.hint);
  expect(outcome).toContain("Raise its quota");
});

test.if(LONG)("MinIO's versioning, quota and expiry are noticed, but not a rule for noncurrent versions", async () => {
  await using minio = await startMinio(temporary());
  const target = targetAt(minio);
  await target.create();
  const rulesWith = async (query, body) => {
    await ok(minio, "PUT", "safe", { query, body });
    await target.put("a", BYTES);
    return await target.rules();
  };
  const withRule = (action) =>
    rulesWith(
      "lifecycle",
      `<LifecycleConfiguration><Rule><ID>r</ID><Status>Enabled</Status><Filter/>${action}</Rule></LifecycleConfiguration>`,
    );
  expect(await target.rules()).toEqual({ keepsVersions: false, deletesByAge: false });
  await rulesWith("versioning", "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>");
  const harmless = "<NoncurrentVersionExpiration><NoncurrentDays>7</NoncurrentDays></NoncurrentVersionExpiration>";
  expect(await withRule(harmless)).toEqual({ keepsVersions: true, deletesByAge: false });
  expect(await withRule("<Expiration><Days>90</Days></Expiration>")).toMatchObject({ deletesByAge: true });
  const parts = await Promise.all([2, 8, 10].map((offset) => target.get("a", { offset, length: 3 })));
  expect(parts.map(String)).toEqual(["234", "89", ""]);
  const body = JSON.stringify({ quota: 1_000, size: 1_000, quotatype: "hard" });
  await ok(minio, "PUT", "minio/admin/v3/set-bucket-quota", { query: "bucket=safe", body });
  expect(await codeFrom(target.put("pack", Buffer.alloc(12 * 2 ** 20)))).toBe("STORAGE_FULL");
});
