/**
 * Restarts one process after it has exited or failed to start, with exponential backoff. The loop does not know what kind of
 * process it supervises: its owner starts the process, reports its exit, and words the messages.
 */

import { exponentialMs } from "../../core/base/concurrency/backoff.ts";
import type { ErrorCode, QdfsError } from "../../core/base/errors.ts";
import { asFailure } from "../../core/base/failure.ts";

const FINAL: readonly ErrorCode[] = ["NOT_ALLOWED", "ACCESS_DENIED", "DISK_REFUSED", "WRONG_CLUSTER", "WRONG_KEY", "SUPERSEDED"];

/** Whether a server would fail in the same way for as long as it has the same disk and keys. */
export function isFinalFailure({ code }: QdfsError): boolean {
  return FINAL.includes(code);
}

export interface RestartPolicy {
  /** The pause before the first restart. It doubles with each further restart, up to `pauseMsMax`. */
  readonly pauseMs: number;
  readonly pauseMsMax: number;
  /** After the process has served for this long, the backoff is reset. */
  readonly steadyMs: number;
  /** Whether a start that failed with this error must not be repeated. By default, every start is repeated. */
  readonly isFinal?: (failure: QdfsError) => boolean;
}

/** A restart that has been scheduled. */
export interface Restart {
  /** True if the process exited while it was serving, and false if it failed to start. */
  readonly hadStarted: boolean;
  /** How the process exited, or why it did not start. */
  readonly reason: string;
  readonly pauseMs: number;
}

export interface RestartLoopOptions {
  readonly policy: RestartPolicy;
  /** Starts the process, and resolves when it serves. */
  readonly start: () => Promise<void>;
  readonly onRestart: (restart: Restart) => void;
  /** Called when the loop gives up because of a final error. */
  readonly onGiveUp?: (failure: QdfsError) => void;
}

export class RestartLoop {
  readonly #options: RestartLoopOptions;
  /** The number of restarts since the backoff was reset. */
  #restarts = 0;
  #servesSinceMs: number | undefined;
  #timer: ReturnType<typeof setTimeout> | undefined;
  #isStopped = false;

  constructor(options: RestartLoopOptions) {
    this.#options = options;
  }

  /** Starts the process once. If that fails, the caller either gives up or passes the error to `failed`. */
  async start(): Promise<void> {
    await this.#options.start();
    this.#servesSinceMs = performance.now();
  }

  /** Schedules a restart of the process, which has exited unexpectedly, unless it has reported a final `failure`. */
  exited(how: string, failure?: QdfsError): void {
    const { steadyMs } = this.#options.policy;
    if (this.#servesSinceMs !== undefined && performance.now() - this.#servesSinceMs >= steadyMs) this.#restarts = 0;
    this.#servesSinceMs = undefined;
    this.#schedule(true, how, failure);
  }

  /** Schedules another start after a failed one, unless the error is final. */
  failed(error: unknown): void {
    const failure = asFailure(error);
    this.#schedule(false, failure.message, failure);
  }

  /** Cancels a scheduled restart and resets the backoff, because the caller is going to start the process. */
  reset(): void {
    clearTimeout(this.#timer);
    this.#restarts = 0;
  }

  /** Cancels a scheduled restart, and schedules no more. The caller stops the process itself. */
  stop(): void {
    this.#isStopped = true;
    clearTimeout(this.#timer);
  }

  #schedule(hadStarted: boolean, reason: string, failure: QdfsError | undefined): void {
    if (this.#isStopped) return;
    if (failure !== undefined && this.#options.policy.isFinal?.(failure)) {
      this.#options.onGiveUp?.(failure);
      return;
    }
    const { policy } = this.#options;
    const pauseMs = exponentialMs(policy.pauseMs, this.#restarts, policy.pauseMsMax);
    this.#restarts += 1;
    this.#timer = setTimeout(() => void this.start().catch((error: unknown) => this.failed(error)), pauseMs);
    this.#options.onRestart({ hadStarted, reason, pauseMs });
  }
}
