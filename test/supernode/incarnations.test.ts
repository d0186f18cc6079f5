/** A SuperNode that starts with a directory that may be a copy (P36). */
import { expect, test } from "bun:test";
import { openSnapshot } from "../../src/core/cluster/map/snapshot.ts";
import type { ControlConnection } from "../../src/core/ports.ts";
import type { ClusterMap, StatusReply } from "../../src/core/wire/generated/messages.ts";
import { CLAIM_TIMEOUT_MS, replacedBy, takeOver, withNewIncarnation } from "../../src/supernode/membership/incarnations.ts";
import { testMap } from "../client/fakes.ts";
import { codeFrom } from "../support/refusal.ts";
import { members } from "./members.ts";

const MAP = testMap({ version: 7, nextNode: 4, supernodes: ["original:1"], lives: [{ id: "first", from: 0 }] });
const STATUS: StatusReply = JSON.parse("{}"); // nobody reads it

function serving(map: ClusterMap): Partial<ControlConnection> {
  return { status: async () => STATUS, getMap: async () => ({ map, loads: [], counter: 1, wallMs: 0, version: "" }) };
}

/**
 * Starts a copy at `address` while this answers at the address of the original. The code with which it ends, and how many
 * DataNodes follow it.
 */
async function copyBeside(original: Partial<ControlConnection>, address = "copy:1", away: readonly number[] = []) {
  const world = members(MAP);
  for (const { number, grpc } of MAP.nodes) if (away.includes(number)) world.away.add(grpc);
  world.lies.set("original:1", original);
  const early = { callers: new Set<string>(), reported: new Map<string, number>() };
  const parts = { runtime: world.runtime, control: world, address, alone: false, early };
  const code = await codeFrom(world.runtime.until(takeOver(parts, withNewIncarnation(MAP, "second")), 4 * CLAIM_TIMEOUT_MS));
  return { code, followers: [...world.adopted.values()].filter(({ maps }) => maps.incarnation === "second").length };
}

test("a copy of a SuperNode's directory ends while the original answers, and no DataNode follows it", async () => {
  expect(await copyBeside(serving(MAP))).toEqual({ code: "SUPERSEDED", followers: 0 });
});

test("a SuperNode starts although two of three DataNodes are dead, because it has to replace them", async () => {
  expect(await copyBeside({}, "copy:1", [1, 3])).toEqual({ code: undefined, followers: 1 });
});

test("a map from after an earlier restore of the same snapshot does not end a SuperNode", () => {
  const stored = testMap({ generation: 1, lives: [{ id: "before", from: 0 }] });
  const [first, second] = ["first", "second"].map((incarnation) => openSnapshot(stored, incarnation, "super:1"));
  if (first === undefined || second === undefined) throw new Error("nothing was restored");
  expect(replacedBy(second, { ...first, generation: 5, version: 900 })).toBeUndefined();
  expect(replacedBy(stored, first)?.code).toBe("SUPERSEDED");
});

test.each([
  ["from before the restart", MAP, undefined],
  ["of this incarnation", withNewIncarnation(MAP, "second"), undefined],
  ["of a copy of the directory", withNewIncarnation(MAP, "copy"), "SUPERSEDED"],
  ["that the directory has lost", { ...MAP, version: MAP.version + 1 }, "DATA_DIR_UNUSABLE"],
  ["of an earlier generation", { ...withNewIncarnation(MAP, "copy"), generation: MAP.generation - 1 }, undefined],
])("a DataNode's map ends only a SuperNode that it contradicts: a map %s", (_, map, code) => {
  expect(replacedBy(withNewIncarnation(MAP, "second"), map)?.code).toBe(code);
});

test("a SuperNode takes the place of one that no longer answers, whoever has its address now", async () => {
  const takesOver = { code: undefined, followers: 3 };
  const { getMap } = serving(MAP);
  expect(await copyBeside({})).toEqual(takesOver);
  expect(await copyBeside({ getMap })).toEqual(takesOver); // a DataNode has no status
  expect(await copyBeside(serving({ ...MAP, clusterId: "another" }))).toEqual(takesOver);
  expect(await copyBeside(serving(MAP), "original:1")).toEqual(takesOver); // it would ask itself
});

/** Starts a SuperNode while dn-1 and dn-3 are away for this long. Its first map, and how many DataNodes follow it. */
async function startedWithout(awayMs: number) {
  const world = members(MAP);
  for (const { number, grpc } of MAP.nodes) if (number !== 2) world.away.add(grpc);
  world.runtime.timers.after(awayMs, () => world.away.clear());
  const early = { callers: new Set<string>(), reported: new Map<string, number>() };
  const parts = { runtime: world.runtime, control: world, address: "copy:1", alone: false, early };
  const map = await world.runtime.until(takeOver(parts, withNewIncarnation(MAP, "second")), 4 * CLAIM_TIMEOUT_MS);
  return { map, followers: [...world.adopted.values()].filter(({ maps }) => maps.incarnation === "second").length };
}

test("a SuperNode waits for DataNodes that do not answer, because they may follow a copy of its directory", async () => {
  expect((await startedWithout(CLAIM_TIMEOUT_MS / 2)).followers).toBe(3);
});

test("a SuperNode that starts without some DataNodes skips the numbers that another incarnation may have told them", async () => {
  const { map } = await startedWithout(2 * CLAIM_TIMEOUT_MS);
  expect(map.version).toBeGreaterThan(MAP.version + 10_000);
  expect(map.partitions[0]?.number).toBeGreaterThan(MAP.partitions[0].number + 100);
  expect(map.nextNode).toBeGreaterThan(MAP.nextNode + 10);
});
