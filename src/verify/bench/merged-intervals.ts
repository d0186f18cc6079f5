/**
 * Merges the counts of all processes, interval by interval. Histograms are merged bucket by bucket. So a percentile is that of
 * all operations, not a mean of percentiles.
 */
import { assert } from "../../core/base/errors.ts";
import { LoadCounts } from "./load-counts.ts";
import type { Interval } from "./series.ts";
import { type Stability, stabilityOf } from "./stability.ts";

export interface MergeOptions {
  /** Number of processes. Each reports every interval once, in order. */
  readonly sources: number;
  readonly intervalMs: number;
  readonly nodes: readonly string[];
  /** Called in order of time. The last interval follows when the run is closed. */
  readonly each: (interval: Interval) => void;
}

interface Open {
  readonly index: number;
  readonly counts: LoadCounts;
  heard: number;
}

export class MergedIntervals {
  readonly #options: MergeOptions;
  readonly total: LoadCounts;
  readonly #open = new Map<number, Open>();
  readonly #perInterval: number[] = [];
  /** For each process that ended early, the first interval that it did not report. */
  readonly #missingFrom: number[] = [];
  #stability: Stability;
  /** The last complete interval. It is held back, because a short remainder at the end of the run is added to it. */
  #last: { readonly index: number; readonly counts: LoadCounts } | undefined;

  constructor(options: MergeOptions) {
    this.#options = options;
    this.total = new LoadCounts(options.nodes);
    this.#stability = stabilityOf([], options.intervalMs / 1000);
  }

  /** Based on the complete intervals that all processes have reported. Once stability is reached, this no longer changes. */
  get stability(): Stability {
    return this.#stability;
  }

  /** `whole` is false for the incomplete interval at the end of a process's run. */
  take(index: number, counts: LoadCounts, whole: boolean): void {
    const open = this.#openOf(index);
    open.counts.add(counts);
    if (!whole) return;
    open.heard++;
    assert(open.heard <= this.#sourcesOf(index), "a process reports an interval only once");
    this.#takeWhole(open);
  }

  /** Called when a process ended early. It has reported the intervals before `from`. Later ones no longer wait for it. */
  missing(from: number): void {
    this.#missingFrom.push(from);
    for (const open of [...this.#open.values()].sort((a, b) => a.index - b.index)) this.#takeWhole(open);
  }

  #sourcesOf(index: number): number {
    return this.#options.sources - this.#missingFrom.filter((from) => from <= index).length;
  }

  /** Completes an interval once all processes have reported it. */
  #takeWhole(open: Open): void {
    const { index } = open;
    if (open.heard === 0 || open.heard < this.#sourcesOf(index)) return;
    this.#open.delete(index);
    this.#perInterval.push(open.counts.count);
    if (!this.#stability.reached) this.#stability = stabilityOf(this.#perInterval, this.#options.intervalMs / 1000);
    if (this.#last !== undefined) this.#hand(this.#last.index, this.#last.counts, this.#options.intervalMs / 1000);
    this.#last = { index, counts: open.counts };
  }

  /** `endSec` is when the last operation ended, since measuring began. A short last interval is added to the one before. */
  close(endSec: number): void {
    const open = [...this.#open.values()].sort((a, b) => a.index - b.index);
    const rest = [...(this.#last === undefined ? [] : [this.#last]), ...open];
    const [before, end] = rest.slice(-2);
    if (before !== undefined && end !== undefined && endSec - this.#fromSec(end.index) < this.#options.intervalMs / 2000) {
      before.counts.add(end.counts);
      rest.pop();
    }
    const final = rest.at(-1);
    for (const interval of rest) {
      const { index, counts } = interval;
      const durationSec = interval === final ? endSec - this.#fromSec(index) : this.#options.intervalMs / 1000;
      this.#hand(index, counts, Math.max(0, durationSec));
    }
  }

  #openOf(index: number): Open {
    let open = this.#open.get(index);
    if (open === undefined) {
      open = { index, counts: new LoadCounts(this.#options.nodes), heard: 0 };
      this.#open.set(index, open);
    }
    return open;
  }

  #hand(index: number, counts: LoadCounts, durationSec: number): void {
    this.total.add(counts);
    this.#options.each({ fromSec: this.#fromSec(index), durationSec, counts });
  }

  #fromSec(index: number): number {
    return (index * this.#options.intervalMs) / 1000;
  }
}
