/** What programs that were written against Amazon S3 or MinIO rely on. The expected values are those of the S3 API. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { request } from "node:http";
import { realRuntime } from "../../../src/adapters/runtime/runtime.ts";
import { DAY_MS } from "../../../src/core/base/units.ts";
import { Buckets } from "../../../src/frontends/buckets/buckets.ts";
import { CHECKSUM_ALGORITHMS } from "../../../src/frontends/s3-protocol/checksums.ts";
import { withinLimit } from "../../../src/frontends/s3-protocol/part-checksums.ts";
import { checkPolicy } from "../../../src/frontends/s3-protocol/post-policy.ts";
import { xml } from "../../../src/frontends/s3-protocol/xml.ts";
import { ServedS3 } from "./served.ts";

let s3: ServedS3;
let buckets: Buckets;

const rule = (id, prefix, more) => ({ id, prefix, tags: {}, ...more });

beforeAll(async () => {
  s3 = await ServedS3.start();
  buckets = new Buckets(s3.client, realRuntime("quiet"));
  await buckets.create("data", "test", false, {
    lifecycle: [
      rule("late", "tmp/", { expireAfterMs: 30 * DAY_MS }),
      rule("three days", "tmp/", { expireAfterMs: 3 * DAY_MS, abortAfterMs: 2 * DAY_MS }),
      rule("off", "", { expireAfterMs: DAY_MS, isOff: true }),
      rule("tagged", "", { expireFromMs: Date.UTC(2999, 0), tags: { keep: "no" } }),
      rule("never", "far/", { expireAfterMs: 1e14 * DAY_MS }),
    ],
  });
  await buckets.create("site", "test", false, { publicRead: true, website: { index: "index.html", rules: [] } });
  await buckets.create("public", "test", false, { publicRead: true });
  for (const bucket of ["site", "public"])
    for (const key of ["index.html", "shops/index.html"]) await s3.send("PUT", `/${bucket}/${key}`, "page");
});
afterAll(() => s3[Symbol.asyncDispose]());

const outcome = async (...sent: Parameters<ServedS3["send"]>) => {
  const { status, xml } = await s3.send(...sent);
  return status < 300 ? "done" : xml?.textOf("Code");
};

/** Uploads one part, and returns a function that completes the upload. */
async function upload(path, body, headers = {}) {
  const id = (await s3.send("POST", `${path}?uploads`, "", headers)).xml.textOf("UploadId");
  const ETag = (await s3.send("PUT", `${path}?uploadId=${id}&partNumber=1`, body)).headers.get("etag");
  return () => s3.send("POST", `${path}?uploadId=${id}`, xml("CompleteMultipartUpload", { Part: { PartNumber: 1, ETag } }));
}

test.each([
  ["GET", "/data/absent", {}, "The specified key does not exist."],
  ["PUT", "/data/absent", { "if-match": '"a"' }, "The specified key does not exist."],
  ["PUT", "/data/copy", { "x-amz-copy-source": "data/absent" }, "The specified key does not exist."],
  ["GET", "/absent/a", {}, "The specified bucket does not exist"],
  ["GET", "/data/absent?versionId=1-0123456789abcdef", {}, "The specified version does not exist."],
  ["PUT", "/site/index.html", { "if-none-match": "*" }, "At least one of the pre-conditions you specified did not hold"],
])("%s %s %j fails with the usual message", async (method, path, headers, message) => {
  expect((await s3.send(method, path, "", headers)).xml.textOf("Message")).toBe(message);
});

test("a refused preflight says AccessForbidden", async () => {
  const headers = { origin: "https://example.com", "access-control-request-method": "PUT" };
  const answer = await fetch(`${s3.gateway.endpoint}/data/a`, { method: "OPTIONS", headers });
  expect([answer.status, await answer.text()]).toEqual([403, expect.stringContaining("<Code>AccessForbidden</Code>")]);
});

describe("a public page", () => {
  const get = (path) => fetch(`${s3.gateway.endpoint}${path}`, { redirect: "manual" });

  test.each([
    ...["shops/?location=north", "shops/?location=", "shops/?select=all", "shops/?attributes=red", "shops/?off=50%"],
    ...["shops/?prefix=a&Tagging=1", "shops/index.html?acl=1&part=2", "?policy=privacy", "?prefix=a", "?max-keys=many", "?a=%FF"],
  ])("is served as %s", async (target) => {
    for (const bucket of ["site", "public"]) expect(await (await get(`/${bucket}/${target}`)).text()).toBe("page");
  });

  test.each([
    ["/site/index.html?tagging", 403],
    ["/site/index.html?versionId=1-0123456789abcdef", 403],
    ["/site/index.html?versionid=1-0123456789abcdef", 501],
    ["/site/index.html?partNumber=1&x=%zz", 400],
    ["/site/?list-type=2", 403],
    ["/site/?prefix=a&encoding-type=url", 403],
    ["/site/?policy", 403],
    ["/data/?prefix=a", 403],
  ])("does not stand in for the S3 request %s", async (target, status) => {
    expect((await get(target)).status).toBe(status);
  });

  test("keeps its query, exactly as sent, in the redirect to a folder", async () => {
    const query = "?tag=a&tag=b&off=50%&flag&q=a%20b+c";
    expect((await get(`/site/shops${query}`)).headers.get("location")).toBe(`${s3.gateway.endpoint}/site/shops/${query}`);
  });
});

test("simultaneous completions of uploads to one key all succeed, and a repeated one makes no second version", async () => {
  const completions = await Promise.all(Array.from({ length: 9 }, (_, at) => upload("/data/contended", `text ${at}`)));
  const answers = await Promise.all([...completions, completions[0]].map((complete) => complete()));
  expect(answers.map(({ status }) => status)).toEqual(Array(10).fill(200));
  expect((await s3.client.versions("/data/contended"))[0].version).toBe(9);
});

describe("a lifecycle rule", () => {
  const midnightAfter = (ms, days) => new Date((Math.ceil(ms / DAY_MS) + days) * DAY_MS).toUTCString();

  test("is named by every write and read of an object that it will delete first", async () => {
    const answers = [
      await s3.send("PUT", "/data/tmp/a", "x"),
      await s3.send("HEAD", "/data/tmp/a"),
      await s3.send("GET", "/data/tmp/a", "", { range: "bytes=0-0" }),
      await s3.send("PUT", "/data/tmp/b", "", { "x-amz-copy-source": "data/tmp/a" }),
      await (await upload("/data/tmp/c", "x"))(),
    ];
    const [{ writtenAtMs }] = await s3.client.versions("/data/tmp/a");
    const expected = `expiry-date="${midnightAfter(writtenAtMs, 3)}", rule-id="three%20days"`;
    expect(answers.map(({ headers }) => headers.get("x-amz-expiration"))).toEqual(Array(5).fill(expected));
  });

  test("is named only if it is enabled and its filter matches", async () => {
    const said = async (key, headers) => (await s3.send("PUT", `/data/${key}`, "x", headers)).headers.get("x-amz-expiration");
    expect([await said("kept", {}), await said("far/a", {}), await said("kept", { "x-amz-tagging": "keep=no" })]).toEqual([
      null,
      null,
      'expiry-date="Tue, 01 Jan 2999 00:00:00 GMT", rule-id="tagged"',
    ]);
  });

  test("is named for an upload that it will abort", async () => {
    const begun = await s3.send("POST", "/data/tmp/d?uploads");
    const listed = await s3.send("GET", `/data/tmp/d?uploadId=${begun.xml.textOf("UploadId")}`);
    for (const { headers } of [begun, listed]) {
      expect(headers.get("x-amz-abort-rule-id")).toBe("three%20days");
      expect(headers.get("x-amz-abort-date")).toBe(midnightAfter(Date.parse(headers.get("date")) + 1, 2));
    }
  });
});

test("an object that comes without a checksum gets a CRC64NVME of all its bytes", async () => {
  await s3.send("PUT", "/data/whole", "123456789");
  await (await upload("/data/parts", "123456789"))();
  await s3.send("PUT", "/data/chosen", "123456789", { "x-amz-checksum-crc32": "y/Q5Jg==" });
  const checksums = async (key) => {
    const { headers } = await s3.send("HEAD", `/data/${key}`, "", { "x-amz-checksum-mode": "ENABLED" });
    return [headers.get("x-amz-checksum-crc64nvme"), headers.get("x-amz-checksum-type")];
  };
  for (const key of ["whole", "parts"]) expect(await checksums(key)).toEqual(["rosUhgp5mIg=", "FULL_OBJECT"]);
  expect(await checksums("chosen")).toEqual([null, "FULL_OBJECT"]);
});

test("If-None-Match with an ETag lets a put through unless the object has that ETag", async () => {
  const put = (body, headers) => outcome("PUT", "/data/conditional", body, headers);
  const etag = '"9dd4e461268c8034f5c8564e155c67a6"';
  expect(await put("x", { "if-none-match": etag })).toBe("done");
  expect(await put("y", { "if-none-match": `"other", ${etag}` })).toBe("PreconditionFailed");
  expect(await put("y", { "if-none-match": "*", "if-match": etag })).toBe("PreconditionFailed");
  expect((await s3.send("GET", "/data/conditional")).text).toBe("x");
  expect(await put("y", { "if-none-match": '"other"', "if-match": etag })).toBe("done");
});

test.each([
  ["PUT", { "x-amz-storage-class": "OUTPOSTS" }, "done"],
  ["PUT", { "x-amz-storage-class": "SNOW" }, "done"],
  ["GET", { "x-minio-source-proxy-request": "true" }, "done"],
  ["GET", { "x-minio-extract": "true" }, "NotImplemented"],
  ["PUT", { "x-minio-source-mtime": "2020-01-01T00:00:00Z" }, "NotImplemented"],
  ["PUT", { "x-amz-meta-snowball-auto-extract": "true" }, "NotImplemented"],
  ["DELETE", { "x-minio-force-delete": "false" }, "done"],
])("%s with %j is accepted only if that is harmless", async (method, headers, expected) => {
  expect(await outcome(method, "/data/extras", "", headers)).toBe(expected);
});

test("a boolean in XML may be 1 or 0", async () => {
  const listed = async (Quiet) =>
    (await s3.send("POST", "/data?delete", xml("Delete", { Object: { Key: "none" }, Quiet }))).xml.children.map(
      ({ name }) => name,
    );
  expect([await listed(1), await listed(0)]).toEqual([[], ["Deleted"]]);
});

describe("a listing", () => {
  beforeAll(async () => {
    await buckets.create("listed", "test");
    const headers = {
      "content-type": "text/plain",
      "x-amz-meta-room-name": "blue",
      "x-amz-meta-a*b": "1",
      "x-amz-tagging": "a=%C3%A9",
    };
    for (const key of ["open", "secret", "tags-secret"]) await s3.send("PUT", `/listed/meta/${key}`, "x", headers);
    for (const key of ["dir/a", "dir/b", "dir2/a"]) {
      await s3.send("PUT", `/listed/${key}`, "x");
      await s3.send("POST", `/listed/${key}?uploads`);
    }
    const deny = (Action, key) => ({ Effect: "Deny", Principal: "*", Action, Resource: `arn:aws:s3:::listed/meta/${key}` });
    const Statement = [deny("s3:GetObject", "secret"), deny("s3:GetObjectTagging", "tags-secret")];
    expect(await outcome("PUT", "/listed?policy", JSON.stringify({ Statement }))).toBe("done");
  });

  test.each(["list-type=2&", "versions&", ""])(
    "with %smetadata=true has what the caller may read of each object",
    async (kind) => {
      const listed = async (more) => {
        const { xml } = await s3.send("GET", `/listed?${kind}prefix=meta/${more}`);
        return [...xml.all("Contents"), ...xml.all("Version")].map((object) => [
          object.first("UserMetadata")?.children.map(({ name, text }) => `${name}: ${text}`),
          object.textOf("UserTags"),
        ]);
      };
      const [metadata, nothing] = [
        ["content-type: text/plain", "X-Amz-Meta-Room-Name: blue"],
        [undefined, undefined],
      ];
      expect(await listed("&metadata=true")).toEqual([[metadata, "a=%C3%A9"], nothing, [metadata, undefined]]);
      expect(await listed("")).toEqual([nothing, nothing, nothing]);
    },
  );

  test("shows the storage class and the kind of checksum of objects, versions and uploads", async () => {
    const parts = { "x-amz-checksum-algorithm": "SHA256", "x-amz-storage-class": "STANDARD_IA" };
    await buckets.create("labelled", "test", false, { versioned: [{ fromMs: 0 }] });
    for (const bucket of ["listed", "labelled"]) {
      await s3.client.put(`/${bucket}/labels/a`, Buffer.from("x"));
      await (await upload(`/${bucket}/labels/b`, "x", parts))();
      for (const name of CHECKSUM_ALGORITHMS.toSorted())
        await s3.send("PUT", `/${bucket}/labels/c-${name}`, "x", {
          "x-amz-checksum-algorithm": name,
          "x-amz-storage-class": "SNOW",
        });
    }
    await upload("/labelled/open", "x", parts);
    const labels = async (path, element) =>
      (await s3.send("GET", path)).xml.all(element).map((entry) =>
        ["StorageClass", "ChecksumAlgorithm", "ChecksumType"]
          .map((name) => entry.textOf(name))
          .join(" ")
          .trim(),
      );
    const expected = [
      "STANDARD",
      "STANDARD_IA SHA256 COMPOSITE",
      ...CHECKSUM_ALGORITHMS.toSorted().map((name) => `SNOW ${name} FULL_OBJECT`),
    ];
    for (const bucket of ["listed", "labelled"]) {
      expect(await labels(`/${bucket}?list-type=2&prefix=labels/`, "Contents")).toEqual(expected);
      expect(await labels(`/${bucket}?versions&prefix=labels/`, "Version")).toEqual(expected);
    }
    expect(await labels("/labelled?uploads&prefix=open", "Upload")).toEqual(["STANDARD_IA SHA256 COMPOSITE"]);
  });

  test.each(["marker", "list-type=2&start-after", "versions&key-marker", "uploads&key-marker"])(
    "leaves out a common prefix that sorts before its %s",
    async (marker) => {
      const { xml } = await s3.send("GET", `/listed?prefix=d&delimiter=/&${marker}=dir/a`);
      expect(xml.all("CommonPrefixes").map((common) => common.textOf("Prefix"))).toEqual(["dir2/"]);
    },
  );
});

test("a read names the number of parts, and refuses a part that the object does not have", async () => {
  await (await upload("/data/one-part", "x"))();
  expect((await s3.send("HEAD", "/data/one-part?partNumber=1")).headers.get("x-amz-mp-parts-count")).toBe("1");
  expect(await outcome("GET", "/data/one-part?partNumber=2")).toBe("InvalidPartNumber");
});

test("a 304 names its version", async () => {
  await buckets.create("versioned", "test", false, { versioned: [{ fromMs: 0 }] });
  const id = (await s3.send("PUT", "/versioned/a", "x")).headers.get("x-amz-version-id");
  const unchanged = await s3.send("GET", "/versioned/a", "", { "if-none-match": "*" });
  expect([unchanged.status, unchanged.headers.get("x-amz-version-id")]).toEqual([304, id ?? "an id"]);
});

describe("large wrong input", () => {
  test("is not sent back in the message of the error", async () => {
    const { status, text } = await s3.send("POST", "/data?delete", `<Delete></${"a".repeat(100_000)}>`);
    expect([status, text.length < 5_000]).toEqual([400, true]);
  });

  test("in a form cannot multiply the name of the file", async () => {
    const body = new FormData();
    body.set("key", "a");
    body.set("x-ignore-a", "$".concat("{filename}").repeat(800));
    body.set("file", new Blob(["x"]), "a".repeat(9_000));
    const answer = await fetch(`${s3.gateway.endpoint}/data`, { method: "POST", body });
    expect(await answer.text()).toContain("<Code>EntityTooLarge</Code>");
  });

  test("in the policy of a form cannot overflow the stack", () => {
    const policy = btoa(`{"expiration":"2999-01-01T00:00:00Z","conditions":[${"[".repeat(7_000)}${"]".repeat(7_000)}]}`);
    expect(() => checkPolicy(policy, new Map(), "data", 0)).toThrow(expect.objectContaining({ code: "InvalidPolicyDocument" }));
  });
});

describe("an upload above a limit", () => {
  /** Sends only the head of a request. Resolves to the error code, or to "continue" if the gateway asks for the body. */
  function answerToHead(method, path, more) {
    const signed = s3.as(s3.gateway).sign(method, path, { headers: { "content-length": "1000", ...more } });
    const headers = { ...signed, expect: "100-continue" };
    const sent = request(`${s3.gateway.endpoint}${path}`, { method, headers, agent: false });
    return new Promise((resolve, reject) => {
      sent.on("error", reject).on("continue", () => resolve("continue"));
      sent.on("response", async (answer) => resolve(/<Code>(\w+)/.exec((await answer.toArray()).join(""))?.[1]));
      sent.flushHeaders();
    }).finally(() => sent.destroy());
  }
  const huge = { "content-length": String(2 ** 41 + 1) };

  test.each([
    ["nothing", "", { "content-length": String(2 ** 41) }, "continue"],
    ["size", "", huge, "EntityTooLarge"],
    ["headers", "", { "content-disposition": "a".repeat(8_150) }, "MetadataTooLarge"],
    ["metadata", "", { "x-amz-meta-a": "a".repeat(4_096) }, "MetadataTooLarge"],
    ["XML", "?tagging", { "content-length": "99000000" }, "EntityTooLarge"],
  ])("is refused before its body is sent: %s", async (_, query, headers, expected) => {
    expect(await answerToHead("PUT", `/data/large${query}`, headers)).toBe(expected);
  });

  test("is refused before a part is sent", async () => {
    const id = (await s3.send("POST", "/data/large?uploads")).xml.textOf("UploadId");
    expect(await answerToHead("PUT", `/data/large?uploadId=${id}&partNumber=1`, huge)).toBe("EntityTooLarge");
  });

  test("is refused by the client library before it reads the content", async () => {
    const content = { [Symbol.asyncIterator]: () => expect.unreachable("the content was read") };
    await expect(s3.client.put("/data/large", content, { sizeHintBytes: 2 ** 41 + 1 })).rejects.toMatchObject({
      code: "BAD_USAGE",
    });
  });

  test("cannot begin, and every multipart upload that can begin can be completed", async () => {
    const outcomes = new Set();
    for (let size = 7_850; size <= 8_150; size += 30) {
      const headers = { "content-disposition": "a".repeat(size) };
      const begun = await outcome("POST", "/data/full?uploads", "", headers);
      outcomes.add(begun === "done" ? (await (await upload("/data/full", "x", headers))()).status : begun);
    }
    expect([...outcomes]).toEqual([200, "MetadataTooLarge"]);
  });

  test("does not result from the sizes of many different parts, or from the default checksum", async () => {
    expect(withinLimit({ etag: "a-2000", "x-qdfs-parts": "5242880,5242881,".repeat(1_000) })).toEqual({ etag: "a-2000" });
    expect(await outcome("PUT", "/data/full", "x", { "content-disposition": "a".repeat(8_137) })).toBe("done");
  });
});
