/** Chunk and shard files without a row in the index are deleted only if nothing needs them. */

import { afterEach, beforeAll, expect, spyOn, test } from "bun:test";
import { once } from "../../../src/core/base/bytes.ts";
import { checksumOf, warmUpChecksums } from "../../../src/core/base/checksum.ts";
import { partitionsOf } from "../../../src/core/cluster/membership/leave.ts";
import { LeaveStep } from "../../../src/core/wire/generated/messages.ts";
import { chunkOfShard, isShardName, shardName } from "../../../src/core/wire/stripe.ts";
import { StrayCollector } from "../../../src/datanode/garbage/chunks/stray-collector.ts";
import { Peers } from "../../../src/datanode/membership/peers.ts";
import { MemoryCluster } from "../memory-cluster.ts";

const BYTES = Uint8Array.from({ length: 4096 * 6 }, (_, at) => (at * 7 + (at >> 8)) % 251);
const STRAY = "00112233aabbccdd-0";
const AGE_MS = 4_000;
const GARBAGE = { orphanAgeMs: AGE_MS, tombstoneGraceMs: 3_600_000 };

let cluster: MemoryCluster;
beforeAll(() => warmUpChecksums(8));
afterEach(() => expect(cluster.fatal).toEqual([]));

async function start(quorum) {
  cluster = new MemoryCluster({ ...quorum, garbage: GARBAGE });
  const client = await cluster.client();
  await cluster.until(client.put("/f", BYTES));
  cluster.runtime.advance(500);
  return client;
}

const shardOf = (chunk) => shardName(chunk, { digest: "ab".repeat(32), checksums: [checksumOf(BYTES)] }, 0);
const namesAt = (number) => cluster.disk(number).files.names();
const plant = (number, name, bytes) =>
  cluster.until(cluster.disk(number).files.write(name, once(bytes), checksumOf(bytes), bytes.length, false));

test("a chunk file that no version names is deleted after the orphan age, but only when every DataNode can be asked", async () => {
  await start({ n: 3, w: 2, r: 2 });
  const named = namesAt(1);
  for (const number of [1, 3]) cluster.crash(number);
  await plant(1, STRAY, BYTES);
  cluster.restart(1);
  cluster.runtime.advance(4 * AGE_MS);
  expect(namesAt(1)).toContain(STRAY);
  cluster.restart(3);
  cluster.runtime.advance(2 * AGE_MS);
  expect(namesAt(1)).toEqual(named);
});

/** Restarts DataNode 1 with a file that no version names. */
async function restartWithStray() {
  cluster.crash(1);
  await plant(1, STRAY, BYTES);
  cluster.restart(1);
}

/** Passes the answers that DataNode 1 gets from the others, and from itself, through `change`. */
function interceptAnswers(change) {
  const { call } = Peers.prototype;
  return spyOn(Peers.prototype, "call").mockImplementation(async function (node, configuration, body, timeoutMs) {
    const answer = await call.call(this, node, configuration, body, timeoutMs);
    return this.self === 1 ? await change(answer, body, node) : answer;
  });
}

test("a chunk file stays as long as a head that might name it cannot be read", async () => {
  await start({ n: 1, w: 1, r: 1 });
  await restartWithStray();
  {
    using _list = spyOn(StrayCollector.prototype, "search").mockResolvedValue({
      paths: cluster.disk(1).store.pathsAfter("", 9),
      chunks: [],
      next: "",
    });
    using _ = interceptAnswers((answer) => (answer.held ? { held: { ...answer.held, head: Uint8Array.of(255) } } : answer));
    cluster.runtime.advance(3 * AGE_MS);
    expect(namesAt(1)).toContain(STRAY);
  }
  cluster.runtime.advance(2 * AGE_MS);
  expect(namesAt(1)).not.toContain(STRAY);
});

test("a search during which replicas have changed deletes no chunk file, but the next one does", async () => {
  // The cluster has no files, because a replica that has left would refuse to show their heads, and that ends a search, too.
  cluster = new MemoryCluster({ n: 1, w: 1, r: 1, nodes: 2, partitions: 4, garbage: GARBAGE });
  await restartWithStray();
  const resumed = Promise.withResolvers();
  let isWaiting = false;
  using _ = interceptAnswers(async (answer, { scan }, node) => {
    if (scan && node === 2 && !isWaiting) {
      isWaiting = true;
      await resumed.promise;
    }
    return answer;
  });
  expect(cluster.runtime.advanceUntil(() => isWaiting, 3 * AGE_MS)).toBe(true);
  await cluster.until(cluster.superNode.leave({ node: 2, step: LeaveStep.DRAIN, dryRun: false, acceptLoss: false }));
  expect(cluster.runtime.advanceUntil(() => partitionsOf(cluster.map, 2).length === 0, 60_000)).toBe(true);
  resumed.resolve();
  cluster.runtime.advance(AGE_MS / 8); // the next search begins after a quarter of the age
  expect(namesAt(1)).toContain(STRAY);
  cluster.runtime.advance(2 * AGE_MS);
  expect(namesAt(1)).not.toContain(STRAY);
});

test("the only copy of a chunk gets its lost row back, even if another DataNode holds the head", async () => {
  const client = await start({ n: 1, w: 1, r: 1, nodes: 3 });
  const holders = [1, 2, 3].filter((number) => namesAt(number).length > 0);
  expect(holders.some((number) => cluster.member(number).store.register("/f") === undefined)).toBe(true);
  for (const number of holders) {
    const { store } = cluster.member(number);
    await cluster.until(store.commit({ accepts: [], trims: [], chunks: [], droppedChunks: store.chunksAfter("", 9) }));
    expect(store.chunksAfter("", 9)).toEqual([]);
  }
  // These commits bypass the replicas, so they must precede the restarts, which make the DataNodes read each other's logs.
  for (const number of holders) {
    cluster.runtime.advance(100);
    cluster.crash(number);
    cluster.restart(number);
  }
  cluster.runtime.advance(4 * AGE_MS);
  expect((await cluster.until(client.read("/f"))).bytes).toEqual(BYTES);
});

test("a chunk that two files share gets both rows back, so it outlives either file", async () => {
  const client = await start({ n: 1, w: 1, r: 1, nodes: 1 });
  await cluster.until(client.copy("/f", "/g"));
  const { store } = cluster.member(1);
  const rows = store.chunksAfter("", 99);
  expect(new Set(rows.map(({ owner }) => owner))).toEqual(new Set(["/f", "/g"]));
  cluster.runtime.advance(500);
  await cluster.until(store.commit({ accepts: [], trims: [], chunks: [], droppedChunks: rows }));
  cluster.runtime.advance(100);
  cluster.crash(1);
  cluster.restart(1);
  cluster.runtime.advance(4 * AGE_MS);
  await cluster.until(client.remove("/g"));
  await cluster.until(client.purge("/g", { trash: true }));
  cluster.runtime.advance(4 * AGE_MS);
  expect((await cluster.until(client.read("/f"))).bytes).toEqual(BYTES);
});

test("of shard files without a row, those that a stripe needs are kept, and the others are deleted", async () => {
  const client = await start({ n: 3, w: 2, r: 2 });
  await cluster.until(client.setStorage({ k: 2, m: 1, dropCopiesAfterMs: 0, acceptRisk: true }));
  cluster.runtime.advanceUntil(() => [1, 2, 3].every((number) => namesAt(number).every(isShardName)), 90_000);
  const needed = namesAt(1).toSorted();
  await cluster.until(
    cluster.member(1).store.commit({ accepts: [], trims: [], chunks: [], droppedChunks: [], droppedShards: needed }),
  );
  cluster.crash(1);
  await plant(1, shardOf(STRAY), BYTES);
  await plant(1, shardOf(chunkOfShard(needed[0])), BYTES.subarray(1)); // cut off by a crash
  cluster.restart(1);
  cluster.runtime.advanceUntil(() => namesAt(1).length === needed.length, 90_000);
  expect(namesAt(1).toSorted()).toEqual(needed);
  expect(cluster.member(1).store.shardUsage().shards).toBe(needed.length);
});

test.each(["chunk", "shard"])(
  "a purge that asks for it deletes an unneeded %s file at once, and keeps the needed ones",
  async (kind) => {
    cluster = new MemoryCluster({ n: 3, w: 2, r: 2, garbage: { ...GARBAGE, orphanAgeMs: 3_600_000 } });
    const client = await cluster.client();
    await cluster.until(client.put("/f", BYTES));
    if (kind === "shard") await cluster.until(client.setStorage({ k: 2, m: 1, dropCopiesAfterMs: 0, acceptRisk: true }));
    cluster.runtime.advance(90_000);
    const needed = namesAt(1).toSorted();
    expect(new Set(needed.map(isShardName))).toEqual(new Set([kind === "shard"]));
    const { store } = cluster.member(1);
    const lost = kind === "shard" ? { droppedShards: needed } : { droppedChunks: store.chunksAfter("", 99) };
    await cluster.until(store.commit({ accepts: [], trims: [], chunks: [], droppedChunks: [], ...lost }));
    await plant(1, kind === "shard" ? shardOf(STRAY) : STRAY, BYTES);
    const remove = spyOn(cluster.disk(1).files, "remove");

    await cluster.until(client.purge("/", {}));
    await cluster.until(client.purge("/", { strayFiles: true, dryRun: true }));
    await cluster.until(client.purge("/f", { strayFiles: true }));
    cluster.runtime.advance(5_000);
    expect(namesAt(1)).toHaveLength(needed.length + 1);

    expect((await cluster.until(client.purge("/", { strayFiles: true }))).freedBytes).toBeGreaterThanOrEqual(BYTES.length);
    cluster.runtime.advance(5_000);
    expect(namesAt(1).toSorted()).toEqual(needed);
    expect(remove).toHaveBeenCalledTimes(1);
  },
);
