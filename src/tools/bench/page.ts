/** Writes measured tables into the manual and the README. The prose around the tables is edited in those files. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { formatRoundSize } from "../../core/base/units.ts";
import { type Block, joinBlocks, withPart, wrap } from "../markdown.ts";
import { BINARY, ROOT } from "../repository.ts";
import { run } from "../run-command.ts";
import { formatFigure } from "./figures.ts";
import { headlinesOf, requireLongRounds } from "./headlines.ts";
import { describeMachine } from "./machine.ts";
import { executableOf, versionOf } from "./programs.ts";
import { partName, say } from "./section.ts";
import type { Program } from "./store.ts";

export const PERFORMANCE_PAGE = "docs/reference/performance.md";

/**
 * Says how to repeat a measurement. `dir` is on the disk that it used. The caption names the machine only if it is not the one
 * that the performance page describes.
 */
export async function captionOf(command: string, programs: readonly Program[], dir: string): Promise<Block> {
  const { cores, processor, memoryBytes, fileSystem, flushMs } = await describeMachine(dir);
  const names = [`qdfs ${/\d+\.\d+\.\d+/.exec(run([BINARY, "--version"]))?.[0]}`];
  for (const program of programs) names.push(`${program.name} ${await versionOf(program, await executableOf(program, say))}`);
  const machine = `${cores} cores (${processor}), ${formatRoundSize(memoryBytes)} of memory, and a disk with ${fileSystem}`;
  const [introduction = ""] = readFileSync(join(ROOT, PERFORMANCE_PAGE), "utf8").split("\n## ");
  const isUsual = introduction.replaceAll("\n", " ").includes(machine);
  return wrap(`Measured by \`${command}\` with ${new Intl.ListFormat("en-GB").format(names)}.
    ${isUsual ? "" : `The machine had ${machine} that flushes in ${formatFigure(flushMs)} ms.`}`);
}

/** Replaces the tables of one section, and updates the rows that the README quotes. */
export function publish(section: string, blocks: readonly Block[]): void {
  const text = rewrite(PERFORMANCE_PAGE, section, [joinBlocks(blocks).trimEnd()]);
  rewrite("README.md", "npm run bench", headlinesOf(text));
}

function rewrite(file: string, section: string, lines: Block): string {
  const text = withPart(readFileSync(join(ROOT, file), "utf8"), partName(section), lines);
  requireLongRounds(text, section);
  writeFileSync(join(ROOT, file), text);
  say(`wrote ${file}`);
  return text;
}
