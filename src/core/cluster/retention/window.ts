/**
 * The window of a bucket with `--keep`: the times for which its past is exact. At each of them, a key had its last version that
 * is dated then or earlier, and that version is still stored. All times are cluster times (P59). Pure.
 */
import type { ClockSteps, TimeSpan } from "../../wire/generated/messages.ts";
import type { Keep } from "./mirror-keep.ts";

/** A window starts this much after the time up to which the collector may discard, or a tenth of its length if that is less. */
const COLLECTOR_MARGIN_MS = 5 * 60_000;

/** The range of the times that DataNodes store with new versions now, and the recorded steps of the cluster time. */
export interface WindowClocks {
  readonly slowestMs: number;
  readonly fastestMs: number;
  readonly steps: ClockSteps;
}

export interface WindowFacts {
  readonly keep: Keep | undefined;
  readonly clocks: WindowClocks;
  /** The time up to which the copy of a mirror is complete. Undefined: the window does not depend on a mirror. */
  readonly completeAtMs?: number | undefined;
}

/** Whether a time is inside the window. If it is not, `why` is a clause for messages, which names the window if there is one. */
export type Exactness =
  | { readonly isExact: true; readonly window: TimeSpan }
  | { readonly isExact: false; readonly reason: "ambiguous" | "no-window" | "too-early" | "too-late"; readonly why: string };

/** The earliest time that a retention of `forMs` still covers. Before a step back, the collector has worked with a later time. */
export function earliestKeptMs(forMs: number, { fastestMs, steps }: WindowClocks): number {
  const latestMs = Math.max(fastestMs, steps.setbacks.at(-1)?.toMs ?? 0);
  return Math.ceil(latestMs - forMs + Math.min(COLLECTOR_MARGIN_MS, forMs / 10));
}

/** Both ends belong to the window. Undefined: no time is exact. */
export function windowOf({ keep, clocks, completeAtMs }: WindowFacts): TimeSpan | undefined {
  if (keep?.sinceMs === undefined || keep.forMs <= 0) return undefined;
  const fromMs = Math.max(keep.sinceMs, earliestKeptMs(Math.min(keep.forMs, keep.shorterMs ?? Infinity), clocks));
  const toMs = Math.min(clocks.slowestMs, completeAtMs ?? Infinity, (keep.endedAtMs ?? Infinity) - 1);
  return fromMs <= toMs ? { fromMs, toMs } : undefined;
}

/** An ambiguous time is reported first, and also for a bucket without a window. */
export function exactnessAt(facts: WindowFacts, atMs: number): Exactness {
  const setback = facts.clocks.steps.setbacks.find(({ fromMs, toMs }) => fromMs <= atMs && atMs <= toMs);
  if (setback !== undefined)
    return { isExact: false, reason: "ambiguous", why: `the clock was set back, so times ${spanText(setback)} are ambiguous` };
  const window = windowOf(facts);
  if (window === undefined) {
    const why = facts.keep?.forMs ? "no time of the bucket's past is exact now" : "the bucket does not keep its past (--keep)";
    return { isExact: false, reason: "no-window", why };
  }
  if (window.fromMs <= atMs && atMs <= window.toMs) return { isExact: true, window };
  const why = `the bucket's past is exact only ${spanText(window)}`;
  return { isExact: false, reason: atMs < window.fromMs ? "too-early" : "too-late", why };
}

export function spanText({ fromMs, toMs }: TimeSpan): string {
  return `from ${new Date(fromMs).toISOString()} to ${new Date(toMs).toISOString()}`;
}
