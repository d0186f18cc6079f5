/**
 * Small files are read with synchronous calls, which are several times faster than the thread pool. A loop over them calls
 * `next` for each, so that health checks are still answered and a signal stops the work.
 */
const SLICE_MS = 10;

export class Pace {
  readonly #signal: AbortSignal | undefined;
  #untilMs = 0;

  constructor(signal?: AbortSignal) {
    this.#signal = signal;
  }

  /** @throws the reason of the signal */
  async next(): Promise<void> {
    if (performance.now() < this.#untilMs) return;
    await new Promise(setImmediate);
    this.#signal?.throwIfAborted();
    this.#untilMs = performance.now() + SLICE_MS;
  }
}
