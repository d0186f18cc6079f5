/** Large chunks and the sections of their shards (P72). Here an ordinary chunk has 4,096 bytes, and a section has 1,024. */
import { afterEach, beforeAll, expect, mock, spyOn, test } from "bun:test";
import { openChunkCache } from "../../../src/adapters/storage/cache/chunk-cache.ts";
import { MemoryChunkFiles } from "../../../src/adapters/storage/memory/memory-chunk-files.ts";
import { ChunkStores } from "../../../src/client/chunks/chunk-stores.ts";
import type { Client } from "../../../src/client/client.ts";
import { warmUpChecksums } from "../../../src/core/base/checksum.ts";
import { codedBytesMin, directCodeFor } from "../../../src/core/cluster/capacity/storage.ts";
import { encodeStripe } from "../../../src/core/erasure/encode-stripe.ts";
import * as kernel from "../../../src/core/erasure/kernel.ts";
import { KIB, MIB } from "../../../src/core/limits.ts";
import { chunksOf } from "../../../src/core/wire/extents.ts";
import { isShardName, isValidStripe } from "../../../src/core/wire/stripe.ts";
import { BlockReads } from "../../../src/datanode/chunks/block-reads.ts";
import { collect, someBytes } from "../../client/fakes.ts";
import { MemoryCluster } from "../memory-cluster.ts";

const [LARGE_BYTES, CHUNK_BYTES, SECTION_BYTES] = [8192, 4096, 1024];
const BYTES = someBytes(LARGE_BYTES + CHUNK_BYTES + 1001);
const LARGE = { isRarelyEdited: true };

let cluster: MemoryCluster;
let client: Client;
beforeAll(() => warmUpChecksums(8));
afterEach(() => {
  mock.restore();
  expect(cluster?.fatal ?? []).toEqual([]);
});

async function start({ k = 2, m = 2, directShards = true, options = LARGE } = {}) {
  cluster = new MemoryCluster({ n: 3, w: 2, r: 2, nodes: k + m });
  await cluster.until(cluster.superNode.setStorage({ k, m, dropCopiesAfterMs: 0, acceptRisk: true, directShards }));
  cluster.runtime.advance(1_000);
  client = await cluster.client();
  await cluster.until(client.put("/f", BYTES, options));
}

const chunks = async () => [...chunksOf(await cluster.until(client.head("/f")))];
const sizes = async () => (await chunks()).map(({ sizeBytes }) => sizeBytes);
const firstShard = () =>
  cluster.members.flatMap((member) =>
    member.files
      .names()
      .flatMap((name) => (member.files.peek(name).every((byte, at) => byte === BYTES[at]) ? [{ member, name }] : [])),
  )[0];

async function expectRange(start = 0, end = BYTES.length - 1) {
  const bytes = await cluster.until(client.get("/f", { range: { start, end } }).then(({ body }) => collect(body)));
  expect(Buffer.compare(bytes, BYTES.subarray(start, end + 1))).toBe(0);
}

test("only files that are rarely edited get large chunks, and only with direct shards", async () => {
  await start();
  expect(await sizes()).toEqual([LARGE_BYTES, CHUNK_BYTES + 1001]);
  await start({ options: {} });
  expect((await sizes())[0]).toBe(CHUNK_BYTES);
  await start({ directShards: false });
  expect((await sizes())[0]).toBe(CHUNK_BYTES);
});

test.each([
  ["large", LARGE, {}],
  ["ordinary", {}, LARGE],
])("a new version shares the %s chunks of the current one, whoever writes it", async (_, first, second) => {
  await start({ options: first });
  const before = await chunks();
  await cluster.until(client.put("/f", BYTES, second));
  expect(await chunks()).toEqual(before);
});

test.each([
  [2, [0.5, 0.5, 1]],
  [4, [0.5, 0.5, 0.5, 0.5]],
])("with %i data shards, a download takes a large chunk in pieces of at most an ordinary chunk", async (k, shares) => {
  await start({ k });
  const [whole, sections] = [spyOn(ChunkStores.prototype, "get"), spyOn(ChunkStores.prototype, "getOfShard")];
  const questions = spyOn(BlockReads.prototype, "read");
  await expectRange(0, LARGE_BYTES - 1);
  expect([whole.mock.calls.length, questions.mock.calls.length]).toEqual([0, 1]);
  const fetched = await Promise.all(sections.mock.results.map(({ value }) => value));
  expect(fetched.map(({ length }) => length)).toEqual(shares.map((share) => share * CHUNK_BYTES));
  await expectRange();
  for (let from = 0; from < BYTES.length; from += 1777) await expectRange(from, Math.min(BYTES.length - 1, from + 3000));
});

test("the first small range of a large shard makes its holder read one section", async () => {
  await start();
  const reads = spyOn(MemoryChunkFiles.prototype, "readRange");
  await expectRange(3 * SECTION_BYTES + 1, 3 * SECTION_BYTES + 2);
  expect(reads.mock.calls.map(([, start, { length }]) => [start, length])).toEqual([
    [3 * SECTION_BYTES, SECTION_BYTES],
    [3 * SECTION_BYTES, SECTION_BYTES / 16],
  ]);
});

test.each([
  ["a download", 0, BYTES.length - 1],
  ["a small range", 3_000, 3_001],
])("%s decodes a damaged section from the other shards, and the shard is rebuilt", async (_, from, to) => {
  await start();
  const { member, name } = firstShard();
  member.files.flipBit(name, 3_000);
  await expectRange(from, to);
  cluster.runtime.advance(15_000);
  expect([member.files.quarantined(), member.files.peek(name)?.[3_000]]).toEqual([[name], BYTES[3_000]]);
});

test("while the holder of a data shard is down, a large chunk is read whole, and not shard by shard", async () => {
  await start({ k: 4 });
  cluster.crash(firstShard().member.number);
  await expectRange(0, LARGE_BYTES - 1);
  const [whole, sections] = [spyOn(ChunkStores.prototype, "get"), spyOn(ChunkStores.prototype, "getOfShard")];
  cluster.runtime.advance(8_000);
  await expectRange(0, LARGE_BYTES - 1);
  expect([whole.mock.calls.length > 0, sections.mock.calls.length]).toEqual([true, 0]);
});

/** Starts a download whose whole chunks never arrive. Returns its first piece, and the time that this has taken. */
async function firstPiece() {
  const whole = spyOn(ChunkStores.prototype, "get").mockImplementation(() => new Promise(() => {}));
  const beganMs = cluster.runtime.clock.monotonicMs();
  const { value } = await cluster.until(client.get("/f").then(({ body }) => body[Symbol.asyncIterator]().next()));
  expect(whole).toHaveBeenCalled();
  whole.mockRestore();
  return {
    isFirstSection: Buffer.compare(value, BYTES.subarray(0, SECTION_BYTES)) === 0,
    ms: cluster.runtime.clock.monotonicMs() - beganMs,
  };
}

test.each(["is down", "hangs"])("while a holder %s, the first byte waits neither for it nor for a whole chunk", async (fault) => {
  await start();
  const { member, name } = firstShard();
  if (fault === "is down") cluster.crash(member.number);
  else spyOn(member.node.bulk, "openChunk").mockImplementation(() => new Promise(() => {}));
  await expectRange();
  const reads = spyOn(BlockReads.prototype, "read");
  const { isFirstSection, ms } = await firstPiece();
  expect(isFirstSection).toBe(true);
  expect(ms).toBeLessThan(500);
  expect(reads.mock.calls.flat().filter((asked) => asked?.name === name)).toEqual([]);
});

test("with a cache, the first byte does not wait for a whole chunk, and a second download fetches nothing", async () => {
  await start();
  const withCache = () => cluster.client("cached", undefined, openChunkCache(undefined, { diskBytes: 0 }, console));
  client = await withCache();
  await expectRange();
  const fetches = [spyOn(ChunkStores.prototype, "get"), spyOn(BlockReads.prototype, "read")];
  await expectRange();
  expect(fetches.map((fetch) => fetch.mock.calls.length)).toEqual([0, 0]);
  client = await withCache();
  expect((await firstPiece()).isFirstSection).toBe(true);
});

test("a holder whose disk hangs delays a download only briefly", async () => {
  await start();
  const { member } = firstShard();
  spyOn(member.node.bulk, "openChunk").mockImplementation(() => new Promise(() => {}));
  const beganMs = cluster.runtime.clock.monotonicMs();
  await expectRange();
  expect(cluster.runtime.clock.monotonicMs() - beganMs).toBeLessThan(2_000);
});

test("a client that cannot run the code writes copies", async () => {
  await start();
  const puts = spyOn(ChunkStores.prototype, "put");
  spyOn(kernel, "canRunCodes").mockReturnValue(false);
  await cluster.until(client.put("/g", BYTES, LARGE));
  expect(puts.mock.calls.map(([, name]) => isShardName(name))).toEqual(Array(6).fill(false));
});

test("a stripe is invalid unless it has a checksum for each of its few sections", () => {
  const { stripe } = encodeStripe(BYTES, { k: 2, m: 1 }, { sectionBytes: SECTION_BYTES });
  expect(isValidStripe(stripe)).toBe(true);
  const changes = [{ sectionChecksums: stripe.sectionChecksums.subarray(8) }, { sectionBytes: 0 }, { sectionBytes: 1 }];
  expect(changes.filter((change) => isValidStripe({ ...stripe, ...change }))).toEqual([]);
});

test("small chunks are written as shards on one machine, and as copies on several", () => {
  const [policy, storage] = [{ chunkSizeBytes: 4 * MIB }, { k: 4, m: 2, directShards: true }];
  const on = (...hosts) => ({ policy, storage, nodes: hosts.map((hostId, number) => ({ number, zone: "", hostId })) });
  const isDirect = (map) => [256 * KIB - 1, 256 * KIB, 2 * MIB].map((sizeBytes) => directCodeFor(map, sizeBytes) !== undefined);
  expect(isDirect(on("a", "a"))).toEqual([false, true, true]);
  expect(isDirect(on("a", "b"))).toEqual([false, false, true]);
  expect([2, 4, 8].map((k) => codedBytesMin(policy, k) / KIB)).toEqual([256, 256, 512]);
});
