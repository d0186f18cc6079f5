/** Compressed chunks, in the cluster in memory. */
import { beforeAll, expect, spyOn, test } from "bun:test";
import { zstdCompressSync } from "node:zlib";
import { realRuntime } from "../../src/adapters/runtime/runtime.ts";
import { seededRandom } from "../../src/adapters/runtime/seeded-random.ts";
import { openChunkCache } from "../../src/adapters/storage/cache/chunk-cache.ts";
import { ChunkStores } from "../../src/client/chunks/chunk-stores.ts";
import { compressInPlace, FRAME_BYTES, FrameTable } from "../../src/client/chunks/compression.ts";
import { DownloadMemory } from "../../src/client/chunks/download-memory.ts";
import { isZeros } from "../../src/client/chunks/zeros.ts";
import { Draft } from "../../src/client/files/draft.ts";
import { memorySpace } from "../../src/client/files/draft-space.ts";
import { once } from "../../src/core/base/bytes.ts";
import { checksumOf, warmUpChecksums } from "../../src/core/base/checksum.ts";
import { Semaphore } from "../../src/core/base/concurrency/semaphore.ts";
import { planProtection } from "../../src/core/cluster/capacity/protection.ts";
import { CHUNK_BYTES_DEFAULT, KIB, MIB } from "../../src/core/limits.ts";
import { chunksOf, storedSizeOf } from "../../src/core/wire/extents.ts";
import { FileOperations } from "../../src/frontends/files-service/operations.ts";
import { MemoryCluster } from "../datanode/memory-cluster.ts";
import { LONG } from "../support/long.ts";
import { logLines, mixedContent, noise } from "../support/mixed-content.ts";
import { codeFrom } from "../support/refusal.ts";

const CHUNK_BYTES = 4 * FRAME_BYTES;
const QUIET = { debug: () => {}, warn: () => {} };
const { timers } = realRuntime("quiet");
beforeAll(() => warmUpChecksums(16));

async function start({ isCoded = false, seed = 1 } = {}) {
  const shape = { n: 3, w: 2, r: 2, nodes: 4, partitions: 8, chunkSizeBytes: CHUNK_BYTES, compress: true };
  const cluster = new MemoryCluster(shape, seed);
  const until = <T>(promise: Promise<T>): Promise<T> => cluster.until(promise);
  if (isCoded) {
    await until((await cluster.client("operator")).setStorage({ k: 2, m: 2, dropCopiesAfterMs: 0, directShards: true }));
    cluster.runtime.advance(3_000);
  }
  const client = await cluster.client();
  const cached = await cluster.client("mount", undefined, openChunkCache(undefined, { diskBytes: 0 }, QUIET));
  const draftOf = async (path: string): Promise<Draft> => {
    const version = await cached.head(path);
    const ports = { client: cached, space: memorySpace(CHUNK_BYTES, 8 * MIB), clock: cluster.runtime.clock, by: "" };
    return new Draft(ports, path, version && { version });
  };
  return { cluster, client, cached, until, draftOf };
}
type Store = Awaited<ReturnType<typeof start>>;

async function joined(pieces: AsyncIterable<Uint8Array>): Promise<Buffer> {
  return Buffer.concat(await Array.fromAsync(pieces, (piece) => Buffer.from(piece)));
}

/** Each stores `bytes` at `path`. Where a writer works in two steps, `cut` divides them. */
const WRITERS: Record<string, (store: Store, path: string, bytes: Buffer, cut: number) => Promise<unknown>> = {
  put: ({ client }, path, bytes) => client.put(path, bytes, { expectedChecksum: () => checksumOf(bytes) }),
  stream: ({ client }, path, bytes) => client.put(path, once(bytes)),
  copy: async ({ client }, path, bytes) => {
    await client.put(`${path}.source`, bytes);
    await client.copy(`${path}.source`, path);
  },
  parts: async ({ client }, path, bytes) => {
    await client.put(`${path}.source`, bytes);
    const source = await client.get(`${path}.source`);
    const upload = await client.uploads.begin(path, {}, "");
    const copy = (number: number, startByte: number, after: number) => {
      const range = { source, startByte, sizeBytes: after - startByte, content: once(bytes.subarray(startByte, after)) };
      return client.uploads.copy(upload, number, range, () => ({}));
    };
    const parts = [
      await copy(1, 0, CHUNK_BYTES),
      await client.uploads.put(upload, 2, bytes.subarray(CHUNK_BYTES, 2 * CHUNK_BYTES), { headers: () => ({}) }),
      await copy(3, 2 * CHUNK_BYTES, bytes.length),
    ];
    await client.uploads.complete(upload, parts, {}, {});
  },
  patch: async ({ client }, path, bytes, cut) => {
    await client.put(path, Buffer.from(bytes.subarray(0, cut)).fill(1, cut - 500));
    await client.patch(path, [{ offset: cut - 500, bytes: bytes.subarray(cut - 500) }]);
  },
  mount: async ({ draftOf }, path, bytes, cut) => {
    for (const [from, to] of [
      [0, cut],
      [cut - 500, bytes.length],
    ]) {
      const draft = await draftOf(path);
      await draft.write(from, bytes.subarray(from, to));
      await draft.commit({});
      draft.close();
    }
  },
  prepared: async ({ client }, path, bytes) => {
    const prepared = await client.preparedPuts.store(await client.preparedPuts.open(path, "key"), bytes, bytes.length);
    await client.put(path, new Uint8Array(), { prepared });
  },
};

/** Each returns the bytes from `start` to `end`. */
const READERS: Record<string, (store: Store, path: string, range: { start: number; end: number }) => Promise<Uint8Array>> = {
  body: async ({ client }, path, range) => await joined((await client.get(path, { range })).body),
  gateway: async ({ client }, path, range) => await joined((await client.get(path, { range })).passingBody),
  cache: async ({ cached }, path, range) => await joined((await cached.get(path, { range })).passingBody),
  grpc: async ({ client }, path, { start, end }) => {
    const request = { path, version: 0, eventual: false, offset: start, length: end + 1 - start };
    return await joined((await new FileOperations(client, path, "").open(request)).body);
  },
  mount: async ({ draftOf }, path, { start, end }) => {
    const draft = await draftOf(path);
    return Buffer.concat(await draft.read(start, end + 1 - start).finally(() => draft.close()));
  },
  chunks: async ({ client }, path, { start, end }) => {
    const { version } = await client.get(path);
    const pieces: Uint8Array[] = [];
    for (let at = start; at <= end; at += pieces.at(-1).length) {
      const { offset, bytes } = await client.readChunkAt(path, version, at);
      pieces.push(bytes.subarray(at - offset, end + 1 - offset));
    }
    return Buffer.concat(pieces);
  },
};

const SEEDS = process.env.SEED ? [Number(process.env.SEED)] : Array.from({ length: LONG ? 20 : 2 }, (_, at) => at + 1);

test.each(SEEDS)("every reader gets the ranges of what every writer has compressed (SEED=%i)", async (seed) => {
  const store = await start({ isCoded: seed % 2 === 0, seed });
  const random = seededRandom(seed);
  const below = (count: number): number => Math.floor(random.unit() * count);
  for (const [writer, write] of Object.entries(WRITERS)) {
    const [path, bytes] = [`/${writer}`, mixedContent(random, 3 * CHUNK_BYTES + below(CHUNK_BYTES), CHUNK_BYTES)];
    const given = Buffer.from(bytes);
    await store.until(write(store, path, given, 2_000 + below(bytes.length - 2_000)));
    const reading = store.client.read(path);
    expect([writer, await store.until(codeFrom(reading))]).toEqual([writer, undefined]);
    const { version, bytes: whole } = await reading;
    expect([writer, bytes.equals(whole), bytes.equals(given)]).toEqual([writer, true, true]);
    expect(["", checksumOf(bytes)]).toContain(version.checksum);
    expect(storedSizeOf(version)).toBeLessThan(0.9 * version.sizeBytes);
    const place = (): number => (below(2) ? below(bytes.length) : below(12) * FRAME_BYTES + below(2) * (FRAME_BYTES - 1));
    for (const [reader, read] of Object.entries(READERS)) {
      const start = place();
      for (const end of [Math.min(bytes.length - 1, start + below(FRAME_BYTES)), Math.max(start, place())]) {
        const isRight = bytes.subarray(start, end + 1).equals(await store.until(read(store, path, { start, end })));
        expect({ writer, reader, start, end, isRight }).toMatchObject({ isRight: true });
      }
    }
  }
  expect(store.cluster.fatal).toEqual([]);
});

test("a file of one compressed chunk has the checksum of its content, whoever writes it", async () => {
  const store = await start();
  const bytes = logLines(seededRandom(1), 100 * KIB);
  await store.until(store.client.put("/put", bytes));
  const commit = async (path: string, content?: Buffer) => {
    const draft = await store.draftOf(path);
    if (content) await draft.write(0, content);
    return (await draft.commit({ mode: 0o600 })).version;
  };
  const put = await store.until(store.client.head("/put"));
  for (const version of [put, await store.until(commit("/put")), await store.until(commit("/mount", bytes))])
    expect([version.checksum, storedSizeOf(version) < 50 * KIB]).toEqual([checksumOf(bytes), true]);
});

test("noise and holes stay plain", async () => {
  const { client, until } = await start();
  await until(client.put("/noise", noise(seededRandom(1), CHUNK_BYTES)));
  expect(storedSizeOf(await until(client.head("/noise")))).toBe(CHUNK_BYTES);
  expect(isZeros(await until(client.chunkUpload("/holes", "").putZeros(CHUNK_BYTES)))).toBe(true);
});

test("a short range does not fetch its chunk, and a download reserves memory for the compressed bytes", async () => {
  const store = await start();
  await store.until(store.client.put("/a", logLines(seededRandom(1), CHUNK_BYTES)));
  using get = spyOn(ChunkStores.prototype, "get");
  await store.until(READERS.gateway(store, "/a", { start: 70_000, end: 70_100 }));
  expect(get).not.toHaveBeenCalled();
  using take = spyOn(DownloadMemory.prototype, "take");
  using give = spyOn(DownloadMemory.prototype, "give");
  const { version } = await store.until(store.client.read("/a"));
  const sumOf = (calls: readonly (readonly [number, ...unknown[]])[]) => calls.reduce((sum, [bytes]) => sum + bytes, 0);
  expect([sumOf(take.mock.calls), sumOf(give.mock.calls)]).toEqual(Array(2).fill(CHUNK_BYTES + storedSizeOf(version)));
});

test("a lost copy of a compressed chunk is repaired, and the others are left alone", async () => {
  const { cluster, client, until } = await start();
  await until(client.put("/a", logLines(seededRandom(1), CHUNK_BYTES)));
  const [{ chunk }] = chunksOf(await until(client.head("/a")));
  const holders = () => cluster.members.filter(({ files }) => files.names().includes(chunk));
  cluster.runtime.advance(1_000);
  await until(holders()[0].files.remove(chunk));
  await until(client.repair("/a"));
  expect(holders()).toHaveLength(3);
  using write = spyOn(Object.getPrototypeOf(holders()[0].files), "write");
  await until(client.repair("/a"));
  expect(write).not.toHaveBeenCalled();
});

test.each([4, 5, 6, 7, 8, 9, 12, 16])(
  "no chunk takes more space on %i disks than it would without compression",
  async (disks) => {
    const { quorum, codes } = planProtection(Array.from({ length: disks }, () => ({ hostId: "one" })));
    const [{ k, m }] = codes;
    const map = { policy: { ...quorum, chunkSizeBytes: CHUNK_BYTES_DEFAULT }, storage: { k, m, codesSmallFiles: true } };
    const ports = { holder: { map }, limits: { compressing: new Semaphore(1) }, runtime: { timers } };
    const blocksOf = (size: number) =>
      size < 16 * KIB ? quorum.n * Math.ceil(size / 4096) : (k + m) * Math.ceil(size / k / 4096);
    const source = noise(seededRandom(disks), 256 * KIB);
    for (const sizeKib of [5, 16, 20, 40, 70, 256]) {
      for (const noiseKib of [0, 5, 15, 17, 60, 200]) {
        const content = Buffer.concat([source.subarray(0, noiseKib * KIB)], sizeKib * KIB);
        const { length } = await compressInPlace(ports, content, () => {});
        if (length < content.length) expect(blocksOf(length)).toBeLessThan(blocksOf(content.length));
        else expect(sizeKib).toBeLessThan(256);
      }
    }
  },
);

/** The stored bytes of a chunk with one frame. */
function withTable(frame: Uint8Array, end = frame.length): Buffer {
  const stored = Buffer.concat([frame], frame.length + 4);
  stored.writeUInt32BE(end, frame.length);
  return stored;
}

const FRAME = zstdCompressSync(Buffer.alloc(FRAME_BYTES, "text"));

test.each([
  ["a bomb", withTable(zstdCompressSync(Buffer.alloc(64 * MIB))), /larger than|memory/i],
  ["a bomb of small frames", withTable(Buffer.concat(Array(1_000).fill(FRAME))), /larger than/i],
  ["a short frame", withTable(zstdCompressSync(Buffer.alloc(10))), /10 bytes instead of/],
  ["a cut frame", withTable(FRAME.subarray(0, 12)), /cannot be decompressed/],
  ["other bytes", withTable(Buffer.from("these are no frame")), /cannot be decompressed/],
  ["a table that points beyond the frames", withTable(FRAME, FRAME.length + 1), /do not end at its table/],
  ["an empty frame", withTable(new Uint8Array()), /impossible size/],
  ["no table", Buffer.alloc(3), /too short/],
])("a read fails on %s", async (_, stored, why) => {
  const read = async () =>
    await new FrameTable("chunk 0", FRAME_BYTES, stored.length, stored).decompress(timers, stored, 0, Buffer.alloc(FRAME_BYTES));
  expect(await codeFrom(read())).toBe("CORRUPT");
  await expect(read()).rejects.toThrow(why);
});

test("a chunk that only claims to be compressed fails whole reads and ranges", async () => {
  const store = await start();
  const upload = store.client.chunkUpload("/a", "");
  const fill = (buffer: Uint8Array): void => buffer.set(noise(seededRandom(1), buffer.length));
  const chunk = await store.until(upload.put(0, 5_000, fill, { isEarly: false }));
  await store.until(upload.commit([{ ...chunk, sizeBytes: CHUNK_BYTES, compressedBytes: 5_000 }], {}));
  for (const end of [10, CHUNK_BYTES - 1])
    expect(await store.until(codeFrom(READERS.gateway(store, "/a", { start: 0, end })))).toBe("CORRUPT");
});
