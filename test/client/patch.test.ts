/** `patch` and `readChunkAt`, in the cluster in memory. */
import { expect, test } from "bun:test";
import { seededRandom } from "../../src/adapters/runtime/seeded-random.ts";
import { memorySpace } from "../../src/client/files/draft-space.ts";
import { checksumOf, warmUpChecksums } from "../../src/core/base/checksum.ts";
import { CHUNK_BYTES_MAX, CHUNKS_IN_FLIGHT, CHUNKS_MAX } from "../../src/core/limits.ts";
import { fileIdOf } from "../../src/core/register/file-id.ts";
import { chunksOf } from "../../src/core/wire/extents.ts";
import { MemoryCluster } from "../datanode/memory-cluster.ts";
import { LONG } from "../support/long.ts";
import { codeFrom } from "../support/refusal.ts";
import { someBytes } from "./fakes.ts";

const CHUNK_BYTES = 4096;
const INLINE_BYTES = 1024;
const ORPHAN_AGE_MS = 2_000;
const collecting = { keepVersions: 0, garbage: { tombstoneGraceMs: 60_000, orphanAgeMs: ORPHAN_AGE_MS } };

async function made(shape = {}, seed = 1) {
  await warmUpChecksums(16);
  const cluster = new MemoryCluster({ n: 3, w: 2, r: 2, partitions: LONG ? 64 : 8, ...shape }, seed);
  const client = await cluster.client();
  const until = (promise) => cluster.until(promise);
  const read = async (path) => {
    const { bytes, version } = await until(client.read(path));
    return { bytes: Buffer.from(bytes), version, chunks: [...chunksOf(version)].map(({ chunk }) => chunk) };
  };
  return { cluster, client, until, read };
}

const append = (text) => [{ offset: "end", bytes: Buffer.from(text) }];

/** What a patch does, on plain bytes. Undefined: it is refused. */
function patched(before, edits, sizeBytes) {
  let bytes = before;
  const resized = (length) => Buffer.concat([bytes], length);
  for (const edit of edits.filter((one) => one.bytes.length > 0)) {
    const offset = edit.offset === "end" ? bytes.length : edit.offset;
    if (offset + edit.bytes.length > (sizeBytes ?? Infinity)) return undefined;
    bytes = resized(Math.max(bytes.length, offset + edit.bytes.length));
    bytes.set(edit.bytes, offset);
  }
  return resized(sizeBytes ?? bytes.length);
}

const SEEDS = process.env.SEED ? [Number(process.env.SEED)] : Array.from({ length: LONG ? 40 : 1 }, (_, index) => index + 1);

test.each(SEEDS)("random patches do what they do to an array of bytes (SEED=%i)", async (seed) => {
  const { cluster, client, until, read } = await made(collecting, seed);
  const random = seededRandom(seed);
  const below = (count) => Math.floor(random.unit() * count);
  const oneOf = (...values) => values[below(values.length)];
  const nearEdge = (chunks) => Math.max(0, oneOf(INLINE_BYTES, below(chunks + 1) * CHUNK_BYTES) + below(3) - 1);
  const amount = (chunks) => oneOf(below(20), below(chunks * CHUNK_BYTES), nearEdge(chunks));
  let expected = Buffer.from(someBytes(amount(6), seed));
  await until(client.put("/a", expected));
  for (let step = 0; step < (LONG ? 40 : 15); step += 1) {
    const edits = Array.from({ length: below(4) }, () => ({
      offset: oneOf("end", amount(8), amount(8)),
      bytes: someBytes(amount(2), 1 + below(1e6)),
    }));
    const sizeBytes = oneOf(undefined, undefined, amount(10));
    const next = patched(expected, edits, sizeBytes);
    expect(await until(codeFrom(client.patch("/a", edits, { sizeBytes })))).toBe(next === undefined ? "BAD_USAGE" : undefined);
    expected = next ?? expected;
    const { bytes, version } = await read("/a");
    expect(bytes.equals(expected)).toBe(true);
    expect(["", checksumOf(expected)]).toContain(version.checksum);
    expect(version.extents.length === 0).toBe(expected.length <= INLINE_BYTES);
    if (expected.length > 0) {
      const offset = below(expected.length);
      const chunk = await until(client.readChunkAt("/a", version, offset));
      expect(offset >= chunk.offset && offset < chunk.offset + chunk.bytes.length).toBe(true);
      expect(expected.subarray(chunk.offset, chunk.offset + chunk.bytes.length).equals(chunk.bytes)).toBe(true);
    }
    cluster.runtime.advance(below(200)); // garbage is collected between the patches, too
  }
  cluster.runtime.advance(4 * ORPHAN_AGE_MS);
  const { bytes, chunks } = await read("/a");
  expect(bytes.equals(expected)).toBe(true);
  for (const { files } of cluster.members) expect(new Set(files.names())).toEqual(new Set(chunks));
});

test("a patch sends only the chunks that it touches, and keeps what is known about the file", async () => {
  const { cluster, client, until, read } = await made();
  const attributes = { mode: 0o640, contentType: "text/plain", metadata: { k: "v" }, owner: { uid: 7, gid: 8 } };
  const headers = () => ({ etag: "of the old bytes" });
  await until(client.put("/a", someBytes(5 * CHUNK_BYTES + 10), { ...attributes, headers, modifiedAtMs: 5 }));
  const before = await read("/a");
  const edits = [{ offset: 2 * CHUNK_BYTES - 1, bytes: Buffer.from("xy") }, ...append("z")];
  const result = await until(client.patch("/a", edits, { modifiedAtMs: 77 }));
  const { version, chunks } = await read("/a");
  expect(result).toMatchObject({ version: 2, random: version.operation.random, sizeBytes: 5 * CHUNK_BYTES + 11, checksum: "" });
  expect(chunks.map((chunk, at) => chunk === before.chunks[at])).toEqual([true, false, false, true, true, false]);
  expect(cluster.member(1).files.names()).toHaveLength(6 + 3);
  expect(version).toMatchObject({ ...attributes, modifiedAtMs: 77 });
  expect(fileIdOf(version)).toBe(fileIdOf(before.version));
  expect(version.headers.etag).not.toBe(before.version.headers.etag);
  expect(before.bytes.equals((await until(client.read("/a", { version: 1 }))).bytes)).toBe(true);
});

test("edits in any order send each chunk once, and the checksum is known if they touch all chunks", async () => {
  const { cluster, client, until, read } = await made();
  const before = Buffer.from(someBytes(20 * CHUNK_BYTES + 10));
  await until(client.put("/a", before));
  const edits = Array.from({ length: 60 }, (_, at) => ({
    offset: ((7 * at) % 20) * CHUNK_BYTES + at,
    bytes: someBytes(50, at + 1),
  }));
  const { checksum } = await until(client.patch("/a", edits, { sizeBytes: 30 * CHUNK_BYTES }));
  const expected = patched(before, edits, 30 * CHUNK_BYTES);
  expect((await read("/a")).bytes.equals(expected)).toBe(true);
  expect(checksum).toBe(checksumOf(expected));
  expect(cluster.member(1).files.names()).toHaveLength(21 + 30);
});

test("a patch that changes no byte keeps the checksum", async () => {
  const { client, until } = await made();
  const { checksum } = await until(client.put("/a", someBytes(2 * CHUNK_BYTES)));
  expect(await until(client.patch("/a", append("")))).toMatchObject({ version: 2, checksum });
});

test.each([0, 2 * CHUNK_BYTES - 20])("of clients that append to %i bytes at once, none loses a line", async (sizeBytes) => {
  const { cluster, client, until, read } = await made(collecting);
  await until(client.put("/log", someBytes(sizeBytes)));
  const clients = [client, await cluster.client("second"), await cluster.client("third")];
  const lines = clients.map((_, writer) => [0, 1, 2, 3].map((line) => `${writer}.${line}\n`));
  const write = async (one, writer) => {
    for (const line of lines[writer]) await one.patch("/log", append(line));
  };
  await until(Promise.all(clients.map(write)));
  const { bytes, version } = await read("/log");
  expect(`${bytes.subarray(sizeBytes)}`.split(/(?<=\n)/).sort()).toEqual(lines.flat());
  expect(version.version).toBe(13);
});

test("of patches that expect the same version, one wins", async () => {
  const { client, until, read } = await made();
  const ifVersion = await until(client.put("/a", someBytes(2 * CHUNK_BYTES)));
  const race = () => until(Promise.all(["a", "b"].map((text) => codeFrom(client.patch("/a", append(text), { ifVersion })))));
  const codes = await race();
  expect(codes.toSorted()).toEqual(["VERSION_DIFFERS", undefined]);
  expect(await race()).toEqual(["VERSION_DIFFERS", "VERSION_DIFFERS"]);
  expect(`${(await read("/a")).bytes.subarray(2 * CHUNK_BYTES)}`).toBe(codes[0] === undefined ? "a" : "b");
});

test("a patch that cannot be done is refused, and changes nothing", async () => {
  const { cluster, client, until, read } = await made();
  await until(client.put("/a", Buffer.from("text")));
  await until(client.put("/link", Buffer.from("/a"), { kind: "link" }));
  await until(client.makeDirectory("/d"));
  const code = (...call) => until(codeFrom(client.patch(...call)));
  const bytes = Buffer.from("x");
  for (const offset of [-1, 0.5, Number.NaN, "0", undefined, 2 ** 53, CHUNKS_MAX * CHUNK_BYTES_MAX])
    expect(await code("/a", [{ offset, bytes }])).toBe("BAD_USAGE");
  for (const sizeBytes of [-1, 0.5, 4, 2 ** 52]) expect(await code("/a", append("x"), { sizeBytes })).toBe("BAD_USAGE");
  for (const path of ["/link", "/d/"]) expect(await code(path, append("x"))).toBe("BAD_USAGE");
  expect(await code("/missing", append("x"))).toBe("NOT_FOUND");
  for (const sizeBytes of [5, 3 * CHUNK_BYTES])
    expect(await code("/a", [], { sizeBytes, signal: AbortSignal.abort() })).toBe("INTERRUPTED");
  expect((await read("/a")).version.version).toBe(1);
  expect(cluster.member(1).files.names()).toEqual([]);
});

test("a long patch ends at its time limit", async () => {
  const { client, until, read } = await made();
  await until(client.put("/a", Buffer.from("text")));
  expect(await until(codeFrom(client.patch("/a", [], { sizeBytes: 5_000 * CHUNK_BYTES, timeoutMs: 50 })))).toBe("DEADLINE");
  expect((await read("/a")).version.version).toBe(1);
});

test("a chunk of a known version is read without its head, for as long as it is there", async () => {
  const { cluster, client, until, read } = await made(collecting);
  await until(client.put("/a", someBytes(2 * CHUNK_BYTES + 5)));
  const { version, bytes } = await read("/a");
  const reads = () => [...cluster.readsServed.values()].reduce((sum, count) => sum + count);
  const last = { offset: 2 * CHUNK_BYTES, bytes: new Uint8Array(bytes.subarray(2 * CHUNK_BYTES)) };
  const before = reads();
  expect(await until(client.readChunkAt("/a", version, 2 * CHUNK_BYTES + 4))).toEqual(last);
  expect(reads()).toBe(before);
  expect(await until(client.readChunkAt("/a", JSON.parse(JSON.stringify(version)), 2 * CHUNK_BYTES))).toEqual(last);
  for (const offset of [-1, 0.5, bytes.length])
    expect(await until(codeFrom(client.readChunkAt("/a", version, offset)))).toBe("BAD_USAGE");
  await until(client.put("/a", Buffer.from("other")));
  cluster.runtime.advance(4 * ORPHAN_AGE_MS);
  expect(await until(codeFrom(client.readChunkAt("/a", version, 0)))).toBe("NOT_FOUND");
});

test("no bytes are read of another version that has the same number", async () => {
  const { client, until, read } = await made();
  for (const path of ["/a", "/b"]) await until(client.put(path, Buffer.from(path)));
  expect(await until(codeFrom(client.readChunkAt("/b", (await read("/a")).version, 0)))).toBe("NOT_FOUND");
});

test("scattered edits download several chunks at a time, each once, and none that is overwritten", async () => {
  const { cluster, client, until, read } = await made();
  const before = Buffer.from(someBytes(12 * CHUNK_BYTES));
  await until(client.put("/a", before));
  const downloads = { total: 0, running: 0, most: 0 };
  const countingCache = {
    put() {},
    async read({ fetch }) {
      downloads.total += 1;
      downloads.running += 1;
      downloads.most = Math.max(downloads.most, downloads.running);
      const bytes = await fetch(undefined);
      downloads.running -= 1;
      return bytes;
    },
  };
  const patcher = await cluster.client("patcher", undefined, countingCache);
  const edits = Array.from({ length: 20 }, (_, at) => ({ offset: (at % 10) * CHUNK_BYTES + at, bytes: someBytes(5, at + 1) }));
  edits.push({ offset: 3 * CHUNK_BYTES, bytes: someBytes(CHUNK_BYTES, 99) });
  await until(patcher.patch("/a", edits));
  expect((await read("/a")).bytes.equals(patched(before, edits, undefined))).toBe(true);
  expect(downloads).toEqual({ total: 9, running: 0, most: CHUNKS_IN_FLIGHT });
});

test("a patch holds only one very large chunk in memory", () => {
  const space = memorySpace(CHUNK_BYTES_MAX, 10 * CHUNK_BYTES_MAX);
  const [first, second] = [{ evict: async () => {} }, { evict: async () => {} }];
  space.use(first, 1);
  expect([space.fits(first, CHUNK_BYTES_MAX), space.fits(second, 1)]).toEqual([true, false]);
});
