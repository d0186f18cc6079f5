/** The shards, stripes and copies that erasure coding must keep, and those that it must not acknowledge. */
import { describe, expect, spyOn, test } from "bun:test";
import { once } from "../../../src/core/base/bytes.ts";
import { checksumOf } from "../../../src/core/base/checksum.ts";
import { idle, overlap, pause } from "../../support/overlap.ts";
import { codeFrom } from "../../support/refusal.ts";
import {
  after,
  BYTES,
  CHUNK,
  Cluster,
  failNextRead,
  JOINT,
  mapOf,
  OTHER_BYTES,
  ROW,
  SHARD_BYTES,
  SHARDS,
  STRIPE,
  withStrayShard,
} from "./scripted-cluster.ts";

const HOUR_MS = 3_600_000;
const [SHARD] = SHARDS;
const HOLDERS = [4, 5, 6];
const WITHOUT_CODE = { ...mapOf(), storage: undefined };
const withStorage = (settings) => ({ ...mapOf(), storage: { ...mapOf().storage, ...settings } });

describe("a holder", () => {
  const withShard = async () => (await withStrayShard()).at(4);
  const put = ({ shards }) => shards.put(SHARD, once(SHARD_BYTES[0]));
  const vouches = async ({ shards }) => (await shards.vouch({ shards: [SHARD] })).length === 0;
  const truncate = ({ files }) => files.write(SHARD, once(BYTES.subarray(0, 9)), checksumOf(BYTES.subarray(0, 9)), 9, true);

  async function expectHeld(holder): Promise<void> {
    expect([await vouches(holder), holder.files.peek(SHARD)]).toEqual([true, SHARD_BYTES[0]]);
  }

  async function withQuarantinedShard() {
    const holder = await withShard();
    holder.files.flipBit(SHARD, 0);
    await holder.shards.verify(SHARD);
    await idle();
    return holder;
  }

  test("keeps a shard until every replica has answered", async () => {
    const cluster = await withStrayShard();
    const holder = cluster.at(4);
    cluster.silent.add(2);
    await holder.collect(0);
    cluster.silent.clear();
    holder.peers.doubtful = (node) => node === 2;
    await holder.collect(0);
    await expectHeld(holder);
    holder.peers.doubtful = () => false;
    await holder.collect(0);
    expect(holder.holds(0)).toBe(false);
  });

  test("keeps a shard that is put again while its old file is being removed", async () => {
    const holder = await withShard();
    await overlap(pause("before", holder.files, "remove"), holder.collect(0), () => put(holder));
    await expectHeld(holder);
  });

  test("keeps a shard whose put is acknowledged while the replicas are asked", async () => {
    const holder = await withQuarantinedShard();
    const [paused, putting] = [pause("before", holder.files, "write"), put(holder)];
    await overlap(paused, putting, () => holder.shards.collect([SHARD], (marked) => putting.then(() => marked)));
    await expectHeld(holder);
  });

  test("does not delete a shard that it is moving to the quarantine", async () => {
    const { files, shards } = await withShard();
    files.flipBit(SHARD, 0);
    const paused = pause("before", files, "quarantine");
    expect(await shards.collect([SHARD], (marked) => shards.verify(SHARD).then(() => marked))).toBe(0);
    (await paused)();
  });

  test("keeps an intact shard that has lost its row", async () => {
    const holder = await withShard();
    await holder.replica.write({ droppedShards: [SHARD] });
    await holder.shards.adopt(SHARD);
    await expectHeld(holder);
  });

  test("does not treat a shard as a stray file if it has a row, or is being written", async () => {
    const holder = new Cluster().at(4);
    const remove = spyOn(holder.files, "remove");
    await truncate(holder);
    await overlap(pause("before", holder.files, "write"), put(holder), () => holder.shards.adopt(SHARD));
    holder.files.flipBit(SHARD, 0);
    await holder.shards.adopt(SHARD);
    expect(remove).not.toHaveBeenCalled();
  });

  test("still vouches for a shard after it has run out of file descriptors", async () => {
    const holder = await withShard();
    failNextRead(holder, "OVERLOADED");
    await holder.shards.verify(SHARD);
    await expectHeld(holder);
  });

  test("keeps a shard that it cannot read, but does not vouch for it", async () => {
    const holder = await withShard();
    for (let read = 0; read < 2; read += 1) failNextRead(holder, "CHUNKS_MISSING"); // the check, and its first repetition
    await holder.shards.verify(SHARD);
    expect([await vouches(holder), holder.holds(0)]).toEqual([false, true]);
  });

  test("does not vouch for a truncated shard", async () => {
    const holder = await withShard();
    await truncate(holder);
    expect(await vouches(holder)).toBe(false);
  });

  test("does not quarantine a replacement because of a slow check of the old file", async () => {
    const holder = await withShard();
    holder.files.flipBit(SHARD, 0);
    const [read, checking] = [pause("after", holder.files, "read"), holder.shards.report(SHARD)];
    const resumeCheck = await read;
    await holder.shards.verify(SHARD);
    await overlap(pause("after", holder.files, "write"), put(holder), resumeCheck);
    await checking;
    await expectHeld(holder);
  });

  test("does not quarantine a replacement because of a slow recheck of the old file", async () => {
    const holder = await withShard();
    await truncate(holder);
    await overlap(pause("after", holder.files, "read"), holder.shards.verify(SHARD), () => put(holder));
    await expectHeld(holder);
  });

  test("asks for a flush before it replaces a bad shard, and does not write a good one again", async () => {
    const holder = await withQuarantinedShard();
    const write = spyOn(holder.files, "write");
    await put(holder);
    await put(holder);
    expect(write.mock.calls.map((call) => call.at(-1))).toEqual([true]);
  });
});

describe("a replica keeps its copy and its stripe", () => {
  const OBSTACLES = {
    "a holder does not answer": (cluster) => cluster.silent.add(5),
    "a holder counts as down": (cluster) => spyOn(cluster.at(1).peers, "doubtful").mockImplementation((node) => node === 5),
    "holders no longer ask it, because it has left the partition": (cluster) => cluster.adopt(mapOf({ sets: [[2, 3]] })),
  };

  test.each(Object.keys(OBSTACLES))("if %s", async (obstacle) => {
    const cluster = await after(1);
    const replica = cluster.at(1);
    OBSTACLES[obstacle](cluster);
    await replica.step();
    await replica.steps.check(CHUNK, false);
    expect([replica.hasCopy(), replica.named()]).toEqual([true, HOLDERS]);
  });

  test("until the time for which copies are kept has passed", async () => {
    const replica = (await after(1)).at(1);
    replica.maps.map = withStorage({ dropCopiesAfterMs: HOUR_MS });
    replica.runtime.advance(HOUR_MS - 1);
    await replica.step();
    expect(replica.hasCopy()).toBe(true);
    replica.runtime.advance(1);
    await replica.step();
    expect(replica.hasCopy()).toBe(false);
  });

  test("while it joins the partition again", async () => {
    const replica = (await after(1)).at(1);
    await replica.stripeRecords.whileJoining(new Set([0]), replica.step);
    expect(replica.hasCopy()).toBe(true);
  });

  test("until all changes of the chunk's rows have ended", async () => {
    const replica = (await after(1)).at(1);
    await replica.stripeRecords.during([CHUNK], async () => {
      await replica.stripeRecords.during([CHUNK], idle);
      await replica.step();
    });
    expect(replica.hasCopy()).toBe(true);
  });
});

describe("when the code changes", () => {
  test.each([
    ["a chunk that still has its copy drops its stripe", 1, { copy: BYTES, holders: undefined }],
    ["a chunk without a copy gets the new stripe at once", 2, { copy: undefined, holders: [4, 5, 6, 7] }],
  ])("%s", async (_, steps, expected) => {
    const cluster = await after(steps);
    const replica = cluster.at(1);
    cluster.adopt(withStorage({ m: 2, holders: [4, 5, 6, 7] }));
    await replica.step();
    expect({ copy: replica.files.peek(CHUNK), holders: replica.named() }).toEqual(expected);
  });

  test("the stripe stays if the copy is damaged", async () => {
    const replica = (await after(1)).at(1);
    replica.maps.map = WITHOUT_CODE;
    replica.files.flipBit(CHUNK, 0);
    await replica.step();
    expect(replica.named()).toEqual(HOLDERS);
  });

  test("old shards do not overwrite a chunk that was dropped and put again meanwhile", async () => {
    const cluster = await after(2);
    const replica = cluster.at(1);
    cluster.adopt(WITHOUT_CODE);
    await overlap(cluster.hold("get", 4), replica.step(), () => replica.dropRow().then(() => replica.put(OTHER_BYTES)));
    expect(replica.files.peek(CHUNK)).toEqual(OTHER_BYTES);
  });
});

describe("a stripe names only holders that have their shards", () => {
  test("if another disk answers at a holder's address", async () => {
    const replica = (await after(0)).at(1);
    replica.maps.map.nodes[4].http = "4";
    await replica.step();
    expect(replica.named()).toBeUndefined();
  });

  test("if the successor of a holder that is down does not answer", async () => {
    const cluster = await after(2);
    cluster.adopt(mapOf({ holders: [4, 7, 6] }));
    cluster.at(1).peers.doubtful = (node) => node === 5;
    cluster.silent.add(7);
    await cluster.at(1).step();
    expect(cluster.at(1).named()).toEqual(HOLDERS);
  });

  test("if a shard that has to move is damaged", async () => {
    const cluster = await after(2);
    cluster.adopt(mapOf({ holders: [7, 5, 6] }));
    cluster.at(4).files.flipBit(SHARD, 0);
    await cluster.at(1).step();
    expect([cluster.at(1).named(), cluster.at(7).files.peek(SHARD)]).toEqual([[7, 5, 6], SHARD_BYTES[0]]);
  });

  test("if an audit and a collection begin while the chunk is being encoded", async () => {
    const cluster = await withStrayShard();
    const [replica, holder] = [cluster.at(1), cluster.at(4)];
    await overlap(cluster.hold("vouch", 4), replica.step(), () =>
      replica.steps.check(CHUNK, false).then(() => holder.collect(0)),
    );
    expect([replica.named(), holder.holds(0)]).toEqual([HOLDERS, true]);
  });
});

describe("a joining replica takes over no stripe", () => {
  async function joiningAfter(steps: number) {
    const cluster = await after(steps);
    cluster.adopt(JOINT);
    return cluster.at(3);
  }

  test("while the others keep their copies", async () => {
    expect(await (await joiningAfter(1)).steps.takeOver(ROW)).toBe("copy");
  });

  test("of other bytes, or in place of its own copy", async () => {
    const replica = await joiningAfter(2);
    expect(await replica.steps.takeOver({ ...ROW, checksum: checksumOf(OTHER_BYTES) })).toBe("copy");
    await replica.put();
    expect([await replica.steps.takeOver(ROW), replica.named()]).toEqual(["copy", undefined]);
  });

  test("while a holder that the map no longer names does not answer", async () => {
    const cluster = await after(2);
    cluster.adopt(mapOf({ number: 2, sets: [[1, 2], [3]], holders: [4, 7, 6] }));
    cluster.silent.add(5);
    expect(await cluster.at(3).steps.takeOver(ROW)).toBe("wait");
  });
});

describe("a writer's stripe", () => {
  const stripe = { ...STRIPE, holders: HOLDERS };
  const record = ({ writerStripes }) => writerStripes.record({ chunk: CHUNK, path: ROW.owner, stripe });

  async function withWrittenShards() {
    const cluster = new Cluster();
    cluster.adopt(withStorage({ directShards: true }));
    for (const [place, node] of HOLDERS.entries())
      await cluster.at(node).shards.put(SHARDS[place], once(SHARD_BYTES[place]), "limited");
    return { cluster, replica: cluster.at(1) };
  }

  test("is refused until all holders answer", async () => {
    const { cluster, replica } = await withWrittenShards();
    cluster.silent.add(6);
    expect(await codeFrom(record(replica))).toBe("CHUNKS_MISSING");
    cluster.silent.clear();
    expect([await codeFrom(record(replica)), replica.named()]).toEqual([undefined, HOLDERS]);
  });

  test("is refused while the chunk is being repaired", async () => {
    const { replica } = await withWrittenShards();
    replica.chunks.bad.add(ROW, "it has not arrived");
    expect([await codeFrom(record(replica)), replica.named()]).toEqual(["CHUNKS_MISSING", undefined]);
  });

  test("is refused if other bytes arrive meanwhile, or are there already", async () => {
    const { cluster, replica } = await withWrittenShards();
    const recording = overlap(cluster.hold("vouchParity", 4), record(replica), () => replica.put(OTHER_BYTES));
    expect(await codeFrom(recording)).toBe("CHUNKS_MISSING");
    expect(await codeFrom(record(replica))).toBe("BAD_REQUEST");
  });

  test("is not acknowledged again while the chunk's rows are changing", async () => {
    const { replica } = await withWrittenShards();
    await record(replica);
    expect(await codeFrom(replica.stripeRecords.during([CHUNK], () => record(replica)))).toBe("CHUNKS_MISSING");
  });

  test("is refused if it has less parity than the map asks for", async () => {
    const { replica } = await withWrittenShards();
    replica.maps.map = withStorage({ directShards: true, m: 2, holders: [4, 5, 6, 7] });
    const unplaced = { chunk: CHUNK, path: ROW.owner, stripe: { ...stripe, holders: [] } };
    expect(await codeFrom(replica.writerStripes.record(unplaced))).toBe("CONFIGURATION_STALE");
  });

  test("takes the result of another replica's check only if that is current, and for the same holders", async () => {
    const { cluster, replica } = await withWrittenShards();
    const { writerStripes } = cluster.at(2);
    await record(replica);
    expect(await writerStripes.check(CHUNK, stripe)).toEqual({ parityChecked: true });
    await replica.writerStripes.checkAgain(CHUNK);
    await replica.step();
    expect(await writerStripes.check(CHUNK, stripe)).toEqual({ chunkDigest: STRIPE.digest });
    expect(await writerStripes.check(CHUNK, { ...stripe, holders: [4, 5, 7] })).toBe("wait");
    await replica.writerStripes.checkAgain(CHUNK);
    expect(await writerStripes.check(CHUNK, stripe)).toBe("wait");
  });

  test("passes its check only if its shards give the chunk's checksum and digest", async () => {
    const { writerStripes } = (await withWrittenShards()).replica;
    expect(await writerStripes.check(CHUNK, stripe)).toEqual({ chunkDigest: STRIPE.digest });
    for (const wrong of [{ checksum: checksumOf(OTHER_BYTES) }, { chunkDigest: "0".repeat(64) }])
      expect(await writerStripes.check(CHUNK, { ...stripe, ...wrong })).toBe("restore-copy");
  });
});
