/** Collects the figures of several rounds, and formats their medians. */

import { medianOf } from "../../core/base/metrics/median.ts";
import { type Block, markdownTable } from "../markdown.ts";

/** Returns NaN if there are no values. */
export function percentile(values: readonly number[], share: number): number {
  return values.toSorted((a, b) => a - b)[Math.ceil(share * values.length) - 1] ?? Number.NaN;
}

/** Shows three significant digits, because a run is no more exact than that. */
export function formatFigure(value: number): string {
  return Number.isFinite(value) ? value.toLocaleString("en-US", { maximumSignificantDigits: 3 }) : "–";
}

/** The stores take turns in alternating order, so that a drift of the machine affects all of them alike. */
export function inTurns<Item>(items: readonly Item[], round: number): readonly Item[] {
  return round % 2 === 0 ? items : items.toReversed();
}

/** The first columns of a table that compares speeds. The README takes its rows from such tables. */
export const COMPARED = ["qdfs", "MinIO", "ratio"] as const;
/** Ends the title of a further column, whose cells have a cost of qdfs and one of MinIO. For a cost, less is better. */
export const PAIRED = ": qdfs; MinIO";

export type Rounds = Readonly<Record<"rounds" | "seconds", number>>;

/** A ratio is shown with its range if it comes from at least these rounds. The README's fixed rows need them. */
export const LONG_ROUNDS: Rounds = { rounds: 5, seconds: 3 };

interface Sample {
  readonly row: string;
  readonly column: string;
  readonly value: number;
  readonly seconds: number;
}

export class Figures {
  readonly #seen: Sample[] = [];
  readonly #costs = new Map<string, Figures>();

  /** `seconds` is how long the round lasted. */
  note(row: string, column: string, value: number, seconds = 0): void {
    this.#seen.push({ row, column, value, seconds });
  }

  /** The figures of a further column of the comparison. */
  cost(title: string): Figures {
    const figures = this.#costs.get(title) ?? new Figures();
    this.#costs.set(title, figures);
    return figures;
  }

  /** Rows and columns appear in the order in which they were first noted. */
  table(): Block {
    const columns = this.#all("column");
    const rows = this.#all("row").map((row) => [row, ...columns.map((column) => formatFigure(this.#median(row, column)))]);
    return markdownTable(["", ...columns], rows);
  }

  /** Shows qdfs beside MinIO. A ratio above 1 means that qdfs is faster. */
  comparison(kind: "rates" | "times"): Block {
    const rows = this.#all("row").map((row) => [
      row,
      ...this.#pair(row).map(formatFigure),
      this.#formatRatio(row, kind),
      ...this.#costsOf(row),
    ]);
    return markdownTable(["", ...COMPARED, ...this.#costTitles()], rows);
  }

  /** Shows only the further columns, each with the figures of qdfs and of MinIO. */
  pairs(): Block {
    const names = new Set([...this.#costs.values()].flatMap((figures) => figures.#all("row")));
    const rows = [...names].map((row) => [row, ...this.#costsOf(row)]);
    return markdownTable(["", ...this.#costTitles()], rows);
  }

  #costTitles(): readonly string[] {
    return [...this.#costs.keys()].map((title) => title + PAIRED);
  }

  #costsOf(row: string): readonly string[] {
    return [...this.#costs.values()].map((figures) => figures.#pair(row).map(formatFigure).join("; "));
  }

  /** The ratio of the medians. Its range goes from the worst round to the best. */
  #formatRatio(row: string, kind: "rates" | "times"): string {
    const ratioOf = (ours: number, theirs = Number.NaN): number => (kind === "rates" ? ours / theirs : theirs / ours);
    const isLong = (samples: readonly Sample[]): boolean =>
      samples.length >= LONG_ROUNDS.rounds && samples.every(({ seconds }) => seconds >= LONG_ROUNDS.seconds);
    const [ours, theirs] = [this.#samples(row, COMPARED[0]), this.#samples(row, COMPARED[1])];
    const ratio = ratioOf(...this.#pair(row));
    if (!isLong(ours) || !isLong(theirs)) return ratio.toFixed(2);
    const ratios = ours.map(({ value }, round) => ratioOf(value, theirs[round]?.value));
    return `${ratio.toFixed(1)} (${Math.min(...ratios).toFixed(1)}–${Math.max(...ratios).toFixed(1)})`;
  }

  #all(field: "row" | "column"): readonly string[] {
    return [...new Set(this.#seen.map((one) => one[field]))];
  }

  #pair(row: string): readonly [number, number] {
    return [this.#median(row, COMPARED[0]), this.#median(row, COMPARED[1])];
  }

  #median(row: string, column: string): number {
    return medianOf(this.#samples(row, column).map(({ value }) => value));
  }

  #samples(row: string, column: string): readonly Sample[] {
    return this.#seen.filter((one) => one.row === row && one.column === column);
  }
}
