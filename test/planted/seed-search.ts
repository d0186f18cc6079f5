/** Searches for a seed with which the simulator finds a planted bug. */
import { join } from "node:path";
import type { PlantedBug } from "./planted-bug.ts";

export const ROOT = join(import.meta.dir, "..", "..");
export const PLANT = join(import.meta.dir, "plant.ts");
const HUNT = join(import.meta.dir, "hunt.ts");
/** Seeds to try, beginning with the one that the bug's entry names. */
const SEEDS = 12;
/**
 * Which seeds find a bug depends on the sources. If none near the bug's own seed does any more, this many others are tried, from
 * OTHERS_FROM on.
 */
const OTHER_SEEDS = 400;
const OTHERS_FROM = 50_001;
/** Hunts are short, so the engine's last compiler costs more than it saves. */
export const ENGINE = { BUN_JSC_useFTLJIT: "0" };

/** How the engine reports code that is broken. Only the message of an error reaches another node, so its class is not enough. */
export const BROKEN_CODE =
  /\b(Reference|Type|Syntax)Error\b|is not (defined|a function|an object|a constructor|iterable)|before initialization/;

interface Found {
  readonly seeds: number;
  readonly seed?: number;
  /** What was violated. Undefined if nothing was. */
  readonly of?: string;
  readonly what?: string;
}

/** Whether a promise was broken, as opposed to the program or the run. */
export function isViolation({ of, what = "" }: Found): boolean {
  return of !== undefined && of !== "crash" && !BROKEN_CODE.test(what);
}

export async function hunt(bug: PlantedBug, first: number, seeds: number): Promise<Found> {
  const command = [process.execPath, "--preload", PLANT, HUNT, bug.recipe, `${first}`, `${seeds}`];
  const env = { ...process.env, ...ENGINE, QDFS_PLANT: JSON.stringify(bug) };
  const child = Bun.spawn(command, { cwd: ROOT, env, stdout: "pipe", stderr: "pipe" });
  const [stdout, stderr] = await Promise.all([new Response(child.stdout).text(), new Response(child.stderr).text()]);
  const exit = await child.exited;
  if (exit !== 0 || stderr !== "") throw new Error(`the search for ${bug.name} failed with exit code ${exit}: ${stderr}`);
  return JSON.parse(stdout);
}

/** Tries seeds near the bug's own, and then others. */
export async function findSeed(bug: PlantedBug): Promise<Found> {
  let near = await hunt(bug, bug.seed, SEEDS);
  // A real mistake may crash one run, and break a promise in the next.
  for (let done = near.seeds; done < SEEDS && !isViolation(near); done += near.seeds)
    near = await hunt(bug, bug.seed + done, SEEDS - done);
  if (near.of !== undefined) return near;
  process.stderr.write(`${bug.name} is not found near seed ${bug.seed} of ${bug.recipe}; trying ${OTHER_SEEDS} others\n`);
  return await hunt(bug, OTHERS_FROM, OTHER_SEEDS);
}
