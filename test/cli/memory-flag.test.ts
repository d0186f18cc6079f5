import { expect, test } from "bun:test";
import { gatewayCountOf } from "../../src/cli/flags/gateways-flag.ts";
import { budgetOf } from "../../src/cli/flags/memory-flag.ts";
import { shareOf } from "../../src/core/base/memory/memory-budget.ts";
import { MIB } from "../../src/core/limits.ts";

const SERVER = { gateway: 1, datanode: 1, supernode: 1 };
const container = (mib: number) => ({ sizeBytes: mib * MIB, isLimit: true });

test("the default budget follows the container's limit, or else the machine's memory", () => {
  expect(budgetOf(undefined, SERVER, container(1000))).toEqual({ budgetBytes: 800 * MIB });
  expect(budgetOf(undefined, SERVER, container(256))).toEqual({ budgetBytes: 240 * MIB });
  expect(budgetOf(undefined, SERVER, { sizeBytes: 8000 * MIB, isLimit: false })).toEqual({ budgetBytes: 4000 * MIB });
});

test("a budget that is too small is refused with the minimum, but a small limit only warns", () => {
  const minimum = "the minimum for 1 gateway, 1 DataNode and 1 SuperNode is 240MiB";
  expect(() => budgetOf("239MiB", SERVER, container(1000))).toThrow(minimum);
  expect(budgetOf("240MiB", SERVER, container(1000))).toEqual({ budgetBytes: 240 * MIB });
  expect(budgetOf(undefined, SERVER, container(128)).warning).toContain(minimum);
  expect(budgetOf("2GiB", SERVER, container(1000)).warning).toContain("the memory limit is");
});

test("the shares of all processes add up to the budget", () => {
  const counts = { gateway: 3, datanode: 6, supernode: 1 };
  const share = (role: keyof typeof counts) => counts[role] * shareOf(role, 2000 * MIB, counts);
  expect(2000 * MIB - share("gateway") - share("datanode") - share("supernode")).toBeWithin(0, 10);
  expect(gatewayCountOf(undefined, true, "512MiB")).toBe(1);
});

test.each([
  ["512", "means bytes"],
  ["250MB", "250MB is 238 MiB"],
])("--memory %s looks larger than the minimum, so the refusal explains its unit", async (typed, hint) => {
  const error = await Promise.try(() => budgetOf(typed, SERVER, container(1000))).catch((thrown) => thrown);
  expect(error.details.hint).toContain(hint);
});
