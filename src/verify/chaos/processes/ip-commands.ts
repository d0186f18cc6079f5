/**
 * An `ip` process (iproute2) that keeps running in one network namespace. It takes one command per line, and ends with this
 * process.
 */

import { assert } from "../../../core/base/errors.ts";
import { Child } from "../../../host/supervisor/child.ts";
import { withAdminPath } from "./own-namespaces.ts";

/** `ip` answers this command with one line that matches ANSWER. */
const ASK = "link show lo";
const ANSWER = /^\d+: lo:/;

export class IpCommands {
  /** The process that keeps the namespace alive. */
  readonly pid: number;
  readonly #child: Child;
  readonly #failed: (line: string) => void;
  readonly #waiting: (() => void)[] = [];

  /** `enter`: the command that starts `ip` in its namespace. `failed` receives the error messages of `ip`. */
  constructor(enter: readonly string[], failed: (line: string) => void) {
    this.#child = new Child([...enter, "ip", "-force", "-batch", "-"], {
      endsWithInput: true,
      env: withAdminPath(process.env),
      stdout: (line) => {
        if (ANSWER.test(line)) this.#waiting.shift()?.();
      },
      stderr: failed,
    });
    assert(this.#child.pid !== undefined, "`ip` was there a moment ago");
    this.pid = this.#child.pid;
    this.#failed = failed;
  }

  run(...lines: readonly string[]): void {
    if (!this.#child.running) this.#failed("`ip` has ended");
    for (const line of lines) this.#child.tell(line);
  }

  /** Resolves when all commands so far have been executed. */
  done(): Promise<void> {
    return new Promise((resolve) => {
      this.#waiting.push(resolve);
      this.run(ASK);
    });
  }

  close(): void {
    this.#child.closeInput();
  }
}
