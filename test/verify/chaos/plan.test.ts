import { expect, test } from "bun:test";
import { codeOf } from "../../../src/core/base/errors.ts";
import { chaosPlanOf, type PlanFlags } from "../../../src/verify/chaos/plan.ts";

test("by default a run takes a minute on three nodes, with all faults that have no known problem", () => {
  const plan = chaosPlanOf({}, 42);
  expect(plan).toMatchObject({ seed: 42, durationMs: 60_000, nodes: 3, clients: 8, ratePerSec: 80 });
  expect(plan.faults).toContain("kill");
  expect(plan.faults).not.toContain("database-rot");
  expect(plan.faults).not.toContain("kill-gateway");
  expect(chaosPlanOf({ gateways: "2" }, 42).faults).toContain("kill-gateway");
});

test("flags are taken as they are", () => {
  const plan = chaosPlanOf({ seed: "7", duration: "5m", nodes: "5", faults: "kill,database-rot", clients: "2", rate: "10" }, 42);
  expect(plan).toMatchObject({
    seed: 7,
    durationMs: 300_000,
    nodes: 5,
    faults: ["kill", "database-rot"],
    clients: 2,
    ratePerSec: 10,
  });
});

test("impossible options are refused", () => {
  const bad: readonly PlanFlags[] = [
    { seed: "-1" },
    { duration: "0s" },
    { duration: "8d" },
    { nodes: "0" },
    { gateways: "9" },
    { faults: "" },
    { faults: "kill,," },
    { faults: "toString" },
    { clients: "0" },
    { rate: "0" },
  ];
  for (const flags of bad) {
    let code: string | undefined;
    try {
      chaosPlanOf(flags, 1);
    } catch (error) {
      code = codeOf(error);
    }
    expect([flags, code]).toEqual([flags, "BAD_USAGE"]);
  }
});
