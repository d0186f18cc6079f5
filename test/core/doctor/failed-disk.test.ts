/** Which way on the doctor names for an outdated or lost disk. e2e/machines/failed-disk-advice.test.ts runs the commands. */
import { expect, test } from "bun:test";
import { planRecovery } from "../../../src/client/admin/recover.ts";
import { diagnose } from "../../../src/core/doctor/diagnose.ts";
import type { Observations } from "../../../src/core/doctor/observations.ts";
import { observationsOf, single, type World } from "./fakes.ts";

const TWO_DISKS = { nodes: 2, n: 2, w: 2, r: 1 };

function listed(world: World): Observations {
  const observed = observationsOf({ dead: [1], ...world });
  return { ...observed, map: { ...observed.map, launch: { listed: true } } };
}

function adviceFor(world: World, more: Partial<Observations> = {}): string {
  return diagnose({ ...listed(world), ...more })
    .flatMap(({ fix }) => fix)
    .join("\n");
}

test.each([TWO_DISKS, { nodes: 4 }])("an outdated disk is replaced if the others have everything: %j", (world) => {
  const problem = { machine: "h1", directory: "/d", fault: "failed", outdated: "datanode", error: "", addresses: ["h1:71"] };
  for (const evidence of [{ refusedByPeers: [1] }, { diskProblems: [problem] }]) {
    expect(adviceFor(world, evidence)).toContain("qdfs replace dn-1 ");
    expect(adviceFor(world, evidence)).not.toContain("--restored");
  }
});

test.each([
  ["it may have the only copy of a write", { w: 1, r: 3 }, {}],
  ["a silent DataNode could know of a fork", { nodes: 6, dead: [1, 4] }, {}],
  ["two replicas are outdated", { dead: [1, 2] }, { refusedByPeers: [1, 2] }],
  ["the history has forked", {}, { fork: { rolledBack: [1], witnesses: [2] } }],
])("an outdated disk is not replaced if %s", (_, world, more) => {
  const advice = adviceFor(world, { refusedByPeers: [1], ...more });
  expect(advice).toMatch(/--restored .*revoked keys may come back/);
  expect(advice).not.toContain("qdfs replace dn-1");
});

test.each([
  ["one of two disks", TWO_DISKS],
  ["one of two disks, after N was lowered", { nodes: 2, n: 1, w: 1, r: 1, partitions: [single([1, 2], 2, 1)] }],
  ["one of three disks that every write needs", { nodes: 3, w: 3, r: 1 }],
])("a recovery is advised and accepted without %s", (_, world) => {
  expect(adviceFor(world)).toContain("qdfs recover --accept-loss");
  expect(planRecovery(listed(world))).toMatchObject({ lostNodes: [1], losing: 0 });
});

test("no recovery is advised while enough disks are left for a write", () => {
  for (const world of [{ nodes: 3 }, { ...TWO_DISKS, nodes: 3 }]) expect(adviceFor(world)).not.toContain("qdfs recover");
});
