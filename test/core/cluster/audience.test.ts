/** An open cluster listens beyond loopback only if its owner has chosen that, and the doctor then reports it. */
import { expect, test } from "bun:test";
import { clusterIn, mayListen } from "../../../src/core/cluster/map/audience.ts";
import { NO_ADDRESS } from "../../../src/core/cluster/map/map.ts";
import { diagnose, isHealthy } from "../../../src/core/doctor/diagnose.ts";
import { SecurityMode } from "../../../src/core/wire/generated/messages.ts";
import { observationsOf } from "../doctor/fakes.ts";

const cluster = (node: string, mode?: SecurityMode) =>
  clusterIn({ supernodes: ["127.0.0.1:7000"], nodes: [{ grpc: node }], security: mode === undefined ? null : { mode } });

test("a cluster on loopback that takes callers without a token needs --insecure for any other host", () => {
  for (const node of ["127.0.0.2:7101", "[::1]:7101", "localhost:7101", NO_ADDRESS])
    for (const mode of [undefined, SecurityMode.OPEN, SecurityMode.MIXED]) {
      expect(mayListen({ host: "::1" }, cluster(node, mode))).toBe(true);
      for (const host of ["0.0.0.0", "::", "192.0.2.1", "node1"]) {
        expect(mayListen({ host, allowsOthers: true }, cluster(node, mode))).toBe(false);
        expect(mayListen({ host, isInsecure: true }, cluster(node, mode))).toBe(true);
      }
    }
});

test("a secure cluster needs no flag, and neither does one that is on the network already", () => {
  expect(mayListen({ host: "0.0.0.0" }, cluster("127.0.0.1:7101", SecurityMode.SECURE))).toBe(true);
  for (const node of ["192.0.2.1:7101", "node1:7101", "0.0.0.0:7101"])
    expect(mayListen({ host: "::" }, cluster(node))).toBe(true);
});

test("a server beyond loopback is a problem for the doctor unless the cluster is secure", () => {
  const healthy = observationsOf();
  const [[number, node]] = healthy.nodes;
  const nodes = new Map(healthy.nodes).set(number, { ...node, answer: { ...node.answer, isExposed: true } });
  const open = diagnose({ ...healthy, nodes });
  expect([isHealthy(diagnose(healthy)), isHealthy(open)]).toEqual([true, false]);
  expect(open.find(({ kind }) => kind === "open-to-network")?.examples).toEqual([node.name]);
  const isHealthyIn = (mode: SecurityMode) =>
    isHealthy(diagnose({ ...healthy, nodes, map: { ...healthy.map, security: { mode } } }));
  expect([SecurityMode.MIXED, SecurityMode.SECURE].map(isHealthyIn)).toEqual([false, true]);
});
