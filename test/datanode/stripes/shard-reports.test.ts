/** What a purge and a scrub say about shards, in a simulated cluster without random faults. */
import { afterEach, beforeAll, expect, spyOn, test } from "bun:test";
import type { Client } from "../../../src/client/client.ts";
import { warmUpChecksums } from "../../../src/core/base/checksum.ts";
import { QdfsError } from "../../../src/core/base/errors.ts";
import { isShardName } from "../../../src/core/wire/stripe.ts";
import { stripeTiming } from "../../../src/datanode/stripes/stripe-timing.ts";
import { LyingWriter } from "../../../src/verify/sim/lying-writer.ts";
import { someBytes } from "../../client/fakes.ts";
import { MemoryCluster } from "../memory-cluster.ts";

const FILE_BYTES = 20 * 4096;
const NODES = [1, 2, 3, 4];
let cluster: MemoryCluster;
let client: Client;
beforeAll(() => warmUpChecksums(8));
afterEach(() => expect(cluster.fatal).toEqual([]));

async function start() {
  cluster = new MemoryCluster({ n: 3, w: 2, r: 2, nodes: 4 }, 1, "comparing");
  await cluster.until(cluster.superNode.setStorage({ k: 2, m: 2, directShards: true }));
  cluster.runtime.advance(2_000);
  client = await cluster.client();
  await cluster.until(client.put("/b/f", someBytes(FILE_BYTES, 1)));
  cluster.runtime.advance(2_000);
}

const shardsAt = (node: number) => cluster.disk(node).files.names().filter(isShardName);
const storedBytes = () =>
  NODES.map((node) => cluster.disk(node).files).reduce((sum, files) => sum + (files.bytesMax - files.freeBytes()), 0);
const refuseShards = (node: number) =>
  spyOn(cluster.member(node).node.stripes.shards, "put").mockRejectedValue(new QdfsError("STORAGE_FULL", "no room"));

async function purge() {
  await cluster.until(client.remove("/b/f"));
  return await cluster.until(client.purge("/", { trash: true }));
}

/** Waits as `qdfs scrub --until-done` does, and returns the reports. */
async function scrub() {
  let reports = await cluster.until(Promise.all(NODES.map((node) => client.scrub(node, { start: true }))));
  for (let polls = 0; reports.some(({ running, untried }) => running || untried > 0); polls += 1) {
    expect(polls).toBeLessThan(200);
    cluster.runtime.advance(300);
    reports = await cluster.until(Promise.all(NODES.map((node) => client.scrub(node))));
  }
  return reports;
}

test("a purge reports the shards that it has freed", async () => {
  await start();
  expect((await purge()).freedBytes).toBe(2 * FILE_BYTES);
  expect(NODES.flatMap(shardsAt)).toEqual([]);
});

test("a purge does not report shards that stay because a replica is down", async () => {
  await start();
  cluster.crash(4);
  cluster.runtime.advance(20_000);
  const beforeBytes = storedBytes();
  const { freedBytes } = await purge();
  expect(freedBytes).toBe(beforeBytes - storedBytes());
  expect(freedBytes).toBeLessThan(FILE_BYTES);
});

test("a scrub names the file of a damaged shard, and ends when the shard is rebuilt", async () => {
  await start();
  cluster.disk(2).files.flipBit(shardsAt(2)[0], 0);
  const reports = await scrub();
  expect(reports.flatMap(({ findings }) => findings)).toMatchObject([{ what: "shard", path: "/b/f", repaired: true }]);
  expect(reports.map(({ unrepaired }) => unrepaired)).toEqual([0, 0, 0, 0]);
});

test("a scrub reports a shard that was lost with its row until it is rebuilt", async () => {
  await start();
  const [shard] = shardsAt(2);
  await cluster.until(cluster.disk(2).files.remove(shard));
  cluster.disk(2).store.loseShard(shard);
  const refusal = refuseShards(2);
  const reports = (await scrub()).filter(({ unrepaired }) => unrepaired > 0);
  expect(reports.map(({ findings }) => findings)).toMatchObject(Array(3).fill([{ path: "/b/f", repaired: false }]));
  refusal.mockRestore();
  expect((await scrub()).map(({ unrepaired }) => unrepaired)).toEqual([0, 0, 0, 0]);
  expect(shardsAt(2)).toContain(shard);
});

test("a damaged shard of a file that is then purged does not count as repaired", async () => {
  await start();
  cluster.disk(2).files.flipBit(shardsAt(2)[0], 0);
  using _refusal = refuseShards(2);
  await scrub();
  await purge();
  cluster.runtime.advance(15_000);
  const report = await cluster.until(client.scrub(2));
  expect(report).toMatchObject({ found: 1, repaired: 0, unrepaired: 0, findings: [{ repaired: false, isObsolete: true }] });
});

test("the leftovers of a writer keep a change of the storage waiting only until their own grace period ends", async () => {
  await start();
  cluster.runtime.advance(15_000);
  const writer = new LyingWriter(cluster.rawClient("liar"), cluster.map);
  await cluster.until(writer.sendShards(writer.encode()));
  await cluster.until(client.setStorage({ k: 2, m: 2, dropCopiesAfterMs: 1_000 }));
  const isSettled = async () => (await cluster.until(client.status())).storage.settled;
  cluster.runtime.advance(stripeTiming().writerGraceMs - 2_000);
  expect(await isSettled()).toBe(false);
  cluster.runtime.advance(5_000);
  expect([await isSettled(), storedBytes()]).toEqual([true, 2 * FILE_BYTES]);
});

test("the total of a scrub includes what is stored after it has begun", async () => {
  await start();
  const { scrub: pass } = cluster.member(1).node.repairs;
  pass.force();
  const beforeBytes = pass.bytesTotal;
  await cluster.until(client.put("/b/g", someBytes(FILE_BYTES, 2)));
  expect(pass.bytesTotal - beforeBytes).toBeGreaterThanOrEqual(FILE_BYTES / 2);
});

test("the total of a scrub keeps what was deleted after it has begun, because it may have been read", async () => {
  await start();
  const { scrub: pass } = cluster.member(1).node.repairs;
  await cluster.until(client.remove("/b/f"));
  pass.force();
  cluster.runtime.advance(1);
  const beforeBytes = pass.bytesTotal;
  await cluster.until(client.purge("/", { trash: true }));
  expect(shardsAt(1)).toEqual([]);
  expect(pass.bytesTotal).toBeGreaterThanOrEqual(beforeBytes);
  pass.force();
  expect(pass.bytesTotal).toBeLessThan(beforeBytes - FILE_BYTES / 4);
});
