/** Downloads of chunks that are in this machine's page cache. */
import { expect, test } from "bun:test";
import { randomBytes } from "node:crypto";
import { download } from "../../src/client/chunks/download.ts";
import { TransferLimits } from "../../src/client/chunks/transfer-limits.ts";
import { checksumOf } from "../../src/core/base/checksum.ts";
import { MIB } from "../../src/core/limits.ts";
import { chunkId, extentsOf, partsOfId } from "../../src/core/wire/extents.ts";
import { testCluster } from "./fakes.ts";

const PARTS = [0, 1, 2].map(() => randomBytes(MIB));
const CHUNKS = PARTS.map((bytes, at) => ({
  chunk: chunkId("0123456789abcdef", at),
  sizeBytes: MIB,
  checksum: checksumOf(bytes),
}));
const VERSION = { sizeBytes: 3 * MIB, extents: extentsOf(CHUNKS, MIB) };

/** Downloads all but the first and the last byte. `fault` happens to the cached read of chunk 1. */
function started(fault?: string) {
  const { runtime } = testCluster();
  const seen = { asked: [], read: [], fetched: [] };
  const get = async (_node, { chunk }, _signal, _allocate, onCached) => {
    const { index } = partsOfId(chunk);
    (onCached ? seen.asked : seen.fetched).push(index);
    onCached?.((target) => {
      seen.read.push(index);
      target.set(PARTS[index]);
      if (index === 1 && fault === "damaged") target[7] ^= 1;
      return index !== 1 || fault !== "evicted";
    });
    return new Uint8Array(onCached ? 0 : PARTS[index]);
  };
  const limits = new TransferLimits(runtime);
  const holder = { configurationOfChunk: async () => ({ number: 1, sets: [{ nodes: [1] }] }) };
  const ports = { runtime, limits, holder, stores: { readOrder: (nodes) => nodes, readMs: () => 0, get } };
  const pieces = download(ports, "/f", VERSION, { range: { start: 1, end: 3 * MIB - 2 }, passing: true });
  return { seen, pieces, memory: limits.downloads };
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
  expect(Buffer.concat(got).equals(Buffer.concat(PARTS).subarray(1, -1))).toBe(true);
  expect([seen.fetched, memory.usedBytes]).toEqual([[1], 0]);
});
