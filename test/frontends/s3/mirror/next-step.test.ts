import { expect, test } from "bun:test";
import {
  BUSY_PAUSE_MS,
  IDLE_PAUSE_MS,
  isBetweenPasses,
  type LoopState,
  nextStep,
  pauseMsAfter,
} from "../../../../src/frontends/s3/mirror/next-step.ts";
import type { Changes } from "../../../../src/frontends/s3/mirror/source.ts";

const STEADY: LoopState = {
  stored: { comparedAtMs: 5, repairAskedAtMs: 5 },
  isPassDue: true,
  mayReadMore: false,
  suspects: "handled",
};
const PAGE: Changes = {
  identity: { clusterId: "a" },
  hasVersions: false,
  position: "1",
  isGap: false,
  hasMore: false,
  isComplete: true,
  keys: [],
};

test("a mirror follows the feed until it has a gap, and compares listings if there is no feed", () => {
  expect(nextStep(STEADY, PAGE)).toEqual({ kind: "follow-feed", page: PAGE });
  expect(nextStep(STEADY, { ...PAGE, isGap: true }).kind).toBe("compare-all");
  expect(nextStep(STEADY, undefined).kind).toBe("compare-listings");
});

test.each<[string, Partial<LoopState>]>([
  ["at the beginning", { stored: { comparedAtMs: 0 } }],
  ["after losses were accepted", { stored: { comparedAtMs: 5, isAccepted: true } }],
  ["for a repair", { stored: { comparedAtMs: 5, repairAskedAtMs: 6 } }],
  ["when the key may read more", { mayReadMore: true }],
  ["when the daily comparison has found too much", { suspects: "need-pass" }],
])("all objects are compared %s", (_, change) => {
  for (const page of [PAGE, undefined]) expect(nextStep({ ...STEADY, ...change }, page).kind).toBe("compare-all");
});

test("failed keys that the register cannot list interrupt the feed only when a pass is due", () => {
  const state = { ...STEADY, stored: { comparedAtMs: 5, overflow: { count: 1, sinceMs: 1 } } };
  expect(nextStep(state, PAGE).kind).toBe("compare-all");
  expect(nextStep({ ...state, isPassDue: false }, PAGE).kind).toBe("follow-feed");
});

test("only a source without a feed is left alone between passes", () => {
  const polled = { comparedAtMs: 5, everyMs: 1 };
  const quiet = { isPassDue: false, hasComparison: false };
  expect(isBetweenPasses(polled, quiet)).toBe(true);
  expect(isBetweenPasses(STEADY.stored, quiet)).toBe(false);
  expect(isBetweenPasses({ ...polled, isAccepted: true }, quiet)).toBe(false);
  expect(isBetweenPasses(polled, { ...quiet, isPassDue: true })).toBe(false);
  expect(isBetweenPasses(polled, { ...quiet, hasComparison: true })).toBe(false);
});

test("the pause is shorter the more the feed has to report", () => {
  const pages = [undefined, PAGE, { ...PAGE, keys: [{ key: "a", versions: [] }] }, { ...PAGE, hasMore: true }];
  expect(pages.map(pauseMsAfter)).toEqual([IDLE_PAUSE_MS, IDLE_PAUSE_MS, BUSY_PAUSE_MS, 0]);
});
