/** Waits for this long by these timers. In the simulator they are virtual. */
export function sleep(timers: { after(delayMs: number, run: () => void): unknown }, delayMs: number): Promise<void> {
  return new Promise((resolve) => void timers.after(delayMs, resolve));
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
