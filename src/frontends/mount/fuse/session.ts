/** The requests in progress. Each gets one reply: its result, its failure, or EINTR if a signal ends its wait. */
import { constants } from "node:os";
import { sleep } from "../../../core/base/concurrency/sleep.ts";
import { AssertionFailed, messageOf } from "../../../core/base/errors.ts";
import { LineLimit } from "../../../core/base/line-limit.ts";
import { freeBytes } from "../../../core/base/memory/free-bytes.ts";
import type { Runtime } from "../../../core/ports.ts";
import { MountError } from "../errors.ts";
import type { FileSystem, Kernel } from "../types.ts";
import { Operations, type Processes, type Reply } from "./operations.ts";
import { encodeHeader } from "./replies.ts";
import { Op, openFlagsOf, Request } from "./requests.ts";

/** Programs do not expect EINTR from file I/O, so an interrupted call gets this long to finish before signals are checked. */
export const INTERRUPT_AFTER_MS = 500;
const [LINES_MAX, LINES_PERIOD_MS] = [20, 10_000];

/** Read-only operations. They can be interrupted, because it is harmless if they continue after the caller has left. */
const READS: ReadonlySet<number> = new Set([
  Op.LOOKUP,
  Op.GETATTR,
  Op.READLINK,
  Op.READ,
  Op.READDIR,
  Op.READDIRPLUS,
  Op.STATFS,
  Op.GETXATTR,
  Op.LISTXATTR,
]);
const UNANSWERED: ReadonlySet<number> = new Set([Op.FORGET, Op.BATCH_FORGET]);

export interface SessionParts {
  readonly files: FileSystem;
  readonly kernel: Kernel;
  readonly processes: Processes;
  readonly runtime: Runtime;
  /** Writes one message to the FUSE device. Returns false if the kernel is no longer waiting for it. */
  readonly send: (parts: readonly Uint8Array[]) => boolean;
}

export class Session {
  /** Resolves when the kernel's first request is answered. Programs can use the mount from then on. */
  readonly ready: Promise<void>;
  readonly #parts: SessionParts;
  readonly #operations: Operations;
  /** The requests that have no reply yet, keyed by FUSE request ID. */
  readonly #waiting = new Map<bigint, Request>();
  readonly #lines = new LineLimit(LINES_MAX, LINES_PERIOD_MS);
  readonly #ready = Promise.withResolvers<void>();

  constructor(parts: SessionParts) {
    this.#parts = parts;
    this.#operations = new Operations(parts.files, parts.kernel, parts.processes);
    this.ready = this.#ready.promise;
  }

  /** Serves one request. `bytes` must stay as they are until this resolves. Rejects only for a broken invariant. */
  async take(bytes: Buffer): Promise<void> {
    const request = new Request(bytes);
    if (request.op === Op.INTERRUPT) return void this.#interrupt(request.bigU64(0));
    if (!UNANSWERED.has(request.op)) this.#waiting.set(request.unique, request);
    // A wait for a lock can last for days, so it must not count as a request in progress. Small requests own their bytes.
    if (request.op === Op.SETLKW) void this.#serve(request);
    else await this.#serve(request);
  }

  async #serve(request: Request): Promise<void> {
    let reply: Reply | undefined;
    try {
      reply = await this.#operations.serve(request);
    } catch (error) {
      this.#report(request, error);
      this.#answer(request, constants.errno[error instanceof MountError ? error.errno : "EIO"], []);
    }
    if (reply === undefined) return;
    const isTaken = this.#answer(request, reply.errno === undefined ? 0 : constants.errno[reply.errno], reply.body);
    if (request.op === Op.READ) for (const piece of reply.body) freeBytes(piece);
    if (request.op === Op.INIT) this.#ready.resolve();
    try {
      if (!isTaken) await reply.undo?.();
    } catch (error) {
      this.#report(request, error);
    }
  }

  /** Sends a reply. Returns false if the kernel did not accept it, or the request was already answered. */
  #answer(request: Request, errno: number, body: readonly Uint8Array[]): boolean {
    if (!this.#waiting.delete(request.unique)) return false;
    try {
      return this.#parts.send([encodeHeader(request.unique, errno, body), ...body]);
    } catch (error) {
      this.#report(request, error); // the kernel has ended the call with EIO
      return false;
    }
  }

  /** Handles INTERRUPT. The kernel reports only the first signal, which may be harmless, so this polls for a fatal one. */
  async #interrupt(unique: bigint): Promise<void> {
    this.#operations.interrupt(unique);
    const request = this.#waiting.get(unique);
    if (request === undefined || !isRead(request)) return;
    do await sleep(this.#parts.runtime.timers, INTERRUPT_AFTER_MS);
    while (this.#waiting.has(unique) && !(await this.#parts.processes.isInterrupted(request.caller.pid)));
    this.#answer(request, constants.errno.EINTR, []);
  }

  #report(request: Request, error: unknown): void {
    if (error instanceof AssertionFailed) throw error;
    if (error instanceof MountError && error.message === "") return;
    const { clock, log } = this.#parts.runtime;
    const omitted = this.#lines.next(clock.monotonicMs());
    if (omitted === undefined) return;
    const fields = { call: request.opName, pid: request.caller.pid, ...omitted };
    if (error instanceof MountError) log.warn("a call has failed", { errno: error.errno, why: error.message, ...fields });
    else log.warn("a bug has failed a call", { why: (error instanceof Error && error.stack) || messageOf(error), ...fields });
  }
}

function isRead(request: Request): boolean {
  return READS.has(request.op) || (request.op === Op.OPEN && !openFlagsOf(request).truncates);
}
