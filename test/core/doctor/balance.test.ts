/** What the doctor says about disks of unequal size. */
import { expect, test } from "bun:test";
import { firstAssignment } from "../../../src/core/cluster/map/placement.ts";
import { balanceFindings } from "../../../src/core/doctor/balance.ts";
import { mapOf, observationsOf } from "./fakes.ts";

function findings(sizesGib, hosts = []) {
  const { nodes, policy } = mapOf({ nodes: sizesGib.length, hosts });
  const statuses = Object.fromEntries(sizesGib.map((size, at) => [at + 1, { capacityBytes: size * 2 ** 30 }]));
  return balanceFindings(observationsOf({ nodes: nodes.length, hosts, statuses, partitions: firstAssignment(nodes, policy) }));
}

test("equal disks, and disks of unknown size, need no advice", () => {
  expect(findings([100, 100, 100, 100])).toEqual([]);
  expect(findings([0, 100, 300, 300])).toEqual([]);
});

test("weights by size are suggested if a small disk gets the share of a large one", () => {
  const [finding, ...others] = findings([1, 252, 252, 252, 252]);
  expect(finding).toMatchObject({ kind: "uneven-disks", fix: ["qdfs weights size --dry-run", "qdfs weights size"] });
  expect(finding.what).toContain("dn-1 (1.0 GiB) will be full long before the others");
  expect(others).toEqual([]);
});

test.each([
  ["three disks", [300, 100, 300], [], "dn-2"],
  ["three machines, one with a single disk", [100, 100, 100, 100, 100], [..."aabbc"], "dn-5"],
])("the limiting disk is named where placement has no choice: %s", (_, sizesGib, hosts, name) => {
  expect(findings(sizesGib, hosts)).toMatchObject([{ kind: "limiting-disk", what: expect.stringContaining(`disk of ${name} `) }]);
});
