/**
 * Tracks what keeps automatic purging from taking the oldest candidates (P60): DataNodes that do not answer, and purges that
 * fail. Most of these obstacles are gone within seconds, so newer data should not be purged because of them.
 */
import { BoundedCache } from "../../../core/base/memory/bounded-cache.ts";
import { configurationOf, partitionOf, replicasOf } from "../../../core/cluster/map/map.ts";
import { reaches, writeNeed } from "../../../core/register/quorum.ts";
import type { Candidate, ScanParts } from "./file-candidates.ts";

/** A disk that still has room waits this long for an obstacle to go away. */
const PATIENCE_MS = 60_000;
/** A candidate whose purge has failed `countMax` times is not tried again for `pauseMs`. */
const FAILURES = { countMax: 3, pauseMs: 30_000, knownMax: 8_192 };

export class Obstacles {
  readonly #parts: ScanParts;
  readonly #failures = new BoundedCache<string, { readonly count: number; readonly untilMs: number }>(FAILURES.knownMax);
  /** When the current series of obstacles began, and when one was last met (monotonic). */
  #firstMs = 0;
  #lastMs = Number.NEGATIVE_INFINITY;

  constructor(parts: ScanParts) {
    this.#parts = parts;
  }

  /** Whether it would be worth waiting for the end of an obstacle that purging met now. */
  get isWorthWaiting(): boolean {
    const nowMs = this.#parts.runtime.clock.monotonicMs();
    return nowMs - this.#lastMs > PATIENCE_MS || nowMs - this.#firstMs < PATIENCE_MS;
  }

  /** Notes that purging has met an obstacle. */
  meet(): void {
    const nowMs = this.#parts.runtime.clock.monotonicMs();
    if (nowMs - this.#lastMs > PATIENCE_MS) this.#firstMs = nowMs;
    this.#lastMs = nowMs;
  }

  noteFailure(candidate: Candidate): void {
    const untilMs = this.#parts.runtime.clock.monotonicMs() + FAILURES.pauseMs;
    this.#failures.set(candidate.key, { count: this.#failuresOf(candidate) + 1, untilMs });
  }

  /** Whether a purge of the candidate would fail now. */
  blocks(candidate: Candidate): boolean {
    const { maps, peers } = this.#parts;
    if (this.#failuresOf(candidate) >= FAILURES.countMax) return true;
    return candidate.targets.some(({ path }) => {
      const configuration = configurationOf(maps.map, partitionOf(maps.map, path));
      return !reaches(configuration, writeNeed, new Set(replicasOf(configuration).filter((node) => !peers.doubtful(node))));
    });
  }

  #failuresOf({ key }: Candidate): number {
    const known = this.#failures.get(key);
    return known !== undefined && this.#parts.runtime.clock.monotonicMs() < known.untilMs ? known.count : 0;
  }
}
