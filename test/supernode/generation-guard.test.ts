/** A SuperNode that has been replaced (P17), and how a rebuilt SuperNode treats DataNodes that it does not know. */
import { expect, test } from "bun:test";
import { otherLevelError, STORE_LEVEL } from "../../src/core/cluster/levels/store-level.ts";
import type { ClusterMap, JoinRequest } from "../../src/core/wire/generated/messages.ts";
import { SuperNodeFront } from "../../src/supernode/front.ts";
import { GenerationGuard, refuseIfServed } from "../../src/supernode/recovery/generation-guard.ts";
import { ANYONE } from "../client/fakes.ts";
import { codeFrom } from "../support/refusal.ts";
import { EVERYTHING, heartbeat, joinRequest, ScriptedCluster, ScriptedNode } from "./scripted-cluster.ts";

/** From now on the members report this map. */
function have(cluster: ScriptedCluster, map: ClusterMap): void {
  for (const { grpc } of cluster.nodes) cluster.control.maps.set(grpc, () => map);
}

/** Gives background work five seconds of virtual time. */
async function settle(cluster: ScriptedCluster): Promise<void> {
  for (let i = 0; i < 5; i++) await cluster.until(new Promise<void>((resolve) => cluster.runtime.timers.after(1_000, resolve)));
}

test("a SuperNode ends when a member follows a newer generation, and answers no more requests", async () => {
  const cluster = await ScriptedCluster.of(3);
  const listed = cluster.superNode.list(EVERYTHING);
  expect((await cluster.until(listed)).incomplete).toBe("");
  have(cluster, cluster.superNode.map);
  cluster.node(2).generation = 2;
  await settle(cluster);
  expect(cluster.ended).toEqual([]); // an aborted recovery replaces nobody
  const { alarms } = await cluster.until(cluster.superNode.status({ eventual: true }));
  expect(alarms).toContainEqual(expect.stringContaining("dn-2: it follows generation 2 of another SuperNode"));
  have(cluster, { ...cluster.superNode.map, generation: 2 });
  await settle(cluster);
  expect(cluster.ended).toEqual(["SUPERSEDED"]);
  const front = new SuperNodeFront(cluster.runtime);
  front.serve(cluster.superNode);
  for (const call of [
    front.calls.getMap({}, ANYONE),
    front.calls.join(joinRequest(cluster.node(1)), ANYONE),
    front.calls.events({ after: 0, sinceMs: 0, limit: 1 }, ANYONE),
  ])
    expect(await codeFrom(call)).toBe("SUPERSEDED");
});

test("an unknown member that follows a newer generation is sent to the newer SuperNode", async () => {
  const cluster = await ScriptedCluster.of(3);
  const stranger = { ...joinRequest(cluster.node(1)), number: 9, diskId: "disk9" };
  const joining = async (changes: Partial<JoinRequest>) => await codeFrom(cluster.superNode.join({ ...stranger, ...changes }));
  expect(await joining({})).toBe("NOT_ALLOWED");
  expect(await joining({ mapGeneration: 2 })).toBe("SUPERSEDED");
  expect(await joining({ mapGeneration: 2, clusterId: "another" })).toBe("WRONG_CLUSTER");
  have(cluster, { ...cluster.superNode.map, generation: 2 });
  expect(await codeFrom(cluster.until(cluster.superNode.join(stranger)))).toBe("SUPERSEDED"); // the DataNode has not had a map yet
});

test("a listing ignores the log of a node that follows a newer generation", async () => {
  const cluster = await ScriptedCluster.of(3);
  const listing = cluster.superNode.list(EVERYTHING);
  cluster.node(2).generation = 2;
  cluster.node(3).generation = 2;
  expect((await cluster.until(listing)).incomplete).toStartWith("dn-2 and dn-3 do not answer");
});

test("a single heartbeat does not end a SuperNode: it first asks the members, and redirects the caller", async () => {
  const cluster = await ScriptedCluster.of(3);
  const { map } = cluster.superNode;
  have(cluster, map);
  const claim = heartbeat(1, { mapGeneration: 2, mapVersion: 1 });
  expect(await codeFrom(cluster.superNode.heartbeat(claim))).toBe("SUPERSEDED");
  cluster.runtime.advance(2_000);
  await cluster.until(cluster.superNode.getMap());
  expect(cluster.ended).toEqual([]);
  have(cluster, { ...map, generation: 2 });
  expect(await codeFrom(cluster.superNode.heartbeat(claim))).toBe("SUPERSEDED");
  await settle(cluster);
  expect(cluster.ended).toEqual(["SUPERSEDED"]);
});

test("a SuperNode ends after its replacement although all members have other addresses by now", async () => {
  const cluster = await ScriptedCluster.of(3);
  const { superNode, control } = cluster;
  const moved = { ...joinRequest(cluster.node(1)), grpc: "moved:1", mapGeneration: 2, mapVersion: 1 };
  expect(await codeFrom(superNode.join(moved))).toBe("SUPERSEDED");
  await settle(cluster);
  expect(cluster.ended).toEqual([]); // there may be no such replacement
  control.maps.set("moved:1", () => ({ ...superNode.map, generation: 2 }));
  expect(await codeFrom(superNode.join(moved))).toBe("SUPERSEDED");
  await settle(cluster);
  expect(cluster.ended).toEqual(["SUPERSEDED"]);
});

/** The code with which a SuperNode with this map ends, when it has asked the DataNodes. */
function lookedAt({ runtime, control }: ScriptedCluster, own: ClusterMap) {
  return codeFrom(
    runtime.until(
      new GenerationGuard(
        runtime,
        control,
        () => own,
        () => undefined,
      ).lookNow(),
    ),
  );
}

test("an older copy of a SuperNode's directory is detected by the map versions of the members", async () => {
  const cluster = await ScriptedCluster.of(3);
  const { map } = cluster.superNode;
  const look = () => lookedAt(cluster, map);
  expect(await look()).toBeUndefined(); // nobody answers, as in a cluster that is just starting
  have(cluster, map);
  expect(await look()).toBeUndefined();
  have(cluster, { ...map, version: map.version + 1 });
  expect(await look()).toBe("DATA_DIR_UNUSABLE");
  have(cluster, { ...map, version: map.version + 1, clusterId: "another" });
  expect(await look()).toBeUndefined();
});

test("an older copy is detected even if its own map has a higher version by now (P36)", async () => {
  const cluster = await ScriptedCluster.of(3);
  const { map } = cluster.superNode;
  const lives = [{ id: "before", from: 0 }];
  const own = { ...map, version: 40, lives: [...lives, { id: "own", from: 20 }] };
  const look = () => lookedAt(cluster, own);
  have(cluster, { ...map, version: 20, lives });
  expect(await look()).toBeUndefined();
  have(cluster, { ...map, version: 21, lives });
  expect(await look()).toBe("DATA_DIR_UNUSABLE");
});

test("an older copy is detected by the report of a DataNode that joined after the copy was made (P36)", async () => {
  const { control, runtime, superNode } = await ScriptedCluster.of(1);
  const own = { ...superNode.map, lives: ["before", "own"].map((id, at) => ({ id, from: 20 * at })) };
  const ended: unknown[] = [];
  const guard = new GenerationGuard(
    runtime,
    control,
    () => own,
    (error) => void ended.push(error.code),
  );
  guard.claimed(own.generation, 20, "before");
  expect(() => guard.claimed(own.generation, 21, "before")).toThrow("put back to an older copy");
  expect(ended).toEqual(["DATA_DIR_UNUSABLE"]);
});

test("disks that DataNodes are using cannot all have been restored from a snapshot", async () => {
  const cluster = await ScriptedCluster.of(3);
  const { map } = cluster.superNode;
  const check = () => codeFrom(cluster.until(refuseIfServed(cluster.runtime, cluster.control, map)));
  expect(await check()).toBeUndefined();
  cluster.control.maps.set(cluster.node(2).grpc, () => {
    throw otherLevelError("CLUSTER_UNREACHABLE", { server: STORE_LEVEL - 1, caller: STORE_LEVEL });
  });
  expect(await check()).toBe("WRONG_STATE");
  have(cluster, map);
  expect(await check()).toBe("WRONG_STATE");
});

test("a DataNode that only a lost SuperNode had admitted keeps its number if that is still free", async () => {
  const cluster = await ScriptedCluster.of(3);
  // nodes 4 and 5 were removed
  await cluster.maps.save({ ...cluster.superNode.map, generation: 2, nextNode: 6 });
  for (const { number } of cluster.nodes) cluster.node(number).generation = 2;
  cluster.restart();
  const unheard = new ScriptedNode(cluster.runtime, "unheard", "node:7");
  unheard.number = 7;
  expect((await cluster.until(cluster.superNode.join(joinRequest(unheard)))).number).toBe(7);
  expect(cluster.superNode.map.nextNode).toBe(8);
  const late = { ...joinRequest(unheard), diskId: "late", grpc: "node:8" };
  expect(await codeFrom(cluster.until(cluster.superNode.join(late)))).toBe("DISK_REFUSED"); // number 7 belongs to another disk
  expect(await codeFrom(cluster.until(cluster.superNode.join({ ...late, number: 5 })))).toBe("NOT_ALLOWED");
  expect((await cluster.until(cluster.superNode.join({ ...late, number: 0 }))).number).toBe(8);
});
