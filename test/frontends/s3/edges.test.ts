/**
 * Requests at the edges of S3: each is honoured in full, or refused and without effect. model.test.ts has the systematic part.
 */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { createHash } from "node:crypto";
import { readdirSync, rmSync } from "node:fs";
import { connect } from "node:net";
import { join } from "node:path";
import { crc32 } from "node:zlib";
import { realRuntime } from "../../../src/adapters/runtime/runtime.ts";
import { DAY_MS } from "../../../src/core/base/units.ts";
import { hasPassed } from "../../../src/core/cluster/retention/lifecycle.ts";
import { Buckets } from "../../../src/frontends/buckets/buckets.ts";
import {
  CHECKSUM_ALGORITHMS,
  checksumStream,
  headerOf,
  isChecksumOfNothing,
} from "../../../src/frontends/s3-protocol/checksums.ts";
import { xml } from "../../../src/frontends/s3-protocol/xml.ts";
import { ServedS3 } from "./served.ts";

let s3: ServedS3;

beforeAll(async () => {
  s3 = await ServedS3.start();
  await s3.send("PUT", "/edges");
});
afterAll(() => s3[Symbol.asyncDispose]());

const outcome = async (...request: Parameters<ServedS3["send"]>) => {
  const { status, xml } = await s3.send(...request);
  return status < 300 ? "done" : xml?.textOf("Code");
};
const digest = (name, text) => createHash(name).update(text).digest("base64");
const crcOf = (text) => Buffer.from(crc32(text).toString(16).padStart(8, "0"), "hex").toString("base64");

const presigned = (method, path) => s3.as(s3.gateway).presign(method, path);

describe("a request that would mean something else", () => {
  test.each([
    ["PUT", "", { "x-amz-write-offset-bytes": "3" }, "NotImplemented"],
    ["PUT", "", { "content-range": "bytes 3-5/6" }, "NotImplemented"],
    ["PUT", "", { "x-amz-from-the-future": "1" }, "NotImplemented"],
    ["PUT", "?partNumber=1", {}, "NotImplemented"],
    ["PUT", "?fromTheFuture", {}, "NotImplemented"],
    ["PUT", "?Tagging", {}, "NotImplemented"],
    ["PUT", "", { "x-amz-tagging": "a=1&a=2" }, "InvalidTag"],
    ["DELETE", "?versionid=1-0123456789abcdef", {}, "NotImplemented"],
    ["DELETE", "?versionId=null&versionId=1-0123456789abcdef", {}, "InvalidArgument"],
    ["DELETE", "", { "x-minio-force-delete": "true" }, "NotImplemented"],
    ["DELETE", "", { "x-amz-expected-bucket-owner": "111122223333" }, "AccessDenied"],
    ["GET", "?versionid=1-0123456789abcdef", {}, "NotImplemented"],
  ])("is refused: %s %s %j", async (method, query, headers, code) => {
    await s3.send("PUT", "/edges/kept", "old");
    expect(await outcome(method, `/edges/kept${query}`, method === "PUT" ? "new" : "", headers)).toBe(code);
    expect((await s3.send("GET", "/edges/kept")).text).toBe("old");
  });

  test.each([
    ["lifecycle", { Rule: { Status: "Enabled", Filter: "logs/", Expiration: { Days: 1 } } }],
    ["lifecycle", { Rule: { Status: "Enabled", Filter: { Prefix: ["a/", "b/"] }, Expiration: { Days: 1 } } }],
    ["lifecycle", { Rule: { Status: "Enabled", Filter: { Prefix: "a/", And: {} }, Expiration: { Days: 1 } } }],
    ["lifecycle", { Rule: { Status: "Enabled", Expiration: { Date: "2031-02-30T00:00:00Z" } } }],
    ["notification", {}],
  ])("is refused in XML: %s %j", async (setting, document) => {
    expect((await s3.send("PUT", `/edges?${setting}`, xml("Other", document))).status).toBe(400);
  });
});

test("the extras of real clients pass", async () => {
  const headers = { "x-amz-user-agent": "any", "x-amz-api-version": "2006-03-01", "x-amz-expected-bucket-owner": "qdfs" };
  expect(await outcome("PUT", "/edges/extra?x-id=PutObject", "text", headers)).toBe("done");
  for (const query of ["v=2", "1699999999", "_=1&_=2"]) expect((await s3.send("GET", `/edges/extra?${query}`)).text).toBe("text");
  expect(await outcome("GET", "/edges?list-type=2&metadata=true&continuation-token=")).toBe("done");
});

describe("checksums", () => {
  test.each(CHECKSUM_ALGORITHMS)("of the kind %s are verified and kept", async (algorithm) => {
    const name = headerOf(algorithm);
    const of = async (text) => {
      const stream = await checksumStream(algorithm);
      stream.update(Buffer.from(text));
      return Buffer.from(stream.digest()).toString("base64");
    };
    expect(isChecksumOfNothing(name, await of(""))).toBe(true);
    expect(await outcome("PUT", `/edges/${name}`, "damaged", { [name]: await of("meant") })).toBe("BadDigest");
    expect(await outcome("PUT", `/edges/${name}`, "meant", { [name]: await of("meant") })).toBe("done");
    const { headers } = await s3.send("HEAD", `/edges/${name}`, "", { "x-amz-checksum-mode": "ENABLED" });
    expect([headers.get(name), headers.get("x-amz-checksum-type")]).toEqual([await of("meant"), "FULL_OBJECT"]);
  });

  test("in a presigned URL are verified, except for that of an empty body, which the JavaScript SDK always adds", async () => {
    const put = async (checksum, body) =>
      (await fetch(presigned("PUT", `/edges/url?x-amz-checksum-crc32=${encodeURIComponent(checksum)}`), { method: "PUT", body }))
        .status;
    expect([await put(crcOf("meant"), "damaged"), await put(crcOf("meant"), "meant"), await put(crcOf(""), "any")]).toEqual([
      400, 200, 200,
    ]);
  });

  const crc = (text) => ({ "x-amz-checksum-crc32": crcOf(text) });
  const whole = { "x-amz-checksum-algorithm": "CRC32", "x-amz-checksum-type": "FULL_OBJECT" };
  const sha = { "x-amz-checksum-algorithm": "SHA256" };
  test.each([
    ["the right one, of parts without one", whole, {}, {}, crc("sent"), "done"],
    ["a wrong one, of parts without one", whole, {}, {}, crc("meant"), "BadDigest"],
    ["the right one, begun without an algorithm", {}, crc("sent"), {}, crc("sent"), "done"],
    ["a wrong one, begun without an algorithm", {}, crc("sent"), {}, crc("meant"), "BadDigest"],
    ["one that nothing can verify", {}, {}, {}, crc("sent"), "InvalidRequest"],
    ["the right one of a part", sha, {}, { ChecksumSHA256: digest("sha256", "sent") }, {}, "done"],
    ["a wrong one of a part", sha, {}, { ChecksumSHA256: digest("sha256", "meant") }, {}, "InvalidPart"],
  ])("complete an upload or not: %s", async (_, begin, ofPart, named, atEnd, expected) => {
    const id = (await s3.send("POST", "/edges/parts?uploads", "", begin)).xml.textOf("UploadId");
    const ETag = (await s3.send("PUT", `/edges/parts?uploadId=${id}&partNumber=1`, "sent", ofPart)).headers.get("etag");
    const document = xml("CompleteMultipartUpload", { Part: { PartNumber: 1, ETag, ...named } });
    expect(await outcome("POST", `/edges/parts?uploadId=${id}`, document, atEnd)).toBe(expected);
  });

  test("of another kind are computed for a copy", async () => {
    await s3.send("PUT", "/edges/original", "text", crc("text"));
    const { xml } = await s3.send("PUT", "/edges/copy", "", { "x-amz-copy-source": "edges/original", ...sha });
    expect([xml.textOf("ChecksumSHA256"), xml.textOf("ChecksumCRC32")]).toEqual([digest("sha256", "text"), undefined]);
  });
});

test("a condition with which an upload begins holds when it is completed", async () => {
  const id = (await s3.send("POST", "/edges/once?uploads", "", { "if-none-match": "*" })).xml.textOf("UploadId");
  const ETag = (await s3.send("PUT", `/edges/once?uploadId=${id}&partNumber=1`, "late")).headers.get("etag");
  await s3.send("PUT", "/edges/once", "first");
  const document = xml("CompleteMultipartUpload", { Part: { PartNumber: 1, ETag } });
  expect(await outcome("POST", `/edges/once?uploadId=${id}`, document)).toBe("PreconditionFailed");
});

test("uploads are listed by folders, page by page", async () => {
  for (const key of ["up/a/1", "up/a/2", "up/b", "up/c/1"]) await s3.send("POST", `/edges/${key}?uploads`);
  const seen = [];
  for (let marker = ""; marker !== undefined;) {
    const { xml } = await s3.send("GET", `/edges?uploads&prefix=up/&delimiter=/&max-uploads=1&key-marker=${marker}`);
    seen.push(xml.first("Upload")?.textOf("Key") ?? xml.first("CommonPrefixes").textOf("Prefix"));
    marker = xml.textOf("NextKeyMarker");
  }
  expect(seen).toEqual(["up/a/", "up/b", "up/c/"]);
});

test("buckets are listed page by page", async () => {
  for (const name of ["page-1", "page-2", "page-3"]) await s3.send("PUT", `/${name}`);
  const page = async (token) => (await s3.send("GET", `/?prefix=page-&max-buckets=2&continuation-token=${token}`)).xml;
  const first = await page("");
  const pages = [first, await page(first.textOf("ContinuationToken"))];
  expect(pages.map((one) => one.first("Buckets").children.map((bucket) => bucket.textOf("Name")))).toEqual([
    ["page-1", "page-2"],
    ["page-3"],
  ]);
  expect(pages[1].textOf("ContinuationToken")).toBeUndefined();
});

test("a grantee has a type, and an object that does not exist has no access list", async () => {
  expect((await s3.send("GET", "/edges?acl")).text).toContain('xsi:type="CanonicalUser"');
  expect(await outcome("GET", "/edges/never?acl")).toBe("NoSuchKey");
});

test("a 304 tells a cache how long it may keep the object", async () => {
  const etag = (await s3.send("PUT", "/edges/cached", "x", { "cache-control": "max-age=600" })).headers.get("etag");
  const { status, headers } = await s3.send("GET", "/edges/cached", "", { "if-none-match": etag });
  expect([status, headers.get("cache-control"), headers.get("vary")]).toEqual([304, "max-age=600", "Origin"]);
});

test("a file without a content type gets the one of its name", async () => {
  const typeOf = async (name) => {
    await s3.client.put(`/edges/${name}`, Buffer.from("x"));
    return (await s3.send("HEAD", `/edges/${name}`)).headers.get("content-type").split(";")[0];
  };
  expect(await Promise.all(["a.html", "b.PNG", "c"].map(typeOf))).toEqual(["text/html", "image/png", "binary/octet-stream"]);
});

test("long tags in any script are kept", async () => {
  const Tag = ["a", "b", "c", "d&= +%"].map((Key) => ({ Key, Value: "語".repeat(256) }));
  await s3.send("PUT", "/edges/tagged", "x");
  expect(await outcome("PUT", "/edges/tagged?tagging", xml("Tagging", { TagSet: { Tag } }))).toBe("done");
  expect((await s3.send("GET", "/edges/tagged?tagging")).text).toBe(xml("Tagging", { TagSet: { Tag } }));
});

test.concurrent("a bucket has room for 1,000 lifecycle rules", async () => {
  await s3.send("PUT", "/rules");
  const rule = (_, at) => ({
    ID: digest("md5", `${at}`),
    Filter: { Prefix: `tenant-${at}/` },
    Status: "Enabled",
    Expiration: { Days: at + 1 },
  });
  const document = xml("LifecycleConfiguration", { Rule: Array.from({ length: 1_000 }, rule) });
  expect(await outcome("PUT", "/rules?lifecycle", document)).toBe("done");
  expect((await s3.send("GET", "/rules?lifecycle")).text).toBe(document);
});

test("the days of a lifecycle rule end at midnight", () => {
  const [writtenMs, dueMs] = ["2030-01-15T10:30Z", "2030-01-19T00:00Z"].map(Date.parse);
  expect([dueMs - 1, dueMs].map((nowMs) => hasPassed(3 * DAY_MS, writtenMs, nowMs))).toEqual([false, true]);
});

test.concurrent("a governance lock changes its mode only with the bypass", async () => {
  await s3.send("PUT", "/governed", "", { "x-amz-bucket-object-lock-enabled": "true" });
  await s3.send("PUT", "/governed/a", "x");
  const lock = (Mode, headers) =>
    outcome("PUT", "/governed/a?retention", xml("Retention", { Mode, RetainUntilDate: "2999-01-01T00:00:00Z" }), headers);
  const bypass = { "x-amz-bypass-governance-retention": "true" };
  expect([await lock("GOVERNANCE"), await lock("COMPLIANCE"), await lock("COMPLIANCE", bypass)]).toEqual([
    "done",
    "AccessDenied",
    "done",
  ]);
});

test("a quota lets a smaller object replace a larger one, and stops a body of unknown length", async () => {
  await s3.client.put("/quota/db", new Uint8Array(700));
  await new Buckets(s3.client, realRuntime("warn")).change("quota", () => ({ quotaBytes: 1_000 }), "");
  expect(await outcome("PUT", "/quota/more", "x".repeat(600))).toBe("QuotaExceeded");
  expect(await outcome("PUT", "/quota/db", "x".repeat(600))).toBe("done");
  const body = (async function* () {
    for (let piece = 0; piece < 3; piece += 1) yield await Bun.sleep(5).then(() => new Uint8Array(600));
  })();
  expect((await fetch(presigned("PUT", "/quota/streamed"), { method: "PUT", body })).status).toBe(403);
});

test("a large upload that is refused gets its error, also if its connection is to be closed", async () => {
  const body = Buffer.alloc(16 << 20);
  const socket = connect(Number(new URL(s3.gateway.endpoint).port), "127.0.0.1");
  socket.write(`PUT /edges/unsigned HTTP/1.1\r\nHost: any\r\nConnection: close\r\nContent-Length: ${body.length}\r\n\r\n`);
  await new Promise((resolve, reject) => socket.on("error", reject).write(body, (error) => (error ? reject(error) : resolve())));
  expect(Buffer.concat(await socket.toArray()).toString()).toContain("<Code>AccessDenied</Code>");
});

test("an object whose first chunk is lost gets an error, not a broken connection", async () => {
  await using own = await ServedS3.start();
  await own.client.put("/lost/a", new Uint8Array(300_000));
  const files = readdirSync(join(own.root, "dn1/chunks"), { recursive: true, withFileTypes: true }).filter((one) => one.isFile());
  for (const { parentPath, name } of files) rmSync(join(parentPath, name));
  expect((await own.send("GET", "/lost/a")).xml.textOf("Code")).toBe("InternalError");
});

test("a suffix of an empty object is empty, and an unsatisfiable range is answered with the size", async () => {
  await s3.send("PUT", "/tails");
  await s3.send("PUT", "/tails/empty");
  await s3.send("PUT", "/tails/ten", "0123456789");
  for (const method of ["GET", "HEAD"])
    for (const [key, range, ...expected] of [
      ["empty", "-16", 200, null],
      ["empty", "-0", 416, "bytes */0"],
      ["empty", "0-", 416, "bytes */0"],
      ["ten", "-16", 206, "bytes 0-9/10"],
      ["ten", "10-", 416, "bytes */10"],
    ] as const) {
      const { status, headers } = await s3.send(method, `/tails/${key}`, "", { range: `bytes=${range}` });
      expect([status, headers.get("content-range")]).toEqual(expected);
    }
});

test("the uploads of a key are listed oldest first, also by a client that aborts each page", async () => {
  await s3.send("PUT", "/resumed");
  const begun: string[] = [];
  for (; begun.length < 8; await Bun.sleep(2)) begun.push((await s3.send("POST", "/resumed/k?uploads")).xml.textOf("UploadId"));
  let markers = "";
  for (const id of begun) {
    const { xml } = await s3.send("GET", `/resumed?uploads&max-uploads=1${markers}`);
    expect(xml?.first("Upload")?.textOf("UploadId")).toBe(id);
    await s3.send("DELETE", `/resumed/k?uploadId=${id}`);
    markers = `&key-marker=k&upload-id-marker=${id}`;
  }
});

test("GetObjectAttributes gives a composite checksum without the number of parts", async () => {
  await s3.send("PUT", "/composite");
  const headers = { "x-amz-checksum-crc32": "AAAAAA==-2", "x-amz-checksum-type": "COMPOSITE" };
  await s3.client.put("/composite/k", Buffer.from("ab"), { headers: () => headers });
  const { text } = await s3.send("GET", "/composite/k?attributes", "", { "x-amz-object-attributes": "Checksum" });
  expect(text).toContain("<ChecksumCRC32>AAAAAA==</ChecksumCRC32>");
  expect(text).toContain("<ChecksumType>COMPOSITE</ChecksumType>");
});
