/** A DataNode that starts without its chunk files fetches them again. */
import { beforeAll, expect, test } from "bun:test";
import { warmUpChecksums } from "../../../src/core/base/checksum.ts";
import { someBytes } from "../../client/fakes.ts";
import { LONG } from "../../support/long.ts";
import { MemoryCluster } from "../memory-cluster.ts";

beforeAll(() => warmUpChecksums(8));

test.each(LONG ? ["copies", "shards"] : ["copies"])("a start begins a scrub only if files of %s are gone", async (kind) => {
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
