/**
 * A runtime whose clock advances with the CPU time of its thread, and skips all idle waits. Workers therefore
 * yield as they do on a real server, while rate limits and waiting periods cost no time. Other load on the machine causes no
 * timeouts.
 */
import { drainMicrotasks } from "bun:jsc";
import { lineLog } from "../../../src/adapters/runtime/log.ts";
import { seededRandom } from "../../../src/adapters/runtime/seeded-random.ts";
import { TimerQueue } from "../../../src/adapters/runtime/timer-queue.ts";
import { NEVER_MS, Rest } from "../../../src/core/base/concurrency/rest.ts";
import type { Clock, Log, Random, Runtime, Timers } from "../../../src/core/ports.ts";

/** Reading the CPU time takes a system call, so the clock does it at most this often. */
const SAMPLE_MS = 0.5;
/** While a real disk is busy, the clock advances in real time, in steps of this length. */
const DISK_WAIT_MS = 5;

function threadCpuMs(): number {
  const { user, system } = process.threadCpuUsage();
  return (user + system) / 1_000;
}

export class SkippingRuntime implements Runtime {
  readonly clock: Clock;
  readonly timers: Timers;
  readonly random: Random = seededRandom(1);
  readonly log: Log;
  readonly rest: Rest;
  /** The most CPU time that has passed between two turns of the event loop. The caller may reset it. */
  longestTurnMs = 0;
  readonly #queue = new TimerQueue();
  #sample = { atMs: 0, cpuMs: 0 };
  #skippedMs = 0;
  #turnBeganMs = this.#cpuMs();
  #realWaits = 0;
  #isTurnScheduled = false;

  constructor(wallStartMs: number, writeLog: (line: string) => void) {
    const monotonicMs = (): number => this.#cpuMs() + this.#skippedMs;
    this.clock = { monotonicMs, wallMs: () => Math.floor(wallStartMs + monotonicMs()) };
    this.log = lineLog("info", this.clock.wallMs, writeLog);
    this.timers = {
      after: (delayMs, run) => {
        this.#scheduleTurn();
        return this.#queue.add(monotonicMs() + Math.max(0, delayMs), run);
      },
      soon: (run) => void this.timers.after(0, run),
    };
    this.rest = new Rest({ clock: this.clock, timers: this.timers, log: this.log, afterMs: NEVER_MS });
    setInterval(() => {
      if (this.#isTurnScheduled) return;
      this.#skippedMs += DISK_WAIT_MS;
      this.#scheduleTurn();
    }, DISK_WAIT_MS);
  }

  /** Keeps the clock from skipping until this work, which waits for a real disk or another thread, has ended. */
  waitFor<Result>(work: Promise<Result>): Promise<Result> {
    this.#realWaits += 1;
    return work.finally(() => {
      this.#realWaits -= 1;
      this.#scheduleTurn();
    });
  }

  /** Makes the asynchronous methods of a storage adapter use `waitFor`. */
  track<Adapter extends object>(adapter: Adapter): Adapter {
    for (const [name, { value }] of Object.entries(Object.getOwnPropertyDescriptors(Object.getPrototypeOf(adapter)))) {
      if (typeof value !== "function" || name === "constructor") continue;
      Reflect.set(adapter, name, (...args: unknown[]): unknown => {
        const result = value.apply(adapter, args);
        if (result instanceof Promise) return this.waitFor(result);
        if (result?.[Symbol.asyncIterator] === undefined) return result;
        const next = result.next.bind(result);
        return Object.assign(result, { next: () => this.waitFor(next()) });
      });
    }
    return adapter;
  }

  #cpuMs(): number {
    const atMs = performance.now();
    if (atMs - this.#sample.atMs >= SAMPLE_MS) this.#sample = { atMs, cpuMs: threadCpuMs() };
    return this.#sample.cpuMs;
  }

  #scheduleTurn(): void {
    if (this.#isTurnScheduled) return;
    this.#isTurnScheduled = true;
    setImmediate(() => this.#turn());
  }

  /** Runs the timers that were due before this turn. If there are none, the clock skips to the next one. */
  #turn(): void {
    this.#isTurnScheduled = false;
    const cpuMs = this.#cpuMs();
    this.longestTurnMs = Math.max(this.longestTurnMs, cpuMs - this.#turnBeganMs);
    this.#turnBeganMs = cpuMs;
    const nowMs = cpuMs + this.#skippedMs;
    let timer = this.#queue.takeBy(this.#realWaits > 0 ? nowMs : Number.MAX_VALUE);
    if (timer === undefined) return;
    const dueMs = Math.max(nowMs, timer.atMs);
    // The extra microsecond leaves all timers that are set from now on to a later turn.
    this.#skippedMs += dueMs - nowMs + 0.001;
    for (; timer !== undefined; timer = this.#queue.takeBy(dueMs)) {
      timer.run();
      drainMicrotasks();
    }
    this.#scheduleTurn();
  }
}
