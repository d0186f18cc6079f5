/** A server process that runs in a directory of its own, until the benchmark ends. */
import { closeSync, mkdirSync, openSync } from "node:fs";
import { join } from "node:path";
import { endWithThisProcess } from "../children.ts";
import { freePort } from "../free-port.ts";
import type { Setup, StorageNode } from "./store.ts";

export async function freeAddress(): Promise<string> {
  return `127.0.0.1:${await freePort()}`;
}

export class Daemon implements StorageNode {
  readonly #spawn: () => Bun.Subprocess;
  #child: Bun.Subprocess;

  /** Starts the store's executable. */
  constructor(setup: Setup, name: string, args: readonly string[], variables: Readonly<Record<string, string>> = {}) {
    const cwd = join(setup.dataDir, name);
    mkdirSync(cwd, { recursive: true });
    const env = { PATH: process.env.PATH ?? "", HOME: setup.logDir, ...variables };
    this.#spawn = () => {
      const log = openSync(join(setup.logDir, `${name}.log`), "a");
      const child = Bun.spawn([setup.executable, ...args], { cwd, env, stdin: "ignore", stdout: log, stderr: log });
      closeSync(log);
      endWithThisProcess(child);
      return child;
    };
    this.#child = this.#spawn();
    setup.cleanup.defer(() => this.#stop());
  }

  get pid(): number {
    return this.#child.pid;
  }

  signal(signal: NodeJS.Signals): void {
    this.#child.kill(signal);
  }

  async restart(): Promise<void> {
    await this.#stop();
    this.#child = this.#spawn();
  }

  async #stop(): Promise<void> {
    this.#child.kill("SIGKILL");
    await this.#child.exited;
  }
}
