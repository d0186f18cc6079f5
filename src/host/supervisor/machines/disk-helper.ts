/**
 * Runs the supervisor's calls on listed directories in a child process. A call on a hung disk never returns, and its process may
 * not even be killable. In a thread of the supervisor, it would keep the ports of S3 open after a stop. One helper serves all
 * directories in turn. If a call is slow, the helper is left to finish it, and a new one takes the next call.
 */
import { createInterface } from "node:readline";
import { QdfsError } from "../../../core/base/errors.ts";
import { Child } from "../child.ts";
import { engineEnv, inheritedEnv, programArguments } from "../own-program.ts";
import { settlesWithin } from "../time-limit.ts";
import { type Directory, type DirectoryCall, visitDirectory } from "./directories.ts";

/** A call takes about a millisecond. This is long enough that a busy machine does not start one helper after another. */
const HAND_OVER_MS = 1_000;

/** The main function of the helper. It prints a line when it is ready, and then answers each line of its input with a line. */
export async function serveDiskCalls(): Promise<void> {
  process.stdout.on("error", () => process.exit()).write("\n");
  for await (const line of createInterface({ input: process.stdin }))
    process.stdout.write(`${encode(visitDirectory(JSON.parse(line)))}\n`);
}

function encode(directory: Directory): string {
  const plain = (error: QdfsError | undefined) => error && { code: error.code, message: error.message, details: error.details };
  return JSON.stringify({ ...directory, failure: plain(directory.failure), writeFailure: plain(directory.writeFailure) });
}

function decode(line: string): Directory {
  const directory: Directory = JSON.parse(line);
  const revived = (error: QdfsError | undefined) => error && new QdfsError(error.code, error.message, error.details);
  return { ...directory, failure: revived(directory.failure), writeFailure: revived(directory.writeFailure) };
}

class HelperProcess {
  readonly child: Child;
  #line = Promise.withResolvers<string>();
  readonly ready: Promise<unknown> = this.#line.promise;

  constructor() {
    let said = "";
    this.child = new Child([process.execPath, ...programArguments(), "--disk-helper"], {
      endsWithInput: true,
      env: { ...inheritedEnv(), ...engineEnv() },
      stdout: (line) => this.#line.resolve(line),
      stderr: (line) => {
        said ||= `, ${line}`;
      },
    });
    void this.child.exited.then((how) =>
      this.#line.reject(new QdfsError("LOCAL_FILE", `the process that reads the disks has ended (${how}${said})`)),
    );
  }

  async ask(call: DirectoryCall): Promise<Directory> {
    this.#line = Promise.withResolvers();
    this.child.tell(JSON.stringify(call));
    return decode(await this.#line.promise);
  }
}

export class DiskHelper {
  #process: HelperProcess | undefined;
  #queue: Promise<void> = Promise.resolve();

  /** `onBegin` is called when the call has left the queue. @throws QdfsError LOCAL_FILE: the helper has ended */
  visit(call: DirectoryCall, onBegin: () => void): Promise<Directory> {
    const { promise, resolve, reject } = Promise.withResolvers<Directory>();
    const run = async (): Promise<void> => {
      const helper = this.#process?.child.running ? this.#process : new HelperProcess();
      this.#process = helper;
      await helper.ready;
      onBegin();
      if (await settlesWithin(HAND_OVER_MS, helper.ask(call).then(resolve, reject))) return;
      helper.child.closeInput();
      this.#process = undefined;
    };
    this.#queue = this.#queue.then(run).catch(reject);
    return promise;
  }
}
