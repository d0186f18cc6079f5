import { COUNTER_LEAP_MAX } from "../limits.ts";
import type { LamportCounter } from "../ports.ts";

/**
 * The Lamport counter of a process that issues no ballots. It remembers the highest counter that it has heard. Clients stamp
 * each operation with the next one (P12), and a SuperNode sends it with its map.
 */
export class HeardCounter implements LamportCounter {
  #heard = 0;

  current(): number {
    return this.#heard;
  }

  /** Ignores a leap that no honest server makes. The first counter is taken as it is (P4). */
  observe(counter: number): void {
    if (counter <= this.#heard || !Number.isSafeInteger(counter)) return;
    if (this.#heard > 0 && counter - this.#heard > COUNTER_LEAP_MAX) return;
    this.#heard = counter;
  }

  /** Lowers the counter, after a DataNode has reported that it is too high. */
  correct(counter: number): void {
    this.#heard = Math.min(this.#heard, counter);
  }
}
