/** Limits how many lines are logged about one thing. During an outage there would be thousands. */
export class LineLimit {
  readonly #most: number;
  readonly #periodMs: number;
  #period = 0;
  #lines = 0;
  #omitted = 0;

  /** At most `most` lines in each period. */
  constructor(most: number, periodMs: number) {
    this.#most = most;
    this.#periodMs = periodMs;
  }

  /** Returns undefined if this line must be suppressed. Otherwise returns log fields with the number suppressed before it. */
  next(nowMs: number): { readonly omitted?: number } | undefined {
    const period = Math.floor(nowMs / this.#periodMs);
    if (period !== this.#period) this.#lines = 0;
    this.#period = period;
    if (this.#lines === this.#most) {
      this.#omitted += 1;
      return undefined;
    }
    this.#lines += 1;
    const omitted = this.#omitted;
    this.#omitted = 0;
    return omitted === 0 ? {} : { omitted };
  }
}
