/** Narrow stripes and changes of the code (P78), in a simulated cluster without random faults. */
import { afterEach, beforeAll, expect, spyOn, test } from "bun:test";
import type { Client } from "../../../src/client/client.ts";
import { warmUpChecksums } from "../../../src/core/base/checksum.ts";
import { QdfsError } from "../../../src/core/base/errors.ts";
import { encodeStripe } from "../../../src/core/erasure/encode-stripe.ts";
import * as reedSolomon from "../../../src/core/erasure/reed-solomon.ts";
import { isShardName, shardName } from "../../../src/core/wire/stripe.ts";
import { LyingWriter } from "../../../src/verify/sim/lying-writer.ts";
import { MemoryCluster } from "../memory-cluster.ts";

const CHUNKS = 2;
const BYTES = Uint8Array.from({ length: CHUNKS * 4096 }, (_, at) => (at * 7 + (at >> 8)) % 251);
const FIVE = { n: 5, w: 3, r: 3, nodes: 6 };
const FOUR = { n: 4, w: 3, r: 2, nodes: 4 };

let cluster: MemoryCluster;
let client: Client;
beforeAll(() => warmUpChecksums(8));
afterEach(() => expect(cluster.fatal).toEqual([]));

const setCode = (k, m = 2) => cluster.until(cluster.superNode.setStorage({ k, m, directShards: true, acceptRisk: true }));

async function start(shape = FIVE, k = shape.nodes - 2) {
  cluster = new MemoryCluster({ ...shape, partitions: 8 });
  await setCode(k);
  cluster.runtime.advance(2_000);
  client = await cluster.client();
}

const disks = () => cluster.map.nodes.map(({ number }) => cluster.disk(number));
const names = () => disks().flatMap(({ files }) => files.names());
const stripes = () => disks().flatMap(({ store }) => store.stripesAfter("", 99));
const copies = () => names().filter((name) => !isShardName(name)).length;
const codes = () => [...new Set(stripes().map(({ stripe }) => `${stripe.k}+${stripe.m}`))];
const read = async () => (await cluster.until(client.read("/f"))).bytes;

async function putWithout(...down) {
  for (const node of down) cluster.crash(node);
  cluster.runtime.advance(10_000);
  await cluster.until(client.put("/f", BYTES));
  cluster.runtime.advance(100);
}

/** Waits until only the shards of this code are left, and expects that no copy is made on the way. */
function expectBecomes(k, m = 2) {
  let copiesMax = 0;
  const isDone = () => {
    copiesMax = Math.max(copiesMax, copies());
    return codes().join() === `${k}+${m}` && names().length === CHUNKS * (k + m);
  };
  cluster.runtime.advanceUntil(isDone, 90_000);
  expect({ codes: codes(), files: names().length, copiesMax }).toEqual({
    codes: [`${k}+${m}`],
    files: CHUNKS * (k + m),
    copiesMax: 0,
  });
}

test.each([
  [6, FIVE],
  [4, FOUR],
])("without one of %d disks, a put keeps its parity, and gets the whole code when the disk is back", async (nodes, shape) => {
  await start(shape);
  await putWithout(1);
  expect({ codes: codes(), files: names().length }).toEqual({ codes: [`${nodes - 3}+2`], files: CHUNKS * (nodes - 1) });
  cluster.runtime.advance(10_000);
  expect((await cluster.until(client.status())).storage).toMatchObject({ restoringBytes: 0, settled: false });
  expect(codes()).toEqual([`${nodes - 3}+2`]);
  cluster.restart(1);
  expectBecomes(nodes - 2);
  for (const node of [2, 3]) cluster.crash(node);
  expect(await read()).toEqual(BYTES);
});

test("a narrow stripe is read without two more of its shards", async () => {
  await start();
  await putWithout(1);
  for (const { chunk, stripe } of stripes())
    for (const place of [0, 1]) await cluster.disk(stripe.holders[place]).files.remove(shardName(chunk, stripe, place));
  expect(await read()).toEqual(BYTES);
});

test("a holder that dies unnoticed is left out of the put that meets it", async () => {
  await start();
  cluster.crash(6);
  await cluster.until(client.put("/f", BYTES));
  expect({ codes: codes(), copies: copies() }).toEqual({ codes: ["3+2"], copies: 0 });
  expect(await read()).toEqual(BYTES);
});

test("holders without room do not make a put try one narrower stripe after the other", async () => {
  await start();
  const writes = cluster.members.map(({ node }) =>
    spyOn(node.stripes.shards, "put").mockRejectedValue(new QdfsError("STORAGE_FULL", "no room")),
  );
  await cluster.until(client.put("/f", BYTES.subarray(0, 4096)));
  expect(writes.flatMap(({ mock }) => mock.calls).length).toBe(6);
});

test("a narrow stripe that loses a shard while the disk is still missing gets its parity back", async () => {
  await start();
  await putWithout(1);
  const [{ chunk, stripe }] = stripes();
  await cluster.disk(stripe.holders[0]).files.remove(shardName(chunk, stripe, 0));
  for (const node of [2, 3, 4, 5, 6]) cluster.member(node).node.stripes.audit.force();
  const isReplaced = () => stripes().every((row) => row.chunk !== chunk || row.stripe.digest !== stripe.digest);
  expect(cluster.runtime.advanceUntil(isReplaced, 60_000)).toBe(true);
  expect({ codes: codes(), copies: copies(), hasGap: stripes().some((row) => row.stripe.holders.includes(0)) }).toEqual({
    codes: ["3+2"],
    copies: 0,
    hasGap: false,
  });
});

test("a stripe is not replaced while a holder of the new one refuses its shard", async () => {
  await start();
  await putWithout(1);
  cluster.restart(1);
  const refusing = spyOn(cluster.member(1).node.stripes.shards, "put").mockRejectedValue(new QdfsError("OVERLOADED", "busy"));
  cluster.runtime.advance(15_000);
  expect({ wasAsked: refusing.mock.calls.length > 0, codes: codes() }).toEqual({ wasAsked: true, codes: ["3+2"] });
  refusing.mockRestore();
  expectBecomes(4);
});

test("a stripe is not replaced while the encoder is faulty", async () => {
  await start();
  await putWithout(1);
  const { encodeParity } = reedSolomon;
  using faulty = spyOn(reedSolomon, "encodeParity").mockImplementation((data, parity) => {
    encodeParity(data, parity);
    parity[1][100] ^= 4;
  });
  cluster.restart(1);
  cluster.runtime.advance(15_000);
  expect({ hasEncoded: faulty.mock.calls.length > 0, codes: codes() }).toEqual({ hasEncoded: true, codes: ["3+2"] });
  faulty.mockRestore();
  expectBecomes(4);
});

test("a holder whose disk was frozen gets shards again soon after it works, and no put waits for it meanwhile", async () => {
  await start();
  const frozen = spyOn(cluster.member(6).files, "write").mockImplementation(() => new Promise(() => {}));
  await cluster.until(client.put("/f", BYTES));
  const putFor = async (seconds, name) => {
    for (let second = 0; second < seconds; second += 4) {
      const beganMs = cluster.runtime.clock.monotonicMs();
      await cluster.until(client.put(`/${name}${second}`, BYTES.subarray(0, 4096)));
      expect(cluster.runtime.clock.monotonicMs() - beganMs).toBeLessThan(200);
      cluster.runtime.advance(4_000);
    }
  };
  await putFor(24, "g");
  frozen.mockRestore();
  await putFor(24, "h");
  expect(stripes().some(({ stripe }) => stripe.parityChecked && stripe.k === 4)).toBe(true);
});

test("another code is reached without copies", async () => {
  await start();
  await cluster.until(client.put("/f", BYTES));
  await setCode(3, 3);
  expectBecomes(3, 3);
  expect(await read()).toEqual(BYTES);
});

test("a writer's stripe with less parity than the map's is refused", async () => {
  await start();
  const writer = new LyingWriter(cluster.rawClient("liar"), cluster.map);
  const { ticket, stripe: full } = writer.encode();
  const { stripe, shards } = encodeStripe(writer.bytes, { k: 4, m: 1 }, { digest: full.digest });
  await cluster.until(writer.write({ ticket, shards, stripe: { ...stripe, holders: full.holders.slice(1) } }));
  expect({ shards: names().length, stripes: stripes() }).toEqual({ shards: 5, stripes: [] });
});
