import { expect, test } from "bun:test";
import { untilNextTickMs } from "../../../src/core/base/concurrency/sleep.ts";

test("checks that ran early, on time or late all wait for the same next tick", () => {
  expect([249, 250, 253, 399, 501].map((nowMs) => nowMs + untilNextTickMs(nowMs))).toEqual([500, 500, 500, 500, 750]);
});

test("short periods end on a multiple of themselves, and all others stay as they are", () => {
  expect([500, 1_000, 2_000].map((periodMs) => 2_100 + untilNextTickMs(2_100, periodMs))).toEqual([2_500, 3_000, 4_000]);
  expect([0, 100, 700, 60_000].map((periodMs) => untilNextTickMs(2_130, periodMs))).toEqual([0, 100, 700, 60_000]);
});
