/** Copied parts share the chunks of their source where they can. */
import { afterAll, beforeAll, expect, spyOn, test } from "bun:test";
import { createHash, randomBytes } from "node:crypto";
import { crc32 } from "node:zlib";
import { checksumOf } from "../../../src/core/base/checksum.ts";
import { QdfsError } from "../../../src/core/base/errors.ts";
import { multipartName } from "../../../src/core/base/register-name.ts";
import { MIB } from "../../../src/core/limits.ts";
import { chunksOf, extentsOf, sliceOf, validateExtents } from "../../../src/core/wire/extents.ts";
import { checkShare } from "../../../src/datanode/check-request.ts";
import { Coordinator } from "../../../src/datanode/coordinator/coordinator.ts";
import { ServedS3 } from "./served.ts";

const CHUNK = 4 * MIB;
const BYTES = randomBytes(3 * CHUNK + 100);
const TAIL: Range = [3 * CHUNK, BYTES.length];

/** The end is exclusive. */
type Range = readonly [start: number, end: number];

let s3: ServedS3;
let ofSource: readonly string[];

const chunksIn = async (path: string) => [...chunksOf((await s3.client.get(path)).version)].map(({ chunk }) => chunk);

beforeAll(async () => {
  s3 = await ServedS3.start();
  await s3.send("PUT", "/parts");
  await s3.client.put("/parts/source", BYTES);
  ofSource = await chunksIn("/parts/source");
});

afterAll(async () => {
  await s3[Symbol.asyncDispose]();
});

/** Copies and verifies the ranges. Returns the place in the source of each chunk of the copy, or -1 for a new chunk. */
async function copy(path: string, ranges: readonly Range[], beforeCompletion = async () => {}): Promise<readonly number[]> {
  const id = (await s3.send("POST", `${path}?uploads`, "", { "x-amz-checksum-algorithm": "CRC32" })).xml?.textOf("UploadId");
  let parts = "";
  for (const [at, [start, end]] of ranges.entries()) {
    const headers = { "x-amz-copy-source": "/parts/source", "x-amz-copy-source-range": `bytes=${start}-${end - 1}` };
    const { xml } = await s3.send("PUT", `${path}?partNumber=${at + 1}&uploadId=${id}`, "", headers);
    const bytes = BYTES.subarray(start, end);
    expect(xml?.textOf("ETag")).toBe(`"${createHash("md5").update(bytes).digest("hex")}"`);
    expect(Buffer.from(xml?.textOf("ChecksumCRC32") ?? "", "base64").readUInt32BE()).toBe(crc32(bytes));
    parts += `<Part><PartNumber>${at + 1}</PartNumber><ETag>${xml?.textOf("ETag")}</ETag></Part>`;
  }
  await beforeCompletion();
  const done = await s3.send("POST", `${path}?uploadId=${id}`, `<CompleteMultipartUpload>${parts}</CompleteMultipartUpload>`);
  expect(done.text).toContain("<CompleteMultipartUploadResult");
  const expected = Buffer.concat(ranges.map((range) => BYTES.subarray(...range)));
  expect(expected.equals((await s3.client.read(path)).bytes)).toBe(true);
  return (await chunksIn(path)).map((chunk) => ofSource.indexOf(chunk));
}

test("a range is a slice only if it consists of whole chunks of one extent", () => {
  const sizes = { "a-5": 3, "a-6": 3, "a-7": 1, "b-0": 2, "b-1": 2 };
  const chunks = Object.entries(sizes).map(([id, sizeBytes], at) => {
    return { chunk: id.padStart(18, "0"), sizeBytes, checksum: `xxh3:${String(at).repeat(16)}` };
  });
  const version = { extents: extentsOf(chunks, 3), sizeBytes: 11 };
  const borders = [0, 3, 6, 7, 9, 11];
  for (let start = 0; start <= 12; start += 1)
    for (let end = start; end <= 12; end += 1) {
      const slice = sliceOf(version, start, end - start);
      const [from, to] = [borders.indexOf(start), borders.indexOf(end)];
      const isSlice = from >= 0 && to > from && (end <= 7 || start >= 7);
      expect(slice && [...chunksOf(slice)]).toEqual(isSlice ? chunks.slice(from, to) : undefined);
      expect(slice && validateExtents(slice)).toBeUndefined();
    }
});

test("a DataNode shares only valid extents, and only with an upload", async () => {
  const { extents, sizeBytes } = (await s3.client.get("/parts/source")).version;
  const share = { path: multipartName("/a", "0".repeat(16)), from: "/b", extents, sizeBytes };
  checkShare(share);
  for (const wrong of [{ path: "/a" }, { from: "" }, { extents: [] }, { sizeBytes: 1 }])
    expect(() => checkShare({ ...share, ...wrong })).toThrow(QdfsError);
});

test("a part is written if it cuts a chunk, or if 10,000 such parts would have too many chunks", async () => {
  expect(
    await copy("/parts/written", [
      [0, BYTES.length],
      [1, 9],
    ]),
  ).toEqual([-1, -1, -1]);
});

test("a part is written if the DataNode does not know how to share", async () => {
  using _ = spyOn(Coordinator.prototype, "share").mockRejectedValue(new QdfsError("BAD_REQUEST", "unknown request"));
  expect(await copy("/parts/refused", [[0, CHUNK]])).toEqual([-1]);
});

test("a client gets no chunks that its source does not own", async () => {
  const source = { ...(await s3.client.get("/parts/source")), register: "/parts/other" };
  const upload = await s3.client.uploads.begin("/parts/wrong", {}, "");
  const range = { source, startByte: TAIL[0], sizeBytes: 100, content: new Blob([new Uint8Array(100)]).stream() };
  const { version } = await s3.client.uploads.copy(upload, 1, range, () => ({}));
  expect([version.extents, version.checksum]).toEqual([[], checksumOf(new Uint8Array(100))]);
});

test("shared chunks may repeat, and outlive a source that is collected before the upload completes", async () => {
  const purge = async (): Promise<void> => {
    await s3.send("DELETE", "/parts/source");
    expect((await s3.client.purge("/parts", { trash: true })).freedBytes).toBe(CHUNK);
  };
  expect(await copy("/parts/shared", [[CHUNK, BYTES.length], TAIL], purge)).toEqual([1, 2, 3, 3]);
});
