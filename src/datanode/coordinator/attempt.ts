/**
 * One operation at its coordinator. It tracks the time limit, and which error is true when the operation ends. A definite failure
 * is returned only if no replica can have taken an accept of the operation. Otherwise the error is OUTCOME_UNKNOWN.
 */

import { exponentialMs } from "../../core/base/concurrency/backoff.ts";
import { sleep } from "../../core/base/concurrency/sleep.ts";
import { codeOf, messageOf, QdfsError } from "../../core/base/errors.ts";
import type { Path } from "../../core/base/ids.ts";
import { QUORUM_TIMEOUT_MS } from "../../core/limits.ts";
import type { Runtime } from "../../core/ports.ts";

/** Backoff after a conflict: random between 0 and base × 2^tries, up to the maximum. */
const CONFLICT_BACKOFF_BASE_MS = 2;
const CONFLICT_BACKOFF_MAX_MS = 200;
const WINNER_POLL_MS = 100;

export class Attempt {
  readonly path: Path;
  /** The `traceparent` of the requests to the replicas. It is undefined or empty if the operation is not traced. */
  readonly trace: string | undefined;
  readonly #runtime: Runtime;
  readonly #deadlineMs: number;
  /** The monotonic time since which too few replicas have answered. Undefined while enough of them answer. */
  #unavailableSinceMs: number | undefined;
  #tries = 0;
  #mayHaveChanged = false;
  /** The value of `mayHaveChanged` before the last `mayChange`. */
  #mayHaveChangedBefore = false;

  constructor(runtime: Runtime, path: Path, budgetMs: number, trace?: string) {
    this.#runtime = runtime;
    this.path = path;
    this.trace = trace;
    this.#deadlineMs = runtime.clock.monotonicMs() + budgetMs;
  }

  /** Whether the operation may have changed something: an accept was sent, or an archived version was deleted. */
  get mayHaveChanged(): boolean {
    return this.#mayHaveChanged;
  }

  /** Call this before an accept is sent or an archived version is deleted. */
  mayChange(): void {
    this.#mayHaveChangedBefore = this.#mayHaveChanged;
    this.#mayHaveChanged = true;
  }

  /** Undoes the last `mayChange`. Call this when no replica has taken the accept, and none can take it later. */
  changedNothing(): void {
    this.#mayHaveChanged = this.#mayHaveChangedBefore;
  }

  /**
   * Call this when replicas answer phase 2, even if only with a higher ballot. The time limit for unavailability starts again.
   * An answer to phase 1 is not enough: two coordinators that both lack a chunk would keep restarting each other's time limit.
   */
  available(): void {
    this.#unavailableSinceMs = undefined;
  }

  /** @throws QdfsError CONFLICT, DEADLINE or OUTCOME_UNKNOWN if the operation's deadline has passed */
  checkDeadline(): void {
    if (this.#runtime.clock.monotonicMs() < this.#deadlineMs) return;
    const code = this.#tries > 0 && this.#unavailableSinceMs === undefined ? "CONFLICT" : "DEADLINE";
    const why = `the operation on ${this.path} timed out`;
    throw this.asOutcome(new QdfsError(code, this.mayHaveChanged ? why : `${why}; nothing was done`));
  }

  /**
   * Handles an error after which too few replicas are available. It waits briefly before the next try, or throws if they have
   * been unavailable for too long. The error becomes OUTCOME_UNKNOWN if the operation may have had an effect.
   */
  async waitOrThrow(error: unknown): Promise<void> {
    const now = this.#runtime.clock.monotonicMs();
    this.#unavailableSinceMs ??= now;
    if (now - this.#unavailableSinceMs >= QUORUM_TIMEOUT_MS) throw this.asOutcome(error);
    await this.backOff();
  }

  /**
   * Backs off with full jitter, so that competing proposers stop colliding. The first retry is immediate, because the first
   * refusal usually only means that this node's ballot counter was behind.
   */
  async backOff(): Promise<void> {
    this.#tries += 1;
    if (this.#tries === 1) return;
    const mostMs = exponentialMs(CONFLICT_BACKOFF_BASE_MS, this.#tries, CONFLICT_BACKOFF_MAX_MS);
    await sleep(this.#runtime.timers, this.#runtime.random.unit() * mostMs);
  }

  /**
   * Call this when a try has lost to another coordinator after it spent `workMs` on confirming chunks or archiving versions.
   * The winner may be another attempt of the same operation, and need just as long. With only the usual backoff, the two would
   * preempt each other until the deadline. Half of the remaining time is kept for the next try, in case the winner has failed.
   */
  async waitForWinner(workMs: number, hasFinished: () => boolean): Promise<void> {
    if (workMs <= CONFLICT_BACKOFF_MAX_MS) return;
    const { clock, random, timers } = this.#runtime;
    const nowMs = clock.monotonicMs();
    const untilMs = nowMs + Math.min(workMs * (1 + random.unit()), (this.#deadlineMs - nowMs) / 2);
    while (clock.monotonicMs() < untilMs && !hasFinished()) await sleep(timers, WINNER_POLL_MS);
  }

  /**
   * The error to report to the client: `error` itself if nothing was proposed or if it is a bug, and otherwise OUTCOME_UNKNOWN.
   */
  asOutcome(error: unknown): unknown {
    const code = codeOf(error);
    if (!this.mayHaveChanged || code === undefined || code === "OUTCOME_UNKNOWN") return error;
    return new QdfsError("OUTCOME_UNKNOWN", `cannot tell whether ${this.path} was changed: ${messageOf(error)}`);
  }
}
