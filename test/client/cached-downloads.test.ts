/** Downloads of chunks that are in this machine's page cache. */
import { expect, spyOn, test } from "bun:test";
import { randomBytes } from "node:crypto";
import { FakeRuntime } from "../../src/adapters/runtime/fake-runtime.ts";
import { ChunkStores } from "../../src/client/chunks/chunk-stores.ts";
import { download } from "../../src/client/chunks/download.ts";
import { SLOW_READER_MS } from "../../src/client/chunks/download-memory.ts";
import { TransferLimits } from "../../src/client/chunks/transfer-limits.ts";
import { checksumOf } from "../../src/core/base/checksum.ts";
import { QdfsError } from "../../src/core/base/errors.ts";
import { MIB } from "../../src/core/limits.ts";
import { chunkId, extentsOf, partsOfId } from "../../src/core/wire/extents.ts";
import { codeFrom } from "../support/refusal.ts";

const PARTS = [0, 1, 2].map(() => randomBytes(MIB));
const CHUNKS = PARTS.map((bytes, at) => ({
  chunk: chunkId("0123456789abcdef", at),
  sizeBytes: MIB,
  checksum: checksumOf(bytes),
}));
const VERSION = { sizeBytes: 3 * MIB, extents: extentsOf(CHUNKS, MIB) };

const WANTED = Buffer.concat(PARTS).subarray(1, -1);

/** Downloads all but the first and the last byte. `fault` happens to the cached read of chunk 1. */
function started(fault?: string, { shards = 1, zeroCopy = undefined } = {}) {
  const runtime = new FakeRuntime(1);
  const seen = { asked: [], read: [], fetched: [] };
  const get = async (_node, { chunk }, _signal, _allocate, onCached) => {
    const { index } = partsOfId(chunk);
    (onCached ? seen.asked : seen.fetched).push(index);
    const fileAt = (_, place) => ({
      path: String(index),
      read: (target) => {
        seen.read.push(index);
        PARTS[index].copy(target, 0, place * Math.ceil(MIB / shards));
        if (index === 1 && fault === "damaged") target[7] ^= 1;
        return index !== 1 || fault !== "evicted";
      },
    });
    onCached?.(Array.from({ length: shards }, fileAt));
    return new Uint8Array(onCached ? 0 : PARTS[index]);
  };
  const limits = new TransferLimits(runtime);
  const holder = { map: {}, configurationOfChunk: async () => ({ number: 1, sets: [{ nodes: [1] }] }) };
  const ports = { runtime, limits, holder, stores: { readOrder: (nodes) => nodes, readMs: () => 0, get } };
  const pieces = download(ports, "/f", VERSION, { range: { start: 1, end: 3 * MIB - 2 }, passing: true, zeroCopy });
  return { runtime, seen, pieces, memory: limits.downloads };
}

test("cached chunks are requested ahead but read one by one, and a reader that leaves holds no memory", async () => {
  const { seen, pieces, memory } = started();
  await pieces.next();
  expect(seen).toEqual({ asked: [0, 1, 2], read: [0], fetched: [] });
  await pieces.return();
  expect([seen.read, memory.usedBytes]).toEqual([[0], 0]);
});

test.each(["damaged", "evicted"])("a cached chunk that is %s is fetched in the usual way", async (fault) => {
  const { seen, pieces, memory } = started(fault);
  const got = await Array.fromAsync(pieces, (piece) => Buffer.from(piece));
  expect(Buffer.concat(got).equals(WANTED)).toBe(true);
  expect([seen.fetched, memory.usedBytes]).toEqual([[1], 0]);
});

test("a chunk is joined from its cached data shards, of which the last may be shorter", async () => {
  const { seen, pieces } = started(undefined, { shards: 3 });
  expect(Buffer.concat(await Array.fromAsync(pieces, (piece) => Buffer.from(piece))).equals(WANTED)).toBe(true);
  expect(seen.fetched).toEqual([]);
});

/** Like `started`, but all chunks except `refused` can be sent by zero copy. */
function withZeroCopy(refused?: number) {
  const held = [];
  const zeroCopy = ({ files: [{ path }] }, start, end) => {
    if (Number(path) === refused) return undefined;
    const pages = {
      leftBytes: end + 1 - start,
      copyTo(target) {
        const copiedBytes = PARTS[path].copy(target, 0, end + 1 - pages.leftBytes, end + 1);
        pages.leftBytes -= copiedBytes;
        return target.subarray(0, copiedBytes);
      },
      release() {
        pages.leftBytes = 0;
      },
    };
    held.push(pages);
    return pages;
  };
  return { ...started(undefined, { zeroCopy }), held };
}

const taken = (piece, sizeBytes = MIB) =>
  Buffer.from(piece instanceof Uint8Array ? piece : piece.copyTo(new Uint8Array(sizeBytes)));

test("chunks are sent by zero copy instead of being read, except those that cannot be", async () => {
  const { seen, pieces, memory, held } = withZeroCopy(1);
  expect(Buffer.concat(await Array.fromAsync(pieces, (piece) => taken(piece))).equals(WANTED)).toBe(true);
  expect([held.length, seen.read, seen.fetched, memory.usedBytes]).toEqual([2, [1], [], 0]);
});

test("a reader that leaves a zero-copy chunk holds neither it nor memory", async () => {
  const { pieces, memory, held } = withZeroCopy();
  await pieces.next();
  await pieces.return();
  expect([held.map(({ leftBytes }) => leftBytes), memory.usedBytes]).toEqual([[0], 0]);
});

test("a slow reader loses its pages, and gets the rest of the chunk without another read", async () => {
  const { runtime, seen, pieces, memory, held } = withZeroCopy();
  const first = taken((await pieces.next()).value, 1_000);
  runtime.advance(SLOW_READER_MS);
  expect(held[0].leftBytes).toBe(0);
  expect(Buffer.concat([first, ...(await Array.fromAsync(pieces, (piece) => taken(piece)))]).equals(WANTED)).toBe(true);
  expect([seen.asked, seen.read, memory.usedBytes]).toEqual([[0, 1, 2], [], 0]);
});

test("a download whose memory is reclaimed while it holds pages continues with the next byte", async () => {
  const { pieces, memory, held } = withZeroCopy();
  const beginWait = spyOn(memory, "beginWait");
  const first = taken((await pieces.next()).value, 1_000);
  beginWait.mock.calls[0][0].reclaim();
  expect([held[0].leftBytes, memory.usedBytes]).toEqual([0, 0]);
  expect(Buffer.concat([first, ...(await Array.fromAsync(pieces, (piece) => taken(piece)))]).equals(WANTED)).toBe(true);
});

test("of several replicas on this machine, the one that has cached a chunk is asked for it again, until it fails", async () => {
  const runtime = new FakeRuntime(1);
  const nodes = [1, 2, 3];
  const getChunk = async (_http, chunk, { onCached }) => {
    if (chunk !== CHUNKS[0].chunk) throw new QdfsError("NODE_SILENT", "its disk hangs");
    onCached({ path: "", read: () => false });
    return new Uint8Array(0);
  };
  const holder = { map: { nodes: nodes.map((number) => ({ number })) }, inFlightHint: () => 0, suspectNode: () => {} };
  const stores = new ChunkStores({ getChunk }, { http: String }, holder, runtime, () => true);
  const get = (chunk) => stores.get(2, chunk, new AbortController().signal, undefined, () => {});
  const firstChoices = ({ chunk }) =>
    [...new Set(Array.from({ length: 50 }, () => stores.readOrder(nodes, runtime.random, chunk)[0]))].sort();
  await get(CHUNKS[0]);
  expect([firstChoices(CHUNKS[0]), firstChoices(CHUNKS[1])]).toEqual([[2], nodes]);
  expect(await codeFrom(get(CHUNKS[1]))).toBe("NODE_SILENT");
  expect(firstChoices(CHUNKS[0])).toEqual([1, 3]);
});
