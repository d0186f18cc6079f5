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
/** What servers and copy commands in the tests' own process log. Many tests provoke these lines on purpose. */
const LOGGED = /^(?:\d{4}-\d\d-\d\dT\S+Z |\/.*: [A-Z_]+: )/;
const LOGGED_LINES_MAX = 200;

export class TestProgress {
  #passed = 0;
  #failed = 0;
  #reportedAtMs = 0;
  /** A file's heading and blank lines are printed only if something other than passed and skipped tests follows them. */
  #heading = "";
  #blankLines = "";
  #file = "";
  /** The latest log lines of each file. They are printed when one of its tests fails. */
  readonly #logs = new Map<string, readonly string[]>();

  /** Returns the text to print for a line of Bun's report. Failures, other output and the summary are kept whole. */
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
    const logged = this.#logs.get(this.#file) ?? [];
    if (LOGGED.test(plain)) {
      this.#logs.set(this.#file, [...logged, `${line}\n`].slice(-LOGGED_LINES_MAX));
      return "";
    }
    const file = FILE_HEADING.exec(plain)?.[1];
    this.#heading = file === undefined ? "" : `\n${file}\n`;
    this.#file = file ?? this.#file;
    if (file !== undefined) return "";
    if (!FAILED.test(plain)) return `${SUMMARY.test(plain) ? "\n" : before}${line}\n`;
    this.#failed += 1;
    this.#logs.delete(this.#file);
    return `${before}${logged.join("")}${line}\n`;
  }

  #countPass(elapsedMs: number): string {
    this.#passed += 1;
    if (elapsedMs - this.#reportedAtMs < PROGRESS_MS) return "";
    this.#reportedAtMs = elapsedMs;
    return `[${Math.round(elapsedMs / 1_000)} s] passed so far: ${this.#passed}, failed: ${this.#failed}\n`;
  }
}
