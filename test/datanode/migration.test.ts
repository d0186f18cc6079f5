/** Partitions change hands, although requests are lost and the data is not as the scan has found it. */
import { afterEach, beforeAll, expect, mock, spyOn, test } from "bun:test";
import { warmUpChecksums } from "../../src/core/base/checksum.ts";
import { chunkPartitionOf, configurationOf, partitionOf, replicasOf } from "../../src/core/cluster/map/map.ts";
import { partitionsOf } from "../../src/core/cluster/membership/leave.ts";
import { LEFT_PARTITION_MS } from "../../src/core/limits.ts";
import { LeaveStep } from "../../src/core/wire/generated/messages.ts";
import { Backfill } from "../../src/datanode/migration/backfill.ts";
import { MemoryCluster } from "./memory-cluster.ts";

beforeAll(() => warmUpChecksums(8));
afterEach(() => mock.restore());

const NO_WRITES = { accepts: [], trims: [], chunks: [], droppedChunks: [] };
const fourNodes = () => new MemoryCluster({ n: 3, w: 2, r: 2, nodes: 4 });

/** Starts to drain the node. The result says whether that ends within the given time. */
async function drain(cluster: MemoryCluster, node: number): Promise<(withinMs: number) => boolean> {
  await cluster.until(cluster.superNode.leave({ node, step: LeaveStep.DRAIN, dryRun: false, acceptLoss: false }));
  return (withinMs) => cluster.runtime.advanceUntil(() => partitionsOf(cluster.map, node).length === 0, withinMs);
}

test("a migration does not wait for a chunk whose bytes no replica has any more", async () => {
  const cluster = fourNodes();
  const row = { chunk: "00000000000000ff-0", owner: "/a", sizeBytes: 5, checksum: "xxh3:0000000000000000" };
  const replicas = replicasOf(configurationOf(cluster.map, chunkPartitionOf(cluster.map, row.chunk)));
  for (const node of replicas) await cluster.until(cluster.disk(node).store.commit({ ...NO_WRITES, chunks: [row] }));
  const take = spyOn(Backfill.prototype, "take");
  expect((await drain(cluster, replicas[0]))(60_000)).toBe(true);
  expect(take).toHaveBeenCalled();
});

test("a migration whose request for chunks is lost asks again within seconds", async () => {
  const cluster = fourNodes();
  const client = await cluster.client();
  await cluster.until(client.put("/a", new Uint8Array(2_000)));
  cluster.runtime.advance(1_000);
  const holds = ({ store }) => store.chunksAfter("", 1).length > 0;
  const joining = cluster.members.find((member) => !holds(member));
  const take = spyOn(Backfill.prototype, "take").mockImplementation(() => new Promise(() => {}));
  const endsWithin = await drain(cluster, cluster.members.find(holds).number);
  expect(cluster.runtime.advanceUntil(() => take.mock.calls.length > 0, 60_000)).toBe(true);
  cluster.runtime.advance(100); // the requests to the other replicas are lost, too
  take.mockRestore();
  expect([endsWithin(30_000), holds(joining)]).toEqual([true, true]);
});

test("a DataNode that has joined partitions looks at once for what it lacks of them", async () => {
  const cluster = new MemoryCluster({ n: 3, w: 2, r: 2, nodes: 4 }, 1, "comparing"); // the scrub's period never ends
  const { scrub } = cluster.member(1).node.repairs;
  scrub.force();
  expect(cluster.runtime.advanceUntil(() => scrub.state?.finishedAtMs > 0, 60_000)).toBe(true);
  const { pass } = scrub.state;
  expect((await drain(cluster, 4))(60_000)).toBe(true);
  expect(cluster.runtime.advanceUntil(() => scrub.state.pass > pass, 60_000)).toBe(true);
});

test("a DataNode that joins partitions for a second time drops its old files, although they were empty the first time (P15)", async () => {
  const cluster = new MemoryCluster({ n: 3, w: 2, r: 2, nodes: 4, changingMax: 24 });
  const share = partitionsOf(cluster.map, 4).length;
  const comeBack = async () => {
    await cluster.until(cluster.superNode.leave({ node: 4, step: LeaveStep.CANCEL, dryRun: false, acceptLoss: false }));
    const isBack = () => partitionsOf(cluster.map, 4).length === share && cluster.map.partitions.every(({ sets }) => !sets[1]);
    expect(cluster.runtime.advanceUntil(isBack, LEFT_PARTITION_MS / 4)).toBe(true);
  };
  expect((await drain(cluster, 4))(60_000)).toBe(true);
  await comeBack();
  const client = await cluster.client();
  const paths = Array.from({ length: 20 }, (_, index) => `/f${index}`);
  await cluster.until(Promise.all(paths.map((path) => client.put(path, new Uint8Array(1)))));
  expect((await drain(cluster, 4))(60_000)).toBe(true);
  const { store } = cluster.disk(4);
  const [{ sequence }, { files }] = [store, store.usage()];
  await comeBack();
  expect(files).toBeGreaterThan(10);
  expect(paths.filter((path) => store.register(path)?.sequence > sequence)).toHaveLength(files); // all were copied anew
});

test("a replica that was ready to erase a tombstone which it never had can still be given the file (P14, P16)", async () => {
  const cluster = new MemoryCluster();
  const client = await cluster.client();
  cluster.crash(3);
  await cluster.until(client.put("/a", new Uint8Array(1)));
  await cluster.until(client.remove("/a"));
  cluster.runtime.advance(1_000);
  const { ballot } = cluster.disk(1).store.register("/a");
  const { store } = cluster.disk(3);
  const partition = partitionOf(cluster.map, "/a");
  await cluster.until(store.commit({ ...NO_WRITES, erasures: [{ partition, floor: ballot, forgotten: 0 }] }));
  cluster.restart(3);
  const { reconciler } = cluster.member(3).node.repairs;
  await cluster.until(reconciler.complete({ path: "/a", ballot }, configurationOf(cluster.map, partition)));
  expect(store.register("/a")?.ballot.counter).toBeGreaterThan(ballot.counter);
});
