/**
 * The output of a command. Results go to stdout, as text or as NDJSON; everything else goes to stderr.
 * It is not an error if the reader of stdout goes away (`| head`): `drained` then throws StdoutClosed, and run.ts ends quietly.
 */

import { Exit, messageOf, QdfsError, systemCode } from "../../core/base/errors.ts";
import { failureLine, worseOf } from "../../core/base/failure.ts";
import { parseJson } from "../../core/base/json.ts";
import { type LogFormat, logLine } from "../../core/base/log-line.ts";
import type { Reporter } from "../../core/base/reporter.ts";
import { type Column, tableLines } from "../../core/base/table.ts";
import { escapeControls } from "../../core/base/text.ts";
import { localFailure } from "../../host/local/local-failure.ts";
import { failureText } from "./failure.ts";
import { hideProgress, printAside } from "./stderr.ts";

/** Text is written when the buffer has this many characters. A write per line would take most of the time of a long listing. */
const BUFFER_CHARACTERS = 32 * 1024;

/** The reader of stdout has gone away. */
export class StdoutClosed extends Error {}

export interface OutputOptions {
  readonly json: boolean;
  readonly quiet: boolean;
  readonly verbose: boolean;
  /** json: what a server says on stderr is JSON, too, so that programs can read all of it. */
  readonly logFormat?: LogFormat;
}

export class Output implements Reporter {
  readonly options: OutputOptions;
  /** Returns a line with the addresses of the DataNodes that a warning names. */
  legendOf: (text: string) => string | undefined = () => undefined;
  #buffer = "";
  #writing: Promise<void> = Promise.resolve();
  #closed = false;
  /** Why results could not be written; undefined if they were, or if the reader went away. */
  #failure: QdfsError | undefined;
  #flushScheduled = false;
  /** The parts of the job that are not done, by their messages. */
  readonly #shortfalls = new Map<string, QdfsError>();

  constructor(options: OutputOptions) {
    this.options = options;
    process.stdout.on("error", (error) => this.#failed(error));
  }

  /** Prints one result: `result` with --json, else `human` (undefined: nothing). `-q` suppresses only the text. */
  row(result: object, human?: string): void {
    if (this.options.json) this.#print(`${JSON.stringify(result)}\n`);
    else if (human !== undefined && !this.options.quiet) this.#print(`${human}\n`);
  }

  /** Prints results for people, such as a table of rows. With --json or -q, it prints nothing. */
  text(text: string): void {
    if (this.options.json || this.options.quiet) return;
    this.#print(text.endsWith("\n") ? text : `${text}\n`);
  }

  /**
   * Prints information for the user on stderr, after the results so far, unless -q is given. `server`: the child process whose
   * line this is.
   */
  notice(text: string, server?: string): void {
    if (this.options.quiet) return;
    if (this.options.logFormat === "json") this.#aside(noticeLine(text, server));
    else this.#aside(server === undefined ? text : `${server}: ${text}`);
  }

  /** Prints a warning on stderr, even with -q; with --json as a line of JSON, which always has a `message`. */
  warning(text: string, fields: object): void {
    const warning = { ...fields, message: "message" in fields ? fields.message : text };
    printAside(this.options.json ? JSON.stringify({ warning }) : [text, this.legendOf(text)].filter(Boolean).join("\n  "));
  }

  /**
   * Records that a part of the job is not done. The command continues with what it can do safely, and `conclude` then makes it
   * fail. The message says what is missing. For one of many files, use a BatchReport, which limits what it prints.
   */
  failLater(failure: QdfsError | undefined): void {
    if (failure !== undefined) this.#shortfalls.set(failure.message, failure);
  }

  /**
   * Runs a command's work, and returns its exit code. Every command ends here, so none succeeds after `failLater`.
   * @throws QdfsError the most serious failure, after the others have been printed
   */
  async conclude(work: () => Promise<Exit>): Promise<Exit> {
    const [outcome] = await Promise.allSettled([work()]);
    await this.flush();
    if (outcome.status === "rejected" && !(outcome.reason instanceof QdfsError)) throw outcome.reason;
    const own: QdfsError | undefined = outcome.status === "rejected" ? outcome.reason : this.#failure;
    if (own !== undefined) this.#shortfalls.delete(own.message);
    const failures = [...(own === undefined ? [] : [own]), ...this.#shortfalls.values()];
    const worst = failures.reduce<QdfsError | undefined>(worseOf, undefined);
    for (const failure of failures)
      if (failure !== worst) printAside(this.options.json ? failureLine(failure) : `qdfs: ${failureText(failure)}`);
    if (worst !== undefined) throw worst;
    return outcome.status === "fulfilled" ? outcome.value : Exit.DONE;
  }

  /** Prints details on stderr, if -v is given. */
  explain(text: string): void {
    if (this.options.verbose) this.#aside(text);
  }

  #aside(text: string): void {
    this.#flush();
    this.#writing = this.#writing.then(() => printAside(text));
  }

  /** Writes raw bytes to stdout, after everything printed so far. Resolves when they are written. */
  async bytes(bytes: Uint8Array): Promise<void> {
    await this.drained();
    await this.#write(bytes);
    this.#checkOpen();
  }

  /**
   * Resolves when everything printed so far is written. Call it in loops that print without bound.
   * @throws StdoutClosed when the reader of stdout has gone away
   */
  async drained(): Promise<void> {
    await this.flush();
    this.#checkOpen();
  }

  #failed(error: Error): void {
    this.#closed = true;
    if (systemCode(error) !== "EPIPE") this.#failure ??= localFailure("standard output", messageOf(error));
  }

  #checkOpen(): void {
    if (this.#failure !== undefined) throw this.#failure;
    if (this.#closed) throw new StdoutClosed();
  }

  /** Like `drained`, but never throws: for commands whose work matters more than their output. */
  async flush(): Promise<void> {
    this.#flush();
    await this.#writing;
  }

  #print(text: string): void {
    this.#buffer += text;
    if (this.#buffer.length >= BUFFER_CHARACTERS) {
      this.#flush();
    } else if (!this.#flushScheduled) {
      this.#flushScheduled = true;
      setImmediate(() => {
        this.#flushScheduled = false;
        this.#flush();
      });
    }
  }

  #flush(): void {
    if (this.#buffer === "") return;
    const text = escapeControls(this.#buffer); // names, authors and messages come from others
    this.#buffer = "";
    this.#writing = this.#writing.then(() => this.#write(text));
  }

  #write(piece: string | Uint8Array): Promise<void> {
    if (this.#closed) return Promise.resolve();
    if (process.stdout.isTTY) hideProgress();
    return new Promise((resolve) => {
      process.stdout.write(piece, (error) => {
        if (error) this.#failed(error);
        resolve();
      });
    });
  }
}

/** Formats a notice as a JSON log line. A line that a child already wrote in JSON only gets the child's name added. */
function noticeLine(text: string, server: string | undefined): string {
  const line = server === undefined ? undefined : parseJson(text);
  if (typeof line === "object" && line !== null) return JSON.stringify({ ...line, server });
  return logLine("json", Date.now(), "info", text, { server });
}

/** Formats rows as a table with titles. */
export function table<Row>(rows: readonly Row[], columns: readonly Column<Row>[]): string {
  return tableLines(rows, columns).join("\n");
}
