/** The level that binds servers only (P45), with real servers in memory. */
import { expect, test } from "bun:test";
import { STORE_LEVEL } from "../../../src/core/cluster/levels/store-level.ts";
import type { AnswerBody } from "../../../src/core/wire/generated/messages.ts";
import { codeFrom } from "../../support/refusal.ts";
import { MemoryCluster } from "../memory-cluster.ts";

test("a DataNode takes no map with a lower level, and none with a level that it does not know", async () => {
  const cluster = new MemoryCluster();
  const { node, store } = cluster.member(1);
  const { map } = cluster.superNode;
  await cluster.until(node.adopt({ ...map, version: map.version + 1, storeLevel: 0 }));
  const unknown = node.adopt({ ...map, version: map.version + 1, storeLevel: STORE_LEVEL + 1 });
  expect(await codeFrom(cluster.until(unknown))).toBe("NOT_ALLOWED");
  expect(store.diskState.map?.version).toBe(map.version);
});

test("a DataNode follows only a SuperNode that knows the level", async () => {
  const cluster = new MemoryCluster();
  const { node, store } = cluster.member(1);
  const request = { clusterId: cluster.map.clusterId, generation: 2, life: "other", supernode: "other:1" };
  expect(await codeFrom(cluster.until(node.follow(request)))).toBe("NOT_ALLOWED");
  expect(store.diskState.followed?.generation).not.toBe(2);
  await cluster.until(node.follow({ ...request, storeLevel: STORE_LEVEL }));
  expect(store.diskState.followed?.generation).toBe(2);
});

test("a replica refuses the proposals of a DataNode that does not know the level", async () => {
  const cluster = new MemoryCluster();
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
