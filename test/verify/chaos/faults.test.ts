import { expect, test } from "bun:test";
import { seededRandom } from "../../../src/adapters/runtime/seeded-random.ts";
import {
  FAULTS,
  type Fault,
  type FaultKind,
  type FaultPlanOptions,
  isFaultKind,
  planFaults,
} from "../../../src/verify/chaos/faults.ts";

const KINDS = Object.keys(FAULTS).filter(isFaultKind);
const OPTIONS: FaultPlanOptions = {
  kinds: KINDS,
  supernodes: ["supernode"],
  nodes: ["dn-1", "dn-2", "dn-3"],
  gateways: ["s3-1", "s3-2"],
  rotting: ["dn-2"],
  fillable: ["dn-3"],
  impossible: new Set<FaultKind>(),
};
const HOUR_MS = 3_600_000;

function anHour(seed: number, options = OPTIONS): readonly Fault[] {
  const plan = planFaults(seededRandom(seed), options);
  const faults: Fault[] = [];
  for (let [fault, spanMs] = [plan.next().value, 0]; spanMs + fault.afterMs <= HOUR_MS; fault = plan.next().value) {
    spanMs += fault.afterMs;
    faults.push(fault);
  }
  return faults;
}

test("the plan depends on the seed", () => {
  expect(anHour(1)).toEqual(anHour(1));
  expect(anHour(1).slice(0, 20)).not.toEqual(anHour(2).slice(0, 20));
});

test("an hour has far more than a thousand faults, of every kind", () => {
  const faults = anHour(3);
  expect(faults.length).toBeGreaterThan(1_500);
  expect([...new Set(faults.map(({ kind }) => kind))].sort()).toEqual([...KINDS].sort());
});

test("bytes are damaged only on the given nodes, and only the given disks are filled", () => {
  for (const { kind, servers } of anHour(4)) {
    if (kind.endsWith("-rot")) expect(servers).toEqual(["dn-2"]);
    if (kind === "disk-full") expect(servers).toEqual(["dn-3"]);
  }
});

test("faults in things that the cluster does not have are not planned", () => {
  const kinds = new Set(
    anHour(5, { ...OPTIONS, rotting: [], fillable: [], impossible: new Set<FaultKind>(["cut", "one-way"]) }).map(
      ({ kind }) => kind,
    ),
  );
  for (const kind of ["bit-rot", "record-rot", "database-rot", "disk-full", "cut", "one-way"] as const)
    expect(kinds.has(kind)).toBe(false);
});

test("gateways are killed and suspended, and a cluster without them gets no such faults", () => {
  const hits = anHour(3).filter(({ servers }) => servers.includes("s3-2"));
  expect(new Set(hits.map(({ kind }) => kind))).toEqual(new Set(["kill-gateway", "kill-all", "freeze"]));
  expect(anHour(3, { ...OPTIONS, gateways: [] }).map(({ kind }) => kind)).not.toContain("kill-gateway");
});

test("a link has two different ends, one of them a server", () => {
  for (const { kind, servers } of anHour(6)) {
    if (kind !== "cut" && kind !== "one-way") continue;
    expect(new Set(servers).size).toBe(2);
    expect(servers.filter((end) => end !== "client").length).toBeGreaterThan(0);
  }
});

test("each of several SuperNodes is a target, and sometimes a majority is killed", () => {
  const supernodes = ["sn-1", "sn-2", "sn-3"];
  const faults = anHour(3, { ...OPTIONS, supernodes });
  for (const kind of ["kill-supernode", "kill-all", "freeze", "partition", "cut", "one-way", "clock"])
    expect(faults.flatMap((fault) => (fault.kind === kind ? fault.servers : []))).toEqual(expect.arrayContaining(supernodes));
  expect(faults.some(({ kind, servers }) => kind === "kill-supernode" && servers.length === 2)).toBe(true);
});
