/** Runs the test files that have no recorded result yet, and reports on all of them. */
import { existsSync, readFileSync } from "node:fs";
import { sumBy } from "../../core/base/arithmetic.ts";
import type { Checkout } from "./checkout.ts";
import { runPool } from "./pool.ts";
import type { FileResult, Results } from "./results.ts";
import { type FileOptions, runFile } from "./run-file.ts";

const LOG_LINES_SHOWN = 60;
const SLOWEST_SHOWN = 20;

export interface Suite extends FileOptions {
  readonly files: readonly string[];
  readonly checkout: Checkout;
  readonly results: Results;
  readonly jobs: number | undefined;
  /** How long a file takes that has never run in this checkout. It only decides the order. */
  expectedMs(file: string): number;
  print(line: string): void;
}

/** Files that failed in their last run come first, so that a bad fix shows early. The others follow, the slowest first. */
export function pendingFiles({ files, results, expectedMs }: Suite): readonly string[] {
  const [done, earlier] = [results.byFile(), results.ofEarlierRuns()];
  const pending = files
    .filter((file) => !done.has(file))
    .map((file) => {
      const { failures = [], durationMs = expectedMs(file) } = earlier.get(file) ?? {};
      return { file, failed: Math.sign(failures.length), durationMs };
    });
  return pending.sort((a, b) => b.failed - a.failed || b.durationMs - a.durationMs).map(({ file }) => file);
}

function printFailures({ file, failures }: FileResult, { results, print }: Suite): void {
  for (const failure of failures) print(`FAILED ${file}: ${failure}`);
  if (failures.length > 0) print(`  output: ${results.logOf(file)}`);
}

/** Stops recording results and starting files if the sources change, because they would be taken for the earlier sources. */
export async function runPending(suite: Suite): Promise<void> {
  const { files, results, checkout, print } = suite;
  const pending = pendingFiles(suite);
  let doneCount = files.length - pending.length;
  let hasChanged = checkout.hasChanged();
  const run = async (file: string): Promise<void> => {
    if (hasChanged) return;
    const result = await runFile(file, results.logOf(file), suite);
    hasChanged ||= checkout.hasChanged();
    if (hasChanged) return;
    results.add(result);
    doneCount += 1;
    print(`[${doneCount}/${files.length}] ${file}: ${result.passed} passed in ${Math.round(result.durationMs / 1_000)} s`);
    if (result.failures.length === 0) return;
    printFailures(result, suite);
    for (const line of readFileSync(results.logOf(file), "utf8").split("\n").slice(-LOG_LINES_SHOWN)) print(`  | ${line}`);
  };
  await runPool(pending, run, suite.jobs);
  if (hasChanged) print(`The run stopped, because the checkout is no longer ${checkout.name}.`);
}

/** Prints the slowest files, and all recorded failures and skips. Returns whether every file has run and passed. */
export function report(suite: Suite): boolean {
  const { files, results, checkout, print } = suite;
  const recorded = results.byFile();
  const done = files.flatMap((file) => recorded.get(file) ?? []);
  const missing = files.filter((file) => !recorded.has(file));
  for (const { file, durationMs } of done.toSorted((a, b) => b.durationMs - a.durationMs).slice(0, SLOWEST_SHOWN))
    print(`${String(Math.round(durationMs / 1_000)).padStart(5)} s  ${file}`);
  for (const { file, permittedSkips } of done) for (const skip of permittedSkips) print(`skipped ${file}: ${skip}`);
  for (const result of done) printFailures(result, suite);
  for (const file of missing) if (existsSync(results.logOf(file))) print(`started, but not finished: ${file}`);
  const failed = sumBy(done, ({ failures }) => failures.length);
  const skipped = sumBy(done, ({ permittedSkips }) => permittedSkips.length);
  print(`${done.length} of ${files.length} files have run on ${checkout.name}`);
  print(`${sumBy(done, ({ passed }) => passed)} passed, ${failed} failed, ${skipped} skipped as permitted`);
  return failed === 0 && missing.length === 0;
}
