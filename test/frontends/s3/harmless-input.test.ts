/** Input that real clients send beyond Amazon's model is ignored, unless that could change or delete the wrong data. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import { realRuntime } from "../../../src/adapters/runtime/runtime.ts";
import { applyOptions, parseOptions } from "../../../src/frontends/buckets/bucket-options.ts";
import { Buckets } from "../../../src/frontends/buckets/buckets.ts";
import { acceptedRequest, operationOf } from "../../../src/frontends/s3/gateway/operations.ts";
import { parseRequest } from "../../../src/frontends/s3-protocol/request.ts";
import { xml } from "../../../src/frontends/s3-protocol/xml.ts";
import { MODEL } from "./amazon-model.ts";
import { ServedS3 } from "./served.ts";

const EMPTY_CRC = { "x-amz-checksum-crc32": "AAAAAA==" };
const EVERYBODY = { "x-amz-grant-read": 'uri="http://acs.amazonaws.com/groups/global/AllUsers"' };
let s3: ServedS3;
let buckets: Buckets;

beforeAll(async () => {
  s3 = await ServedS3.start();
  buckets = new Buckets(s3.client, realRuntime("quiet"));
  await s3.send("PUT", "/photos");
  await s3.send("PUT", "/photos/source", "new");
});
afterAll(() => s3[Symbol.asyncDispose]());

test.each([
  ["/source", { ...EMPTY_CRC, "x-amz-te": "append-md5" }],
  ["/source", { "x-amz-server-side-encryption": "AES256", "x-amz-from-the-future": "1", "x-amz-copy-source": "other/a" }],
  ["/source?versionId=&partNumber=", { "x-amz-expected-bucket-owner": "" }],
  ["?max-keys=&encoding-type=&start-after=", { "if-match": '"0"' }],
  ["/source", { "if-match": "" }],
  ["?list-type=2&marker=", {}],
  ["?versions&max-keys=&marker=", {}],
])("a read ignores %s %j", async (target, headers) => {
  const { status, text } = await s3.send("GET", `/photos${target}`, "", headers);
  expect([status, text]).toEqual([200, target.startsWith("/") ? "new" : expect.stringContaining("<Key>source</Key>")]);
});

test.each([
  ["?response-content-type=text%2Fhtml&trace=7", {}],
  ["", { range: "bytes=0-19999999" }],
  ["", { "x-amz-expires": "300", "x-amz-signedheaders": "host" }],
  ["", { "x-amz-grant-read": "", "x-amz-sdk-checksum-algorithm": "", "x-amz-checksum-algorithm": "" }],
  ["", { "x-amz-copy-source-if-match": '"0"', "x-amz-server-side-encryption-bucket-key-enabled": "false" }],
  ["", { "x-amz-object-lock-legal-hold": "OFF", "x-amz-object-lock-event-hold": "OFF" }],
  ["", { "x-amz-copy-source": "photos/source", ...EMPTY_CRC }],
  ["", { "x-amz-copy-source": "photos/source", "x-amz-copy-source-range": "" }],
])("a put ignores %s %j", async (query, headers) => {
  await s3.send("PUT", "/photos/a", "old");
  expect((await s3.send("PUT", `/photos/a${query}`, "x-amz-copy-source" in headers ? "" : "new", headers)).status).toBe(200);
  const read = await s3.send("GET", "/photos/a", "", { "x-amz-checksum-mode": "ENABLED" });
  expect([read.text, read.headers.get("x-amz-checksum-crc32")]).toEqual(["new", null]);
});

test.each([
  ["PUT", "", EMPTY_CRC, 400],
  ["PUT", "", { "x-amz-write-offset-bytes": "0" }, 501],
  ["PUT", "", { range: "bytes=3-5", "content-range": "bytes 3-5/6" }, 501],
  ["PUT", "", { range: "bytes=0-1", "if-none-match": "*" }, 412],
  ["PUT", "", { "x-amz-rename-source": "off" }, 501],
  ["PUT", "", { "if-match": "" }, 412],
  ["PUT", "", { "x-amz-copy-source": "" }, 400],
  ["PUT", "", { "x-amz-copy-source": "photos/source", "x-amz-copy-source-if-match-size": "4" }, 501],
  ["PUT", "", { "x-amz-grant-write": EVERYBODY["x-amz-grant-read"] }, 501],
  ["PUT", "", { "x-amz-grant-read": "id=qdfs, id=somebody" }, 501],
  ["PUT", "", { ...EVERYBODY, "x-amz-acl": "private" }, 400],
  ["PUT", "?uploadId=&partNumber=1", {}, 404],
  ["PUT", "?upload-id=1", {}, 501],
  ["PUT", "?If-Unmodified-Since=2000", {}, 501],
  ["DELETE", "?versionId=", {}, 400],
  ["DELETE", "?version_id=1", {}, 501],
  ["DELETE", "", { "x-amz-if-match-size": "4" }, 412],
  ["DELETE", "", { "x-amz-if-match-size": "" }, 400],
])("%s %s %j is refused, and changes nothing", async (method, query, headers, status) => {
  await s3.send("PUT", "/photos/a", "old");
  expect((await s3.send(method, `/photos/a${query}`, method === "PUT" ? "new" : "", headers)).status).toBe(status);
  expect((await s3.send("GET", "/photos/a")).text).toBe("old");
});

test.each(["x-amz-server-side-encryption", "x-amz-website-redirect-location"])("a deletion ignores an empty %s", async (name) => {
  await s3.send("PUT", "/photos/a", "old");
  expect((await s3.send("DELETE", "/photos/a", "", { [name]: "" })).status).toBe(204);
  expect((await s3.send("GET", "/photos/a")).status).toBe(404);
});

test("a put ignores no parameter of Amazon's model, except for those that describe a response", () => {
  const names = MODEL.flatMap(({ query, inputs }) => [
    ...query.map(([name]) => name),
    ...inputs.filter(({ place }) => place === "query").map(({ name }) => name),
  ]);
  for (const name of new Set(names.filter((one) => !/^(x|response)-/.test(one)))) {
    const request = parseRequest("PUT", `/photos/a?${name.toUpperCase().replaceAll("-", "")}=1`, []);
    expect(() => acceptedRequest(request, operationOf(request)), name).toThrow("does not support");
  }
});

test("parts and aborts ignore the headers of their upload", async () => {
  const repeated = { "if-none-match": "*", "x-amz-object-lock-mode": "GOVERNANCE", "x-amz-website-redirect-location": "/a" };
  const upload = `/photos/parts?uploadId=${(await s3.send("POST", "/photos/parts?uploads")).xml.textOf("UploadId")}`;
  expect((await s3.send("PUT", `${upload}&partNumber=1`, "x", repeated)).status).toBe(200);
  expect((await s3.send("DELETE", upload, "", repeated)).status).toBe(204);
});

test.each(["Suspended", "Enabled"])("DeleteObjects takes Size as a condition, with versioning %s", async (Status) => {
  const bucket = `/${Status.toLowerCase()}`;
  await s3.send("PUT", bucket);
  if (Status === "Enabled") await s3.send("PUT", `${bucket}?versioning`, xml("VersioningConfiguration", { Status }));
  const VersionId = (await s3.send("PUT", `${bucket}/a`, "hello")).headers.get("x-amz-version-id") ?? undefined;
  const remove = async (Size) => {
    const answer = await s3.send("POST", `${bucket}?delete`, xml("Delete", { Object: { Key: "a", VersionId, Size } }));
    return [answer.xml.first("Error")?.textOf("Code"), (await s3.send("HEAD", `${bucket}/a`)).status];
  };
  expect(await remove(6)).toEqual(["PreconditionFailed", 200]);
  expect(await remove(5)).toEqual([undefined, 404]);
  expect(await remove(5)).toEqual([undefined, 404]);
});

test("no spelling of a public grant gets past a policy that denies it", async () => {
  const Condition = { StringLike: { "s3:x-amz-grant-read": "*http://acs.amazonaws.com/groups/global/AllUsers*" } };
  const Statement = [{ Effect: "Deny", Principal: "*", Action: "s3:PutObject", Resource: "arn:aws:s3:::guarded/*", Condition }];
  await s3.send("PUT", "/guarded");
  await s3.send("PUT", "/guarded?policy", JSON.stringify({ Version: "2012-10-17", Statement }));
  const put = async (group: string) => {
    const grant = { "x-amz-grant-read": `id="qdfs", uri=http://acs.amazonaws.com/groups/global/${group}` };
    return (await s3.send("PUT", "/guarded/a", "x", grant)).status;
  };
  expect([await put("AllUsers"), await put("All Users"), await put('All"Users')]).toEqual([403, 501, 501]);
});

test("grant headers set the two ACLs, and a public access block refuses the public one", async () => {
  const anonymousRead = async () => (await fetch(`${s3.gateway.endpoint}/photos/granted`)).status;
  const owner = { "x-amz-grant-full-control": 'id="qdfs"' };
  await s3.honorAcls("photos");
  await s3.send("PUT", "/photos/granted", "x", { ...owner, ...EVERYBODY });
  expect(await anonymousRead()).toBe(200);
  await s3.send("PUT", "/photos/granted?acl", "", owner);
  expect(await anonymousRead()).toBe(403);
  await s3.send("PUT", "/photos?publicAccessBlock", xml("PublicAccessBlockConfiguration", { BlockPublicAcls: true }));
  expect((await s3.send("PUT", "/photos/granted", "x", EVERYBODY)).status).toBe(403);
});

test("an upload in parts and a deletion ignore the Range of an earlier read", async () => {
  const send = (method: string, query: string, body = "") =>
    s3.send(method, `/photos/stale${query}`, body, { range: "bytes=0-1" });
  const upload = `?uploadId=${(await send("POST", "?uploads")).xml.textOf("UploadId")}`;
  const ETag = (await send("PUT", `${upload}&partNumber=1`, "whole")).headers.get("etag");
  await send("POST", upload, xml("CompleteMultipartUpload", { Part: { ETag, PartNumber: 1 } }));
  expect((await s3.send("GET", "/photos/stale")).text).toBe("whole");
  expect([(await send("DELETE", "")).status, (await send("GET", "")).status]).toEqual([204, 404]);
});

test("a copy source with a bare percent sign is taken literally, also by policies", async () => {
  const Statement = [{ Effect: "Deny", Principal: "*", Action: "s3:GetObject", Resource: "arn:aws:s3:::sale/secret%" }];
  await s3.send("PUT", "/sale");
  await s3.send("PUT", "/sale?policy", JSON.stringify({ Version: "2012-10-17", Statement }));
  for (const key of ["50% off", "a%20b%", "a b%", "secret%"]) await s3.send("PUT", `/sale/${encodeURIComponent(key)}`, key);
  const copy = async (source: string) => {
    const { status } = await s3.send("PUT", "/photos/copy", "", { "x-amz-copy-source": `sale/${source}` });
    return status === 200 ? (await s3.send("GET", "/photos/copy")).text : status;
  };
  expect([await copy("50% off"), await copy("a%20b%"), await copy("a%20b%25")]).toEqual(["50% off", "a%20b%", "a b%"]);
  expect([await copy("a+b%"), await copy("secret%")]).toEqual([404, 403]);
});

test.each([
  ["MinIO (linux; x64) minio-js/8.0.7", 200],
  ["Boto/2.49.0", 204],
])("PutBucketTagging answers %s with %d", async (agent, status) => {
  const tags = xml("Tagging", { TagSet: { Tag: { Key: "a", Value: "b" } } });
  expect((await s3.send("PUT", "/photos?tagging", tags, { "user-agent": agent })).status).toBe(status);
});

test("the refusal of authenticated-read names the setting that accepts it", async () => {
  await s3.send("PUT", "/acls");
  await s3.honorAcls("acls");
  const put = () => s3.send("PUT", "/acls/a", "x", { "x-amz-acl": "authenticated-read" });
  expect(await put()).toMatchObject({ status: 501, text: expect.stringContaining("--public-acls ignore") });
  await applyOptions(buckets, "acls", parseOptions({ publicAcls: "ignore" }), "test");
  expect([(await put()).status, (await fetch(`${s3.gateway.endpoint}/acls/a`)).status]).toEqual([200, 403]);
});

test("a bucket may block SSE-C, which neither turns its default encryption on nor off", async () => {
  await using encrypted = await ServedS3.start({}, undefined, { isEncrypted: true });
  const block = async (server: ServedS3, EncryptionType: string, more = {}) => {
    const body = xml("ServerSideEncryptionConfiguration", { Rule: { ...more, BlockedEncryptionTypes: { EncryptionType } } });
    return [
      (await server.send("PUT", "/photos?encryption", body)).status,
      (await server.send("GET", "/photos?encryption")).status,
    ];
  };
  const byDefault = { ApplyServerSideEncryptionByDefault: { SSEAlgorithm: "AES256" } };
  expect(await block(s3, "SSE-C")).toEqual([200, 200]);
  expect((await s3.send("GET", "/photos?encryption")).text).not.toContain("ByDefault");
  expect(await block(s3, "NONE")).toEqual([200, 404]);
  expect(await block(s3, "SSE-S3")).toEqual([400, 404]);
  expect(await block(s3, "SSE-C", byDefault)).toEqual([400, 404]);
  expect(await block(encrypted, "SSE-C")).toEqual([404, 404]);
  await encrypted.send("PUT", "/photos");
  expect(await block(encrypted, "SSE-C", byDefault)).toEqual([200, 200]);
  const shown = async (headers = {}) => (await encrypted.send("GET", "/photos?encryption", "", headers)).text;
  expect(await shown()).toContain("<BlockedEncryptionTypes><EncryptionType>SSE-C</EncryptionType></BlockedEncryptionTypes>");
  expect(await shown({ "user-agent": "minio-java/8.5.7" })).not.toContain("Blocked");
  expect(await block(encrypted, "NONE")).toEqual([200, 200]);
  expect(await shown()).toMatch(/AES256.*>NONE</);
  await encrypted.send("PUT", "/photos?encryption", xml("ServerSideEncryptionConfiguration", { Rule: byDefault }));
  expect(await shown()).not.toContain("Blocked");
});

test("an expiration date is refused only if it is new, past and not at midnight", async () => {
  const misread = "1970-08-25T02:41:41Z";
  const put = (...dates: string[]) => {
    const Rule = dates.map((date) => ({ Status: "Enabled", Expiration: { Date: date } }));
    return s3.send("PUT", "/archive?lifecycle", xml("LifecycleConfiguration", { Rule }));
  };
  await s3.send("PUT", "/archive");
  expect(await put("2140-01-01", misread)).toMatchObject({ status: 400, text: expect.stringContaining("1970-08-25") });
  expect((await s3.send("GET", "/archive?lifecycle")).status).toBe(404);
  const lifecycle = [{ id: "stored", prefix: "", tags: {}, expireFromMs: Date.parse(misread) }];
  await buckets.change("archive", () => ({ lifecycle }), "test");
  expect((await put(misread, "2020-01-01T12:00:00Z")).status).toBe(400);
  expect((await put(misread, "2020-01-01", "2140-01-01T12:00:00Z")).status).toBe(200);
});

test.each([
  ["global", 200],
  ["account-regional", 501],
  ["unknown", 400],
])("a new bucket in the namespace %s gets %d", async (namespace, status) => {
  expect((await s3.send("PUT", `/${namespace}`, "", { "x-amz-bucket-namespace": namespace })).status).toBe(status);
  expect((await s3.send("HEAD", `/${namespace}`)).status).toBe(status === 200 ? 200 : 404);
});
