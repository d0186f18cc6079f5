/**
 * `npm run sim:long [SEEDS] [FIRST]`: simulates 100,000 clusters on all CPUs, in pieces of a few minutes. Each finished piece is
 * a line of JSON in build/sim-long.jsonl, so an interrupted run continues when it is started again. Pieces count as long as the
 * simulated code is the same. Prints a summary as a line of JSON. Exits with 11 if any seed found a violation.
 */
import { appendFileSync, existsSync, mkdirSync, readFileSync } from "node:fs";
import { availableParallelism } from "node:os";
import { dirname, join } from "node:path";
import { sumBy } from "../core/base/arithmetic.ts";
import { sha256 } from "../core/base/checksum.ts";
import { Exit } from "../core/base/errors.ts";
import { ROOT } from "./repository.ts";

const PIECE = 2_000;
/** Long runs are faster with the highest JIT tier. Garbage collection gets no threads, because no CPU is free. */
const ENGINE = { BUN_JSC_useFTLJIT: "1", BUN_JSC_useConcurrentGC: "0", BUN_JSC_numberOfGCMarkers: "1" };
const BINARY = join(ROOT, "dist/qdfs");
const RECIPE = "all";
const FILE = join(ROOT, "build", "sim-long.jsonl");

interface Piece {
  readonly first: number;
  readonly code: string;
  readonly seeds: number;
  readonly violations: number;
  readonly opsChecked: number;
  readonly elapsedMs: number;
  readonly faults: Readonly<Record<string, number>>;
  readonly failed: readonly { readonly seed: number; readonly replay: string }[];
}

/** A hash of everything that takes part in a simulation, without its comments and types. */
async function simulatedCode(): Promise<string> {
  const { outputs } = await Bun.build({ entrypoints: [join(ROOT, "src/verify/sim/sweep.ts")], target: "bun", minify: true });
  return sha256(new Uint8Array((await outputs[0]?.arrayBuffer()) ?? [])).slice(0, 12);
}

function doneBefore(code: string): Piece[] {
  if (!existsSync(FILE)) return [];
  const lines = readFileSync(FILE, "utf8")
    .split("\n")
    .filter((line) => line !== "");
  return lines.map((line): Piece => JSON.parse(line)).filter((piece) => piece.code === code);
}

/** Runs one piece in a separate process. */
async function run(first: number, code: string): Promise<Piece> {
  const command = [BINARY, "sim", "--seed", `${first}`, "--seeds", `${PIECE}`];
  const env = { ...process.env, ...ENGINE };
  const options = { cwd: ROOT, env, stdout: "pipe", stderr: "inherit" } as const;
  const child = Bun.spawn([...command, "--recipe", RECIPE, "--json", "-q"], options);
  const lines = (await new Response(child.stdout).text()).trim().split("\n");
  const { seeds, violations, opsChecked, elapsedMs, faults, failed } = JSON.parse(lines.at(-1) ?? "{}");
  if (seeds !== PIECE) throw new Error(`seeds ${first} to ${first + PIECE - 1} were not all run: ${command.join(" ")}`);
  const piece: Piece = { first, code, seeds, violations, opsChecked, elapsedMs, faults, failed };
  mkdirSync(dirname(FILE), { recursive: true });
  appendFileSync(FILE, `${JSON.stringify(piece)}\n`);
  return piece;
}

const [wanted = "100000", start = "1000000"] = process.argv.slice(2);
const code = await simulatedCode();
const firsts = Array.from({ length: Math.ceil(Number(wanted) / PIECE) }, (_, i) => Number(start) + i * PIECE);
const pieces = doneBefore(code).filter(({ first }) => firsts.includes(first));
const left = firsts.filter((first) => !pieces.some((piece) => piece.first === first));
process.stderr.write(`${pieces.length} of ${firsts.length} pieces of ${PIECE} seeds are done with the code ${code}\n`);

async function worker(): Promise<void> {
  for (let first = left.shift(); first !== undefined; first = left.shift()) {
    const piece = await run(first, code);
    pieces.push(piece);
    for (const { seed, replay } of piece.failed) process.stderr.write(`seed ${seed} fails: ${replay}\n`);
    process.stderr.write(`${pieces.length * PIECE} seeds done\n`);
  }
}

await Promise.all(Array.from({ length: availableParallelism() }, worker));
const faults = sumBy(pieces, (piece) => Object.values(piece.faults).reduce((total, count) => total + count, 0));
const violations = sumBy(pieces, (piece) => piece.violations);
const summary = {
  code,
  recipe: RECIPE,
  firstSeed: Number(start),
  seeds: sumBy(pieces, (piece) => piece.seeds),
  violations,
  opsChecked: sumBy(pieces, (piece) => piece.opsChecked),
  faults,
  failed: pieces.flatMap((piece) => piece.failed),
};
process.stdout.write(`${JSON.stringify(summary)}\n`);
process.exitCode = violations > 0 ? Exit.VIOLATION : Exit.DONE;
