/** Parity that is checked by fingerprints before the acknowledgement (P68), in a simulated cluster without random faults. */
import { afterEach, beforeAll, beforeEach, expect, type Mock, spyOn, test } from "bun:test";
import { ChunkChooser } from "../../../src/client/chunks/chunk-chooser.ts";
import { ChunkStores } from "../../../src/client/chunks/chunk-stores.ts";
import type { Client } from "../../../src/client/client.ts";
import * as access from "../../../src/core/access/table.ts";
import { checksumOf, sha256, warmUpChecksums } from "../../../src/core/base/checksum.ts";
import { sleep } from "../../../src/core/base/concurrency/sleep.ts";
import * as folds from "../../../src/core/erasure/parity-folds.ts";
import * as reedSolomon from "../../../src/core/erasure/reed-solomon.ts";
import { awaitsScrub, isShardName } from "../../../src/core/wire/stripe.ts";
import { LIARS_FILE, LyingWriter } from "../../../src/verify/sim/lying-writer.ts";
import { collect } from "../../client/fakes.ts";
import { MemoryCluster } from "../memory-cluster.ts";

const BYTES = Uint8Array.from({ length: 4096 }, (_, at) => (at * 7 + (at >> 8)) % 251);

let cluster: MemoryCluster;
let client: Client;
beforeAll(() => warmUpChecksums(8));
afterEach(() => expect(cluster.fatal).toEqual([]));

/** Every client counts as one with a writer's token, unless a test says otherwise. */
let distrust: Mock<typeof access.isTrustedWriter>;
beforeEach(() => {
  distrust = spyOn(access, "isTrustedWriter").mockReturnValue(false);
});
afterEach(() => distrust.mockRestore());

/** Only the test begins a scrub. */
async function start() {
  cluster = new MemoryCluster({ n: 3, w: 2, r: 2, nodes: 4 }, 1, "comparing");
  await cluster.until(cluster.superNode.setStorage({ k: 2, m: 2, dropCopiesAfterMs: 0, directShards: true }));
  cluster.runtime.advance(2_000);
  client = await cluster.client("writer");
}

const liar = () => new LyingWriter(cluster.rawClient("liar"), cluster.map);
const names = () => cluster.map.nodes.flatMap(({ number }) => cluster.disk(number).files.names());
const copies = () => names().filter((name) => !isShardName(name)).length;
const stripes = () => cluster.map.nodes.flatMap(({ number }) => cluster.disk(number).store.stripesAfter("", 99));
const stateOf = ({ stripe }) => (stripe.unchecked ? "unchecked" : awaitsScrub(stripe) ? "awaits the scrub" : "checked");
const states = () => stripes().map(stateOf);
const thrice = (value) => Array(3).fill(value);
const read = async () => (await cluster.until(client.read("/f"))).bytes;

async function put(writer = client) {
  await cluster.until(writer.put("/f", BYTES.slice()));
  cluster.runtime.advance(100);
}

/** Returns a function that counts the files that the DataNodes have read since this call. */
function countReads() {
  const spies = cluster.members.flatMap(({ files }) => [spyOn(files, "read"), spyOn(files, "readRange")]);
  return () => spies.flatMap(({ mock }) => mock.calls).length;
}

function scrub(members = cluster.members) {
  for (const { node } of members) node.repairs.scrub.force();
  const isDone = () => members.every(({ node }) => node.repairs.scrub.state.finishedAtMs > 0);
  expect(cluster.runtime.advanceUntil(isDone, 30_000)).toBe(true);
}

/** Flips a bit in the parity of the next stripes that are encoded. The check of fingerprints encodes shorter shards. */
function flipParity(count) {
  const { encodeParity } = reedSolomon;
  let left = count;
  return spyOn(reedSolomon, "encodeParity").mockImplementation((data, parity) => {
    encodeParity(data, parity);
    if (data[0].length > 16 && left-- > 0) parity[1][1_000] ^= 4;
  });
}

test("a direct put is checked before its acknowledgement, and no shard is read for that, then or later", async () => {
  await start();
  const reads = countReads();
  const opened = cluster.members.map(({ node }) => spyOn(node.stripes.shards, "open"));
  await put();
  expect([states(), copies()]).toEqual([thrice("awaits the scrub"), 0]);
  cluster.runtime.advance(20_000);
  expect([reads(), opened.flatMap(({ mock }) => mock.calls)]).toEqual([0, []]);
  expect((await cluster.until(client.status())).storage).toMatchObject({ uncheckedBytes: 0, settled: true });
  expect(await read()).toEqual(BYTES);
});

test("the short last chunk of a file or part is written as shards, too", async () => {
  await start();
  await cluster.until(client.put("/f", Buffer.concat([BYTES, BYTES.subarray(0, 2_000)])));
  expect([copies(), names().length]).toEqual([0, 2 * 4]);
});

test("a trusted writer whose encoder always gets a bit wrong notices that, and sends copies", async () => {
  distrust.mockRestore();
  await start();
  using _fault = flipParity(Infinity);
  await put();
  expect({ files: names().length, copies: copies() }).toEqual({ files: 3, copies: 3 });
  expect(await read()).toEqual(BYTES);
});

test("a limited writer whose own check misses a wrong bit is refused, and sends copies", async () => {
  await start();
  using _fault = flipParity(1);
  using _blind = spyOn(folds, "hasRightFolds").mockReturnValue(true);
  await put();
  expect([states(), copies()]).toEqual([[], 3]);
  expect(await read()).toEqual(BYTES);
});

test("a writer that saves space encodes the chunk again instead", async () => {
  await start();
  using _fault = flipParity(2);
  await put(client.savingSpace());
  expect([states(), copies()]).toEqual([thrice("awaits the scrub"), 0]);
  expect(await read()).toEqual(BYTES);
});

test("a writer that saves space encodes the chunk again if a bit flips after a shard was hashed", async () => {
  await start();
  const { put: send } = ChunkStores.prototype;
  let sent = 0;
  using _fault = spyOn(ChunkStores.prototype, "put").mockImplementation(function (node, name, owner, bytes, ...rest) {
    if (++sent === 4) bytes[5] ^= 1;
    return send.call(this, node, name, owner, bytes, ...rest);
  });
  await put(client.savingSpace());
  expect([states(), copies()]).toEqual([thrice("awaits the scrub"), 0]);
});

test("a put fails if a bit flips in the chunk after its checksum was computed", async () => {
  await start();
  const { choose } = ChunkChooser.prototype;
  using _fault = spyOn(ChunkChooser.prototype, "choose").mockImplementation(async function (index, bytes) {
    const choice = await choose.call(this, index, bytes);
    bytes[10] ^= 1;
    return choice;
  });
  const outcome = await cluster.until(
    client.put("/f", BYTES.slice()).then(
      () => "done",
      ({ code }) => code,
    ),
  );
  expect([outcome, names()]).toEqual(["QUORUM_UNAVAILABLE", []]);
});

test.each(["wrong-parity", "claims-checked", "short-shard", "withheld-shard"])(
  "no replica records a stripe with the lie %s",
  async (lie) => {
    await start();
    await cluster.until(liar().tell(lie));
    expect(names().length).toBeGreaterThan(2);
    expect(stripes()).toEqual([]);
  },
);

test("a replica drops the marks that a writer has put on its stripe", async () => {
  distrust.mockReturnValue(true);
  await start();
  const writer = liar();
  const written = writer.encode();
  const marks = { chunkDigest: written.stripe.digest, trusted: true };
  await cluster.until(writer.write({ ...written, stripe: { ...written.stripe, ...marks } }));
  expect(states()).toEqual(thrice("awaits the scrub"));
  expect(stripes().map(({ stripe }) => stripe.chunkDigest ?? "")).toEqual(thrice(""));
});

test("a holder that has restarted since it got its shard reads it for the fingerprint", async () => {
  await start();
  const writer = liar();
  const written = writer.encode();
  const [early, late] = writer.replicas.filter((node) => node !== 3);
  await cluster.until(writer.write(written, [early]));
  cluster.crash(3);
  cluster.restart(3);
  cluster.runtime.advance(2_000);
  const reads = countReads();
  expect(await cluster.until(writer.record(late, written))).toBe("done");
  expect([states(), reads()]).toEqual([Array(2).fill("awaits the scrub"), 1]);
});

test("holders that have used another key than a restarted DataNode read their shards, but only for a while", async () => {
  await start();
  await put();
  cluster.crash(1);
  cluster.restart(1);
  cluster.runtime.advance(3_000);
  const reads = countReads();
  await cluster.until(client.put("/g", BYTES));
  cluster.runtime.advance(11_000);
  const readsAfterRestart = reads();
  await cluster.until(client.put("/h", BYTES));
  cluster.runtime.advance(100);
  expect([copies(), new Set(states())]).toEqual([0, new Set(["awaits the scrub"])]);
  expect(readsAfterRestart).toBeGreaterThan(0);
  expect(reads()).toBe(readsAfterRestart);
});

test("a range is read from one shard before the first scrub", async () => {
  await start();
  await put();
  const opened = cluster.members.map(({ node }) => spyOn(node.stripes.shards, "open"));
  const bytes = await cluster.until(client.get("/f", { range: { start: 10, end: 19 } }).then(({ body }) => collect(body)));
  expect(bytes).toEqual(BYTES.subarray(10, 20));
  expect(opened.flatMap(({ mock }) => mock.calls).length).toBe(1);
});

test("in the first scrub, one replica compares the stripe with the chunk's checksum, and the others take its result", async () => {
  await start();
  await put();
  const opened = cluster.members.map(({ node }) => spyOn(node.stripes.shards, "open"));
  scrub();
  expect(states()).toContain("checked");
  const scrubbedBytes = () => cluster.members.map(({ node }) => node.repairs.scrub.state.bytes);
  const first = scrubbedBytes();
  scrub();
  expect(scrubbedBytes()).toEqual(first); // the check does not slow the pass down to the rate for the node's own bytes
  expect(stripes().map(({ stripe }) => stripe.chunkDigest)).toEqual(thrice(sha256(BYTES)));
  expect(opened.flatMap(({ mock }) => mock.calls).length).toBe(2);
});

test("the first scrub of a trusted writer's stripe reads each shard once, like a later one", async () => {
  distrust.mockRestore();
  await start();
  await put();
  expect(states()).toEqual(thrice("checked"));
  const reads = countReads();
  const opened = cluster.members.map(({ node }) => spyOn(node.stripes.shards, "open"));
  scrub();
  expect([reads(), opened.flatMap(({ mock }) => mock.calls)]).toEqual([4, []]);
});

test("gateways, administrators and the callers of an open cluster are trusted writers, and other tokens are not", async () => {
  distrust.mockRestore();
  await start();
  const isTrusted = (role, owner = "") =>
    access.isTrustedWriter({
      address: "",
      node: 0,
      grant: role && { name: "a", role, prefixes: ["/"] },
      proved: { keyId: "k", owner },
    });
  expect([isTrusted(undefined), isTrusted("admin"), isTrusted("writer", "an-s3-key")]).toEqual(thrice(true));
  expect([isTrusted("writer"), isTrusted("editor")]).toEqual([false, false]);
});

test("a replica checks a stripe itself if it has doubts, although the others trust the writer", async () => {
  distrust.mockRestore();
  await start();
  await put();
  const [{ chunk }] = stripes();
  const last = cluster.member(new LyingWriter(cluster.rawClient("liar"), cluster.map, chunk).replicas[2]);
  const recorded = last.store.stripeOf(chunk);
  await cluster.until(
    last.store.commit({
      accepts: [],
      trims: [],
      chunks: [],
      droppedChunks: [],
      stripes: [{ ...recorded, stripe: { ...recorded.stripe, trusted: false } }],
    }),
  );
  scrub([last]);
  expect(last.store.stripeOf(chunk).stripe.chunkDigest).toBe(sha256(BYTES));
});

test("a check that the scrub could not finish counts as unchecked, and ends when the DataNode is back", async () => {
  await start();
  const writer = liar();
  const written = writer.encode();
  await cluster.until(writer.write(written));
  const [first, second, third] = writer.replicas;
  cluster.crash(third);
  scrub([cluster.member(second)]);
  expect(states().sort()).toEqual(["awaits the scrub", "awaits the scrub", "unchecked"]);
  cluster.restart(third);
  cluster.runtime.advance(30_000);
  const digests = [first, second].map((node) => cluster.disk(node).store.stripeOf(writer.chunk).stripe.chunkDigest || "");
  expect(digests).toEqual(["", sha256(writer.bytes)]);
});

test("a replica that takes over a stripe that awaits the scrub reads no shard", async () => {
  await start();
  const writer = liar();
  const written = writer.encode();
  await cluster.until(writer.write(written, writer.replicas.slice(1)));
  const wanted = { chunk: writer.chunk, owner: LIARS_FILE, checksum: written.stripe.checksum };
  const opened = cluster.members.map(({ node }) => spyOn(node.stripes.shards, "open"));
  expect(await cluster.until(cluster.member(writer.replicas[0]).node.stripes.steps.takeOver(wanted))).toBe("taken");
  cluster.runtime.advance(15_000);
  expect([states(), opened.flatMap(({ mock }) => mock.calls)]).toEqual([thrice("awaits the scrub"), []]);
});

/** A stripe with right parity whose data shards are not the chunk that it names. Only a malicious writer makes one. */
async function stripeOfOtherBytes() {
  await start();
  const writer = liar();
  const written = writer.encode();
  const checksum = checksumOf(BYTES);
  await cluster.until(writer.write({ ...written, stripe: { ...written.stripe, checksum } }));
  expect(states()).toEqual(thrice("awaits the scrub"));
  return {
    first: cluster.member(writer.replicas[0]),
    last: cluster.member(writer.replicas[2]),
    row: { chunk: writer.chunk, owner: LIARS_FILE, checksum, sizeBytes: 4096 },
  };
}

test("the first scrub reports shards that give other bytes than their chunk's checksum, and all replicas stop serving them", async () => {
  const { first } = await stripeOfOtherBytes();
  scrub([first]);
  cluster.runtime.advance(100);
  expect(first.node.repairs.scrub.found).toBe(1);
  expect(stripes().map(({ stripe }) => [stripe.unchecked, Boolean(stripe.parityChecked)])).toEqual(thrice([true, false]));
});

test("a replica that has missed the news of a wrong stripe gets it from another, and passes its own result to none", async () => {
  const { first, last } = await stripeOfOtherBytes();
  spyOn(last.node.stripes.writers, "checkAgain").mockImplementationOnce(async () => {});
  scrub([first]);
  cluster.runtime.advance(20_000);
  expect(stripes().map(({ stripe }) => [stripe.unchecked, Boolean(stripe.parityChecked)])).toEqual(thrice([true, false]));
});

test("the scrub does not wait for a frozen DataNode once for each new stripe", async () => {
  await start();
  await cluster.until(client.put("/f", Buffer.concat(Array(30).fill(BYTES))));
  cluster.member(4).proc.freeze();
  cluster.runtime.advance(20_000);
  const beganMs = cluster.runtime.clock.monotonicMs();
  scrub([cluster.member(1)]);
  expect(cluster.runtime.clock.monotonicMs() - beganMs).toBeLessThan(10_000);
});

test("shards that await the scrub count as intact only if they give their chunk", async () => {
  const { first, row } = await stripeOfOtherBytes();
  expect(await cluster.until(first.node.stripes.steps.hasIntactShards(row))).toBe(false);
});

/** Delays the next writes of files on dn-3. `delayMsOf` gets the number of the write. */
function delayWrites(delayMsOf) {
  const { files } = cluster.member(3);
  const write = files.write.bind(files);
  let count = 0;
  return spyOn(files, "write").mockImplementation(async (...request) => {
    await sleep(cluster.runtime.timers, delayMsOf(count++));
    return await write(...request);
  });
}

async function timedPut(path, bytes = BYTES) {
  const beganMs = cluster.runtime.clock.monotonicMs();
  await cluster.until(client.put(path, bytes));
  return cluster.runtime.clock.monotonicMs() - beganMs;
}

test("a holder that is seconds behind gets its shards, as long as it keeps storing some", async () => {
  await start();
  const { clock } = cluster.runtime;
  const beganMs = clock.monotonicMs();
  using _queue = delayWrites((number) => beganMs + 1_200 * (number + 1) - clock.monotonicMs());
  await cluster.until(client.put("/f", Buffer.concat(Array(8).fill(BYTES))));
  expect([copies(), names().length]).toEqual([0, 8 * 4]);
});

test("one stuck shard does not hold its put for long, although its holder stores later ones", async () => {
  await start();
  using _stuck = delayWrites((number) => (number === 0 ? 3_600_000 : 0));
  let isDone = false;
  void client.put("/f", BYTES).then(() => (isDone = true));
  for (let second = 0; second < 4; second += 1) {
    cluster.runtime.advance(1_000);
    await timedPut(`/g${second}`);
  }
  expect(isDone).toBe(true);
});

test("a scan for unneeded shards spares those of a writer at first, and deletes them if no stripe follows", async () => {
  await start();
  const writer = liar();
  await cluster.until(writer.sendShards(writer.encode()));
  for (const { node } of cluster.members) node.stripes.peerIsBack();
  cluster.runtime.advance(15_000);
  expect(names().length).toBe(4);
  expect(cluster.runtime.advanceUntil(() => names().length === 0, 30_000)).toBe(true);
});

test("a holder whose disk is frozen delays one put by less than three seconds, and no later one, until it works again", async () => {
  await start();
  const frozen = delayWrites(() => 3_600_000);
  expect(await timedPut("/f", Buffer.concat(Array(4).fill(BYTES)))).toBeWithin(2_000, 3_000);
  const putFor = async (seconds, name) => {
    for (let second = 0; second < seconds; second += 2) {
      expect(await timedPut(`/${name}${second}`)).toBeLessThan(200);
      cluster.runtime.advance(2_000);
    }
  };
  await putFor(24, "g");
  frozen.mockRestore();
  await putFor(24, "h");
  expect(states()).toContain("awaits the scrub");
});

test("a read that has waited for a shard does not make the next put send copies", async () => {
  await start();
  await put();
  for (const { node } of cluster.members.filter(({ number }) => number === stripes()[0].stripe.holders[0]))
    spyOn(node.stripes.shards, "open").mockImplementation(() => new Promise(() => {}));
  expect(await read()).toEqual(BYTES);
  await cluster.until(client.put("/g", BYTES));
  expect(copies()).toBe(0);
});
