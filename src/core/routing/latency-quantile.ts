/**
 * Quantiles of recent latencies, in constant memory. The buckets of the histogram grow by a factor of 2^(1/4), so a
 * result is at most 19 % too high. All counts are halved every QUANTILE_WINDOW observations, so old ones fade.
 */

/** Counts are halved after this many samples, to follow changes within some thousand answers. */
export const QUANTILE_WINDOW = 2_000;
const BUCKETS_PER_DOUBLING = 4;
/** Upper bound of the first bucket, and the number of buckets. The last one ends above half a minute. */
const FIRST_MS = 0.0625;
const BUCKETS = 1 + 19 * BUCKETS_PER_DOUBLING;

export class LatencyQuantile {
  readonly #counts = new Float64Array(BUCKETS);
  #total = 0;
  #sinceHalving = 0;

  /** Number of observations; old ones count only in part. */
  get count(): number {
    return this.#total;
  }

  observe(tookMs: number): void {
    const bucket = tookMs <= FIRST_MS ? 0 : Math.ceil(Math.log2(tookMs / FIRST_MS) * BUCKETS_PER_DOUBLING);
    const index = Math.min(BUCKETS - 1, bucket);
    this.#counts[index] = (this.#counts[index] ?? 0) + 1;
    this.#total += 1;
    this.#sinceHalving += 1;
    if (this.#sinceHalving < QUANTILE_WINDOW) return;
    this.#sinceHalving = 0;
    this.#total /= 2;
    for (let i = 0; i < BUCKETS; i += 1) this.#counts[i] = (this.#counts[i] ?? 0) / 2;
  }

  /** An upper bound of the latency that this share (0 … 1) of the observations did not exceed; 0 if there are none. */
  atMs(share: number): number {
    let left = this.#total * share;
    if (this.#total === 0) return 0;
    for (let i = 0; i < BUCKETS; i += 1) {
      left -= this.#counts[i] ?? 0;
      if (left <= 0) return FIRST_MS * 2 ** (i / BUCKETS_PER_DOUBLING);
    }
    return FIRST_MS * 2 ** ((BUCKETS - 1) / BUCKETS_PER_DOUBLING);
  }
}
