/**
 * `npm run bench:peers`: compares the compiled executable with other stores, which also run on this machine, with three copies
 * each. It ends all processes and removes their data in any case.
 */
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { availableParallelism, totalmem } from "node:os";
import { join } from "node:path";
import { Exit, messageOf } from "../../base/errors.ts";
import { formatSize } from "../../base/units.ts";
import { VERSION } from "../../base/version.ts";
import { Lab } from "../limits/lab.ts";
import { withPart } from "../markdown.ts";
import { BINARY, ROOT } from "../repository.ts";
import { runCommand } from "../run-command.ts";
import { type Flags, parseFlags, USAGE } from "./flags.ts";
import { type Competitor, measure } from "./measure.ts";
import { picturesOf } from "./pictures.ts";
import { findProgram, installPrograms, versionOf } from "./programs.ts";
import { reportOf } from "./report.ts";
import type { Result } from "./result.ts";
import type { System } from "./system.ts";
import { etcd } from "./systems/etcd.ts";
import { minio } from "./systems/minio.ts";
import { qdfs } from "./systems/qdfs.ts";
import { seaweedfs } from "./systems/seaweedfs.ts";

const SYSTEMS: readonly System[] = [qdfs, etcd, seaweedfs, minio];
const DOCUMENT = join(ROOT, "docs/performance.md");
/** The name in the marker comments around the tables. */
const PART = "tables of npm run bench:peers";
const PICTURES = join(ROOT, "docs/pictures");

/** After an interrupt, failures are expected, because the processes were ended. */
let interrupted = false;
const began = performance.now();

function say(text: string): void {
  const elapsed = `${Math.round((performance.now() - began) / 1000)} s`;
  process.stderr.write(`${elapsed.padStart(6)}  ${text}\n`);
}

async function main(flags: Flags): Promise<void> {
  const result: Result = flags.from === undefined ? await run(flags) : JSON.parse(readFileSync(flags.from, "utf8"));
  if (flags.json !== undefined) writeFileSync(flags.json, `${JSON.stringify(result, null, 2)}\n`);
  const report = reportOf(result);
  process.stdout.write(`${report.join("\n")}\n`);
  if (!flags.document) return;
  writeFileSync(DOCUMENT, withPart(readFileSync(DOCUMENT, "utf8"), PART, report));
  mkdirSync(PICTURES, { recursive: true });
  for (const { file, svg } of picturesOf(result)) writeFileSync(join(PICTURES, file), svg);
}

async function run(flags: Flags): Promise<Result> {
  const isChosen = ({ name }: System) => flags.only.length === 0 || flags.only.some((part) => name.toLowerCase().includes(part));
  const chosen = SYSTEMS.filter(isChosen);
  if (chosen.length === 0) throw new Error("--only names no system");
  await installPrograms(
    chosen.flatMap(({ program }) => program ?? []),
    say,
  );
  const lab = new Lab(BINARY);
  for (const signal of ["SIGINT", "SIGTERM"] as const) {
    process.once(signal, () => {
      interrupted = true;
      void lab.close().finally(() => process.exit(Exit.INTERRUPTED));
    });
  }
  try {
    const competitors: Competitor[] = [];
    for (const system of chosen) competitors.push(...(await started(lab, system)));
    if (competitors.length === 0) throw new Error("none of the systems is installed");
    const measured = await measure(lab, competitors, flags, say);
    const { stdout: commit } = await runCommand("git", ["-C", ROOT, "rev-parse", "--short=7", "HEAD"]);
    return {
      date: new Date().toISOString().slice(0, 10),
      commit: commit.toString().trim(),
      machine: `${availableParallelism()} cores and ${formatSize(totalmem())} of memory`,
      rounds: flags.rounds,
      sizeBytes: flags.sizeBytes,
      durationMs: flags.durationMs,
      awayMs: flags.awayMs,
      ...measured,
    };
  } finally {
    await lab.close();
  }
}

/** Starts a system. Returns an empty list if its program is missing. */
async function started(lab: Lab, system: System): Promise<readonly Competitor[]> {
  const { name, copies, flushes } = system;
  const program = system.program === undefined ? lab.binary : findProgram(system.program);
  if (program === undefined) return [];
  const version = system.version === undefined ? VERSION : await versionOf(program, system.version.args, system.version.pattern);
  say(`starting ${name} ${version}`);
  return [{ name, version, copies, flushes, running: await system.start(lab, program) }];
}

function givenFlags(): Flags {
  try {
    return parseFlags(process.argv.slice(2));
  } catch (error) {
    process.stderr.write(`bench:peers: ${messageOf(error)}\n${USAGE}\n`);
    process.exit(Exit.USAGE);
  }
}

try {
  await main(givenFlags());
} catch (error) {
  if (interrupted) process.exit(Exit.INTERRUPTED);
  process.stderr.write(`bench:peers: ${messageOf(error)}\n`);
  process.exit(Exit.BUG);
}
process.exit(Exit.DONE);
