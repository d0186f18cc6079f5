/** Prepared puts under an erasure code, in a simulated cluster without random faults. */
import { afterEach, beforeAll, expect, test } from "bun:test";
import { warmUpChecksums } from "../../../src/core/base/checksum.ts";
import { isShardName } from "../../../src/core/wire/stripe.ts";
import { MemoryCluster } from "../memory-cluster.ts";

const BYTES = Uint8Array.from({ length: 3 * 4096 }, (_, at) => (at * 7 + (at >> 8)) % 251);

let cluster: MemoryCluster;
beforeAll(() => warmUpChecksums(8));
afterEach(() => expect(cluster.fatal).toEqual([]));

const names = () => cluster.map.nodes.flatMap(({ number }) => cluster.disk(number).files.names());

async function prepare() {
  cluster = new MemoryCluster({ n: 3, w: 2, r: 2, nodes: 4 });
  await cluster.until(cluster.superNode.setStorage({ k: 2, m: 2, dropCopiesAfterMs: 0, directShards: true }));
  cluster.runtime.advance(1_000);
  const client = (await cluster.client()).savingSpace();
  const opened = await cluster.until(client.preparedPuts.open("/f", "key"));
  const prepared = { ...opened, ...(await cluster.until(client.preparedPuts.store(opened, BYTES, BYTES.length))) };
  expect(names().map(isShardName)).toEqual(Array(12).fill(true));
  return { client, prepared, countMissing: () => cluster.until(client.preparedPuts.countMissing(prepared)) };
}

async function deleteFiles(node: number): Promise<void> {
  const { files } = cluster.disk(node);
  await cluster.until(Promise.all(files.names().map((name) => files.remove(name))));
}

test("the parity of prepared shards is checked, and they become the version, which a late release does not harm", async () => {
  const { client, prepared, countMissing } = await prepare();
  const before = names();
  cluster.runtime.advance(15_000);
  expect((await cluster.until(client.status())).storage).toMatchObject({ uncheckedBytes: 0 });
  expect(await countMissing()).toBe(0);
  await cluster.until(client.put("/f", new Uint8Array(), { prepared }));
  await cluster.until(client.preparedPuts.release(prepared));
  cluster.runtime.advance(15_000);
  expect((await cluster.until(client.read("/f"))).bytes).toEqual(BYTES);
  expect(names()).toEqual(before);
});

test("a chunk is missing only if too few of its shards have a file", async () => {
  const { countMissing } = await prepare();
  await deleteFiles(1);
  expect(await countMissing()).toBe(0);
  for (const node of [1, 2, 3]) await deleteFiles(node);
  expect(await countMissing()).toBe(3);
});

test("the shards of a silent DataNode do not count as lost", async () => {
  const { countMissing } = await prepare();
  cluster.crash(1);
  expect(await countMissing()).toBe(0);
  for (const node of [2, 3]) await deleteFiles(node);
  expect(await countMissing().catch(({ code }) => code)).toStartWith("NODE_");
});

test("a release frees the shards, and a put then sends the content", async () => {
  const { client, prepared } = await prepare();
  await cluster.until(client.preparedPuts.release(prepared));
  cluster.runtime.advanceUntil(() => names().length === 0, 30_000);
  expect(names()).toEqual([]);
  await cluster.until(client.put("/f", BYTES, { prepared }));
  expect((await cluster.until(client.read("/f"))).bytes).toEqual(BYTES);
});
