/** Writing shards directly (P57, P58), in a simulated cluster without random faults. */

import { afterAll, afterEach, beforeAll, expect, spyOn, test } from "bun:test";
import { ChunkStores } from "../../../src/client/chunks/chunk-stores.ts";
import type { Client } from "../../../src/client/client.ts";
import { sha256, warmUpChecksums } from "../../../src/core/base/checksum.ts";
import { sleep } from "../../../src/core/base/concurrency/sleep.ts";
import { QdfsError } from "../../../src/core/base/errors.ts";
import { withStorage } from "../../../src/core/cluster/capacity/storage-plan.ts";
import { encodeStripe } from "../../../src/core/erasure/encode-stripe.ts";
import * as fingerprints from "../../../src/core/erasure/parity-fingerprint.ts";
import { LeaveStep } from "../../../src/core/wire/generated/messages.ts";
import { isShardName, shardName } from "../../../src/core/wire/stripe.ts";
import { Holders } from "../../../src/datanode/chunks/shard-holders.ts";
import { StripeRecords } from "../../../src/datanode/chunks/stripe-records.ts";
import { nextStep } from "../../../src/datanode/stripes/next-step.ts";
import { WriterStripes, withMarks } from "../../../src/datanode/stripes/writer-stripes.ts";
import { notAsWished } from "../../../src/verify/sim/invariants/stored-stripes.ts";
import { LyingWriter, withWrongParity } from "../../../src/verify/sim/lying-writer.ts";
import { collect } from "../../client/fakes.ts";
import { LONG } from "../../support/long.ts";
import { MemoryCluster } from "../memory-cluster.ts";

const BYTES = Uint8Array.from({ length: 3 * 4096 }, (_, at) => (at * 7 + (at >> 8)) % 251);
const CODE = { k: 2, m: 1, dropCopiesAfterMs: 0, acceptRisk: true };

let cluster: MemoryCluster;
let client: Client;
beforeAll(() => warmUpChecksums(8));
afterEach(() => expect(cluster.fatal).toEqual([]));

// Stores of earlier releases have stripes whose parity nobody has checked (P58). Here, every stripe is recorded like that.
const { write } = StripeRecords.prototype;
let spies = [];
beforeAll(() => {
  spies = [
    spyOn(fingerprints, "hasRightParity").mockReturnValue(true),
    spyOn(StripeRecords.prototype, "write").mockImplementation(function (attempt, writes) {
      const isOfWriter = writes.chunks !== undefined && writes.stripes?.[0]?.stripe.parityChecked;
      const unchecked = (row) => ({ ...row, stripe: withMarks(row.stripe, { unchecked: true }) });
      return write.call(this, attempt, isOfWriter ? { ...writes, stripes: writes.stripes.map(unchecked) } : writes);
    }),
  ];
});
afterAll(() => {
  for (const spy of spies) spy.mockRestore();
});

async function start(nodes = 3, storage = { ...CODE, directShards: true }) {
  cluster = new MemoryCluster({ n: 3, w: 2, r: 2, nodes });
  await cluster.until(cluster.superNode.setStorage(storage));
  cluster.runtime.advance(1_000);
  client = await cluster.client();
}

const liar = (chunk?) => new LyingWriter(cluster.rawClient("liar"), cluster.map, chunk);
const names = () => cluster.map.nodes.flatMap(({ number }) => cluster.disk(number).files.names());
const stored = () => ({
  shards: names().filter(isShardName).length,
  copies: names().filter((name) => !isShardName(name)).length,
});
const stripeAt = (node, { chunk }) => cluster.disk(node).store.stripeOf(chunk)?.stripe;
const digests = (writer) => writer.replicas.map((node) => stripeAt(node, writer)?.digest);
const status = async () => (await cluster.until(client.status())).storage;
const read = async () => (await cluster.until(client.read("/f"))).bytes;

/** Waits until all replicas have the stripe that they would have made of a copy, and nothing else is left of the chunk. */
function expectRecoded(writer) {
  const wanted = [Array(3).fill(sha256(writer.bytes)), { shards: 3, copies: 0 }];
  cluster.runtime.advanceUntil(() => Bun.deepEquals([digests(writer), stored()], wanted), 40_000);
  expect([digests(writer), stored()]).toEqual(wanted);
}

test("a put writes no copies, and its bytes count as unchecked until the parity is checked", async () => {
  await start();
  await cluster.until(client.put("/f", BYTES));
  expect(stored()).toEqual({ shards: 9, copies: 0 });
  expect(await read()).toEqual(BYTES);
  const before = names();
  cluster.runtime.advance(1_900);
  expect(await status()).toMatchObject({ uncheckedBytes: BYTES.length, settled: false });
  cluster.runtime.advance(12_000);
  expect(await status()).toMatchObject({ uncheckedBytes: 0, settled: true });
  expect(names()).toEqual(before);
  const chunkDigests = [0, 1, 2].map((index) => sha256(BYTES.subarray(index * 4096, (index + 1) * 4096)));
  for (const { store } of cluster.members)
    expect(store.stripesAfter("", 9).map(({ stripe }) => stripe.chunkDigest)).toEqual(chunkDigests);
  cluster.crash(1);
  expect(await read()).toEqual(BYTES);
});

test("a client that saves space writes a short chunk as shards, even if a holder is slow", async () => {
  await start();
  const { put } = ChunkStores.prototype;
  using _slow = spyOn(ChunkStores.prototype, "put").mockImplementation(async function (node, ...rest) {
    if (node === 3) await sleep(cluster.runtime.timers, 3_000);
    return await put.call(this, node, ...rest);
  });
  await cluster.until(client.savingSpace().put("/f", BYTES.subarray(0, 6_000)));
  expect(stored()).toEqual({ shards: 6, copies: 0 });
  await cluster.until(client.put("/g", BYTES));
  expect(stored().copies).toBeGreaterThan(0);
});

test("a client that saves space sends its shards again if they are collected before the stripe is recorded", async () => {
  await start();
  const { record } = ChunkStores.prototype;
  const collected = Promise.withResolvers();
  using _late = spyOn(ChunkStores.prototype, "record").mockImplementation(async function (...request) {
    await collected.promise;
    return await record.call(this, ...request);
  });
  const putting = client.savingSpace().put("/f", BYTES.subarray(0, 4096));
  cluster.runtime.advance(500);
  cluster.member(1).node.stripes.recheck({ chunks: [], shards: names() });
  expect(cluster.runtime.advanceUntil(() => stored().shards === 2, 5_000)).toBe(true);
  collected.resolve();
  await cluster.until(putting);
  expect(stored()).toEqual({ shards: 3, copies: 0 });
  expect(await read()).toEqual(BYTES.subarray(0, 4096));
});

test.each([
  [2, "shards"],
  [Infinity, "copies"],
])("if a holder asks a client that saves space to wait %p times, the chunk is stored as %s", async (times, form) => {
  await start();
  const { put } = ChunkStores.prototype;
  let refusals = 0;
  using _busy = spyOn(ChunkStores.prototype, "put").mockImplementation(async function (node, ...rest) {
    if (node === 3 && refusals++ < times) throw new QdfsError("OVERLOADED", "nearly full", { isFreeing: true });
    return await put.call(this, node, ...rest);
  });
  const putting = client.savingSpace().put("/f", BYTES.subarray(0, 4096));
  await cluster.until(putting);
  expect(stored().copies).toBe(form === "copies" ? 2 : 0);
  expect(await read()).toEqual(BYTES.subarray(0, 4096));
});

test("a get hashes each byte of a coded chunk once", async () => {
  await start();
  await cluster.until(client.put("/f", BYTES));
  using hash = spyOn(Bun.hash, "xxHash3");
  expect(await read()).toEqual(BYTES);
  const sizes = hash.mock.calls.map(([bytes]) => bytes.length);
  expect(sizes.filter((size) => size >= 4096 / CODE.k)).toEqual([4096, 4096, 4096]);
});

test("checks that have begun on an idle cluster stop when a client uploads again", async () => {
  await start();
  const checks = cluster.members.map(({ node }) =>
    spyOn(node.stripes.steps, "take").mockImplementation(() => sleep(cluster.runtime.timers, 200)),
  );
  const begun = () => checks.flatMap(({ mock }) => mock.calls).length;
  const uploadFor = async (seconds) => {
    for (let second = 0; second < seconds; second += 1) {
      await cluster.until(client.put(`/g${seconds}-${second}`, BYTES));
      cluster.runtime.advance(1_000);
    }
  };
  await cluster.until(client.put("/f", new Uint8Array(60 * 4096)));
  expect(cluster.runtime.advanceUntil(() => begun() > 0, 10_000)).toBe(true);
  await uploadFor(2);
  const before = begun();
  await uploadFor(5);
  expect(begun()).toBe(before);
});

test("without the option, puts write copies, and a writer's shards are refused", async () => {
  await start(3, CODE);
  await cluster.until(client.put("/f", BYTES));
  const writer = liar();
  const written = writer.encode();
  expect(await cluster.until(writer.sendShards(written))).toEqual(Array(3).fill("CONFIGURATION_STALE"));
  expect(await cluster.until(writer.record(1, written))).toBe("CONFIGURATION_STALE");
  expect(stored()).toEqual({ shards: 0, copies: 9 });
});

test("the option needs a code, and stays until it is turned off", async () => {
  await start(3, CODE);
  const on = withStorage(cluster.map, { ...CODE, directShards: true });
  expect(withStorage(on, CODE).storage.directShards).toBe(true);
  expect(withStorage(on, { ...CODE, directShards: false }).storage.directShards).toBe(false);
  expect(withStorage(cluster.map, { ...CODE, directShards: false })).toEqual(cluster.map);
  expect(() => withStorage(on, { k: 0, m: 0, directShards: true })).toThrow("need an erasure code");
});

test("a put sends copies if a holder does not take its shard", async () => {
  await start();
  cluster.crash(3);
  await cluster.until(client.put("/f", BYTES));
  expect(stored().copies).toBe(6);
  expect(await read()).toEqual(BYTES);
});

test("a put sends copies if fewer than W replicas record the stripe", async () => {
  await start();
  for (const node of [2, 3]) cluster.member(node).node.stripes.writers.record = () => new Promise(() => {});
  const outcome = await cluster.until(client.put("/f", BYTES).then(() => "done", String));
  cluster.runtime.advance(100);
  expect([outcome, stored()]).toEqual(["done", { shards: 9, copies: 6 }]);
});

test("a writer cannot store a shard under a name that its ticket does not give", async () => {
  await start();
  const writer = liar();
  const { ticket, shards, stripe } = writer.encode();
  const replicas = { ...stripe, digest: encodeStripe(writer.bytes, CODE).stripe.digest };
  for (const given of [ticket, "", undefined]) {
    const outcomes = await cluster.until(writer.sendShards({ ticket: given, shards, stripe: replicas }));
    expect(outcomes).toEqual(Array(3).fill("ACCESS_DENIED"));
  }
  expect(await cluster.until(writer.record(1, { ticket, shards, stripe: replicas }))).toBe("BAD_REQUEST");
  expect(stored().shards).toBe(0);
});

test.each(["withheld-shard", "other-holders"])("no replica records a stripe with the lie %s", async (lie) => {
  await start();
  const writer = liar();
  await cluster.until(writer.tell(lie));
  expect(stored().shards).toBeGreaterThan(0);
  expect(digests(writer)).toEqual([undefined, undefined, undefined]);
});

test("a writer's stripe replaces neither a copy nor a stripe", async () => {
  await start();
  const writer = liar();
  const first = writer.encode();
  await cluster.until(Promise.all([writer.sendCopy(1), writer.write(first, [2])]));
  await cluster.until(writer.write(writer.encode(), [1, 2]));
  expect([stripeAt(1, writer), stripeAt(2, writer)?.digest]).toEqual([undefined, first.stripe.digest]);
  const withOtherBytes = liar(writer.chunk);
  expect(await cluster.until(withOtherBytes.record(2, withOtherBytes.encode()))).toBe("BAD_REQUEST");
});

test("a replica that is joining the partition records no stripe", async () => {
  await start();
  const writer = liar();
  const written = writer.encode();
  const vouched = { fingerprint: "0".repeat(32), sizeBytes: written.shards[0].length };
  const { holders } = written.stripe;
  const recordWith = (...sets) => {
    const configuration = { number: 2, sets: sets.map((nodes) => ({ nodes, w: 2, r: 2 })) };
    const writers = new WriterStripes({
      runtime: cluster.runtime,
      maps: { self: 3, map: { ...cluster.map, partitions: [configuration], storage: { ...cluster.map.storage, holders } } },
      store: { rowsOfChunk: () => [] },
      alarms: { requireRoom: () => {} },
      chunks: { expect: async () => {}, bad: new Set() },
      holders: { vouchParity: async () => vouched },
      vouchers: { open: async () => [] },
      parityKeys: { keyFor: async () => "" },
      stripeRecords: { attempt: (_, work) => work({}), write: async () => true },
    });
    return writers.record({ chunk: writer.chunk, path: "/liar", ...written }).then(() => "done", String);
  };
  expect(await recordWith([1, 2, 3], [1, 2])).toBe("done");
  expect(await recordWith([1, 2], [1, 2, 3])).toContain("still joining");
});

test.each(["wrong-parity", "claims-checked", "two-stripes", "stripe-over-copies", "copy-beside-stripes"])(
  "after the lie %s, the replicas encode the chunk themselves",
  async (lie) => {
    await start();
    const writer = liar();
    await cluster.until(writer.tell(lie));
    expect(digests(writer).some((digest) => digest !== undefined)).toBe(true);
    expectRecoded(writer);
  },
);

test("a wrong parity shard that is lost before the check is not rebuilt for ever", async () => {
  await start();
  const writer = liar();
  const written = withWrongParity(writer.encode());
  await cluster.until(writer.write(written));
  await cluster.disk(written.stripe.holders[2]).files.remove(shardName(writer.chunk, written.stripe, 2));
  expectRecoded(writer);
});

test("a chunk with wrong parity is not reported as lost while the holder of a data shard is down", async () => {
  await start();
  const writer = liar();
  const written = withWrongParity(writer.encode());
  await cluster.until(writer.write(written));
  const [holder, replica] = written.stripe.holders;
  cluster.crash(holder);
  const reading = cluster.member(replica).node.stripes.bulk.openChunk(writer.chunk);
  const outcome = reading.then(({ blob }) => blob.open()).catch(({ code }) => code);
  expect(await cluster.until(outcome)).toBe("QUORUM_UNAVAILABLE");
  cluster.restart(holder);
  expectRecoded(writer);
});

test("a stripe that seemed lost before a head named it is repaired when its shards can be read again", async () => {
  await start();
  const writer = liar();
  await cluster.until(writer.write(withWrongParity(writer.encode())));
  const unreadable = spyOn(Holders.prototype, "read").mockImplementation(async () => {
    throw new QdfsError("CORRUPT", "too few shards");
  });
  try {
    cluster.runtime.advance(20_000);
    const opened = writer.replicas.map((node) => cluster.member(node).node.stripes.bulk.openChunk(writer.chunk));
    expect(await cluster.until(Promise.all(opened))).toEqual(Array(3).fill(undefined));
  } finally {
    unreadable.mockRestore();
  }
  expectRecoded(writer);
});

test("the checker accepts a chunk that wrong parity has lost, but not one that its shards still give", async () => {
  await start();
  const loseDataShardOf = async (spoil) => {
    const writer = liar();
    const written = spoil(writer.encode());
    await cluster.until(writer.write(written));
    const before = notAsWished(view);
    await cluster.disk(written.stripe.holders[0]).files.remove(shardName(writer.chunk, written.stripe, 0));
    return [before, notAsWished(view)];
  };
  const view = { map: cluster.map, diskOfNode: (node) => cluster.disk(node) };
  const unchecked = expect.stringContaining("an unchecked stripe");
  expect(await loseDataShardOf(withWrongParity)).toEqual([unchecked, undefined]);
  expect(await loseDataShardOf((written) => written)).toEqual([unchecked, unchecked]);
});

test("once direct shards have been used, encoding a copy waits for a replica that is down, even if it holds no shard", async () => {
  await start();
  const { chunk } = liar();
  const partitions = [{ number: 1, sets: [{ nodes: [1, 2, 4], w: 2, r: 2 }] }];
  const waitsFor = (directShards) => {
    const map = { ...cluster.map, partitions, storage: { ...cluster.map.storage, directShards } };
    return nextStep({ map, self: 1, wallMs: 0, isUp: (node) => node !== 4 }, chunk, 4096, undefined).waitsFor;
  };
  expect([undefined, false, true].map(waitsFor)).toEqual([[], [4], [4]]);
});

test("a range of a chunk is not decoded from unchecked parity", async () => {
  await start();
  await cluster.until(client.put("/f", BYTES));
  cluster.runtime.advance(100);
  const shardReads = cluster.members.map(({ node }) => spyOn(node.stripes.shards, "open"));
  const bytes = await cluster.until(client.get("/f", { range: { start: 10, end: 19 } }).then(({ body }) => collect(body)));
  expect(bytes).toEqual(BYTES.subarray(10, 20));
  expect(shardReads.flatMap(({ mock }) => mock.calls).length).toBe(CODE.k);
});

/** A stripe that all replicas have checked. */
async function checkedStripe() {
  await start(4);
  const writer = liar();
  const written = writer.encode();
  await cluster.until(writer.write(written));
  cluster.runtime.advance(12_000);
  expect(writer.replicas.map((node) => stripeAt(node, writer).unchecked ?? false)).toEqual([false, false, false]);
  return { writer, written, holder: written.stripe.holders[0], shard: shardName(writer.chunk, written.stripe, 0) };
}

test("a writer cannot replace a damaged shard", async () => {
  const { writer, written, holder, shard } = await checkedStripe();
  for (const node of writer.replicas) cluster.member(node).node.stripes.audit.worker.stop();
  await cluster.disk(holder).files.remove(shard);
  expect(await cluster.until(writer.sendShards(written))).toEqual(["BAD_REQUEST", "done", "done"]);
});

test("a writer's shard does not move to a holder that has other bytes under its name", async () => {
  const { writer, written } = await checkedStripe();
  // A forged checksum is imitated: the new holder's bytes differ, and the replicas' own check of the checksum passes.
  const { fetch } = Holders.prototype;
  const forged = spyOn(Holders.prototype, "fetch").mockImplementation(async function (node, ...rest) {
    const bytes = await fetch.call(this, node, ...rest);
    return written.stripe.holders.includes(node) ? bytes : bytes?.map((byte) => byte ^ 1);
  });
  try {
    await cluster.until(
      client.leave({ node: written.stripe.holders[0], step: LeaveStep.DRAIN, dryRun: false, acceptLoss: false }),
    );
    const staying = [1, 2, 3, 4].filter((node) => node !== written.stripe.holders[0]);
    const isRecoded = () => staying.every((node) => stripeAt(node, writer)?.digest === sha256(writer.bytes));
    expect(cluster.runtime.advanceUntil(isRecoded, 60_000)).toBe(true);
  } finally {
    forged.mockRestore();
  }
});

test("a stripe that is taken over stays unchecked", async () => {
  await start();
  const writer = liar();
  const written = withWrongParity(writer.encode());
  await cluster.until(writer.write(written, [1, 2]));
  const wanted = { chunk: writer.chunk, owner: "/liar", checksum: written.stripe.checksum };
  expect(await cluster.until(cluster.member(3).node.stripes.steps.takeOver(wanted))).toBe("taken");
  expect(stripeAt(3, writer).unchecked).toBe(true);
});

test("a copy that arrives after the check does not leave two sets of shards, even if the option is off by then", async () => {
  await start();
  const writer = liar();
  await cluster.until(writer.write(writer.encode(), [1, 2]));
  cluster.runtime.advance(12_000);
  expect([1, 2].map((node) => stripeAt(node, writer).chunkDigest)).toEqual(Array(2).fill(sha256(writer.bytes)));
  await cluster.until(client.setStorage({ ...CODE, directShards: false }));
  await cluster.until(writer.sendCopy(3));
  expectRecoded(writer);
});

test.if(LONG)("no chunk turns into copies while a DataNode that is down is replaced", async () => {
  cluster = new MemoryCluster({ n: 3, w: 2, r: 2, nodes: 7, replaceAfterMs: 1_000 });
  await cluster.until(cluster.superNode.setStorage({ k: 4, m: 2, directShards: true }));
  cluster.runtime.advance(1_000);
  client = await cluster.client();
  await cluster.until(client.put("/f", Buffer.concat(Array(10).fill(BYTES))));
  // The partitions move before the shards are rebuilt, as they do when there is much data.
  const paused = cluster.members.map(({ node }) => spyOn(node.stripes.steps, "take").mockResolvedValue(undefined));
  cluster.crash(7);
  cluster.runtime.advance(15_000);
  for (const spy of paused) spy.mockRestore();
  cluster.runtime.advance(30_000);
  expect(stored()).toEqual({ shards: 30 * 6 + cluster.disk(7).files.names().length, copies: 0 });
  expect((await cluster.until(client.status())).rebalance).toBeFalsy();
});
