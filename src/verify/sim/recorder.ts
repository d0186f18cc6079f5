/**
 * Records the requests and answers of clients for the checkers. Calls and returns get rising numbers, because virtual time alone
 * does not show their order.
 */
import type { RecordedListing, RecordedOperation } from "../check/history.ts";

export type Call = Omit<RecordedOperation, "returnNs" | "outcome" | "version" | "valueId"> & { readonly valueId?: string };
export type OperationEnding = Pick<RecordedOperation, "outcome" | "version"> &
  Partial<Pick<RecordedOperation, "valueId" | "refusal" | "guarantee">>;

export class Recorder {
  readonly operations: RecordedOperation[] = [];
  readonly listings: RecordedListing[] = [];
  #moment = 0;

  /** The next number, for a call or a return. */
  moment(): number {
    this.#moment += 1;
    return this.#moment;
  }

  operation(call: Call, ending: OperationEnding): void {
    const returnNs = ending.outcome === "unknown" ? null : this.moment();
    this.operations.push({ valueId: null, ...call, ...ending, returnNs });
  }

  listing(listing: Omit<RecordedListing, "kind" | "returnNs">): void {
    this.listings.push({ kind: "ls", ...listing, returnNs: this.moment() });
  }
}
