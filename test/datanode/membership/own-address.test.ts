/** The address under which servers take part, on machines with several addresses or none. */
import { expect, test } from "bun:test";
import { FakeRuntime } from "../../../src/adapters/runtime/fake-runtime.ts";
import { QdfsError } from "../../../src/core/base/errors.ts";
import { reachableHost, requireReachableHost } from "../../../src/datanode/membership/own-address.ts";
import { checkReachable, reachableHost as superNodeHost } from "../../../src/supernode/own-address.ts";
import { ScriptedCluster } from "../../supernode/scripted-cluster.ts";
import { codeFrom, refusalOf } from "../../support/refusal.ts";

const [A, B, FAR, V6] = ["192.0.2.1", "198.51.100.1", "203.0.113.9", "2001:db8::1"];
const NEW = { host: "0.0.0.0", supernodes: ["super:7000"], member: undefined, alone: false };

const machine = (hosts: string[], from = "", to = FAR) => ({ all: () => hosts, routeTo: async () => ({ from, to }) });

test.each([
  ["takes the address that leads to the SuperNode", machine([A, B], B), {}, B],
  ["takes the only address, if the SuperNode is on loopback", machine([A, V6], "127.0.0.1"), {}, A],
  ["does not guess among several", machine([A, B], "127.0.0.1"), {}, "127.0.0.1"],
  ["takes no IPv6 address, on which it does not listen", machine([A, V6], V6), {}, A],
  ["takes one if it does", machine([A, V6], V6), { host: "::" }, V6],
  ["uses the advertised host for both ports", machine([A], A), { advertise: "dn.example:7101" }, "dn.example"],
  ["keeps its address", machine([A, B], B), { member: `${A}:7101` }, A],
  ["moves if the machine has lost it", machine([B], B), { member: `${A}:7101` }, B],
  ["leaves the wildcard of a release if that needs no fence", machine([A], A), { member: "0.0.0.0:7101", alone: true }, A],
  ["keeps it otherwise", machine([A], A), { member: "0.0.0.0:7101" }, "0.0.0.0"],
])("a DataNode on a wildcard %s", async (_, own, changes, host) => {
  expect(await reachableHost(new FakeRuntime(), own, { ...NEW, ...changes })).toBe(host);
});

test("a DataNode on a wildcard waits until the name of the SuperNode is known", async () => {
  const runtime = new FakeRuntime();
  const routeTo = async () => {
    if (runtime.clock.monotonicMs() - beganMs < 30_000) throw new QdfsError("CLUSTER_UNREACHABLE", "unknown name");
    return { from: B, to: FAR };
  };
  const beganMs = runtime.clock.monotonicMs();
  expect(await runtime.until(reachableHost(runtime, { all: () => [A, B], routeTo }, NEW), 60_000)).toBe(B);
});

test("a new DataNode on loopback is refused if the SuperNode is on another machine, unless it says where it is reached", async () => {
  const hidden = { ...NEW, host: "127.0.0.1" };
  expect(await codeFrom(requireReachableHost(machine([A], A), hidden))).toBe("BAD_USAGE");
  await requireReachableHost(machine([A, B], A, B), hidden);
  await requireReachableHost(machine([A], A), { ...hidden, advertise: "proxy.example:7101" });
  await requireReachableHost(machine([A], A), { ...hidden, member: "127.0.0.1:7101" });
});

test("a SuperNode on a wildcard keeps its address, or takes the only one, and does not guess among several", () => {
  const hostOn = (hosts: string[], stored?: string) => superNodeHost("0.0.0.0", machine(hosts), stored && `${stored}:7000`);
  expect([hostOn([A, V6]), hostOn([]), hostOn([A, B], B), hostOn([A], B)]).toEqual([A, "127.0.0.1", B, A]);
  expect(refusalOf(() => checkReachable({ host: hostOn([A, B]) }))).toBe("BAD_USAGE");
});

async function verdictOn(cluster: ScriptedCluster): Promise<unknown> {
  cluster.runtime.advance(30_000);
  const { state, raised } = await cluster.until(cluster.superNode.status({ eventual: true }));
  return [state, ...raised.map(({ node, alarm }) => `${node} ${alarm.kind}`)];
}

test("a cluster is not ok while a DataNode sends heartbeats, but is not at its address", async () => {
  const cluster = await ScriptedCluster.of(2);
  await cluster.join(cluster.addNode(), { grpc: "nowhere:1" });
  expect(await verdictOn(cluster)).toEqual(["degraded", "3 unreachable"]);
  await cluster.join(cluster.node(3), { alone: true });
  expect(await verdictOn(cluster)).toEqual(["ok"]);
  cluster.node(3).reach = "unreachable";
  expect(await verdictOn(cluster)).toEqual(["degraded", "3 down"]);
});

test("a cluster is not ok while a DataNode is on loopback, and others are on other machines", async () => {
  const cluster = new ScriptedCluster();
  for (const host of ["127.0.0.1", B, FAR]) await cluster.join(cluster.addNode(`${host}:7101`), { hostId: host });
  expect(await verdictOn(cluster)).toEqual(["degraded", "1 unreachable"]);
});
