/** Measures for how long a worker has not caught up with the work that is due. `qdfs doctor` reports a long time. */
import type { Clock } from "../ports.ts";

/** New work becomes due during each round. If rounds take longer than this, it does so faster than it is done. */
const ROUND_MS_MAX = 3_600_000;

export class Backlog {
  readonly #clock: Clock;
  #sinceMs: number | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get overdueMs(): number {
    return this.#sinceMs === undefined ? 0 : this.#clock.monotonicMs() - this.#sinceMs;
  }

  setBehind(isBehind: boolean): void {
    this.#sinceMs = isBehind ? (this.#sinceMs ?? this.#clock.monotonicMs()) : undefined;
  }

  /** Runs a round, which resolves with true if it has done all the work that it found due. */
  async measure(round: () => Promise<boolean>): Promise<void> {
    const beganMs = this.#clock.monotonicMs();
    this.setBehind(true);
    const isDone = await round();
    this.setBehind(!isDone || this.#clock.monotonicMs() - beganMs > ROUND_MS_MAX);
  }
}
