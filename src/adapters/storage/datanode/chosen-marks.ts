/**
 * Remembers which accepted values are known to be chosen, without a write for each. Nearly every accept is known to be chosen
 * moments later. So one small row is enough: a sequence, and the few accepted values up to it that are not known to be chosen. It
 * is written along with a later commit. A crash may lose marks, which costs a look at other replicas. A crash never adds a mark,
 * because the row is written in a later transaction than the accepts that it covers.
 */

/** At least this many changes between two writes, plus the length of the list. So the cost per change is constant. */
const CHANGES_BETWEEN = 64;

export class ChosenMarks {
  /** Accepted values that are not known to be chosen, by sequence. */
  readonly #open: Set<number>;
  #through: number;
  #unsaved = 0;

  /**
   * `saved` is an earlier result of `text`, or "" if there is none. Invalid text counts as none. `last` is the last sequence of
   * the log. Accepts after the save are not known to be chosen; `acceptedAfter` returns their sequences.
   */
  constructor(saved: string, last: number, acceptedAfter: (sequence: number) => readonly number[]) {
    const [through, open] = parse(saved, last);
    this.#open = new Set(open);
    if (through < last) for (const sequence of acceptedAfter(through)) this.#open.add(sequence);
    this.#through = last;
  }

  has(sequence: number): boolean {
    return sequence <= this.#through && !this.#open.has(sequence);
  }

  /** Adds a new accepted value. It replaces the one at `before`. */
  accepted(sequence: number, chosen: boolean, before: number | undefined): void {
    if (before !== undefined) this.#open.delete(before);
    if (!chosen) this.#open.add(sequence);
    this.#through = Math.max(this.#through, sequence);
    this.#unsaved += 1;
  }

  /** The accepted value at `sequence` was removed. */
  dropped(sequence: number): void {
    this.#open.delete(sequence);
    this.#unsaved += 1;
  }

  choose(sequence: number): void {
    if (this.#open.delete(sequence)) this.#unsaved += 1;
  }

  get open(): readonly number[] {
    return [...this.#open];
  }

  get unsaved(): boolean {
    return this.#unsaved > 0;
  }

  /** `isPageWritten`: the commit writes to the marks' table anyway, so a short list costs nothing. */
  isWorthSaving(isPageWritten: boolean): boolean {
    const changes = this.#unsaved - this.#open.size;
    return isPageWritten ? this.unsaved && changes >= -CHANGES_BETWEEN : changes >= CHANGES_BETWEEN;
  }

  /** The text to store. */
  text(): string {
    return [this.#through, ...this.#open].join(" ");
  }

  saved(): void {
    this.#unsaved = 0;
  }
}

function parse(saved: string, last: number): [through: number, open: readonly number[]] {
  if (!/^\d{1,15}( \d{1,15})*$/.test(saved)) return [0, []];
  const [through = 0, ...open] = saved.split(" ").map(Number);
  return through <= last ? [through, open] : [0, []];
}
