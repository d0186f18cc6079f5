import { expect, test } from "bun:test";
import { RECIPES } from "../../../src/verify/sim/recipes.ts";
import { LONG } from "../../support/long.ts";
import { SEARCH, SEED } from "../../support/seed.ts";
import { sim } from "./program.ts";

const SEEDS = SEARCH ? 2_000 : 500;
/** Processes that share these seeds. */
const SWEEPS = SEARCH ? 4 : 1;
/** A mixture of faults, and the recipe that checks what automatic purging must keep. The long tests run all recipes. */
const MAIN_RECIPES = ["swarm", "low-disks"];

async function expectClean(flags: { seed: number; seeds?: number; recipe: string; ops?: number }): Promise<void> {
  expect(JSON.parse(await sim(flags, "--json"))).toMatchObject({ seeds: flags.seeds ?? 1, violations: 0 });
}

test.each(LONG ? RECIPES.map(({ name }) => name) : MAIN_RECIPES)("a short run of %s holds", (recipe) =>
  expectClean({ seed: 1, recipe, ops: 40 }),
);

test.if(LONG)(`${SEEDS} seeds of all recipes hold`, async () => {
  const [first, seeds] = [SEED * SEEDS, SEEDS / SWEEPS];
  const sweeps = Array.from({ length: SWEEPS }, (_, at) => expectClean({ seed: first + at * seeds, seeds, recipe: "all" }));
  const failed = (await Promise.allSettled(sweeps)).filter((sweep) => sweep.status === "rejected");
  expect(failed.map(({ reason }) => String(reason))).toEqual([]);
});

test("a drained DataNode with an old map raises no alarm about the shards that were collected", () =>
  expectClean({ seed: 11_602_620, recipe: "shard-moves" }));
