/** The rows that the README quotes from the performance page. They are measured for longer than the others. */
import { type Block, markdownTable, partOf } from "../markdown.ts";
import { COMPARED, LONG_ROUNDS, type Rounds } from "./figures.ts";
import { partName } from "./section.ts";

/** The README shows these rows, whatever their result. */
const HEADLINES = [
  { section: "container", where: "one server", rows: /^(put|get) (4 KiB, 32|64 MiB, 2)/ },
  { section: "four-disks", where: "one server with four disks", rows: /^(put|get) 32 MiB/ },
  { section: "hdd", where: "one server on a modelled hard disk", rows: /^put 100 KiB, 32/ },
  { section: "recopy", where: "one server on modelled hard disks", rows: /^rebuild beside/ },
  { section: "cluster", where: "three machines", rows: /^(put|get) (4 KiB, 32|32 MiB)|^with TLS.*put/ },
] as const;

/** Says how long the row with this title is measured. */
export type Schedule = (row: string) => Rounds;

export function hasHeadlines(section: string): boolean {
  return HEADLINES.some((one) => one.section === section);
}

function isHeadline(section: string, row: string): boolean {
  return HEADLINES.some((one) => one.section === section && one.rows.test(row));
}

/** The settings can lengthen a headline row. Only a quick run, which is never published, can shorten it. */
export function scheduleOf(section: string, { rounds, seconds, quick }: Rounds & { readonly quick: boolean }): Schedule {
  const long = { rounds: Math.max(rounds, LONG_ROUNDS.rounds), seconds: Math.max(seconds, LONG_ROUNDS.seconds) };
  return (row) => (isHeadline(section, row) && !quick ? long : { rounds, seconds });
}

/** Only a ratio from long rounds has a range. */
function rowsOf(page: string, section: string): readonly { title: string; figures: string[]; hasRange: boolean }[] {
  return partOf(page, partName(section)).flatMap((line) => {
    const [title = "", ...figures] = line.slice(2, -2).split(" | ", 1 + COMPARED.length);
    return isHeadline(section, title) ? { title, figures, hasRange: figures.at(-1)?.endsWith(")") === true } : [];
  });
}

/** A row whose duration depends on its data, such as a rebuild, can be too short despite its schedule. */
export function requireLongRounds(page: string, section: string): void {
  const short = rowsOf(page, section).find(({ hasRange }) => !hasRange);
  if (short === undefined) return;
  const { rounds, seconds } = LONG_ROUNDS;
  throw new Error(`the README needs ${rounds} rounds of at least ${seconds} seconds for "${short.title}"; use more data`);
}

export function headlinesOf(page: string): Block {
  const rows = HEADLINES.flatMap(({ section, where }) =>
    rowsOf(page, section)
      .filter(({ hasRange }) => hasRange)
      .map(({ title, figures }) => [`${where}: ${title}`, ...figures]),
  );
  const cores = /The machine had (\d+ cores)/.exec(page.replaceAll("\n", " "))?.[1];
  return markdownTable([`through S3, with all servers and the client on one computer with ${cores}`, ...COMPARED], rows);
}
