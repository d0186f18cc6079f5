/**
 * Decides when operations start.
 *
 * Closed loop: there are clients × inFlight slots, and each starts its next operation when the last one has ended. So a slow
 * system gets fewer requests.
 *
 * Open loop (a rate): operation i is due at start + i / rate, whatever happens to the others. Its latency counts from then, even
 * if it had to wait for a slot. So a stall shows in every operation that it delayed ("coordinated omission", Tene 2013).
 */
import { sleep } from "../../core/base/concurrency/sleep.ts";
import type { Clock, Timers } from "../../core/ports.ts";
import { ALL, type Share } from "./share.ts";

/** Performs one operation for a logical client. `isMeasured` is false during the warm-up. Resolves with false if it failed. */
export type Start = (client: number, sinceMs: number, isMeasured: boolean) => Promise<boolean>;

/**
 * Pause of a slot after a failure. If the cluster is gone, operations fail within microseconds, and a busy loop measures nothing.
 */
const ERROR_PAUSE_MS = 10;
/** If a free slot starts late by less than this, the timer was late, not the system. The delay is not counted. */
const TIMER_SLACK_MS = 2;

export interface LoadPlan {
  /** Logical clients. */
  readonly clients: number;
  /** Concurrent operations of each client. */
  readonly inFlight: number;
  /** Includes the warm-up. */
  readonly durationMs: number;
  readonly warmUpMs?: number;
  /** The most operations to start after the warm-up, over all clients of all processes. */
  readonly count?: number;
  /** Operations per second over all clients of all processes. Null for a closed loop. */
  readonly ratePerSec: number | null;
  /** The part of `count`, or of an open loop's operations, that this process starts. Default: all. */
  readonly share?: Share;
}

export interface Pace {
  readonly clock: Clock;
  readonly timers: Timers;
  /** Once it returns true, no further operation starts. */
  readonly stopped: () => boolean;
}

/** Resolves with the time from the first start to the last end, ms. Rejects only on bugs, with the rejection of `start`. */
export async function drive(plan: LoadPlan, pace: Pace, start: Start): Promise<number> {
  const startMs = pace.clock.monotonicMs();
  const slot =
    plan.ratePerSec === null ? closedSlot(plan, pace, start, startMs) : openSlot(plan.ratePerSec, plan, pace, start, startMs);
  await Promise.all(Array.from({ length: plan.clients * plan.inFlight }, (_, index) => slot((index % plan.clients) + 1)));
  return pace.clock.monotonicMs() - startMs;
}

function closedSlot(plan: LoadPlan, pace: Pace, start: Start, startMs: number): (client: number) => Promise<void> {
  const endMs = startMs + plan.durationMs;
  const { warmUpMs = 0, count = Number.POSITIVE_INFINITY, share = ALL } = plan;
  let next = share.index;
  return async (client) => {
    while (!pace.stopped() && next < count) {
      const nowMs = pace.clock.monotonicMs();
      if (nowMs >= endMs) return;
      const isMeasured = nowMs >= startMs + warmUpMs;
      if (isMeasured) next += share.of;
      if (!(await start(client, nowMs, isMeasured))) await sleep(pace.timers, ERROR_PAUSE_MS);
    }
  };
}

function openSlot(
  ratePerSec: number,
  plan: LoadPlan,
  pace: Pace,
  start: Start,
  startMs: number,
): (client: number) => Promise<void> {
  const { warmUpMs = 0, count = Number.POSITIVE_INFINITY, share = ALL } = plan;
  const firstMeasured = Math.ceil((warmUpMs * ratePerSec) / 1000);
  const operations = Math.min(Math.floor((plan.durationMs / 1000) * ratePerSec), firstMeasured + count);
  let next = share.index;
  return async (client) => {
    while (!pace.stopped() && next < operations) {
      const dueMs = startMs + (next / ratePerSec) * 1000;
      const isMeasured = next >= firstMeasured;
      next += share.of;
      const freeMs = pace.clock.monotonicMs();
      if (freeMs < dueMs) await sleep(pace.timers, dueMs - freeMs);
      const nowMs = pace.clock.monotonicMs();
      const heldUpByTimer = freeMs < dueMs && nowMs - dueMs < TIMER_SLACK_MS;
      await start(client, heldUpByTimer ? nowMs : dueMs, isMeasured);
    }
  };
}
