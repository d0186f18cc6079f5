import { expect, test } from "bun:test";
import { admit } from "../../src/datanode/membership/joining.ts";
import { SuperNodes } from "../../src/datanode/membership/supernodes.ts";
import type { ControlConnection } from "../../src/ports.ts";
import { MemoryNodeStore } from "../../src/storage/memory/memory-node-store.ts";
import type { JoinRequest } from "../../src/wire/messages.ts";
import { writes } from "../conformance/node-writes.ts";
import { heartbeat, joinRequest, refusal, ScriptedCluster } from "../supernode/scripted-cluster.ts";

test("a DataNode that returns to its old address after an interrupted move waits for its fence (P35)", async () => {
  const cluster = await ScriptedCluster.of(3);
  const { superNode, runtime } = cluster;
  const store = new MemoryNodeStore();
  await store.commit(writes({ map: superNode.map }));
  const request = { ...joinRequest(cluster.node(2)), clusterId: superNode.map.clusterId };
  cluster.node(2).reach = "unreachable";
  expect(await refusal(cluster.until(superNode.join({ ...request, grpc: "elsewhere:1" })))).toMatch(/^CLUSTER_WAITING/);

  const join = async (asked: JoinRequest) => {
    const { generation: mapGeneration, version: mapVersion } = superNode.map;
    for (const other of [1, 3]) await superNode.heartbeat(heartbeat(other, { mapGeneration, mapVersion }));
    return await superNode.join(asked);
  };
  const connection = { join, getMap: () => superNode.getMap(), close: () => {} } as ControlConnection;
  const supernodes = new SuperNodes(runtime, { connect: () => connection }, ["super:1"], []);
  const map = await cluster.until(admit(runtime, supernodes, { request, store, admitted: () => {}, onFatal: () => {} }));
  expect(map.nodes[1]?.grpc).toBe(request.grpc);
  expect(map.nodes[1]?.entering).toBeGreaterThan(0);
});
