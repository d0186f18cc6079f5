/** How a store gets the highest level: at its founding, or by the administrator's command, and in no other way (P45). */
import { expect, test } from "bun:test";
import { upgradeStore } from "../../src/client/admin/upgrade-store.ts";
import { STORE_LEVEL, storeLevelOf, withFeature } from "../../src/core/cluster/levels/store-level.ts";
import { MemoryCluster } from "../datanode/memory-cluster.ts";
import { refusal, ScriptedCluster } from "./scripted-cluster.ts";

const SUPERVISED = { foundsAtHighestLevel: true };

test("the command raises the level at all DataNodes once, and a dry run changes nothing", async () => {
  const cluster = new MemoryCluster();
  const client = await cluster.client();
  const levels = () => cluster.members.map(({ store }) => storeLevelOf(store.diskState.map ?? {}));
  const upgrade = (dryRun: boolean) => cluster.until(client.upgradeStore({ dryRun }));
  expect([await upgrade(true), levels()]).toEqual([{ levelBefore: 0, level: 6 }, [0, 0, 0]]);
  expect([await upgrade(false), levels(), client.map.storeLevel]).toEqual([{ levelBefore: 0, level: 6 }, [6, 6, 6], 6]);
  const { version } = cluster.superNode.map;
  expect([await upgrade(false), cluster.superNode.map.version]).toEqual([{ levelBefore: 6, level: 6 }, version]);
  await cluster.until(client.requireFeature("largeInline", "it works"));
  expect(await cluster.until(client.put("/a", Buffer.from("a")))).toMatchObject({ version: 1 });
});

test("no first use of a feature raises the level to 6, and each refusal names the command", async () => {
  const cluster = new MemoryCluster();
  const client = await cluster.client();
  const { superNode } = cluster;
  const named = /^WRONG_STATE: .* once the store has level 6.*qdfs upgrade-store/;
  expect(await refusal(cluster.until(client.requireFeature("largeInline", "it works")))).toMatch(named);
  expect(await refusal(cluster.until(superNode.raiseStoreLevel({ level: 6 })))).toMatch(named);
  expect(() => withFeature(superNode.map, "fingerprintedStripes")).toThrow("qdfs upgrade-store");
  await cluster.until(client.setStorage({ k: 2, m: 1, directShards: true, acceptRisk: true, dryRun: false }));
  expect(superNode.map.storeLevel).toBe(2);
});

test("the command names all older DataNodes, also one that is down, and also in a dry run", async () => {
  const cluster = await ScriptedCluster.of(3);
  for (const number of [1, 3]) await cluster.join(cluster.node(number), { storeLevel: 5 });
  for (const number of [1, 3]) cluster.node(number).reach = "unreachable";
  cluster.runtime.advance(60_000);
  for (const dryRun of [true, false])
    expect(await refusal(cluster.until(cluster.superNode.upgradeStore({ level: STORE_LEVEL, dryRun })))).toMatch(
      /^WRONG_STATE: store level 6 needs a newer qdfs on dn-1 and dn-3/,
    );
  expect(storeLevelOf(cluster.superNode.map)).toBe(0);
});

test("the refusal says what to do about an older server that is gone for good", async () => {
  const cluster = await ScriptedCluster.of(3);
  await cluster.join(cluster.node(2), { storeLevel: 5 });
  const holder = { map: cluster.superNode.map, refreshAnew: async () => {} };
  expect(await upgradeStore({ holder }, {}, false).catch((error) => error)).toMatchObject({
    code: "WRONG_STATE",
    details: { nodes: ["dn-2"], hint: expect.stringMatching(/^upgrade and start .* gone for good.*`qdfs replace`/) },
  });
});

test("a supervised store is founded at the highest level, also after a restart, and one of separate servers is not", async () => {
  const cluster = await ScriptedCluster.of(2, undefined, SUPERVISED);
  expect(cluster.maps.load()).toMatchObject({ partitions: [] });
  cluster.restart();
  for (const node of [cluster.node(1), cluster.node(2), cluster.addNode()]) await cluster.join(node);
  expect(cluster.maps.load()?.partitions.length).toBeGreaterThan(0);
  expect(cluster.maps.load()?.storeLevel).toBe(STORE_LEVEL);
  expect(storeLevelOf((await ScriptedCluster.of(3)).superNode.map)).toBe(0);
});

test("a store that was founded with an older server keeps its level through upgrades, joins and restarts", async () => {
  const cluster = await ScriptedCluster.of(2, undefined, SUPERVISED);
  await cluster.join(cluster.addNode(), { storeLevel: 5 });
  expect(cluster.superNode.map.partitions.length).toBeGreaterThan(0);
  cluster.restart();
  for (const node of [cluster.node(3), cluster.addNode()]) await cluster.join(node);
  cluster.runtime.advance(5_000);
  expect(storeLevelOf(cluster.superNode.map)).toBe(0);
});
