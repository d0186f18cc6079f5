/**
 * A worker that processes a queue of keys, a few at a time. Each key is in the queue once. A key whose attempt fails is retried
 * with exponential backoff until it succeeds: the queue never gives up on a key that it has accepted.
 */

import { backoffMs } from "../base/concurrency/backoff.ts";
import type { Cancel } from "../ports.ts";
import { Backlog } from "./backlog.ts";
import type { Worker, WorkerOptions } from "./worker.ts";
import type { Workers } from "./workers.ts";

/** The pause before a retry is random, between half and all of base × 2^(failures - 1), up to the maximum. */
const RETRY_BASE_MS = 1_000;
export const RETRY_MAX_MS = 30_000;

export interface WorkQueueOptions<Key> extends Pick<WorkerOptions, "name" | "unit"> {
  /** Makes one attempt. Resolves with true if nothing is left to do. Rejects only with errors that must end the process. */
  readonly run: (key: Key, failures: number) => Promise<boolean>;
  /** How many attempts run at a time. */
  readonly inFlight: number;
  /** When the queue has this many keys, `add` refuses new ones. Default: no limit. */
  readonly sizeMax?: number;
}

interface Entry {
  failures: number;
  /** When a delayed entry is due (monotonic), and how to cancel its timer. */
  timer?: { readonly dueMs: number; readonly cancel: Cancel } | undefined;
  /** Callbacks for the result of the next attempt. */
  readonly waiting: ((isDone: boolean) => void)[];
}

export class WorkQueue<Key> {
  readonly worker: Worker;
  readonly #options: WorkQueueOptions<Key>;
  readonly #backlog: Backlog;
  readonly #delayed = new Map<Key, Entry>();
  readonly #ready = new Map<Key, Entry>();
  readonly #running = new Map<Key, Entry>();
  /** Keys that were added during their own attempt. That attempt may have missed the reason, so another one follows. */
  readonly #again = new Map<Key, { readonly entry: Entry; readonly dueMs: number }>();

  constructor(workers: Workers, options: WorkQueueOptions<Key>) {
    this.#options = options;
    this.worker = workers.add({
      name: options.name,
      unit: options.unit,
      remaining: () => this.size,
      overdueMs: () => this.#backlog.overdueMs,
    });
    this.#backlog = new Backlog(this.worker.runtime.clock);
  }

  get size(): number {
    return this.#delayed.size + this.#ready.size + this.#running.size;
  }

  /** Whether `add` accepts another key. */
  get hasRoom(): boolean {
    return this.size < (this.#options.sizeMax ?? Number.POSITIVE_INFINITY);
  }

  /** The number of keys that are being attempted, or still wait for their first attempt. */
  get untried(): number {
    let count = this.#again.size + this.#running.size;
    for (const { failures } of this.#ready.values()) if (failures === 0) count += 1;
    for (const { failures } of this.#delayed.values()) if (failures === 0) count += 1;
    return count;
  }

  has(key: Key): boolean {
    return this.#delayed.has(key) || this.#ready.has(key) || this.#running.has(key);
  }

  /** Attempts the key after `delayMs`, unless it already waits for a retry. Returns false if the queue is full or stopped. */
  add(key: Key, delayMs = 0): boolean {
    if (this.worker.isStopped || !(this.hasRoom || this.has(key))) return false;
    if ((this.#delayed.get(key)?.failures ?? 0) === 0) this.#put(key, delayMs);
    return true;
  }

  /** Attempts the key without delay, even if the queue is full. Resolves with true if nothing is left to do for it. */
  now(key: Key): Promise<boolean> {
    if (this.worker.isStopped) return Promise.resolve(false);
    return new Promise((resolve) => this.#put(key, 0).waiting.push(resolve));
  }

  /** Retries all failed keys now, for example because a peer is reachable again. */
  retryNow(): void {
    for (const [key, entry] of this.#delayed) if (entry.failures > 0) this.#schedule(key, entry, 0);
  }

  /** Resolves when the keys that are due now have been attempted, or when the queue has stopped and its attempts have ended. */
  async drain(): Promise<void> {
    const entries = [...this.#running.values(), ...this.#ready.values()];
    await Promise.all(entries.map(({ waiting }) => new Promise((resolve) => waiting.push(resolve))));
  }

  #nowMs(): number {
    return this.worker.runtime.clock.monotonicMs();
  }

  #put(key: Key, delayMs: number): Entry {
    const dueMs = this.#nowMs() + delayMs;
    if (this.#running.has(key)) {
      const again = this.#again.get(key) ?? { entry: { failures: 0, waiting: [] }, dueMs };
      this.#again.set(key, again);
      return again.entry;
    }
    const ready = this.#ready.get(key);
    if (ready !== undefined) return ready;
    const entry = this.#delayed.get(key) ?? { failures: 0, waiting: [] };
    if (entry.timer === undefined || dueMs < entry.timer.dueMs || delayMs === 0) this.#schedule(key, entry, delayMs);
    return entry;
  }

  #schedule(key: Key, entry: Entry, delayMs: number): void {
    entry.timer?.cancel();
    entry.timer = undefined;
    if (delayMs > 0 && !this.worker.isStopped) {
      entry.timer = { dueMs: this.#nowMs() + delayMs, cancel: this.worker.after(delayMs, () => this.#schedule(key, entry, 0)) };
      this.#delayed.set(key, entry);
    } else {
      this.#delayed.delete(key);
      this.#ready.set(key, entry);
      this.#startAttempts();
    }
  }

  #startAttempts(): void {
    for (const [key, entry] of this.#ready) {
      if (!this.worker.isStopped && this.#running.size >= this.#options.inFlight) break;
      this.#ready.delete(key);
      if (this.worker.isStopped) tell(entry, false);
      else {
        this.#running.set(key, entry);
        this.worker.track(this.#attempt(key, entry));
      }
    }
    this.#backlog.setBehind(this.#ready.size > 0);
  }

  async #attempt(key: Key, entry: Entry): Promise<void> {
    await undefined; // `run` must not be called from within `add`, whose caller may be in the middle of a change
    while (this.worker.slice.isOver()) await this.worker.yieldIfDue();
    let isDone = false;
    try {
      isDone = await this.#options.run(key, entry.failures);
    } finally {
      this.#running.delete(key);
      if (isDone) this.worker.advance();
      tell(entry, isDone);
      this.#requeue(key, entry, isDone);
      this.#startAttempts();
    }
  }

  #requeue(key: Key, entry: Entry, isDone: boolean): void {
    const again = this.#again.get(key);
    this.#again.delete(key);
    if (again !== undefined) this.#schedule(key, again.entry, again.dueMs - this.#nowMs());
    else if (!isDone) {
      const pauseMs = backoffMs(this.worker.runtime.random, RETRY_BASE_MS, entry.failures, RETRY_MAX_MS);
      entry.failures += 1;
      this.#schedule(key, entry, pauseMs);
    }
  }
}

function tell(entry: Entry, isDone: boolean): void {
  for (const resolve of entry.waiting.splice(0)) resolve(isDone);
}
