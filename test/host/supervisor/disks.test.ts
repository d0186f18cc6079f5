/** Missing, foreign and hung disks. test/e2e/machines/machines-disks.test.ts has real mounts and processes. */
import { expect, test } from "bun:test";
import { mkdirSync, readdirSync, renameSync } from "node:fs";
import { join } from "node:path";
import { writeIdentity } from "../../../src/adapters/storage/files/identity.ts";
import { formatClusterSecret, machineKeyOf } from "../../../src/core/access/cluster-secret.ts";
import { QdfsError } from "../../../src/core/base/errors.ts";
import { BlockedThreads } from "../../../src/host/supervisor/blocked-threads.ts";
import { inspectDirectory, unusableDirectory, visitDirectory } from "../../../src/host/supervisor/machines/directories.ts";
import { Disks } from "../../../src/host/supervisor/machines/disks.ts";
import { parseMachineList } from "../../../src/host/supervisor/machines/machine-list.ts";
import { readMachineRecord, writeMachineRecord } from "../../../src/host/supervisor/machines/machine-record.ts";
import { MachineState } from "../../../src/host/supervisor/machines/machine-state.ts";
import { mustAwaitDisks, problemsOf, sortDirectories } from "../../../src/host/supervisor/machines/own-disks.ts";
import { planStart } from "../../../src/host/supervisor/machines/start-plan.ts";
import { temporaryDirs } from "../../support/temporary-dirs.ts";

const newDirectory = temporaryDirs();
const SECRET = formatClusterSecret(new Uint8Array(32));
const OWNER = { name: "node1", list: parseMachineList(["http://node{1...3}/data"]), secret: SECRET };
const RECORD = {
  revision: 1,
  clusterId: "c1",
  name: "node1",
  token: "t",
  machineKey: machineKeyOf(SECRET),
  slots: {},
  copies: 3,
  isFounding: false,
};
const UNMOUNTED = unusableDirectory("/data", new QdfsError("DATA_DIR_UNUSABLE", "no disk is mounted"), "unmounted");
let disksMade = 0;

function disk(change = {}): string {
  const [path, record, node] = [join(newDirectory(), "disk"), { ...RECORD, ...change }, ++disksMade];
  mkdirSync(join(path, "dn1"), { recursive: true });
  writeIdentity(join(path, "dn1"), { role: "datanode", clusterId: record.clusterId, node, diskId: `${node}`.padStart(16, "0") });
  writeMachineRecord(path, record, undefined);
  return path;
}

const sorted = (...paths: string[]) =>
  sortDirectories(
    paths.map((path) => inspectDirectory(path, undefined)),
    OWNER,
  );

test("only the disks of other machines and clusters are left out", () => {
  const faults = (...paths: string[]) => sorted(...paths).map(({ fault }) => fault ?? "own");
  expect(faults(disk({ name: "node2", revision: 9 }), disk())).toEqual(["foreign", "own"]);
  expect(faults(disk({ clusterId: "c2", machineKey: "other" }), disk())).toEqual(["foreign", "own"]);
  expect(faults(disk({ clusterId: "c2" }), disk(), disk())).toEqual(["foreign", "own", "own"]);
});

test("a machine waits for a disk only if it can neither resume nor join", () => {
  expect(mustAwaitDisks([UNMOUNTED, ...sorted(disk())], { ...OWNER, secret: undefined })).toBe(false);
  expect(mustAwaitDisks([UNMOUNTED], OWNER)).toBe(false);
  expect(mustAwaitDisks([UNMOUNTED], { ...OWNER, secret: undefined })).toBe(true);
  expect(mustAwaitDisks([UNMOUNTED, ...sorted(newDirectory())], { ...OWNER, list: [OWNER.list[0]] })).toBe(true);
  expect(mustAwaitDisks(sorted(disk({ name: "node2" })), OWNER)).toBe(true);
});

test.each(["node1", "node2"])("no cluster is founded while %s lacks a disk", (lacking) => {
  const report = (name) => ({
    name,
    list: "L",
    clusterId: "",
    diskProblems: name === lacking ? problemsOf(name, [UNMOUNTED]) : [],
  });
  const plan = planStart({ ...report("node1"), first: "node1", holds: "empty" }, new Map([["node2", report("node2")]]));
  expect(plan).toEqual({ step: "wait", why: expect.stringContaining(`/data on ${lacking} is not used`) });
});

test("a hung disk gets one call, holds up no other disk, and catches up when it answers", async () => {
  const [hung, good] = [disk(), disk()];
  const release = Promise.withResolvers<void>();
  let calls = 0;
  const visit = async (call, onBegin) => {
    onBegin();
    if (call.path === hung && ++calls > 0) await release.promise;
    return visitDirectory(call);
  };
  const state = await MachineState.open({ ...RECORD, token: "new" }, new Disks([hung, good], undefined, { visit }, 1));
  const tokens = () => [hung, good].map((path) => readMachineRecord(path, undefined).token);
  await state.refresh();
  expect([state.directories[0].fault, await state.recordRoots(), tokens(), calls]).toEqual(["hung", [good], ["t", "new"], 1]);
  release.resolve();
  await Bun.sleep(1);
  await state.refresh();
  await state.persist();
  expect([state.directories[0].fault, tokens()]).toEqual([undefined, ["new", "new"]]);
});

test("the record goes neither into an empty directory nor onto a disk that was swapped since the last inspection", async () => {
  const [own, swapped, emptied, empty] = [disk(), disk(), disk(), newDirectory()];
  const state = await MachineState.open(
    RECORD,
    new Disks([own, swapped, emptied, empty], undefined, { visit: async (call) => visitDirectory(call) }),
  );
  for (const path of [swapped, emptied]) renameSync(path, `${path}-away`);
  renameSync(disk({ name: "node2" }), swapped);
  mkdirSync(emptied);
  state.update({ token: "new" });
  await state.persist();
  expect([own, swapped].map((path) => readMachineRecord(path, undefined).token)).toEqual(["new", "t"]);
  expect([readdirSync(empty), readdirSync(emptied)]).toEqual([[], []]);
});

test("a process is blocked if a thread stays in one uninterruptible call, and not if it is busy or idle", () => {
  let status = "";
  const threads = new BlockedThreads(() => [status]);
  const at = (seconds: number, state: string, switches: number) => {
    status = `State:\t${state}\nPid:\t7\nvoluntary_ctxt_switches:\t${switches}\n`;
    return threads.isBlocked(7, seconds * 1_000);
  };
  expect([at(0, "S", 1), at(10, "S", 1), at(20, "D", 2), at(30, "D", 3), at(31, "D", 3)]).not.toContain(true);
  expect([at(40, "D", 3), at(41, "D", 3), at(42, "D", 4)]).toEqual([true, true, false]);
});
