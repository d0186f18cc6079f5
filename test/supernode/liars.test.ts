/** A compromised DataNode wants to keep the cluster without a SuperNode. Nobody could remove it then. */

import { describe, expect, test } from "bun:test";
import { QdfsError } from "../../src/core/base/errors.ts";
import { GENERATION_LEAP_MAX } from "../../src/core/limits.ts";
import type { ControlConnection } from "../../src/core/ports.ts";
import type { ClusterMap } from "../../src/core/wire/generated/messages.ts";
import { SecurityMode } from "../../src/core/wire/generated/messages.ts";
import { CLAIM_TIMEOUT_MS, takeOver, withNewIncarnation } from "../../src/supernode/membership/incarnations.ts";
import { GenerationGuard } from "../../src/supernode/recovery/generation-guard.ts";
import { testMap } from "../client/fakes.ts";
import { codeFrom } from "../support/refusal.ts";
import { type Members, members } from "./members.ts";

const MAP = testMap({
  version: 7,
  nextNode: 4,
  security: { recovery: new Uint8Array(0), mode: SecurityMode.SECURE },
  lives: [{ id: "first", from: 0 }],
});

/** It says that it follows another SuperNode, with this generation. */
function refusing(generation: number, details = {}): Partial<ControlConnection> {
  const refusal = new QdfsError("SUPERSEDED", "it follows another SuperNode", { generation, ...details });
  return { follow: () => Promise.reject(refusal) };
}

function secured(map = MAP): Members {
  const world = members(map);
  world.isSecure = true;
  return world;
}

describe("a recovery succeeds although one DataNode", () => {
  test("says that it follows a much newer generation", async () => {
    for (const generation of [2, GENERATION_LEAP_MAX, 2 ** 16 - 1]) {
      const world = secured();
      world.lies.set("n1:1", refusing(generation));
      expect((await world.recover(["n1:1"])).generation).toBeLessThanOrEqual(1 + GENERATION_LEAP_MAX);
    }
  });

  test("says each time that it follows the next generation", async () => {
    const world = secured();
    const follow: ControlConnection["follow"] = async ({ generation }) => {
      throw new QdfsError("SUPERSEDED", "it follows another SuperNode", { generation: generation + 1 });
    };
    world.lies.set("n1:1", { follow });
    expect((await world.recover(["n1:1"])).generation).toBeGreaterThan(1);
  });
});

test("a DataNode cannot follow in the name of others, so a recovery does not count them", async () => {
  const world = secured();
  world.away.add("n2:1").add("n3:1");
  world.lies.set("n1:1", { follow: async () => ({ map: MAP, number: 2, diskId: "disk2" }) });
  expect(await world.refusal(["n1:1"])).toContain("dn-1 answers for dn-2");
});

describe("a SuperNode that starts again", () => {
  function start(world: Members, map: ClusterMap): Promise<ClusterMap> {
    const early = { callers: new Set<string>(), reported: new Map([["first", 1_000]]) };
    const parts = { runtime: world.runtime, control: world, address: "super:1", alone: true, early };
    return world.runtime.until(takeOver(parts, withNewIncarnation(map, "second")), 4 * CLAIM_TIMEOUT_MS);
  }
  const refusal = refusing(1, { issued: 1_000, flaw: "older" });

  test("goes on if one DataNode says without proof that there is a newer SuperNode, and enough others follow", async () => {
    const world = secured();
    world.lies.set("n1:1", refusal);
    expect((await start(world, MAP)).lives?.at(-1)?.id).toBe("second");
    world.away.add("n2:1");
    expect(await codeFrom(start(world, MAP))).toBe("SUPERSEDED");
  });

  test("ends if a DataNode proves it", async () => {
    const world = secured();
    const newer = { ...MAP, version: 9 };
    world.lies.set("n1:1", {
      ...refusal,
      getMap: async () => ({ map: newer, loads: [], counter: 1, wallMs: 0, version: "" }),
    });
    expect(await codeFrom(start(world, MAP))).toBe("DATA_DIR_UNUSABLE");
  });
});

test("a SuperNode that serves ends only if the maps of its members show that it was replaced, not by a report", async () => {
  const world = secured();
  const own = withNewIncarnation(MAP, "second");
  const ended: unknown[] = [];
  const guard = new GenerationGuard(
    world.runtime,
    world,
    () => own,
    (error) => void ended.push(error.code),
  );
  const claim = () => expect(() => guard.claimed(own.generation, 9, "first")).toThrow("put back to an older copy");
  claim();
  await world.runtime.until(guard.lookNow(), 10_000);
  expect(ended).toEqual([]);
  await world.adopted.get("n2:1")?.maps.adopt({ ...MAP, version: 9 });
  claim();
  expect(await codeFrom(world.runtime.until(guard.lookNow(), 10_000))).toBe("DATA_DIR_UNUSABLE");
  expect(ended).toEqual(["DATA_DIR_UNUSABLE"]);
});
