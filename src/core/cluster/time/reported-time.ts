/** The cluster time in a process that takes it from servers: a SuperNode, a gateway or another client (P59). */
import type { Clock } from "../../ports.ts";
import { isPossibleTime, middleOf } from "./agreement.ts";
import { elapsedClock, type RunningTime, runningFrom } from "./running-time.ts";

/** An answer that took longer is ignored. A system clock that is this close to the reported time is used as it is. */
const DELAY_MS_MAX = 3_000;
/** A server's report is dropped when another one is this much newer. */
const REPORT_KEPT_MS = 3_000;

export class ReportedTime {
  readonly #clock: Clock;
  readonly #elapsedMs: () => number;
  readonly #reports = new Map<string | number, { readonly offsetMs: number; readonly atMs: number }>();
  #offsetMs: number | undefined;
  /** The period of the last request that was sent at rest, and when it was answered. */
  #rested = { forMs: 0, atMs: 0 };
  /** The servers' system clock, in a cluster without a vote. "own": ours showed the same time, so its steps count at once. */
  #serverClock: RunningTime | "own" | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#elapsedMs = elapsedClock(clock);
  }

  get isKnown(): boolean {
    return this.#offsetMs !== undefined;
  }

  /** The median of the latest reports, plus the time since. Without any, the system clock. */
  readonly nowMs = (): number => {
    const systemMs = this.#clock.wallMs();
    if (this.#offsetMs === undefined) return systemMs;
    const reportedMs = Math.floor(this.#offsetMs + this.#elapsedMs());
    const hasSteppedAhead = this.#serverClock === "own" && systemMs > reportedMs && isPossibleTime(systemMs);
    return hasSteppedAhead || Math.abs(systemMs - reportedMs) <= DELAY_MS_MAX ? systemMs : reportedMs;
  };

  /** The time for signatures, links and sessions. Without a vote, it is the servers' system clock, unless that is absurd. */
  readonly signingMs = (): number => {
    const clockMs = this.#serverClock === "own" ? this.#clock.wallMs() : (this.#serverClock?.() ?? 0);
    return isPossibleTime(clockMs) ? clockMs : this.nowMs();
  };

  /**
   * Call this before a request to `server`, and pass the time in its answer to the returned function. If the cluster has no vote,
   * also pass the server's system clock. `restMs` is the period of a resting cluster, whose servers report that much more rarely.
   * `heldMs` is the time for which the server has held the request before it read its clock.
   */
  expect(server: string | number, restMs = 0): (timeMs: number | undefined, systemMs?: number, heldMs?: number) => void {
    const askedAtMs = this.#elapsedMs();
    return (timeMs = 0, systemMs?: number, heldMs = 0) => {
      const atMs = this.#elapsedMs();
      if (!isPossibleTime(timeMs) || atMs - askedAtMs - Math.min(heldMs, restMs) > DELAY_MS_MAX) return;
      if (systemMs === undefined) this.#serverClock = undefined;
      else if (Math.abs(systemMs - this.#clock.wallMs()) <= DELAY_MS_MAX) this.#serverClock = "own";
      else this.#serverClock = runningFrom(systemMs, this.#elapsedMs);
      this.#reports.set(server, { offsetMs: timeMs - atMs, atMs });
      if (restMs > 0) this.#rested = { forMs: restMs, atMs };
      const keptMs = REPORT_KEPT_MS + (atMs - this.#rested.atMs <= REPORT_KEPT_MS ? this.#rested.forMs : 0);
      for (const [other, report] of this.#reports) if (atMs - report.atMs > keptMs) this.#reports.delete(other);
      this.#offsetMs = middleOf([...this.#reports.values()].map(({ offsetMs }) => offsetMs));
    };
  }
}
