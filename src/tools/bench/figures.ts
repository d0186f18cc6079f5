/** Collects the figures of several rounds, and formats their medians. */
import { type Block, markdownTable } from "../markdown.ts";

/** Returns NaN if there are no values. */
export function percentile(values: readonly number[], share: number): number {
  return values.toSorted((a, b) => a - b)[Math.ceil(share * values.length) - 1] ?? Number.NaN;
}

export function median(values: readonly number[]): number {
  return percentile(values, 0.5);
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
export const COMPARED = ["qdfs", "MinIO", "speed ratio"] as const;

export class Figures {
  readonly #seen: { readonly row: string; readonly column: string; readonly value: number }[] = [];

  note(row: string, column: string, value: number): void {
    this.#seen.push({ row, column, value });
  }

  /** Rows and columns appear in the order in which they were first noted. */
  table(): Block {
    const columns = this.#all("column");
    const rows = this.#all("row").map((row) => [row, ...columns.map((column) => formatFigure(this.#median(row, column)))]);
    return markdownTable(["", ...columns], rows);
  }

  /** Shows qdfs beside MinIO. A ratio above 1 means that qdfs is faster. Each of the `costs` adds a column. */
  comparison(kind: "rates" | "times", costs: Readonly<Record<string, Figures>> = {}): Block {
    const rows = this.#all("row").map((row) => {
      const [ours, theirs] = this.#pair(row);
      const more = Object.values(costs).map((figures) => figures.#pair(row).map(formatFigure).join("; "));
      return [
        row,
        formatFigure(ours),
        formatFigure(theirs),
        (kind === "rates" ? ours / theirs : theirs / ours).toFixed(2),
        ...more,
      ];
    });
    return markdownTable(["", ...COMPARED, ...Object.keys(costs).map((title) => `${title}: qdfs; MinIO`)], rows);
  }

  #all(field: "row" | "column"): readonly string[] {
    return [...new Set(this.#seen.map((one) => one[field]))];
  }

  #pair(row: string): readonly [number, number] {
    return [this.#median(row, COMPARED[0]), this.#median(row, COMPARED[1])];
  }

  #median(row: string, column: string): number {
    return median(this.#seen.filter((one) => one.row === row && one.column === column).map(({ value }) => value));
  }
}
