/** Encryption with a client's key (SSE-C), as S3 clients and the other front ends in this process meet it. */

import { afterAll, beforeAll, expect, test } from "bun:test";
import { createHash } from "node:crypto";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { crc32 } from "node:zlib";
import { realRuntime } from "../../../src/adapters/runtime/runtime.ts";
import { unzip } from "../../../src/core/base/zip/zip.ts";
import { KEY_ENVELOPE_BYTES_MAX, KIB, MIB, PARTS_MAX } from "../../../src/core/limits.ts";
import { KEY_ENVELOPE } from "../../../src/core/register/customer-key.ts";
import { copyBucket } from "../../../src/frontends/s3/import/copy-bucket.ts";
import { RemoteBucket } from "../../../src/frontends/s3-client/remote-bucket.ts";
import { envelopeOf, ObjectKey } from "../../../src/frontends/s3-protocol/customer-key-content.ts";
import { checkPolicy } from "../../../src/frontends/s3-protocol/post-policy.ts";
import { xml } from "../../../src/frontends/s3-protocol/xml.ts";
import { ask, copyOf, KEY_A, KEY_B, OVER_HTTPS, uploadInParts, withKey } from "../../support/customer-keys.ts";
import { bytesOf } from "../../support/harness.ts";
import type { S3Caller } from "../../support/s3-caller.ts";
import { ROOT_KEY, SharedConsole } from "../console/shared-console.ts";
import { ServedS3 } from "./served.ts";

const CUSTOMER = "x-amz-server-side-encryption-customer-";
const [A, B] = [withKey(KEY_A), withKey(KEY_B)];
const CHECKSUMS = { "x-amz-checksum-mode": "ENABLED" };
const PARTS = [bytesOf(5 * MIB + 1, 1), bytesOf(70 * KIB + 7, 2)];
const JOINED = Buffer.concat(PARTS);
const SECRET = Buffer.from("a secret of the client");
const REFUSED = { code: "NOT_ALLOWED", message: expect.stringContaining("SSE-C") };

let served: SharedConsole;
let s3: ServedS3;
let caller: S3Caller;
const send = (method: string, path: string, headers = {}, body?: string | Uint8Array) => ask(caller, method, path, headers, body);
const outcome = async (...request: Parameters<typeof send>) => (await send(...request)).outcome;
const has = async (path: string, content: Buffer, headers = {}) => (await send("GET", path, headers)).bytes.equals(content);
const stored = async (path: string) => Buffer.concat(await Array.fromAsync((await s3.client.get(path)).asStored().body));
const crcOf = (bytes: Buffer) => Buffer.from(crc32(bytes).toString(16).padStart(8, "0"), "hex").toString("base64");

beforeAll(async () => {
  served = await SharedConsole.start("open");
  s3 = served.s3;
  caller = s3.as(s3.gateway);
  await send("PUT", "/data");
  await send("PUT", "/data/secret", A, SECRET);
  await send("PUT", "/data/plain", {}, "plain");
  await uploadInParts(caller, "/data/parts", PARTS, { "x-amz-checksum-algorithm": "CRC32" }, A);
});
afterAll(() => served[Symbol.asyncDispose]());

test.each([0, 13, 200 * KIB + 1, 4 * MIB + 3])("%d bytes come back with their key, whole and in ranges", async (sizeBytes) => {
  const [path, content] = [`/data/size-${sizeBytes}`, bytesOf(sizeBytes)];
  const put = await send("PUT", path, { ...A, "x-amz-checksum-crc32": crcOf(content) }, content);
  const got = await send("GET", path, { ...A, ...CHECKSUMS });
  expect(got.bytes.equals(content)).toBe(true);
  for (const { headers } of [put, got]) {
    const shown = [`${CUSTOMER}algorithm`, `${CUSTOMER}key-md5`, "x-amz-checksum-crc32", "etag", KEY_ENVELOPE].map((name) =>
      headers.get(name),
    );
    expect(shown).toEqual(["AES256", A[`${CUSTOMER}key-md5`], crcOf(content), put.headers.get("etag"), null]);
  }
  expect(put.headers.get("etag")).not.toContain(createHash("md5").update(content).digest("hex"));
  for (const start of [5, 64 * KIB - 1, 4 * MIB - 17].filter((at) => at < sizeBytes))
    expect(await has(path, content.subarray(start, start + 70_001), { ...A, range: `bytes=${start}-${start + 70_000}` })).toBe(
      true,
    );
});

test("a large part has the same ETag in each attempt, and its Content-MD5 is checked", async () => {
  const begun = await send("POST", "/data/retried?uploads", A);
  const part = `/data/retried?uploadId=${begun.xml.textOf("UploadId")}&partNumber=1`;
  const etagOf = async (seed: number) => (await send("PUT", part, A, bytesOf(70 * KIB, seed))).headers.get("etag");
  const first = await etagOf(1);
  expect(first).toMatch(/^"[0-9a-f]{32}"$/);
  expect([(await etagOf(1)) === first, (await etagOf(2)) === first]).toEqual([true, false]);
  const md5 = { "content-md5": createHash("md5").update(SECRET).digest("base64") };
  expect(await outcome("PUT", part, { ...A, ...md5 }, bytesOf(70 * KIB))).toBe("400 BadDigest");
  await send("DELETE", part.replace("&partNumber=1", ""));
});

test("a wrong, missing or needless key is refused, before the conditions are looked at", async () => {
  const attributes = { "x-amz-object-attributes": "ETag" };
  for (const path of ["/data/secret", "/data/secret?attributes"]) {
    expect(await outcome("GET", path, { ...attributes, "if-none-match": "*" })).toBe("400 InvalidRequest");
    expect(await outcome("GET", path, { ...attributes, ...B, "if-none-match": "*" })).toBe("403 AccessDenied");
  }
  expect(await outcome("GET", "/data/plain", A)).toBe("400 InvalidRequest");
  expect(await outcome("PUT", "/data/bad", copyOf("/data/secret"))).toBe("400 InvalidRequest");
  expect(await outcome("PUT", "/data/bad", copyOf("/data/secret", KEY_B))).toBe("403 AccessDenied");
  for (const wrong of [
    { "x-forwarded-proto": "http" },
    { [`${CUSTOMER}key`]: "" },
    { [`${CUSTOMER}key-md5`]: B[`${CUSTOMER}key-md5`] },
    { "x-amz-server-side-encryption": "AES256" },
    withKey(KEY_A.subarray(16)),
  ])
    expect(await outcome("PUT", "/data/bad", { ...A, ...wrong }, "x")).toBe("400 InvalidArgument");
  expect(await outcome("PUT", "/data/bad", { ...A, [`${CUSTOMER}algorithm`]: "DES" })).toBe(
    "400 InvalidEncryptionAlgorithmError",
  );
  expect(await outcome("PUT", "/data/bad", { ...A, "x-amz-checksum-crc32": crcOf(SECRET) }, "x")).toBe("400 BadDigest");
  expect(await outcome("HEAD", "/data/bad")).toBe("404");
});

test("tags and deletions need no key, and do not mind one", async () => {
  await send("PUT", "/data/tagged", A, SECRET);
  const tags = xml("Tagging", { TagSet: { Tag: { Key: "a", Value: "b" } } });
  for (const headers of [{}, A]) expect(await outcome("PUT", "/data/tagged?tagging", headers, tags)).toBe("200");
  expect(await has("/data/tagged", SECRET, A)).toBe(true);
  expect(await outcome("DELETE", "/data/tagged", A)).toBe("204");
});

test("a key counts only from a trusted proxy", async () => {
  await using untrusting = await ServedS3.start();
  expect((await untrusting.send("PUT", "/data/a", "x", A)).xml.textOf("Message")).toContain("needs HTTPS");
});

test("a bucket that blocks SSE-C refuses writes with a key, and still serves what it has", async () => {
  const block = (EncryptionType: string) =>
    send(
      "PUT",
      "/blocked?encryption",
      {},
      xml("ServerSideEncryptionConfiguration", { Rule: { BlockedEncryptionTypes: { EncryptionType } } }),
    );
  await send("PUT", "/blocked");
  await send("PUT", "/blocked/a", A, SECRET);
  await block("SSE-C");
  expect([await outcome("PUT", "/blocked/b", A), await outcome("PUT", "/blocked/b")]).toEqual(["403 AccessDenied", "200"]);
  expect(await has("/blocked/a", SECRET, A)).toBe(true);
  await block("NONE");
  expect(await outcome("PUT", "/blocked/b", A)).toBe("200");
});

test("a bucket policy can demand a key", async () => {
  const Condition = { Null: { [`s3:${CUSTOMER}algorithm`]: "true" } };
  const Statement = [{ Effect: "Deny", Principal: "*", Action: "s3:PutObject", Resource: "arn:aws:s3:::demanding/*", Condition }];
  await send("PUT", "/demanding");
  await send("PUT", "/demanding?policy", {}, JSON.stringify({ Version: "2012-10-17", Statement }));
  expect([await outcome("PUT", "/demanding/a"), await outcome("PUT", "/demanding/a", A)]).toEqual(["403 AccessDenied", "200"]);
  expect((await uploadInParts(caller, "/demanding/b", [SECRET], {})).outcome).toBe("200");
});

test("parts need the upload's key, and completion needs it only for checksums", async () => {
  const chosen = await uploadInParts(caller, "/data/chosen", [SECRET], { "x-amz-checksum-algorithm": "CRC32" });
  const part = `${chosen.upload}&partNumber=2`;
  const refusals = [
    chosen.outcome,
    await outcome("GET", chosen.upload),
    await outcome("PUT", part),
    await outcome("PUT", part, B),
  ];
  expect(refusals).toEqual(["400 InvalidRequest", "400 InvalidRequest", "400 InvalidRequest", "403 AccessDenied"]);
  expect((await send("GET", chosen.upload, A)).xml.first("Part").textOf("ChecksumCRC32")).toBe(crcOf(SECRET));
  const [first, repeated] = [await chosen.complete(A), await chosen.complete(A)];
  expect([first.xml.textOf("ChecksumCRC32"), repeated.bytes]).toEqual([expect.stringMatching(/==-1$/), first.bytes]);

  const keyless = await uploadInParts(caller, "/data/keyless", PARTS, {});
  expect([keyless.outcome, keyless.headers.get(`${CUSTOMER}algorithm`)]).toEqual(["200", "AES256"]);
  expect(await has("/data/keyless", JOINED, A)).toBe(true);
  const second = await send("GET", "/data/parts?partNumber=2", { ...A, ...CHECKSUMS });
  expect([second.bytes.equals(PARTS[1]), second.headers.get("x-amz-checksum-crc32")]).toEqual([true, crcOf(PARTS[1])]);
  expect(await has("/data/parts", JOINED.subarray(5 * MIB - 20), { ...A, range: `bytes=${5 * MIB - 20}-` })).toBe(true);
});

test("no key stream is used twice: not for equal objects, equal parts, or a repeated part", async () => {
  const zeros = Buffer.alloc(64);
  const { xml: begun } = await send("POST", "/data/zeros?uploads", A);
  const upload = { path: "/data/zeros", id: begun.textOf("UploadId") };
  const streams: string[] = [];
  for (const number of [1, 1, 2]) {
    await send("PUT", `/data/zeros?uploadId=${upload.id}&partNumber=${number}`, A, zeros);
    const [{ version }] = await s3.client.uploads.parts(upload, [number]);
    streams.push(version.checksum);
  }
  for (const _ of [1, 2]) {
    await send("PUT", "/data/zeros", A, zeros);
    streams.push((await stored("/data/zeros")).toString("hex"));
  }
  expect(new Set(streams).size).toBe(5);
});

test("copies change, add and remove the key, and a part can be copied from and into an encrypted object", async () => {
  const rekeyed = await send("PUT", "/data/rekeyed", { ...copyOf("/data/parts", KEY_A), ...B });
  expect([await has("/data/rekeyed", JOINED, B), await outcome("HEAD", "/data/rekeyed", A)]).toEqual([true, "403"]);
  expect((await stored("/data/rekeyed")).equals(await stored("/data/parts"))).toBe(true);
  expect(rekeyed.xml.textOf("ETag")).toBe((await send("HEAD", "/data/rekeyed", B)).headers.get("etag"));

  const opened = await send("PUT", "/data/rekeyed", copyOf("/data/rekeyed", KEY_B));
  expect(await has("/data/rekeyed", JOINED)).toBe(true);
  const md5 = createHash("md5").update(JOINED).digest("hex");
  expect([opened.xml.textOf("ETag"), opened.xml.textOf("ChecksumCRC32")]).toEqual([`"${md5}"`, crcOf(JOINED)]);
  const closed = await send("PUT", "/data/rekeyed", { ...copyOf("/data/rekeyed"), ...A });
  expect(await has("/data/rekeyed", JOINED, { ...A, "if-match": closed.xml.textOf("ETag") })).toBe(true);

  for (const [source, sourceKey, key] of [
    ["secret", KEY_A, {}],
    ["secret", KEY_A, B],
    ["secret", undefined, A],
    ["plain", undefined, B],
  ] as const) {
    const upload = `/data/joined?uploadId=${(await send("POST", "/data/joined?uploads", key)).xml.textOf("UploadId")}`;
    const range = { "x-amz-copy-source-range": "bytes=2-4" };
    const part = await send("PUT", `${upload}&partNumber=1`, { ...copyOf(`/data/${source}`, sourceKey), ...range, ...key });
    await send("POST", upload, {}, xml("CompleteMultipartUpload", { Part: { PartNumber: 1, ETag: part.xml.textOf("ETag") } }));
    expect(String((await send("GET", "/data/joined", key)).bytes)).toBe(source === "plain" ? "ain" : "sec");
  }
});

test("the upload's key opens the source of a part only if it is the source's key", async () => {
  for (const [key, refusal] of [
    [B, "403 AccessDenied"],
    [{}, "400 InvalidRequest"],
  ] as const) {
    const upload = `/data/stolen?uploadId=${(await send("POST", "/data/stolen?uploads", key)).xml.textOf("UploadId")}`;
    expect(await outcome("PUT", `${upload}&partNumber=1`, { ...copyOf("/data/secret"), ...key })).toBe(refusal);
  }
});

test("the holder of a link that signs the algorithm may add a key, and nothing else", async () => {
  const link = caller.presign("GET", "/data/secret", { headers: { [`${CUSTOMER}algorithm`]: "AES256" } });
  expect(await (await fetch(link, { headers: A })).text()).toBe(String(SECRET));
  expect((await fetch(link, { headers: B })).status).toBe(403);
  expect((await fetch(link, { headers: { ...A, "x-amz-meta-added": "1" } })).status).toBe(403);
  const plain = await fetch(caller.presign("PUT", "/data/unasked"), { method: "PUT", headers: A, body: "x" });
  expect([plain.status, await plain.text()]).toEqual([403, expect.stringContaining("HeadersNotSigned")]);
});

test("a form and a presigned URL take a key, and a website or an anonymous reader gets no stored bytes", async () => {
  await send("PUT", "/open");
  const Statement = [
    { Effect: "Allow", Principal: "*", Action: ["s3:GetObject*", "s3:PutObject"], Resource: "arn:aws:s3:::open/*" },
  ];
  await send("PUT", "/open?policy", {}, JSON.stringify({ Version: "2012-10-17", Statement }));
  await send("PUT", "/open?website", {}, xml("WebsiteConfiguration", { IndexDocument: { Suffix: "index.html" } }));
  const form = new FormData();
  const { "x-forwarded-proto": _, ...fields } = A;
  for (const [name, value] of Object.entries({ key: "index.html", ...fields })) form.set(name, value);
  form.set("file", new Blob([SECRET]));
  const posted = await fetch(`${s3.gateway.endpoint}/open`, { method: "POST", body: form, headers: OVER_HTTPS });
  expect([posted.status, posted.headers.get(`${CUSTOMER}algorithm`)]).toEqual([204, "AES256"]);
  const link = caller.presign("GET", "/open/index.html", { headers: fields });
  expect(await (await fetch(link, { headers: A })).text()).toBe(String(SECRET));
  for (const path of ["/open/", "/open/index.html?qdfs-stored=content", "/open/index.html?versionId=null&qdfs-stored=seal"]) {
    const answer = await fetch(s3.gateway.endpoint + path);
    expect([answer.status, await answer.text()]).toEqual([400, expect.stringContaining("SSE-C")]);
  }
});

test("the denial of a form, which is logged, does not quote the key in its policy", () => {
  const condition = { [`${CUSTOMER}key`]: A[`${CUSTOMER}key`] };
  const policy = btoa(JSON.stringify({ expiration: "2100-01-01T00:00:00Z", conditions: [condition] }));
  expect(() => checkPolicy(policy, new Map(), "data", 0)).toThrow(`failed: ["eq","$${CUSTOMER}key","..."]`);
});

test("neither the key, nor the content, nor a hash of it reaches a disk", async () => {
  const content = Buffer.from("only ever encrypted ".repeat(20_000));
  const sha256 = createHash("sha256").update(content).digest("base64");
  await send("PUT", "/data/hidden", { ...A, "x-amz-checksum-sha256": sha256 }, content);
  await send("PUT", "/data/hidden-small", A, content.subarray(0, 100));
  await uploadInParts(caller, "/data/hidden-parts", [content], { "x-amz-checksum-algorithm": "SHA256" }, A);
  const md5 = createHash("md5").update(content).digest("hex");
  const texts = [KEY_A, A[`${CUSTOMER}key`], A[`${CUSTOMER}key-md5`], "only ever encrypted", md5, sha256, "hidden-parts"];
  const files = readdirSync(s3.root, { recursive: true, withFileTypes: true }).filter((entry) => entry.isFile());
  const disk = Buffer.concat(files.map(({ parentPath, name }) => readFileSync(join(parentPath, name))));
  expect(texts.filter((text) => disk.includes(text))).toEqual(["hidden-parts"]);
});

test("the client refuses the content, and copies, moves and restores keep the key", async () => {
  const { client } = s3;
  for (const path of ["/data/secret", "/data/parts"]) {
    const found = await client.get(path);
    await expect(Array.fromAsync(found.withRange({ start: 1, end: 5 }).passingBody)).rejects.toMatchObject(REFUSED);
    await expect(client.read(path)).rejects.toMatchObject(REFUSED);
    await expect(client.readChunkAt(path, found.version, 0)).rejects.toMatchObject(REFUSED);
    await expect(client.patch(path, [{ offset: "end", bytes: SECRET }])).rejects.toMatchObject(REFUSED);
    await expect(client.copy(path, "/data/bad", { attributes: {} })).rejects.toMatchObject(REFUSED);
    const id = { version: found.version.version, random: found.version.operation.random };
    await expect(client.amend(path, id, { [KEY_ENVELOPE]: "" })).rejects.toThrow("cannot be changed");
  }
  await client.copy("/data/secret", "/data/copied");
  await client.move("/data/copied", "/data/moved");
  await client.remove("/data/moved");
  await client.restore("/data/moved", 0);
  expect(await has("/data/moved", SECRET, A)).toBe(true);
});

test("the console says why it cannot show an encrypted file, and archives the others", async () => {
  const visitor = await served.signIn(ROOT_KEY.accessKey, ROOT_KEY.secretKey);
  const refused = await visitor.call("GET content", { path: "/data/secret" });
  expect([refused.code, refused.text]).toEqual(["NOT_ALLOWED", expect.stringContaining("SSE-C")]);
  const { json } = await visitor.call("POST zip", { path: "/data" }, ["secret", "plain"]);
  const zip = await fetch(`${served.link}/api/zip?${new URLSearchParams(json.query)}`, { headers: { cookie: visitor.cookie } });
  const entries = [...unzip(await zip.bytes(), MIB).values()].map(String);
  expect(entries).toEqual(["plain", expect.stringMatching(/"secret": .*SSE-C/)]);
});

test("an import carries encrypted objects whole, and follows a change of the key", async () => {
  await send("PUT", "/source");
  await send("PUT", "/source/plain", {}, "plain");
  await send("PUT", "/source/empty", A);
  await send("PUT", "/source/parts", { ...copyOf("/data/parts", KEY_A), ...A });
  await using target = await ServedS3.start({ trustedProxies: ["127.0.0.1"] });
  const runtime = realRuntime("warn");
  const remote = new RemoteBucket({ ...s3.gateway, endpoint: new URL(s3.gateway.endpoint), bucket: "source", runtime });
  const run = async (): Promise<string[]> => {
    const failures: string[] = [];
    const attempt = (name: string, work) => work().catch((error: Error) => void failures.push(`${name}: ${error.message}`));
    const context = {
      output: { row() {}, notice() {} },
      report: { failed: 0, attempt, guard: attempt },
      progress: { advance() {} },
    };
    await copyBucket(target.client, { remote, prefix: "", directory: "/copy", runtime, keep: {} }, context);
    return failures.sort();
  };
  const read = (path: string, headers = {}) => ask(target.as(target.gateway), "GET", path, headers);
  expect(await run()).toEqual([]);
  expect(String((await read("/copy/plain")).bytes)).toBe("plain");
  const second = await read("/copy/parts?partNumber=2", { ...A, ...CHECKSUMS });
  expect([second.bytes.equals(PARTS[1]), second.headers.get("x-amz-checksum-crc32")]).toEqual([true, crcOf(PARTS[1])]);
  expect([(await read("/copy/empty", A)).outcome, (await read("/copy/empty")).outcome]).toEqual(["200", "400 InvalidRequest"]);
  await send("PUT", "/source/parts", { ...copyOf("/source/parts", KEY_A), ...B });
  expect([await run(), await remote.has("parts")]).toEqual([[], true]);
  expect((await read("/copy/parts", B)).bytes.equals(JOINED)).toBe(true);
});

test("the seal of the most parts fits its limit, and one that does not fit its content is damage", () => {
  const segments = Array.from({ length: PARTS_MAX }, (_, at) => ({ nonce: bytesOf(8, at), sizeBytes: 200 * MIB + at }));
  const sizeBytes = segments.reduce((sum, segment) => sum + segment.sizeBytes, 0);
  const checksums = { "x-amz-checksum-parts": "x".repeat(5_400), "x-amz-checksum-sha512": "x".repeat(94) };
  const headers = ObjectKey.create({ secret: KEY_A, md5: "" }, served.runtime.random).withEnvelope(checksums, segments);
  expect(headers[KEY_ENVELOPE].length).toBeLessThanOrEqual(KEY_ENVELOPE_BYTES_MAX);
  expect(envelopeOf({ headers, sizeBytes }).segments).toEqual(segments);
  expect(() => envelopeOf({ headers, sizeBytes: sizeBytes + 1 })).toThrow("is invalid");
});
