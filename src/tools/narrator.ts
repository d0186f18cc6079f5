/** The output of a demo: numbered steps, the commands, their results, and a check mark for each expectation. */
import { formatDuration } from "../core/base/units.ts";

export class Narrator {
  readonly #beganMs = performance.now();
  #steps = 0;

  step(title: string): void {
    this.#steps++;
    this.#print(`\n${this.#steps}. ${title}`);
  }

  /** Prints a command line as a user would type it. */
  typed(command: string): void {
    this.#print(`   $ ${command}`);
  }

  say(text: string): void {
    for (const line of text.split("\n")) this.#print(`   ${line}`);
  }

  /** Prints the expectation if it holds. @throws Error if it does not */
  expect(holds: boolean, what: string, seen = ""): void {
    if (!holds) throw new Error(`expected: ${what}${seen === "" ? "" : `; seen: ${seen}`}`);
    this.#print(`   ✓ ${what}`);
  }

  /** The time since the start. */
  elapsed(): string {
    return formatDuration(performance.now() - this.#beganMs);
  }

  #print(line: string): void {
    process.stdout.write(`${line}\n`);
  }
}
