/** The doctor's commands fit the way in which the servers were started. */
import { expect, test } from "bun:test";
import { byCause } from "../../../src/core/doctor/causes.ts";
import { diagnose } from "../../../src/core/doctor/diagnose.ts";
import { commonLaunch } from "../../../src/core/doctor/launch.ts";
import { observedMembers } from "./fakes.ts";

/** The commands for three machines with two disks each: dn-1 and dn-4 on h1, and so on. */
function commands(launch, failures, diskProblems = []) {
  const observations = observedMembers({ nodes: 6, hosts: ["h1", "h2", "h3", "h1", "h2", "h3"], ...failures });
  const nodes = observations.map.nodes.map((node) => ({ ...node, grpc: `${node.hostId}:710${node.number}` }));
  const findings = byCause(diagnose({ ...observations, diskProblems, map: { ...observations.map, nodes, launch } }));
  const lines = findings.filter(({ severity }) => severity !== "note").flatMap(({ fix }) => fix);
  return [...new Set(lines.map((line) => line.split("   #")[0]))].filter((line) => !/^qdfs (ls|drain)/.test(line));
}

const PACKAGED = { listed: true, unit: "qdfs-server" };

test("with a list, a failed disk, a failed machine and a lost majority each have one command", () => {
  const start = "systemctl start qdfs-server";
  expect(commands(PACKAGED, { dead: [2] })).toEqual([start, "qdfs replace dn-2"]);
  expect(commands(PACKAGED, { dead: [2, 5], away: [2] })).toEqual([start, "qdfs replace h2", "qdfs retire h2 --dead"]);
  expect(commands(PACKAGED, { dead: [2, 3, 5, 6], away: [2, 3], leader: 0 })).toEqual([start, "qdfs recover --accept-loss"]);
  expect(commands({ listed: true, unit: "" }, { dead: [2] })).toEqual(["qdfs server LIST", "qdfs replace dn-2"]);
});

test("a disk that its machine reports gets a physical step in place of a restart", () => {
  const reported = (fault, address = "h2:7102") => [
    { machine: "h2", directory: "/my disk", fault, error: "why", addresses: [address] },
  ];
  for (const fault of ["unmounted", "hung", "foreign", "failed", "empty"])
    expect(commands(PACKAGED, { dead: [2] }, reported(fault))).toEqual([
      expect.stringMatching(/^# on h2: .*'\/my disk'/),
      "qdfs replace dn-2",
    ]);
  expect(commands(PACKAGED, {}, reported("empty", "h2:7109"))).toEqual([]);
});

test("lost SuperNodes on running machines are recovered without giving up a DataNode", () => {
  expect(commands(PACKAGED, { dead: [1, 2], away: [1, 2], leader: 0 })).toContain("qdfs recover --only-supernodes");
  expect(commands(PACKAGED, { dead: [1, 4, 2], away: [1, 2], leader: 0 })).toContain("qdfs recover --only-supernodes");
  expect(commands(PACKAGED, { away: [2] })).toContain("qdfs remove sn-2");
});

test("failed disks with copies of the same files are replaced by one command", () => {
  expect(commands(PACKAGED, { dead: [1, 2] })).toEqual(["systemctl start qdfs-server", "qdfs replace dn-1 dn-2 --accept-loss"]);
});

test("a cluster with one SuperNode can get its quorum back without new hardware", () => {
  expect(commands(PACKAGED, { at: ["h1"], dead: [2, 3, 5, 6] })).toContain("qdfs recover --accept-loss");
});

test("if all replicas of a partition are lost, the rest is salvaged, because a replacement would be refused", () => {
  expect(commands(PACKAGED, { dead: [1, 2, 3] })).toEqual([
    "systemctl start qdfs-server",
    "qdfs get -r --consistency eventual / DIR",
  ]);
});

test("without a leader, the rest is salvaged, too, because a recovery would be refused", () => {
  expect(commands(PACKAGED, { dead: [1, 2, 3, 5, 6], away: [2, 3], leader: 0 })).toEqual([
    "systemctl start qdfs-server",
    "qdfs get -r --consistency eventual / DIR",
  ]);
});

test("servers that their parent restarts are not started by hand, unless the cluster has others", () => {
  const starts = (supervisedNodes) =>
    commands({ listed: false, unit: "", supervisedNodes }, { dead: [2], away: [2] })
      .filter((line) => line.includes(" DIR"))
      .map((line) => line.split(" ")[1]);
  expect(starts(6)).toEqual(["server"]);
  for (const count of [0, 5]) expect(starts(count).toSorted()).toEqual(["datanode", "supernode"]);
});

test.each(["qdfs-datanode", "qdfs-supernode"])("if a server runs in %s, the others are started with systemctl", (unit) => {
  const lines = commands(commonLaunch([{ listed: false, unit }]), { dead: [2, 5], away: [2] });
  expect(lines).toContainValues(["systemctl start qdfs-datanode", "systemctl start qdfs-supernode", "qdfs remove --dead dn-2"]);
  expect(lines.filter((line) => /^qdfs (datanode|supernode)/.test(line))).toEqual([]);
});

test("most DataNodes decide, and only the package's own units get into commands", () => {
  const other = { listed: false, unit: "x; reboot" };
  expect(commonLaunch([other, PACKAGED, PACKAGED])).toEqual(PACKAGED);
  expect(commonLaunch([other])).toEqual({ listed: false, unit: "" });
});

test("disks that held most SuperNodes are replaced by one command, because each alone would be refused", () => {
  const replacements = (away, leader) => {
    const world = { nodes: 7, n: 7, w: 4, r: 4, hosts: Array(7).fill("h1"), at: Array(5).fill("h1"), dead: [1, 2, 3] };
    return commands(PACKAGED, { ...world, away, leader }).filter((line) => line.startsWith("qdfs replace"));
  };
  expect(replacements([1, 2, 3], 0)).toEqual(["qdfs replace dn-1 dn-2 dn-3"]);
  expect(replacements([1, 2], 3)).toEqual(["qdfs replace dn-1", "qdfs replace dn-2", "qdfs replace dn-3"]);
});
