/** The rows that the README quotes from the performance page. Its rates are measured for longer than the others. */
import { type Block, markdownTable, partOf } from "../markdown.ts";
import { COMPARED, LONG_ROUNDS, type Rounds } from "./figures.ts";
import { partName } from "./section.ts";

/** The README shows these rows, whatever their result. */
const HEADLINES = [
  { section: "container", where: "one server", rows: /^put 4 KiB, 32|^get 64 MiB, 2/ },
  { section: "four-disks", where: "four disks", rows: /^put 32 MiB/ },
  { section: "cluster", where: "three machines", rows: /^put (4 KiB, 32|32 MiB)/ },
] as const;

/** The rows in which qdfs is furthest behind follow. Each store's figure is a cell of a table, named by its row and column. */
const CPU_TIMES: readonly CpuTime[] = [
  {
    title: "four disks: CPU ms for a put of 1 MiB",
    section: "layouts",
    qdfs: ["4 disks: put 1 MiB, CPU ms", "qdfs"],
    minio: ["4 disks: put 1 MiB, CPU ms", "MinIO"],
  },
  {
    title: "idle server with 4 disks: % of a core",
    section: "idle",
    qdfs: ["no client: qdfs", "4 disks"],
    minio: ["no client: MinIO", "4 disks"],
  },
];

type Cell = readonly [row: string, column: string];

interface CpuTime {
  readonly title: string;
  readonly section: string;
  readonly qdfs: Cell;
  readonly minio: Cell;
}

/** Says how long the row with this title is measured. */
export type Schedule = (row: string) => Rounds;

export function hasHeadlines(section: string): boolean {
  return [...HEADLINES, ...CPU_TIMES].some((one) => one.section === section);
}

function isHeadline(section: string, row: string): boolean {
  return HEADLINES.some((one) => one.section === section && one.rows.test(row));
}

/** The settings can lengthen a headline row. Only a quick run, which is never published, can shorten it. */
export function scheduleOf(section: string, { rounds, seconds, quick }: Rounds & { readonly quick: boolean }): Schedule {
  const long = { rounds: Math.max(rounds, LONG_ROUNDS.rounds), seconds: Math.max(seconds, LONG_ROUNDS.seconds) };
  return (row) => (isHeadline(section, row) && !quick ? long : { rounds, seconds });
}

const cellsOf = (line: string): string[] => line.slice(2, -2).split(" | ");

/** Only a ratio from long rounds has a range. */
function rowsOf(page: string, section: string): readonly { title: string; figures: string[]; hasRange: boolean }[] {
  return partOf(page, partName(section)).flatMap((line) => {
    const [title = "", ...figures] = cellsOf(line).slice(0, 1 + COMPARED.length);
    return isHeadline(section, title) ? { title, figures, hasRange: figures.at(-1)?.endsWith(")") === true } : [];
  });
}

/** @throws Error if a row of the README was measured too briefly */
export function requireLongRounds(page: string, section: string): void {
  const short = rowsOf(page, section).find(({ hasRange }) => !hasRange);
  if (short === undefined) return;
  const { rounds, seconds } = LONG_ROUNDS;
  throw new Error(`the README needs ${rounds} rounds of at least ${seconds} seconds for "${short.title}"`);
}

/** @throws Error if no table of the section has this cell */
function figureAt(page: string, section: string, [row, column]: Cell): string {
  let columns: readonly string[] = [];
  for (const cells of partOf(page, partName(section)).map(cellsOf)) {
    if (cells[0] === "") columns = cells;
    const figure = cells[0] === row ? cells[columns.indexOf(column)] : undefined;
    if (figure !== undefined) return figure;
  }
  throw new Error(`the README needs the column "${column}" of the row "${row}" in the section ${section}`);
}

function cpuRowOf(page: string, { title, section, qdfs, minio }: CpuTime): readonly string[] {
  const [ours, theirs] = [figureAt(page, section, qdfs), figureAt(page, section, minio)];
  const numberOf = (figure: string): number => Number(figure.replaceAll(",", ""));
  return [title, ours, theirs, (numberOf(theirs) / numberOf(ours)).toFixed(1)];
}

export function headlinesOf(page: string): Block {
  const rows = HEADLINES.flatMap(({ section, where }) =>
    rowsOf(page, section)
      .filter(({ hasRange }) => hasRange)
      .map(({ title, figures }) => [`${where}: ${title}`, ...figures]),
  );
  return markdownTable(["through S3", "qdfs", "MinIO", "ratio"], [...rows, ...CPU_TIMES.map((row) => cpuRowOf(page, row))]);
}
