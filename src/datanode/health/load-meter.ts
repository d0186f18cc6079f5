/** Operations per second, smoothed over a few seconds. Heartbeats report this value. */
import { KIB } from "../../core/limits.ts";
import type { Clock } from "../../core/ports.ts";

const WINDOW_MS = 1_000;
const WEIGHT_OF_NEW = 0.5;
/** The transfer of this many bytes counts as one operation. */
const BYTES_PER_OPERATION = 256 * KIB;

export class LoadMeter {
  readonly #clock: Clock;
  #since: number;
  #count = 0;
  #perSec = 0;
  /** The number of operations since the process started. */
  total = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#since = clock.monotonicMs();
  }

  count(): void {
    this.#count += 1;
    this.total += 1;
  }

  /** Counts a transfer by its size, because a stream of large chunks loads a node with only a few requests per second. */
  countBytes(sizeBytes: number): void {
    this.#count += sizeBytes / BYTES_PER_OPERATION;
  }

  perSec(): number {
    const elapsedMs = this.#clock.monotonicMs() - this.#since;
    if (elapsedMs >= WINDOW_MS) {
      const current = (this.#count * 1000) / elapsedMs;
      this.#perSec = WEIGHT_OF_NEW * current + (1 - WEIGHT_OF_NEW) * this.#perSec;
      this.#count = 0;
      this.#since += elapsedMs;
    }
    return this.#perSec;
  }
}
