/**
 * Shortens the report of `bun test`, which has a line for every test. Bun's own short reporters omit the final list of failed
 * tests, and show either no progress or one endless line of dots.
 */
const PROGRESS_MS = 5_000;

// With colours, Bun prints symbols instead of words. In GitHub Actions, it puts each file into a group.
const PASSED = /^(?:\(pass\)|✓) /;
const FAILED = /^(?:\(fail\)|✗) /;
const OMITTED = /^(?:\(skip\) |» |\d+ tests skipped:$|::endgroup::$)/;
const FILE_HEADING = /^(?:::group::)?(\S+\.test\.tsx?:)$/;
const SUMMARY = /^ *\d+ (?:pass|tests (?:failed|todo):)$/;

export class TestProgress {
  #passed = 0;
  #failed = 0;
  #reportedAtMs = 0;
  /** A file's heading and blank lines are printed only if something other than passed and skipped tests follows them. */
  #heading = "";
  #blankLines = "";

  /** Returns the text to print for a line of Bun's report. Failures, the output of tests and the summary are kept whole. */
  textFor(line: string, elapsedMs: number): string {
    const plain = Bun.stripANSI(line);
    if (plain === "") {
      this.#blankLines += "\n";
      return "";
    }
    const before = this.#heading + this.#blankLines;
    this.#blankLines = "";
    if (PASSED.test(plain)) return this.#countPass(elapsedMs);
    if (OMITTED.test(plain)) return "";
    const file = FILE_HEADING.exec(plain)?.[1];
    this.#heading = file === undefined ? "" : `\n${file}\n`;
    if (file !== undefined) return "";
    if (FAILED.test(plain)) this.#failed += 1;
    return `${SUMMARY.test(plain) ? "\n" : before}${line}\n`;
  }

  #countPass(elapsedMs: number): string {
    this.#passed += 1;
    if (elapsedMs - this.#reportedAtMs < PROGRESS_MS) return "";
    this.#reportedAtMs = elapsedMs;
    return `[${Math.round(elapsedMs / 1_000)} s] passed so far: ${this.#passed}, failed: ${this.#failed}\n`;
  }
}
