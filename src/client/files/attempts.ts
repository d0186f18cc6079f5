import { assert } from "../../core/base/errors.ts";

/**
 * Counts the attempts of one operation (P12, P13): which number the next attempt has, and what the client may report at the end.
 *
 * If all attempts so far have definitely failed, nothing was done, and the next one is a first attempt again. If the outcome of
 * one is unknown, the next ones are later attempts. Their coordinators record the answer, so the unknown attempt cannot do
 * anything else afterwards.
 */
export class Attempts {
  #last = 0;
  #pending = 0;
  #open = 0;
  #sent = 0;

  /** Starts an attempt and returns its number. */
  begin(): number {
    if (this.nothingDone) this.#last = 0;
    this.#last += 1;
    this.#pending += 1;
    this.#sent += 1;
    return this.#last;
  }

  /** The attempt was never sent, was answered, or failed in a way that says nothing was done and nothing will be. */
  endedDefinitely(): void {
    assert(this.#pending > 0, "an attempt ends once");
    this.#pending -= 1;
  }

  /** The attempt was sent and will not be answered. It may still be carried out. */
  endedOpen(): void {
    this.endedDefinitely();
    this.#open += 1;
  }

  /** No attempt so far has done anything, or will. */
  get nothingDone(): boolean {
    return this.#pending === 0 && this.#open === 0;
  }

  get pending(): number {
    return this.#pending;
  }

  get sent(): number {
    return this.#sent;
  }

  /**
   * Whether a refusal of attempt `number`, which has ended, is final. Later attempts record their refusal before they answer. A
   * first attempt does not, so its refusal is final only if no other attempt may still apply the operation.
   */
  refusalIsFinal(number: number): boolean {
    return number > 1 || this.nothingDone;
  }
}
