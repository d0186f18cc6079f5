/**
 * Lets the disks of an idle store sleep. Routine work, which searches for faults and garbage without a particular reason, runs
 * while the store is in use, and otherwise during the *daily maintenance*. Work that has a reason, such as a repair, never waits.
 *
 * All DataNodes begin their daily maintenance at midnight UTC, because the routine work of one reads the disks of the others.
 * Lifecycle rules expire objects at that time, too.
 */
import { DAY_MS } from "../base/units.ts";
import type { Clock } from "../ports.ts";

/**
 * Routine work begins for this long after the last use, and after the start of a maintenance run. It exceeds every worker's
 * interval.
 */
export const AWAKE_MS: number = 15 * 60_000;

/** The number of the last maintenance run that has begun by this wall time. */
export function maintenanceDayAt(wallMs: number): number {
  return Math.floor(wallMs / DAY_MS);
}

export class DailyMaintenance {
  readonly #clock: Clock;
  #number: number;
  #usage = "";
  /** When the store was last used, and when it was last used or a maintenance run began (monotonic). A start counts as a use. */
  #usedMs: number;
  #wokenMs: number;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#number = maintenanceDayAt(clock.wallMs());
    this.#usedMs = clock.monotonicMs();
    this.#wokenMs = this.#usedMs;
  }

  /** Call this regularly, with a text that changes whenever the store is used. */
  observe(usage: string): void {
    const [nowMs, number] = [this.#clock.monotonicMs(), maintenanceDayAt(this.#clock.wallMs())];
    if (usage !== this.#usage) this.#usedMs = nowMs;
    if (usage !== this.#usage || number !== this.#number) this.#wokenMs = nowMs;
    this.#usage = usage;
    this.#number = number;
  }

  /** The number of the last maintenance run. */
  get number(): number {
    return this.#number;
  }

  /** The wall time at which the next maintenance run begins. */
  get nextAtMs(): number {
    return (this.#number + 1) * DAY_MS;
  }

  /** Whether the store has not been used for a while. */
  get isIdle(): boolean {
    return this.#clock.monotonicMs() - this.#usedMs >= AWAKE_MS;
  }

  /** Whether routine work may begin now. */
  get isAwake(): boolean {
    return this.#clock.monotonicMs() - this.#wokenMs < AWAKE_MS;
  }

  /** Like `isAwake`, but also true if a long round that began at this monotonic time has outlasted a use or a maintenance run. */
  allowsRoundAfter(beganMs: number): boolean {
    return this.isAwake || this.#wokenMs > beganMs;
  }
}
