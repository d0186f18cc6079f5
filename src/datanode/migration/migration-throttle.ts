/**
 * Limits the speed of a rebalancing, so that clients do not notice it. It also never exceeds the operator's limit on bytes.
 *
 * Every migrated file begins with a settle. A settle costs the same as a strong read: a small request to a quorum, through the
 * same queues, disks and processors as client requests. So its duration shows what clients experience. The baseline is the
 * shortest median of a window of settles. A median ignores single outliers. If many settles in a window take twice the baseline,
 * the migration slows down at once. Otherwise it speeds up gradually. Several migrations share the capacity in this way without
 * communicating. The baseline rises slowly, so a network that has become slower permanently is accepted after a while.
 *
 * While no client keeps a DataNode busy, slow settles are caused by the migration itself, and nobody gains from slowing it down.
 * Only the limit on bytes applies then, as soon as the first window has measured the baseline.
 *
 * A rebuild (rebuild.ts) is urgent. Only the operator limits its bytes, and clients slow down its files much less.
 */
import { MIB, MIGRATION_BYTES_PER_SEC, MIGRATION_FILES_PER_SEC } from "../../core/limits.ts";
import { RateLimit } from "../../core/workers/rate-limit.ts";
import type { Worker } from "../../core/workers/worker.ts";

/**
 * The share of MIGRATION_FILES_PER_SEC at which copying begins, and its minimum however slow everything is. These 50 files per
 * second take about 1 % of a DataNode's time.
 */
export const MIGRATION_SHARE_MIN = 1 / 40;
/** The same minimum for a rebuild. */
const REBUILD_SHARE_MIN = 1 / 4;
/** Number of settles in a window. */
const WINDOW = 16;
/** This share of a window must be about as quick as the baseline, or the migration slows down. */
const CALM = 0.875;
const STRETCH_MAX = 2;
/** Shorter durations are treated as equal. Clients do not notice them, and clocks are not that precise. */
const FELT_MS = 0.5;
const SLOWER = 0.6;
const FASTER = 1.05;
/** Growth of the baseline per second, and the most seconds that one window counts for. */
const FORGET = 1.005;
const WINDOW_SEC_MAX = 2;
/** While clients are active, the limit on bytes is this share of the operator's, and slow settles lower it further. */
const BYTES_BUSY_SHARE = 1 / 4;
/** Clients never lower the limit on bytes below this: a chunk is one request, however large it is. */
const BYTES_PER_SEC_MIN = 8 * MIB;

export class MigrationThrottle {
  readonly #worker: Worker;
  readonly #files: RateLimit;
  readonly #rebuiltFiles: RateLimit;
  readonly #rebalancedBytes: RateLimit;
  /** The operator's limit, which rebuilds and rebalancings share. */
  readonly #allBytes: RateLimit;
  readonly #bytesPerSec: number;
  /** The share of the limits that is used while clients are busy. */
  busyShare = MIGRATION_SHARE_MIN;
  #shortestMs = Number.POSITIVE_INFINITY;
  #tookMs: number[] = [];
  #windowEndedMs = 0;

  /** `limitBytesPerSec` is the operator's limit, if there is one. */
  constructor(worker: Worker, limitBytesPerSec?: number) {
    const bytesPerSec = limitBytesPerSec ?? MIGRATION_BYTES_PER_SEC;
    this.#worker = worker;
    this.#bytesPerSec = bytesPerSec;
    this.#files = new RateLimit(worker, MIGRATION_FILES_PER_SEC, () => this.busyShare);
    this.#rebuiltFiles = new RateLimit(worker, MIGRATION_FILES_PER_SEC, () => Math.max(this.busyShare, REBUILD_SHARE_MIN));
    this.#allBytes = new RateLimit(worker, limitBytesPerSec ?? Number.POSITIVE_INFINITY, () => 1);
    const leastShare = Math.min(1, BYTES_PER_SEC_MIN / bytesPerSec);
    this.#rebalancedBytes = new RateLimit(worker, bytesPerSec, () =>
      worker.hasClients ? Math.max(BYTES_BUSY_SHARE * this.busyShare, leastShare) : 1,
    );
  }

  /** Resolves when one more file may be migrated. */
  async file(isRebuild = false): Promise<void> {
    const limit = isRebuild ? this.#rebuiltFiles : this.#files;
    if (this.#worker.hasClients || !Number.isFinite(this.#shortestMs)) await limit.spend(1);
  }

  /** Resolves when this many more bytes may be fetched. */
  async bytes(count: number, isRebuild = false): Promise<void> {
    const limits = isRebuild ? [this.#allBytes] : [this.#allBytes, this.#rebalancedBytes];
    await Promise.all(limits.map((limit) => limit.spend(count)));
  }

  /** How many chunks may be fetched at a time. Bytes are counted after their transfer, so this bounds a burst to one second. */
  chunksAtOnce(chunkSizeBytes: number): number {
    return Math.max(1, Math.floor(this.#bytesPerSec / chunkSizeBytes));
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
    const nowMs = this.#worker.runtime.clock.monotonicMs();
    const growth = FORGET ** Math.min(WINDOW_SEC_MAX, (nowMs - this.#windowEndedMs) / 1_000);
    this.#windowEndedMs = nowMs;
    // At full speed, the migration's own queues would raise the baseline.
    this.#shortestMs = Math.min(this.#shortestMs * (hasClients ? growth : 1), median);
    if (!hasClients) return;
    const factor = calm > STRETCH_MAX * this.#shortestMs ? SLOWER : FASTER;
    this.busyShare = Math.min(1, Math.max(MIGRATION_SHARE_MIN, this.busyShare * factor));
  }
}
