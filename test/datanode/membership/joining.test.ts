import { expect, test } from "bun:test";
import { FakeRuntime } from "../../../src/adapters/runtime/fake-runtime.ts";
import { MemoryNodeStore } from "../../../src/adapters/storage/memory/memory-node-store.ts";
import { CONTROL_CALL_MS } from "../../../src/core/limits.ts";
import type { ControlConnection } from "../../../src/core/ports.ts";
import type { JoinRequest } from "../../../src/core/wire/generated/messages.ts";
import { admit, join } from "../../../src/datanode/membership/joining.ts";
import { knownSuperNodes, SuperNodes } from "../../../src/datanode/membership/supernodes.ts";
import { Startup } from "../../../src/datanode/startup.ts";
import { writes } from "../../adapters/conformance/node-writes.ts";
import { ScriptedControl, testMap, testNode } from "../../client/fakes.ts";
import { heartbeat, joinRequest, refusal, ScriptedCluster } from "../../supernode/scripted-cluster.ts";

test("a DataNode that returns to its old address after an interrupted move waits for its fence (P35)", async () => {
  const cluster = await ScriptedCluster.of(3);
  const { superNode, runtime } = cluster;
  const store = new MemoryNodeStore();
  await store.commit(writes({ map: superNode.map }));
  const request = { ...joinRequest(cluster.node(2)), clusterId: superNode.map.clusterId };
  cluster.node(2).reach = "unreachable";
  expect(await refusal(cluster.until(superNode.join({ ...request, grpc: "elsewhere:1" })))).toMatch(/^CLUSTER_WAITING/);

  const joinHeard = async (asked: JoinRequest) => {
    const { generation: mapGeneration, version: mapVersion } = superNode.map;
    for (const other of [1, 3]) await superNode.heartbeat(heartbeat(other, { mapGeneration, mapVersion }));
    return await superNode.join(asked);
  };
  const connection = { join: joinHeard, getMap: () => superNode.getMap(), close: () => {} } as ControlConnection;
  const supernodes = new SuperNodes(runtime, { connect: () => connection }, ["super:1"], []);
  const map = await cluster.until(admit(runtime, supernodes, { request, store, admitted: () => {}, onFatal: () => {} }));
  expect(map.nodes[1]?.grpc).toBe(request.grpc);
  expect(map.nodes[1]?.entering).toBeGreaterThan(0);
});

test("a member asks all of five silent SuperNodes, and waits for them no longer than for one", async () => {
  const runtime = new FakeRuntime();
  const [store, asked] = [new MemoryNodeStore(), new Set()];
  const map = testMap({ supernodes: ["a:1", "b:1", "c:1", "d:1", "e:1"] });
  await store.commit(writes({ map }));
  const connect = (address) => ({ join: () => new Promise(() => asked.add(address)), close: () => {} });
  const supernodes = new SuperNodes(runtime, { connect }, [], map.supernodes);
  const beganMs = runtime.clock.monotonicMs();
  const admitted = admit(runtime, supernodes, { request: map.nodes[0], store, admitted: () => {}, onFatal: () => {} });
  expect(await runtime.until(admitted, 60_000)).toEqual(map);
  expect([runtime.clock.monotonicMs() - beganMs, asked.size]).toEqual([CONTROL_CALL_MS, 5]);
});

test("after a restart, a DataNode knows the address of the SuperNode that it follows, though its map names another", async () => {
  const store = new MemoryNodeStore();
  await store.commit(writes({ map: testMap({ supernodes: ["old:1"] }) }));
  expect(knownSuperNodes(store)).toEqual(["old:1"]);
  await store.commit(writes({ followed: { generation: 2, incarnation: "next", supernode: "new:1" } }));
  expect(knownSuperNodes(store)).toEqual(["new:1"]);
});

test("a DataNode does not take its SuperNode's address from a map that is older than the generation that it follows", async () => {
  const runtime = new FakeRuntime();
  const map = testMap();
  const control = new ScriptedControl();
  for (const { grpc } of map.nodes) control.maps.set(grpc, () => ({ ...map, version: map.version + 1, supernodes: ["old:1"] }));
  const connect = (address: string) => {
    const isBack = address === "new:1" && control.asked.length > 0;
    return { ...control.connect(address), ...(isBack && { join: async () => ({ number: 1, map }) }) };
  };
  const request = { ...joinRequest(map.nodes[0]), mapGeneration: map.generation + 1 };
  let isAdmitted = false;
  void join(runtime, new SuperNodes(runtime, { connect }, [], ["new:1"]), request, map).then(() => {
    isAdmitted = true;
  });
  expect(runtime.advanceUntil(() => isAdmitted, 60_000)).toBe(true);
});

test.each([true, false])(
  "a start waits to announce its incarnation only if a SuperNode has answered (%p)",
  async (hasAnswered) => {
    const runtime = new FakeRuntime();
    const map = testMap({ nodes: [{ ...testNode(1), run: { id: "earlier", from: 0 } }] });
    const startup = new Startup({
      runtime,
      self: 1,
      store: new MemoryNodeStore(),
      maps: { map },
      joined: { runs: [{ id: "this", from: 1 }] },
      supernodes: { hasAnswered },
      clockCheck: { round: async () => {} },
      heartbeats: { announceIncarnation: () => new Promise(() => {}) },
      witness: { serve: () => {} },
    });
    const beganMs = runtime.clock.monotonicMs();
    await runtime.until(startup.enter(), 60_000);
    expect(runtime.clock.monotonicMs() > beganMs).toBe(hasAnswered);
  },
);
