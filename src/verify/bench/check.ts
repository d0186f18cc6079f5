/** Keeps the history of a run for `--check`, in memory and within limits, and has it checked at the end. */

import type { RecordedListing, RecordedOperation } from "../check/history.ts";
import { type Judgement, judge } from "../check/judge.ts";
import type { CheckOptions } from "../check/linearizability.ts";
import { roleOf } from "../check/model.ts";
import { type Observer, type Operation, recordOf } from "./observer.ts";

/** Operations that `--check` keeps in memory, about 150 bytes each. */
const BENCH_HISTORY_MAX = 2_000_000;
/** Entries of listings that it keeps, about 100 bytes each. */
const BENCH_LISTED_ENTRIES_MAX = 1_000_000;

export interface BenchCheck extends Judgement {
  /** Operations that did not fit into the history. If there are any, the verdict is at best `unknown`. */
  readonly notKept: number;
}

export interface HistoryBounds {
  readonly operationsMax: number;
  /** Maximum number of entries, summed over all listings. */
  readonly entriesMax: number;
}

/**
 * Once the history is full, it ends at that moment, and can be checked as it is. Later operations are left out. A change that was
 * running then counts as one with an unknown outcome, a get as unanswered.
 */
export class KeptHistory implements Observer {
  readonly #bounds: HistoryBounds;
  readonly #operations: RecordedOperation[] = [];
  readonly #listings: RecordedListing[] = [];
  /** Shares one string per path, however often the file is written. */
  readonly #paths = new Map<string, string>();
  #entries = 0;
  #endNs: number | undefined;
  #notKept = 0;

  constructor(bounds: HistoryBounds = { operationsMax: BENCH_HISTORY_MAX, entriesMax: BENCH_LISTED_ENTRIES_MAX }) {
    this.#bounds = bounds;
  }

  operation(operation: Operation): void {
    const recorded = recordOf(operation);
    if (recorded === undefined) return;
    if (this.#endNs === undefined) {
      this.#operations.push({ ...recorded, path: this.#textOf(recorded.path) });
      if (this.#operations.length >= this.#bounds.operationsMax) this.#endNs = operation.returnNs;
      return;
    }
    this.#notKept++;
    if (recorded.callNs > this.#endNs || recorded.kind === "get" || roleOf(recorded) === "nothing") return;
    this.#operations.push({ ...recorded, version: null, returnNs: null, outcome: "unknown" });
  }

  /** A listing that equals the previous one takes no extra memory. */
  listing(listing: RecordedListing): void {
    const last = this.#listings.at(-1)?.entries ?? [];
    const entries = sameEntries(last, listing.entries) ? last : listing.entries;
    if (entries !== last) this.#entries += entries.length;
    if (this.#endNs === undefined && this.#entries <= this.#bounds.entriesMax) this.#listings.push({ ...listing, entries });
    else this.#notKept++;
  }

  /** Takes time in proportion to the size of the history. */
  judge(options: CheckOptions = {}): BenchCheck {
    const judgement = judge(this.#operations, this.#listings, options);
    const verdict = judgement.verdict === "ok" && this.#notKept > 0 ? "unknown" : judgement.verdict;
    return { ...judgement, verdict, notKept: this.#notKept };
  }

  #textOf(path: string): string {
    const text = this.#paths.get(path);
    if (text === undefined) this.#paths.set(path, path);
    return text ?? path;
  }
}

function sameEntries(a: RecordedListing["entries"], b: RecordedListing["entries"]): boolean {
  return a.length === b.length && a.every(({ path, version }, index) => path === b[index]?.path && version === b[index]?.version);
}
