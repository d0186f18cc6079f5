/**
 * Limits how far others may raise the counter of this DataNode (P4). Counters are bounded. Without a limit, a compromised
 * DataNode could use them up within a second, and then nothing could be written any more. With it, that takes a century.
 *
 * Honest counters rise by one with each ballot and by CEILING_STEP with each restart, which is far less.
 */
import { CEILING_STEP, COUNTER_LEAP_MAX } from "../limits.ts";
import type { Clock } from "../ports.ts";

const FULL = 64 * CEILING_STEP;
const PER_SEC = 2 * CEILING_STEP;

export class LeapBudget {
  readonly #clock: Clock;
  #left: number;
  #countedMs: number;

  /** `awayMs`: how long this DataNode was down. Meanwhile, the counters of the others have risen. */
  constructor(clock: Clock, awayMs = 0) {
    this.#clock = clock;
    this.#left = Math.min(FULL + (awayMs / 1_000) * PER_SEC, COUNTER_LEAP_MAX);
    this.#countedMs = clock.monotonicMs();
  }

  get left(): number {
    const nowMs = this.#clock.monotonicMs();
    const more = ((nowMs - this.#countedMs) / 1_000) * PER_SEC;
    this.#countedMs = nowMs;
    this.#left = Math.max(this.#left, Math.min(this.#left + more, FULL));
    return Math.floor(this.#left);
  }

  take(leap: number): void {
    this.#left -= leap;
  }
}
