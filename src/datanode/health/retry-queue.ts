/**
 * A queue of repairs. Each key is in it once, and a few run at a time. A failed repair is tried again after a growing pause.
 * Callers that report mere suspicions limit their number themselves. Known damage is never dropped.
 */

import type { Cancel, Runtime } from "../../ports.ts";

/** Pause before searching for a good copy again: random between half and all of base × 2^tries, up to the maximum. */
const REPAIR_RETRY_BASE_MS = 1_000;
export const REPAIR_RETRY_MAX_MS = 30_000;

interface Entry {
  tries: number;
  dueMs: number;
  /** Called with the result of the next try. */
  readonly waiting: ((repaired: boolean) => void)[];
}

export interface RetryQueueOptions<Key> {
  readonly runtime: Runtime;
  /** Tries a repair once. True if nothing is left to do. Rejects only with errors that must end the process. */
  readonly run: (key: Key, tries: number) => Promise<boolean>;
  readonly inFlight: number;
  readonly onFatal: (error: unknown) => void;
}

export class RetryQueue<Key> {
  readonly #options: RetryQueueOptions<Key>;
  readonly #ready = new Map<Key, Entry>();
  readonly #later = new Map<Key, Entry>();
  readonly #running = new Map<Key, Promise<void>>();
  /** Keys that were added while they were being tried. That try may have missed the new damage. */
  readonly #again = new Map<Key, Entry>();
  #timer: { readonly dueMs: number; readonly cancel: Cancel } | undefined;
  #stopped = false;

  constructor(options: RetryQueueOptions<Key>) {
    this.#options = options;
  }

  /** All keys in the queue. */
  get size(): number {
    return this.#ready.size + this.#later.size + this.#running.size;
  }

  /** Keys whose first try has not ended. */
  get untried(): number {
    let count = this.#again.size;
    for (const { tries } of this.#ready.values()) if (tries === 0) count += 1;
    for (const { tries } of this.#later.values()) if (tries === 0) count += 1;
    return count + this.#running.size;
  }

  has(key: Key): boolean {
    return this.#ready.has(key) || this.#later.has(key) || this.#running.has(key);
  }

  /** Tries the key after `delayMs`, unless it already waits for another try. */
  add(key: Key, delayMs = 0): void {
    if ((this.#later.get(key)?.tries ?? 0) === 0) this.#put(key, delayMs);
  }

  /** Tries the key next, and resolves with the result. True if nothing is left to do. */
  now(key: Key): Promise<boolean> {
    return new Promise((resolve) => this.#put(key, 0).waiting.push(resolve));
  }

  /** A peer is back, so failed repairs are tried again now. */
  hurry(): void {
    for (const [key, entry] of this.#later) {
      if (entry.tries === 0) continue;
      this.#later.delete(key);
      this.#ready.set(key, entry);
    }
    this.#pump();
  }

  /** Starts no more tries. Resolves when none is under way. */
  async stop(): Promise<void> {
    this.#stopped = true;
    this.#timer?.cancel();
    await Promise.all(this.#running.values());
  }

  #put(key: Key, delayMs: number): Entry {
    const dueMs = this.#options.runtime.clock.monotonicMs() + delayMs;
    const fresh = (): Entry => ({ tries: 0, dueMs, waiting: [] });
    if (this.#running.has(key)) {
      const again = this.#again.get(key) ?? fresh();
      this.#again.set(key, again);
      return again;
    }
    const ready = this.#ready.get(key);
    if (ready !== undefined) return ready;
    const entry = this.#later.get(key) ?? fresh();
    entry.dueMs = Math.min(entry.dueMs, dueMs);
    this.#schedule(key, entry);
    return entry;
  }

  #schedule(key: Key, entry: Entry): void {
    if (entry.dueMs <= this.#options.runtime.clock.monotonicMs()) {
      this.#later.delete(key);
      this.#ready.set(key, entry);
      this.#pump();
    } else {
      this.#later.set(key, entry);
      this.#arm(entry.dueMs);
    }
  }

  #arm(dueMs: number): void {
    if (this.#stopped || (this.#timer !== undefined && this.#timer.dueMs <= dueMs)) return;
    this.#timer?.cancel();
    const { clock, timers } = this.#options.runtime;
    const cancel = timers.after(Math.max(1, dueMs - clock.monotonicMs()), () => this.#due());
    this.#timer = { dueMs, cancel };
  }

  #due(): void {
    this.#timer = undefined;
    const nowMs = this.#options.runtime.clock.monotonicMs();
    let next = Number.POSITIVE_INFINITY;
    for (const [key, entry] of this.#later) {
      if (entry.dueMs <= nowMs) {
        this.#later.delete(key);
        this.#ready.set(key, entry);
      } else next = Math.min(next, entry.dueMs);
    }
    if (next < Number.POSITIVE_INFINITY) this.#arm(next);
    this.#pump();
  }

  #pump(): void {
    for (const [key, entry] of this.#ready) {
      if (this.#stopped || this.#running.size >= this.#options.inFlight) return;
      this.#ready.delete(key);
      const running = this.#try(key, entry).catch(this.#options.onFatal);
      this.#running.set(key, running);
    }
  }

  async #try(key: Key, entry: Entry): Promise<void> {
    await undefined; // lets the caller add it to the running ones first
    const { runtime, run } = this.#options;
    let repaired = false;
    try {
      repaired = await run(key, entry.tries);
    } finally {
      this.#running.delete(key);
      for (const told of entry.waiting.splice(0)) told(repaired);
      this.#next(key, entry, repaired, runtime);
    }
  }

  #next(key: Key, entry: Entry, repaired: boolean, { clock, random }: Runtime): void {
    const again = this.#again.get(key);
    this.#again.delete(key);
    if (again !== undefined) this.#schedule(key, again);
    else if (!repaired) {
      entry.tries += 1;
      const pauseMs = Math.min(REPAIR_RETRY_MAX_MS, REPAIR_RETRY_BASE_MS * 2 ** Math.min(entry.tries - 1, 20));
      entry.dueMs = clock.monotonicMs() + pauseMs * (0.5 + random.unit() / 2);
      this.#schedule(key, entry);
    }
    this.#pump();
  }
}
