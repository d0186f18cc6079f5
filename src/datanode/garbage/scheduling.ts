/** When garbage is collected: in periodic rounds, and sooner through queues of delayed clean-up tasks. */
import { messageOf } from "../../core/base/errors.ts";
import type { Backlog } from "../../core/workers/backlog.ts";
import { WorkQueue } from "../../core/workers/work-queue.ts";
import type { Workers } from "../../core/workers/workers.ts";

const ROUND_INTERVAL_MS_MIN = 200;
export const ROUND_INTERVAL_MS_MAX = 600_000;
const TASKS_QUEUED_MAX = 32_768;
const TASKS_IN_FLIGHT = 8;
const BUSY_SHARE = 0.25;

/** The pause between two rounds of a collector: a quarter of the time for which its garbage is retained, within bounds. */
export function roundIntervalMs(retentionMs: number): number {
  return Math.min(ROUND_INTERVAL_MS_MAX, Math.max(ROUND_INTERVAL_MS_MIN, retentionMs / 4));
}

/** A collector's share of the time while clients are active. It stops resting when they make garbage faster than it goes. */
export function collectorShare(backlog: Backlog): number {
  return backlog.overdueMs > ROUND_INTERVAL_MS_MAX ? 1 : BUSY_SHARE;
}

export type CleanupQueue = WorkQueue<() => Promise<void>>;

/** A queue of clean-up tasks. A task that fails or does not fit is dropped, because a periodic round finds the same garbage. */
export function cleanupQueue(workers: Workers, name: string, inFlight: number = TASKS_IN_FLIGHT): CleanupQueue {
  const run = async (task: () => Promise<void>): Promise<boolean> => {
    try {
      await task();
    } catch (error) {
      queue.worker.recordOrThrow(error);
      queue.worker.runtime.log.debug("garbage is left for a later round", { why: messageOf(error) });
    }
    return true;
  };
  const queue: CleanupQueue = new WorkQueue(workers, {
    name,
    unit: "tasks",
    run,
    inFlight,
    sizeMax: TASKS_QUEUED_MAX,
  });
  return queue;
}
