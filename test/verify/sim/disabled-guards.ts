import type { UnitTestBug } from "./planted-bug.ts";

type Guard = readonly [name: string, wrong: string, find: string, replace: string];

/** Bugs that each disable one condition in `src/SOURCE.ts`, and that `test/TEST.test.ts` finds. */
export function disabledGuards(source: string, test: string, guards: readonly Guard[]): UnitTestBug[] {
  return guards.map(([name, wrong, find, replace]) => ({
    name,
    wrong,
    edits: [{ file: `src/${source}.ts`, find, replace }],
    test: `test/${test}.test.ts`,
  }));
}
