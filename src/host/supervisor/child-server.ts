/**
 * Runs a server as a child process, for commands that run several. The child's standard input is a pipe from its parent. When the
 * pipe closes, the child ends, so it never outlives its parent (cli/serve/serving.ts).
 */

import { QdfsError } from "../../core/base/errors.ts";
import { parseFailureLine } from "../../core/base/failure.ts";
import { parseJson } from "../../core/base/json.ts";
import { DRAIN_MS } from "../../core/limits.ts";
import { BlockedThreads } from "./blocked-threads.ts";
import { Child } from "./child.ts";
import { PARENT_ENV, type ParentKind, type ReadyLine } from "./child-protocol.ts";
import { engineEnv, inheritedEnv, programArguments, threadPoolEnv } from "./own-program.ts";
import { settlesWithin } from "./time-limit.ts";

/** A server that takes longer than this to stop is killed, since it may hang on a dead disk. */
const STOP_MS = DRAIN_MS + 2_000;
const KILL_MS = 500;

export interface ChildOptions {
  readonly role: "supernode" | "datanode";
  /** The prefix of the child's lines on stderr, until the child has an id. */
  readonly name: string;
  readonly port: number;
  readonly args: readonly string[];
  /** The addresses or token with which the child joins. They are not put on the command line, which all users can read. */
  readonly supernode?: string | undefined;
  /** A wrapper command, such as one that enters a network namespace, to put before the server's command line. */
  readonly command?: readonly string[];
  /** Tells the child what kind of parent it has. */
  readonly parent: ParentKind;
  /** More environment variables. */
  readonly env?: Readonly<Record<string, string>>;
  /** Called with every line that the child writes on stderr, and the child's name. */
  readonly say: (line: string, server: string) => void;
  /** Called when the server exits unexpectedly. `failure` is the error that it reported, if any. */
  readonly onDeath: (child: ChildServer, how: string, failure?: QdfsError) => void;
}

export class ChildServer {
  readonly #options: ChildOptions;
  readonly #threads = new BlockedThreads();
  #process: Child | undefined;
  #ended: Promise<void> = Promise.resolve();
  #ready: ReadyLine | undefined;
  #serving: ReadyLine | undefined;
  #stopping = false;

  constructor(options: ChildOptions) {
    this.#options = options;
  }

  get name(): string {
    return this.#ready?.id ?? this.#options.name;
  }

  /** The ready line of the current process; undefined while it does not serve. */
  get serving(): ReadyLine | undefined {
    return this.#serving;
  }

  /** The process id; undefined while it does not run. */
  get pid(): number | undefined {
    return this.#process?.pid;
  }

  /** Whether the process has been stuck in one system call for many seconds. */
  get isBlocked(): boolean {
    return this.#threads.isBlocked(this.pid, performance.now());
  }

  /**
   * Starts the server and waits for its ready line.
   * @throws QdfsError why the server ended
   */
  async start(): Promise<ReadyLine> {
    this.#stopping = false;
    const { role, port, args } = this.#options;
    const self = [process.execPath, ...programArguments(), role, "--port", String(port), ...args, "--json"];
    const { command = [], parent, supernode, say, onDeath } = this.#options;
    const readyLine = Promise.withResolvers<ReadyLine>();
    let failure: QdfsError | undefined;
    const child = new Child([...command, ...self], {
      endsWithInput: true,
      env: {
        ...inheritedEnv(),
        ...engineEnv(),
        ...threadPoolEnv(),
        ...this.#options.env,
        [PARENT_ENV]: parent,
        ...(supernode && { QDFS_SUPERNODE: supernode, QDFS_SUPERNODE_FILE: "" }),
      },
      stdout: (line) => {
        const parsed = parseJson(line);
        if (isReady(parsed)) readyLine.resolve(parsed);
        else if (line.startsWith('{"time":')) process.stdout.write(`${line}\n`); // its web console, with `--access-log -`
      },
      stderr: (line) => {
        const reported = parseFailureLine(line);
        if (reported === undefined) say(line, this.name);
        else failure = reported;
      },
    });
    this.#process = child;
    this.#ended = child.exited.then((how) => {
      const served = this.#serving !== undefined && this.#serving.pid === child.pid;
      if (served) this.#serving = undefined;
      if (this.#process === child) this.#process = undefined;
      if (served && !this.#stopping) onDeath(this, failure === undefined ? how : `${how}, ${failure.message}`, failure);
    });
    const ready = await Promise.race([readyLine.promise, this.#ended]);
    if (ready === undefined) {
      throw failure ?? new QdfsError("NODE_UNREACHABLE", `${this.name} ended before it was ready`, { name: this.name });
    }
    this.#ready = ready;
    this.#serving = ready;
    return ready;
  }

  /** Sends SIGTERM and waits until the process has ended. A process that hangs is killed, or at worst left behind. */
  async stop(): Promise<void> {
    this.#stopping = true;
    this.#process?.kill("SIGTERM");
    if (!(await settlesWithin(STOP_MS, this.#ended))) await settlesWithin(KILL_MS, this.kill());
  }

  /** Sends SIGKILL and waits until the process has ended. */
  async kill(): Promise<void> {
    this.#stopping = true;
    this.#process?.kill("SIGKILL");
    await this.#ended;
  }

  /** Writes a line to the child's standard input, if it is running. */
  tell(line: string): void {
    this.#process?.tell(line);
  }
}

function isReady(value: unknown): value is ReadyLine {
  return typeof value === "object" && value !== null && "event" in value && value.event === "ready";
}
