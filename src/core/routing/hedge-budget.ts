/**
 * Limits how many requests may be sent twice: a share of all requests, and a small reserve for bursts. So however slow
 * the cluster is, hedges never add more than this share to its load (Dean and Barroso, "The Tail at Scale", 2013,
 * recommend about 5 %).
 */

/** Hedges per request, and how many may be saved for a burst. So hedges never add more than this share of load. */
export const HEDGE_SHARE = 0.05;
export const HEDGE_RESERVE = 20;

export class HedgeBudget {
  #left = HEDGE_RESERVE;

  /** Call this for each request that might be hedged. */
  earn(): void {
    this.#left = Math.min(HEDGE_RESERVE, this.#left + HEDGE_SHARE);
  }

  /** Takes one hedged request from the budget. Returns false if the budget is exhausted. */
  spend(): boolean {
    if (this.#left < 1) return false;
    this.#left -= 1;
    return true;
  }
}
