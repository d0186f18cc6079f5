/** What `qdfs recover` gives up, and when it refuses. e2e/cluster/replacement.test.ts runs it on real machines. */
import { expect, test } from "bun:test";
import { planRecovery } from "../../src/client/admin/recover.ts";
import { observedMembers } from "../core/doctor/fakes.ts";

const plan = (world) => planRecovery(observedMembers({ nodes: 3, hosts: [..."abc"], leader: 0, ...world }));

test("the survivor of three machines continues with one copy, and may lack writes", () => {
  expect(plan({ away: [2, 3], dead: [2, 3] })).toMatchObject({
    survivor: { name: "sn-1" },
    lostSuperNodes: [{ name: "sn-2" }, { name: "sn-3" }],
    lostNodes: [2, 3],
    quorum: { n: 1, w: 1, r: 1 },
    losing: 3,
  });
});

test("servers that only run another release are not given up", () => {
  const { superNodes, nodes, ...rest } = observedMembers({ nodes: 3, hosts: [..."abc"], leader: 0, away: [2, 3], dead: [2, 3] });
  const oldSuperNode = superNodes.map((one) => (one.name === "sn-3" ? { ...one, otherLevel: 0 } : one));
  const oldDataNode = new Map(nodes).set(2, { ...nodes.get(2), otherLevel: 0 });
  expect(() => planRecovery({ ...rest, nodes, superNodes: oldSuperNode })).toThrow("sn-3 runs an older qdfs");
  expect(() => planRecovery({ ...rest, nodes: oldDataNode, superNodes })).toThrow("dn-2 runs an older qdfs");
});

test("with enough surviving machines, the quorum stays", () => {
  const { quorum, losing } = plan({ nodes: 5, hosts: [..."abcde"], away: [2, 3], dead: [2, 3] });
  expect([quorum.n, losing]).toEqual([3, 2]);
});

test("a cluster of one machine keeps as many copies as its surviving disks allow", () => {
  const copies = (nodes) => plan({ nodes, hosts: [..."a".repeat(nodes)], at: ["h1"], leader: 1, dead: [2, 3] }).quorum.n;
  expect([3, 4, 6].map(copies)).toEqual([1, 2, 3]);
});

test("of two surviving SuperNodes on a single machine, one continues and the other joins again", () => {
  const planWithout = (away, newest = "") => {
    const { map, ...rest } = observedMembers({ nodes: 5, hosts: [..."aaaaa"], at: Array(5).fill("h1"), leader: 0, away });
    const nodes = map.nodes.map((node) => ({ ...node, grpc: `h1:710${node.number}` }));
    const superNodes = rest.superNodes.map((one) =>
      one.name === newest ? { ...one, answer: { ...one.answer, mapVersion: 6 } } : one,
    );
    return planRecovery({ ...rest, superNodes, map: { ...map, nodes, launch: { listed: true } } }, true);
  };
  expect(planWithout([1, 2, 3])).toMatchObject({ survivor: { name: "sn-4" }, rejoining: ["h1:7004"] });
  expect(planWithout([1, 2, 3], "sn-5")).toMatchObject({ survivor: { name: "sn-5" }, rejoining: ["h1:7003"] });
  expect(planWithout([1, 2])).toMatchObject({ lostSuperNodes: [], rejoining: [] });
});

test("two of four machines get a leader without giving up a DataNode, but one of three does not", () => {
  const without = (nodes, quorum) => {
    const { map, ...rest } = observedMembers({ nodes, hosts: [..."abcd"], leader: 0, away: [2, 3], dead: [2, 3] });
    const set = { nodes: map.nodes.map(({ number }) => number), ...quorum };
    const partitions = map.partitions.map((configuration) => ({ ...configuration, sets: [set] }));
    return planRecovery({ ...rest, map: { ...map, partitions } }, true);
  };
  expect(without(4, { w: 3, r: 2 })).toMatchObject({ survivor: { name: "sn-1" }, lostNodes: [], losing: 0 });
  expect(() => without(3, { w: 2, r: 2 })).toThrow("too few DataNodes answer");
});

test("a recovery that was interrupted after the SuperNode's restart continues with the DataNodes", () => {
  expect(plan({ at: ["h1"], leader: 1, dead: [2, 3] })).toMatchObject({ lostSuperNodes: [], lostNodes: [2, 3] });
});

test.each([
  ["a majority answers", { away: [3], dead: [3] }, "sn-1 and sn-2 answer, and are a majority"],
  ["two of five SuperNodes answer", { at: ["h1", "h2", "h3", "h4", "h5"], away: [3, 4, 5] }, "Stop the others first"],
  ["a DataNode of a lost machine answers", { away: [2, 3], dead: [3] }, "dn-2 answers at h2:72"],
  ["no SuperNode answers", { away: [1, 2, 3], dead: [2, 3] }, "no SuperNode answers"],
  ["all files have a quorum", { at: ["h1"], leader: 1, dead: [2] }, "all files have a quorum"],
  ["a partition has no survivor", { nodes: 4, away: [2, 3], dead: [2, 3, 4] }, "no replica of 1 partition is left"],
])("a recovery is refused if %s", (_, world, words) => {
  expect(() => plan(world)).toThrow(words);
});

test("the SuperNodes alone are recovered only if the silent ones cannot go on behind a network partition", () => {
  const only = (dead) => planRecovery(observedMembers({ nodes: 3, hosts: [..."abc"], leader: 0, away: [2, 3], dead }), true);
  expect(only([3])).toMatchObject({ lostSuperNodes: [{ name: "sn-2" }, { name: "sn-3" }], lostNodes: [], quorum: { n: 3 } });
  expect(() => only([2, 3])).toThrow("too few DataNodes answer");
});
