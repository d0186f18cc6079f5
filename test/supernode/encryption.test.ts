/** A cluster that is encrypted for good. */
import { expect, test } from "bun:test";
import { withEncryption } from "../../src/core/cluster/levels/encryption.ts";
import { Standing } from "../../src/core/wire/generated/messages.ts";
import { heartbeat, refusal, ScriptedCluster } from "./scripted-cluster.ts";

async function clusterOf(...encrypted: boolean[]) {
  const cluster = new ScriptedCluster();
  for (const one of encrypted) await cluster.join(cluster.addNode(), { encrypted: one });
  return cluster;
}

const demand = (cluster) => cluster.until(cluster.superNode.requireEncryption({}));

test("an unencrypted member prevents it, also while it is down or drained, but not once it is dead", async () => {
  const cluster = await clusterOf(true, true, false);
  cluster.node(3).reach = "unreachable";
  cluster.runtime.advance(60_000);
  cluster.restart();
  expect(await refusal(demand(cluster))).toMatch(/^WRONG_STATE: .* dn-3 is not\. To encrypt an existing store/);
  const { map } = cluster.superNode;
  expect(map.encrypted ?? false).toBe(false);
  const withThird = (standing) => ({
    ...map,
    nodes: map.nodes.map((node) => (node.number === 3 ? { ...node, standing } : node)),
  });
  expect(() => withEncryption(withThird(Standing.DRAINING))).toThrow("dn-3 is not");
  expect(withEncryption(withThird(Standing.DEAD)).encrypted).toBe(true);
});

test("afterwards only encrypted DataNodes join or come back, also after a restart of the SuperNode", async () => {
  const cluster = await clusterOf(true, true, true);
  await demand(cluster);
  expect(cluster.maps.load()).toMatchObject({ encrypted: true });
  cluster.restart();
  for (const node of [cluster.node(2), cluster.addNode()])
    expect(await refusal(cluster.join(node))).toMatch(/^NOT_ALLOWED: .* only encrypted DataNodes.* --encrypt --key-file/);
  await cluster.join(cluster.addNode(), { encrypted: true });
  expect(cluster.superNode.map.nodes.map(({ encrypted }) => encrypted)).toEqual([true, true, true, true]);
});

test("every configuration gets a new number", async () => {
  const map = (await clusterOf(true, true, true)).superNode.map;
  expect(withEncryption(map).partitions.filter(({ number }, at) => number <= map.partitions[at].number)).toEqual([]);
});

test("a SuperNode learns from heartbeats what its map lacks", async () => {
  const cluster = await clusterOf(false, false, false);
  const report = (number, more = {}) =>
    cluster.until(cluster.superNode.heartbeat(heartbeat(number, { encrypted: true, ...more })));
  await report(1, { mapEncrypted: true });
  await report(2);
  await report(3);
  expect(cluster.superNode.map.encrypted ?? false).toBe(false);
  expect((await report(1, { mapEncrypted: true })).map?.encrypted).toBe(true);
});
