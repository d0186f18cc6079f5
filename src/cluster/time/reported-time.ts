/** The cluster time in a process that takes it from servers: a SuperNode, a gateway or another client (P59). */
import type { Clock } from "../../ports.ts";
import { isPossibleTime, middleOf } from "./agreement.ts";
import { elapsedClock } from "./running-time.ts";

/** An answer that took longer is ignored. A system clock that is this close to the reported time is used as it is. */
const DELAY_MS_MAX = 3_000;
/** A server's report is dropped when another one is this much newer. */
const REPORT_KEPT_MS = 3_000;

export class ReportedTime {
  readonly #clock: Clock;
  readonly #elapsedMs: () => number;
  readonly #reports = new Map<string | number, { readonly offsetMs: number; readonly atMs: number }>();
  #offsetMs: number | undefined;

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
    return Math.abs(systemMs - reportedMs) <= DELAY_MS_MAX ? systemMs : reportedMs;
  };

  /** Call this before a request to `server`, and pass the time in its answer to the returned function. */
  expect(server: string | number): (timeMs: number | undefined) => void {
    const askedAtMs = this.#elapsedMs();
    return (timeMs = 0) => {
      const atMs = this.#elapsedMs();
      if (!isPossibleTime(timeMs) || atMs - askedAtMs > DELAY_MS_MAX) return;
      this.#reports.set(server, { offsetMs: timeMs - atMs, atMs });
      for (const [other, report] of this.#reports) if (atMs - report.atMs > REPORT_KEPT_MS) this.#reports.delete(other);
      this.#offsetMs = middleOf([...this.#reports.values()].map(({ offsetMs }) => offsetMs));
    };
  }
}
