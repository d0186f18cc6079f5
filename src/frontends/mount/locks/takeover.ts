/** Decides when the lease of another mount may be taken over (P52). */
import { BoundedCache } from "../../../core/base/memory/bounded-cache.ts";
import type { Lease } from "../../../core/wire/generated/messages.ts";

const WATCHED_MAX = 8_192;

/** `undecided`: a few more seconds of watching will show whether the holder is dead, or gives way. */
export type Verdict = "holds" | "undecided" | "dead";

/** All times are by this mount's monotonic clock. */
interface Watched {
  readonly serial: number;
  readonly firstSeenMs: number;
  /**
   * Since when the lease has been observed without a long gap. During a gap, the cluster may have been unable to accept renewals.
   */
  readonly steadySinceMs: number;
  readonly lastSeenMs: number;
}

export class TakeoverWatch {
  readonly #watched = new BoundedCache<string, Watched>(WATCHED_MAX);
  readonly #leaseMs: number;
  /**
   * A live holder renews its lease within this time, so a holder is declared dead only after being watched at least this long.
   */
  readonly #answerMs: number;

  constructor(leaseMs: number, renewMs: number) {
    this.#leaseMs = leaseMs;
    this.#answerMs = 1.5 * renewMs;
  }

  /** `seenMs`: when the read began that showed the lease. `ownAtMs`: the coordinator's time in this mount's own lease. */
  judge({ id, serial, atMs, sole, mapped }: Lease, seenMs: number, ownAtMs: number | undefined): Verdict {
    const known = this.#watched.get(id);
    const before = known?.serial === serial ? known : undefined;
    const firstSeenMs = before?.firstSeenMs ?? seenMs;
    const steadySinceMs = before !== undefined && seenMs - before.lastSeenMs <= this.#answerMs ? before.steadySinceMs : seenMs;
    this.#watched.set(id, { serial, firstSeenMs, steadySinceMs, lastSeenMs: seenMs });
    const isExpired = seenMs - firstSeenMs >= this.#leaseMs || (ownAtMs !== undefined && ownAtMs - atMs >= this.#leaseMs);
    if (seenMs - steadySinceMs >= this.#answerMs) return isExpired ? "dead" : "holds";
    return isExpired || (sole && !mapped) ? "undecided" : "holds";
  }
}
