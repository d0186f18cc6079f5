/** The part of a run's load that one process produces: all of it, or its share. */
import { sleep } from "../../core/base/concurrency/sleep.ts";
import type { Cancel, Runtime } from "../../core/ports.ts";

import { drive } from "./drive.ts";
import { type Emit, Meter } from "./meter.ts";
import type { Operations } from "./operations.ts";
import type { BenchPlan } from "./plan.ts";
import type { Share } from "./share.ts";

/** Rows in a run's time series: one per second for up to an hour, longer intervals for longer runs. */
const BENCH_SERIES_ROWS_MAX = 3_600;

export interface LoadOptions {
  readonly plan: BenchPlan;
  readonly share: Share;
  readonly operations: Operations;
  readonly nodes: readonly string[];
  readonly runtime: Runtime;
  /** When the load begins, including the warm-up, by this process's clock. */
  readonly startMs: number;
  /** Receives the counts of each interval. */
  readonly emit: Emit;
  /** Once it returns true, no further operation starts. */
  readonly stopped: () => boolean;
}

/** One second, or more if the run would have too many intervals. */
export function intervalMsOf(plan: BenchPlan): number {
  return 1000 * Math.max(1, Math.ceil(plan.durationMs / 1000 / BENCH_SERIES_ROWS_MAX));
}

/**
 * Produces the load, and counts the operations that were due after the warm-up. Resolves with the time, by this process's clock,
 * when the last operation ended. Rejects only on bugs.
 */
export async function runLoad({ plan, share, operations, nodes, runtime, startMs, emit, stopped }: LoadOptions): Promise<number> {
  const { clock, timers } = runtime;
  const waitMs = startMs - clock.monotonicMs();
  if (waitMs > 0) await sleep(timers, waitMs);
  const fromMs = startMs + plan.warmUpMs;
  const meter = new Meter({ fromMs, intervalMs: intervalMsOf(plan), nodes, emit });
  const stopTicking = tick(meter, runtime);
  const { index, of } = share;
  const load = {
    clients: Math.ceil((plan.clients - index) / of),
    inFlight: plan.inFlight,
    durationMs: plan.warmUpMs + plan.durationMs,
    warmUpMs: plan.warmUpMs,
    count: plan.count,
    ratePerSec: plan.ratePerSec,
    share,
  };
  try {
    await drive(load, { clock, timers, stopped }, (client, sinceMs, isMeasured) =>
      operations.draw((client - 1) * of + index + 1, sinceMs, isMeasured ? meter : undefined),
    );
  } finally {
    stopTicking();
  }
  const endMs = clock.monotonicMs();
  meter.close(endMs);
  return endMs;
}

/** Emits each interval when it is over, even if no operation ends. */
function tick(meter: Meter, { clock, timers }: Runtime): Cancel {
  let cancel: Cancel = () => {};
  const wait = () => {
    cancel = timers.after(Math.max(1, meter.nextMs - clock.monotonicMs()), () => {
      meter.advance(clock.monotonicMs());
      wait();
    });
  };
  wait();
  return () => cancel();
}
