/** How the cluster map changes while a map takes long to store: in turns (P28), and nothing is told before it is stored (P27). */
import { expect, test } from "bun:test";
import { FakeRuntime } from "../../src/adapters/runtime/fake-runtime.ts";
import { MemoryMapStore } from "../../src/adapters/storage/memory/memory-super-store.ts";
import { sleep } from "../../src/core/base/concurrency/sleep.ts";
import { QdfsError } from "../../src/core/base/errors.ts";
import { standingOf } from "../../src/core/cluster/map/standing.ts";
import { withQuorumSince } from "../../src/core/cluster/quorum/quorum-in-force.ts";
import { type ClusterMap, LeaveStep, Standing } from "../../src/core/wire/generated/messages.ts";
import { MapInForce } from "../../src/supernode/membership/map-in-force.ts";
import { testMap } from "../client/fakes.ts";
import { codeFrom } from "../support/refusal.ts";
import { heartbeat, refusal, ScriptedCluster, slowStore } from "./scripted-cluster.ts";

const SAVE_MS = 50;

/** The map in force, with a store that takes SAVE_MS. */
function slow(map = testMap({ version: 7, nextNode: 4 })) {
  const runtime = new FakeRuntime();
  const disk = new MemoryMapStore();
  const fatal: unknown[] = [];
  const store = slowStore(disk, () => sleep(runtime.timers, SAVE_MS));
  const maps = new MapInForce({ runtime, store, map, expect: 0, onFatal: (error) => void fatal.push(error) });
  return { runtime, disk, maps, fatal };
}

const waitingFor = (words: string) => (map: ClusterMap) => ({ map: { ...map, waitingFor: map.waitingFor + words } });

test("of two drains that arrive while a map is being stored, the one that would leave fewer than n is refused", async () => {
  const cluster = await ScriptedCluster.of(4);
  cluster.saveMs = SAVE_MS;
  const drain = (node: number) => cluster.superNode.leave({ node, step: LeaveStep.DRAIN, dryRun: false, acceptLoss: false });
  const quorum = cluster.superNode.setQuorum({ n: 3, w: 3, r: 1, name: "", dryRun: false });
  const drained = [drain(1).then(() => "done"), refusal(drain(3))];
  await cluster.until(quorum);
  expect(cluster.superNode.map.policy.w).toBe(3);
  expect(cluster.superNode.map.nodes.map(standingOf)).toEqual([0, 0, 0, 0]);
  const [first, second] = await cluster.until(Promise.all(drained));
  expect(first).toBe("done");
  expect(second).toMatch(/^CLUSTER_WAITING: without dn-3, only 2 DataNodes .*dn-1 is being drained/);
  expect(cluster.maps.load()?.nodes.map(standingOf)).toEqual([Standing.DRAINING, 0, 0, 0]);
});

test("a node that joins while a map is being stored keeps what that map says", async () => {
  const cluster = await ScriptedCluster.of(4);
  cluster.saveMs = SAVE_MS;
  const drained = cluster.superNode.leave({ node: 1, step: LeaveStep.DRAIN, dryRun: false, acceptLoss: false });
  await cluster.join(cluster.addNode());
  await cluster.until(drained);
  expect(cluster.superNode.map.nodes.map(({ number }) => number)).toEqual([1, 2, 3, 4, 5]);
  expect(cluster.superNode.map.nodes.map(standingOf)).toEqual([Standing.DRAINING, 0, 0, 0, 0]);
});

test("nobody hears of a map before it is stored", async () => {
  const cluster = await ScriptedCluster.of(4);
  const { generation: mapGeneration, version: mapVersion } = cluster.superNode.map;
  cluster.saveMs = SAVE_MS;
  let isAnswered = false;
  const drained = cluster.superNode.leave({ node: 1, step: LeaveStep.DRAIN, dryRun: false, acceptLoss: false }).finally(() => {
    isAnswered = true;
  });
  const news = () => cluster.until(cluster.superNode.heartbeat(heartbeat(2, { mapGeneration, mapVersion })));
  cluster.runtime.advance(SAVE_MS - 1);
  expect([isAnswered, cluster.superNode.map.version, (await news()).map]).toEqual([false, mapVersion, null]);
  await cluster.until(drained);
  expect(cluster.maps.load()).toEqual(cluster.superNode.map);
  expect((await news()).map?.version).toBe(mapVersion + 1);
});

test("changes that arrive while a map is being stored share the next one, and each decides on those before it", async () => {
  const { runtime, disk, maps } = slow();
  const changes = ["a", "b", "c"].map((words) => maps.change(waitingFor(words)));
  await runtime.until(Promise.all(changes));
  expect(maps.map).toMatchObject({ version: 9, waitingFor: "abc" });
  expect(disk.load()).toEqual(maps.map);
  expect(runtime.clock.monotonicMs()).toBe(2 * SAVE_MS);
});

test("a change that changes nothing issues no map", async () => {
  const { runtime, maps } = slow(withQuorumSince(testMap({ version: 7, nextNode: 4 }), 1));
  await runtime.until(maps.change((map) => ({ map: structuredClone(map) })));
  expect([maps.map.version, runtime.clock.monotonicMs()]).toEqual([7, 0]);
});

test("if a map cannot be stored, all changes in it fail, and the map before it stays in force", async () => {
  const { runtime, disk, maps, fatal } = slow();
  const save = disk.save.bind(disk);
  disk.save = async () => {
    throw new QdfsError("STORAGE_FULL", "no space left");
  };
  const failed = await runtime.until(Promise.all(["a", "b"].map((words) => codeFrom(maps.change(waitingFor(words))))));
  expect(failed).toEqual(["STORAGE_FULL", "STORAGE_FULL"]);
  disk.save = save;
  await runtime.until(maps.change(waitingFor("c")));
  expect(maps.map).toMatchObject({ version: 8, waitingFor: "c" });
  disk.save = async () => {
    throw new QdfsError("DATA_DIR_UNUSABLE", "an I/O error");
  };
  expect(await runtime.until(codeFrom(maps.change(waitingFor("d"))))).toBe("DATA_DIR_UNUSABLE");
  expect(fatal).toHaveLength(1);
});

test("a SuperNode that is stopping stores no more maps", async () => {
  const { runtime, maps } = slow();
  const [first, second] = [maps.change(waitingFor("a")), codeFrom(maps.change(waitingFor("b")))];
  maps.stop();
  expect(await runtime.until(second)).toBe("SHUTTING_DOWN");
  await first;
  expect(maps.map).toMatchObject({ version: 8, waitingFor: "a" });
});
