/**
 * A process *rests* while nobody uses the cluster and nothing is wrong with it (P71). Its routine timers then share one wake-up
 * per period, which all processes of a machine take at the same moment. A request, a lost connection or a new map wakes it.
 *
 * Servers watch each other, so they rest only with the leader's consent (supernode/membership/cluster-rest.ts). A gateway decides
 * for itself. Every runtime has a `Rest`. In a process that must stay awake, it never begins.
 */
import { type AlignedTimers, nextRunMs, pause, sleep } from "./sleep.ts";

type Cancel = () => void;

/** A process may rest when it has not been used for this long. */
export const REST_AFTER_MS = 10_000;
/** The `afterMs` of a process that stays awake. */
export const NEVER_MS: number = Number.POSITIVE_INFINITY;
/** The longest time between two wake-ups of a resting process. P59 allows six seconds between two checks of the clocks. */
export const REST_PERIOD_MS = 5_000;

/** Shorter periods belong to work in progress, so they are never stretched. */
const ROUTINE_MS_MIN = 250;
/** Timers may fire this much too early. */
const EARLY_MS = 5;
/** The request that wakes a process is answered before the overdue routines run. */
const HEAD_START_MS = 100;
/** A server that takes longer to answer may have failed. */
const ANSWER_MS = 400;
/** Queries count as a use if they go on for this long, without a gap of that length. */
const QUERIES = { forMs: 1_000, gapMs: 250 };

interface RestTimers extends AlignedTimers {
  after(delayMs: number, run: () => void): Cancel;
}

export interface RestParts {
  readonly clock: { monotonicMs(): number; wallMs(): number };
  readonly timers: RestTimers;
  readonly log: { debug(message: string, fields?: Readonly<Record<string, unknown>>): void };
  /** True in a process that no other one watches. It rests as soon as it is unused. */
  readonly needsNoConsent?: boolean | undefined;
  /** Default: REST_AFTER_MS. */
  readonly afterMs?: number | undefined;
}

interface Routine {
  readonly dueMs: number;
  readonly run: () => void;
  /** Cancels the ordinary timer that the routine gets when the process wakes. */
  cancel?: Cancel;
}

export class Rest {
  readonly #parts: RestParts;
  readonly #routines = new Set<Routine>();
  readonly #onWake = new Set<() => void>();
  #periodMs = REST_PERIOD_MS;
  /** All times are monotonic. */
  #beganMs: number | undefined;
  #usedMs: number;
  #wokenMs = Number.NEGATIVE_INFINITY;
  readonly #queries = { firstMs: 0, lastMs: Number.NEGATIVE_INFINITY };
  #cancelTick: Cancel | undefined;

  constructor(parts: RestParts) {
    this.#parts = parts;
    this.#usedMs = this.#nowMs;
  }

  get isResting(): boolean {
    return this.#beganMs !== undefined;
  }

  /** The time between two wake-ups, or 0 while the process is awake. */
  get periodMs(): number {
    return this.isResting ? this.#periodMs : 0;
  }

  get isUnused(): boolean {
    return this.#nowMs - this.#usedMs >= (this.#parts.afterMs ?? REST_AFTER_MS);
  }

  /** Whether the process has been resting without a break since this monotonic time. */
  hasRestedSince(timeMs: number): boolean {
    return this.#beganMs !== undefined && this.#beganMs <= timeMs;
  }

  /** Begins to rest, unless the process was used meanwhile. A longer period than REST_PERIOD_MS is shortened. */
  begin(periodMs: number = REST_PERIOD_MS): void {
    if (this.isResting || !this.isUnused) return;
    this.#parts.log.debug("this process rests");
    this.#periodMs = Math.max(ROUTINE_MS_MIN, Math.min(periodMs, REST_PERIOD_MS));
    this.#beganMs = this.#nowMs;
  }

  /** Follows the leader's decision. `periodMs` is 0 or missing if the cluster is awake. */
  follow(periodMs: number | undefined): void {
    if (periodMs) this.begin(periodMs);
    else this.end("the leader is awake");
  }

  /** Wakes the process if it rests. Unlike `use`, it does not keep the process awake any longer. */
  end(why: string): void {
    if (this.isResting) this.use(why);
  }

  /** Wakes the process, and keeps it awake for REST_AFTER_MS. */
  use(why: string): void {
    const nowMs = this.#nowMs;
    this.#usedMs = nowMs;
    if (!this.isResting) return;
    const { timers, log } = this.#parts;
    log.debug("this process wakes", { why });
    this.#beganMs = undefined;
    this.#wokenMs = nowMs;
    this.#cancelTick?.();
    this.#cancelTick = undefined;
    for (const one of this.#routines) one.cancel = timers.after(Math.max(HEAD_START_MS, one.dueMs - nowMs), one.run);
    this.#routines.clear();
    for (const run of [...this.#onWake]) run();
  }

  /** Counts a request that monitoring sends, too. Monitoring sends short bursts, whereas a client at work goes on. */
  noteQuery(): void {
    const [queries, nowMs] = [this.#queries, this.#nowMs];
    if (nowMs - queries.lastMs > QUERIES.gapMs) queries.firstMs = nowMs;
    queries.lastMs = nowMs;
    if (nowMs - queries.firstMs >= QUERIES.forMs) this.use("queries keep coming");
  }

  /** Wakes a resting process unless this call to another server ends soon. The caller handles its result. */
  expect(answer: Promise<unknown>, why: string): void {
    if (!this.isResting) return;
    const cancel = this.#parts.timers.after(ANSWER_MS, () => this.end(why));
    answer.then(cancel, cancel);
  }

  /** Calls `run` whenever the process wakes. Returns a function that ends this. */
  onWake(run: () => void): Cancel {
    this.#onWake.add(run);
    return () => void this.#onWake.delete(run);
  }

  /** How long something that usually happens every `intervalMs` has been silent since `lastMs`, not counting a rest. */
  silenceSince(lastMs: number, intervalMs: number): number {
    return this.#nowMs - lastMs - this.excusedMs(lastMs, intervalMs);
  }

  /**
   * The time that `silenceSince` does not count, for a failure detector that measures silence by itself. It is less than one
   * period, so whatever misses a wake-up is late as usual.
   */
  excusedMs(lastMs: number, intervalMs: number): number {
    const restedUntilMs = this.isResting ? this.#nowMs : this.#wokenMs;
    return Math.max(0, Math.min(restedUntilMs - lastMs, this.#periodMs - intervalMs));
  }

  /** Runs `run` at the next shared wake-up, or as usual if the process wakes. Undefined if the caller needs an ordinary timer. */
  postpone(delayMs: number, run: () => void): Cancel | undefined {
    if (this.#parts.needsNoConsent) this.begin();
    if (!this.isResting || delayMs > this.#periodMs) return undefined;
    const postponed: Routine = { dueMs: this.#nowMs + delayMs, run };
    this.#routines.add(postponed);
    this.#armTick();
    return () => {
      this.#routines.delete(postponed);
      postponed.cancel?.();
    };
  }

  #armTick(): void {
    const { clock, timers } = this.#parts;
    this.#cancelTick ??= timers.after(untilSharedMs(clock.wallMs(), this.#periodMs), () => {
      this.#cancelTick = undefined;
      // A routine may cancel another one, or wake the process.
      for (const one of [...this.#routines]) if (this.#routines.delete(one)) one.run();
    });
  }

  get #nowMs(): number {
    return this.#parts.clock.monotonicMs();
  }
}

/**
 * The delay until the next multiple of `periodMs` on the wall clock. Checks that keep their pace during a rest use it to share
 * their wake-ups. The wall clock only chooses the phase. If it jumps, the delay is still at most one period.
 */
export function untilSharedMs(wallMs: number, periodMs: number): number {
  return periodMs + EARLY_MS - (Math.abs(wallMs + EARLY_MS) % periodMs);
}

export interface RestingRuntime {
  readonly timers: RestTimers;
  readonly rest: Rest;
}

/** Sets the timer of a periodic check, which waits for the next shared wake-up while the process rests. */
export function routine({ timers, rest }: RestingRuntime, periodMs: number, run: () => void): Cancel {
  const postponed = periodMs >= ROUTINE_MS_MIN ? rest.postpone(periodMs, run) : undefined;
  return postponed ?? timers.after(nextRunMs(timers, periodMs), run);
}

/** The pause in a loop of periodic checks. The signal ends it early. */
export function routinePause(runtime: RestingRuntime, periodMs: number, signal?: AbortSignal): Promise<void> {
  const timers = { after: (delayMs: number, run: () => void) => routine(runtime, delayMs, run) };
  return signal ? pause(timers, periodMs, signal) : sleep(timers, periodMs);
}
