/** Writes measured tables into the manual and the README. The prose around the tables is edited in those files. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { formatRoundSize } from "../../core/base/units.ts";
import { type Block, joinBlocks, markdownTable, partOf, withPart, wrap } from "../markdown.ts";
import { BINARY, ROOT } from "../repository.ts";
import { run } from "../run-command.ts";
import { COMPARED, formatFigure } from "./figures.ts";
import { describeMachine } from "./machine.ts";
import { executableOf, versionOf } from "./programs.ts";
import { say } from "./section.ts";
import type { Program } from "./store.ts";

export const PERFORMANCE_PAGE = "docs/reference/performance.md";
export const partName = (section: string): string => `figures of ${section}`;

/** The rows that the README shows, whatever their result. */
const HEADLINES = [
  { section: "container", where: "one server", rows: /^(put|get) (4 KiB, 32|64 MiB)/ },
  { section: "hdd", where: "one server on a modelled hard disk", rows: /^put 100 KiB, 32/ },
  { section: "cluster", where: "three machines", rows: /^(put|get) (4 KiB, 32|32 MiB)/ },
  { section: "jobs", where: "one server", rows: /^`rclone copy`/ },
] as const;

/** Says how to repeat a measurement, and what it ran on. `dir` is on the disk that it used. */
export async function captionOf(command: string, programs: readonly Program[], dir: string): Promise<Block> {
  const { cores, processor, memoryBytes, fileSystem, flushMs } = await describeMachine(dir);
  const names = [`qdfs ${/\d+\.\d+\.\d+/.exec(run([BINARY, "--version"]))?.[0]}`];
  for (const program of programs) names.push(`${program.name} ${await versionOf(program, await executableOf(program, say))}`);
  return wrap(`\`${command}\` measured these figures with ${new Intl.ListFormat("en-GB").format(names)}. The machine had ${cores}
    cores (${processor}), ${formatRoundSize(memoryBytes)} of memory, and a disk with ${fileSystem} that flushes in
    ${formatFigure(flushMs)} ms.`);
}

/** Replaces the tables of one section, and updates the README if it quotes them. */
export function publish(section: string, blocks: readonly Block[], page: string = PERFORMANCE_PAGE): void {
  const text = rewrite(page, section, [joinBlocks(blocks).trimEnd()]);
  if (HEADLINES.some((one) => one.section === section)) rewrite("README.md", "npm run bench", headlinesOf(text));
}

function rewrite(file: string, section: string, lines: Block): string {
  const text = withPart(readFileSync(join(ROOT, file), "utf8"), partName(section), lines);
  writeFileSync(join(ROOT, file), text);
  say(`wrote ${file}`);
  return text;
}

/** The README's table has fixed rows of the performance page, and the row in which qdfs is furthest behind, if there is one. */
export function headlinesOf(page: string): Block {
  const all = HEADLINES.flatMap(({ section, where, rows }) =>
    partOf(page, partName(section)).flatMap((line) => {
      const [, title, ours = "", theirs = "", ratio = ""] = /^\| ([^|]+) \| (\S+) \| (\S+) \| (\d+\.\d\d) \|/.exec(line) ?? [];
      if (title === undefined) return [];
      return { cells: [`${where}: ${title}`, ours, theirs, ratio], ratio: Number(ratio), isFixed: rows.test(title) };
    }),
  );
  const [worst] = all.filter(({ ratio }) => ratio < 1).sort((a, b) => a.ratio - b.ratio);
  const shown = all.filter((row) => row.isFixed || row === worst).map(({ cells }) => cells);
  const cores = /The machine had (\d+ cores)/.exec(page.replaceAll("\n", " "))?.[1];
  return markdownTable([`through S3, with all servers and the client on one computer with ${cores}`, ...COMPARED], shown);
}
