const SAMPLES = 16;

/** How long a disk needs for one kind of work, such as a flush. */
export class DiskLatency {
  readonly #recentMs: number[];

  /** `assumedMs` counts as the first sample. */
  constructor(assumedMs?: number) {
    this.#recentMs = assumedMs === undefined ? [] : [assumedMs];
  }

  observe(tookMs: number): void {
    if (this.#recentMs.push(tookMs) > SAMPLES) this.#recentMs.shift();
  }

  /** The shortest of the recent samples, or 0 if there is none. The others have also waited for a CPU or for other work. */
  get shortestMs(): number {
    return this.#recentMs.length === 0 ? 0 : Math.min(...this.#recentMs);
  }
}
