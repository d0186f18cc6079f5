/** Ranged reads in a simulated cluster without random faults (I10). Its chunks have 4,096 bytes, and so its blocks have 256. */
import { afterEach, beforeAll, expect, mock, spyOn, test } from "bun:test";
import { openChunkCache } from "../../src/adapters/storage/cache/chunk-cache.ts";
import { MemoryChunkFiles } from "../../src/adapters/storage/memory/memory-chunk-files.ts";
import { ChunkStores } from "../../src/client/chunks/chunk-stores.ts";
import type { Client } from "../../src/client/client.ts";
import { Router } from "../../src/client/cluster/router.ts";
import { once } from "../../src/core/base/bytes.ts";
import { checksumOf, warmUpChecksums } from "../../src/core/base/checksum.ts";
import { QdfsError } from "../../src/core/base/errors.ts";
import { RANGE_BYTES_MAX } from "../../src/core/wire/blocks.ts";
import { failureAnswer } from "../../src/core/wire/failure.ts";
import { isShardName } from "../../src/core/wire/stripe.ts";
import { BlockReads } from "../../src/datanode/chunks/block-reads.ts";
import { ANYONE, collect, someBytes } from "../client/fakes.ts";
import { MemoryCluster } from "./memory-cluster.ts";

const CHUNK_BYTES = 4096;
const BYTES = someBytes(2 * CHUNK_BYTES + 1001);
const RANGES = [
  [0, 0],
  [255, 256],
  [1000, 3040],
  [CHUNK_BYTES - 7, CHUNK_BYTES + 7],
  [BYTES.length - 300, BYTES.length - 1],
];

let cluster: MemoryCluster;
let client: Client;
/** The bytes of blocks that DataNodes have sent, and the number of whole chunks that the reader has asked for. */
let moved = { blockBytes: 0, whole: 0 };
/** Changes an answer with blocks on its way to the reader. */
let tamper = (answer) => answer;
beforeAll(() => warmUpChecksums(8));
afterEach(() => {
  mock.restore();
  expect(cluster?.fatal ?? []).toEqual([]);
});

async function start({ nodes = 3, code = undefined, cache = undefined } = {}) {
  cluster = new MemoryCluster({ n: 3, w: 2, r: 2, nodes });
  const writer = await cluster.client("writer");
  await cluster.until(writer.put("/f", BYTES));
  if (code) {
    await cluster.until(writer.setStorage({ ...code, dropCopiesAfterMs: 0, acceptRisk: true }));
    const isCoded = () => cluster.members.every(({ files }) => files.names().every(isShardName));
    cluster.runtime.advanceUntil(isCoded, 90_000);
    expect(isCoded()).toBe(true);
  }
  cluster.runtime.advance(1_000);
  client = await cluster.client("reader", undefined, cache);
  moved = { blockBytes: 0, whole: 0 };
  tamper = (answer) => answer;
  for (const { node } of cluster.members) {
    const request = node.request.bind(node);
    const counted = (reply) => (answer) => {
      moved.blockBytes += answer.blocks?.content.length ?? 0;
      reply(tamper(answer));
    };
    node.request = (asked, reply, caller) => request(asked, asked.blocks ? counted(reply) : reply, caller);
  }
  const { get } = ChunkStores.prototype;
  spyOn(ChunkStores.prototype, "get").mockImplementation(function (...asked) {
    moved.whole += 1;
    return get.apply(this, asked);
  });
}

async function expectRange(start, end) {
  const bytes = await cluster.until(client.get("/f", { range: { start, end } }).then(({ body }) => collect(body)));
  expect(Buffer.compare(bytes, BYTES.subarray(start, end + 1))).toBe(0);
}

const firstChunkAt = ({ files }) => files.names().filter((name) => /^[0-9a-f]+-0(-|$)/.test(name));

test("a range moves only its blocks, and most of a chunk is read as the whole chunk", async () => {
  await start();
  await expectRange(255, 256);
  expect(moved).toEqual({ blockBytes: 512, whole: 0 });
  for (const [from, to] of RANGES) await expectRange(from, to);
  expect(moved.whole).toBe(0);
  await expectRange(100, 4000);
  expect(moved.whole).toBe(1);
});

test.each(["before", "after"])("copies that are damaged %s their first ranged read are skipped and repaired", async (when) => {
  await start();
  const [chunk] = firstChunkAt(cluster.member(1));
  const asked = { name: chunk, checksum: checksumOf(BYTES.subarray(0, CHUNK_BYTES)), start: 0, sizeBytes: 1 };
  const ask = ({ node }) => new Promise((reply) => node.request({ id: 1, configuration: 0, blocks: asked }, reply, ANYONE));
  if (when === "after") for (const member of cluster.members) expect((await cluster.until(ask(member))).blocks).toBeDefined();
  spyOn(Router.prototype, "readOrder").mockReturnValue([1, 2, 3]);
  for (const number of [1, 2]) cluster.member(number).files.flipBit(chunk, 10);
  await expectRange(5, 20);
  expect(moved.whole).toBe(0);
  cluster.runtime.advance(5_000);
  for (const number of [1, 2]) {
    const { files } = cluster.member(number);
    expect([files.quarantined(), checksumOf(files.peek(chunk))]).toEqual([[chunk], asked.checksum]);
  }
});

test("a range of which no intact copy is left fails as a whole chunk does", async () => {
  await start();
  for (const member of cluster.members) member.files.flipBit(firstChunkAt(member)[0], 10);
  expect(await expectRange(5, 20).catch(({ code }) => code)).toBe("CORRUPT");
});

test.each([
  ["are damaged in transit", ({ blocks }) => ({ blocks: { ...blocks, content: blocks.content.map((byte) => byte ^ 1) } })],
  ["are missing", ({ blocks }) => ({ blocks: { ...blocks, content: new Uint8Array(0), checksums: new Uint8Array(0) } })],
  ["are unknown to the DataNodes", () => failureAnswer(new QdfsError("BAD_REQUEST", "this server does not know this request"))],
])("if the blocks %s, the whole chunk is read", async (_, change) => {
  await start();
  tamper = change;
  await expectRange(300, 400);
  expect(moved.whole).toBe(1);
});

test("a range of a coded chunk is read from its shards, and is decoded if holders are down", async () => {
  await start({ nodes: 6, code: { k: 4, m: 2 } });
  await expectRange(0, 0);
  expect(moved).toEqual({ blockBytes: 64, whole: 0 });
  for (const [from, to] of RANGES) await expectRange(from, to);
  const holder = cluster.members.find((member) => member.files.peek(firstChunkAt(member)[0]).every((b, at) => b === BYTES[at]));
  cluster.crash(holder.number);
  moved.blockBytes = 0;
  await expectRange(0, 0);
  expect(moved.blockBytes).toBe(4 * 64);
  for (const [from, to] of RANGES) await expectRange(from, to);
  expect(moved.whole).toBe(0);
});

test.each([
  ["size", { sizeBytes: CHUNK_BYTES / 2 }],
  ["checksum", { checksum: "xxh3:0123456789abcdef" }],
])("a stripe whose %s differs from the file's head is not used, and the whole chunk is read instead", async (_, change) => {
  await start({ code: { k: 2, m: 1 } });
  tamper = (answer) =>
    answer.blocks?.stripe ? { ...answer, blocks: { ...answer.blocks, stripe: { ...answer.blocks.stripe, ...change } } } : answer;
  // With half the size, this range would be read from the second shard, whose blocks match their own checksums.
  await expectRange(1100, 1200);
  expect(moved.blockBytes).toBe(0);
});

test("a damaged shard is decoded from the others, and rebuilt", async () => {
  await start({ code: { k: 2, m: 1 } });
  const holder = cluster.members.find((member) => member.files.peek(firstChunkAt(member)[0]).every((b, at) => b === BYTES[at]));
  const [shard] = firstChunkAt(holder);
  await expectRange(5, 20);
  holder.files.flipBit(shard, 10);
  await expectRange(5, 20);
  expect(moved.whole).toBe(0);
  cluster.runtime.advance(15_000);
  expect([holder.files.quarantined(), holder.files.peek(shard)?.[10]]).toEqual([[shard], BYTES[10]]);
});

test("a cache keeps ranges, and fetches their chunk once they have moved as many bytes as it has", async () => {
  await start({ cache: openChunkCache(undefined, { diskBytes: 0 }, { debug: () => {}, warn: () => {} }) });
  for (let times = 0; times < 20; times += 1) await expectRange(0, 9);
  expect(moved).toEqual({ blockBytes: 256, whole: 0 });
  for (let at = 1; at < 40; at += 1) await expectRange(at, at);
  expect(moved).toEqual({ blockBytes: CHUNK_BYTES, whole: 1 });
});

/** A DataNode's block reads over ten chunks of /d/f, with counts of its whole reads. */
async function served({ listsBytesMax = undefined } = {}) {
  const files = new MemoryChunkFiles();
  const bytes = BYTES.subarray(0, CHUNK_BYTES);
  const checksum = checksumOf(bytes);
  const nameOf = (index) => `0123456789abcdef-${index}`;
  for (let index = 0; index < 10; index += 1) await files.write(nameOf(index), once(bytes), checksum, CHUNK_BYTES, false);
  const counts = { wholeReads: 0 };
  const openChunk = async (name) => {
    const blob = files.blob(name);
    return blob && { blob, owners: ["/d/f"], checksum, sizeBytes: CHUNK_BYTES };
  };
  const readRange = (name, start, target) => {
    if (target.length === CHUNK_BYTES) counts.wholeReads += 1;
    return files.readRange(name, start, target);
  };
  const reads = new BlockReads({ openChunk }, { readRange }, listsBytesMax);
  const read = (index, changes = {}, caller = ANYONE) =>
    reads.read({ name: nameOf(index), checksum, start: 300, sizeBytes: 10, ...changes }, caller).then(
      ({ content }) => (Buffer.compare(content, bytes.subarray(256, 512)) === 0 ? "block" : "other bytes"),
      ({ code }) => code,
    );
  return { read, counts };
}

test("a chunk is read whole once, and again only if its list was evicted", async () => {
  const { read, counts } = await served({ listsBytesMax: 1_500 });
  expect([...(await Promise.all([read(0), read(0)])), await read(0), counts.wholeReads]).toEqual(["block", "block", "block", 1]);
  for (let index = 1; index < 10; index += 1) await read(index);
  expect([await read(9), counts.wholeReads, await read(0), counts.wholeReads]).toEqual(["block", 10, "block", 11]);
});

test("blocks need access to a file that owns the chunk, the chunk's checksum, and a range within it", async () => {
  const { read } = await served();
  const anna = (prefix) => ({ ...ANYONE, grant: { name: "anna", role: "reader", prefixes: [prefix] } });
  expect([await read(0, {}, anna("/d")), await read(0, {}, anna("/other"))]).toEqual(["block", "ACCESS_DENIED"]);
  expect([await read(10), await read(0, { checksum: "xxh3:0000000000000000" })]).toEqual(["NOT_FOUND", "CORRUPT"]);
  for (const wrong of [{ sizeBytes: 0 }, { sizeBytes: RANGE_BYTES_MAX + 1 }, { start: CHUNK_BYTES - 9 }])
    expect(await read(0, wrong)).toBe("BAD_REQUEST");
});
