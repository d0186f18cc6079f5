/** Downloads of a large chunk in little memory, from the real block reads of a DataNode. */

import { expect, test } from "bun:test";
import { randomBytes } from "node:crypto";
import { download } from "../../src/client/chunks/download.ts";
import { DownloadMemory } from "../../src/client/chunks/download-memory.ts";
import { TransferLimits } from "../../src/client/chunks/transfer-limits.ts";
import { WholeChunks } from "../../src/client/chunks/whole-chunks.ts";
import { checksumOf } from "../../src/core/base/checksum.ts";
import { QdfsError } from "../../src/core/base/errors.ts";
import { DOWNLOAD_PIECE_BYTES, MIB } from "../../src/core/limits.ts";
import { BLOCK_BYTES_MAX } from "../../src/core/wire/blocks.ts";
import { extentsOf } from "../../src/core/wire/extents.ts";
import { BlockReads } from "../../src/datanode/chunks/block-reads.ts";
import { ANYONE, testCluster } from "./fakes.ts";

const BYTES = randomBytes(17 * MIB + 123);
const CHUNK = { chunk: "0123456789abcdef-0", sizeBytes: BYTES.length, checksum: checksumOf(BYTES) };
const VERSION = { sizeBytes: BYTES.length, extents: extentsOf([CHUNK], 32 * MIB) };
const MEMORY_BYTES = 12 * MIB;

/** Two replicas that refuse ranges above `rangeBytesMax`. Over HTTP, the replica `damaged` sends a wrong byte. */
function served({ rangeBytesMax = Number.POSITIVE_INFINITY, damaged = 0, memoryBytes = MEMORY_BYTES } = {}) {
  const { runtime } = testCluster();
  const seen = { sentBytes: 0, wholeChunks: 0, longestDiskRead: 0, reported: new Set() };
  const readRange = async (_, start, target) => {
    seen.longestDiskRead = Math.max(seen.longestDiskRead, target.length);
    target.set(BYTES.subarray(start, start + target.length));
  };
  const reads = new BlockReads({ openChunk: async () => ({ ...CHUNK, owners: ["/f"] }) }, { readRange });
  const call = async (_, __, { blocks: asked }) => {
    if (asked.sizeBytes > rangeBytesMax) throw new QdfsError("BAD_REQUEST", "the range is too long");
    const blocks = await reads.read(asked, ANYONE);
    seen.sentBytes += blocks.content.length;
    return { blocks };
  };
  const stores = {
    readOrder: (nodes) => nodes,
    readMs: () => 0,
    report: (node) => seen.reported.add(node),
    get: async () => {
      seen.wholeChunks += 1;
      return new Uint8Array(BYTES);
    },
    plainFilesOf: () => undefined,
    getRange: async (node, _, { start, end }, allocate) => {
      const target = allocate(Math.min(end + 1, BYTES.length) - start);
      seen.sentBytes += BYTES.copy(target, 0, start);
      if (node === damaged) target[50_000] ^= 1;
      return target;
    },
  };
  const memory = new DownloadMemory(runtime, memoryBytes);
  const limits = {
    ...new TransferLimits(runtime),
    downloads: memory,
    wholeChunks: new WholeChunks(runtime.timers, MEMORY_BYTES),
  };
  const holder = { map: {}, configurationOfChunk: async () => ({ number: 1, sets: [{ nodes: [1, 2] }] }) };
  const ports = { runtime, stores, limits, holder, router: stores, peers: { call } };
  /** Takes the first piece. `finish` checks that it is still intact, and then the rest. */
  const begin = async (start = 0, end = BYTES.length - 1) => {
    const pieces = download(ports, "/f", VERSION, { range: { start, end }, passing: true });
    const { value: first } = await pieces.next();
    const finish = async () => {
      let at = start;
      for (let piece = first; piece !== undefined; piece = (await pieces.next()).value) {
        expect(BYTES.subarray(at, at + piece.length).equals(piece)).toBe(true);
        at += piece.length;
      }
      expect(at).toBe(end + 1);
    };
    return { first, finish, leave: () => pieces.return() };
  };
  return { runtime, seen, memory, begin, read: async (...range) => await (await begin(...range)).finish() };
}

test("a range of 8 MiB moves about its own size", async () => {
  const { seen, read } = served();
  await read(BYTES.length - 8 * MIB);
  expect(seen).toMatchObject({ wholeChunks: 0, longestDiskRead: MIB });
  expect(seen.sentBytes).toBeWithin(8 * MIB, 8 * MIB + 10 * BLOCK_BYTES_MAX);
});

test("a long range that is damaged is reported, and read from another replica", async () => {
  const { seen, read } = served({ damaged: 1 });
  await read();
  expect([[...seen.reported], seen.wholeChunks]).toEqual([[1], 0]);
});

test("without ranges, a download fetches its chunk once, and a stalled one does not keep it from others", async () => {
  const { seen, begin, read } = served({ rangeBytesMax: 0 });
  await read();
  expect(seen.wholeChunks).toBe(1);
  const stalled = await begin();
  await read();
  await stalled.finish();
  expect(seen.wholeChunks).toBe(4);
});

test("with memory to spare, a large chunk is fetched whole, and is taken back from a reader that stalls", async () => {
  const { runtime, seen, memory, begin, read } = served({ memoryBytes: 32 * MIB });
  await read();
  expect([seen.wholeChunks, seen.sentBytes, memory.usedBytes]).toEqual([1, 0, 0]);
  await (await begin()).leave();
  expect(memory.usedBytes).toBe(0);
  const stalled = await begin();
  runtime.advance(1_000);
  await read();
  expect([seen.wholeChunks, memory.usedBytes, stalled.first.buffer.byteLength]).toEqual([3, MIB, MIB]);
  await stalled.finish();
  expect([seen.wholeChunks, memory.usedBytes]).toEqual([3, 0]);
});

test("stalled downloads hold little memory, do not hold up a fast one, and continue with the right bytes", async () => {
  const { runtime, memory, begin, read } = served();
  const stalled = [];
  for (let index = 0; index < 100; index += 1) {
    stalled.push(await begin(index));
    runtime.advance(20);
    expect(memory.usedBytes).toBeLessThanOrEqual(MEMORY_BYTES);
  }
  const heldBytes = stalled.reduce((sum, { first }) => sum + first.buffer.byteLength, 0);
  expect(heldBytes).toBeLessThanOrEqual(MEMORY_BYTES / 2 + stalled.length * DOWNLOAD_PIECE_BYTES);
  const small = await begin(0, MIB - 1);
  expect(small.first).toHaveLength(MIB);
  await small.finish();
  await read();
  for (const [index, { finish, leave }] of stalled.entries()) await (index < 3 ? finish() : leave());
  expect(memory.usedBytes).toBe(0);
});
