/**
 * An `ip` process (iproute2) that keeps running in one network namespace. It takes one command per line, and ends with this
 * process.
 */

import { spawn } from "node:child_process";
import { createInterface } from "node:readline";
import { assert } from "../../base/errors.ts";
import { withAdminPath } from "./own-namespaces.ts";

/** `ip` answers this command with one line that matches ANSWER. */
const ASK = "link show lo";
const ANSWER = /^\d+: lo:/;

export class IpCommands {
  /** The process that keeps the namespace alive. */
  readonly pid: number;
  readonly #stdin: NodeJS.WritableStream;
  readonly #waiting: (() => void)[] = [];

  /** `enter`: the command that starts `ip` in its namespace. `failed` receives the error messages of `ip`. */
  constructor(enter: readonly string[], failed: (line: string) => void) {
    const [program = "", ...args] = [...enter, "ip", "-force", "-batch", "-"];
    const child = spawn(program, args, { stdio: ["pipe", "pipe", "pipe"], env: withAdminPath(process.env), detached: true });
    assert(child.pid !== undefined, "`ip` was there a moment ago");
    this.pid = child.pid;
    this.#stdin = child.stdin;
    child.stdin.on("error", (error) => failed(error.message));
    createInterface({ input: child.stderr }).on("line", failed);
    createInterface({ input: child.stdout }).on("line", (line) => {
      if (ANSWER.test(line)) this.#waiting.shift()?.();
    });
  }

  run(...lines: readonly string[]): void {
    for (const line of lines) this.#stdin.write(`${line}\n`);
  }

  /** Resolves when all commands so far have been executed. */
  done(): Promise<void> {
    return new Promise((resolve) => {
      this.#waiting.push(resolve);
      this.run(ASK);
    });
  }

  close(): void {
    this.#stdin.end();
  }
}
