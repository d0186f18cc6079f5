/**
 * The rows that the README quotes from the performance page. Some are fixed, and are measured for longer than the others. The
 * rest are those in which qdfs is furthest behind.
 */
import { type Block, markdownTable } from "../markdown.ts";
import { COMPARED, LONG_ROUNDS, PAIRED, type Rounds } from "./figures.ts";
import { partName } from "./section.ts";

/** The README shows these rows of each section, whatever their result. */
const HEADLINES: Readonly<Record<string, RegExp>> = {
  container: /^put 4 KiB, 32|^get 64 MiB, 2/,
  layouts: /^4 disks, put 32 MiB/,
  cluster: /^put (4 KiB, 32|32 MiB)/,
};

/** The title of a rate ends with one of these units. All other figures are costs, such as time, space and memory. */
const RATE_UNIT = /(per second|MiB\/s|events\/s)$/;
/** The README has the worst figure of each kind. An idle server's costs are small, so they must not hide those under load. */
const KINDS = ["rate", "cost", "idle cost"] as const;

/** Says how long the row with this title is measured. */
export type Schedule = (row: string) => Rounds;

function isHeadline(section: string, row: string): boolean {
  return HEADLINES[section]?.test(row) === true;
}

/** The settings can lengthen a headline row. Only a quick run, which is never published, can shorten it. */
export function scheduleOf(section: string, { rounds, seconds, quick }: Rounds & { readonly quick: boolean }): Schedule {
  const long = { rounds: Math.max(rounds, LONG_ROUNDS.rounds), seconds: Math.max(seconds, LONG_ROUNDS.seconds) };
  return (row) => (isHeadline(section, row) && !quick ? long : { rounds, seconds });
}

interface Row {
  readonly section: string;
  readonly title: string;
  /** The title in the README, which begins with the heading above the table. */
  readonly fullTitle: string;
  /** The keys are the titles of the columns. */
  readonly cells: ReadonlyMap<string, string>;
}

/** Yields the rows of all measured tables. */
function* rowsOf(page: string): Generator<Row> {
  let [heading, section] = ["", ""];
  let columns: readonly string[] = [];
  for (const line of page.split("\n")) {
    if (line.startsWith("#")) heading = line.replace(/^#+ (.)/, (_, first: string) => first.toLowerCase());
    if (line.startsWith("<!-- ")) section = new RegExp(`^<!-- ${partName("(\\S+)")} -->`).exec(line)?.[1] ?? "";
    if (section === "" || !line.startsWith("| ") || line.startsWith("| ---")) continue;
    const [title = "", ...rest] = line.slice(2, -2).split(" | ");
    const cells = new Map(columns.map((column, index) => [column, rest[index] ?? ""]));
    if (title === "") columns = rest;
    else yield { section, title, fullTitle: `${heading}: ${title}`, cells };
  }
}

/** Only a ratio from long rounds has a range. */
const hasRange = ({ cells }: Row): boolean => cells.get(COMPARED[2])?.endsWith(")") === true;

/** @throws Error if a fixed row of the README was measured too briefly */
export function requireLongRounds(page: string, section: string): void {
  const short = rowsOf(page).find((row) => row.section === section && isHeadline(section, row.title) && !hasRange(row));
  if (short === undefined) return;
  const { rounds, seconds } = LONG_ROUNDS;
  throw new Error(`the README needs ${rounds} rounds of at least ${seconds} seconds for "${short.title}"`);
}

/** A figure of qdfs beside that of MinIO. A ratio above 1 means that qdfs is better. */
interface Pair {
  readonly kind: (typeof KINDS)[number];
  readonly ratio: number;
  readonly cells: readonly string[];
}

/** Returns nothing if a figure is missing. */
function pairOf(title: string, isRate: boolean, [ours = "", theirs = ""]: readonly (string | undefined)[]): readonly Pair[] {
  const numberOf = (figure: string): number => Number.parseFloat(figure.replaceAll(",", ""));
  const ratio = isRate ? numberOf(ours) / numberOf(theirs) : numberOf(theirs) / numberOf(ours);
  const kindOfCost = /\bidle\b/.test(title) ? "idle cost" : "cost";
  if (Number.isNaN(ratio)) return [];
  return [{ kind: isRate ? "rate" : kindOfCost, ratio, cells: [title, ours, theirs, ratio.toFixed(2)] }];
}

function pairsOf({ fullTitle, cells }: Row): readonly Pair[] {
  const subject = fullTitle.replace(RATE_UNIT, "").replace(/,? $/, "");
  const costs = [...cells]
    .filter(([column]) => column.endsWith(PAIRED))
    .flatMap(([column, cell]) => {
      const per = column.startsWith("CPU µs") && fullTitle.endsWith("MiB/s") ? " per MiB" : "";
      return pairOf(`${subject}, ${column.slice(0, -PAIRED.length)}${per}`, false, cell.split("; "));
    });
  return [...pairOf(fullTitle, RATE_UNIT.test(fullTitle), [cells.get(COMPARED[0]), cells.get(COMPARED[1])]), ...costs];
}

export function headlinesOf(page: string): Block {
  const rows = [...rowsOf(page)];
  const fixed = rows
    .filter((row) => isHeadline(row.section, row.title) && hasRange(row))
    .map(({ fullTitle, cells }) => [fullTitle, ...COMPARED.map((column) => cells.get(column) ?? "")]);
  const worstFirst = rows.flatMap(pairsOf).toSorted((a, b) => a.ratio - b.ratio);
  const worst = KINDS.flatMap((kind) => worstFirst.find((pair) => pair.kind === kind) ?? []).map(({ cells }) => cells);
  return markdownTable(["through S3", ...COMPARED], [...fixed, ...worst]);
}
