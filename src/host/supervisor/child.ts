/** Starts a process that runs beside this one, and waits for it to be ready or to end. */
import { type ChildProcess, spawn } from "node:child_process";
import { closeSync, openSync } from "node:fs";
import { createInterface } from "node:readline";

const POLL_MS = 25;

/** A function that gets each line, or the path of a file to append to. */
type Sink = ((line: string) => void) | string;

interface ProcessOptions {
  readonly env: NodeJS.ProcessEnv;
  readonly cwd?: string;
  readonly stdout: Sink;
  readonly stderr: Sink;
  /**
   * The program ends when its standard input closes, so it never outlives this process. It gets a pipe, and a session of its own:
   * Ctrl-C reaches only this process, which then stops its children in order.
   */
  readonly endsWithInput?: boolean;
  /** An open file, which becomes descriptor 3 of the child. */
  readonly descriptor?: number | undefined;
}

export class Child {
  /** Resolves with the cause (`exit code 1`, a signal or a spawn error) once the child has exited and its output is forwarded. */
  readonly exited: Promise<string>;
  readonly #process: ChildProcess;

  constructor([program = "", ...args]: readonly string[], options: ProcessOptions) {
    const { env, cwd, stdout, stderr, endsWithInput = false, descriptor } = options;
    const outputs = [stdout, stderr].map((sink) => (typeof sink === "string" ? openSync(sink, "a") : "pipe"));
    const more = descriptor === undefined ? [] : [descriptor];
    try {
      const input = endsWithInput ? "pipe" : "ignore";
      this.#process = spawn(program, args, { env, cwd, detached: endsWithInput, stdio: [input, ...outputs, ...more] });
    } finally {
      for (const output of outputs) if (output !== "pipe") closeSync(output);
    }
    const child = this.#process;
    child.stdin?.on("error", () => {}); // the child has exited, which `exited` reports
    if (child.stdout && typeof stdout === "function") createInterface({ input: child.stdout }).on("line", stdout);
    if (child.stderr && typeof stderr === "function") createInterface({ input: child.stderr }).on("line", stderr);
    this.exited = new Promise((resolve) => {
      child.on("error", (error) => child.pid === undefined && resolve(error.message));
      child.on("close", (code, signal) => resolve(signal ?? `exit code ${code}`));
    });
  }

  /** The child's process id, or undefined if it could not be started. */
  get pid(): number | undefined {
    return this.#process.pid;
  }

  get running(): boolean {
    return this.pid !== undefined && this.#process.exitCode === null && this.#process.signalCode === null;
  }

  /** The child's exit code. Null while it runs, and if a signal ended it. */
  get exitCode(): number | null {
    return this.#process.exitCode;
  }

  /** Writes a line to the child's standard input. */
  tell(line: string): void {
    this.#process.stdin?.write(`${line}\n`);
  }

  closeInput(): void {
    this.#process.stdin?.end();
  }

  /** Sends the signal to the child, if it is running. */
  kill(signal: NodeJS.Signals): void {
    if (this.running) this.#process.kill(signal);
  }

  /** Sends the signal, and waits until the child has exited. A suspended process only reacts to SIGKILL. */
  async stop(signal: NodeJS.Signals): Promise<void> {
    this.kill(signal);
    await this.exited;
  }

  /** Polls until `find` returns a value. Returns undefined if the child exits first, or on timeout. */
  async until<Found>(find: () => Found | undefined, limitMs = Number.POSITIVE_INFINITY): Promise<Found | undefined> {
    for (let waitedMs = 0; waitedMs < limitMs && this.running; waitedMs += POLL_MS) {
      const found = find();
      if (found !== undefined) return found;
      await Bun.sleep(POLL_MS);
    }
    return undefined;
  }
}
