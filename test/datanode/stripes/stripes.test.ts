/** Erasure coding in a simulated cluster without random faults (P40 to P44). */
import { afterEach, beforeAll, expect, spyOn, test } from "bun:test";
import type { Client } from "../../../src/client/client.ts";
import { once } from "../../../src/core/base/bytes.ts";
import { checksumOf, sha256, warmUpChecksums } from "../../../src/core/base/checksum.ts";
import { sleep } from "../../../src/core/base/concurrency/sleep.ts";
import { chunkPartitionOf, configurationOf, replicasOf } from "../../../src/core/cluster/map/map.ts";
import { MIGRATION_BYTES_PER_SEC } from "../../../src/core/limits.ts";
import { LeaveStep } from "../../../src/core/wire/generated/messages.ts";
import { chunkOfShard, isShardName, shardName } from "../../../src/core/wire/stripe.ts";
import { someBytes } from "../../client/fakes.ts";
import { LONG } from "../../support/long.ts";
import { MemoryCluster } from "../memory-cluster.ts";

const CHUNK_BYTES = 4096;
const BYTES = Uint8Array.from({ length: 6 * CHUNK_BYTES }, (_, at) => (at * 7 + (at >> 8)) % 251);
const [FOUR_TWO, TWO_ONE, COPIES] = [
  { k: 4, m: 2 },
  { k: 2, m: 1 },
  { k: 0, m: 0 },
];

let cluster: MemoryCluster;
let client: Client;
beforeAll(() => warmUpChecksums(8));
afterEach(() => expect(cluster.fatal).toEqual([]));

const running = () => cluster.map.nodes.flatMap(({ number }) => (cluster.isRunning(number) ? [cluster.member(number)] : []));
const shardsAt = (number) => cluster.disk(number).files.names().filter(isShardName);
const fileSizes = () =>
  cluster.map.nodes
    .map(({ number }) => cluster.disk(number).files)
    .flatMap((files) => files.names().map((name) => files.peek(name).length));
/** The bytes in the files of all disks, for each byte of the file. */
const space = () => fileSizes().reduce((sum, size) => sum + size, 0) / BYTES.length;
const isWhole = () =>
  running().every(({ store }) => store.stripesAfter("", 99).every(({ stripe }) => !stripe.holders.includes(0)));
const read = async (path = "/f") => (await cluster.until(client.read(path))).bytes;
const set = (code, dropCopiesAfterMs = 0) =>
  cluster.until(client.setStorage(code.k === 0 ? code : { ...code, dropCopiesAfterMs, acceptRisk: true }));

function eventually(wanted, isSettled = () => true) {
  cluster.runtime.advanceUntil(() => space() === wanted && isWhole() && isSettled(), 90_000);
  expect([space(), isWhole(), isSettled()]).toEqual([wanted, true, true]);
}

async function start(nodes, code, dropCopiesAfterMs = 0) {
  cluster = new MemoryCluster({ n: 3, w: 2, r: 2, nodes });
  client = await cluster.client();
  await cluster.until(client.put("/f", BYTES));
  await set(code, dropCopiesAfterMs);
  eventually((code.k + code.m) / code.k + (dropCopiesAfterMs > 0 ? 3 : 0));
  cluster.runtime.advance(5_000);
}

test("old data is coded, goes to another code, and back to copies", async () => {
  await start(6, FOUR_TWO);
  await set({ k: 2, m: 2 });
  // A mixture of copies and old shards can take the same space for a moment.
  eventually(2, () => fileSizes().every((size) => size === CHUNK_BYTES / 2));
  expect(await read()).toEqual(BYTES);
  await set(COPIES);
  eventually(3, () => fileSizes().every((size) => size === CHUNK_BYTES));
  cluster.runtime.advance(100); // rows go after their files
  expect(running().flatMap(({ store }) => store.stripesAfter("", 1))).toEqual([]);
  expect(running().map(({ node }) => node.stripes.report())).toEqual(Array(6).fill(undefined));
  expect(await read()).toEqual(BYTES);
});

test("the damaged only copy from an interrupted upload does not keep a new code from settling", async () => {
  cluster = new MemoryCluster({ n: 3, w: 2, r: 2, nodes: 3 });
  client = await cluster.client();
  const [chunk, bytes] = ["00000000000000aa-0", BYTES.slice(0, CHUNK_BYTES)];
  const { chunks } = cluster.member(1).node;
  await cluster.until(chunks.putChunk(chunk, "/interrupted", once(bytes), checksumOf(bytes)));
  cluster.disk(1).files.flipBit(chunk, 0);
  await set(TWO_ONE);
  cluster.runtime.advance(30_000);
  expect(chunks.bad.has(chunk)).toBe(true);
  expect((await cluster.until(client.status())).storage).toMatchObject({ waitingBytes: 0, settled: true });
});

test("copies are kept for their time, and longer if a shard is damaged meanwhile and its holder is away", async () => {
  await start(3, TWO_ONE, 40_000);
  cluster.runtime.advance(20_000);
  expect(space()).toBe(4.5);
  cluster.crash(3);
  for (const shard of shardsAt(3)) cluster.disk(3).files.flipBit(shard, 0);
  cluster.runtime.advance(30_000);
  expect(space()).toBe(4.5);
  cluster.restart(3);
  eventually(1.5);
  cluster.crash(1);
  expect(await read()).toEqual(BYTES);
});

test("with one of three nodes down, files are read, written, copied and moved, and new ones are coded when it is back", async () => {
  await start(3, TWO_ONE);
  cluster.crash(2);
  await cluster.until(client.move("/f", "/moved"));
  await cluster.until(client.put("/new", BYTES.toReversed()));
  expect(await read("/moved")).toEqual(BYTES);
  cluster.runtime.advance(15_000);
  expect(space()).toBe(1.5 + 2);
  expect(cluster.member(1).node.stripes.report()).toMatchObject({ waitingBytes: BYTES.length, spares: [6], waitsFor: "dn-2" });
  cluster.restart(2);
  eventually(3);
  expect(await read("/new")).toEqual(BYTES.toReversed());
});

test("shards that two disks have lost with their rows are rebuilt, those of the weakest stripes first", async () => {
  await start(6, FOUR_TWO);
  const weakest = shardsAt(2).map(chunkOfShard).sort().at(-1);
  const lost = [...shardsAt(1).map((shard) => [1, shard]), [2, shardsAt(2).find((shard) => chunkOfShard(shard) === weakest)]];
  for (const [number, shard] of lost) {
    cluster.disk(number).store.loseShard(shard);
    await cluster.disk(number).files.remove(shard);
  }
  const [first] = replicasOf(configurationOf(cluster.map, chunkPartitionOf(cluster.map, weakest)));
  const { steps } = cluster.member(first).node.stripes;
  const [take, order] = [steps.take.bind(steps), []];
  steps.take = (chunk) => order.push(chunk) && take(chunk);
  for (const { node } of running()) node.stripes.audit.again();
  eventually(1.5);
  expect(order[0]).toBe(weakest);
  cluster.crash(3);
  expect(await read()).toEqual(BYTES);
});

test.if(LONG)("whichever two of six disks lose their shards, every byte is read, and that has them rebuilt", async () => {
  await start(6, FOUR_TWO);
  for (let first = 1; first <= 6; first += 1) {
    for (let second = first + 1; second <= 6; second += 1) {
      for (const number of [first, second]) for (const shard of shardsAt(number)) await cluster.disk(number).files.remove(shard);
      expect([space(), await read()]).toEqual([1, BYTES]);
      eventually(1.5);
      cluster.runtime.advance(5_000); // all replicas record them
    }
  }
});

test.each([
  ...(LONG ? [["at full speed by default", undefined, 48, 48]] : []),
  // Each of three DataNodes sends four shards at once, and then one in two seconds.
  ["no faster than the operator's limit", CHUNK_BYTES / 4, 1, 3 * (4 + 3)],
])("lost shards are rebuilt %s", async (_, rebalanceBytesPerSec, least, most) => {
  cluster = new MemoryCluster({ n: 3, w: 2, r: 2, nodes: 3, rebalanceBytesPerSec });
  client = await cluster.client();
  await cluster.until(client.put("/f", someBytes(8 * BYTES.length, 1)));
  await set(TWO_ONE);
  eventually(8 * 1.5);
  for (const shard of shardsAt(1)) {
    cluster.disk(1).store.loseShard(shard);
    await cluster.disk(1).files.remove(shard);
  }
  for (const { node } of running()) node.stripes.audit.again();
  cluster.runtime.advanceUntil(() => shardsAt(1).length > 0, 90_000);
  cluster.runtime.advance(6_000);
  expect(shardsAt(1).length).toBeWithin(least, most + 1);
  eventually(8 * 1.5);
});

test.if(LONG)("moves of shards keep to the rebalancing rate", async () => {
  await start(4, TWO_ONE);
  const movers = new Set();
  for (const { node } of running()) {
    const { steps } = node.stripes;
    const take = steps.take.bind(steps);
    spyOn(steps, "take").mockImplementation(async (chunk) => {
      await take(chunk);
      if (steps.movedBytes === 0) return;
      steps.movedBytes += 60 * MIGRATION_BYTES_PER_SEC; // as if the shard were worth a minute
      movers.add(node);
    });
  }
  await cluster.until(cluster.superNode.leave({ node: 4, step: LeaveStep.DRAIN, dryRun: false, acceptLoss: false }));
  cluster.runtime.advanceUntil(() => movers.size > 0, 30_000);
  cluster.runtime.advance(10_000);
  expect([...movers][0].metrics()).toMatch(/qdfs_worker_state\{.*stripe-keeper.*running.*\} 1/);
});

test.if(LONG)("while clients are active, all encoding steps of a node together take a tenth of the time", async () => {
  const [stepMs, measuredMs] = [100, 20_000];
  cluster = new MemoryCluster({ n: 3, w: 2, r: 2, nodes: 3 });
  client = await cluster.client();
  await cluster.until(client.put("/f", BYTES));
  await cluster.until(client.put("/g", BYTES.toReversed()));
  const { chunks, stripes } = cluster.member(1).node;
  const take = spyOn(stripes.steps, "take").mockImplementation(() => sleep(cluster.runtime.timers, stepMs));
  const transferFor = (durationMs: number): void => {
    for (let passedMs = 0; passedMs < durationMs; passedMs += 1_000) {
      chunks.transfers += 1;
      cluster.runtime.advance(1_000);
    }
  };
  await set(TWO_ONE, 3_600_000);
  transferFor(65_000);
  take.mockClear();
  transferFor(measuredMs);
  expect((take.mock.calls.length * stepMs) / measuredMs).toBeCloseTo(0.1, 1);
});

test("the scrub finds a damaged shard, and ends its alarm when the shard is back", async () => {
  await start(3, TWO_ONE);
  const [shard] = shardsAt(2);
  const good = cluster.disk(2).files.peek(shard).slice();
  cluster.disk(2).files.flipBit(shard, 5);
  await cluster.until(client.scrub(2, { start: true }));
  cluster.runtime.advance(8_000);
  expect(await cluster.until(client.scrub(2))).toMatchObject({ running: false, chunks: 6, found: 1, repaired: 1, unrepaired: 0 });
  expect(cluster.disk(2).files.peek(shard)).toEqual(good);
});

test("repair replaces a damaged parity shard at once, which no read would meet", async () => {
  await start(3, TWO_ONE);
  const [{ chunk, stripe }] = cluster.member(1).store.stripesAfter("", 1);
  const [{ files }, shard] = [cluster.disk(stripe.holders[2]), shardName(chunk, stripe, 2)];
  const good = files.peek(shard).slice();
  files.flipBit(shard, 0);
  const findings = (await cluster.until(client.repair("/f"))).flatMap((node) => node.findings);
  expect(findings).toContainEqual(expect.objectContaining({ what: "chunk", name: chunk, repaired: true }));
  expect(files.peek(shard)).toEqual(good);
});

test("a replica without a copy serves the chunk's bytes, and says so if too few shards are left", async () => {
  await start(3, TWO_ONE);
  const [{ chunk, stripe }] = cluster.member(1).store.stripesAfter("", 1);
  const bytesAt = async () => (await cluster.until((await cluster.member(1).node.chunks.openChunk(chunk)).blob.open())).bytes();
  expect(sha256(await bytesAt())).toBe(stripe.digest);
  for (const place of [0, 1]) await cluster.disk(stripe.holders[place]).files.remove(shardName(chunk, stripe, place));
  await expect(bytesAt()).rejects.toMatchObject({ code: "CORRUPT" });
  cluster.runtime.advance(10_000);
  await expect(read()).rejects.toMatchObject({ code: "CORRUPT" });
  expect((await cluster.until(client.scrub(1))).unrepaired).toBeGreaterThan(0);
  expect(shardsAt(stripe.holders[2])).toContain(shardName(chunk, stripe, 2));
});

test("shards stay while any file owns their chunk, and a purge frees them", async () => {
  await start(3, TWO_ONE);
  await cluster.until(client.copy("/f", "/g"));
  const purge = async (path) => {
    await cluster.until(client.remove(path));
    cluster.runtime.advance(1_000);
    return await cluster.until(client.purge(path, { trash: true, versions: true, uploads: false, olderMs: 0 }));
  };
  expect((await purge("/f")).freedBytes).toBe(0);
  cluster.runtime.advance(15_000);
  expect(await read("/g")).toEqual(BYTES);
  expect((await purge("/g")).freedBytes).toBe(1.5 * BYTES.length);
  cluster.runtime.advance(3_000);
  expect(space()).toBe(0);
});

test("a file that a crash has left beside a dropped copy is deleted by the scrub", async () => {
  await start(3, TWO_ONE);
  const [{ chunk, stripe }] = cluster.member(1).store.stripesAfter("", 1);
  const index = Number(chunk.split("-")[1]);
  const bytes = BYTES.slice(index * CHUNK_BYTES, (index + 1) * CHUNK_BYTES);
  await cluster.until(cluster.disk(1).files.write(chunk, [bytes], stripe.checksum, CHUNK_BYTES, true));
  await cluster.until(client.scrub(1, { start: true }));
  eventually(1.5);
});

test.if(LONG).each([COPIES, TWO_ONE].flatMap((code) => [0, 1, 2, 3].map((down) => ({ code, down }))))(
  "copied parts keep their shared chunks through a drain and the purge of their source: %j",
  async ({ code, down }) => {
    await start(4, TWO_ONE);
    await set(code);
    const spacePerByte = code === COPIES ? 3 : 1.5;
    eventually(spacePerByte);
    const purge = async (path: string): Promise<void> => {
      await cluster.until(client.remove(path));
      cluster.runtime.advance(1_000);
      await cluster.until(client.purge(path, { trash: true, versions: true, uploads: false, olderMs: 0 }));
    };
    const source = await cluster.until(client.get("/f"));
    const upload = await cluster.until(client.uploads.begin("/g", {}, ""));
    await cluster.until(cluster.superNode.leave({ node: 4, step: LeaveStep.DRAIN, dryRun: false, acceptLoss: false }));
    if (down > 0) cluster.crash(down);
    const chunkAt = (index: number) => BYTES.subarray(index * CHUNK_BYTES, (index + 1) * CHUNK_BYTES);
    const [indexes, parts] = [[5, 1, 1, 2], []];
    for (const index of indexes) {
      const range = { source, startByte: index * CHUNK_BYTES, sizeBytes: CHUNK_BYTES, content: once(chunkAt(index)) };
      parts.push(await cluster.until(client.uploads.copy(upload, parts.length + 1, range, () => ({}))));
      cluster.runtime.advance(300);
    }
    // The first part is written instead if its request goes to the node that has just crashed.
    expect(parts.slice(1).map(({ version }) => version.extents[0].first)).toEqual(indexes.slice(1));
    if (down > 0) cluster.restart(down);
    cluster.runtime.advance(3_000);
    await purge("/f");
    cluster.runtime.advanceUntil(() => cluster.disk(4).files.names().length === 0, 120_000);
    expect(cluster.disk(4).files.names()).toEqual([]);
    await cluster.until(client.uploads.complete(upload, parts, {}, {}));
    eventually(spacePerByte / 2);
    expect(Buffer.concat(indexes.map(chunkAt)).equals(await read("/g"))).toBe(true);
    await purge("/g");
    eventually(0);
  },
);
