/** Limits background work to a rate. Each piece of work delays the next one by its cost. */
import { sleep } from "../../base/sleep.ts";
import type { Clock, Timers } from "../../ports.ts";

export class Pace {
  readonly #clock: Clock;
  readonly #timers: Timers;
  readonly #perSec: number;
  /** The time from which the work done so far is within the rate. */
  #paidMs = 0;

  constructor(clock: Clock, timers: Timers, perSec: number) {
    this.#clock = clock;
    this.#timers = timers;
    this.#perSec = perSec;
  }

  /** Adds `cost`, and returns how long the caller must wait to stay within the rate. */
  owe(cost: number): number {
    const nowMs = this.#clock.monotonicMs();
    this.#paidMs = Math.max(this.#paidMs, nowMs) + (cost / this.#perSec) * 1_000;
    return Math.max(0, this.#paidMs - nowMs - SLACK_MS);
  }

  /** Adds `cost`, and waits to stay within the rate. */
  async spend(cost: number): Promise<void> {
    const waitMs = this.owe(cost);
    if (waitMs > 0) await sleep(this.#timers, waitMs);
  }
}

/** Timers are coarse, so short waits are added up. */
const SLACK_MS = 20;
