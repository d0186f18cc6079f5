/** P40 to P44 at the moments that matter. The parts of erasure coding are real; the test carries their messages. */

import { expect, test } from "bun:test";
import { FakeRuntime } from "../../../src/adapters/runtime/fake-runtime.ts";
import { MemoryChunkFiles } from "../../../src/adapters/storage/memory/memory-chunk-files.ts";
import { MemoryNodeStore } from "../../../src/adapters/storage/memory/memory-node-store.ts";
import { once } from "../../../src/core/base/bytes.ts";
import { checksumOf } from "../../../src/core/base/checksum.ts";
import { QdfsError } from "../../../src/core/base/errors.ts";
import { isReplica } from "../../../src/core/cluster/map/map.ts";
import { encodeStripe } from "../../../src/core/erasure/encode-stripe.ts";
import { Standing } from "../../../src/core/wire/messages.ts";
import { shardName } from "../../../src/core/wire/stripe.ts";
import { Workers } from "../../../src/core/workers/workers.ts";
import { ChunkBuffers } from "../../../src/datanode/chunks/chunk-buffers.ts";
import { ChunkStore } from "../../../src/datanode/chunks/chunk-store.ts";
import { Holders } from "../../../src/datanode/chunks/shard-holders.ts";
import { StripeRecords } from "../../../src/datanode/chunks/stripe-records.ts";
import { UnownedDataSweep } from "../../../src/datanode/migration/unowned-data-sweep.ts";
import { ShardCollector } from "../../../src/datanode/stripes/shard-collector.ts";
import { ShardStore } from "../../../src/datanode/stripes/shard-store.ts";
import { StripeSteps } from "../../../src/datanode/stripes/stripe-steps.ts";
import { stripeTiming } from "../../../src/datanode/stripes/stripe-timing.ts";

const CHUNK = "0123456789abcdef-0";
const BYTES = Uint8Array.from({ length: 200 }, (_, at) => at);
const ROW = { chunk: CHUNK, owner: "/f", checksum: checksumOf(BYTES), sizeBytes: BYTES.length };
const { stripe: STRIPE, shards: SHARD_BYTES } = encodeStripe(BYTES, { k: 2, m: 1 });
const SHARDS = [0, 1, 2].map((place) => shardName(CHUNK, STRIPE, place));

/** One partition with these sets of replicas. dn-1 to dn-3 can be replicas, and dn-4 to dn-8 holders. */
function mapOf({ number = 1, sets = [[1, 2]], holders = [4, 5, 6] } = {}) {
  return {
    policy: { chunkSizeBytes: 256 },
    nodes: [1, 2, 3, 4, 5, 6, 7, 8].map((node) => ({ number: node, diskId: `disk-${node}`, http: `${node}`, state: 0 })),
    partitions: [{ number, sets: sets.map((nodes) => ({ nodes, w: 1, r: nodes.length })) }],
    storage: { k: 2, m: 1, dropCopiesAfterMs: 0, holders },
  };
}
const JOINT = mapOf({ number: 2, sets: [[1, 2], [3]] });

class Cluster {
  readonly nodes = new Map(mapOf().nodes.map(({ number }) => [number, this.#node(number)]));
  /** Nodes that seem to be up, and do not answer. */
  readonly silent = new Set<number>();
  #holds = [];

  at(number: number) {
    return this.nodes.get(number);
  }

  adopt(map, numbers = [...this.nodes.keys()]) {
    for (const number of numbers) this.at(number).maps.map = map;
  }

  /** Holds back the next answer of this kind from a node. Resolves, once it was given, with a function that delivers it. */
  hold(kind: string, from: number): Promise<() => void> {
    return new Promise((held) => this.#holds.push({ kind, from, held }));
  }

  async #ask(from: number, kind: string, answer) {
    if (this.silent.has(from)) throw new QdfsError("NODE_SILENT", "no answer");
    const answered = await answer(this.at(from));
    const hold = this.#holds.find((one) => one.kind === kind && one.from === from);
    this.#holds = this.#holds.filter((one) => one !== hold);
    if (hold) await new Promise((deliver) => hold.held(deliver));
    return answered;
  }

  #node(self: number) {
    const [store, files] = [new MemoryNodeStore(), new MemoryChunkFiles()];
    const maps = {
      self,
      map: mapOf(),
      numberOfPartition: () => (isReplica(maps.map.partitions[0], self) ? maps.map.partitions[0].number : undefined),
    };
    const replica = {
      readBetweenCommits: async (read) => read(),
      write: async (writes, committed) => {
        await store.commit({ accepts: [], trims: [], chunks: [], droppedChunks: [], ...(writes.call ? writes() : writes) });
        committed?.();
      },
    };
    const call = (node, _, body) =>
      this.#ask(node, Object.keys(body)[0], async ({ chunks, shards, stripeRecords }) => ({
        vouched: body.vouch && { missing: await shards.vouch(body.vouch) },
        needed: body.needs && (await stripeRecords.needed(body.needs)),
        confirmed: body.confirm && { missing: chunks.rowOf(ROW) ? [] : [0], stripes: chunks.stripesOf(body.confirm) },
      }));
    const bulk = {
      putChunk: (http, shard, _, bytes) => this.#ask(Number(http), "put", ({ shards }) => shards.put(shard, once(bytes))),
      getChunk: (http, shard) =>
        this.#ask(Number(http), "get", async (holder) => {
          if ((await holder.shards.open(shard)) === undefined) throw new QdfsError("NOT_FOUND", "no such shard");
          return holder.files.read(shard);
        }),
      reportChunk: async () => {},
    };
    const runtime = new FakeRuntime(self);
    const base = {
      ...{ store, files, maps, replica, bulk },
      runtime,
      diskId: `disk-${self}`,
      buffers: new ChunkBuffers(runtime.clock),
      stripeTiming: stripeTiming(),
      workers: new Workers({ runtime, hasClients: () => false, onFatal: (error) => Promise.reject(error) }),
      peers: { call, doubtful: () => false, inOrder: (nodes) => nodes },
      alarms: { requireRoom: () => {} },
      repairSpace: { reserve: () => {} },
      copyFaults: { damaged: () => {}, repaired: () => {} },
      onFatal: (error) => Promise.reject(error),
    };
    const holders = new Holders(base);
    const stripeRecords = new StripeRecords({ ...base, holders });
    const chunks = new ChunkStore({ ...base, holders, stripeRecords });
    const parts = { ...base, holders, stripeRecords, chunks, shards: new ShardStore(base) };
    const steps = new StripeSteps(parts);
    return {
      ...parts,
      steps,
      put: (bytes = BYTES) => chunks.putChunk(CHUNK, ROW.owner, once(bytes), checksumOf(bytes)),
      step: () => steps.take(CHUNK).catch((error) => expect(error).toBeInstanceOf(QdfsError)),
      dropRow: () => chunks.drop([ROW], () => replica.write({ droppedChunks: [ROW] })),
      named: () => store.stripeOf(CHUNK)?.stripe.holders,
      hasCopy: () => files.peek(CHUNK) !== undefined,
      holds: (place) => files.peek(SHARDS[place]) !== undefined,
      /** Resolves when the holder has asked about the shard, and has deleted it if it may. */
      collect: (place) => {
        const collector = new ShardCollector(parts);
        collector.hint([SHARDS[place]]);
        collector.worker.wake();
        collector.worker.stop();
        return collector.worker.idle();
      },
    };
  }
}

/** dn-1 has the chunk, and has taken so many steps: one codes it, and the second drops the copy. */
async function after(steps: number) {
  const cluster = new Cluster();
  await cluster.at(1).put();
  for (let step = 0; step < steps; step += 1) await cluster.at(1).step();
  return cluster;
}

/** dn-1 has a copy, and dn-4 has a shard that no stripe names. */
async function withStrayShard() {
  const cluster = await after(0);
  await cluster.at(4).shards.put(SHARDS[0], once(SHARD_BYTES[0]));
  return cluster;
}

test("a copy is coded and then dropped, and a shard goes when the last row has gone", async () => {
  const cluster = await after(2);
  await cluster.at(4).collect(0);
  expect([cluster.at(1).named(), cluster.at(1).hasCopy(), cluster.at(4).holds(0)]).toEqual([[4, 5, 6], false, true]);
  await cluster.at(1).dropRow();
  await cluster.at(4).collect(0);
  expect([cluster.at(1).named(), cluster.at(4).holds(0)]).toEqual([undefined, false]);
});

test("an attempt writes nothing if the chunk was dropped and put again meanwhile", async () => {
  const cluster = await after(1);
  const [held, dropping] = [cluster.hold("vouch", 4), cluster.at(1).step()];
  const deliver = await held;
  await cluster.at(1).dropRow();
  await cluster.at(1).put(BYTES.toReversed());
  deliver();
  await dropping;
  expect([cluster.at(1).named(), cluster.at(1).hasCopy()]).toEqual([undefined, true]);
});

test("a shard that is being deleted is not vouched for", async () => {
  const holder = (await withStrayShard()).at(4);
  const { remove } = holder.files;
  let missing: unknown;
  holder.files.remove = async (shard) => {
    await Promise.resolve();
    missing = await holder.shards.vouch({ shards: [shard] });
    await remove.call(holder.files, shard);
  };
  await holder.collect(0);
  expect(missing).toEqual([0]);
});

test("a copy stays if a holder finds its shard damaged, and the shard is sent again", async () => {
  const cluster = await after(1);
  cluster.at(5).files.flipBit(SHARDS[1], 0);
  await cluster.at(1).step();
  expect([cluster.at(1).named(), cluster.at(1).hasCopy()]).toEqual([[4, 0, 6], true]);
  await cluster.at(1).step();
  expect([cluster.at(1).named(), cluster.at(5).files.peek(SHARDS[1])]).toEqual([[4, 5, 6], SHARD_BYTES[1]]);
});

test("neither a shard nor a copy is set aside for lack of file handles", async () => {
  const cluster = await after(1);
  for (const { files } of cluster.nodes.values()) files.read = () => Promise.reject(new QdfsError("OVERLOADED", "EMFILE"));
  await Promise.all([cluster.at(4).shards.verify(SHARDS[0]), cluster.at(1).chunks.verify(ROW)]);
  expect([cluster.at(4).holds(0), cluster.at(1).hasCopy()]).toEqual([true, true]);
});

test("a drained holder deletes its shards soon, although no hint arrives", async () => {
  const cluster = await after(2);
  const holder = cluster.at(4);
  holder.maps.map.nodes[3].standing = Standing.DRAINING;
  const { worker } = new ShardCollector(holder);
  const look = () => {
    worker.wake();
    holder.runtime.advance(15_000);
  };
  look();
  await cluster.at(1).dropRow();
  look();
  expect(holder.holds(0)).toBe(false);
});

test("a vouch keeps a shard of which all replicas have said that they do not need it", async () => {
  const cluster = await withStrayShard();
  const [held, collecting] = [cluster.hold("needs", 1), cluster.at(4).collect(0)];
  const deliver = await held;
  await cluster.at(1).step();
  deliver();
  await collecting;
  expect([cluster.at(1).named(), cluster.at(4).holds(0)]).toEqual([[4, 5, 6], true]);
});

test("a shard stays between its vouch and the stripe that names it", async () => {
  const cluster = await withStrayShard();
  const [held, coding] = [cluster.hold("vouch", 4), cluster.at(1).step()];
  const deliver = await held;
  await cluster.at(4).collect(0);
  deliver();
  await coding;
  expect([cluster.at(1).named(), cluster.at(4).holds(0)]).toEqual([[4, 5, 6], true]);
});

/** dn-3 is joining, and has taken the stripe over from dn-1. */
async function takenOver(meanwhile = (_: Cluster) => {}) {
  const cluster = await after(2);
  cluster.adopt(JOINT, [1, 2, 3]);
  await meanwhile(cluster);
  return { cluster, isTaken: (await cluster.at(3).steps.takeOver(ROW)) === "taken" };
}

test("a holder with an old map deletes nothing, and one with the new map asks both sets", async () => {
  const { cluster } = await takenOver();
  await cluster.at(1).dropRow();
  await cluster.at(4).collect(0);
  cluster.adopt(JOINT);
  await cluster.at(5).collect(1);
  expect([cluster.at(3).named(), cluster.at(4).holds(0), cluster.at(5).holds(1)]).toEqual([[4, 5, 6], true, true]);
});

test("a joining replica codes no copy, because holders and old replicas may not know of it", async () => {
  const cluster = new Cluster();
  cluster.adopt(JOINT, [3]);
  await cluster.at(3).put();
  await cluster.at(3).step();
  expect(cluster.at(3).named()).toBeUndefined();
  cluster.adopt(mapOf({ number: 3, sets: [[3]] }));
  await cluster.at(3).step();
  expect(cluster.at(3).named()).toEqual([4, 5, 6]);
});

test("what holders have vouched for does not count after a replica has left and joined again", async () => {
  const cluster = await after(2);
  cluster.adopt(JOINT);
  const [held, taking] = [cluster.hold("vouch", 4), cluster.at(3).steps.takeOver(ROW)];
  const deliver = await held;
  await new UnownedDataSweep(cluster.at(3)).adopt(mapOf({ number: 4, sets: [[1, 2], [3]] }), new Set([0]), () => {});
  deliver();
  expect([await taking, cluster.at(3).named()]).toEqual(["copy", undefined]);
});

test("a stripe is taken over with the holders that vouch, and only if these are k", async () => {
  const lose = (cluster, node) => cluster.at(node).files.remove(SHARDS[node - 4]);
  const one = await takenOver((cluster) => lose(cluster, 5));
  expect([one.isTaken, one.cluster.at(3).named()]).toEqual([true, [4, 0, 6]]);
  const two = await takenOver((cluster) => Promise.all([lose(cluster, 5), lose(cluster, 6)]));
  expect([two.isTaken, two.cluster.at(3).named()]).toEqual([false, undefined]);
});

test("the shard of an empty place stays, and its holder asks again", async () => {
  const { cluster } = await takenOver(({ silent }) => silent.add(5));
  cluster.silent.clear();
  cluster.adopt(JOINT);
  await cluster.at(1).dropRow();
  await cluster.at(5).collect(1);
  expect([cluster.at(3).named(), cluster.at(5).holds(1)]).toEqual([[4, 0, 6], true]);
  const needs = { holder: 5, shards: [SHARDS[1]], configurations: [2] };
  expect(await cluster.at(3).stripeRecords.needed(needs)).toEqual({ unneeded: [], unsure: true });
});

test("shards move all at once, so no disk has two of them while one has to wait", async () => {
  const cluster = await after(2);
  cluster.adopt(mapOf({ holders: [5, 7, 6] }));
  cluster.silent.add(7);
  await cluster.at(1).step();
  expect(cluster.at(1).named()).toEqual([4, 5, 6]);
  cluster.silent.clear();
  await cluster.at(1).step();
  expect(cluster.at(1).named()).toEqual([5, 7, 6]);
});

test("a node that its map does not name takes no shard from a replica with an old map", async () => {
  const cluster = await after(0);
  cluster.adopt(mapOf({ holders: [7, 5, 6] }), [4]);
  await cluster.at(1).step();
  expect([cluster.at(1).named(), cluster.at(4).holds(0)]).toEqual([undefined, false]);
});

test("a damaged copy is not coded", async () => {
  const cluster = await after(0);
  cluster.at(1).files.flipBit(CHUNK, 0);
  await cluster.at(1).step();
  expect([cluster.at(1).named(), cluster.at(4).files.names()]).toEqual([undefined, []]);
});

test("other bytes under a chunk's id have other shards, even where both have the same", async () => {
  const cluster = await after(2);
  await cluster.at(2).put(BYTES.with(199, 0));
  await cluster.at(2).step();
  expect(cluster.at(4).files.names()).toHaveLength(2);
});

test("bytes that do not have the stripe's digest are not stored again", async () => {
  const replica = (await after(2)).at(1);
  const forged = { ...STRIPE, holders: [4, 5, 6], digest: `${STRIPE.digest.slice(0, 32)}${"0".repeat(32)}` };
  expect(await replica.holders.readToStore(CHUNK, forged).catch(({ code }) => code)).toBe("CORRUPT");
});

/** Overwrites the buffers that a node would use for its next chunks. */
function overwriteIdleBuffers({ buffers }) {
  return buffers.lend(async (allocate) => {
    for (let round = 0; round < 8; round += 1) for (const size of [BYTES.length, SHARD_BYTES[0].length]) allocate(size).fill(255);
  });
}

for (const [step, stepsBefore] of [
  ["encoding", 0],
  ["a rebuild", 1],
] as const)
  for (const place of [0, 2])
    test(`after ${step}, a send of shard ${place} that timed out still reads and writes the right bytes`, async () => {
      const cluster = await after(stepsBefore);
      const [replica, holder] = [cluster.at(1), cluster.at(4 + place)];
      await holder.files.remove(SHARDS[place]);
      await replica.steps.check(CHUNK, true);
      const { putChunk } = replica.bulk;
      const late = [];
      replica.bulk.putChunk = async (http, shard, ...rest) => {
        if (shard !== SHARDS[place]) return await putChunk(http, shard, ...rest);
        late.push(() => putChunk(http, shard, ...rest));
        throw new QdfsError("NODE_SILENT", "timed out");
      };
      await replica.step();
      await overwriteIdleBuffers(replica);
      expect(late).toHaveLength(1);
      await late[0]();
      expect(holder.files.peek(SHARDS[place])).toEqual(SHARD_BYTES[place]);
    });

test("the buffers of an encoding are reused only after its slowest disk write has ended", async () => {
  const cluster = await after(0);
  const [replica, { files }] = [cluster.at(1), cluster.at(6)];
  const [began, disk] = [Promise.withResolvers(), Promise.withResolvers()];
  const write = files.write.bind(files);
  files.write = async (...written) => {
    began.resolve();
    await disk.promise;
    return await write(...written);
  };
  const sent = [];
  const { putChunk } = replica.bulk;
  replica.bulk.putChunk = (...put) => sent.push(put[3]) && putChunk(...put);
  const coding = replica.step();
  await began.promise;
  await Bun.sleep(0);
  await overwriteIdleBuffers(replica);
  disk.resolve();
  await coding;
  await overwriteIdleBuffers(replica);
  expect(files.peek(SHARDS[2])).toEqual(SHARD_BYTES[2]);
  expect(sent.map((bytes) => bytes.every((byte) => byte === 255))).toEqual([true, true, true]);
});
