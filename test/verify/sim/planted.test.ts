/** Checks that the simulator finds every planted bug. If it did not, its clean runs would prove nothing. */
import { expect, setDefaultTimeout, test } from "bun:test";
import { availableParallelism } from "node:os";
import { join } from "node:path";
import { LONG } from "../../long.ts";
import { edited } from "./edited.ts";
import type { PartBug, PlantedBug } from "./planted-bug.ts";
import { BUGS_BY_PART, HARMLESS, PLANTED_BUGS } from "./planted-bugs.ts";
import { PART_BUGS } from "./planted-part-bugs.ts";
import { bugsByRule } from "./rules.ts";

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

/** The first bug of each part, and the first one that a unit test finds. All others are long tests. */
const usual: ReadonlySet<PlantedBug | PartBug | undefined> = new Set([...BUGS_BY_PART, PART_BUGS].map(([first]) => first));
const isUsual = (bug: PlantedBug | PartBug): boolean => LONG || usual.has(bug);

/** Hunts that may still start: one at a time for each processor. */
let idle = availableParallelism();
const waiting: (() => void)[] = [];

async function inTurn<T>(run: () => Promise<T>): Promise<T> {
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

async function hunt({ name, recipe }: PlantedBug, first: number, seeds: number): Promise<Found> {
  const command = [process.execPath, "--preload", PLANT, HUNT, recipe, `${first}`, `${seeds}`];
  const env = { ...process.env, ...ENGINE, QDFS_PLANT: name };
  const child = Bun.spawn(command, { cwd: ROOT, env, stdout: "pipe", stderr: "pipe" });
  const [stdout, stderr] = await Promise.all([new Response(child.stdout).text(), new Response(child.stderr).text()]);
  expect({ exit: await child.exited, stderr }).toEqual({ exit: 0, stderr: "" });
  return JSON.parse(stdout);
}

/** Tries seeds near the bug's own, and then others. If it needs others, it prints which seed the entry should name. */
async function find(bug: PlantedBug): Promise<Found> {
  const near = await hunt(bug, bug.seed, SEEDS);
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
  const { of, what } = await inTurn(() => find(bug));
  expect(of).toBeDefined();
  // the edit uses a name that its source no longer has, so this is not the planted mistake
  expect(what).not.toEndWith("is not defined");
});

test.concurrent.each(PART_BUGS.filter(isUsual))("$test finds $name: $wrong", async ({ name, test: file }) => {
  const command = [process.execPath, "test", "--bail", "--timeout", "600000", "--preload", PLANT, `./${file}`];
  const output = await inTurn(async () => {
    const child = Bun.spawn(command, { cwd: ROOT, env: { ...process.env, QDFS_PLANT: name }, stdout: "ignore", stderr: "pipe" });
    return await new Response(child.stderr).text();
  });
  expect(output).toContain("(fail)");
});

test.concurrent.each(LONG ? [...HARMLESS] : [])("finds nothing wrong with the harmless change $name", async (bug) => {
  expect(await inTurn(() => hunt(bug, bug.seed, SEEDS_HARMLESS))).toEqual({ seeds: SEEDS_HARMLESS });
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
