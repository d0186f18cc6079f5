/**
 * Notes who calls a server of a secure cluster, so that an operator finds tokens that nobody uses. DataNodes report that to the
 * SuperNode with their heartbeats, about once an hour for each caller.
 */
import type { Clock } from "../ports.ts";

const PERIOD_MS = 3_600_000;
/** Maximum number of callers in one report. The rest follow in later reports. */
const REPORTED_MAX = 100;

export class RecentCallers {
  readonly #clock: Clock;
  /** Ids of the keys that were used in this period, each of which belongs to an account. */
  readonly #known = new Set<string>();
  #periodEndsMs: number;
  /** The ids that were not reported yet, or whose report may have been lost. */
  readonly #waiting = new Set<string>();
  #reported: readonly string[] = [];

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#periodEndsMs = clock.monotonicMs() + PERIOD_MS;
  }

  /** Called for each request. */
  saw(keyId: string): void {
    if (this.#known.has(keyId)) return;
    this.#known.add(keyId);
    this.#waiting.add(keyId);
  }

  /** The next callers to report. `wasHeard`: the previous report was delivered. */
  report(wasHeard: boolean): readonly string[] {
    if (wasHeard) for (const keyId of this.#reported) this.#waiting.delete(keyId);
    this.#reported = this.#waiting.size === 0 ? [] : [...this.#waiting].slice(0, REPORTED_MAX);
    const nowMs = this.#clock.monotonicMs();
    if (nowMs >= this.#periodEndsMs) {
      this.#known.clear();
      this.#periodEndsMs = nowMs + PERIOD_MS;
    }
    return this.#reported;
  }
}
