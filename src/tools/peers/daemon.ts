/** A server process of another system. Its data and its log are in the lab's directory. */
import { closeSync, openSync } from "node:fs";
import { join } from "node:path";
import { endWithThisProcess } from "../children.ts";
import type { Lab } from "../limits/lab.ts";
import type { StorageNode } from "./system.ts";

export class Daemon implements StorageNode {
  readonly #command: readonly string[];
  readonly #dir: string;
  readonly #env: Readonly<Record<string, string>>;
  #child: Bun.Subprocess;

  /** Starts the process. */
  constructor(lab: Lab, name: string, command: readonly string[], env: Readonly<Record<string, string>> = {}) {
    this.#command = command;
    this.#dir = lab.directory(name);
    this.#env = { PATH: process.env.PATH ?? "", HOME: this.#dir, ...env };
    this.#child = this.#start();
    lab.endLater(() => this.#end());
  }

  get pid(): number {
    return this.#child.pid;
  }

  signal(signal: NodeJS.Signals): void {
    this.#child.kill(signal);
  }

  async restart(): Promise<void> {
    await this.#end();
    this.#child = this.#start();
  }

  async #end(): Promise<void> {
    this.#child.kill("SIGKILL");
    await this.#child.exited;
  }

  #start(): Bun.Subprocess {
    const log = openSync(join(this.#dir, "log"), "a");
    const child = Bun.spawn([...this.#command], { cwd: this.#dir, stdin: "ignore", stdout: log, stderr: log, env: this.#env });
    closeSync(log);
    endWithThisProcess(child);
    return child;
  }
}
