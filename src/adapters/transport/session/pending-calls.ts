/**
 * The unanswered calls of a session, in the order in which they were made. Ids are not reused during a session (they wrap after
 * 2^32 calls), so a late answer finds no call.
 */
import type { QdfsError } from "../../../core/base/errors.ts";
import type { AnswerBody, Request } from "../../../core/wire/generated/messages.ts";

export interface PendingCall {
  readonly request: Request;
  readonly sizeBytes: number;
  readonly calledAtMs: number;
  readonly deadlineMs: number;
  /** How much later than its deadline the call may end, as long as the server shows signs of life. */
  readonly graceMs: number;
  /** How long the server may hold a long poll before its answer counts as overdue. 0 for other calls. */
  readonly longPollMs: number;
  readonly resolve: (body: AnswerBody) => void;
  readonly reject: (error: QdfsError) => void;
  sent: boolean;
  /** True once the call has been answered or has failed. */
  done: boolean;
}

const ID_MAX = 2 ** 32 - 1;

export class PendingCalls {
  readonly #calls = new Map<number, PendingCall>();
  #lastId = 0;

  get size(): number {
    return this.#calls.size;
  }

  nextId(): number {
    this.#lastId = this.#lastId === ID_MAX ? 1 : this.#lastId + 1;
    return this.#lastId;
  }

  add(call: PendingCall): void {
    this.#calls.set(call.request.id, call);
  }

  /** Removes and returns the call that an answer belongs to. Undefined if it was given up, or never made. */
  take(id: number): PendingCall | undefined {
    const call = this.#calls.get(id);
    if (call === undefined) return undefined;
    this.#calls.delete(id);
    call.done = true;
    return call;
  }

  /** When the oldest call should have been answered. Infinity if no call is waiting. */
  oldestDueMs(which: "all" | "sent" = "sent"): number {
    let oldest = Number.POSITIVE_INFINITY;
    for (const call of this.#calls.values()) {
      if (!call.sent && which === "sent") break;
      oldest = Math.min(oldest, call.calledAtMs + call.longPollMs);
      if (call.longPollMs === 0) break;
    }
    return oldest;
  }

  /** Ends the calls that have timed out. The server was last heard at `heardAtMs`. Returns the next deadline. */
  expire(nowMs: number, heardAtMs: number, error: (call: PendingCall) => QdfsError): number {
    let next = Number.POSITIVE_INFINITY;
    for (const call of this.#calls.values()) {
      const deadlineMs = call.deadlineMs + Math.min(call.graceMs, Math.max(0, heardAtMs - call.calledAtMs));
      if (deadlineMs > nowMs) next = Math.min(next, deadlineMs);
      else this.take(call.request.id)?.reject(error(call));
    }
    return next;
  }

  /** Ends all calls, or only those that were sent. */
  rejectAll(error: QdfsError, which: "all" | "sent"): void {
    for (const call of this.#calls.values()) {
      if (call.sent || which === "all") this.take(call.request.id)?.reject(error);
    }
  }
}
