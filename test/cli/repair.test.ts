import { expect, test } from "bun:test";
import { worseFor } from "../../src/cli/commands/maintenance/repair.ts";
import { mapOf } from "../core/doctor/fakes.ts";

test("a repair that a full disk prevents says so, although no copy is damaged", () => {
  const messageAt = (node) => worseFor(undefined, { node, findings: [], unrepaired: ["/a"] }, mapOf({ full: [2] })).message;
  expect(messageAt("dn-2")).toBe("dn-2: its copies of /a are not repaired yet; its disk is full; it keeps trying");
  expect(messageAt("dn-1")).not.toContain("full");
});
