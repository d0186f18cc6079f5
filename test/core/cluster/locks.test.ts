import { expect, test } from "bun:test";
import { isLocked, LOCK, mayRelock } from "../../../src/core/cluster/retention/locks.ts";

const at = (hour: number) => Date.UTC(2026, 0, 1, hour);
const retained = (mode: string, hour: number) => ({ [LOCK.MODE]: mode, [LOCK.UNTIL]: new Date(at(hour)).toISOString() });

test("a version is locked until its time has come, or while it is held", () => {
  expect([retained("COMPLIANCE", 5), retained("GOVERNANCE", 5), {}].map((one) => isLocked(one, at(4), false))).toEqual([
    true,
    true,
    false,
  ]);
  expect([retained("COMPLIANCE", 5), retained("GOVERNANCE", 5)].map((one) => isLocked(one, at(4), true))).toEqual([true, false]);
  expect([retained("COMPLIANCE", 5), retained("GOVERNANCE", 5)].map((one) => isLocked(one, at(5), false))).toEqual([
    false,
    false,
  ]);
  expect(isLocked({ [LOCK.HOLD]: "ON" }, at(4), true)).toBe(true);
});

test.each([
  ["COMPLIANCE", 5, "COMPLIANCE", 6, false, true],
  ["COMPLIANCE", 5, "COMPLIANCE", 4, false, false],
  ["COMPLIANCE", 5, "GOVERNANCE", 6, true, false],
  ["GOVERNANCE", 5, "GOVERNANCE", 4, false, false],
  ["GOVERNANCE", 5, "GOVERNANCE", 4, true, true],
  ["GOVERNANCE", 5, "COMPLIANCE", 5, false, false],
  ["GOVERNANCE", 5, "COMPLIANCE", 5, true, true],
  ["COMPLIANCE", 2, "GOVERNANCE", 1, false, true],
])("%s until %i may become %s until %i, bypassing governance %p: %p", (mode, hour, newMode, newHour, bypass, may) => {
  expect(mayRelock(retained(mode, hour), retained(newMode, newHour), at(3), bypass)).toBe(may);
});

test("a lock cannot be removed before its time", () => {
  expect(mayRelock(retained("GOVERNANCE", 5), {}, at(3), false)).toBe(false);
  expect(mayRelock(retained("GOVERNANCE", 5), {}, at(6), false)).toBe(true);
});
