import { type CancellableTimers, withTimeout } from "../../core/base/concurrency/timeout.ts";

/** Real timers, for the code of commands that has no `Runtime`, and must not load the adapters at start-up. */
export const processTimers: CancellableTimers = {
  after: (delayMs, run) => {
    const timer = setTimeout(run, Math.max(0, delayMs));
    return () => clearTimeout(timer);
  },
};

/** Whether `working` ends within `limitMs`, successfully or not. The work itself continues. */
export async function settlesWithin(limitMs: number, working: Promise<unknown>): Promise<boolean> {
  return (await withTimeout(processTimers, limitMs, Promise.allSettled([working]))) !== undefined;
}
