/**
 * A simulated process from its start to its death, and the world as it sees it. When the process dies, its timers stop, no more
 * messages leave it, and its disk accepts nothing more. All effects that others can see begin at a port. So by ending a process
 * at its k-th use of a port, the simulator can end it at any await.
 */
import { NEVER_MS, Rest } from "../../core/base/concurrency/rest.ts";
import type { Cancel, Clock, Log, Random, Runtime, Timers } from "../../core/ports.ts";

/** The wall clock of a host. It is wrong by `skewMs`, plus `driftShare` of the time that passes. */
export interface WallClock {
  skewMs: number;
  driftShare: number;
}

export interface SimProcessParts {
  readonly runtime: Runtime;
  readonly endpoint: string;
  readonly wall: WallClock;
  readonly random: Random;
  readonly log: Log;
  /** After how long without use the process may rest. Undefined: it never rests. */
  readonly restAfterMs?: number | undefined;
  readonly storeLevel?: number | undefined;
}

const NOBODY = (): void => {};

export class SimProcess implements Runtime {
  readonly endpoint: string;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
  readonly timers: Timers;
  readonly rest: Rest;
  storeLevel: number | undefined;
  readonly #onDeath: (() => void)[] = [];
  readonly #runtime: Runtime;
  #over = false;
  /** Callbacks that wait while the process is suspended. Undefined while it is running. */
  #frozen: (() => void)[] | undefined;
  #usesLeft = Number.POSITIVE_INFINITY;
  #atLast: () => void = NOBODY;

  constructor({ runtime, endpoint, wall, random, log, restAfterMs, storeLevel }: SimProcessParts) {
    this.#runtime = runtime;
    this.endpoint = endpoint;
    this.random = random;
    this.log = log;
    this.storeLevel = storeLevel;
    this.clock = {
      monotonicMs: runtime.clock.monotonicMs,
      wallMs: () => Math.floor(runtime.clock.wallMs() + wall.skewMs + wall.driftShare * runtime.clock.monotonicMs()),
    };
    this.timers = {
      after: (delayMs, run): Cancel => {
        this.use();
        return this.#over ? NOBODY : runtime.timers.after(delayMs, this.#whileAlive(run));
      },
      soon: (run) => {
        this.use();
        if (!this.#over) runtime.timers.soon(this.#whileAlive(run));
      },
    };
    const { clock, timers } = this;
    this.rest = new Rest({ clock, timers, log: { debug: log.info }, afterMs: restAfterMs ?? NEVER_MS });
  }

  get over(): boolean {
    return this.#over;
  }

  get frozen(): boolean {
    return this.#frozen !== undefined;
  }

  /** Suspends the process: none of its code runs until `thaw`, but time passes. */
  freeze(): void {
    this.#frozen ??= [];
  }

  thaw(): void {
    const waiting = this.#frozen ?? [];
    this.#frozen = undefined;
    for (const run of waiting) this.#runtime.timers.soon(run);
  }

  /** Resolves as soon as the process is running. */
  awake(): Promise<void> {
    const frozen = this.#frozen;
    return frozen === undefined ? Promise.resolve() : new Promise((resolve) => frozen.push(resolve));
  }

  #whileAlive(run: () => void): () => void {
    const running = (): void => {
      if (this.#over) return;
      if (this.#frozen !== undefined) {
        this.#frozen.push(running);
        return;
      }
      this.use();
      if (!this.#over) run();
    };
    return running;
  }

  /** Called at every use of a port. It may be the last thing that the process does. */
  use(): void {
    this.#usesLeft -= 1;
    if (this.#usesLeft === 0) this.#atLast();
  }

  /** Calls `run`, which must end this process, at the `uses`-th use of a port from now. That use no longer has any effect. */
  whenUsed(uses: number, run: () => void): void {
    this.#usesLeft = uses;
    this.#atLast = run;
  }

  /** Registers what happens at the moment of death. */
  onDeath(run: () => void): void {
    this.#onDeath.push(run);
  }

  end(): void {
    if (this.#over) return;
    this.#over = true;
    for (const run of this.#onDeath) run();
  }
}

/** A promise that never settles. A dead process waits for it. */
export function never<T>(): Promise<T> {
  return new Promise(() => {});
}
