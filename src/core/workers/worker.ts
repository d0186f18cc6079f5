/**
 * A worker is a named background job of a server, such as the scrub. It runs one step at a time, either periodically or when it
 * is woken. It counts its progress for `qdfs status --workers` and the metrics, and it is stopped with all other workers.
 *
 * One rule says how background work yields to clients. While no client is active, a worker runs at its full speed. While clients
 * are active, it runs at its `busyShare` of that speed. Full speed is the worker's rate limit (rate-limit.ts), which is low for
 * periodic work that is never urgent. A worker without a rate limit rests between pieces of work instead (`restMs`).
 *
 * A leader's workers stop when it steps down. The timers of failure detection and elections are not workers, because their exact
 * timing is part of the protocol.
 */

import { routine } from "../base/concurrency/rest.ts";
import { Pauses } from "../base/concurrency/sleep.ts";
import { isOperatingFailure, messageOf } from "../base/errors.ts";
import { isKnownDamage } from "../datanode-ports.ts";
import type { Cancel, Runtime } from "../ports.ts";
import type { WorkerReport } from "../wire/generated/messages.ts";
import { TimeSlice } from "./time-slice.ts";

/** A worker whose share is 0 checks this often whether it may continue. */
const PAUSED_CHECK_MS = 1_000;
/** Every heartbeat carries the last error of each worker, so its length is limited. */
const ERROR_CHARS_MAX = 300;
/** When a step that has met a damaged database is tried again. */
const DAMAGE_RETRY_MS = 5_000;

/** What all workers of a server have in common. */
export interface WorkerContext {
  readonly runtime: Runtime;
  /** Whether clients are active. Without it, the server's workers never yield. */
  readonly hasClients?: () => boolean;
  /** Called if a step or a task rejects, except for known damage. The process must end, so workers handle other failures. */
  readonly onFatal: (error: unknown) => void;
}

export interface WorkerOptions {
  /** The name in `qdfs status --workers` and in the metrics. */
  readonly name: string;
  /** What the progress counts, in the plural, such as "files". */
  readonly unit: string;
  /** Does a piece of work. If it resolves with true, the next step follows at once. Without it, the worker only tracks tasks. */
  readonly step?: (() => Promise<boolean> | Promise<void>) | (() => void);
  /** The pause after each step of a periodic worker. Without it, the worker waits until it is woken. */
  readonly intervalMs?: () => number;
  /** The share of its full speed, from 0 to 1, at which the worker runs while clients are active. Default: 1. */
  readonly busyShare?: () => number;
  /** Detects client activity that the server's own measure misses. */
  readonly hasClients?: () => boolean;
  /** How many units of work are known to be left. */
  readonly remaining?: () => number;
  /** For how long the worker has not caught up with the work that is due (backlog.ts). */
  readonly overdueMs?: () => number;
}

export class Worker {
  readonly runtime: Runtime;
  readonly slice: TimeSlice;
  readonly #context: WorkerContext;
  readonly #options: WorkerOptions;
  readonly #pauses: Pauses;
  readonly #timers = new Set<Cancel>();
  readonly #tasks = new Set<Promise<void>>();
  #cancelScheduled: Cancel | undefined;
  #isStepping = false;
  /** The worker was woken during a step, which may have missed the reason. */
  #isWoken = false;
  #isStopped = false;
  #done = 0;
  #failures = 0;
  #lastFailure: { readonly message: string; readonly atMs: number } | undefined;

  constructor(context: WorkerContext, options: WorkerOptions) {
    this.runtime = context.runtime;
    this.slice = new TimeSlice(context.runtime);
    this.#context = context;
    this.#options = options;
    this.#pauses = new Pauses(context.runtime.timers);
  }

  /** A long step checks this between items, and returns early. */
  get isStopped(): boolean {
    return this.#isStopped;
  }

  get isRunning(): boolean {
    return this.#isStepping || this.#tasks.size > 0;
  }

  // -------------------------------------------------------------------------------------------------------- scheduling

  /** Schedules the first step of a periodic worker, at most one interval from now, or one period of rest. */
  start(): void {
    const { intervalMs } = this.#options;
    if (intervalMs === undefined) return;
    const delayMs = intervalMs();
    this.#unschedule();
    if (!this.#isStopped) this.#cancelScheduled = routine(this.runtime, delayMs, () => this.wake());
  }

  /** Begins a step now, or as soon as the current step has ended. */
  wake(): void {
    if (this.#isStopped) return;
    this.#unschedule();
    if (this.#isStepping) this.#isWoken = true;
    else this.track(this.#runSteps());
  }

  /** Wakes the worker after this delay, instead of at the time that was scheduled before. */
  schedule(delayMs: number): void {
    this.#unschedule();
    this.#cancelScheduled = this.after(delayMs, () => this.wake());
  }

  /** Sets a timer that `stop` cancels. */
  after(delayMs: number, run: () => void): Cancel {
    if (this.#isStopped) return () => undefined;
    const cancel = this.runtime.timers.after(delayMs, () => {
      this.#timers.delete(cancel);
      run();
    });
    this.#timers.add(cancel);
    return () => {
      if (this.#timers.delete(cancel)) cancel();
    };
  }

  /** Counts a task as this worker's, so that `idle` waits for it. Unlike steps, tasks may run concurrently. */
  track(task: Promise<unknown>): void {
    const tracked: Promise<void> = task.then(
      () => void this.#tasks.delete(tracked),
      (error: unknown) => {
        this.#tasks.delete(tracked);
        if (isKnownDamage(error)) this.recordOrThrow(error);
        else this.#context.onFatal(error);
      },
    );
    this.#tasks.add(tracked);
  }

  /** Begins no more steps, cancels the worker's timers and ends its pauses. */
  stop(): void {
    this.#isStopped = true;
    this.#unschedule();
    for (const cancel of this.#timers) cancel();
    this.#timers.clear();
    this.#pauses.end();
  }

  /** Resolves when the step and the tasks that are running now have ended. */
  async idle(): Promise<void> {
    await Promise.all(this.#tasks);
  }

  #unschedule(): void {
    this.#cancelScheduled?.();
    this.#cancelScheduled = undefined;
  }

  async #runSteps(): Promise<void> {
    this.#isStepping = true;
    try {
      let hasMore: unknown;
      do {
        this.#isWoken = false;
        const result: unknown = this.#options.step?.();
        hasMore = result instanceof Promise ? await result : false; // a synchronous step is rescheduled synchronously
        if (hasMore === true && this.slice.isOver()) await this.yieldIfDue();
      } while ((hasMore === true || this.#isWoken) && !this.#isStopped);
    } catch (error) {
      if (isKnownDamage(error)) this.schedule(Math.min(DAMAGE_RETRY_MS, this.#options.intervalMs?.() ?? DAMAGE_RETRY_MS));
      throw error;
    } finally {
      this.#isStepping = false;
    }
    if (this.#cancelScheduled === undefined) this.start();
  }

  // ------------------------------------------------------------------------------------------------------------ pacing

  get hasClients(): boolean {
    return this.#context.hasClients?.() === true || this.#options.hasClients?.() === true;
  }

  /** The share of its full speed at which the worker may run now, from 0 to 1. */
  get share(): number {
    const { busyShare } = this.#options;
    return busyShare !== undefined && this.hasClients ? busyShare() : 1;
  }

  /** How long the worker must rest after working for `workedMs`, so that it is active for only its share of the time. */
  restMs(workedMs: number): number {
    const { share } = this;
    return share === 0 ? PAUSED_CHECK_MS : workedMs * (1 / share - 1);
  }

  /** Lets the server answer requests if the worker has used up its time slice. */
  yieldIfDue(): Promise<void> {
    return this.slice.yieldIfDue();
  }

  /** Waits for this long, or until `endPauses` or `stop`. Without a delay, it only yields if that is due. */
  async pause(delayMs: number): Promise<void> {
    if (!this.#isStopped && delayMs > 0) await this.#pauses.for(delayMs);
    else if (this.slice.isOver()) await this.yieldIfDue();
  }

  endPauses(): void {
    this.#pauses.end();
  }

  // ---------------------------------------------------------------------------------------------------------- progress

  /** Adds finished units of work to the worker's progress. */
  advance(count = 1): void {
    this.#done += count;
  }

  /** Counts a piece of work that has failed, and keeps the reason for the worker's report. */
  recordFailure(reason: string): void {
    const message = reason.length > ERROR_CHARS_MAX ? `${reason.slice(0, ERROR_CHARS_MAX - 1).toWellFormed()}…` : reason;
    this.#failures += 1;
    this.#lastFailure = { message, atMs: this.runtime.clock.monotonicMs() };
  }

  /** Records a caught operating failure. Any other error is a bug, and is thrown again. */
  recordOrThrow(error: unknown): undefined {
    if (!isOperatingFailure(error)) throw error;
    this.recordFailure(messageOf(error));
  }

  report(): WorkerReport {
    const { name, unit } = this.#options;
    const remaining = this.#options.remaining?.() ?? 0;
    const last = this.#lastFailure;
    return {
      name,
      state: this.#state(remaining),
      unit,
      done: this.#done,
      remaining,
      overdueMs: Math.max(0, Math.round(this.#options.overdueMs?.() ?? 0)),
      failures: this.#failures,
      lastError: last?.message ?? "",
      lastErrorAgeMs: last === undefined ? 0 : Math.round(this.runtime.clock.monotonicMs() - last.atMs),
    };
  }

  #state(remaining: number): WorkerState {
    if (this.#isStopped) return "stopped";
    if (this.isRunning) return this.share < 1 ? "yielding" : "running";
    return remaining > 0 ? "waiting" : "idle";
  }
}

/** yielding: running, but slowed down or paused for clients. waiting: work is left, but it is not due yet, or has failed. */
export const WORKER_STATES = ["idle", "waiting", "running", "yielding", "stopped"] as const;
export type WorkerState = (typeof WORKER_STATES)[number];
