/**
 * The recent mean of a time, and its mean deviation, as TCP computes them for round trips (Jacobson 1988). Each
 * observation has a weight of 1/16, or more if the previous one was long ago.
 */
const WEIGHT_MIN = 1 / 16;
/** In this time, earlier observations lose two thirds of their weight, however few new ones arrive. */
const FADING_MS = 10_000;
const OLD_MS = 60_000;

export class SmoothedTime {
  #meanMs = 0;
  #deviationMs = 0;
  #observedAtMs: number | undefined;

  /** This and `deviationMs` are 0 until the first observation. */
  get meanMs(): number {
    return this.#meanMs;
  }

  get deviationMs(): number {
    return this.#deviationMs;
  }

  /** Whether the mean may describe a load that has ended. */
  isOldAt(nowMs: number): boolean {
    return this.#observedAtMs !== undefined && nowMs - this.#observedAtMs > OLD_MS;
  }

  observe(tookMs: number, nowMs: number): void {
    if (this.#observedAtMs === undefined) this.#meanMs = tookMs;
    else {
      const weight = Math.max(WEIGHT_MIN, 1 - Math.exp((this.#observedAtMs - nowMs) / FADING_MS));
      this.#deviationMs += (Math.abs(tookMs - this.#meanMs) - this.#deviationMs) * weight;
      this.#meanMs += (tookMs - this.#meanMs) * weight;
    }
    this.#observedAtMs = nowMs;
  }
}
