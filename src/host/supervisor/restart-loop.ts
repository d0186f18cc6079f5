/**
 * Restarts one process after it has exited or failed to start, with exponential backoff. The loop does not know what kind of
 * process it supervises: its owner starts the process, reports its exit, and words the messages.
 */

import { exponentialMs } from "../../core/base/concurrency/backoff.ts";
import { asFailure } from "../../core/base/failure.ts";

export interface RestartPolicy {
  /** The pause before the first restart. It doubles with each further restart, up to `pauseMsMax`. */
  readonly pauseMs: number;
  readonly pauseMsMax: number;
  /** After the process has served for this long, the backoff is reset. */
  readonly steadyMs: number;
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

  /** Schedules a restart of the process, which has exited unexpectedly. */
  exited(how: string): void {
    const { steadyMs } = this.#options.policy;
    if (this.#servesSinceMs !== undefined && performance.now() - this.#servesSinceMs >= steadyMs) this.#restarts = 0;
    this.#servesSinceMs = undefined;
    this.#schedule(true, how);
  }

  /** Schedules another start after a failed one. */
  failed(error: unknown): void {
    this.#schedule(false, asFailure(error).message);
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

  #schedule(hadStarted: boolean, reason: string): void {
    if (this.#isStopped) return;
    const { policy } = this.#options;
    const pauseMs = exponentialMs(policy.pauseMs, this.#restarts, policy.pauseMsMax);
    this.#restarts += 1;
    this.#timer = setTimeout(() => void this.start().catch((error: unknown) => this.failed(error)), pauseMs);
    this.#options.onRestart({ hadStarted, reason, pauseMs });
  }
}
