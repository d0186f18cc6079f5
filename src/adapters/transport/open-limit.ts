/** Limits how many things of one kind clients have open at once. No address gets more than a quarter of the slots. */
import { QdfsError } from "../../core/base/errors.ts";

const SHARE_MAX = 1 / 4;

export class OpenLimit {
  readonly #what: string;
  readonly #max: number;
  #taken = 0;
  readonly #byAddress = new Map<string, number>();

  /** `what` is a plural noun for the error message, such as "connections". */
  constructor(what: string, max: number) {
    this.#what = what;
    this.#max = max;
  }

  /** Takes a slot until `leave`. Returns an error if no slot is free, otherwise undefined. */
  enter(address: string): QdfsError | undefined {
    const taken = this.#byAddress.get(address) ?? 0;
    const isShareTaken = taken >= this.#max * SHARE_MAX;
    if (isShareTaken || this.#taken >= this.#max) {
      const whose = isShareTaken ? ` from ${address}` : "";
      return new QdfsError("OVERLOADED", `this server has too many ${this.#what}${whose}: ${isShareTaken ? taken : this.#taken}`);
    }
    this.#taken += 1;
    this.#byAddress.set(address, taken + 1);
    return undefined;
  }

  leave(address: string): void {
    const taken = this.#byAddress.get(address) ?? 0;
    this.#taken -= 1;
    if (taken > 1) this.#byAddress.set(address, taken - 1);
    else this.#byAddress.delete(address);
  }
}
