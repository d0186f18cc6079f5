import { expect, test } from "bun:test";
import { warmUpChecksums } from "../../../src/core/base/checksum.ts";
import { planOf } from "../../../src/verify/sim/plan.ts";
import { simulate } from "../../../src/verify/sim/run.ts";
import { LONG } from "../../support/long.ts";
import { sim } from "./program.ts";

const SEEDS = [1, 2, 3, 4, 5, 6];
const SWEEP = LONG ? 4 : 1;
/** The long tests have as many as each recipe says. */
const OPERATIONS = LONG ? {} : { ops: 40 };

test.if(LONG)("the same seed gives the same run in one process, to the byte, and another seed gives another run", async () => {
  const digests = new Set<string>();
  for (const seed of SEEDS) {
    await warmUpChecksums(32);
    const first = simulate(planOf({ seed, recipe: "all" }), true);
    await warmUpChecksums(32);
    const second = simulate(planOf({ seed, recipe: "all" }), true);
    expect(second.digest).toBe(first.digest);
    expect(second.trace).toEqual(first.trace);
    digests.add(first.digest);
  }
  expect(digests.size).toBe(SEEDS.length);
});

test("two processes agree on the digest of a sweep", async () => {
  const sweep = async () =>
    JSON.parse(await sim({ seed: 11, seeds: SWEEP, recipe: LONG ? "all" : "swarm", ...OPERATIONS }, "--json"));
  const [first, second] = await Promise.all([sweep(), sweep()]);
  expect(first).toMatchObject({ seeds: SWEEP, violations: 0 });
  expect(second.digest).toBe(first.digest);
});

test.if(LONG)("recording the trace changes nothing in the run", async () => {
  const digestOf = async (...switches: string[]) =>
    /; digest (\w+)$/m.exec(await sim({ seed: 21, ...OPERATIONS }, ...switches))?.[1];
  const [traced, plain] = await Promise.all([digestOf("--trace"), digestOf()]);
  expect(traced).toMatch(/^[0-9a-f]{16}$/);
  expect(plain).toBe(traced);
});
