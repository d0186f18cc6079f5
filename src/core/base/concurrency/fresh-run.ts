/** Lets many callers share a look-up whose answer must be newer than their call. */

import { sleep } from "./sleep.ts";
import type { CancellableTimers } from "./timeout.ts";

/**
 * Returns a function that waits for a run of `work` that begins after the call. Runs never overlap, and are `pauseMs` apart, so
 * the load is bounded however many callers there are.
 */
export function freshRun(timers: CancellableTimers, pauseMs: number, work: () => Promise<void>): () => Promise<void> {
  const pause = (): Promise<void> => sleep(timers, pauseMs);
  let previous = Promise.resolve();
  let next: Promise<void> | undefined;
  return () => {
    if (next !== undefined) return next;
    next = previous.then(() => {
      next = undefined;
      return work();
    });
    previous = next.then(pause, pause);
    return next;
  };
}
