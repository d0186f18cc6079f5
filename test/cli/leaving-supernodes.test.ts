/** When a command may give up the SuperNode on a disk that leaves. e2e/machines/any-disk.test.ts has real servers. */
import { afterEach, expect, mock, spyOn, test } from "bun:test";
import { continueWithoutDisks, whyDiskIsNeeded } from "../../src/cli/machines/leaving-supernodes.ts";
import * as local from "../../src/cli/machines/local-repair.ts";
import { testMap, testNode } from "../client/fakes.ts";
import { codeFrom } from "../support/refusal.ts";

afterEach(() => mock.restore());

/** Three disks, each with a DataNode and a SuperNode. The servers with the numbers in `up` answer. */
function observe(up: number[], hosts = "hhh") {
  const nodes = [1, 2, 3].map((number) => ({ ...testNode(number), grpc: `${hosts[number - 1]}:710${number}` }));
  const members = [1, 2, 3].map((number) => ({ number, address: `${hosts[number - 1]}:700${number}` }));
  const supernodes = members.map(({ address }) => address);
  return {
    map: testMap({ nodes, members, supernodes, voters: [{ numbers: [1, 2, 3] }], launch: { listed: true } }),
    nodes: new Map(up.map((number) => [number, { answer: {} }])),
    superNodes: members.map((one, at) => ({ ...one, answer: up.includes(one.number) ? { beside: nodes[at].grpc } : "down" })),
    status: up.length > 1 ? { raised: [] } : undefined,
  };
}

const AGREED = { dryRun: false, acceptLoss: true };
const MACHINE = [{ machine: "h" }];

test("the last SuperNode continues without those on the replaced disks", async () => {
  const repair = mock();
  spyOn(local, "localRepair").mockResolvedValue(repair);
  expect(await continueWithoutDisks(observe([3]), MACHINE, AGREED)).toContain("sn-3 continues without sn-1 and sn-2");
  expect(repair.mock.calls).toEqual([
    [{ step: "continue-alone", lost: ["h:7001", "h:7002"], rejoining: [], replaced: ["h:7101", "h:7102"] }],
  ]);
});

test.each([
  ["no disk has failed", { ...observe([3]), nodes: observe([1, 2, 3]).nodes }, {}, undefined],
  ["a majority is left", observe([2, 3]), {}, undefined],
  ["the others may run on another machine", observe([3], "hhi"), {}, undefined],
  ["nobody has accepted the loss", observe([3]), { acceptLoss: false }, "WRONG_STATE"],
  ["it is a dry run", observe([3]), { dryRun: true }, "CLUSTER_WAITING"],
])("no SuperNode is given up if %s", async (_, observations, flags, code) => {
  const repair = mock();
  spyOn(local, "localRepair").mockResolvedValue(repair);
  expect(await codeFrom(continueWithoutDisks(observations, MACHINE, { ...AGREED, ...flags }))).toBe(code);
  expect(repair).not.toHaveBeenCalled();
});

test.each([
  ["no SuperNode leads", observe([3])],
  ["the SuperNode at h:7001 is still on it", observe([1, 2, 3])],
  ["the cluster needs the SuperNode at h:7001, and its machine has no other disk for it", observe([1, 2], "hij")],
])("a disk must not be wiped while %s", (why, observations) => {
  expect(whyDiskIsNeeded(observations, observations.map.nodes[0])).toBe(why);
});

test.each([
  ["no SuperNode runs on it", observe([2, 3]), 1],
  ["its machine leaves a majority behind", observe([1, 2, 3], "hij"), 1],
  ["a successor has its address", observe([1, 2, 3]), 9],
])("a disk is not needed if %s", (_, observations, number) => {
  expect(whyDiskIsNeeded(observations, { ...observations.map.nodes[0], number })).toBeUndefined();
});
