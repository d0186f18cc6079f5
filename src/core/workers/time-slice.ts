/**
 * Keeps long work from blocking the event loop. Awaiting a promise that is already resolved lets no request in, and a fixed
 * number of items says little about time, because one head can be a thousand times as large as another.
 */
import type { Runtime } from "../ports.ts";

/** Several workers may each use a whole slice in the same turn of the event loop. */
export const SLICE_MS = 10;

export class TimeSlice {
  readonly #runtime: Pick<Runtime, "clock" | "timers">;
  /** When the work began in the current turn of the event loop (monotonic). */
  #beganMs: number | undefined;

  constructor(runtime: Pick<Runtime, "clock" | "timers">) {
    this.#runtime = runtime;
  }

  /** Whether the work has used up its time in this turn of the event loop. The first call in a turn begins the slice. */
  isOver(): boolean {
    const { clock, timers } = this.#runtime;
    if (this.#beganMs !== undefined) return clock.monotonicMs() - this.#beganMs >= SLICE_MS;
    this.#beganMs = clock.monotonicMs();
    timers.soon(() => {
      this.#beganMs = undefined;
    });
    return false;
  }

  /** Lets the event loop run if the slice is over. A loop calls this before each item. */
  yieldIfDue(): Promise<void> {
    return this.run(() => undefined);
  }

  /**
   * Calls `work` as soon as a slice has time left. Concurrent tasks use this for their expensive steps, because they could all
   * pass `yieldIfDue` before the first of them does any work.
   */
  async run<Result>(work: () => Result | Promise<Result>): Promise<Result> {
    while (this.isOver()) await new Promise<void>((resolve) => this.#runtime.timers.soon(resolve));
    return work();
  }
}
