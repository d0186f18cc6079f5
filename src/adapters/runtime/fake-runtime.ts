/**
 * The deterministic counterpart of runtime.ts. Time only advances when told to, randomness follows from a seed, and log lines are
 * kept. The same seed and the same calls give the same run. Promises settle between any two timers, as in reality.
 */
import { drainMicrotasks } from "bun:jsc";
import { NEVER_MS, Rest } from "../../core/base/concurrency/rest.ts";
import { assert } from "../../core/base/errors.ts";
import type { Cancel, Clock, Log, Random, Runtime, Timers } from "../../core/ports.ts";
import { lineLog } from "./log.ts";
import { seededRandom } from "./seeded-random.ts";
import { TimerQueue } from "./timer-queue.ts";

/** Wall clocks start at 2023-11-14. */
const WALL_START_MS = 1_700_000_000_000;
/** The shortest delay of a timer that waits at all. With less, rounding could stop time from advancing. */
const WAIT_MS_MIN = 0.001;

export class FakeRuntime implements Runtime {
  readonly clock: Clock;
  readonly timers: Timers;
  readonly random: Random;
  readonly log: Log;
  readonly rest: Rest;
  /** All log lines, oldest first. */
  readonly lines: string[] = [];
  /** Added only to the wall clock, to simulate jumps. */
  wallSkewMs = 0;
  /** Called before each timer runs, with its time. Used to trace a run. */
  onStep: ((atMs: number) => void) | undefined;
  #nowMs = 0;
  #skippedMs = 0;
  #soon: (() => void)[] = [];
  readonly #queue = new TimerQueue();

  constructor(seed = 1) {
    const monotonicMs = (): number => this.#nowMs + this.#skippedMs;
    this.clock = { monotonicMs, wallMs: () => Math.floor(WALL_START_MS + monotonicMs() + this.wallSkewMs) };
    this.random = seededRandom(seed);
    this.timers = {
      after: (delayMs, run): Cancel => this.#queue.add(this.#nowMs + (delayMs > 0 ? Math.max(WAIT_MS_MIN, delayMs) : 0), run),
      soon: (run) => void this.#soon.push(run),
    };
    this.log = lineLog("debug", this.clock.wallMs, (line) => void this.lines.push(line));
    this.rest = new Rest({ clock: this.clock, timers: this.timers, log: this.log, afterMs: NEVER_MS });
  }

  /** Number of waiting timers. */
  get waiting(): number {
    return this.#queue.size;
  }

  /** Runs everything that is due now: promises and `soon` callbacks, until none are left. */
  settle(): void {
    drainMicrotasks();
    while (this.#soon.length > 0) {
      const turn = this.#soon;
      this.#soon = [];
      for (const run of turn) run();
      drainMicrotasks();
    }
  }

  /** Advances time until `done()` is true, which is checked between timers. False if `spanMs` of virtual time pass first. */
  advanceUntil(done: () => boolean, spanMs: number): boolean {
    const endMs = this.#nowMs + spanMs;
    this.settle();
    while (!done()) {
      if (!this.#step(endMs)) {
        this.#nowMs = endMs;
        return false;
      }
      this.settle();
    }
    return true;
  }

  /** Advances virtual time by `spanMs` and runs each timer when it is due. */
  advance(spanMs: number): void {
    const endMs = this.#nowMs + spanMs;
    this.settle();
    while (this.#step(endMs)) this.settle();
    this.#nowMs = endMs;
  }

  /** Moves both clocks ahead, while each timer keeps its remaining delay. Days can pass without the cost of their heartbeats. */
  skip(spanMs: number): void {
    this.#skippedMs += spanMs;
  }

  /** Runs timers until none is waiting, for at most `spanMs` of virtual time. Returns the time that passed. */
  runUntilIdle(spanMs = 3_600_000): number {
    const startMs = this.#nowMs;
    this.settle();
    while (this.#step(startMs + spanMs)) this.settle();
    return this.#nowMs - startMs;
  }

  /** Advances time until the promise settles, and returns its result. */
  async until<T>(promise: Promise<T>, spanMs = 3_600_000): Promise<T> {
    let settled = false;
    const mark = () => {
      settled = true;
    };
    promise.then(mark, mark);
    const endMs = this.#nowMs + spanMs;
    this.settle();
    while (!settled && this.#step(endMs)) this.settle();
    assert(settled, `the promise settles within ${spanMs} ms of virtual time`);
    return await promise;
  }

  /** Runs the next timer if it is due by `endMs`. */
  #step(endMs: number): boolean {
    const next = this.#queue.takeBy(endMs);
    if (next === undefined) return false;
    this.#nowMs = next.atMs;
    this.onStep?.(next.atMs);
    next.run();
    return true;
  }
}
