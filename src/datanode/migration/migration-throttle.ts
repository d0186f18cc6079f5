/**
 * Limits the speed of a migration, so that clients do not notice it. It also never exceeds the configured limits.
 *
 * Every migrated file begins with a settle. A settle costs the same as a strong read: a small request to a quorum, through the
 * same queues, disks and processors as client requests. So its duration shows what clients experience. The baseline is the
 * shortest median of a window of settles. A median ignores single outliers. If many settles in a window take twice the baseline,
 * the migration slows down at once. Otherwise it speeds up gradually. Several migrations share the capacity in this way without
 * communicating. The baseline rises slowly, so a network that has become slower for good is accepted after a while.
 *
 * While no client keeps a DataNode busy, slow settles are caused by the migration itself, and nobody gains from slowing it down.
 * It then runs at the configured limits, as soon as the first window has measured the baseline.
 */
import { MIGRATION_BYTES_PER_SEC, MIGRATION_FILES_PER_SEC } from "../../limits.ts";
import { RateLimit } from "../../workers/rate-limit.ts";
import type { Worker } from "../../workers/worker.ts";

/**
 * Share of the limits per second at which copying begins (25 files per second), and its minimum however slow everything is (8).
 */
export const MIGRATION_SHARE_FIRST = 1 / 80;
export const MIGRATION_SHARE_MIN = 1 / 250;
/** Number of settles in a window. */
const WINDOW = 16;
/** This share of a window must be about as quick as the baseline, or the migration slows down. */
const CALM = 0.875;
const STRETCH_MAX = 2;
/** Shorter durations are treated as equal. Clients do not notice them, and clocks are not that precise. */
const FELT_MS = 0.5;
const SLOWER = 0.6;
const FASTER = 1.15;
/** Growth of the baseline per window. */
const FORGET = 1.01;
/** Lower bound for the share of the byte limit: a chunk is one request, however large it is. */
const BYTES_SHARE_MIN = 1 / 8;

export class MigrationThrottle {
  readonly #worker: Worker;
  readonly #files: RateLimit;
  readonly #bytes: RateLimit;
  /** The share of the limits that is used while clients are busy. */
  busyShare = MIGRATION_SHARE_FIRST;
  #shortestMs = Number.POSITIVE_INFINITY;
  #tookMs: number[] = [];

  /** The worker's `busyShare` must return that of this throttle. */
  constructor(worker: Worker) {
    this.#worker = worker;
    this.#files = new RateLimit(worker, MIGRATION_FILES_PER_SEC, () => this.share);
    this.#bytes = new RateLimit(worker, MIGRATION_BYTES_PER_SEC, () => Math.max(worker.share, BYTES_SHARE_MIN));
  }

  /** The share of the limits that is used now, between MIGRATION_SHARE_MIN and 1. */
  get share(): number {
    return Number.isFinite(this.#shortestMs) ? this.#worker.share : this.busyShare;
  }

  /** Resolves when one more file may be migrated. */
  file(): Promise<void> {
    return this.#files.spend(1);
  }

  /** Resolves when this many more bytes may be fetched. */
  bytes(count: number): Promise<void> {
    return this.#bytes.spend(count);
  }

  /** Runs a settle and measures how long it takes. */
  async settling<T>(settle: () => Promise<T>): Promise<T> {
    const sinceMs = this.#worker.runtime.clock.monotonicMs();
    const settled = await settle();
    this.#took(this.#worker.runtime.clock.monotonicMs() - sinceMs);
    return settled;
  }

  #took(ms: number): void {
    this.#tookMs.push(Math.max(ms, FELT_MS));
    if (this.#tookMs.length < WINDOW) return;
    const sorted = this.#tookMs.sort((a, b) => a - b);
    const [median = 0, calm = 0] = [sorted[WINDOW / 2], sorted[WINDOW * CALM]];
    this.#tookMs = [];
    const { hasClients } = this.#worker;
    // At full speed, the migration's own queues would raise the baseline.
    this.#shortestMs = Math.min(this.#shortestMs * (hasClients ? FORGET : 1), median);
    if (!hasClients) return;
    const factor = calm > STRETCH_MAX * this.#shortestMs ? SLOWER : FASTER;
    this.busyShare = Math.min(1, Math.max(MIGRATION_SHARE_MIN, this.busyShare * factor));
  }
}
