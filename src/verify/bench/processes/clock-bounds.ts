/**
 * Bounds the difference between two clocks on one machine, which run at the same rate. The other clock was read after the
 * question and before the answer, so each exchange gives a lower and an upper bound. Many exchanges narrow them (Cristian, 1989).
 * The bounds are certain, even if answers were slow.
 */
export class ClockBounds {
  #lowMs = Number.NEGATIVE_INFINITY;
  #highMs = Number.POSITIVE_INFINITY;

  /** The other clock showed `otherMs` at some moment between `askedMs` and `answeredMs` on this clock. */
  narrow(askedMs: number, otherMs: number, answeredMs: number): void {
    this.#lowMs = Math.max(this.#lowMs, askedMs - otherMs);
    this.#highMs = Math.min(this.#highMs, answeredMs - otherMs);
  }

  /** The earliest time on this clock for a time on the other one. */
  earliestMs(otherMs: number): number {
    return otherMs + this.#lowMs;
  }

  /** The latest time on this clock for a time on the other one. */
  latestMs(otherMs: number): number {
    return otherMs + this.#highMs;
  }

  /** The best estimate; `toOther` is the inverse. */
  fromOther(otherMs: number): number {
    return otherMs + this.#middleMs;
  }

  toOther(ms: number): number {
    return ms - this.#middleMs;
  }

  /** The distance between the bounds. */
  get widthMs(): number {
    return this.#highMs - this.#lowMs;
  }

  get #middleMs(): number {
    return (this.#lowMs + this.#highMs) / 2;
  }
}
