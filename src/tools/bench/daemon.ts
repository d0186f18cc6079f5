/** A server process that runs in a directory of its own, until the benchmark ends. */

import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { assert, systemCode } from "../../core/base/errors.ts";
import { Child } from "../../host/supervisor/child.ts";
import { endWithThisProcess } from "../children.ts";
import { freePort } from "../free-port.ts";
import { withDescendants } from "./machine.ts";
import type { Setup } from "./store.ts";

export async function freeAddress(): Promise<string> {
  return `127.0.0.1:${await freePort()}`;
}

export class Daemon {
  readonly #spawn: () => Child;
  #child: Child;

  /** Starts the store's executable. */
  constructor(setup: Setup, name: string, args: readonly string[], variables: Readonly<Record<string, string>> = {}) {
    const cwd = join(setup.dataDir, name);
    mkdirSync(cwd, { recursive: true });
    const env = { PATH: process.env.PATH ?? "", HOME: setup.logDir, ...variables };
    const log = join(setup.logDir, `${name}.log`);
    this.#spawn = () => {
      const child = new Child([setup.executable, ...args], { cwd, env, stdout: log, stderr: log });
      if (child.pid === undefined) throw new Error(`${setup.executable} cannot be started`);
      endWithThisProcess(child);
      return child;
    };
    this.#child = this.#spawn();
    setup.cleanup.defer(() => this.#stop());
  }

  get pid(): number {
    assert(this.#child.pid !== undefined, "a daemon has been started");
    return this.#child.pid;
  }

  async restart(): Promise<void> {
    await this.#stop();
    this.#child = this.#spawn();
  }

  /** Ends the server in an orderly way. `restart` starts it again. */
  async shutDown(): Promise<void> {
    this.#child.kill("SIGTERM");
    await this.#child.exited;
  }

  /** Ends the server and the processes that it has started, as a crash of their machine would. */
  killWithDescendants(): void {
    for (const pid of this.#child.running ? withDescendants(this.pid) : []) {
      try {
        process.kill(pid, "SIGKILL");
      } catch (error) {
        if (systemCode(error) !== "ESRCH") throw error;
      }
    }
  }

  async #stop(): Promise<void> {
    this.killWithDescendants();
    await this.#child.exited;
  }
}
