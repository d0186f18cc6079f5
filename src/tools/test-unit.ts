/**
 * `npm run test:unit`: runs the quick test files that need no executable, without a build or a check. Arguments such as
 * `-t NAME` go to `bun test`.
 */
import { readFileSync } from "node:fs";
import { availableParallelism } from "node:os";
import { dirname, join } from "node:path";
import { ROOT } from "./repository.ts";
import { runTests, TIMINGS } from "./test-runner.ts";

/** A file that took longer in `npm test` is left out. A new file, which has no time yet, is included. */
const FILE_MS_MAX = 2_500;
/** These drive the executable or other programs. A test file is left out if it is among them, or imports from them. */
const SYSTEM_TESTS =
  /^test\/((e2e|install|power|scale)\/|(support\/(harness|intruder|node-failures|s3-gateway)|verify\/sim\/program)\.ts)/;

const read = (file: string): string => readFileSync(join(ROOT, file), "utf8");

function isSystemTest(testFile: string): boolean {
  const reached = new Set([testFile]);
  for (const file of reached) {
    if (SYSTEM_TESTS.test(file)) return true;
    for (const [, path = ""] of read(file).matchAll(/^(?:import|export|\}) (?:.*from )?"(\.[^"]*\.ts)";$/gm)) {
      const imported = join(dirname(file), path);
      if (imported.startsWith("test/")) reached.add(imported);
    }
  }
  return false;
}

const tookMs: Readonly<Record<string, number>> = JSON.parse(read(TIMINGS)).files;
const files = [...new Bun.Glob("test/**/*.test.ts").scanSync(ROOT)]
  .filter((file) => (tookMs[file] ?? 0) <= FILE_MS_MAX && !isSystemTest(file))
  .map((file) => `./${file}`);
// A test that still asks for the executable fails, instead of building it or running an outdated one.
const binary = "/unit-tests-have-no-executable";
process.exit(await runTests([...process.argv.slice(2), ...files], { workers: availableParallelism() + 1, binary }));
