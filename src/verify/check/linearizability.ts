/**
 * Decides whether the operations in a history are linearizable. This holds for a history if and only if it holds for each file
 * separately (Herlihy and Wing 1990), so each file is searched on its own.
 */
import { CHECK_VIOLATIONS_MAX, MIB } from "../../core/limits.ts";
import { contradictionOf } from "./contradiction.ts";
import { searchOrder } from "./file-search.ts";
import type { RecordedOperation } from "./history.ts";
import { roleOf } from "./model.ts";
import { smallestCore } from "./shrink.ts";
import type { Verdict, Violation } from "./verdict.ts";

/** Steps beyond one per operation that may be spent on judging one file, and all files of a history: seconds, not hours. */
const CHECK_FILE_STEPS_MAX = 1_000_000;
const CHECK_STEPS_MAX = 5_000_000;
/** Characters of visited positions that the search of one file remembers. */
const CHECK_MEMORY_CHARACTERS_MAX = 64 * MIB;

export interface CheckOptions {
  /** This many versions before the current one are certainly kept, so a read of them must succeed. Default 0. */
  readonly keptVersions?: number;
  /** Tombstones may have been erased during the history, after which versions begin at 1 again. Default false. */
  readonly tombstonesErased?: boolean;
  /** R was never below W, so no listing has shown a change that was undone later (P73). Default false. */
  readonly listsOnlyChosen?: boolean;
  /**
   * Maximum number of steps for a file and for the whole history, not counting one per operation. Then the checker gives up.
   * Defaults: CHECK_FILE_STEPS_MAX, CHECK_STEPS_MAX.
   */
  readonly fileStepsMax?: number;
  readonly stepsMax?: number;
}

/** Takes time in proportion to the number of operations and to their concurrency per file, unless many outcomes are unknown. */
export function checkHistory(operations: readonly RecordedOperation[], options: CheckOptions = {}): Verdict {
  const { keptVersions = 0, tombstonesErased = false, fileStepsMax = CHECK_FILE_STEPS_MAX } = options;
  let stepsLeft = options.stepsMax ?? CHECK_STEPS_MAX;
  const byFile = filesOf(operations);
  const violations: Violation[] = [];
  let filesViolated = 0;
  let filesGivenUp = 0;
  for (const path of [...byFile.keys()].sort()) {
    const ofFile = byFile.get(path) ?? [];
    const stepsMax = Math.min(fileStepsMax, stepsLeft);
    const search = { keptVersions, tombstonesErased, stepsMax, memoryMax: CHECK_MEMORY_CHARACTERS_MAX };
    const { found, steps } = searchOrder(ofFile, search);
    stepsLeft = Math.max(0, stepsLeft - steps);
    if (found === "gave up") filesGivenUp++;
    if (found !== "no order") continue;
    if (filesViolated++ >= CHECK_VIOLATIONS_MAX) continue;
    const core = smallestCore(ofFile, search);
    violations.push({ path, contradiction: contradictionOf(core, ofFile), operations: core });
  }
  return {
    verdict: filesViolated > 0 ? "violated" : filesGivenUp > 0 ? "unknown" : "ok",
    ...countsOf(operations),
    files: byFile.size,
    filesViolated,
    violations,
    filesGivenUp,
  };
}

function filesOf(operations: readonly RecordedOperation[]): ReadonlyMap<string, RecordedOperation[]> {
  const files = new Map<string, RecordedOperation[]>();
  for (const operation of operations) {
    const file = files.get(operation.path);
    if (file === undefined) files.set(operation.path, [operation]);
    else file.push(operation);
  }
  return files;
}

function countsOf(operations: readonly RecordedOperation[]): Pick<Verdict, `operations${string}` & keyof Verdict> {
  let operationsOpen = 0;
  let operationsExempt = 0;
  for (const operation of operations) {
    const role = roleOf(operation);
    if (role === "open") operationsOpen++;
    if (role === "nothing") operationsExempt++;
  }
  return { operationsChecked: operations.length - operationsExempt, operationsOpen, operationsExempt };
}
