import { afterAll, beforeAll, expect, test } from "bun:test";
import { createHash } from "node:crypto";
import { crc32 } from "node:zlib";
import { textBytes } from "../../../src/core/base/bytes.ts";
import { HEADERS_BYTES_MAX } from "../../../src/core/limits.ts";
import { partChecksums, withPartChecksums } from "../../../src/frontends/s3-protocol/part-checksums.ts";
import { xml } from "../../../src/frontends/s3-protocol/xml.ts";
import { ServedS3 } from "../s3/served.ts";

const MODE = { "x-amz-checksum-mode": "ENABLED" };
const LARGE = "a".repeat(5 * 1024 * 1024);
const CHECKSUMS = {
  SHA256: (text) => createHash("sha256").update(text).digest("base64"),
  CRC32: (text) => Buffer.from(crc32(text).toString(16).padStart(8, "0"), "hex").toString("base64"),
};

let s3: ServedS3;
beforeAll(async () => {
  s3 = await ServedS3.start();
  await s3.send("PUT", "/photos");
});
afterAll(() => s3[Symbol.asyncDispose]());

async function upload(path, texts, algorithm, type) {
  const begun = await s3.send("POST", `${path}?uploads`, "", {
    "x-amz-checksum-algorithm": algorithm,
    "x-amz-checksum-type": type,
  });
  const target = `${path}?uploadId=${begun.xml.textOf("UploadId")}`;
  const Part = [];
  for (const [at, text] of texts.entries())
    Part.push({ PartNumber: at + 1, ETag: (await s3.send("PUT", `${target}&partNumber=${at + 1}`, text)).headers.get("etag") });
  expect((await s3.send("POST", target, xml("CompleteMultipartUpload", { Part }))).status).toBe(200);
}

async function listed(path, algorithm, headers = {}) {
  const answer = await s3.send("GET", `${path}?attributes`, "", { "x-amz-object-attributes": "ObjectParts", ...headers });
  return answer.xml
    .first("ObjectParts")
    .all("Part")
    .map((part) => part.textOf(`Checksum${algorithm}`));
}

const checksumsIn = ({ headers }) =>
  [...headers].filter(([name]) => name.startsWith("x-amz-checksum-")).map(([, value]) => value);

test.each([
  ["SHA256", "COMPOSITE", "the end"],
  ["CRC32", "FULL_OBJECT", ""],
])("each part has its checksum: %s, %s", async (algorithm, type, last) => {
  const path = `/photos/${algorithm}`;
  await upload(path, [LARGE, last], algorithm, type);
  const expected = [LARGE, last].map(CHECKSUMS[algorithm]);
  expect(await listed(path, algorithm)).toEqual(expected);
  expect(await listed(path, algorithm, { "x-amz-part-number-marker": "1" })).toEqual(expected.slice(1));
  expect(checksumsIn(await s3.send("HEAD", `${path}?partNumber=1`, "", MODE))).toEqual([expected[0], type]);
  expect(checksumsIn(await s3.send("GET", `${path}?partNumber=2`, "", MODE))).toEqual([expected[1], type]);
  expect(checksumsIn(await s3.send("GET", `${path}?partNumber=2`))).toEqual([]);
  expect(checksumsIn(await s3.send("GET", path, "", { ...MODE, range: "bytes=0-1" }))).toEqual([]);
  expect(checksumsIn(await s3.send("HEAD", path, "", MODE))).toHaveLength(2);

  await s3.send("PUT", "/photos/copy", "", { "x-amz-copy-source": path });
  expect(await listed("/photos/copy", algorithm)).toEqual(expected);
  await s3.send("PUT", "/photos/copy", "", { "x-amz-copy-source": path, "x-amz-checksum-algorithm": "SHA1" });
  expect(checksumsIn(await s3.send("GET", "/photos/copy?partNumber=2", "", MODE))).toEqual([]);
});

test("the only part of an object that came in one piece has the object's checksum", async () => {
  await s3.send("PUT", "/photos/small", "x", { "x-amz-checksum-crc32": CHECKSUMS.CRC32("x") });
  expect(checksumsIn(await s3.send("GET", "/photos/small?partNumber=1", "", MODE))).toEqual([
    CHECKSUMS.CRC32("x"),
    "FULL_OBJECT",
  ]);
});

test("checksums are kept for up to 1,000 parts with CRC32, and only if the other headers leave room", () => {
  const kept = (count, more = {}) => {
    const parts = Array(count).fill({ headers: { "x-amz-checksum-crc32": "AAAAAQ==" } });
    const headers = withPartChecksums({ "x-amz-checksum-crc32": "AAAAAA==", "x-qdfs-parts": `1*${count}`, ...more }, parts);
    expect(textBytes(headers)).toBeLessThanOrEqual(HEADERS_BYTES_MAX);
    return partChecksums({ headers, sizeBytes: count }).length;
  };
  expect([kept(1_000), kept(1_001), kept(10_000), kept(1_000, { expires: "a".repeat(3_000) })]).toEqual([1_000, 0, 0, 0]);
});

test("the checksums of parts give way to tags that need the room", async () => {
  const checksum = "AAAAAA==";
  const parts = Array(1_000).fill({ headers: { "x-amz-checksum-crc32": checksum } });
  const headers = withPartChecksums({ "x-amz-checksum-crc32": checksum, "x-qdfs-parts": "1*1000" }, parts);
  await s3.client.put("/photos/many", Buffer.alloc(1_000), { headers: () => headers });
  const tags = (count) => Array.from({ length: count }, (_, at) => ({ Key: `${at}`.repeat(128), Value: "v".repeat(256) }));
  const tag = async (count) =>
    (await s3.send("PUT", "/photos/many?tagging", xml("Tagging", { TagSet: { Tag: tags(count) } }))).status;
  expect([await tag(2), await listed("/photos/many", "CRC32")]).toEqual([200, Array(1_000).fill(checksum)]);
  const tagging = tags(10)
    .map(({ Key, Value }) => `${Key}=${Value}`)
    .join("&");
  const copy = { "x-amz-copy-source": "photos/many", "x-amz-tagging-directive": "REPLACE", "x-amz-tagging": tagging };
  expect((await s3.send("PUT", "/photos/tagged", "", copy)).status).toBe(200);
  expect([await tag(10), await listed("/photos/many", "CRC32")]).toEqual([200, Array(1_000).fill(undefined)]);
});
