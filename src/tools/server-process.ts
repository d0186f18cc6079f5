/** A server of the executable as a real process: started, signalled and restarted. It is always ended by its process id. */

import { appendFileSync, readFileSync, writeFileSync } from "node:fs";
import { Child } from "../host/supervisor/child.ts";
import type { ReadyLine } from "../host/supervisor/child-protocol.ts";
import { endWithThisProcess } from "./children.ts";
import { freePort } from "./free-port.ts";

const START_MS = 180_000;

/** One server. It can be restarted with the same data and port. */
export class ServerProcess {
  readonly role: string;
  /** The executable of the next start. */
  binary: string;
  readonly #args: (port: string) => readonly string[];
  readonly #log: string;
  readonly #env: Readonly<Record<string, string>>;
  #child: Child | undefined;
  #ready: ReadyLine | undefined;

  /** `args` receives the port, which is the same for every start. Output goes to `<log>.out` and `.err`. */
  constructor(
    binary: string,
    role: string,
    args: (port: string) => readonly string[],
    log: string,
    env: Readonly<Record<string, string>>,
  ) {
    this.binary = binary;
    this.role = role;
    this.#args = args;
    this.#log = log;
    this.#env = env;
  }

  /** Resolves when the server is ready. Rejects with its stderr on a timeout. `more` has flags for this start only. */
  async start(...more: readonly string[]): Promise<ReadyLine> {
    // If the system chose the port, an outgoing connection could take it while the server is down.
    const port = this.#ready?.grpc.split(":").at(-1) ?? String(await freePort());
    const [outFile, stderr] = [`${this.#log}.out`, `${this.#log}.err`];
    writeFileSync(outFile, ""); // without the ready line of the last start
    // A SuperNode prints its secrets into a pipe, but not into a file.
    const stdout = this.role === "supernode" ? (line: string): void => appendFileSync(outFile, `${line}\n`) : outFile;
    const child = new Child([this.binary, this.role, ...this.#args(port), ...more, "--json"], { env: this.#env, stdout, stderr });
    this.#child = child;
    endWithThisProcess(child);
    const ready = await child.until(() => this.#readyLine(), START_MS);
    if (ready !== undefined) {
      this.#ready = ready;
      return ready;
    }
    await this.stop();
    throw new Error(`${this.role} did not start (${await child.exited}): ${this.stderr().slice(-600)}`);
  }

  /** The ready line of the last start. */
  get ready(): ReadyLine {
    if (this.#ready === undefined) throw new Error(`${this.role} was never started`);
    return this.#ready;
  }

  get pid(): number | undefined {
    return this.#child?.pid;
  }

  get running(): boolean {
    return this.#child?.running ?? false;
  }

  signal(signal: NodeJS.Signals): void {
    this.#child?.kill(signal);
  }

  /**
   * Ends the process. Resolves with its exit code, or null if the signal ended it. A suspended process only reacts to SIGKILL.
   */
  async stop(signal: NodeJS.Signals = "SIGKILL"): Promise<number | null> {
    await this.#child?.stop(signal);
    return this.#child?.exitCode ?? null;
  }

  /** Everything that it has written to stderr, over all starts. */
  stderr(): string {
    return readFileSync(`${this.#log}.err`, "utf8");
  }

  #readyLine(): ReadyLine | undefined {
    for (const line of readFileSync(`${this.#log}.out`, "utf8").split("\n")) {
      if (line.includes('"ready"') && line.endsWith("}")) return JSON.parse(line);
    }
    return undefined;
  }
}
