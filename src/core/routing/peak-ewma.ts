/**
 * A latency that rises fast and falls slowly. A higher observation counts at once. A lower one counts more, the longer
 * ago the last one was (exponential decay with PEAK_DECAY_MS). So one slow answer is enough to send the next requests
 * elsewhere, and a series of fast ones brings them back. Finagle's load balancer calls this peak EWMA.
 */

/** How fast a latency peak of a node fades. A pause of a few ms must not exclude a good node for seconds. */
export const PEAK_DECAY_MS = 300;

export class PeakEwma {
  #valueMs = 0;
  #observedAtMs = Number.NaN;

  /** The current latency estimate, or undefined before the first observation. */
  get valueMs(): number | undefined {
    return Number.isNaN(this.#observedAtMs) ? undefined : this.#valueMs;
  }

  observe(tookMs: number, nowMs: number): void {
    if (Number.isNaN(this.#observedAtMs) || tookMs > this.#valueMs) this.#valueMs = tookMs;
    else {
      const kept = Math.exp((this.#observedAtMs - nowMs) / PEAK_DECAY_MS);
      this.#valueMs = this.#valueMs * kept + tookMs * (1 - kept);
    }
    this.#observedAtMs = nowMs;
  }

  /** A request that is still unanswered has already taken this long. Its latency will be at least this. */
  atLeast(tookMs: number, nowMs: number): void {
    if (!(tookMs <= this.#valueMs)) this.observe(tookMs, nowMs);
  }
}
