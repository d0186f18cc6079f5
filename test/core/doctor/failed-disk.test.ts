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

function withStripes(counts: object): World {
  const sizes = { copyBytes: 0, shardBytes: 9, codedBytes: 9, waitingBytes: 0, restoringBytes: 9 };
  return { status: { storage: { k: 0, m: 0, ...sizes, spares: [], waitsFor: [], collectingWaitsFor: [], ...counts } } };
}

function withFile(file: object, fewShards: string[] = []): World {
  return { files: { checked: 1, isAll: true, sameNames: [], thin: [{ path: "/f", n: 3, lacking: [], ...file }], fewShards } };
}

test.each([
  ["stripes of a former code need its shards", withStripes({ unreadable: 1 }), false],
  ["a file needs its shards", withFile({ copies: 1 }, ["/f"]), false],
  ["the others have lost their copies of a chunk", withFile({ copies: 0 }), false],
  ["a holder is only slow", withStripes({ unreadable: 1, unanswered: 1 }), true],
  ["a file has one copy left", withFile({ copies: 1 }), true],
  ["a file was lost on other disks", withFile({ copies: 0, lostVersion: 1 }), true],
])("the advice says whether a disk is needed if %s", (_, world, isSpare) => {
  expect(adviceFor(world, { refusedByPeers: [1] }).includes("The other disks have everything")).toBe(isSpare);
  const withoutSpare = adviceFor({ ...TWO_DISKS, ...world });
  expect(withoutSpare).toContain("qdfs recover --accept-loss");
  expect(withoutSpare.includes("acknowledged is kept")).toBe(isSpare);
});

test("a recovery promises no data that only the lost disks may have", () => {
  const world = { nodes: 3, dead: [1, 2] };
  for (const more of [{}, observationsOf(world)]) expect(adviceFor(world, more)).not.toContain("acknowledged is kept");
});
