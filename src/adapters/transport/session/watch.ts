/**
 * The only timer of a session. It ends calls that have timed out, and distinguishes a busy peer from a dead one. If an answer is
 * overdue and nothing is received, it sends a ping (an empty batch), which a live server echoes. Without any reply, the session
 * is silent after SILENT_MS and given up after SESSION_STALL_MS. An idle session has no timer.
 */
import type { QdfsError } from "../../../core/base/errors.ts";

import type { Cancel, Runtime } from "../../../core/ports.ts";
import type { PendingCall, PendingCalls } from "./pending-calls.ts";

/** A session sends a ping if a request is unanswered and nothing has arrived for this long. */
export const SESSION_PING_MS = 100;
/** If pings are not answered for this long, the session is closed and opened again (a stalled runtime, a frozen peer). */
export const SESSION_STALL_MS = 4_000;

export interface WatchedSession {
  timedOut(call: PendingCall): QdfsError;
  ping(): void;
  stalled(): void;
}

export class SessionWatch {
  readonly #runtime: Runtime;
  readonly #pending: PendingCalls;
  readonly #watched: WatchedSession;
  #heardAtMs = 0;
  /** The earliest time since `heard` at which an answer was due, even if its call was given up since. */
  #owedSinceMs = Number.POSITIVE_INFINITY;
  /** When the timer fires. Infinity if it is not set. */
  #wakeAtMs = Number.POSITIVE_INFINITY;
  #cancel: Cancel = () => {};

  constructor(runtime: Runtime, pending: PendingCalls, watched: WatchedSession) {
    this.#runtime = runtime;
    this.#pending = pending;
    this.#watched = watched;
  }

  /** Called for each new call. */
  expect({ calledAtMs, deadlineMs, longPollMs }: PendingCall): void {
    // A long poll that is alone postpones the timer, which then never fires on an idle session.
    const isIdle = longPollMs > 0 && this.#pending.size === 1 && this.#owedSinceMs === Number.POSITIVE_INFINITY;
    const delayMs = Math.min(SESSION_PING_MS + (isIdle ? longPollMs : 0), deadlineMs - calledAtMs);
    if (isIdle || calledAtMs + delayMs < this.#wakeAtMs) this.#wakeIn(delayMs);
  }

  /** Called when something is received. Returns the time. */
  heard(): number {
    this.#heardAtMs = this.#nowMs();
    this.#owedSinceMs = Number.POSITIVE_INFINITY;
    return this.#heardAtMs;
  }

  /** How long the peer has owed an answer without sending anything. Negative or -Infinity if no answer is due yet. */
  waitedMs(): number {
    const owedSinceMs = Math.min(this.#owedSinceMs, this.#pending.oldestDueMs());
    return this.#nowMs() - Math.max(owedSinceMs, this.#heardAtMs);
  }

  /** True if `waitedMs` is more than this. Checks the time of the last message first, which is often enough to say no. */
  waitsLonger(spanMs: number): boolean {
    return this.#nowMs() - this.#heardAtMs > spanMs && this.waitedMs() > spanMs;
  }

  #nowMs(): number {
    return this.#runtime.clock.monotonicMs();
  }

  #wakeIn(delayMs: number): void {
    this.#cancel();
    this.#wakeAtMs = this.#nowMs() + delayMs;
    this.#cancel = this.#runtime.timers.after(delayMs, () => this.#wake());
  }

  #wake(): void {
    const nowMs = this.#nowMs();
    const lateMs = nowMs - this.#wakeAtMs;
    this.#wakeAtMs = Number.POSITIVE_INFINITY;
    if (lateMs > SESSION_PING_MS) {
      // This process itself was held up (suspended or busy). Read what has arrived meanwhile before judging the peer.
      this.heard();
      this.#wakeIn(1);
      return;
    }
    this.#owedSinceMs = Math.min(this.#owedSinceMs, this.#pending.oldestDueMs());
    const nextDeadlineMs = this.#pending.expire(nowMs, this.#heardAtMs, this.#watched.timedOut);
    const waitedMs = this.waitedMs();
    if (waitedMs >= SESSION_STALL_MS) this.#watched.stalled();
    else if (waitedMs >= SESSION_PING_MS) this.#watched.ping();
    // Wake exactly when a ping is due, not up to SESSION_PING_MS later, because SILENT_MS is close.
    let untilPingMs = waitedMs < SESSION_PING_MS ? Math.min(SESSION_PING_MS, SESSION_PING_MS - waitedMs) : SESSION_PING_MS;
    // There is nothing to check while the server may still hold every call as a long poll.
    if (waitedMs < 0) untilPingMs += Math.max(0, this.#pending.oldestDueMs("all") - nowMs);
    if (this.#pending.size > 0) this.#wakeIn(Math.max(1, Math.min(untilPingMs, nextDeadlineMs - nowMs)));
  }
}
