/** Only the runner limits the time of a test. A limit in a file would replace the runner's, and fail on a slow machine. */
import { expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { join } from "node:path";

/** The length of these tests is set by a variable or by a budget, so they may need more time than the runner allows. */
const OPEN_ENDED = [
  "e2e/bad-sectors/bad-sectors.test.ts",
  "e2e/bad-year/follow-the-doctor.test.ts",
  "e2e/bad-year/ordinary-year.test.ts",
  "e2e/cluster/soak.test.ts",
  "e2e/volumes/nas.test.ts",
  "fuzz/fuzz.ts",
];

/** A whole call of `test` or of a hook. The formatter's indentation shows where it ends. */
const CALL = /^( *)(?:test|it|(?:before|after)(?:All|Each))[.(].*(?:\n(?:\1[ \])}].*)?$)*/gm;
/** A last argument that is a number, a constant in milliseconds, arithmetic with them, or the option `timeout`. */
const LIMIT = /,\s+(?:(?:\([^()]*\)|[\w *+])*(?:\b\d[\d_]*|_MS|Ms)|\{ timeout\b[^{}]*\}),?\s*\);(?: \/\/.*)?\s*$/;
/** A limit for all tests of a file. Playwright's browser context has a method of the same name, which is about single steps. */
const FILE_LIMIT = /\b((?<!context\.)setDefaultTimeout|jest\.setTimeout)\(/;

function hasTimeLimit(source: string): boolean {
  return FILE_LIMIT.test(source) || (source.match(CALL) ?? []).some((call) => LIMIT.test(call));
}

test("no test sets a time limit of its own", () => {
  const files = [...new Bun.Glob("**/*.ts").scanSync(import.meta.dir)].filter((file) => file !== import.meta.file);
  const limited = files.filter((file) => hasTimeLimit(readFileSync(join(import.meta.dir, file), "utf8")));
  expect(limited.sort()).toEqual(OPEN_ENDED);
});

test.each([
  ["setDefaultTimeout(60_000);", true],
  ["context.setDefaultTimeout(HANG_MS);", false],
  ["beforeAll(start, START_MS);", true],
  ['test("a", () => {\n  work();\n\n  work();\n}, 60_000); // slow\n\nwork();', true],
  ['  test.if(LONG)(\n    "a",\n    () => {},\n    2 * STEP_MS,\n  );\n});', true],
  ['test.each([\n  1,\n])("a", () => {\n  work();\n}, { timeout: 5 });', true],
  ['test("a", () => {\n  setTimeout(() => {\n    work();\n  }, 20);\n});', false],
  ['test("a", () => work(1, 20));', false],
])("%j has a time limit: %p", (source, expected) => {
  expect(hasTimeLimit(source)).toBe(expected);
});
