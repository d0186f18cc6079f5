/**
 * Estimates when a rebalancing ends, from the speed at which files and chunks were copied recently. Partitions would be a poor
 * measure in a small cluster, where most of them are empty and take no time.
 */

/** The speed is measured over this time, or over more if it has fewer than SAMPLES_MIN samples. */
const WINDOW_MS = 30_000;
const SAMPLES_MIN = 8;

export class RemainingTime {
  /** The moments (monotonic) at which the number of copied items changed, the oldest first. */
  #samples: { readonly atMs: number; readonly copied: number }[] = [];

  /** Begins a new measurement. */
  reset(): void {
    this.#samples = [];
  }

  /** Call this regularly while partitions move. */
  note(copied: number, nowMs: number): void {
    if (this.#samples.at(-1)?.copied === copied) return;
    this.#samples.push({ atMs: nowMs, copied });
    while (this.#samples.length > SAMPLES_MIN && nowMs - (this.#samples[1]?.atMs ?? nowMs) > WINDOW_MS) this.#samples.shift();
  }

  /** The time that `left` more files and chunks will take. 0 if the speed is not known. */
  estimateMs(left: number, nowMs: number): number {
    const [first] = this.#samples;
    const last = this.#samples.at(-1);
    if (first === undefined || last === undefined || last.copied <= first.copied) return 0;
    return Math.ceil((left * (nowMs - first.atMs)) / (last.copied - first.copied));
  }
}
