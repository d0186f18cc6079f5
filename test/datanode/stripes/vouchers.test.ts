/** Vouchers (P79), and what a put costs with them, in a simulated cluster without random faults. */
import { afterEach, beforeAll, expect, spyOn, test } from "bun:test";
import * as access from "../../../src/core/access/table.ts";
import { warmUpChecksums } from "../../../src/core/base/checksum.ts";
import { sleep } from "../../../src/core/base/concurrency/sleep.ts";
import { StripeRecords } from "../../../src/datanode/chunks/stripe-records.ts";
import { Dispatcher } from "../../../src/datanode/dispatcher.ts";
import { ShardStore } from "../../../src/datanode/stripes/shard-store.ts";
import { RELEASES_MAX } from "../../../src/datanode/stripes/vouchers.ts";
import { LyingWriter, withWrongParity } from "../../../src/verify/sim/lying-writer.ts";
import { MemoryCluster } from "../memory-cluster.ts";

let cluster: MemoryCluster;
beforeAll(() => warmUpChecksums(8));
afterEach(() => expect(cluster.fatal).toEqual([]));

async function start(shape = { n: 4, w: 3, r: 2 }, k = 2, m = 2) {
  cluster = new MemoryCluster({ ...shape, nodes: k + m, partitions: 1 }, 1, "comparing");
  await cluster.until(cluster.superNode.setStorage({ k, m, directShards: true, acceptRisk: true }));
  cluster.runtime.advance(2_000);
}

const liar = () => new LyingWriter(cluster.rawClient("liar"), cluster.map);
const files = () => cluster.members.flatMap(({ files }) => files.names());
const distrust = () => spyOn(access, "isTrustedWriter").mockReturnValue(false);

/** Counts the requests, files and flushed commits of all DataNodes for one put. Following the change logs is left out. */
async function costOfPut(client, path, chunks) {
  using requests = spyOn(Dispatcher.prototype, "request");
  const writes = cluster.members.map(({ files }) => spyOn(files, "write"));
  const commits = cluster.members.map(({ store }) => spyOn(store, "commit"));
  const bytes = Uint8Array.from({ length: chunks * 4096 }, (_, at) => (at * 7 + (at >> 8)) % 251);
  await cluster.until(client.put(path, bytes));
  cluster.runtime.advance(10);
  const kinds = requests.mock.calls.map(([request]) => access.fieldOf(request)).filter((kind) => !/changes|sequence/.test(kind));
  const isOfPut = ([{ accepts, stripes = [], shards = [], skipsFlush }]) =>
    accepts.length + stripes.length + shards.length > 0 && !skipsFlush;
  const cost = {
    records: kinds.filter((kind) => kind === "record").length,
    vouches: kinds.filter((kind) => /vouch|parityKey/.test(kind)).length,
    others: kinds.filter((kind) => !/record|vouch|parityKey/.test(kind)).length,
    files: writes.flatMap(({ mock }) => mock.calls).length,
    flushes: commits.flatMap(({ mock }) => mock.calls).filter(isOfPut).length,
  };
  for (const spy of [...writes, ...commits]) spy.mockRestore();
  return cost;
}

test.each([
  [2, 2, { n: 4, w: 3, r: 2 }, true],
  [2, 2, { n: 4, w: 3, r: 2 }, false],
  [12, 4, { n: 9, w: 5, r: 5 }, true],
  [12, 4, { n: 9, w: 5, r: 5 }, false],
])("a put with %d+%d costs each disk a few requests and flushes (%j, trusted: %p)", async (k, m, shape, isTrusted) => {
  using _trust = spyOn(access, "isTrustedWriter").mockReturnValue(isTrusted);
  await start(shape, k, m);
  const client = await cluster.client();
  await costOfPut(client, "/learns-the-keys", 1);
  const [one, four] = [await costOfPut(client, "/one", 1), await costOfPut(client, "/four", 4)];
  expect(one).toMatchObject({ vouches: 0, records: shape.n, files: k + m });
  expect(four).toMatchObject({ vouches: 0, records: 4 * shape.n, files: 4 * (k + m) });
  // The chunks of a put share its read, its change, and the three rounds in which the replicas promise, confirm and accept.
  for (const { others } of [one, four]) expect(others).toBeWithin(shape.w, shape.r + 1 + 3 * (shape.n - 1) + 1);
  expect(one.flushes).toBeWithin(2 * shape.w, k + m + 2 * shape.n + 1);
  // Without shared commits, each shard, each record and each replica's head would take one.
  expect(four.flushes).toBeLessThan(four.files + four.records + shape.n);
});

/** A writer that has stored its shards, of which the first has been collected since. */
async function withCollectedShard() {
  const writer = liar();
  const written = writer.encode();
  const before = files().length;
  await cluster.until(writer.sendShards(written));
  cluster.member(written.stripe.holders[0]).node.stripes.recheck({ chunks: [], shards: [...writer.vouchers.keys()] });
  expect(cluster.runtime.advanceUntil(() => files().length === before + 3, 5_000)).toBe(true);
  return { writer, written };
}

/** Makes all replicas learn the keys of all holders. */
async function writeStripe() {
  const writer = liar();
  await cluster.until(writer.write(writer.encode()));
}

test("the voucher of a shard that the replica has released is not taken", async () => {
  using _limited = distrust();
  await start();
  await writeStripe();
  const { writer, written } = await withCollectedShard();
  expect(await cluster.until(writer.record(1, written))).toBe("CHUNKS_MISSING");
});

test.each([
  [
    "restarted",
    async () => {
      cluster.crash(2);
      cluster.restart(2);
      cluster.runtime.advance(2_000);
    },
  ],
  [
    "released too many other chunks",
    async () => {
      for (let index = 0; index < RELEASES_MAX; index += 1) {
        const shards = [`${"1".repeat(16)}-${index}-${"2".repeat(32)}-${"3".repeat(16)}`];
        const needs = { holder: 1, shards, configurations: [cluster.map.partitions[0].number] };
        cluster.member(2).node.request({ id: index, configuration: 0, needs }, () => {}, { address: "", node: 1 });
      }
      await cluster.until(sleep(cluster.runtime.timers, 100));
    },
  ],
])("nor is it taken after the replica has %s", async (_, forget) => {
  using _limited = distrust();
  await start();
  await writeStripe();
  const { writer, written } = await withCollectedShard();
  await forget();
  using asked = spyOn(ShardStore.prototype, "vouchParity");
  expect(await cluster.until(writer.record(2, written))).toBe("CHUNKS_MISSING");
  expect(asked.mock.calls.length).toBeGreaterThan(0);
});

test("nor is it taken under a new map, because the replica was not asked if it was none under the old one", async () => {
  await start();
  await writeStripe();
  const others = spyOn(StripeRecords.prototype, "needed").mockResolvedValue({ unneeded: [0], unsure: false });
  const { writer, written } = await withCollectedShard().finally(() => others.mockRestore());
  await cluster.until(cluster.superNode.setStorage({ k: 2, m: 2, directShards: true, dropCopiesAfterMs: 1, acceptRisk: true }));
  cluster.runtime.advance(2_000);
  expect(await cluster.until(writer.record(2, written))).toBe("CHUNKS_MISSING");
});

test("a writer cannot pass wrong parity with the voucher of another shard, or with a changed one", async () => {
  using _limited = distrust();
  await start();
  const writer = liar();
  const honest = writer.encode();
  const wrong = withWrongParity(honest);
  await cluster.until(writer.sendShards(honest));
  const right = [...writer.vouchers].find(([shard]) => shard.endsWith(honest.stripe.checksums[3].slice(-16)))[1];
  await cluster.until(writer.sendShards(wrong));
  const [shard, own] = [...writer.vouchers].find(([shard]) => shard.endsWith(wrong.stripe.checksums[3].slice(-16)));
  for (const voucher of [own, right, `${own.slice(0, 40)}${right.slice(40)}`, "?", ""]) {
    writer.vouchers.set(shard, voucher);
    expect(await cluster.until(writer.record(1, wrong))).toBe("CHUNKS_MISSING");
  }
  expect(await cluster.until(writer.record(1, honest))).toBe("done");
});

test("a writer that does not say that it has checked its parity has it checked, although it could be trusted", async () => {
  await start();
  const writer = liar();
  await cluster.until(writer.write(withWrongParity(writer.encode())));
  expect(cluster.members.flatMap(({ store }) => store.stripesAfter("", 9))).toEqual([]);
});
