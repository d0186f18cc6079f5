/** The record of a run: a directory with a line in results.jsonl and a log for each test file. */
import { appendFileSync, existsSync, mkdirSync, readdirSync, readFileSync, statSync } from "node:fs";
import { dirname, join } from "node:path";

export interface FileResult {
  readonly file: string;
  readonly durationMs: number;
  readonly passed: number;
  /** The names of the failed tests, and whatever else went wrong. */
  readonly failures: readonly string[];
  readonly permittedSkips: readonly string[];
}

const RESULTS = "results.jsonl";
const EARLIER_RUNS_MAX = 20;

function readResults(path: string): readonly FileResult[] {
  if (!existsSync(path)) return [];
  return readFileSync(path, "utf8")
    .split("\n")
    .flatMap((line) => {
      try {
        return [JSON.parse(line)];
      } catch {
        return []; // The line is empty, or a crash has cut it short.
      }
    });
}

export class Results {
  readonly directory: string;

  constructor(directory: string) {
    this.directory = directory;
  }

  logOf(file: string): string {
    return join(this.directory, `${file}.log`);
  }

  add(result: FileResult): void {
    mkdirSync(this.directory, { recursive: true });
    // The line break comes first, in case the last line is incomplete.
    appendFileSync(join(this.directory, RESULTS), `\n${JSON.stringify(result)}`);
  }

  /** If two simultaneous runs have recorded the same file, its worse result counts. */
  byFile(): ReadonlyMap<string, FileResult> {
    const results = readResults(join(this.directory, RESULTS)).toSorted((a, b) => a.failures.length - b.failures.length);
    return new Map(results.map((result) => [result.file, result]));
  }

  /** The latest result of each file in the directories beside this one. */
  ofEarlierRuns(): ReadonlyMap<string, FileResult> {
    const parent = dirname(this.directory);
    const paths = (existsSync(parent) ? readdirSync(parent) : []).map((name) => join(parent, name, RESULTS));
    const byAge = paths.filter((path) => existsSync(path)).sort((a, b) => statSync(a).mtimeMs - statSync(b).mtimeMs);
    return new Map(
      byAge
        .slice(-EARLIER_RUNS_MAX)
        .flatMap(readResults)
        .map((result) => [result.file, result]),
    );
  }
}
