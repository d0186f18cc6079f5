/** Forms of requests and answers on which particular client libraries depend. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import { connect } from "node:net";
import { text } from "node:stream/consumers";
import { RequestSigner } from "aws4";
import { ServedS3 } from "./served.ts";

let s3: ServedS3;
beforeAll(async () => {
  s3 = await ServedS3.start(
    { region: "eu-west-1", configuredRegion: "eu-west-1", corsOrigins: ["*", "https://app.example"] },
    undefined,
    { isEncrypted: true },
  );
  await s3.send("PUT", "/photos");
  const deny = { Effect: "Deny", Principal: "*" };
  const Statement = [
    { ...deny, Action: "s3:GetObject", Resource: ["arn:aws:s3:::photos/secret *", "arn:aws:s3:::photos/hidden+*"] },
    {
      ...deny,
      Action: "s3:PutObject",
      Resource: "arn:aws:s3:::photos/*",
      Condition: { StringEquals: { "s3:x-amz-storage-class": "STANDARD_IA" } },
    },
  ];
  expect((await s3.send("PUT", "/photos?policy", JSON.stringify({ Version: "2012-10-17", Statement }))).status).toBe(204);
});
afterAll(() => s3[Symbol.asyncDispose]());

function signed(
  method: string,
  path: string,
  { region = "us-east-1", signQuery = true, headers = {}, extraHeadersToIgnore = {} } = {},
) {
  const { endpoint, accessKey: accessKeyId, secretKey: secretAccessKey } = s3.gateway;
  const options = {
    service: "s3",
    method,
    host: new URL(endpoint).host,
    path,
    signQuery,
    headers: { ...headers },
    extraHeadersToIgnore,
  };
  // The constructor would replace an empty region.
  const result = Object.assign(new RequestSigner(options, { accessKeyId, secretAccessKey }), { region }).sign();
  return { url: `${endpoint}${result.path}`, headers: result.headers };
}

test.each(["us-east-1", "auto", ""])("a client that signs for the region %j is told the configured one", async (region) => {
  for (const signQuery of [false, true]) {
    const { url, headers } = signed("GET", "/photos?location", { region, signQuery });
    expect(await (await fetch(url, { headers })).text()).toEndWith(">eu-west-1</LocationConstraint>");
  }
  expect((await fetch(signed("PUT", "/photos/a", { region }).url, { method: "PUT", body: "text" })).status).toBe(200);
});

test.each(["GET", "HEAD"])("the answer to %s spells its headers as Amazon S3 does", async (method) => {
  await s3.send("PUT", "/photos/spelled", "text", { "cache-control": "no-cache", "x-amz-meta-owner": "ann" });
  const { host, hostname, port, pathname, search } = new URL(signed(method, "/photos/spelled").url);
  const socket = connect(Number(port), hostname);
  socket.write(`${method} ${pathname}${search} HTTP/1.1\r\nHost: ${host}\r\nConnection: close\r\n\r\n`);
  const names = (await text(socket)).match(/^[\w-]+(?=:)/gm) ?? [];
  const usual = ["Content-Length", "Content-Type", "Cache-Control", "ETag", "Last-Modified", "x-amz-meta-owner"];
  expect(names).toEqual(expect.arrayContaining(usual));
  expect(names.filter((name) => !/^(?:[A-Z]|x-)/.test(name))).toEqual([]);
});

const MINIO_JAVA_8 = { "user-agent": "MinIO (Linux; amd64) minio-java/8.5.17" };

test("minio-java 8 gets the result of a multipart upload without checksums, and other clients get them", async () => {
  const upload = `/photos/parts?uploadId=${(await s3.send("POST", "/photos/parts?uploads")).xml?.textOf("UploadId")}`;
  const etag = (await s3.send("PUT", `${upload}&partNumber=1`, "text")).headers.get("etag");
  const parts = `<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>${etag}</ETag></Part></CompleteMultipartUpload>`;
  const elements = async (headers = {}) => (await s3.send("POST", upload, parts, headers)).xml?.children.map(({ name }) => name);
  expect(await elements(MINIO_JAVA_8)).toEqual(["Location", "Bucket", "Key", "ETag"]);
  expect(await elements({ "user-agent": "MinIO (Linux; amd64) minio-java/9.0.4" })).toContain("ChecksumCRC64NVME");
  expect((await s3.send("POST", upload, parts)).headers.get("etag")).toMatch(/^"\w{32}-1"$/);
});

test("minio-java 8 gets a bucket's encryption without BucketKeyEnabled, and other clients get it", async () => {
  const rule = "<ApplyServerSideEncryptionByDefault><SSEAlgorithm>AES256</SSEAlgorithm></ApplyServerSideEncryptionByDefault>";
  const key = "<BucketKeyEnabled>true</BucketKeyEnabled>";
  const root = "ServerSideEncryptionConfiguration";
  await s3.send("PUT", "/photos?encryption", `<${root}><Rule>${rule}${key}</Rule></${root}>`);
  expect((await s3.send("GET", "/photos?encryption", "", MINIO_JAVA_8)).text).toContain(`<Rule>${rule}</Rule>`);
  expect((await s3.send("GET", "/photos?encryption")).text).toContain(key);
});

test("the ETag of a copy is also a header, as in MinIO", async () => {
  await s3.send("PUT", "/photos/original", "text");
  const { headers } = await s3.send("PUT", "/photos/copy", "", { "x-amz-copy-source": "photos/original" });
  expect(headers.get("etag")).toBe(`"${Bun.CryptoHasher.hash("md5", "text", "hex")}"`);
});

test("an ACL has the grantee's type as an attribute and as an element, and can be sent back", async () => {
  await s3.send("PUT", "/photos/acl", "text");
  const acl = (await s3.send("GET", "/photos/acl?acl")).text;
  expect(acl).toMatch(/xsi:type="CanonicalUser"><Type>CanonicalUser<\/Type><ID>/); // s3cmd reads the last element
  expect((await s3.send("PUT", "/photos/acl?acl", acl)).status).toBe(200);
});

test.each(["OPTIONS", "GET"])("%s allows credentials for a listed origin, and for no other", async (method) => {
  const granted = async (origin: string) => {
    const { headers } = await s3.send(method, "/photos/a", "", { origin, "access-control-request-method": "PUT" });
    return [headers.get("access-control-allow-origin"), headers.get("access-control-allow-credentials")];
  };
  expect(await granted("https://app.example")).toEqual(["https://app.example", "true"]);
  expect(await granted("https://other.example")).toEqual(["*", null]);
});

/** Uploads a text, and returns the code of the error or "ok". */
async function put(url: string, headers = {}, body = "text"): Promise<string> {
  const answer = await fetch(url, { method: "PUT", headers, body });
  return answer.ok ? "ok" : `${/<Code>(.*)<\/Code>/.exec(await answer.text())?.[1]}`;
}

test("signed headers that are only in the URL take effect, cannot be changed, and must meet the policy", async () => {
  const urlWith = (headers: Record<string, string>) =>
    signed("PUT", `/photos/linked?${new URLSearchParams(headers)}`, { headers }).url;
  const url = urlWith({ "x-amz-meta-owner": "ann", "Cache-Control": "no-cache" });
  expect(await put(url)).toBe("ok");
  const { headers } = await s3.send("HEAD", "/photos/linked");
  expect([headers.get("x-amz-meta-owner"), headers.get("cache-control")]).toEqual(["ann", "no-cache"]);
  expect(await put(url.replace("=ann", "=bob"))).toBe("SignatureDoesNotMatch");
  expect(await put(url.replace("?", "?x-amz-meta-owner=bob&"))).toBe("SignatureDoesNotMatch");
  expect(await put(url, { "x-amz-meta-owner": "bob" })).toBe("SignatureDoesNotMatch");
  expect(await put(urlWith({ "x-amz-storage-class": "STANDARD" }))).toBe("ok");
  expect(await put(urlWith({ "x-amz-storage-class": "STANDARD_IA" }))).toBe("AccessDenied");
  // These have no effect as parameters, so they must be sent as headers.
  expect(await put(urlWith({ "if-none-match": "*" }))).toBe("SignatureDoesNotMatch");
  expect(await put(urlWith({ "x-amz-checksum-crc32": "AAAAAA==" }))).toBe("SignatureDoesNotMatch");
});

test("the hash of the body need not be named among the signed headers, but cannot be replaced", async () => {
  const [name, hash] = ["X-Amz-Content-Sha256", Bun.CryptoHasher.hash("sha256", "text", "hex")];
  const unsigned = { [name]: "UNSIGNED-PAYLOAD" };
  const options = { signQuery: false, headers: { [name]: hash }, extraHeadersToIgnore: { [name.toLowerCase()]: true } };
  const { url, headers } = signed("PUT", "/photos/hashed", options);
  expect(headers.Authorization).toContain("SignedHeaders=host;x-amz-date,");
  expect(await put(url, headers)).toBe("ok");
  expect(await put(url, headers, "other")).toBe("XAmzContentSHA256Mismatch");
  expect(await put(url, { ...headers, ...unsigned }, "other")).toBe("SignatureDoesNotMatch");
  expect(await put(signed("PUT", "/photos/hashed").url, unsigned)).toBe("ok");
  const link = signed("PUT", `/photos/hashed?${name.toLowerCase()}=${hash}`).url;
  expect([await put(link), await put(link, unsigned, "other")]).toEqual(["ok", "AccessDenied"]);
});

test.each([
  ["my+cat", ["my cat"], "my cat"],
  ["my+dog?versionId=null", ["my dog"], "my dog"],
  ["c%2B%2B+book", ["c++ book"], "c++ book"],
  ["both+keys", ["both keys", "both+keys"], "both+keys"],
  ["encoded%2Bplus", ["encoded plus"], "NoSuchKey"],
  ["one%20and+two", ["one and two"], "NoSuchKey"],
  ["secret+a", ["secret a"], "NoSuchKey"],
  ["secret+b", ["secret b", "secret+b"], "secret+b"],
  ["hidden+a", ["hidden a"], "hidden a"],
  ["hidden+b", ["hidden b", "hidden+b"], "AccessDenied"],
])("a copy from %s among the keys %j gets %j", async (source, keys, expected) => {
  for (const key of keys) await s3.send("PUT", `/photos/${encodeURIComponent(key)}`, key);
  const headers = { "x-amz-copy-source": `photos%2F${source}` };
  const copy = (await s3.send("PUT", "/photos/copy", "", headers)).xml;
  expect(copy?.textOf("Code") ?? (await s3.send("GET", "/photos/copy")).text).toBe(expected);
  const id = (await s3.send("POST", "/photos/copy?uploads")).xml?.textOf("UploadId");
  const part = (await s3.send("PUT", `/photos/copy?uploadId=${id}&partNumber=1`, "", headers)).xml;
  expect([part?.textOf("Code"), part?.textOf("ETag")]).toEqual([copy?.textOf("Code"), copy?.textOf("ETag")]);
});

/** Signs as curl 7 does: with the hash of an empty body, which it sends in no header. */
function withoutBodyHash(method: string, path: string): { url: string; headers: Record<string, string> } {
  const name = "x-amz-content-sha256";
  const { url, headers } = signed(method, path, { signQuery: false, extraHeadersToIgnore: { [name]: true } });
  return { url, headers: Object.fromEntries(Object.entries(headers).filter(([one]) => one.toLowerCase() !== name)) };
}

test("only a request with a body needs x-amz-content-sha256, and its error says what to send", async () => {
  const send = async (method: string, body: string | ReadableStream | null = null) => {
    const { url, headers } = withoutBodyHash(method, "/photos/curl");
    const answer = await fetch(url, { method, headers, body });
    return [answer.status, await answer.text()];
  };
  await s3.send("PUT", "/photos/curl", "old");
  for (const body of ["new", new Blob(["new"]).stream().pipeThrough(new TransformStream())])
    expect(await send("PUT", body)).toEqual([400, expect.stringContaining("UNSIGNED-PAYLOAD")]);
  expect(await send("GET")).toEqual([200, "old"]);
  expect(await send("PUT")).toEqual([200, ""]);
  expect(await send("DELETE")).toEqual([204, ""]);
});

test("a client that signs for no service is told which one to set", async () => {
  const answer = await fetch(signed("GET", "/photos/a").url.replace("%2Fs3%2F", "%2F%2F"));
  expect([answer.status, await answer.text()]).toEqual([400, expect.stringContaining("Set the service to s3 in the client.")]);
});

test("the wildcard of a condition may be quoted like an ETag", async () => {
  const write = async (name: string, body: string) => (await s3.send("PUT", "/photos/once", body, { [name]: '"*"' })).status;
  expect(await write("if-match", "early")).toBe(404);
  expect([await write("if-none-match", "first"), await write("if-none-match", "second")]).toEqual([200, 412]);
  expect((await s3.send("GET", "/photos/once")).text).toBe("first");
  expect(await write("if-match", "third")).toBe(200);
});

test.each(["list-type=1", "list-type=2", "versions", "uploads"])("the listing ?%s accepts encoding-type=Url", async (kind) => {
  const { status, xml } = await s3.send("GET", `/photos?${kind}&encoding-type=Url&prefix=a%20b`);
  expect([status, xml?.textOf("Prefix")]).toEqual([200, "a%20b"]);
});
