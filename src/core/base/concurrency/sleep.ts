/** Waits for this long by these timers. In the simulator they are virtual. */
export function sleep(timers: { after(delayMs: number, run: () => void): unknown }, delayMs: number): Promise<void> {
  return new Promise((resolve) => void timers.after(delayMs, resolve));
}

const TICK_MS = 200;

/**
 * The delay until the next tick, for checks that run five times a second. Waking an idle process costs more CPU time than such a
 * check, so they all run at the same moments. A tick that is less than half a period away is skipped, as timers may fire early.
 */
export function untilNextTickMs(monotonicMs: number): number {
  return (Math.round(monotonicMs / TICK_MS) + 1) * TICK_MS - Math.floor(monotonicMs);
}

/** Waits for this long, or until the signal fires. */
export async function pause(
  timers: { after(delayMs: number, run: () => void): () => void },
  delayMs: number,
  signal: AbortSignal,
): Promise<void> {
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
  readonly #timers: { after(delayMs: number, run: () => void): () => void };
  readonly #ends = new Set<() => void>();

  constructor(timers: { after(delayMs: number, run: () => void): () => void }) {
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
