/** When a machine may be retired, which accounts are its own, and when it knows that it has left. */
import { expect, test } from "bun:test";
import { formatSecretsLeft, keepsAccountsOf, revokeMachine } from "../../../src/cli/machines/departure.ts";
import { withStorage } from "../../../src/core/cluster/capacity/storage-plan.ts";
import { accountLabel, accountsOf, sharesLabel } from "../../../src/core/cluster/membership/machines.ts";
import { planRetirement } from "../../../src/core/cluster/membership/retirement.ts";
import { Standing } from "../../../src/core/wire/generated/messages.ts";
import { hasTakenOver, refuseIfLeft } from "../../../src/host/supervisor/machines/leaving-plan.ts";
import { parseMachineList } from "../../../src/host/supervisor/machines/machine-list.ts";
import { formerNameOf, mergeRenames } from "../../../src/host/supervisor/machines/renames.ts";
import { mayBeRetired } from "../../../src/host/supervisor/machines/start-plan.ts";
import { testMap, testNode } from "../../client/fakes.ts";

/** A DataNode on each of these hosts, with the disks d1, d2 …. The only SuperNode is on `a`. */
function mapOf(hosts, more = {}) {
  const nodes = [...hosts].map((hostId, at) => ({
    ...testNode(at + 1),
    hostId,
    grpc: `${hostId}:710${at}`,
    diskId: `d${at + 1}`,
  }));
  return testMap({ nodes, supernodes: ["a:7000"], ...more });
}

/** The machine `b`, with a directory for each disk ID. Undefined stands for an empty one. */
function machineWith(diskIds, disks = {}) {
  const directories = diskIds.map((diskId) => ({
    superNode: {},
    dataNodes: [{ identity: diskId && { diskId, clusterId: "c1" } }],
  }));
  return { record: { name: "b", clusterId: "c1", disks }, directories };
}

test("a machine is retired only if the cluster can do without all its servers", () => {
  expect(planRetirement(mapOf("abcdd"), "d", false)).toMatchObject({ nodes: [4, 5], superNodes: [], machinesLeft: 3 });
  expect(() => planRetirement(mapOf("abcc"), "c", false)).toThrow(
    expect.objectContaining({ details: { hint: expect.stringContaining("qdfs quorum set majority,n=2") } }),
  );
  expect(() => planRetirement(mapOf("abcd"), "a", false)).toThrow("the only SuperNode");
  expect(() => planRetirement(mapOf("abcd"), "d", true)).toThrow("dn-4 is running");
  expect(() => planRetirement(mapOf("abcd"), "e", false)).toThrow("its machines are a, b, c and d");
});

test("a retirement that the erasure code rules out counts the DataNodes without all disks of the machine", () => {
  const map = withStorage(mapOf("aabbcc"), { k: 4, m: 2 });
  expect(() => planRetirement(map, "c", false)).toThrow("4+2 needs 6 DataNodes, and there are only 4");
});

test("the advice to wipe a replaced disk does not include the machine's other disks", () => {
  const advice = formatSecretsLeft({ machine: "b", nodes: [2], hadSuperNode: false, keepsAccounts: true });
  expect(advice).toStartWith("wipe or destroy the disk that held dn-2 on b.");
  expect(advice).toContain("Do not wipe a disk on which the replacement runs");
});

test("a repeated replacement does not take the new machine's token for the old one", () => {
  const withAccount = (id: string) => mapOf("abc", { accounts: [{ name: `machine-b-${id}`, role: "admin" }] });
  const [old, renewed] = [withAccount("000000"), withAccount("111111")];
  const interrupted = { ...renewed, nodes: renewed.nodes.with(1, { ...renewed.nodes[1], standing: Standing.DEAD }) };
  const advice = (before, after) => formatSecretsLeft({ machine: "b", keepsAccounts: keepsAccountsOf("b", before, after) });
  expect(advice(old, old)).toContain("still valid");
  expect(advice(old, renewed)).not.toContain("token");
  expect(advice(interrupted, renewed)).toContain("revoked only if the whole machine was replaced");
});

test("after an accepted loss, the advice is to keep the old disks", () => {
  const advice = formatSecretsLeft({ machine: "b", hadSuperNode: false, keepsAccounts: false, mayHoldLostData: true });
  expect(advice).toStartWith("lock away the old disks of b, which may have the only copies");
});

test("accounts with similar names, or with a name that two machines share, are not a machine's", () => {
  const long = "x".repeat(40);
  const names = ["machine-b-0a1b2c", "join-b-0a1b2c-3", "machine-b-2-0a1b2c", "machine-b", `machine-${long}-0a1b2c`];
  const map = mapOf(["b", `${long}1`, `${long}2`], { accounts: names.map((name) => ({ name, role: "admin" })) });
  expect(accountsOf(map, "b").map(({ name }) => name)).toEqual(names.slice(0, 2));
  expect(accountsOf(map, `${long}1`)).toEqual([]);
});

test("machines whose long names begin alike have accounts of their own, also if one has not started since the upgrade", () => {
  const [first, second] = ["1", "2"].map((end) => "x".repeat(40) + end);
  const nameOf = (label: string) => `machine-${label}-0a1b2c`;
  for (const ofFirst of [accountLabel(first), "x".repeat(40)]) {
    const accounts = [ofFirst, accountLabel(second)].map((label) => ({ name: nameOf(label), role: "admin" }));
    const map = mapOf([first, second], { accounts });
    expect(accountsOf(map, first).map(({ name }) => name)).toEqual([nameOf(ofFirst)]);
    expect(accountsOf(map, second).map(({ name }) => name)).toEqual([nameOf(accountLabel(second))]);
    expect([first, second].filter((machine) => sharesLabel(map, machine))).toEqual([]);
  }
});

test.each([
  ["all its disks were removed", machineWith(["old"]), false, true],
  ["it has a new disk, but a revoked token", machineWith(["old", undefined]), true, true],
  ["it has a new disk, and a valid token", machineWith(["old", undefined]), false, false],
  ["one disk is still a member", machineWith(["old", "d2"]), true, false],
  ["a member's disk is only unmounted", machineWith(["old", undefined], { place: "d2" }), true, false],
  ["its disks were emptied", machineWith([undefined], { place: "old" }), true, false],
])("whether a machine has left if %s", (_, machine, isRevoked, hasLeft) => {
  const check = expect(() => refuseIfLeft(mapOf("abc", { gone: [{ number: 9, diskId: "old" }] }), machine, isRevoked));
  if (hasLeft) check.toThrow("b has left cluster c1");
  else check.not.toThrow();
});

test("a machine revokes earlier accounts only once it has all the disks at its name", () => {
  const answers = [[undefined], ["d2"], ["d2", "d3"]].map((disks) => hasTakenOver(mapOf("abb"), machineWith(disks)));
  expect(answers).toEqual([false, false, true]);
});

test("a machine counts as renamed only if the list no longer has its old name", () => {
  const list = parseMachineList(["http://{a...c}/data"]);
  const former = (...names) =>
    formerNameOf(
      names.map((name) => ({ record: { name, revision: 1 } })),
      list,
      "b",
    );
  expect([former("x"), former("a"), former("x", "b"), former("127.0.0.1")]).toEqual(["x", undefined, undefined, undefined]);
  expect(mergeRenames(list, { b: "x" }, { x: "b", a: "c" })).toEqual({ x: "b" });
});

test("an empty machine waits only if nobody lists it, it has no DataNode, and some DataNode was removed", () => {
  const listing = (names: string) => new Map([["a", { name: "a", member: {}, machines: [...names] }]]);
  const gone = [{ number: 9, diskId: "d9" }];
  expect(mayBeRetired("d", listing("abc"), mapOf("abc", { gone }))).toBe(true);
  expect(mayBeRetired("d", listing("abcd"), mapOf("abc", { gone }))).toBe(false);
  expect(mayBeRetired("d", listing("abc"), mapOf("abcd", { gone }))).toBe(false);
  expect(mayBeRetired("d", listing("abc"), mapOf("abc"))).toBe(false);
});

test("the retirement of a machine is incomplete if its accounts cannot be told from another machine's", async () => {
  const codesFor = async (...hosts: string[]) => {
    const map = { nodes: [], supernodes: hosts.map((host) => `${host}:7000`) };
    const codes = [];
    await revokeMachine({}, { failLater: ({ code }) => codes.push(code) }, hosts[0], map);
    return codes;
  };
  const long = "a".repeat(40);
  expect([await codesFor(`${long}1`, `${long}2`), await codesFor("a1", "a2")]).toEqual([["INCOMPLETE"], []]);
});
