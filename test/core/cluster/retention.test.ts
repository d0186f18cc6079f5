import { describe, expect, test } from "bun:test";
import { keptSinceMs, withRetention } from "../../../src/core/cluster/retention/retention.ts";
import { testMap } from "../../client/fakes.ts";

const { policy } = testMap();

describe("the policy of retention", () => {
  test("stays the same if no change is requested, or the requested one is in place", () => {
    expect(withRetention(policy, {})).toBe(policy);
    expect(withRetention(policy, { keepVersions: policy.keepVersions, keepForMs: 0 })).toBe(policy);
  });

  test("keeps what is not to be changed", () => {
    const aged = withRetention(policy, { keepForMs: 5_000 });
    expect(aged).toMatchObject({ keepForMs: 5_000, keepVersions: policy.keepVersions });
    expect(withRetention(aged, { keepVersions: 2 })).toMatchObject({ keepForMs: 5_000, keepVersions: 2 });
    expect(withRetention(aged, { keepForMs: 0 }).keepForMs).toBe(0);
  });

  test("drops no version by age unless asked to, and then reads no clock", () => {
    const clock = (): number => {
      throw new Error("asked");
    };
    expect(keptSinceMs(policy, clock)).toBe(0);
    expect(keptSinceMs({ ...policy, keepForMs: 5_000 }, (ageMs) => 12_000 - ageMs)).toBe(7_000);
    expect(keptSinceMs({ ...policy, keepForMs: 5_000 }, (ageMs) => 3_000 - ageMs)).toBe(0); // a clock that is far behind
  });
});
