/** Limits a worker to a rate. Each piece of work delays the next one in proportion to its cost. */
import type { Worker } from "./worker.ts";

/** Timers are coarse, so waits are skipped until they add up to this much. */
const SLACK_MS = 20;

export class RateLimit {
  readonly #worker: Worker;
  readonly #perSec: number;
  readonly #share: () => number;
  /** The monotonic time from which the work done so far is within the rate. */
  #paidMs = 0;

  /** `perSec` is the full speed. `share` is the part of it that applies now, above 0. By default it is the worker's share. */
  constructor(worker: Worker, perSec: number, share = (): number => worker.share) {
    this.#worker = worker;
    this.#perSec = perSec;
    this.#share = share;
  }

  /** Records `cost` units of work, and waits as long as the rate requires, or until the worker is stopped. */
  spend(cost: number): Promise<void> {
    const nowMs = this.#worker.runtime.clock.monotonicMs();
    this.#paidMs = Math.max(this.#paidMs, nowMs) + (cost / (this.#perSec * this.#share())) * 1_000;
    return this.#worker.pause(this.#paidMs - nowMs - SLACK_MS);
  }
}
