/** What programs have written through mounts, and what they were told. judge.ts checks it. */
import type { Precondition, RecordedOperation, Refusal } from "../../check/history.ts";
import type { Recorder } from "../recorder.ts";
import type { Step } from "./steps.ts";

/** A change of a name. Until it has ended, its outcome is unknown. That stays so if its mount dies. */
export interface Change {
  readonly step: Step;
  /** The process that made the change. */
  readonly host: string;
  readonly kind: "put" | "rm";
  readonly name: string;
  /** The file's content, or the line that is appended. Undefined: nobody reads it. */
  readonly text: string | undefined;
  readonly precondition?: Precondition | undefined;
  /** The content that was changed in place. */
  readonly base?: string;
  readonly callNs: number;
  returnNs: number;
  /** `conflict`: the close returned ESTALE. `failed`: the change was not made, for a reason unrelated to this name. */
  outcome: "unknown" | "ok" | "conflict" | "failed" | Refusal;
}

/** An open, reads up to the end, and a close. */
export interface ObservedRead {
  readonly step: Step;
  readonly host: string;
  /** Undefined: the file is missing. */
  readonly text: string | undefined;
  /**
   * True if an open file of the same mount switched to a newer version during the read, as for `tail -f`. The text may then mix
   * both versions.
   */
  readonly hasFollowed: boolean;
  readonly callNs: number;
  readonly returnNs: number;
}

export interface ObservedListing {
  readonly step: Step;
  readonly names: readonly string[];
  readonly callNs: number;
  readonly returnNs: number;
}

export class Ledger {
  readonly changes: Change[] = [];
  readonly readings: ObservedRead[] = [];
  readonly listings: ObservedListing[] = [];
  readonly #recorder: Recorder;

  constructor(recorder: Recorder) {
    this.#recorder = recorder;
  }

  moment(): number {
    return this.#recorder.moment();
  }

  begin(change: Omit<Change, "callNs" | "returnNs" | "outcome"> & { readonly callNs?: number }): Change {
    const begun: Change = { callNs: this.moment(), ...change, returnNs: Number.POSITIVE_INFINITY, outcome: "unknown" };
    this.changes.push(begun);
    return begun;
  }

  end(change: Change, outcome: Exclude<Change["outcome"], "unknown">): void {
    change.outcome = outcome;
    change.returnNs = this.moment();
  }

  /** Hands an operation to the checker of histories. */
  record(operation: RecordedOperation): void {
    this.#recorder.operations.push(operation);
  }
}
