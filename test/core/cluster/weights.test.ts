/** Weights by size, measured on the real placement. */

import { expect, test } from "bun:test";
import { withHolders } from "../../../src/core/cluster/capacity/holders.ts";
import { evenFitBytes, fillingOf, fitWeights, weightOfSize, withWeights } from "../../../src/core/cluster/capacity/weights.ts";
import { firstAssignment } from "../../../src/core/cluster/map/placement.ts";
import { LONG } from "../../support/long.ts";
import { mapOf } from "../doctor/fakes.ts";

const GIB = 2 ** 30;

function clusterOf(sizesGib, hosts = []) {
  const blank = mapOf({ nodes: sizesGib.length, hosts });
  const map = { ...blank, partitions: firstAssignment(blank.nodes, blank.policy) };
  return { map, sizes: new Map(sizesGib.map((size, at) => [at + 1, weightOfSize(size * GIB)])) };
}

/** The share of all space that is used when the first disk is full. */
function usable(map, sizes) {
  const filling = fillingOf(map, sizes);
  return filling.fitsBytes / evenFitBytes(filling, sizes);
}

test.each([
  ["four disks, two of which need every partition", [100, 100, 200, 200], []],
  ["three machines with a small and a large disk", [50, 250, 100, 200, 150, 150], [..."aabbcc"]],
  ...(LONG
    ? [
        ["six disks of one machine", [100, 100, 100, 200, 200, 200], []],
        ["five unequal machines", [100, 100, 150, 200, 250], [..."abcde"]],
      ]
    : []),
])("%s fill evenly", (_, sizesGib, hosts) => {
  const { map, sizes } = clusterOf(sizesGib, hosts);
  expect(usable(map, sizes)).toBeLessThan(0.7);
  expect(usable(fitWeights(map, sizes), sizes)).toBeGreaterThan(0.92);
});

test("the correction gains space over weights that are plain sizes", () => {
  const { map, sizes } = clusterOf([100, 100, 200, 200]);
  const plain = withWeights(map, ({ number }) => sizes.get(number));
  expect(usable(plain, sizes)).toBeLessThan(0.85);
});

test("with an erasure code, the shards fill the disks evenly", () => {
  const { map: copies, sizes } = clusterOf([100, 100, 100, 100, 200, 200, 200, 200]);
  const map = withHolders({ ...copies, storage: { k: 2, m: 2, dropCopiesAfterMs: 0, holders: [] } });
  const { holders } = withHolders(fitWeights(map, sizes)).storage;
  const fills = [...sizes].map(([node, size]) => holders.filter((holder) => holder === node).length / size);
  expect(Math.max(...fills) / Math.min(...fills)).toBeLessThan(1.2);
});

test("where placement has no choice, the weights are the sizes, and the smallest disk limits the cluster", () => {
  const { map, sizes } = clusterOf([300, 100, 200]);
  const fitted = fitWeights(map, sizes);
  expect(fitted.nodes.map(({ weight }) => weight)).toEqual([...sizes.values()]);
  expect(fillingOf(fitted, sizes)).toMatchObject({ limiting: 2, fitsBytes: 100 * GIB - 64 * 2 ** 20 });
});

test("every size gives a weight that the map can store", () => {
  expect([0, 1, 2 ** 53].map(weightOfSize)).toEqual([1, 1, 2 ** 28]);
});
