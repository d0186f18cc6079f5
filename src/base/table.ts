/** Tables for people, with aligned columns. `src/views` has the columns that the command line and a web page share. */
import { oneLine } from "./text.ts";

export interface Column<Row> {
  readonly title: string;
  readonly cell: (row: Row) => string;
  /** Aligns the column to the right, for numbers. */
  readonly right?: boolean;
  /** Minimum width in characters, for lines that are printed before the next ones are known. */
  readonly width?: number;
}

/** The lines of the table, titles first, without line ends and trailing blanks. */
export function tableLines<Row>(rows: readonly Row[], columns: readonly Column<Row>[]): readonly string[] {
  const cells = [columns.map((column) => column.title), ...rows.map((row) => columns.map((column) => oneLine(column.cell(row))))];
  const widths = columns.map((_, index) => Math.max(...cells.map((line) => Bun.stringWidth(line[index] ?? ""))));
  return cells.map((line) =>
    line
      .map((text, index) => padded(text, widths[index], columns[index]?.right))
      .join("  ")
      .trimEnd(),
  );
}

/** One line of a table that is printed as it grows, without titles. */
export function lineOf<Row>(row: Row, columns: readonly Column<Row>[]): string {
  return columns.map(({ cell, width, right }) => padded(oneLine(cell(row)), width, right)).join("  ");
}

function padded(text: string, width = 0, right = false): string {
  const blanks = " ".repeat(Math.max(0, width - Bun.stringWidth(text)));
  return right ? blanks + text : text + blanks;
}

/** Columns for rows that are arrays of cells. `isText`: true for titles whose column is aligned to the left. */
export function columnsOf(titles: readonly string[], isText: (title: string) => boolean): readonly Column<readonly string[]>[] {
  return titles.map((title, index) => ({ title, cell: (row) => row[index] ?? "", right: !isText(title) }));
}
