/** The level that binds servers only (P45), with real servers in memory. */
import { expect, test } from "bun:test";
import { STORE_LEVEL, storeLevelOf, withStoreLevel } from "../../../src/core/cluster/levels/store-level.ts";
import type { AnswerBody } from "../../../src/core/wire/generated/messages.ts";
import { heartbeat, joinRequest, refusal, ScriptedCluster } from "../../supernode/scripted-cluster.ts";
import { codeFrom } from "../../support/refusal.ts";
import { MemoryCluster } from "../memory-cluster.ts";

const levelsOnDisk = ({ members }: MemoryCluster) => members.map(({ store }) => storeLevelOf(store.diskState.map ?? {}));

async function raised(): Promise<MemoryCluster> {
  const cluster = new MemoryCluster();
  const client = await cluster.client();
  await cluster.until(client.requireFeature("leadingSlashes", "it works"));
  return cluster;
}

test("the level rises with its first use, once, and files can still be changed", async () => {
  const cluster = new MemoryCluster();
  const client = await cluster.client();
  expect(levelsOnDisk(cluster)).toEqual([0, 0, 0]);
  await cluster.until(client.requireFeature("leadingSlashes", "it works"));
  expect(levelsOnDisk(cluster)).toEqual([5, 5, 5]);
  const { version } = cluster.superNode.map;
  await cluster.until(cluster.superNode.raiseStoreLevel({ level: 5 }));
  expect(cluster.superNode.map.version).toBe(version);
  expect(await cluster.until(client.put("/a", Buffer.from("a")))).toMatchObject({ version: 1 });
  expect(await codeFrom(cluster.until(cluster.superNode.raiseStoreLevel({ level: STORE_LEVEL + 1 })))).toBe("WRONG_STATE");
});

test("no configuration keeps its number when the level rises", () => {
  const { map } = new MemoryCluster();
  const { partitions } = withStoreLevel(map, STORE_LEVEL);
  expect(partitions.filter(({ number }, at) => number <= (map.partitions[at]?.number ?? 0))).toEqual([]);
});

test("a DataNode takes no map with a lower level, and none with a level that it does not know", async () => {
  const cluster = await raised();
  const { node, store } = cluster.member(1);
  const { map } = cluster.superNode;
  await cluster.until(node.adopt({ ...map, version: map.version + 1, storeLevel: 0 }));
  const unknown = node.adopt({ ...map, version: map.version + 1, storeLevel: STORE_LEVEL + 1 });
  expect(await codeFrom(cluster.until(unknown))).toBe("NOT_ALLOWED");
  expect(store.diskState.map?.version).toBe(map.version);
});

test("a DataNode follows only a SuperNode that knows the level", async () => {
  const cluster = await raised();
  const { node, store } = cluster.member(1);
  const request = { clusterId: cluster.map.clusterId, generation: 2, life: "other", supernode: "other:1" };
  expect(await codeFrom(cluster.until(node.follow(request)))).toBe("NOT_ALLOWED");
  expect(store.diskState.followed?.generation).not.toBe(2);
  await cluster.until(node.follow({ ...request, storeLevel: STORE_LEVEL }));
  expect(store.diskState.followed?.generation).toBe(2);
});

test("a replica refuses the proposals of a DataNode that does not know the level", async () => {
  const cluster = await raised();
  const { node } = cluster.member(1);
  const configuration = cluster.superNode.map.partitions[0]?.number ?? 0;
  const prepare = { path: "/a", ballot: { configuration, counter: node.counter.current() + 1, node: 2 } };
  const ask = (storeLevel: number) =>
    cluster.until(
      new Promise<AnswerBody>((answer) =>
        node.request({ id: 1, configuration, prepare }, answer, { address: "dn-2", node: 2, storeLevel }),
      ),
    );
  expect((await ask(0)).failure?.code).toBe("NOT_ALLOWED");
  expect((await ask(STORE_LEVEL)).failure).toBeUndefined();
});

test("a SuperNode that has lost the level learns it from a DataNode, and says why that one waits until then", async () => {
  const cluster = await ScriptedCluster.of(3);
  const { superNode } = cluster;
  const report = () => cluster.until(superNode.heartbeat(heartbeat(3, { mapStoreLevel: STORE_LEVEL })));
  await cluster.join(cluster.node(1), { storeLevel: 0 });
  await report();
  expect((await superNode.status({ eventual: true })).alarms).toEqual([
    expect.stringContaining(`dn-3: its map has store level ${STORE_LEVEL}`),
  ]);
  await cluster.join(cluster.node(1));
  expect((await report()).map?.storeLevel).toBe(STORE_LEVEL);
});

test("a DataNode that joins with a higher level in its map is admitted with a map that it can adopt", async () => {
  const cluster = await ScriptedCluster.of(3);
  const levelAfterJoin = async (number, request) => {
    const { map } = await cluster.until(cluster.superNode.join({ ...joinRequest(cluster.node(number)), ...request }));
    return storeLevelOf(map);
  };
  expect(await levelAfterJoin(3, {})).toBe(0);
  expect(await levelAfterJoin(1, { storeLevel: 0 })).toBe(0);
  expect(await levelAfterJoin(3, { mapStoreLevel: 1 })).toBe(0); // dn-1 does not know the level yet
  expect(await levelAfterJoin(1, { mapStoreLevel: 1 })).toBe(1);
});

test("the level waits for a member that is down, and then older DataNodes can neither join nor report", async () => {
  const cluster = await ScriptedCluster.of(3);
  const raise = () => cluster.until(cluster.superNode.raiseStoreLevel({ level: 5 }));
  await cluster.join(cluster.node(3), { storeLevel: 0 });
  cluster.node(3).reach = "unreachable";
  cluster.runtime.advance(60_000);
  cluster.restart();
  expect(await refusal(raise())).toMatch(/^WRONG_STATE: .* and dn-3$/);
  await cluster.join(cluster.node(3));
  await raise();
  const tooOld = /^NOT_ALLOWED: .* store level 5, .* Install a newer version/;
  for (const node of [cluster.node(2), cluster.addNode()])
    expect(await refusal(cluster.join(node, { storeLevel: 0 }))).toMatch(tooOld);
  expect(await refusal(cluster.superNode.heartbeat(heartbeat(1, { storeLevel: 0 })))).toMatch(tooOld);
});
