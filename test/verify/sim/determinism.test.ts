import { beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import { join } from "node:path";
import { warmUpChecksums } from "../../../src/base/checksum.ts";
import { planOf } from "../../../src/verify/sim/plan.ts";
import { simulate } from "../../../src/verify/sim/run.ts";
import { LONG } from "../../long.ts";

setDefaultTimeout(600_000);

const ROOT = join(import.meta.dir, "..", "..", "..");
/** The executable needs no time to warm up, but is not worth building for this file alone. */
const PROGRAM = process.env.QDFS_BIN ? [process.env.QDFS_BIN] : [process.execPath, join(ROOT, "src/main.ts")];
const SEEDS = [1, 2, 3, 4, 5, 6];
const SWEEP = LONG ? 4 : 1;
/** The long tests have as many as each recipe says. */
const OPERATIONS = LONG ? undefined : 40;

beforeAll(() => warmUpChecksums(32));

test.if(LONG)("the same seed gives the same run in one process, to the byte, and another seed gives another run", async () => {
  const digests = new Set<string>();
  for (const seed of SEEDS) {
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
  const sweep = async (): Promise<unknown> => {
    const command = [
      ...PROGRAM,
      "sim",
      "--seed",
      "11",
      "--seeds",
      `${SWEEP}`,
      "--recipe",
      "all",
      ...(OPERATIONS === undefined ? [] : ["--ops", `${OPERATIONS}`]),
      "--json",
    ];
    const process_ = Bun.spawn(command, { stdout: "pipe", stderr: "inherit" });
    return JSON.parse(await new Response(process_.stdout).text());
  };
  const [first, second] = await Promise.all([sweep(), sweep()]);
  expect(first).toMatchObject({ seeds: SWEEP, violations: 0 });
  expect((second as { digest: string }).digest).toBe((first as { digest: string }).digest);
});

test("recording the trace changes nothing in the run", async () => {
  await warmUpChecksums(32);
  const kept = simulate(planOf({ seed: 21, operations: OPERATIONS }), true);
  await warmUpChecksums(32);
  expect(simulate(planOf({ seed: 21, operations: OPERATIONS }), false).digest).toBe(kept.digest);
});
