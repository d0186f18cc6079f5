/** On which disks a single machine runs its SuperNodes. e2e/machines/any-disk.test.ts runs them. */
import { expect, test } from "bun:test";
import { NodeState, Standing } from "../../../src/core/wire/generated/messages.ts";
import { planFurther } from "../../../src/host/supervisor/machines/further-plan.ts";

/** Four disks. `on` has the disk of each further member, by the offset of its port. */
function plan({
  on = { 1: 2, 2: 3 },
  away = [],
  emptied = [],
  standings = {},
  first = 1,
  wanted = 3,
  isRecorded = true,
  others,
}) {
  const identity = (diskId) => ({ diskId, clusterId: "c" });
  const directories = [1, 2, 3, 4]
    .filter((disk) => !away.includes(disk))
    .map((disk) => ({
      path: `/${disk}`,
      dataNodes: [{ identity: identity(`d${disk}`) }],
      further: [1, 2].map((portOffset) => ({
        portOffset,
        identity: on[portOffset] === disk && !emptied.includes(disk) ? identity(`s${portOffset}`) : undefined,
      })),
    }));
  const members = [0, ...Object.keys(on).map(Number)].map((at) => ({ number: at + 1, diskId: `s${at}`, address: `h:700${at}` }));
  members.push(...(others ?? []).map((host, at) => ({ number: 10 + at, diskId: host, address: `${host}:7000` })));
  const stateOf = (disk) => (away.includes(disk) ? NodeState.DOWN : NodeState.UP);
  const nodes = [1, 2, 3, 4].map((disk) => ({ diskId: `d${disk}`, standing: standings[disk], state: stateOf(disk) }));
  const furtherOn = Object.fromEntries(Object.entries(isRecorded ? on : {}).map(([at, disk]) => [at, `d${disk}`]));
  const steps = planFurther({
    map: { members, nodes, supernodes: members.map(({ address }) => address) },
    machine: { name: "h", port: 7000 },
    wanted,
    isOneOfSeveral: others !== undefined,
    record: { superNodeIn: `/${first}`, furtherOn },
    directories,
    serving: directories,
    isFirstServing: !away.includes(first),
  });
  return steps.map((one) => (one.step === "join" ? `700${one.portOffset} joins on ${one.home.path}` : `sn-${one.number} leaves`));
}

test.each([
  ["all are in place", {}, []],
  ["one is missing", { on: { 1: 2 } }, ["7002 joins on /3"]],
  ["an existing store has not asked for any", { on: {}, wanted: 1 }, []],
  ["five are wanted", { wanted: 5 }, ["7003 joins on /4", "7004 joins on /4"]],
  ["a fourth is no longer wanted", { on: { 1: 2, 2: 3, 3: 4 } }, ["sn-4 leaves"]],
  ["a disk is away", { away: [2] }, []],
  ["other disks have taken over the share of a disk", { away: [2], standings: { 2: Standing.REPLACED } }, []],
  ["a disk was declared dead", { away: [2], standings: { 2: Standing.DEAD } }, ["sn-2 leaves"]],
  ["a disk is being drained", { standings: { 3: Standing.DRAINING } }, ["sn-3 leaves"]],
  ["one has left a drained disk", { on: { 1: 2 }, standings: { 3: Standing.DRAINING } }, ["7002 joins on /4"]],
  ["the directory of one was emptied", { emptied: [3] }, ["7002 joins on /3"]],
  ["the first has moved to the disk of another", { first: 2 }, ["sn-2 leaves"]],
  ["only one is wanted", { wanted: 1 }, ["sn-2 leaves", "sn-3 leaves"]],
  ["only one is wanted, but the first is away", { wanted: 1, away: [1] }, []],
  ["they were started by hand", { wanted: 1, emptied: [2, 3], isRecorded: false }, []],
  ["three machines have one", { on: {}, wanted: 2, others: ["x", "y"] }, ["7001 joins on /2"]],
  ["only two machines have one", { on: {}, wanted: 2, others: ["x"] }, []],
  ["five machines have one", { on: {}, wanted: 2, others: ["w", "x", "y", "z"] }, []],
  [
    "the machine replaces one that had two",
    { on: { 1: 9 }, wanted: 2, others: ["x", "y", "z"], isRecorded: false },
    ["7001 joins on /2"],
  ],
])("the plan for the further SuperNodes when %s", (_, world, steps) => {
  expect(plan(world)).toEqual(steps);
});
