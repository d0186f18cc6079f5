/** Checks that the simulator finds every planted bug. If it did not, its clean runs would prove nothing. */
import { expect, test } from "bun:test";
import { availableParallelism } from "node:os";
import { join } from "node:path";
import { LONG } from "../support/long.ts";
import { SEARCH } from "../support/seed.ts";
import { edited } from "./edited.ts";
import { type Mistake, needsDefaultTest, type UnitTestBug } from "./planted-bug.ts";
import { HARMLESS, PLANTED_BUGS } from "./planted-bugs.ts";
import { UNIT_TEST_BUGS } from "./planted-unit-test-bugs.ts";
import { withSeed } from "./renew-seeds.ts";
import { bugsByRule } from "./rules.ts";
import { BROKEN_CODE, ENGINE, findSeed, hunt, isViolation, PLANT, ROOT } from "./seed-search.ts";
import { unknownNames } from "./unknown-names.ts";

/** Seeds to run with each harmless change. */
const SEEDS_HARMLESS = 4;
/** The first bug of a list. All others are planted only in a search. */
const isUsual = (_: Mistake, index: number): boolean => SEARCH || index === 0;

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

/** What the bug's test prints up to its first failure, without the names of tests and the lines of source. */
async function failureOf(bug: UnitTestBug): Promise<string> {
  const command = [process.execPath, "test", "--bail", "--timeout", "600000", "--preload", PLANT, `./${bug.test}`];
  if (bug.testName !== undefined) command.push("--test-name-pattern", bug.testName);
  const long = needsDefaultTest(bug) && { QDFS_LONG: "" };
  const env = {
    ...process.env,
    ...ENGINE,
    ...long,
    NO_COLOR: "1",
    QDFS_SEARCH: "",
    QDFS_SEED: undefined,
    QDFS_PLANT: JSON.stringify(bug),
  };
  const child = Bun.spawn(command, { cwd: ROOT, env, stdout: "ignore", stderr: "pipe" });
  return (await new Response(child.stderr).text()).replace(/^(\(pass\)| *\d+ \|).*\n/gm, "");
}

function isFailedExpectation(output: string): boolean {
  return output.includes("(fail)") && /\bexpect\(received\)|^Expected\b/m.test(output) && !BROKEN_CODE.test(output);
}

test("every rule of the protocol has a planted bug that breaks it, and all names are different", () => {
  expect([...bugsByRule()].filter(([, names]) => names.length === 0).map(([rule]) => rule)).toEqual([]);
  const names = [...PLANTED_BUGS, ...UNIT_TEST_BUGS, ...HARMLESS].map(({ name }) => name);
  expect(new Set(names).size).toBe(names.length);
});

test.concurrent.each(LONG ? PLANTED_BUGS.filter(isUsual) : [])("finds $name: $wrong", async (bug) => {
  const found = await forEachItem(() => findSeed(bug));
  expect(isViolation(found), JSON.stringify(found)).toBe(true);
});

test.concurrent.each(UNIT_TEST_BUGS.filter(isUsual))("$test finds $name: $wrong", async (bug) => {
  const output = await forEachItem(() => failureOf(bug));
  expect(isFailedExpectation(output), output).toBe(true);
});

/** Edits that plant no mistake of the protocol. */
const BROKEN: readonly Mistake[] = ["return noSuchName;", "return a.noSuchField.node;", "return a.node -;"].map((replace) => ({
  name: replace,
  wrong: "",
  edits: [{ file: "src/core/register/ballot.ts", find: "return a.node - b.node;", replace }],
}));

test.concurrent.each(LONG ? [...BROKEN] : [])(
  "an edit that only breaks the code does not count as found: $name",
  async (broken) => {
    const output = await forEachItem(() => failureOf({ ...broken, test: "test/core/register/acceptor.test.ts" }));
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
  const errors = await forEachItem(() => unknownNames([...PLANTED_BUGS, ...UNIT_TEST_BUGS, ...HARMLESS, silent]));
  expect(errors).toEqual([expect.stringMatching(/^silent: .*noSuchField/)]);
});

test.concurrent.each(SEARCH ? [...HARMLESS] : [])("finds nothing wrong with the harmless change $name", async (bug) => {
  expect(await forEachItem(() => hunt(bug, bug.seed, SEEDS_HARMLESS))).toEqual({ seeds: SEEDS_HARMLESS });
});

test("every edit fits its source, so no planted bug is lost unnoticed", () => {
  for (const bug of [...PLANTED_BUGS, ...UNIT_TEST_BUGS, ...HARMLESS]) expect(edited(bug).size).toBeGreaterThan(0);
  const find = "no source has this";
  expect(() => edited({ name: "x", wrong: "", edits: [{ file: "src/core/limits.ts", find, replace: "" }] })).toThrow(find);
});

test("an edit still fits after its code was moved or formatted", () => {
  const find = "function  lacks(\n  incarnation: Run|undefined,\n  commits: number,\n)";
  const files = edited({ name: "x", wrong: "", edits: [{ file: "src/gone.ts", find, replace: "planted" }] });
  expect([...files.keys()]).toEqual([join(ROOT, "src/core/cluster/map/lineage.ts")]);
  expect([...files.values()][0]).toContain("planted: boolean {");
});

test("an edit still fits after names in its code were changed, and plants the new names", () => {
  const find = "return earlier !== undefined && earlier.from < oldCount - (earlier.moved";
  const edits = [{ file: "src/core/cluster/map/lineage.ts", find, replace: "return earlier.from > oldCount - (earlier.moved" }];
  expect([...edited({ name: "x", wrong: "", edits }).values()][0]).toContain(
    "return incarnation.from > commits - (incarnation.moved ?",
  );
});

test("the seed of every bug can be renewed, each in a place of its own", () => {
  const sources = PLANTED_BUGS.map((bug) => withSeed(bug, 987_654).text);
  expect(sources.every((text) => text.includes(" 987_654,"))).toBe(true);
  expect(new Set(sources).size).toBe(PLANTED_BUGS.length);
  expect(() => withSeed({ ...PLANTED_BUGS[0], seed: -1 }, 1)).toThrow(PLANTED_BUGS[0].name);
});
