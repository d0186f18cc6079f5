/** Decides when the lease of another mount may be taken over (P52). */
import { BoundedCache } from "../../base/bounded-cache.ts";
import { LEASE_MS } from "../../limits.ts";
import type { Lease } from "../../wire/messages.ts";

/** A holder renews its lease this often. */
export const RENEW_MS = 2_000;
/** A live holder changes its lease within this time, so nobody is taken for dead who was watched for less. */
const ANSWER_MS = RENEW_MS + 1_000;
const WATCHED_MAX = 8_192;

/** `undecided`: a few more seconds of watching will show whether the holder is dead, or gives way. */
export type Verdict = "holds" | "undecided" | "dead";

/** All times are by this mount's monotonic clock. */
interface Watched {
  readonly serial: number;
  readonly firstSeenMs: number;
  /** Since when it was seen without a long gap. During a gap, the cluster may have been unable to take renewals. */
  readonly steadySinceMs: number;
  readonly lastSeenMs: number;
}

export class TakeoverWatch {
  readonly #watched = new BoundedCache<string, Watched>(WATCHED_MAX);

  /** `seenMs`: when the read began that showed the lease. `ownAtMs`: the coordinator's time in this mount's own lease. */
  judge({ id, serial, atMs, sole, mapped }: Lease, seenMs: number, ownAtMs: number | undefined): Verdict {
    const known = this.#watched.get(id);
    const before = known?.serial === serial ? known : undefined;
    const firstSeenMs = before?.firstSeenMs ?? seenMs;
    const steadySinceMs = before !== undefined && seenMs - before.lastSeenMs <= ANSWER_MS ? before.steadySinceMs : seenMs;
    this.#watched.set(id, { serial, firstSeenMs, steadySinceMs, lastSeenMs: seenMs });
    const isExpired = seenMs - firstSeenMs >= LEASE_MS || (ownAtMs !== undefined && ownAtMs - atMs >= LEASE_MS);
    if (seenMs - steadySinceMs >= ANSWER_MS) return isExpired ? "dead" : "holds";
    return isExpired || (sole && !mapped) ? "undecided" : "holds";
  }
}
