import { expect, test } from "bun:test";
import { FORMAT_LEVEL, levelOf, withLevel } from "../../../src/core/cluster/levels/format-level.ts";
import { type ClusterMap, NodeState, Standing } from "../../../src/core/wire/generated/messages.ts";
import { mapOf, nodeOf } from "./maps.ts";

/** A map in which this level is in force, and whose members can write these. */
function mapWith(format: number, ...formats: readonly number[]): ClusterMap {
  return { ...mapOf(3, 1), format, nodes: formats.map((able, at) => ({ ...nodeOf(at + 1), format: able })) };
}

test("the level is the highest that every member and this program can write", () => {
  expect(levelOf(withLevel(mapWith(0, 0, 2, 2)))).toBe(1);
  expect(levelOf(withLevel(mapWith(0, 2, 2, 2)))).toBe(2);
  expect(levelOf(withLevel(mapWith(0, 99, 99, 99)))).toBe(FORMAT_LEVEL);
  expect(levelOf(withLevel(mapWith(0)))).toBe(FORMAT_LEVEL);
});

test("the level never falls", () => {
  const map = mapWith(2, 1, 2, 2);
  expect(withLevel(map)).toBe(map);
});

test("a member that is down counts with its last report, and a dead one does not count", () => {
  const [first, ...others] = mapWith(0, 1, 2, 2).nodes;
  const withFirst = (changes: object) => ({ ...mapWith(0), nodes: [{ ...(first ?? nodeOf(1)), ...changes }, ...others] });
  expect(levelOf(withLevel(withFirst({ state: NodeState.DOWN, standing: Standing.REPLACED })))).toBe(1);
  expect(levelOf(withLevel(withFirst({ state: NodeState.DOWN, standing: Standing.DEAD })))).toBe(2);
});
