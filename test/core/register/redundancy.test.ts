/** The arithmetic of the metrics, checked against the doctor's, which asks for each set of dead nodes what would stop. */
import { expect, test } from "bun:test";
import * as fc from "fast-check";
import { outcomeOf } from "../../../src/core/doctor/exposure.ts";
import { partitionStates } from "../../../src/core/register/redundancy.ts";
import { toleranceOf, withoutOutage } from "../../../src/core/register/tolerance.ts";
import { type ClusterMap, type Node, NodeState } from "../../../src/core/wire/generated/messages.ts";
import { mapOf } from "../cluster/maps.ts";

const aliveIn = ({ nodes }: ClusterMap) => nodes.flatMap(({ state, number }) => (state === NodeState.UP ? [number] : []));

function stops(map: ClusterMap, alive: readonly number[]): boolean {
  const { unreadable, unwritable } = outcomeOf(map, new Set(alive));
  return unreadable.length + unwritable.length > 0;
}

/** All ways to leave out this many. */
function without(all: readonly number[], count: number): readonly (readonly number[])[] {
  if (count === 0) return [all];
  return all.flatMap((_, at) => without(all.slice(at + 1), count - 1).map((rest) => [...all.slice(0, at), ...rest]));
}

const clusters = fc
  .record({ count: fc.integer({ min: 3, max: 7 }), down: fc.uniqueArray(fc.nat(6)), full: fc.uniqueArray(fc.nat(6)) })
  .map(({ count, down, full }) => {
    const map = mapOf(count, 16);
    const changed = (node: Node, at: number): Node => ({
      ...node,
      state: down.slice(0, 2).includes(at) ? NodeState.DOWN : NodeState.UP,
      full: full.slice(0, 1).includes(at),
    });
    return { ...map, nodes: map.nodes.map(changed) };
  });

test("any DataNodes of the tolerated number may fail, and one more in the worst place may not", async () => {
  await fc.assert(
    fc.property(clusters, (map) => {
      const alive = aliveIn(map);
      const tolerated = withoutOutage(toleranceOf(map, {}).dataNodes);
      if (stops(map, alive)) expect(tolerated).toBe(0);
      else expect(without(alive, tolerated).some((rest) => stops(map, rest))).toBe(false);
      expect(without(alive, tolerated + 1).some((rest) => stops(map, rest))).toBe(true);
    }),
  );
});

test("each partition has one state, the worst that applies", async () => {
  await fc.assert(
    fc.property(clusters, (map) => {
      const { whole, short, unwritable, unreadable } = partitionStates(map);
      const outcome = outcomeOf(map, new Set(aliveIn(map)));
      expect(whole + short + unwritable + unreadable).toBe(map.partitions.length);
      expect([unreadable, unreadable + unwritable]).toEqual([outcome.unreadable.length, outcome.unwritable.length]);
    }),
  );
  expect(partitionStates(mapOf(5, 16))).toEqual({ whole: 16, short: 0, unwritable: 0, unreadable: 0 });
});
