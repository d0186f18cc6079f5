/** The rows of a DataNode that may need thinning, as ranges of sequence numbers. A range may include other rows. */

/** The rows above `after` and up to `through`. */
export interface RowRange {
  readonly after: number;
  readonly through: number;
}

export interface DueRange extends RowRange {
  /** How often these rows have been tried in vain. */
  readonly tries: number;
  /** Monotonic. */
  readonly dueMs: number;
}

/** With more ranges than this, they are all joined. */
const RANGES_MAX = 1_024;
/** Ranges are joined if at most this many rows lie between them, because reading some heads costs less than another batch. */
const GAP_ROWS_MAX = 16;

export class RowRanges {
  #ranges: DueRange[] = [];
  /** Covers the rows that wait for an event instead of a time. */
  #parked: RowRange | undefined;

  /** A range that continues the last one is due together with it. */
  add(range: DueRange): void {
    const last = this.#ranges.at(-1);
    const isNear = last && range.after <= last.through + GAP_ROWS_MAX && last.after <= range.through + GAP_ROWS_MAX;
    if (isNear && last.tries === range.tries) this.#ranges[this.#ranges.length - 1] = joined(last, range);
    else this.#ranges.push(range);
    if (this.#ranges.length > RANGES_MAX) this.#ranges = [this.#ranges.reduce(joined)];
  }

  park(range: RowRange): void {
    this.#parked = covering(this.#parked ?? range, range);
  }

  unpark(dueMs: number): void {
    if (this.#parked !== undefined) this.add({ ...this.#parked, tries: 0, dueMs });
    this.#parked = undefined;
  }

  /** Removes and returns the ranges that are due. */
  take(nowMs: number): DueRange[] {
    const due = this.#ranges.filter(({ dueMs }) => dueMs <= nowMs);
    this.#ranges = this.#ranges.filter(({ dueMs }) => dueMs > nowMs);
    return due;
  }

  /** The ranges that are due now or later, without the parked one. */
  get due(): readonly DueRange[] {
    return this.#ranges;
  }

  /** Infinite if nothing is due. */
  get nextDueMs(): number {
    return Math.min(...this.#ranges.map(({ dueMs }) => dueMs));
  }

  /** No range has a row up to this sequence. Infinite if there is none. */
  get after(): number {
    return Math.min(...this.#all.map(({ after }) => after));
  }

  /** An upper bound for the number of rows. */
  get rows(): number {
    return this.#all.reduce((sum, { after, through }) => sum + Math.max(1, through - Math.max(0, after)), 0);
  }

  get #all(): readonly RowRange[] {
    return this.#parked === undefined ? this.#ranges : [...this.#ranges, this.#parked];
  }
}

export function covering(a: RowRange, b: RowRange): RowRange {
  return { after: Math.min(a.after, b.after), through: Math.max(a.through, b.through) };
}

function joined(a: DueRange, b: DueRange): DueRange {
  return { ...covering(a, b), tries: Math.min(a.tries, b.tries), dueMs: Math.min(a.dueMs, b.dueMs) };
}
