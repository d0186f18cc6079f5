import { expect, test } from "bun:test";
import { untilNextTickMs } from "../../../src/core/base/concurrency/sleep.ts";

test("checks that ran early, on time or late all wait for the same next tick", () => {
  expect([199, 200, 203, 299, 301].map((nowMs) => nowMs + untilNextTickMs(nowMs))).toEqual([400, 400, 400, 400, 600]);
});
