/** Tables for people, with aligned columns. `src/core/views` has the columns that the command line and a web page share. */

import { fillLines, terminalColumns } from "./terminal.ts";
import { oneLine } from "./text.ts";

export interface Column<Row> {
  readonly title: string;
  readonly cell: (row: Row) => string;
  /** Aligns the column to the right, for numbers. */
  readonly right?: boolean;
  /** Minimum width in characters, for lines that are printed before the next ones are known. */
  readonly width?: number;
}

const GAP = "  ";
/** Text is not wrapped into a narrower column than this. */
const WRAPPED_WIDTH_MIN = 24;

interface FilledColumn {
  /** The title comes first. */
  readonly cells: readonly string[];
  readonly width: number;
  readonly right: boolean | undefined;
}

/**
 * The lines of the table, titles first, without line ends and trailing blanks. If it is wider than `widthMax`, long text is
 * wrapped, and the remaining columns follow in further tables that repeat the first column.
 */
export function tableLines<Row>(
  rows: readonly Row[],
  columns: readonly Column<Row>[],
  widthMax: number = terminalColumns(),
): readonly string[] {
  const [first, ...others] = columns.map(({ title, cell, right }): FilledColumn => {
    const cells = [title, ...rows.map((row) => oneLine(cell(row)))];
    return { cells, width: widest(cells), right };
  });
  if (first === undefined) return [];
  const lines: string[] = [];
  let part = [first];
  const room = (): number => part.reduce((left, { width }) => left - width - GAP.length, widthMax);
  for (const column of others) {
    const widthMin = column.width <= room() ? column.width : wrappedWidthMin(column);
    if (widthMin > room() && part.length > 1) {
      lines.push(...linesOfPart(part), "");
      part = [first];
    }
    part.push({ ...column, width: Math.min(column.width, Math.max(widthMin, room())) });
  }
  return [...lines, ...linesOfPart(part)];
}

function widest(texts: readonly string[]): number {
  return texts.reduce((width, text) => Math.max(width, Bun.stringWidth(text)), 0);
}

function wrappedWidthMin({ cells, width }: FilledColumn): number {
  return Math.min(width, Math.max(WRAPPED_WIDTH_MIN, widest(cells.flatMap((cell) => cell.split(" ")))));
}

function linesOfPart(columns: readonly FilledColumn[]): readonly string[] {
  return (columns[0]?.cells ?? []).flatMap((_, row) => {
    const wrapped = columns.map(({ cells, width }) => fillLines((cells[row] ?? "").split(" "), width));
    return Array.from({ length: Math.max(...wrapped.map(({ length }) => length)) }, (_, line) =>
      columns
        .map(({ width, right }, at) => padded(wrapped[at]?.[line] ?? "", width, right))
        .join(GAP)
        .trimEnd(),
    );
  });
}

/** One line of a table that is printed as it grows, without titles. */
export function lineOf<Row>(row: Row, columns: readonly Column<Row>[]): string {
  return columns.map(({ cell, width, right }) => padded(oneLine(cell(row)), width, right)).join(GAP);
}

function padded(text: string, width = 0, right = false): string {
  const blanks = " ".repeat(Math.max(0, width - Bun.stringWidth(text)));
  return right ? blanks + text : text + blanks;
}

/** Columns for rows that are arrays of cells. `isText`: true for titles whose column is aligned to the left. */
export function columnsOf(titles: readonly string[], isText: (title: string) => boolean): readonly Column<readonly string[]>[] {
  return titles.map((title, index) => ({ title, cell: (row) => row[index] ?? "", right: !isText(title) }));
}
