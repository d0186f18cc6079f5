/** The SuperNode raises the format level when every member can write the next one. */
import { expect, test } from "bun:test";
import { FORMAT_LEVEL, levelOf } from "../../src/core/cluster/levels/format-level.ts";
import { refusal, ScriptedCluster } from "./scripted-cluster.ts";

const BEATS_MS = 2_000;

/** A cluster of a program with level 1. Its SuperNode was just upgraded. */
async function oldCluster(): Promise<ScriptedCluster> {
  const cluster = await ScriptedCluster.of(3);
  for (const node of cluster.nodes) node.format = 0;
  const map = cluster.maps.load() ?? expect.unreachable();
  cluster.maps.map = { ...map, format: 0, nodes: map.nodes.map((node) => ({ ...node, format: 0 })) };
  cluster.restart();
  cluster.runtime.advance(BEATS_MS);
  return cluster;
}

const levelIn = ({ superNode }: ScriptedCluster) => levelOf(superNode.map);

test("a new cluster uses the newest formats at once", () => {
  expect(levelIn(new ScriptedCluster())).toBe(FORMAT_LEVEL);
});

test("new formats wait for the last member, even if it is down and the SuperNode restarts", async () => {
  const cluster = await oldCluster();
  cluster.node(3).reach = "unreachable";
  for (const number of [1, 2]) cluster.node(number).format = FORMAT_LEVEL;
  cluster.runtime.advance(60_000);
  expect(levelIn(cluster)).toBe(1);
  cluster.restart();
  expect(cluster.superNode.map.nodes.map(levelOf)).toEqual([FORMAT_LEVEL, FORMAT_LEVEL, 1]);
  cluster.node(3).format = FORMAT_LEVEL;
  await cluster.join(cluster.node(3));
  expect(levelOf(cluster.maps.load() ?? {})).toBe(FORMAT_LEVEL);
});

test("a SuperNode that is upgraded after its DataNodes learns from their heartbeats what they can write", async () => {
  const cluster = await oldCluster();
  for (const node of cluster.nodes) node.format = FORMAT_LEVEL;
  cluster.runtime.advance(BEATS_MS);
  expect(levelIn(cluster)).toBe(FORMAT_LEVEL);
});

test("a SuperNode that can write more than before raises the level when it starts", async () => {
  const cluster = await ScriptedCluster.of(3);
  cluster.maps.map = { ...(cluster.maps.load() ?? expect.unreachable()), format: 1 };
  cluster.restart();
  expect(levelIn(cluster)).toBe(FORMAT_LEVEL);
});

test("a DataNode that cannot write the formats in force is refused, with a code that old programs know", async () => {
  const cluster = await ScriptedCluster.of(3);
  for (const node of [cluster.node(2), cluster.addNode()]) {
    node.format = 0;
    expect(await refusal(cluster.join(node))).toMatch(/^NOT_ALLOWED: .* level \d+, and qdfs test knows level 1 .*newer version/);
  }
  expect(levelIn(cluster)).toBe(FORMAT_LEVEL);
});
