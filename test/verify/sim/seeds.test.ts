import { expect, setDefaultTimeout, test } from "bun:test";
import { join } from "node:path";
import { warmUpChecksums } from "../../../src/base/checksum.ts";
import { type PlanOptions, planOf } from "../../../src/verify/sim/plan.ts";
import { RECIPES } from "../../../src/verify/sim/recipes.ts";
import { simulate } from "../../../src/verify/sim/run.ts";
import { replayCommand } from "../../../src/verify/sim/shrink.ts";
import { LONG } from "../../long.ts";

setDefaultTimeout(3_600_000);

/** The executable is faster, but is not worth building for this file alone. */
const PROGRAM = process.env.QDFS_BIN ? [process.env.QDFS_BIN] : [process.execPath, join(import.meta.dir, "../../../src/main.ts")];

/** New seeds find old bugs, which are no reason to reject a change. So they are a long test. */
const SEEDS_PER_DAY = 2_000;
/** Processes that share these seeds. */
const SWEEPS = 4;
const DAY_MS = 24 * 3_600_000;

/** What the run violated, with the command that repeats it. Undefined if nothing was. */
async function violated(options: PlanOptions): Promise<string | undefined> {
  await warmUpChecksums(32);
  const { violations } = simulate(planOf(options));
  if (violations.length === 0) return undefined;
  const words = violations.map(({ of, what }) => `  ${of}: ${what}`);
  return [`again: ${replayCommand(options)} --trace`, ...words].join("\n");
}

test.each(RECIPES.map(({ name }) => name))("a short run of %s holds", async (recipe) => {
  expect(await violated({ seed: 1, recipe, operations: 40 })).toBeUndefined();
});

test.if(LONG)("when a copy of the SuperNode wins half of the DataNodes and ends, the alarm leads to a recovery", async () => {
  expect(await violated({ seed: 63_000_641, recipe: "all" })).toBeUndefined();
});

/** Runs these seeds in a process of their own. @returns what it printed if one failed */
async function failuresOf(first: number, seeds: number): Promise<readonly string[]> {
  const args = ["sim", "--seed", `${first}`, "--seeds", `${seeds}`, "--recipe", "all"];
  const child = Bun.spawn([...PROGRAM, ...args], { stdout: "pipe", stderr: "pipe" });
  const said = await Promise.all([new Response(child.stdout).text(), new Response(child.stderr).text()]);
  return (await child.exited) === 0 ? [] : [`qdfs ${args.join(" ")}\n${said.join("\n")}`];
}

test.if(LONG)(`${SEEDS_PER_DAY} seeds that are new every day hold`, async () => {
  const first = Math.floor(Date.now() / DAY_MS) * SEEDS_PER_DAY;
  const sweeps = Array.from({ length: SWEEPS }, (_, at) => {
    const seeds = SEEDS_PER_DAY / SWEEPS;
    return failuresOf(first + at * seeds, seeds);
  });
  expect((await Promise.all(sweeps)).flat()).toEqual([]);
});
