/** The first step of a replacement: an empty directory may take the address of a failed DataNode. */
import { expect, test } from "bun:test";
import { DOWN_AFTER_MS_MAX } from "../../src/core/cluster/health/phi-detector.ts";
import { holdsAddress, lastAddressOf } from "../../src/core/cluster/membership/replacement.ts";
import { LeaveStep, Standing } from "../../src/core/wire/generated/messages.ts";
import { refusal, ScriptedCluster } from "./scripted-cluster.ts";

function vacate(cluster, nodes, flags = {}) {
  return cluster.until(cluster.superNode.vacate({ nodes, dryRun: false, acceptLoss: false, cancel: false, ...flags }));
}

async function without(...numbers) {
  const cluster = await ScriptedCluster.of(3);
  cluster.runtime.advance(1_000);
  for (const number of numbers) cluster.node(number).reach = "unreachable";
  cluster.runtime.advance(DOWN_AFTER_MS_MAX + 1_000);
  return cluster;
}

const vacant = (cluster) =>
  ["node:1", "node:2", "node:3"].filter((address) => !cluster.superNode.map.nodes.some((node) => holdsAddress(node, address)));

test("only an operator vacates an address, and only until the DataNode returns or the replacement is cancelled", async () => {
  const cluster = await without(2);
  expect(await refusal(vacate(cluster, [2, 1]))).toContain("dn-1 is running");
  expect(await refusal(vacate(cluster, [9]))).toContain("no DataNode dn-9");
  await vacate(cluster, [2], { dryRun: true });
  expect(vacant(cluster)).toEqual([]);
  await vacate(cluster, [2]);
  expect(vacant(cluster)).toEqual(["node:2"]);
  await vacate(cluster, [2], { cancel: true });
  expect(vacant(cluster)).toEqual([]);
  await vacate(cluster, [2]);
  cluster.node(2).reach = "up";
  cluster.runtime.advance(2_000);
  expect(vacant(cluster)).toEqual([]);
});

test("the old DataNode remembers its address after the new one has taken it, and can then be declared dead", async () => {
  const cluster = await without(2);
  await vacate(cluster, [2]);
  cluster.restart();
  await cluster.join(cluster.addNode("node:2"));
  await vacate(cluster, [2], { cancel: true });
  expect([vacant(cluster), lastAddressOf(cluster.superNode.map.nodes[1])]).toEqual([[], "node:2"]);
  await cluster.until(cluster.superNode.leave({ node: 2, step: LeaveStep.REMOVE_DEAD, dryRun: false, acceptLoss: false }));
  expect(cluster.superNode.map.nodes[1].standing).toBe(Standing.DEAD);
});

test("DataNodes that together may hold the only copies of writes need consent, and the last replica is never vacated", async () => {
  const cluster = await without(2, 3);
  expect(await vacate(cluster, [2], { dryRun: true })).toEqual({ losing: 0, shardLoss: "" });
  expect(await refusal(vacate(cluster, [2, 3]))).toMatch(/may be on dn-2 and dn-3 alone.*1024 of 1024.*--accept-loss/);
  expect(vacant(cluster)).toEqual([]);
  expect((await vacate(cluster, [2, 3], { acceptLoss: true })).losing).toBe(1024);
  cluster.node(1).reach = "unreachable";
  cluster.runtime.advance(DOWN_AFTER_MS_MAX + 1_000);
  expect(await refusal(vacate(cluster, [1, 2, 3], { acceptLoss: true }))).toContain("no replica of 1,024 partitions is left");
});
