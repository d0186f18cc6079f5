/**
 * A DataNode's Lamport counter and its durable ceiling (P3). Every counter that the node promises or issues is below the ceiling,
 * which is on disk. After a restart the counter starts at the old ceiling. So nothing that was promised or issued before can be
 * promised or issued again (I2, I3).
 */
import { assert } from "../base/errors.ts";
import { CEILING_STEP } from "../limits.ts";
import type { LamportCounter } from "../ports.ts";
import type { LeapBudget } from "./leap-budget.ts";

export class BallotCounter implements LamportCounter {
  #current: number;
  #ceiling: number;
  readonly #budget: LeapBudget;
  /** The ceiling that was on disk when this process started. Everything below it counts as promised. */
  readonly ceilingAtStart: number;

  /** `ceiling`: as found on disk. Call `raise` before the first ballot is issued. */
  constructor(ceiling: number, budget: LeapBudget) {
    this.#budget = budget;
    this.#current = ceiling;
    this.#ceiling = ceiling;
    this.ceilingAtStart = ceiling;
  }

  current(): number {
    return this.#current;
  }

  get ceiling(): number {
    return this.#ceiling;
  }

  /** Adopts a higher counter from a message, as far as the budget allows (P4). */
  observe(counter: number): void {
    if (counter <= this.#current) return;
    const leap = Math.min(counter - this.#current, this.#budget.left);
    this.#budget.take(leap);
    this.#current += leap;
  }

  /** Whether a counter is so far ahead that it must not be promised now (P4). */
  isLeap(counter: number): boolean {
    return counter > this.#current && counter - this.#current > this.#budget.left;
  }

  /** A new counter for a ballot of this node, never used before. Undefined: raise the ceiling on disk first. */
  next(): number | undefined {
    if (this.#current + 1 >= this.#ceiling) return undefined;
    this.#current += 1;
    return this.#current;
  }

  /** Whether the next commit should also raise the ceiling. That is long before any request has to wait for it. */
  get wantsRoom(): boolean {
    return this.#current + CEILING_STEP / 2 > this.#ceiling;
  }

  /** The ceiling to write so that `counter` can be promised, with room to spare. */
  ceilingFor(counter: number): number {
    return Math.max(counter, this.#current) + CEILING_STEP;
  }

  /** Call this after the ceiling is on disk, never before. */
  raise(ceiling: number): void {
    assert(ceiling >= this.#ceiling, "the ceiling only rises (P3)");
    this.#ceiling = ceiling;
  }
}
