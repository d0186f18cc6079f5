/** The names of disks and machines, as owners read and type them. */

import { expect, test } from "bun:test";
import { mkdirSync, symlinkSync } from "node:fs";
import { relative, resolve } from "node:path";
import { ownHostId } from "../../../src/adapters/runtime/host-id.ts";
import { parseLocally } from "../../../src/cli/flags/relative-disk.ts";
import { silentNodes } from "../../../src/client/admin/replace.ts";
import { formatAuthor } from "../../../src/core/cluster/accounts.ts";
import { parseNodeSelector, parseNodesSelector } from "../../../src/core/cluster/membership/node-names.ts";
import { machineName, nodeLabelIn } from "../../../src/core/cluster/membership/places.ts";
import { byCause } from "../../../src/core/doctor/causes.ts";
import { diagnose } from "../../../src/core/doctor/diagnose.ts";
import { finding } from "../../../src/core/doctor/finding.ts";
import { observedHeadline } from "../../../src/core/doctor/headline.ts";
import { hostRows } from "../../../src/core/doctor/health-rows.ts";
import { managedStart } from "../../../src/core/doctor/launch.ts";
import { diskColumns, formatNodeState, nodeRow } from "../../../src/core/views/cluster.ts";
import { formatStorageStatus } from "../../../src/core/views/storage.ts";
import { type ClusterMap, Standing } from "../../../src/core/wire/generated/messages.ts";
import { scratch } from "../../support/harness.ts";
import { mapOf, observationsOf, observedMembers } from "../doctor/fakes.ts";

const HOSTS = ["a", "a", "b", "b", "c", "c"];
const PATHS = ["/mnt/d1", "/mnt/d2", "/mnt/d1", "/mnt/big/qdfs", "/mnt/d1", "/mnt/d10"];

function placed(map: ClusterMap, paths = PATHS): ClusterMap {
  const nodes = map.nodes.map((node) => ({ ...node, grpc: `${node.hostId}:710${node.number}` }));
  return { ...map, nodes, directories: paths.map((path, index) => ({ node: index + 1, path })) };
}
const MAP = placed(mapOf({ nodes: 6, hosts: HOSTS }));

test.each([
  ["/mnt/d2", 2],
  ["/mnt//d2/", 2],
  ["/mnt/d2/dn1", 2],
  ["b:/mnt/d1", 3],
  ["C:/mnt/d1", 5],
  ["/mnt/big", 4],
])("%s selects dn-%d", (text, number) => {
  expect(parseNodeSelector(text)(MAP)).toBe(number);
});

test("a place with several DataNodes, or with none, selects no single one", () => {
  expect(() => parseNodeSelector("/mnt/d1")(MAP)).toThrow("dn-1, dn-3 and dn-5: give its machine, too, as in a:/mnt/d1");
  expect(() => parseNodeSelector("b")(MAP)).toThrow("b belongs to dn-3 and dn-4");
  expect(parseNodesSelector("b")(MAP)).toEqual([3, 4]);
  for (const text of ["/", "/mnt/d", "b:/mnt/d2", "x:/mnt/d2", "/mnt/d2/other"])
    expect(() => parseNodeSelector(text)(MAP)).toThrow(`no DataNode at ${text}`);
});

test("a missing disk keeps its path until another disk runs there", () => {
  const down = mapOf({ nodes: 6, hosts: HOSTS, dead: [2] });
  expect(nodeLabelIn(placed(down), 2)).toBe("dn-2 (a:/mnt/d2)");
  const swapped = placed(down, PATHS.with(0, "/mnt/d2"));
  expect(nodeLabelIn(swapped, 2)).toBe("dn-2 (a)");
  expect(parseNodeSelector("/mnt/d2")(swapped)).toBe(1);
});

test("a machine that nobody has named is called by its address, or on loopback by its host name", () => {
  const nameAt = (grpc: string) => machineName({ ...MAP.nodes[0], hostId: "nas-0123456789ab", grpc });
  expect(["10.0.0.5:7101", "127.0.0.1:7101"].map(nameAt)).toEqual(["10.0.0.5", "nas"]);
});

test("the doctor and replace call a machine as status does", () => {
  const observed = observationsOf({ nodes: 3, hosts: Array(3).fill("nas-0123456789ab"), dead: [3] });
  const nodes = observed.map.nodes.map((node) => ({ ...node, grpc: `127.0.0.1:710${node.number}` }));
  const observations = { ...observed, map: { ...observed.map, nodes } };
  expect(hostRows(observations).map(({ machine }) => machine)).toEqual(["nas"]);
  expect(diagnose(observations).find(({ kind }) => kind === "host-exposed").examples[0]).toStartWith("nas (dn-1 and dn-2): ");
  expect(silentNodes(observations, [{ machine: "NAS" }]).map(({ number }) => number)).toEqual([3]);
});

test("a machine is one finding only while none of its servers answers", () => {
  const seen = (dead: number[], away: number[]) => {
    const observed = observedMembers({ nodes: 6, hosts: HOSTS, at: ["a", "b", "c"], dead, away, n: 5, w: 3, r: 3 });
    const observations = { ...observed, map: placed(observed.map) };
    const kinds = diagnose(observations).flatMap(({ kind }) => (kind.endsWith("-down") ? kind : []));
    return [kinds, observedHeadline(observations).sentence.replace(/.* but /, "")];
  };
  expect(seen([5, 6], [3])).toEqual([["machine-down"], "the machine c does not answer."]);
  expect(seen([5, 6], [])).toEqual([["node-down", "node-down"], "dn-5 (c:/mnt/d1) and dn-6 (c:/mnt/d10) do not answer."]);
  expect(seen([6], [3])).toEqual([["standby-down", "node-down"], "dn-6 (c:/mnt/d10) does not answer."]);
});

test.each(["", "qdfs"])("the advice for several machines that are down starts each of them (unit %j)", (unit) => {
  const fix = ["b", "c", "c"].map((host) => managedStart({ launch: { listed: true, unit } }, "datanode", `${host}:7101`));
  const [joined] = byCause([finding("machine-down", "warning", "b and c do not answer", { fix })]);
  expect(joined.fix).toEqual(fix.slice(0, 2));
});

test("the state of a DataNode says that it is full, or that its drain has finished", () => {
  const [status] = observationsOf({ full: [1] }).status.nodes;
  expect(formatNodeState(nodeRow(status))).toBe("up, full");
  const node = { ...status.node, full: false, standing: Standing.DRAINING };
  const states = [{ partitions: 1 }, { partitions: 0, mayHoldShards: true }, { partitions: 0 }];
  expect(states.map((left) => formatNodeState(nodeRow({ ...status, node, ...left })))).toEqual([
    "draining",
    "draining",
    "drained",
  ]);
});

test("without a leader, the space in shards is unknown, and not zero", () => {
  const { status } = observedMembers({ leader: 0, status: { storage: { k: 2, m: 2, shardBytes: 0, copyBytes: 0 } } });
  expect(formatStorageStatus(status)).toEqual([expect.stringMatching(/^storage 2\+2: .* unknown/)]);
});

test("people read the root key's account as the root key", () => {
  expect(["s3-of-up", "root"].map(formatAuthor)).toEqual(["root key", "root"]);
});

test("the table of disks shows no figures for one that is down", () => {
  const rows = observationsOf({ dead: [2] }).status.nodes.map(nodeRow);
  const figures = rows.map((row) =>
    diskColumns(rows)
      .slice(-2)
      .map(({ cell }) => cell(row)),
  );
  expect(figures.slice(0, 2)).toEqual([
    ["10.0 GiB", expect.stringContaining("GiB")],
    ["-", "-"],
  ]);
});

test("a SuperNode is a part of the finding about a lost disk only on that disk's machine", () => {
  const problems = (dead: number[]) => {
    const observed = observedMembers({ nodes: 6, hosts: HOSTS, at: ["a", "b", "c"], dead, away: [3], n: 5, w: 3, r: 3 });
    const map = { ...placed(observed.map), launch: { listed: true, unit: "" } };
    return byCause(diagnose({ ...observed, map })).filter(({ kind }) => kind.endsWith("-down"));
  };
  expect(problems([6])).toMatchObject([
    { kind: "node-down", examples: expect.arrayContaining([expect.stringContaining("sn-3")]) },
  ]);
  expect(problems([1]).map(({ kind }) => kind)).toEqual(["node-down", "standby-down"]);
  expect(problems([]).map(({ kind }) => kind)).toEqual(["standby-down"]);
});

test("a relative path names a disk of this machine, also through a link, and never one of another machine", async () => {
  using top = scratch();
  mkdirSync(`${top.path}/real`);
  symlinkSync("real", `${top.path}/link`);
  const paths = [resolve("data/d2"), `${top.path}/link`];
  const far = placed(mapOf({ nodes: 4, hosts: ["far", "far", "near", "near"] }), [...paths, ...paths]);
  const map = { ...far, nodes: far.nodes.map((node) => (node.number > 2 ? { ...node, hostId: ownHostId() } : node)) };
  const names = ["data/d2", "./data/d2/", "./data", relative(".", `${top.path}/real`)];
  const select = async (name: string, within = map) => (await parseLocally(name, parseNodeSelector))(within);
  expect(await Promise.all(names.map((name) => select(name)))).toEqual([3, 3, 3, 4]);
  await expect(select("./other")).rejects.toThrow(`no DataNode at near:${resolve("other")}`);
  await expect(select("data/d2", far)).rejects.toThrow("this machine, which has no disk");
});
