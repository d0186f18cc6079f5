/** The wording of advice on disks. test/e2e/disks/advice.test.ts runs the commands. */
import { expect, test } from "bun:test";
import { diagnose } from "../../../src/core/doctor/diagnose.ts";
import { addition, emptying, lostDiskChoice, moreCopies, moreMachines, moreRoom } from "../../../src/core/doctor/disk-advice.ts";
import { commonLaunch } from "../../../src/core/doctor/launch.ts";
import { ownStoreFlags } from "../../../src/core/doctor/other-port.ts";
import { Standing } from "../../../src/core/wire/generated/messages.ts";
import { observationsOf } from "./fakes.ts";

const SINGLE = { nodes: 1, n: 1, w: 1, r: 1 };
const SERVER = { storeCommand: "server", storeData: "/my data", storeNodes: 1, supervisedNodes: 1 };
const UP = { storeCommand: "up", storeData: "/data", storeNodes: 3, supervisedNodes: 3 };
const CHART = { helmRelease: "storage/files" };

function observed(launch, world) {
  const observations = observationsOf(world);
  const nodes = observations.map.nodes.map((node, index) => ({ ...node, grpc: `files-datanode-${index}.files:7101` }));
  return { ...observations, map: { ...observations.map, nodes, launch: { listed: false, unit: "", ...launch } } };
}

test.each([
  ["qdfs server '/my data' NEW_DIR --quorum majority,n=1", SERVER, SINGLE],
  ["qdfs server /minio NEW_DIR --quorum majority,n=1", { ...SERVER, storeData: "/minio/.qdfs" }, SINGLE],
  ["qdfs server LIST NEW_DIR --quorum n=2,w=2,r=1", { listed: true }, { nodes: 2, n: 2, w: 2, r: 1 }],
  ["qdfs server LIST NEW_DIR", { listed: true }, { nodes: 3 }],
  ["qdfs server /data --nodes 4", { ...UP, storeCommand: "server" }, { nodes: 3 }],
  ["qdfs up --data /data --nodes 5", { ...UP, storeNodes: 4 }, { nodes: 3 }],
  ["qdfs datanode --port 0 --data DIR --supernode s:7000", { ...UP, storeCommand: "temp" }, { nodes: 3 }],
  ["systemctl restart qdfs", { ...UP, unit: "qdfs" }, { nodes: 3 }],
  ["systemctl restart qdfs-server", { listed: true, unit: "qdfs-server" }, { nodes: 3 }],
  ["helm upgrade files CHART --namespace storage --reuse-values --set datanode.replicas=4", CHART, { nodes: 3 }],
])("a disk is added with: %s", (command, launch, world) => {
  expect(addition(observed(launch, world).map).split("   # ")[0]).toBe(command);
});

test.each([
  [SERVER, SINGLE],
  [UP, { nodes: 3 }],
  [{ listed: true }, { nodes: 3 }],
  [CHART, { nodes: 3 }],
])("no finding starts a server that the store's usual start would leave out: %j", (launch, world) => {
  for (const fault of [{}, { full: [1] }, { dead: [1] }]) {
    const lines = diagnose(observed(launch, { ...world, ...fault })).flatMap(({ fix }) => fix);
    expect(lines).not.toBeEmpty();
    expect(lines.filter((line) => /^qdfs (datanode|supernode|token create)/.test(line))).toEqual([]);
  }
});

test("advice names the port of a second store, but not the default one", () => {
  const at = (address) => ({ ...observed(SERVER, SINGLE).map, supernodes: [address] });
  expect(addition(at("127.0.0.1:7250"))).toContain("--port 7250");
  expect(ownStoreFlags(at("127.0.0.1:7250"))).toEqual(["--supernode", "127.0.0.1:7250"]);
  expect(addition(at("127.0.0.1:7000"))).not.toContain("--port");
  expect(ownStoreFlags(at("127.0.0.1:7000"))).toEqual([]);
});

test("with the chart, datanode.replicas is the first advice only if the last pods are missing", () => {
  const firstSteps = (dead) => diagnose(observed(CHART, { nodes: 5, dead })).flatMap(({ fix }) => fix.slice(0, 1));
  expect(firstSteps([4, 5])[0]).toContain("--set datanode.replicas=5 ");
  expect(firstSteps([2, 3]).join()).not.toContain("datanode.replicas=5");
});

test("with the chart, more copies and HTTPS are advised as values", () => {
  const observations = observed(CHART, { ...SINGLE, nodes: 3 });
  expect(moreCopies(observations.map)[0]).toEndWith("--set quorum.copies=3");
  const found = diagnose({ ...observations, gatewayPorts: [{ host: "192.0.2.1", port: 9000, tls: false }] });
  expect(found.find(({ kind }) => kind === "plain-http").fix[0]).toContain("--set gateway.tlsSecret=SECRET ");
});

test("under an erasure code, a drained disk that is gone is not drained again", () => {
  const { map } = observed({ listed: true }, { nodes: 4 });
  const nodes = map.nodes.with(0, { ...map.nodes[0], standing: Standing.DRAINING });
  expect(lostDiskChoice({ ...map, nodes, storage: { k: 2, m: 1 } }, 1).shrink).toStartWith("qdfs remove --dead dn-1 ");
  expect(lostDiskChoice({ ...map, nodes }, 1).shrink).toStartWith("qdfs drain dn-1 ");
});

test("the drain of a lost disk is offered only if the erasure code fits on the other disks", () => {
  const choiceAmong = (nodes) => {
    const { map } = observed({ listed: true }, { nodes });
    return lostDiskChoice({ ...map, storage: { k: 2, m: 2, dropCopiesAfterMs: 0, holders: [] } }, 1);
  };
  expect(choiceAmong(4)).toEqual({ replace: expect.stringContaining("qdfs replace dn-1 ") });
  expect(choiceAmong(5).shrink).toStartWith("qdfs drain dn-1 ");
});

test("a disk for room comes with its risk only if there is one copy", () => {
  const hasRisk = (world) => moreRoom(observed({ listed: true }, world).map)[0].includes("loss of any one disk");
  expect([SINGLE, { nodes: 3 }].map(hasRisk)).toEqual([true, false]);
});

test("a disk for room is not offered as the cure for having only one copy", () => {
  const exposed = (full) => diagnose(observed(SERVER, { ...SINGLE, full })).find(({ kind }) => kind === "exposed");
  expect(exposed([1])).toMatchObject({ severity: "note", fix: exposed([]).fix });
});

test("the risk of one copy on two disks is reported once, with the way to more copies", () => {
  const found = diagnose(observed({ listed: true }, { ...SINGLE, nodes: 2, hosts: ["a", "a"] }));
  const lastSteps = found.filter(({ kind }) => kind.endsWith("exposed")).map(({ fix }) => fix.at(-1));
  expect(lastSteps).toEqual(["qdfs quorum set majority,n=3"]);
});

test("a quorum whose copying has not begun yet is not advised again", () => {
  const before = observed({ listed: true }, { ...SINGLE, nodes: 3 });
  const map = { ...before.map, policy: { ...before.map.policy, n: 3, w: 2, r: 2 } };
  expect(diagnose({ ...before, map }).find(({ kind }) => kind === "exposed").fix[0]).toStartWith("qdfs status");
});

test("while data moves, the advice for a full disk begins with that", () => {
  const still = observed({ listed: true }, { ...SINGLE, nodes: 2, full: [1] });
  const partitions = still.map.partitions.map((one) => ({ ...one, sets: [...one.sets, { ...one.sets[0], nodes: [2] }] }));
  const first = (observations) => diagnose(observations).find(({ kind }) => kind === "unwritable").fix[0];
  expect(first(still)).toStartWith("df -h");
  expect(first({ ...still, map: { ...still.map, partitions } })).toStartWith("qdfs status");
});

test("a drain that would be refused comes after another disk", () => {
  const commands = (nodes) => emptying(observed(UP, { nodes }).map, 1, "if it fails").map((line) => line.split(" ")[1]);
  expect([3, 4].map(commands)).toEqual([["up", "drain"], ["drain"]]);
});

test("a store on the loopback address gets to other machines by a list of URLs", () => {
  expect(moreMachines({ ...observed(UP, { nodes: 3 }).map, supernodes: ["127.0.0.1:7000"] })).toStartWith("qdfs server URLS ");
});

test("DataNodes that were added by hand do not change the advice", () => {
  const byHand = { listed: false, unit: "" };
  expect(commonLaunch([byHand, byHand, { ...byHand, ...SERVER }])).toMatchObject(SERVER);
});
