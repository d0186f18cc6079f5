/** Encryption by the server, as S3 clients ask for it. */
import { expect, test } from "bun:test";
import { createHash } from "node:crypto";
import { join } from "node:path";
import { realRuntime } from "../../../src/adapters/runtime/runtime.ts";
import { serveUpS3 } from "../../../src/cli/serve/up-s3.ts";
import { SCRUB_PERIOD_MS } from "../../../src/core/limits.ts";
import { serveDataNode } from "../../../src/datanode/serve.ts";
import { Buckets } from "../../../src/frontends/buckets/buckets.ts";
import { makeKmsLabel } from "../../../src/frontends/s3-protocol/kms-label.ts";
import { xml } from "../../../src/frontends/s3-protocol/xml.ts";
import { ServedS3 } from "./served.ts";

const HEADER = "x-amz-server-side-encryption";
const ASKED = { [HEADER]: "AES256" };
const SOURCE = { "x-amz-copy-source": "photos/a" };
const runtime = realRuntime("quiet");

const configuration = (byDefault = {}, more = {}) =>
  xml("ServerSideEncryptionConfiguration", {
    Rule: { ApplyServerSideEncryptionByDefault: { SSEAlgorithm: "AES256", ...byDefault }, ...more },
  });
const outcome = ({ status, headers }) => `${status} ${headers.get(HEADER)}`;

test("a cluster that is not encrypted refuses, says how to get there, and stores nothing", async () => {
  await using s3 = await ServedS3.start();
  await s3.send("PUT", "/photos");
  expect(outcome(await s3.send("PUT", "/photos/a", "x"))).toBe("200 null");
  for (const answer of [
    await s3.send("PUT", "/photos/b", "x", ASKED),
    await s3.send("PUT", "/photos/b", "", { ...ASKED, ...SOURCE }),
    await s3.send("POST", "/photos/b?uploads", "", ASKED),
    await s3.send("PUT", "/photos?encryption", configuration()),
  ]) {
    expect(answer.status).toBe(400);
    expect(answer.xml.textOf("Message")).toMatch(
      /dn-1 is not\. To encrypt an existing store, stop its server, and run `qdfs encrypt DIR…`/,
    );
  }
  expect((await s3.send("HEAD", "/photos/b")).status).toBe(404);
  expect((await s3.send("GET", "/photos?encryption")).status).toBe(404);
  expect((await s3.send("DELETE", "/photos?encryption")).status).toBe(204);

  // Whoever may write a bucket's settings can store anything in them.
  await new Buckets(s3.client, runtime).create("vault", "", false, { encryption: { hasBucketKey: false } });
  expect((await s3.send("PUT", "/vault/a", "x")).status).toBe(400);
});

test("an encrypted cluster accepts AES256 alone, says so in its answers, and then takes no unencrypted DataNode", async () => {
  await using s3 = await ServedS3.start({}, undefined, { isEncrypted: true });
  const first = s3.gateway;
  const second = await s3.serve();
  await s3.send("PUT", "/photos");
  expect(outcome(await s3.send("PUT", "/photos/old", "x"))).toBe("200 null");
  const put = async (headers) => (await s3.send("PUT", "/photos/a", "x", headers)).status;
  for (const name of ["aws:kms", "aws:kms:dsse"]) expect(await put({ [HEADER]: name })).toBe(501);
  for (const name of ["aes256", "AES128", ""]) expect(await put({ [HEADER]: name })).toBe(400);
  expect(await put({ ...ASKED, [`${HEADER}-aws-kms-key-id`]: "a" })).toBe(501);
  expect((await s3.send("PUT", "/missing/a", "x", ASKED)).status).toBe(404);
  expect(outcome(await s3.send("HEAD", "/photos/old"))).toBe("200 null");

  expect(outcome(await s3.send("PUT", "/photos/a", "x", ASKED))).toBe("200 AES256");
  s3.gateway = second;
  await first.drain();
  for (const path of ["/photos/a", "/photos/old"])
    for (const method of ["HEAD", "GET"]) expect(outcome(await s3.send(method, path))).toBe("200 AES256");
  expect(outcome(await s3.send("PUT", "/photos/copy", "", SOURCE))).toBe("200 AES256");
  expect(outcome(await s3.send("PUT", "/photos/a", "", { ...SOURCE, ...ASKED }))).toBe("200 AES256");
  const begun = await s3.send("POST", "/photos/big?uploads", "", ASKED);
  const upload = `/photos/big?uploadId=${begun.xml.textOf("UploadId")}`;
  const part = await s3.send("PUT", `${upload}&partNumber=1`, "x", ASKED);
  const copied = await s3.send("PUT", `${upload}&partNumber=2`, "", SOURCE);
  const parts = xml("CompleteMultipartUpload", { Part: { PartNumber: 1, ETag: part.headers.get("etag") } });
  const done = await s3.send("POST", upload, parts, ASKED);
  expect([begun, part, copied, done].map(outcome)).toEqual(Array(4).fill("200 AES256"));

  const place = { host: "127.0.0.1", port: 0, httpPort: 0, dataDir: join(s3.root, "dn2"), zone: "", weight: 100 };
  const options = { ...place, runtime, supernodes: s3.client.map.supernodes, capacityBytes: 0, scrubPeriodMs: SCRUB_PERIOD_MS };
  await expect(serveDataNode(options)).rejects.toThrow("takes only encrypted DataNodes");
});

test("a bucket of a secure cluster keeps its default encryption until it is deleted", async () => {
  await using s3 = await ServedS3.start({}, (admin) => serveUpS3(runtime, admin, 0), { isEncrypted: true });
  await s3.send("PUT", "/photos");
  const put = async (body) => (await s3.send("PUT", "/photos?encryption", body)).status;
  expect(await put(configuration({ SSEAlgorithm: "aws:kms" }))).toBe(501);
  expect(await put(configuration({ KMSMasterKeyID: "a" }))).toBe(501);
  expect(await put(xml("ServerSideEncryptionConfiguration", {}))).toBe(400);
  expect(await put(configuration({}, { BucketKeyEnabled: true }))).toBe(200);
  expect((await s3.send("GET", "/photos?encryption")).text).toBe(configuration({}, { BucketKeyEnabled: true }));
  expect(outcome(await s3.send("PUT", "/photos/a", "x"))).toBe("200 AES256");
  expect((await s3.send("DELETE", "/photos?encryption")).status).toBe(204);
  expect((await s3.send("GET", "/photos?encryption")).xml.textOf("Code")).toBe("ServerSideEncryptionConfigurationNotFoundError");
  expect(outcome(await s3.send("PUT", "/photos/b", "x"))).toBe("200 AES256");
});

const KEY_ID = `${HEADER}-aws-kms-key-id`;
const KMS = { [HEADER]: "aws:kms" };

test("aws:kms is accepted with the one key, and each version reports how it was written", async () => {
  await using s3 = await ServedS3.start({ kms: { keyName: "mine", isAutomatic: false } }, undefined, { isEncrypted: true });
  await s3.send("PUT", "/photos");
  const refusal = async (headers) => (await s3.send("PUT", "/photos/a", "x", headers)).xml.textOf("Code");
  expect(await refusal({ ...KMS, [KEY_ID]: "other" })).toBe("kms:KeyNotFound");
  expect(await refusal({ [KEY_ID]: "mine" })).toBe("InvalidArgument");
  expect(await refusal({ ...KMS, [`${HEADER}-context`]: btoa("text") })).toBe("InvalidArgument");
  expect((await s3.send("HEAD", "/photos/a")).status).toBe(404);

  for (const id of ["", "mine", "arn:aws:kms:mine"])
    expect(outcome(await s3.send("PUT", "/photos/a", "x", { ...KMS, [KEY_ID]: id }))).toBe("200 aws:kms");
  expect((await s3.send("GET", "/photos/a")).headers.get(KEY_ID)).toBe("arn:aws:kms:mine");
  await s3.send("PUT", "/photos/copy", "", SOURCE);
  expect(outcome(await s3.send("HEAD", "/photos/copy"))).toBe("200 AES256");

  const begun = await s3.send("POST", "/photos/big?uploads", "", KMS);
  const upload = `/photos/big?uploadId=${begun.xml.textOf("UploadId")}`;
  const part = await s3.send("PUT", `${upload}&partNumber=1`, "x");
  const parts = xml("CompleteMultipartUpload", { Part: { PartNumber: 1, ETag: part.headers.get("etag") } });
  const answers = [begun, part, await s3.send("POST", upload, parts), await s3.send("HEAD", "/photos/big")];
  expect(answers.map(outcome)).toEqual(Array(4).fill("200 aws:kms"));

  const byDefault = (KMSMasterKeyID) => configuration({ SSEAlgorithm: "aws:kms", KMSMasterKeyID }, { BucketKeyEnabled: false });
  expect((await s3.send("PUT", "/photos?encryption", byDefault("other"))).status).toBe(404);
  await s3.send("PUT", "/photos?encryption", byDefault("mine"));
  expect((await s3.send("GET", "/photos?encryption")).text).toBe(byDefault("mine"));
  expect(outcome(await s3.send("PUT", "/photos/b", "x"))).toBe("200 aws:kms");
  expect(outcome(await s3.send("PUT", "/photos/b", "x", ASKED))).toBe("200 AES256");
});

test("a large put with aws:kms has an MD5 as its ETag only if it sends one, and no other ETag looks like an MD5", async () => {
  await using s3 = await ServedS3.start({ kms: { keyName: "mine", isAutomatic: false } }, undefined, { isEncrypted: true });
  await s3.send("PUT", "/photos");
  const large = "x".repeat(65_537);
  const md5Of = (text: string, encoding: "hex" | "base64" = "hex") => createHash("md5").update(text).digest(encoding);
  const etagOf = async (body: string, headers: Record<string, string>) => {
    const etag = (await s3.send("PUT", "/photos/a", body, headers)).headers.get("etag");
    const got = await s3.send("GET", "/photos/a");
    expect([got.headers.get("etag"), got.text === body]).toEqual([etag, true]);
    return JSON.parse(etag);
  };
  expect(await etagOf(large, ASKED)).toBe(md5Of(large));
  expect(await etagOf(large.slice(1), KMS)).toBe(md5Of(large.slice(1)));
  expect(await etagOf(large, { ...KMS, "content-md5": md5Of(large, "base64") })).toBe(md5Of(large));
  const refusal = async (headers) => (await s3.send("PUT", "/photos/a", large, { ...KMS, ...headers })).xml.textOf("Code");
  expect(await refusal({ "content-md5": md5Of("other", "base64") })).toBe("BadDigest");
  expect(await refusal({ "x-amz-checksum-crc32": "AAAAAA==" })).toBe("BadDigest");
  const [first, second] = [await etagOf(large, KMS), await etagOf(`y${large}`, KMS)];
  expect(first).toMatch(/^[0-9a-f]{32}-1$/);
  expect(second).not.toBe(first);
  expect((await s3.send("PUT", "/photos/copy", "", SOURCE)).xml.textOf("ETag")).toBe(`"${second}"`);
});

test("an unencrypted cluster neither accepts nor reports aws:kms, even for a restored version", async () => {
  await using s3 = await ServedS3.start({ kms: { keyName: "mine", isAutomatic: true } });
  await s3.send("PUT", "/photos");
  for (const headers of [KMS, {}]) expect(outcome(await s3.send("PUT", "/photos/a", "x", headers))).toBe("400 null");
  expect((await s3.send("PUT", "/photos/a", "x")).xml.textOf("Message")).toContain("MINIO_KMS_AUTO_ENCRYPTION");
  await s3.client.put("/photos/a", Buffer.from("x"), { headers: () => makeKmsLabel("mine") });
  expect(outcome(await s3.send("GET", "/photos/a"))).toBe("200 null");
});
