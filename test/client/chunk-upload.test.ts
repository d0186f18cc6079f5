/** Versions that are written chunk by chunk, in the cluster in memory. */

import { expect, test } from "bun:test";
import { checksumOf, warmUpChecksums } from "../../src/core/base/checksum.ts";
import { CHUNKS_IN_FLIGHT, CHUNKS_MAX, EXTENTS_MAX, MIB, UPLOAD_BYTES_MAX, UPLOAD_KEPT_MS } from "../../src/core/limits.ts";
import { chunkId, chunksOf, plainExtents } from "../../src/core/wire/extents.ts";
import { etagOf } from "../../src/frontends/s3-protocol/attributes.ts";
import { MemoryCluster } from "../datanode/memory-cluster.ts";
import { LONG } from "../support/long.ts";
import { codeFrom } from "../support/refusal.ts";
import { collect, someBytes } from "./fakes.ts";

const CHUNK_BYTES = 4096;
const ORPHAN_AGE_MS = 2_000;

async function made(shape = {}) {
  await warmUpChecksums(8);
  const cluster = new MemoryCluster({ n: 3, w: 2, r: 2, partitions: LONG ? 64 : 8, ...shape });
  const client = await cluster.client();
  const until = (promise) => cluster.until(promise);
  const read = async (path) => Buffer.from((await until(client.read(path))).bytes);
  const current = async (path) => (await until(client.read(path))).version;
  return { cluster, client, until, read, current };
}

const collecting = { keepVersions: 0, garbage: { tombstoneGraceMs: 60_000, orphanAgeMs: ORPHAN_AGE_MS } };
const piece = (seed, sizeBytes = CHUNK_BYTES) => someBytes(sizeBytes, seed);
const put = (upload, index, bytes, isEarly = false) =>
  upload.put(index, bytes.length, (buffer) => buffer.set(bytes), { isEarly });
const putAll = (upload, pieces, isEarly) => Promise.all(pieces.map((bytes, index) => put(upload, index, bytes, isEarly)));
const stored = (cluster) => cluster.members.map(({ files }) => [...files.names()].sort());
const everywhere = (chunks) => Array(3).fill(chunks.map(({ chunk }) => chunk).sort());

test("chunks that are put in order make one extent with the whole checksum, and the commit returns what is stored", async () => {
  const { client, until, read, current } = await made();
  const pieces = [...Array.from({ length: 11 }, (_, index) => piece(index + 1)), piece(20, 7)];
  const upload = client.chunkUpload("/a", "client");
  const chunks = await until(putAll(upload, pieces));
  const version = await until(upload.commit(chunks, { ifAbsent: true, mode: 0o640 }));
  expect(version).toMatchObject({ version: 1, mode: 0o640, checksum: checksumOf(Buffer.concat(pieces)), headers: {} });
  expect(version.extents).toHaveLength(1);
  const found = await current("/a");
  expect({ ...found, extents: plainExtents(found.extents) }).toMatchObject({ ...version, writtenAtMs: expect.any(Number) });
  expect(await read("/a")).toEqual(Buffer.concat(pieces));
  expect(await until(client.readChunk("/a", chunks[3]))).toEqual(pieces[3]);
});

test("a version of one chunk, or of none, has its checksum", async () => {
  const { client, until, read } = await made();
  const upload = client.chunkUpload("/a", "");
  const chunk = await until(put(upload, 5, piece(1, 10)));
  expect((await until(upload.commit([chunk], {}))).checksum).toBe(checksumOf(piece(1, 10)));
  expect(await read("/a")).toEqual(Buffer.from(piece(1, 10)));
  expect((await until(upload.commit([], {}))).checksum).toBe(checksumOf(new Uint8Array()));
  expect(await read("/a")).toHaveLength(0);
});

test("an index that is put again gets another name, and the hash of the first bytes is not taken for the whole", async () => {
  const { client, until, read } = await made();
  const upload = client.chunkUpload("/a", "");
  const first = await until(putAll(upload, [piece(1), piece(2), piece(3)]));
  const again = await until(Promise.all([put(upload, 1, piece(4)), put(upload, 2, piece(5))]));
  expect(await until(client.readChunk("/a", first[1]))).toEqual(piece(2));
  const version = await until(upload.commit([first[0], ...again], {}));
  expect([version.checksum, version.extents.length]).toEqual(["", 2]);
  expect(await read("/a")).toEqual(Buffer.concat([piece(1), piece(4), piece(5)]));
});

test("kept and new chunks of any sizes are read whole and in ranges", async () => {
  const { client, until, read, current } = await made();
  const old = piece(1, 2 * CHUNK_BYTES + 100);
  const ifVersion = await until(client.put("/a", old));
  const [a, b, tail] = chunksOf(await current("/a"));
  const upload = client.chunkUpload("/a", "");
  const fresh = [piece(2, 10), piece(3, 5_000), piece(4, 5_000), piece(5, 1), piece(6, 300)];
  const chunks = await until(putAll(upload, fresh));
  await until(upload.commit([a, b, tail, ...chunks, b], { ifVersion }));
  const expected = Buffer.concat([old, ...fresh, old.subarray(CHUNK_BYTES, 2 * CHUNK_BYTES)]);
  expect(await read("/a")).toEqual(expected);
  for (let start = 0; start < expected.length; start += 1_657) {
    const { body } = await until(client.get("/a", { range: { start, end: start + 5_000 } }));
    expect(await until(collect(body))).toEqual(expected.subarray(start, start + 5_001));
  }
});

test("files without a whole checksum have different ETags, even at the same version number", async () => {
  const { client, until, current } = await made();
  const etags = [];
  for (const [path, seed] of Object.entries({ "/a": 1, "/b": 2, "/like-a": 1 })) {
    const upload = client.chunkUpload(path, "");
    await until(upload.commit((await until(putAll(upload, [piece(9), piece(seed)]))).reverse(), {}));
    etags.push(etagOf(await current(path)));
  }
  expect(etags[0]).toMatch(/^[0-9a-f]{16}-2$/);
  expect([etags[1] === etags[0], etags[2] === etags[0]]).toEqual([false, true]);
});

test.each([false, true])("a refused commit can be made again with another condition (early: %p)", async (isEarly) => {
  const { client, until, read } = await made();
  const upload = client.chunkUpload("/a", "");
  const pieces = [piece(1), piece(2)];
  const chunks = await until(putAll(upload, pieces, isEarly));
  const ifVersion = await until(client.put("/a", piece(3, 5)));
  expect(await until(codeFrom(upload.commit(chunks, { ifAbsent: true })))).toBe("ALREADY_EXISTS");
  expect(await until(codeFrom(upload.commit(chunks, { ifVersion: { version: 7 } })))).toBe("VERSION_DIFFERS");
  expect(await until(upload.commit(chunks, { ifVersion }))).toMatchObject({
    version: 2,
    checksum: checksumOf(Buffer.concat(pieces)),
  });
  expect(await read("/a")).toEqual(Buffer.concat(pieces));
});

test("without old versions, the replaced chunks are freed and the kept ones stay", async () => {
  const { cluster, client, until, read, current } = await made(collecting);
  const ifVersion = await until(client.put("/a", Buffer.concat([piece(1), piece(2), piece(3)])));
  const [first, replaced, last] = chunksOf(await current("/a"));
  const upload = client.chunkUpload("/a", "");
  const chunks = [first, await until(put(upload, 1, piece(4))), last];
  await until(upload.commit(chunks, { ifVersion }));
  await until(upload.close());
  cluster.runtime.advance(4 * ORPHAN_AGE_MS);
  expect(stored(cluster)).toEqual(everywhere(chunks));
  expect(await read("/a")).toEqual(Buffer.concat([piece(1), piece(4), piece(3)]));
  expect(await until(codeFrom(client.readChunk("/a", replaced)))).toBe("CORRUPT");
});

test("early chunks outlive the orphan age, others do not, and those that no commit names go after the close", async () => {
  const { cluster, client, until, read } = await made(collecting);
  const upload = client.chunkUpload("/a", "");
  const early = await until(putAll(upload, [piece(1), piece(2), piece(3)], true));
  const late = await until(put(upload, 3, piece(4)));
  cluster.runtime.advance(4 * ORPHAN_AGE_MS);
  expect(stored(cluster)).toEqual(everywhere(early));
  expect(await until(codeFrom(upload.commit([...early, late], {})))).toBe("CHUNKS_MISSING");
  expect(await until(client.readChunk("/a", early[2]))).toEqual(piece(3));
  const chunks = [early[0], early[1], await until(put(upload, 2, piece(5)))];
  await until(upload.commit(chunks, {}));
  await until(upload.close());
  cluster.runtime.advance(4 * ORPHAN_AGE_MS);
  expect(stored(cluster)).toEqual(everywhere(chunks));
  expect(await read("/a")).toEqual(Buffer.concat([piece(1), piece(2), piece(5)]));
});

test("an upload that still gets chunks is not ended for its age, and one that has stopped is", async () => {
  const { cluster, client, until } = await made(collecting);
  const [growing, stopped] = [client.chunkUpload("/log", ""), client.chunkUpload("/left", "")];
  await until(put(stopped, 0, piece(9), true));
  const chunks = [];
  for (const index of [0, 1, 2]) {
    cluster.runtime.wallSkewMs = 0.6 * index * UPLOAD_KEPT_MS;
    cluster.runtime.advance(ORPHAN_AGE_MS);
    chunks.push(await until(put(growing, index, piece(index + 1), true)));
  }
  cluster.runtime.advance(20 * ORPHAN_AGE_MS);
  expect(stored(cluster)).toEqual(everywhere(chunks));
});

test("an upload without early chunks writes no register but that of its file", async () => {
  const { cluster, client, until } = await made();
  await until(client.chunkUpload("/unused", "").close());
  const upload = client.chunkUpload("/a", "");
  await until(upload.commit(await until(putAll(upload, [piece(1), piece(2)])), {}));
  await until(upload.close());
  expect(new Set(cluster.accepts.map(({ path }) => path))).toEqual(new Set(["/a"]));
});

test("of many puts only a few are filled at a time, in order, and none after the close", async () => {
  const { cluster, client, until } = await made();
  for (const node of [1, 2]) cluster.crash(node);
  const upload = client.chunkUpload("/a", "");
  const filled = [];
  const puts = Array.from({ length: 30 }, (_, index) =>
    codeFrom(upload.put(index, CHUNK_BYTES, () => filled.push(index), { isEarly: false })),
  );
  cluster.runtime.advance(500);
  await until(upload.close());
  expect(await until(Promise.all(puts))).toEqual(Array(30).fill("INTERRUPTED"));
  expect(filled).toEqual([...Array(CHUNKS_IN_FLIGHT + 1).keys()]);
  expect(await codeFrom(upload.commit([], {}))).toBe("INTERRUPTED");
});

test("a fill that throws fails its own put, and gives its memory back", async () => {
  const { client, until } = await made();
  const upload = client.chunkUpload("/a", "");
  const broken = () => {
    throw new Error("the disk has failed");
  };
  for (let index = 0; index <= UPLOAD_BYTES_MAX / (4 * MIB); index += 1)
    expect(await until(codeFrom(upload.put(index, 4 * MIB, broken, { isEarly: false })))).toBe("Error: the disk has failed");
  expect((await until(put(upload, 0, piece(1)))).checksum).toBe(checksumOf(piece(1)));
});

test("an early put that finds no quorum fails, and the next one begins the upload", async () => {
  const { cluster, client, until, read } = await made();
  const upload = client.chunkUpload("/a", "");
  for (const node of [1, 2]) cluster.crash(node);
  expect(["QUORUM_UNAVAILABLE", "OUTCOME_UNKNOWN"]).toContain(await until(codeFrom(put(upload, 0, piece(1), true))));
  for (const node of [1, 2]) cluster.restart(node);
  await until(upload.commit([await until(put(upload, 0, piece(1), true))], {}));
  expect(await read("/a")).toEqual(Buffer.from(piece(1)));
});

test("too many extents or chunks are refused with their number", async () => {
  const { client, until } = await made();
  const upload = client.chunkUpload("/a", "");
  const checksum = checksumOf(piece(1));
  const named = (length, step) =>
    Array.from({ length }, (_, index) => ({ chunk: chunkId("0".repeat(16), index * step), sizeBytes: 1, checksum }));
  const refusal = (work) => until(work.catch(({ code, details }) => ({ code, ...details })));
  expect(await refusal(upload.commit(named(EXTENTS_MAX + 1, 2), {}))).toMatchObject({
    code: "BAD_USAGE",
    extents: EXTENTS_MAX + 1,
  });
  expect(await refusal(upload.commit(named(CHUNKS_MAX + 1, 1), {}))).toMatchObject({ code: "BAD_USAGE", chunks: CHUNKS_MAX + 1 });
  expect(await refusal(put(upload, CHUNKS_MAX, piece(1)))).toMatchObject({ code: "BAD_USAGE", chunks: CHUNKS_MAX + 1 });
});
