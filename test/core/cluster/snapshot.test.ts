import { expect, test } from "bun:test";
import {
  areOfTwoRestores,
  awaitsComparison,
  isUntouched,
  openSnapshot,
  refuseLaterSnapshot,
} from "../../../src/core/cluster/map/snapshot.ts";
import { decisiveNeed, reaches, readNeed } from "../../../src/core/register/quorum.ts";
import { testMap } from "../../client/fakes.ts";

const stored = testMap({ version: 40, generation: 2, nextNode: 4, lives: [{ id: "before", from: 0 }] });
const restored = openSnapshot(stored, "first", "super:1");

test("after a restore, every file is read from all replicas until it is settled (P39)", () => {
  const [partition] = restored.partitions;
  if (partition === undefined) throw new Error("the map has no partitions");
  for (const nodes of [
    [1, 2],
    [1, 3],
    [2, 3],
  ])
    expect(reaches(partition, readNeed, new Set(nodes))).toBe(false);
  expect(reaches(partition, readNeed, new Set([1, 2, 3]))).toBe(true);
  expect(reaches(partition, decisiveNeed, new Set([1]))).toBe(false);
});

test("after a restore, nothing is known of any disk", () => {
  expect(restored.nodes.map((node) => isUntouched(restored, node))).toEqual([true, true, true]);
  expect(stored.nodes.some((node) => isUntouched(stored, node))).toBe(false);
});

test("a later disk is refused only if a write may have missed all replicas of the restored map", () => {
  const join = (nodes: number[], mapVersion = 41) => {
    const replicas = restored.partitions.map(() => ({ nodes, w: 2, r: 2 }));
    return () => refuseLaterSnapshot(restored, { number: 1, mapGeneration: 2, mapVersion, replicas });
  };
  expect(join([1, 2, 4])).not.toThrow();
  expect(join([1, 4, 5])).toThrow("the directory of the SuperNode is too old for the disk of dn-1");
  expect(join([1, 4, 5], 39)).not.toThrow(); // it was down while the others were replaced
});

test("maps from two restores of one snapshot are not compared", () => {
  const again = openSnapshot(stored, "second", "super:1");
  expect(again.generation).toBe(restored.generation);
  expect(areOfTwoRestores(restored, { ...again, generation: again.generation + 1 })).toBe(true);
  expect(areOfTwoRestores(restored, { ...restored, version: 90 })).toBe(false);
  expect(areOfTwoRestores(restored, stored)).toBe(false); // the one from before is older
});

test.each([
  [70_000, 3],
  [131_000, 4],
  [300_000, 6],
])("a restore at configuration %i begins generation %i, and compares only earlier ballots (P34)", (number, generation) => {
  const map = openSnapshot({ ...stored, partitions: stored.partitions.map((one) => ({ ...one, number })) }, "first", "super:1");
  const isCompared = (configuration = 0) => awaitsComparison(map, "/f", { configuration, counter: 1, node: 1 });
  const onOtherSide = number + 1_000;
  expect([number, onOtherSide, map.partitions[0]?.number].map(isCompared)).toEqual([true, true, false]);
  expect(map.generation).toBe(generation);
});
