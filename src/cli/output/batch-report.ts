/**
 * The outcome of a command over many files. A failing file is reported and the others continue; the worst failure sets the exit
 * code.
 */

import { inParallel } from "../../core/base/concurrency/parallel.ts";
import { AssertionFailed, Exit, QdfsError } from "../../core/base/errors.ts";
import { asFailure, failureLine, worseOf } from "../../core/base/failure.ts";
import type { Path } from "../../core/base/ids.ts";
import { isMarker } from "../../core/base/register-name.ts";
import type { Batch } from "../../core/base/reporter.ts";
import { oneLine } from "../../core/base/text.ts";
import { formatCount, formatFiles } from "../../core/base/units.ts";
import { FILES_IN_FLIGHT } from "../../core/limits.ts";
import { concernsAllFiles } from "../../host/local/local-failure.ts";
import { failureText } from "./failure.ts";
import { type Output, StdoutClosed } from "./output.ts";
import { startProgress } from "./progress.ts";
import { printAside } from "./stderr.ts";

/** Does the work for each item in turn, or for `count` at a time. With a single item, its failure is that of the command. */
export async function forEachItem<Item extends { readonly path: string }>(
  output: Output,
  items: readonly Item[],
  work: (item: Item) => Promise<void>,
  count = 1,
): Promise<Exit> {
  const [only] = items;
  if (only !== undefined && items.length === 1) {
    await work(only);
    return Exit.DONE;
  }
  const report = new BatchReport(output);
  const bounds = { count, weight: count };
  await inParallel(
    items,
    bounds,
    () => 1,
    (item) => report.attempt(item.path, () => work(item)),
  );
  return report.finish();
}

/** Does the work for many files of a cluster at a time, and shows how many are done. */
export async function manyAtOnce<Item extends { readonly path: Path }>(
  output: Output,
  label: string,
  items: AsyncIterable<Item>,
  work: (item: Item) => Promise<void>,
): Promise<void> {
  const bounds = { count: FILES_IN_FLIGHT, weight: FILES_IN_FLIGHT };
  const filesIn = ({ path }: Item) => (isMarker(path) ? 0 : 1);
  const progress = startProgress(output, label, "files");
  try {
    await inParallel(
      progress.ahead(items, filesIn),
      bounds,
      () => 1,
      async (item) => {
        await work(item);
        progress.advance(filesIn(item));
      },
    );
  } finally {
    progress.stop();
  }
}

/** Further failures are only counted. With --json, all are printed. */
const SHOWN_MAX = 20;

export class BatchReport implements Batch {
  readonly #output: Output;
  readonly #shownMax: number;
  #done = 0;
  #failed = 0;
  #directories = 0;
  #worst: QdfsError | undefined;

  constructor(output: Output, shownMax = SHOWN_MAX) {
    this.#shownMax = shownMax;
    this.#output = output;
  }

  get done(): number {
    return this.#done;
  }

  get failed(): number {
    return this.#failed;
  }

  /**
   * Runs the work for one file and counts it. Rejects if there is no space for it, because there is none for the others either.
   * @throws QdfsError STORAGE_FULL, LOCAL_FILE
   */
  async attempt(name: string, work: () => Promise<void>): Promise<void> {
    await this.guard(name, async () => {
      await work();
      this.#done += 1;
    });
  }

  /** As `attempt`, but only a failure is counted. */
  async guard(name: string, work: () => Promise<void>): Promise<void> {
    try {
      await work();
    } catch (error) {
      if (error instanceof AssertionFailed || error instanceof StdoutClosed) throw error;
      const failure = asFailure(error);
      if (!concernsAllFiles(failure)) return this.fail(name, failure);
      throw new QdfsError(failure.code, `${failure.message}; stopped after ${formatFiles(this.#done)}`, failure.details);
    }
  }

  /** As `attempt`, for a directory, which is not counted as a file. `work` returns false if there was none. */
  async attemptDirectory(name: string, work: () => Promise<boolean>): Promise<void> {
    await this.guard(name, async () => {
      if (await work()) this.#directories += 1;
    });
  }

  /** Whether there was nothing to do. */
  get isEmpty(): boolean {
    return this.#done + this.#failed + this.#directories === 0;
  }

  fail(name: string, failure: QdfsError): void {
    this.#failed += 1;
    this.#worst = worseOf(this.#worst, failure);
    const named = new QdfsError(failure.code, failure.message, { ...failure.details, name });
    if (this.#output.options.json) printAside(failureLine(named));
    else if (this.#failed <= this.#shownMax) printAside(`${oneLine(name)}: ${failureText(failure)}`);
    else if (this.#failed === this.#shownMax + 1) printAside("… further failures are only counted");
  }

  /**
   * Ends the command. `done` is for work that has counted its successes itself.
   * @throws QdfsError the worst failure's code, with the counts
   */
  finish(done = this.#done): Exit {
    if (this.#worst === undefined) return Exit.DONE;
    const total = done + this.#failed;
    // With a single file its error says everything.
    const message =
      total === 1
        ? this.#worst.message
        : `${formatCount(this.#failed)} of ${formatCount(total)} failed; most serious error: ${this.#worst.message}`;
    throw new QdfsError(this.#worst.code, message, { ...this.#worst.details, done, failed: this.#failed });
  }
}
