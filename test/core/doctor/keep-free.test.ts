import { expect, test } from "bun:test";
import { retentionOf, withKeepFreeDefault } from "../../../src/cli/flags/retention-flags.ts";
import { withRetention } from "../../../src/core/cluster/retention/retention.ts";
import { keepFreeFindings } from "../../../src/core/doctor/keep-free.ts";
import { trashFindings } from "../../../src/core/doctor/trash.ts";
import { MIB } from "../../../src/core/limits.ts";
import { observationsOf } from "./fakes.ts";

function adviceFor({ freeMib = 300, oldMib = 190, ...policy }) {
  const fileSystem = { device: "1", usedBytes: (2_000 - freeMib) * MIB };
  const statuses = { 1: { freeBytes: freeMib * MIB, usedBytes: 200 * MIB, fileSystem } };
  const seen = observationsOf({ nodes: 1, n: 1, w: 1, r: 1, statuses });
  const map = { ...seen.map, policy: { ...seen.map.policy, autoPurge: true, ...policy } };
  return keepFreeFindings({ ...seen, map, purgeableBytes: oldMib * MIB }).flatMap(({ fix }) => fix);
}

test("--keep-free is offered only where it would help", () => {
  expect(adviceFor({})).toEqual([expect.stringContaining("--keep-free 20%")]);
  expect([{ freeMib: 500 }, { oldMib: 30 }, { keepFreePercent: 10 }, { autoPurge: false }].flatMap(adviceFor)).toEqual([]);
});

test("only a new store with automatic purging gets --keep-free by default", () => {
  const ofNew = (flags) => withKeepFreeDefault(retentionOf({ autoPurge: "on", ...flags })).keepFreePercent;
  expect([{}, { keepFree: "30%" }, { keepFree: "0" }, { autoPurge: "off" }].map(ofNew)).toEqual([20, 30, 0, undefined]);
  for (const keepFree of ["91", "20GiB", "0.2", "", "-1"]) expect(() => ofNew({ keepFree })).toThrow("takes a percentage");
  expect(withRetention(observationsOf({}).map.policy, retentionOf({ autoPurge: "on" })).keepFreePercent).toBe(0);
});

test.each([0, 20])(
  "with --keep-free %d, the note about a shortened trash names the flag only if it is in use",
  (keepFreePercent) => {
    const healthy = observationsOf();
    const map = { ...healthy.map, policy: { ...healthy.map.policy, autoPurge: true, keepFreePercent } };
    const [{ fix }] = trashFindings({ ...healthy, map, status: { ...healthy.status, garbage: { trashReachMs: 60_000 } } });
    expect(fix.join().includes("--keep-free 0")).toBe(keepFreePercent > 0);
  },
);
