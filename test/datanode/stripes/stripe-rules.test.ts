/** P40 to P44 at the moments that matter. */

import { expect, test } from "bun:test";
import { QdfsError } from "../../../src/core/base/errors.ts";
import { Standing } from "../../../src/core/wire/generated/messages.ts";
import { UnownedDataSweep } from "../../../src/datanode/migration/unowned-data-sweep.ts";
import { ShardCollector } from "../../../src/datanode/stripes/shard-collector.ts";
import {
  after,
  BYTES,
  CHUNK,
  Cluster,
  JOINT,
  mapOf,
  ROW,
  SHARD_BYTES,
  SHARDS,
  STRIPE,
  withStrayShard,
} from "./scripted-cluster.ts";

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
