import type { CancellableTimers } from "./timeout.ts";

/** Waits for this long by these timers. In the simulator they are virtual. */
export function sleep(timers: { after(delayMs: number, run: () => void): unknown }, delayMs: number): Promise<void> {
  return new Promise((resolve) => void timers.after(delayMs, resolve));
}

const TICK_MS = 250;
/** Timers may fire this much too early. */
const EARLY_MS = 5;
/** Longer periods cause few wake-ups, and their first run should not come much too early. */
const ALIGNED_MS_MAX = 2_000;

/**
 * The delay until the next multiple of `periodMs`. Waking an idle process costs more CPU time than most periodic checks, so they
 * all run at the same moments. A period that is long, or is not a whole number of ticks, is returned as it is.
 */
export function untilNextTickMs(monotonicMs: number, periodMs: number = TICK_MS): number {
  if (periodMs < TICK_MS || periodMs > ALIGNED_MS_MAX || periodMs % TICK_MS !== 0) return periodMs;
  return (Math.floor((monotonicMs + EARLY_MS) / periodMs) + 1) * periodMs - Math.floor(monotonicMs);
}

export interface AlignedTimers {
  after(delayMs: number, run: () => void): unknown;
  /** Shortens the delay of a periodic task, so that it shares a wake-up with others. Virtual timers have no need for that. */
  aligned?(periodMs: number): number;
}

/** The delay before the next run of a periodic task. */
export function nextRunMs(timers: AlignedTimers, periodMs: number): number {
  return timers.aligned?.(periodMs) ?? periodMs;
}

/** Waits for this long, or until the signal fires. */
export async function pause(timers: CancellableTimers, delayMs: number, signal: AbortSignal): Promise<void> {
  if (signal.aborted) return;
  await new Promise<void>((resolve) => {
    const end = (): void => {
      cancel();
      signal.removeEventListener("abort", end);
      resolve();
    };
    const cancel = timers.after(delayMs, end);
    signal.addEventListener("abort", end);
  });
}

/** Sleeps that `end` can interrupt. An instance can be used repeatedly. */
export class Pauses {
  readonly #timers: CancellableTimers;
  readonly #ends = new Set<() => void>();

  constructor(timers: CancellableTimers) {
    this.#timers = timers;
  }

  /** Resolves after this time, or with `end`. */
  for(delayMs: number): Promise<void> {
    return new Promise((resolve) => {
      const end = (): void => {
        cancel();
        this.#ends.delete(end);
        resolve();
      };
      const cancel = this.#timers.after(delayMs, end);
      this.#ends.add(end);
    });
  }

  end(): void {
    for (const end of [...this.#ends]) end();
  }
}
