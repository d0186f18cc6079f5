/** The quorum, the code and the SuperNodes that follow from the number of disks that may fail. */
import { expect, test } from "bun:test";
import * as fc from "fast-check";
import { type Disk, nodesOn, planProtection } from "../../../src/core/cluster/capacity/protection.ts";
import { formatCode, shardHoldersOf } from "../../../src/core/cluster/capacity/storage.ts";
import { riskOf, withStorage } from "../../../src/core/cluster/capacity/storage-plan.ts";
import { firstAssignment } from "../../../src/core/cluster/map/placement.ts";
import { parseQuorumSpec } from "../../../src/core/cluster/quorum/quorum-spec.ts";
import { mapOf, POLICY } from "./maps.ts";

/** `sizes` has the number of disks of each machine. */
const machines = (...sizes: number[]): Disk[] =>
  sizes.flatMap((size, host) => Array.from({ length: size }, () => ({ hostId: `h${host}` })));

function summary(...given: Parameters<typeof planProtection>): string {
  const { quorum, codes, superNodes } = planProtection(...given);
  return `${quorum.n},${quorum.w},${quorum.r} ${formatCode(codes[0])} ${superNodes}`;
}

test.each([
  [[4], 2, "4,3,2 2+2 3"],
  [[5], 2, "5,3,3 3+2 5"],
  [[6], 2, "5,3,3 4+2 5"],
  [[8], 3, "7,4,4 5+3 5"],
  [[12], 4, "9,5,5 8+4 5"],
  [[16], 4, "9,5,5 12+4 5"],
  [[1, 1, 1], 1, "3,2,2 2+1 3"],
  [[2, 2, 2], 2, "5,3,3 4+2 5"],
  [[4, 4, 4], 4, "9,5,5 8+4 5"],
  [[1, 1, 1, 1], 2, "4,3,2 2+2 3"],
  [[2, 2, 2, 2], 3, "7,4,4 5+3 5"],
  [[4, 4, 4, 4], 4, "9,5,5 12+4 5"],
])("machines with %j disks, of which %d may fail, get %s", (sizes, failures, layout) => {
  expect(summary(machines(...sizes), { failures })).toBe(layout);
  expect(planProtection(machines(...sizes), { failures })).toMatchObject({ failures, obstacle: undefined });
});

test.each([
  [[1], "1,1,1 copies 1"],
  [[2], "2,2,1 copies 3"],
  [[1, 1], "2,2,2 copies 3"],
  [[3], "3,2,2 copies 3"],
  [[1, 1, 1], "3,2,2 copies 3"],
  [[4], "4,3,2 2+2 3"],
  [[6], "5,3,3 4+2 5"],
  [[7], "7,4,4 4+3 5"],
  [[8], "7,4,4 5+3 5"],
  [[9], "9,5,5 5+4 5"],
  [[12], "9,5,5 8+4 5"],
  [[16], "9,5,5 12+4 5"],
  [[17], "9,5,5 12+4 5"],
  [[24], "9,5,5 12+4 5"],
  [[8, 8, 8], "9,5,5 8+4 5"],
  [[5, 2, 2], "7,4,4 4+3 5"],
  [[8, 1, 1], "3,2,2 2+2 3"],
  [[8, 8], "3,2,2 2+2 3"],
  [[4, 4], "3,2,2 2+2 3"],
  [[2, 1, 1], "3,2,2 2+2 3"],
  [[4, 1, 1], "3,2,2 2+2 3"],
  [[2, 2, 1], "5,3,3 3+2 5"],
])("machines with %j disks get %s by default", (sizes, layout) => {
  expect(summary(machines(...sizes))).toBe(layout);
});

test.each([
  [[6], { quorum: parseQuorumSpec("majority,n=5") }, "5,3,3 4+2 5"],
  [[6], { quorum: parseQuorumSpec("majority,n=3") }, "3,2,2 4+2 3"],
  [[8], { quorum: parseQuorumSpec("majority,n=7") }, "7,4,4 5+3 5"],
  [[6], { quorum: parseQuorumSpec("majority,n=1") }, "1,1,1 copies 1"],
  [[6], { code: { k: 2, m: 2 } }, "5,3,3 2+2 5"],
  [[8], { code: { k: 4, m: 4 } }, "8,5,4 4+4 5"],
  [[6], { code: { k: 0, m: 0 } }, "3,2,2 copies 3"],
  // With five replicas, each of five machines could hold only one shard.
  [[2, 2, 2, 2, 2], { code: { k: 4, m: 2 } }, "3,2,2 4+2 3"],
])("on machines with %j disks, %j gets the other half of %s", (sizes, wish, layout) => {
  expect(summary(machines(...sizes), wish)).toBe(layout);
});

test("where no code can be used, the default is at most five copies, and only the owner gets more", () => {
  const withoutAvx = machines(12).map((disk, at) => ({ ...disk, lacksSimd: at === 3 }));
  expect(summary(withoutAvx)).toBe("5,3,3 copies 5");
  expect(summary(withoutAvx, { failures: 4 })).toBe("9,5,5 copies 5");
  const unevenZones = machines(...Array(9).fill(1)).map((disk, at) => ({ ...disk, zone: at === 0 ? "a" : "b" }));
  expect(summary(unevenZones)).toBe("5,3,3 copies 5");
});

test("with the real placement, a wider quorum survives any one of three machines or zones, and its code is no risk", async () => {
  const machine = fc.record({ size: fc.integer({ min: 1, max: 5 }), zone: fc.constantFrom("", "", "b", "c") });
  await fc.assert(
    fc.property(fc.array(machine, { minLength: 3, maxLength: 6 }), fc.integer({ min: 2, max: 4 }), (all, failures) => {
      const disks = all.flatMap(({ size, zone }, host) => Array.from({ length: size }, () => ({ hostId: `h${host}`, zone })));
      const { quorum, codes } = planProtection(disks, { failures });
      fc.pre(quorum.n > 3);
      const nodes = nodesOn(disks);
      const plain = { ...mapOf(3, 1), nodes, policy: { ...POLICY, ...quorum }, partitions: firstAssignment(nodes, quorum, 32) };
      const map = withStorage(plain, codes[0] ?? { k: 0, m: 0 });
      expect(riskOf(map)).toBe("");
      const domains = [Map.groupBy(nodes, ({ hostId }) => hostId), Map.groupBy(nodes, ({ zone }) => zone)];
      for (const lost of domains.flatMap((groups) => (groups.size >= 3 ? [...groups.values()] : [])))
        for (const [partition, { sets }] of map.partitions.entries()) {
          const left = (numbers: readonly number[]): number =>
            numbers.filter((one) => lost.every(({ number }) => number !== one)).length;
          expect(left(sets[0].nodes)).toBeGreaterThanOrEqual(Math.max(quorum.w, quorum.r));
          expect(left(shardHoldersOf(map, partition))).toBeGreaterThanOrEqual(map.storage?.k ?? 0);
        }
    }),
    { numRuns: 150, seed: 1 },
  );
});
