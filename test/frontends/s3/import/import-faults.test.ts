/** Imports from a service that lists in its own order, fails, or answers with something else. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import type { ServerResponse } from "node:http";
import { networkInterfaces } from "node:os";
import { gzipSync } from "node:zlib";
import { FakeRuntime } from "../../../../src/adapters/runtime/fake-runtime.ts";
import { realRuntime } from "../../../../src/adapters/runtime/runtime.ts";
import type { Output } from "../../../../src/cli/output/output.ts";
import { importBucket } from "../../../../src/cli/transfers/import-bucket.ts";
import type { QdfsError } from "../../../../src/core/base/errors.ts";
import { RemoteBucket } from "../../../../src/frontends/s3-client/remote-bucket.ts";
import { LONG } from "../../../support/long.ts";
import { until } from "../../../support/patience.ts";
import { LAST, MockBucket, md5, refuse } from "../mock-bucket.ts";
import { ServedS3 } from "../served.ts";

let s3: ServedS3;
beforeAll(async () => {
  s3 = await ServedS3.start();
});
afterAll(() => s3[Symbol.asyncDispose]());

const KEYS = { accessKey: "key", secretKey: "secret", sessionToken: "token", region: "us-east-1", bucket: "old" };
const directoryOf = (mock: MockBucket) => `/copy-${mock.id}`;

/** Runs `import --delete`. Pauses between tries are recorded instead of waited for. */
async function imported(mock: MockBucket, { prefix = "", directory = directoryOf(mock), dryRun = false } = {}) {
  const runtime = realRuntime("warn");
  const pausesMs: number[] = [];
  const after = (delayMs: number, run: () => void) => {
    if (delayMs <= 60_000) pausesMs.push(delayMs);
    return runtime.timers.after(delayMs <= 60_000 ? 0 : delayMs, run);
  };
  const hasty = { ...runtime, timers: { ...runtime.timers, after } };
  const remote = new RemoteBucket({ ...KEYS, endpoint: new URL(mock.endpoint), runtime: hasty });
  const said: string[] = [];
  const output = { options: { quiet: true }, row: () => {}, notice: (text: string) => said.push(text) } as unknown as Output;
  const options = { remote, bucket: "old", prefix, runtime, directory, deletes: true, dryRun, acceptsUnencrypted: true };
  const failure = await importBucket(s3.client, output, options).then(
    () => undefined,
    (error: QdfsError) => error,
  );
  const { entries } = await s3.client.names(`${directory}/`, { after: `${directory}/` });
  return { failure, said, pausesMs, closing: said.at(-1), names: entries.map(({ name }) => name.slice(directory.length + 1)) };
}

const textOf = async (mock: MockBucket, key: string) =>
  Buffer.from((await s3.client.read(`${directoryOf(mock)}/${key}`)).bytes).toString();

test("objects may be listed in any order: none is deleted or copied again, and the closing line counts deletions", async () => {
  const keys = ["report/2025.csv", "report-old/a", "report.txt", "zeta", "gone", "alpha"];
  using mock = await MockBucket.start(keys);
  expect((await imported(mock)).closing).toMatch(/^6 copied \(.*\), 0 the same, 0 deleted$/);
  mock.objects.delete("gone");
  mock.objects.set("alpha", "changed");
  const dry = await imported(mock, { dryRun: true });
  expect([dry.closing, dry.names.length]).toEqual(["1 to copy (7 B), 4 the same, 1 to delete", 6]);
  expect(await imported(mock)).toMatchObject({
    failure: undefined,
    closing: "1 copied (7 B), 4 the same, 1 deleted",
    names: [...mock.objects.keys()].sort(),
  });
  expect(mock.asked.every(({ headers }) => headers["x-amz-security-token"] === "token")).toBe(true);
});

const more = (token: string) => `<IsTruncated>true</IsTruncated><NextContinuationToken>${token}</NextContinuationToken>`;
const SECOND_PAGES: readonly (readonly [string, (mock: MockBucket) => string, string])[] = [
  ["is truncated without a token", (mock) => mock.page(["c"], "<IsTruncated>true</IsTruncated>"), "no NextContinuationToken"],
  ["has an empty token", (mock) => mock.page(["c"], more("")), "no NextContinuationToken"],
  ["repeats its token", (mock) => mock.page(["c"], more("2")), "in a circle"],
  ["does not say whether it is the last", (mock) => mock.page(["c"], ""), "whether it is the last"],
  ["has fewer keys than it says", (mock) => mock.page(["c"], `${LAST}<KeyCount>2</KeyCount>`), "fewer objects"],
  ["groups keys", (mock) => mock.page([], `${LAST}<CommonPrefixes><Prefix>c/</Prefix></CommonPrefixes>`), "a directory"],
  ["has an object without a key", (mock) => mock.page([""]), "no key"],
  ["has an object without a size", (mock) => mock.page(["c"]).replace(/<Size>.*<\/Size>/, ""), "no size"],
  ["is wrongly encoded", (mock) => mock.page(["c"]).replace(">c<", ">100%<"), "not encoded"],
  ["is an error", () => "<Error><Code>InternalError</Code><Message>try later</Message></Error>", "try later"],
  ["is HTML", () => "<html><body>Sign in</body></html>", "not the XML of an S3 service"],
  ["is empty", () => "", "not the XML of an S3 service"],
  ["ends in the middle", (mock) => mock.page(["c", "d"]).slice(0, -40), "not the XML of an S3 service"],
  ["looks whole but lacks an object", (mock) => mock.page(["c"]), "has not listed it"],
];

test.each(SECOND_PAGES)("nothing is deleted if a page %s", async (_, page, why) => {
  using mock = await MockBucket.start(["a", "b", "c", "d", "gone"]);
  await imported(mock);
  mock.objects.delete("gone");
  mock.intercept = ({ query }, response) => query.has("continuation-token") && response.end(page(mock));
  expect(await imported(mock)).toMatchObject({
    failure: { code: "NODE_UNREACHABLE", message: expect.stringContaining(why) },
    names: ["a", "b", "c", "d", "gone"],
  });
});

test("nothing is deleted if the bucket is empty, a copy fails, or it is not the service that says 404", async () => {
  using mock = await MockBucket.start(["a", "b"]);
  await imported(mock);
  mock.objects.clear();
  expect(await imported(mock)).toMatchObject({ failure: { code: "NOT_FOUND" }, names: ["a", "b"] });
  mock.objects.set("a", "changed");
  mock.intercept = ({ key }, response) => key === "a" && refuse(response, 403, "AccessDenied");
  expect(await imported(mock)).toMatchObject({ failure: { code: "NOT_ALLOWED" }, names: ["a", "b"], pausesMs: [] });
  for (const body of ["<html/>", "<Error><Code>NoSuchBucket</Code></Error>"]) {
    mock.intercept = ({ key }, response) => key === "b" && response.writeHead(404).end(body);
    expect(await imported(mock)).toMatchObject({ failure: { code: "NOT_FOUND" }, names: ["a", "b"] });
  }
});

test("a file that is written while its deletion is confirmed stays", async () => {
  using mock = await MockBucket.start(["a", "b"]);
  await imported(mock);
  mock.objects.delete("b");
  const write = () => s3.client.put(`${directoryOf(mock)}/b`, Buffer.from("new"));
  mock.intercept = ({ key }, response) => key === "b" && write().then(() => refuse(response, 404, "NoSuchKey"));
  expect(await imported(mock)).toMatchObject({ failure: { code: "VERSION_DIFFERS" }, names: ["a", "b"] });
});

test("keys are decoded only if the page says that they are encoded", async () => {
  using mock = await MockBucket.start(["100%", "a+b", "c%20d"]);
  mock.intercept = ({ isListing }, response) => isListing && response.end(mock.page([...mock.objects.keys()], LAST, false));
  expect(await imported(mock)).toMatchObject({ failure: undefined, names: ["100%", "a+b", "c%20d"] });
});

test("a prefix cuts no name in the middle, and nothing outside it is deleted", async () => {
  using mock = await MockBucket.start(["docs/other", "docs/report-old/a", "docs/report.txt", "docs/report/b", "top"]);
  const all = ["other", "report-old/a", "report.txt", "report/b"];
  expect((await imported(mock, { prefix: "docs/report" })).names).toEqual(all.slice(1));
  expect((await imported(mock, { prefix: "docs/" })).names).toEqual(all);
  mock.objects.delete("docs/report.txt");
  expect((await imported(mock, { prefix: "docs/report" })).names).toEqual(["other", "report-old/a", "report/b"]);

  await imported(mock, { directory: "/old" });
  const { failure, names } = await imported(mock, { directory: "/old", prefix: "docs/" });
  expect([failure?.code, names]).toEqual(["BAD_USAGE", expect.arrayContaining([...mock.objects.keys()])]);
});

test.if(LONG)(
  "delete markers that are listed apart from the versions get their place, and an object that they skip is found",
  async () => {
    using mock = await MockBucket.start(["a", "b", "c"]);
    const entry = (kind: string, key: string, second: number, isLatest: boolean) =>
      `<${kind}><Key>${key}</Key><VersionId>v${second}</VersionId><IsLatest>${isLatest}</IsLatest><Size>12</Size>` +
      `<ETag>${md5(`content of ${key}`)}</ETag><LastModified>2025-01-01T00:00:0${second}Z</LastModified></${kind}>`;
    const versions = [entry("Version", "a", 3, true), entry("Version", "a", 1, false), entry("Version", "b", 1, false)];
    const markers = [entry("DeleteMarker", "a", 2, false), entry("DeleteMarker", "b", 1, true)];
    mock.intercept = ({ query, isListing }, response) => {
      if (query.has("versioning"))
        return response.end("<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>");
      if (!query.has("versions")) return isListing && response.end(mock.page(["a", "c"]));
      const entries = query.get("prefix") === "c" ? [entry("Version", "c", 1, true)] : [...versions, ...markers];
      return response.end(`<ListVersionsResult>${LAST}${entries.join("")}</ListVersionsResult>`);
    };
    expect(await imported(mock)).toMatchObject({ failure: undefined, names: ["a", "c"] });
    expect((await s3.client.versions(`${directoryOf(mock)}/a`)).map(({ tombstone }) => tombstone)).toEqual([false, true, false]);
    expect((await imported(mock)).closing).toBe("0 copied (0 B), 3 the same, 0 deleted");
    markers.pop();
    expect(await imported(mock)).toMatchObject({
      failure: { message: expect.stringContaining("current one") },
      names: ["a", "c"],
    });
  },
);

function cutAfter(response: ServerResponse, text: string): boolean {
  response.write(text, () => response.socket?.end());
  return true;
}

const FAULTS: readonly (readonly [string, (response: ServerResponse) => unknown])[] = [
  ["SlowDown", (response) => refuse(response, 503, "SlowDown")],
  ["RequestTimeout", (response) => refuse(response, 400, "RequestTimeout")],
  ["a proxy's 502", (response) => response.writeHead(502).end("<html><hr>Bad Gateway</html>")],
  ["a closed connection", (response) => response.destroy()],
  ["half an answer", (response) => cutAfter(response.writeHead(200, { "content-length": 12 }), "cont")],
  ["half a chunked answer", (response) => cutAfter(response, "cont")],
];

test.each(FAULTS)("after %s, a request is repeated with growing pauses, but not for ever", async (_, fail) => {
  using mock = await MockBucket.start(["a"]);
  const seen = new Set<string>();
  mock.intercept = ({ key, query }, response) => {
    query.delete("x-qdfs-nonce");
    return !seen.has(`${key}?${query}`) && seen.add(`${key}?${query}`) && fail(response);
  };
  expect(await imported(mock)).toMatchObject({ failure: undefined, names: ["a"] });
  mock.intercept = ({ isListing }, response) => isListing && fail(response);
  const { failure, pausesMs } = await imported(mock);
  expect([failure?.exit, failure?.message.endsWith("(tried 8 times)"), pausesMs.length]).toEqual([5, true, 7]);
  expect(pausesMs.slice(0, 6)).toEqual(pausesMs.slice(0, 6).toSorted((a, b) => a - b));
});

test("Retry-After is obeyed up to a minute, and a service that stays down is not waited for with every object", async () => {
  using mock = await MockBucket.start(Array.from({ length: 100 }, (_, index) => `${index}`));
  mock.intercept = ({ key, isListing }, response) =>
    isListing
      ? response.end(mock.page([...mock.objects.keys()]))
      : key !== "" && refuse(response, 429, "TooManyRequests", { "retry-after": "86400" });
  const { failure, pausesMs } = await imported(mock);
  expect([failure?.details.failed, new Set(pausesMs)]).toEqual([100, new Set([60_000])]);
  expect(pausesMs.length).toBeLessThanOrEqual(32 * 7);
});

test("a redirect is not followed, and the error names the region", async () => {
  using mock = await MockBucket.start(["a"]);
  const headers = { location: "/old/a", "x-amz-bucket-region": "eu-west-1" };
  mock.intercept = (_, response) => refuse(response, 301, "PermanentRedirect", headers);
  expect([(await imported(mock)).failure?.details.hint, mock.asked.length]).toEqual([expect.stringContaining("=eu-west-1"), 1]);
});

test.each([true, false])("a download that is cut off goes on where it was, if the object is the same (%p)", async (isSame) => {
  using mock = await MockBucket.start(["a"]);
  const etag = `${"0".repeat(32)}-2`;
  mock.intercept = ({ key, headers, isListing }, response) => {
    if (isListing) return response.end(mock.page(["a"]).replace(md5("content of a"), etag));
    if (key !== "a") return false;
    const start = Number(/\d+/.exec(headers.range ?? "0"));
    const rest = { "content-range": `bytes ${start}-11/12`, etag: isSame ? etag : "other" };
    response.writeHead(start === 0 ? 200 : 206, { "content-length": 12 - start, etag, ...(start > 0 && rest) });
    return start === 8 ? response.end("of a") : cutAfter(response, "content of a".slice(start, start + 4));
  };
  const { failure, names } = await imported(mock);
  if (isSame) expect([failure, await textOf(mock, "a")]).toEqual([undefined, "content of a"]);
  else expect([failure?.code, names]).toEqual(["NODE_SILENT", []]);
});

const ETAG = { etag: `"${md5("content of a")}"` };
test.each([
  ["damaged bytes", ETAG, "CONTENT of a"],
  ["damaged bytes under SSE-S3", { ...ETAG, "x-amz-server-side-encryption": "AES256" }, "CONTENT of a"],
  ["too few bytes", { ...ETAG, "x-amz-server-side-encryption": "aws:kms" }, "content"],
  ["too many bytes", { ...ETAG, "x-amz-server-side-encryption": "aws:kms" }, "content of a and b"],
  ["a page without an ETag", {}, "<p>Login</p>"],
  ["a page with an ETag of its own", { etag: '"65a1-c"' }, "<p>Login</p>"],
])("%s are not stored", async (_, headers, body) => {
  using mock = await MockBucket.start(["a"]);
  mock.intercept = ({ key }, response) => key === "a" && response.writeHead(200, headers).end(body);
  const { failure, names } = await imported(mock);
  expect([failure?.message, names]).toEqual([expect.stringContaining("(tried 3 times)"), []]);
});

test("the copy of an object under a key service has no ETag that looks like its MD5, and is not made twice", async () => {
  using mock = await MockBucket.start(["a"]);
  const headers = { ...ETAG, "x-amz-server-side-encryption": "aws:kms" };
  mock.intercept = ({ key }, response) => key === "a" && response.writeHead(200, headers).end("CONTENT of a");
  await imported(mock);
  expect((await s3.send("GET", `${directoryOf(mock)}/a`)).headers.get("etag")).toBe(`"${md5("content of a")}-1"`);
  expect((await imported(mock)).closing).toStartWith("0 copied");
});

test.each([
  ["InvalidRequest", "The object was stored using a form of Server Side Encryption."],
  [
    "InvalidArgument",
    "Requests specifying Server Side Encryption with Customer provided keys must provide a valid encryption algorithm.",
  ],
])("an object that needs an SSE-C key is named as such after %s, and the others are copied", async (code, why) => {
  using mock = await MockBucket.start(["a", "b"]);
  const body = `<Error><Code>${code}</Code><Message>${why}</Message></Error>`;
  mock.intercept = ({ key }, response) => key === "a" && response.writeHead(400, { "content-type": "application/xml" }).end(body);
  const { failure, names } = await imported(mock);
  expect([failure?.code, failure?.message, names]).toEqual(["NOT_ALLOWED", expect.stringContaining("SSE-C"), ["b"]]);
});

test("an object without an ETag is not taken for unchanged because its size is", async () => {
  using mock = await MockBucket.start(["a"]);
  mock.intercept = ({ key, isListing }, response) =>
    isListing
      ? response.end(mock.page(["a"]).replace(/<ETag>.*<\/ETag>/, ""))
      : key === "a" && response.end(mock.objects.get(key));
  await imported(mock);
  mock.objects.set("a", "CONTENT of a");
  await imported(mock);
  expect(await textOf(mock, "a")).toBe("CONTENT of a");
});

test("a compressed object stays compressed", async () => {
  using mock = await MockBucket.start([]);
  const bytes = gzipSync("text");
  const row = `<Contents><Key>a</Key><Size>${bytes.length}</Size><ETag>${md5(bytes)}</ETag></Contents>`;
  mock.intercept = ({ key, isListing }, response) =>
    isListing
      ? response.end(mock.page([], LAST + row))
      : key === "a" && response.writeHead(200, { "content-encoding": "gzip", etag: md5(bytes) }).end(bytes);
  await imported(mock);
  expect(Buffer.from((await s3.client.read(`${directoryOf(mock)}/a`)).bytes)).toEqual(bytes);
});

const hasIpv6 = Object.values(networkInterfaces()).some((all) => all?.some(({ address }) => address === "::1"));
test.if(hasIpv6)("the service may have an IPv6 address", async () => {
  using mock = await MockBucket.start(["a"], "::1");
  expect(await imported(mock)).toMatchObject({ failure: undefined, names: ["a"] });
});

test("a service that freezes is asked again, but a slow cluster is no reason for that", async () => {
  using mock = await MockBucket.start(["a"]);
  const runtime = new FakeRuntime();
  const retries: string[] = [];
  const onRetry = ({ message }: QdfsError) => void retries.push(message);
  const remote = new RemoteBucket({ ...KEYS, endpoint: new URL(mock.endpoint), runtime, onRetry });
  mock.intercept = (_, response) =>
    mock.asked.length === 1 ||
    (mock.asked.length === 2 && response.writeHead(200, { "content-length": 12 }).write("cont") !== null);
  let text = "";
  const reading = remote.read({ key: "a", sizeBytes: 12, etag: md5("content of a") }, async ({ body }) => {
    text = "";
    for await (const piece of body) {
      runtime.advance(600_000); // the cluster is slow
      text += Buffer.from(piece).toString();
    }
  });
  for (const [index, isFrozen] of [() => mock.asked.length === 1, () => text === "cont"].entries()) {
    await until(isFrozen);
    runtime.advance(120_000);
    await until(() => retries.length > index);
    runtime.advance(1_000);
  }
  await reading;
  expect([text, runtime.waiting]).toEqual(["content of a", 0]);
  expect(retries).toEqual(Array(2).fill(`${mock.endpoint} has sent nothing for 2 minutes`));
});

test("a wrong secret ends the import at once, and is not taken for a setting that may not be read", async () => {
  using mock = await MockBucket.start(["a"]);
  mock.intercept = (_, response) => refuse(response, 403, "SignatureDoesNotMatch");
  expect(await imported(mock)).toMatchObject({ failure: { code: "NOT_ALLOWED" }, closing: undefined });
});

test("metadata keeps its letters, whether the source sends Latin-1 or UTF-8", async () => {
  using mock = await MockBucket.start(["a"]);
  const head = `HTTP/1.1 200 OK\r\nconnection: close\r\nx-amz-meta-old: B\xfcgel\r\nx-amz-meta-new: B\xc3\xbcgel\r\n\r\n`;
  mock.intercept = ({ key }, { socket }) => key === "a" && socket.end(Buffer.from(`${head}content of a`, "latin1"));
  expect((await imported(mock)).failure).toBeUndefined();
  expect((await s3.client.get(`${directoryOf(mock)}/a`)).version.metadata).toEqual({ old: "Bügel", new: "Bügel" });
});

test("an import names the rights that its key lacks for tags and locks", async () => {
  using mock = await MockBucket.start(["a"]);
  const version = `<Version><Key>a</Key><VersionId>1</VersionId><Size>12</Size><ETag>${md5("content of a")}</ETag></Version>`;
  const documents = {
    versioning: "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>",
    "object-lock": "<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled></ObjectLockConfiguration>",
    versions: `<ListVersionsResult>${LAST}${version}</ListVersionsResult>`,
  };
  mock.intercept = ({ key, query }, response) => {
    for (const [name, document] of Object.entries(documents)) if (query.has(name)) return response.end(document);
    if (query.has("legal-hold")) return refuse(response, 404, "NoSuchObjectLockConfiguration");
    if (query.has("retention") || query.has("tagging")) return refuse(response, 403, "AccessDenied");
    return key === "a" && response.writeHead(200, { "x-amz-tagging-count": "1" }).end("content of a");
  };
  const { failure, said } = await imported(mock);
  expect(said).toContain("locks of objects are not copied, because the key lacks s3:GetObjectRetention");
  expect(failure?.message).toContain("it has tags, and the key lacks s3:GetObjectTagging");
});
