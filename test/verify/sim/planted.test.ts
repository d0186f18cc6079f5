/** Checks that the simulator finds every planted bug. If it did not, its clean runs would prove nothing. */
import { expect, setDefaultTimeout, test } from "bun:test";
import { availableParallelism } from "node:os";
import { join } from "node:path";
import { LONG } from "../../long.ts";
import { edited } from "./edited.ts";
import type { Mistake, PartBug, PlantedBug } from "./planted-bug.ts";
import { HARMLESS, PLANTED_BUGS } from "./planted-bugs.ts";
import { PART_BUGS } from "./planted-part-bugs.ts";
import { bugsByRule } from "./rules.ts";
import { unknownNames } from "./unknown-names.ts";

/** The tests wait for each other, and some of them run hundreds of seeds. */
setDefaultTimeout(3_600_000);

const ROOT = join(import.meta.dir, "..", "..", "..");
const PLANT = join(import.meta.dir, "plant.ts");
const HUNT = join(import.meta.dir, "hunt.ts");
/** Seeds to try, beginning with the one that the bug's entry names. */
const SEEDS = 12;
/**
 * Which seeds find a bug depends on the sources. If none near the bug's own seed does any more, this many others are tried, from
 * OTHERS_FROM on.
 */
const OTHER_SEEDS = 400;
const OTHERS_FROM = 50_001;
/** Seeds to run with each harmless change. */
const SEEDS_HARMLESS = 4;
/** Hunts are short, so the engine's last compiler costs more than it saves. */
const ENGINE = { BUN_JSC_useFTLJIT: "0" };

/** The first bug of a list. All others are long tests. */
const isUsual = (_: Mistake, index: number): boolean => LONG || index === 0;

/** How the engine reports code that is broken. Only the message of an error reaches another node, so its class is not enough. */
const BROKEN_CODE =
  /\b(Reference|Type|Syntax)Error\b|is not (defined|a function|an object|a constructor|iterable)|before initialization/;

/** Hunts that may still start: one at a time for each processor. */
let idle = availableParallelism();
const waiting: (() => void)[] = [];

async function forEachItem<T>(run: () => Promise<T>): Promise<T> {
  if (idle === 0) await new Promise<void>((resolve) => waiting.push(resolve));
  else idle -= 1;
  try {
    return await run();
  } finally {
    const next = waiting.shift();
    if (next === undefined) idle += 1;
    else next();
  }
}

interface Found {
  readonly seeds: number;
  readonly seed?: number;
  /** What was violated. Undefined if nothing was. */
  readonly of?: string;
  readonly what?: string;
}

/** Whether a promise was broken, as opposed to the program or the run. */
function isViolation({ of, what = "" }: Found): boolean {
  return of !== undefined && of !== "crash" && !BROKEN_CODE.test(what);
}

/** What the bug's test prints up to its first failure, without the names of tests and the lines of source. */
async function failureOf(bug: PartBug): Promise<string> {
  const command = [process.execPath, "test", "--bail", "--timeout", "600000", "--preload", PLANT, `./${bug.test}`];
  const env = { ...process.env, ...ENGINE, NO_COLOR: "1", QDFS_PLANT: JSON.stringify(bug) };
  const child = Bun.spawn(command, { cwd: ROOT, env, stdout: "ignore", stderr: "pipe" });
  return (await new Response(child.stderr).text()).replace(/^(\(pass\)| *\d+ \|).*\n/gm, "");
}

function isFailedExpectation(output: string): boolean {
  return output.includes("(fail)") && /\bexpect\(received\)|^Expected\b/m.test(output) && !BROKEN_CODE.test(output);
}

async function hunt(bug: PlantedBug, first: number, seeds: number): Promise<Found> {
  const command = [process.execPath, "--preload", PLANT, HUNT, bug.recipe, `${first}`, `${seeds}`];
  const env = { ...process.env, ...ENGINE, QDFS_PLANT: JSON.stringify(bug) };
  const child = Bun.spawn(command, { cwd: ROOT, env, stdout: "pipe", stderr: "pipe" });
  const [stdout, stderr] = await Promise.all([new Response(child.stdout).text(), new Response(child.stderr).text()]);
  expect({ exit: await child.exited, stderr }).toEqual({ exit: 0, stderr: "" });
  return JSON.parse(stdout);
}

/** Tries seeds near the bug's own, and then others. If it needs others, it prints which seed the entry should name. */
async function find(bug: PlantedBug): Promise<Found> {
  let near = await hunt(bug, bug.seed, SEEDS);
  // A real mistake may crash one run, and break a promise in the next.
  for (let done = near.seeds; done < SEEDS && !isViolation(near); done += near.seeds)
    near = await hunt(bug, bug.seed + done, SEEDS - done);
  if (near.of !== undefined) return near;
  const far = await hunt(bug, OTHERS_FROM, OTHER_SEEDS);
  const { name, recipe, seed } = bug;
  const where =
    far.of === undefined ? `nor by ${OTHER_SEEDS} other seeds` : `but by seed ${far.seed}: write that one into its entry`;
  process.stderr.write(`${name} is not found near seed ${seed} of ${recipe}, ${where}\n`);
  return far;
}

test("every rule of the protocol has a planted bug that breaks it, and all names are different", () => {
  expect([...bugsByRule()].filter(([, names]) => names.length === 0).map(([rule]) => rule)).toEqual([]);
  const names = [...PLANTED_BUGS, ...PART_BUGS, ...HARMLESS].map(({ name }) => name);
  expect(new Set(names).size).toBe(names.length);
});

test.concurrent.each(PLANTED_BUGS.filter(isUsual))("finds $name: $wrong", async (bug) => {
  const found = await forEachItem(() => find(bug));
  expect(isViolation(found), JSON.stringify(found)).toBe(true);
});

test.concurrent.each(PART_BUGS.filter(isUsual))("$test finds $name: $wrong", async (bug) => {
  const output = await forEachItem(() => failureOf(bug));
  expect(isFailedExpectation(output), output).toBe(true);
});

/** Edits that plant no mistake of the protocol. */
const BROKEN: readonly Mistake[] = ["return noSuchName;", "return a.noSuchField.node;", "return a.node -;"].map((replace) => ({
  name: replace,
  wrong: "",
  edits: [{ file: "src/register/ballot.ts", find: "return a.node - b.node;", replace }],
}));

test.concurrent.each(LONG ? [...BROKEN] : [])(
  "an edit that only breaks the code does not count as found: $name",
  async (broken) => {
    const output = await forEachItem(() => failureOf({ ...broken, test: "test/register/acceptor.test.ts" }));
    expect(output).toMatch(/error/i);
    expect(isFailedExpectation(output)).toBe(false);
    const found = await forEachItem(() => hunt({ ...broken, recipe: "hot", seed: 1 }, 1, 1)).catch(() => ({
      seeds: 0,
      of: "crash",
    }));
    expect([found.of !== undefined, isViolation(found)]).toEqual([true, false]);
  },
);

// A field that is gone throws nothing, and an error may be caught. Either could lead to some other violation.
test.concurrent.if(LONG)("no edit uses a name that its source does not have", async () => {
  const silent = { name: "silent", wrong: "", edits: [{ ...BROKEN[0].edits[0], replace: "return a.noSuchField - b.node;" }] };
  const errors = await forEachItem(() => unknownNames([...PLANTED_BUGS, ...PART_BUGS, ...HARMLESS, silent]));
  expect(errors).toEqual([expect.stringMatching(/^silent: .*noSuchField/)]);
});

test.concurrent.each(LONG ? [...HARMLESS] : [])("finds nothing wrong with the harmless change $name", async (bug) => {
  expect(await forEachItem(() => hunt(bug, bug.seed, SEEDS_HARMLESS))).toEqual({ seeds: SEEDS_HARMLESS });
});

test("every edit fits its source, so no planted bug is lost unnoticed", () => {
  for (const bug of [...PLANTED_BUGS, ...PART_BUGS, ...HARMLESS]) expect(edited(bug).size).toBeGreaterThan(0);
  const find = "no source has this";
  expect(() => edited({ name: "x", wrong: "", edits: [{ file: "src/limits.ts", find, replace: "" }] })).toThrow(find);
});

test("an edit still fits after its code was moved or formatted", () => {
  const find = "function  lacks(\n  incarnation: Run|undefined,\n  commits: number,\n)";
  const files = edited({ name: "x", wrong: "", edits: [{ file: "src/gone.ts", find, replace: "planted" }] });
  expect([...files.keys()]).toEqual([join(ROOT, "src/cluster/lineage.ts")]);
  expect([...files.values()][0]).toContain("planted: boolean {");
});

test("an edit still fits after names in its code were changed, and plants the new names", () => {
  const find = "return earlier !== undefined && earlier.from < oldCount - (earlier.moved";
  const edits = [{ file: "src/cluster/lineage.ts", find, replace: "return earlier.from > oldCount - (earlier.moved" }];
  expect([...edited({ name: "x", wrong: "", edits }).values()][0]).toContain(
    "return incarnation.from > commits - (incarnation.moved ?",
  );
});
