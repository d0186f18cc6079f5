/** A DataNode that starts without its chunk files fetches them again. */
import { beforeAll, expect, spyOn, test } from "bun:test";
import { warmUpChecksums } from "../../../src/core/base/checksum.ts";
import { LyingWriter } from "../../../src/verify/sim/lying-writer.ts";
import { someBytes } from "../../client/fakes.ts";
import { MemoryCluster } from "../memory-cluster.ts";

beforeAll(() => warmUpChecksums(8));

test.each(["copies", "shards"])("a start begins a scrub only if files of %s are gone", async (kind) => {
  const cluster = new MemoryCluster();
  const client = await cluster.client();
  await cluster.until(client.put("/f", someBytes(5 * 4096, 1)));
  if (kind === "shards") await cluster.until(client.setStorage({ k: 2, m: 1, dropCopiesAfterMs: 0, acceptRisk: true }));
  const settle = () => cluster.runtime.advance(kind === "shards" ? 20_000 : 1_500);
  settle();
  const { files } = cluster.disk(1);
  const names = files.names().toSorted();
  for (const name of names) await files.remove(name);
  for (const { node } of cluster.members) node.sampleChunkFiles();
  settle();
  expect(cluster.members.map(({ node }) => node.repairs.scrub.state.forced)).toEqual([true, false, false]);
  expect([names.length, files.names().toSorted(), cluster.fatal]).toEqual([5, names, []]);
  expect((await cluster.until(client.status())).alarms).toEqual([]);
});

/** Restarts DataNode 1, which has crashed between deleting the file and the row of a shard. The others in `down` stay down. */
async function afterInterruptedDeletion(down: readonly number[]) {
  const cluster = new MemoryCluster();
  await cluster.until(cluster.superNode.setStorage({ k: 2, m: 1, directShards: true, acceptRisk: true }));
  cluster.runtime.advance(2_000);
  const writer = new LyingWriter(cluster.rawClient("writer"), cluster.map);
  await cluster.until(writer.sendShards(writer.encode()));
  const { files, store } = cluster.disk(1);
  const shards = files.names();
  const remove = files.remove.bind(files);
  const interrupted = spyOn(files, "remove").mockImplementation((name) => remove(name).then(() => new Promise(() => {})));
  cluster.member(1).node.stripes.recheck({ chunks: [], shards });
  cluster.runtime.advance(2_000);
  for (const node of [1, ...down]) cluster.crash(node);
  interrupted.mockRestore();
  expect([files.names(), store.shardUsage().shards]).toEqual([[], 1]);
  cluster.restart(1);
  return { cluster, node: cluster.member(1).node, shards };
}

test.each([[[]], [[2, 3]]])("a crash during the deletion of a shard is no loss, with DataNodes %j down", async (down) => {
  const { cluster, node } = await afterInterruptedDeletion(down);
  node.sampleChunkFiles();
  cluster.runtime.advance(10_000);
  expect([node.repairs.scrub.state.forced, node.repairs.scrub.found, cluster.fatal]).toEqual([false, 0, []]);
});

test.each([
  [[3], 0],
  [[2, 3], 1],
])("with DataNodes %j down, a scrub reports %d half-deleted shards", async (down, found) => {
  const { cluster, node } = await afterInterruptedDeletion(down);
  node.repairs.scrub.force();
  cluster.runtime.advance(10_000);
  expect([node.repairs.scrub.state.finishedAtMs > 0, node.repairs.scrub.found]).toEqual([true, found]);
});

test("a half-deleted shard that is encoded again raises no alarm", async () => {
  const { cluster, node, shards } = await afterInterruptedDeletion([3]);
  const missing = (encoding) => cluster.until(node.stripes.shards.vouch({ shards, verify: false, encoding }));
  expect([await missing(true), node.stripes.shards.untried]).toEqual([[0], 0]);
  expect([await missing(false), node.stripes.shards.untried]).toEqual([[0], 1]);
});
