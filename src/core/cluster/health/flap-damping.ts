/**
 * Holds back a DataNode that keeps vanishing and returning. Such a node is worse than one that is away: each return draws
 * work to it (the writes of files whose home it is, partitions to copy), and the next failure interrupts that work. So it
 * is held back, as routers hold back a route that flaps (RFC 2439). It serves and votes, but other nodes are preferred
 * until it has been steady for some time. This time doubles with every further flap, up to a bound, so a node that was
 * repaired always returns to normal.
 *
 * The first flaps have no consequence: a process dies, a cable is pulled. An announced shutdown is not a flap.
 */

import { exponentialMs } from "../../base/concurrency/backoff.ts";
import { FLAP_HOLD_MS, FLAP_HOLD_MS_MAX, FLAPS_FREE } from "../../limits.ts";

/** After this long without a flap, all earlier ones are forgotten. */
export const FLAP_MEMORY_MS = 600_000;

export class FlapDamping {
  #flaps = 0;
  #flappedMs = 0;
  #away: boolean;
  #backMs: number;

  constructor(nowMs: number, isAway: boolean) {
    this.#backMs = nowMs;
    this.#away = isAway;
  }

  /**
   * Records that the node vanished without a clean shutdown. Counted once until the node is back. All times here are monotonic.
   */
  vanished(nowMs: number): void {
    if (this.#away) return;
    this.#flaps = this.flaps(nowMs) + 1;
    this.#flappedMs = nowMs;
    this.#away = true;
  }

  /** Records a clean shutdown of the node, which does not count as a flap. */
  left(): void {
    this.#away = true;
  }

  /** The node answers again. The steady time counts from the first such call. */
  back(nowMs: number): void {
    if (!this.#away) return;
    this.#away = false;
    this.#backMs = nowMs;
  }

  /** The number of recent flaps. After FLAP_MEMORY_MS without a flap, the count is 0 again. */
  flaps(nowMs: number): number {
    return nowMs - this.#flappedMs >= FLAP_MEMORY_MS ? 0 : this.#flaps;
  }

  /** How much longer the node is held back, ms; 0: it is not. If it is away, this counts from its return. */
  heldForMs(nowMs: number): number {
    const flaps = this.flaps(nowMs);
    if (flaps <= FLAPS_FREE) return 0;
    const holdMs = exponentialMs(FLAP_HOLD_MS, flaps - FLAPS_FREE - 1, FLAP_HOLD_MS_MAX);
    return this.#away ? holdMs : Math.max(0, this.#backMs + holdMs - nowMs);
  }
}
