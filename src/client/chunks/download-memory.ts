/**
 * The memory for fetched bytes, which all downloads of a client share. When it runs short, the bytes that slow readers have not
 * taken are dropped, and are fetched again later. If that is not enough, downloads fetch less at a time (download-window.ts).
 */

import { Semaphore } from "../../core/base/concurrency/semaphore.ts";
import { QdfsError } from "../../core/base/errors.ts";
import { BufferPool } from "../../core/base/memory/buffer-pool.ts";
import { limitToBudget } from "../../core/base/memory/memory-budget.ts";
import { CHUNK_MEMORY_WAIT_MS, DOWNLOAD_BYTES_MAX, MIB } from "../../core/limits.ts";
import type { Clock, Runtime, Timers } from "../../core/ports.ts";

/** A reader that has spent this long on one fetched span is slow. */
export const SLOW_READER_MS = 500;
/** The memory counts as contended for this long after it was short. */
const CONTENDED_MS = 5_000;
/**
 * While the memory is contended, this many downloads of each kind fetch at a time. Without a limit, their requests
 * would fill the sessions to the DataNodes, and the requests of other clients would time out behind them.
 */
const TURNS = 16;
/**
 * The kinds of downloads, and how full each may make the memory, so that slow ones leave room for fast ones. The speed of a new
 * download is `unknown` at first, because socket buffers take its first megabytes at once. A prefetch counts as `slow`.
 */
const FULLNESS_MAX = { slow: 5 / 8, unknown: 11 / 16, fast: 15 / 16, small: 1 } as const;
export type DownloadKind = keyof typeof FULLNESS_MAX;
/** How much memory of finished downloads is pooled for reuse: the large chunks of two. */
const KEPT_BYTES_MAX = 64 * MIB;

interface Reclaimable {
  /** Drops what the reader has not taken yet, and gives its memory back. */
  reclaim(): void;
}

export class DownloadMemory {
  readonly buffers = new BufferPool(KEPT_BYTES_MAX);
  readonly bytesMax: number;
  readonly #clock: Clock;
  readonly #timers: Timers;
  readonly #turns = {
    slow: new Semaphore(TURNS),
    unknown: new Semaphore(TURNS),
    fast: new Semaphore(TURNS),
    small: new Semaphore(2 * TURNS),
  };
  /** The downloads that are waiting for their readers, and since when. The oldest comes first. */
  readonly #waiting = new Map<Reclaimable, number>();
  #usedBytes = 0;
  #lentBytes = 0;
  #shortAtMs = Number.NEGATIVE_INFINITY;

  constructor(
    { clock, timers }: Pick<Runtime, "clock" | "timers">,
    bytesMax: number = limitToBudget("downloads", DOWNLOAD_BYTES_MAX),
  ) {
    this.#clock = clock;
    this.#timers = timers;
    this.bytesMax = bytesMax;
  }

  get usedBytes(): number {
    return this.#usedBytes;
  }

  /** Whether the memory has recently been short, or there is less than 1 MiB for each waiting download. */
  get isContended(): boolean {
    return this.#waiting.size > this.bytesMax / MIB || this.#clock.monotonicMs() < this.#shortAtMs + CONTENDED_MS;
  }

  /** Waits until a download of this kind may fetch. Returns the function that ends its turn. @throws QdfsError OVERLOADED */
  async turn(kind: DownloadKind): Promise<() => void> {
    const turns = this.#turns[kind];
    if (await turns.request(1, this.#timers, CHUNK_MEMORY_WAIT_MS).granted) return () => turns.give();
    throw new QdfsError("OVERLOADED", "too many downloads are waiting for their next bytes");
  }

  /** Returns false if there is no room. */
  take(sizeBytes: number, kind: DownloadKind): boolean {
    const usedBytesMax = this.bytesMax * FULLNESS_MAX[kind] - sizeBytes;
    if (usedBytesMax < 0) return false;
    const nowMs = this.#clock.monotonicMs();
    for (const [download, sinceMs] of this.#waiting) {
      if (this.#usedBytes <= usedBytesMax || nowMs - sinceMs < SLOW_READER_MS) break;
      this.#waiting.delete(download);
      this.#shortAtMs = nowMs;
      download.reclaim();
    }
    if (this.#usedBytes > usedBytesMax) {
      if (kind !== "slow") this.#shortAtMs = nowMs;
      return false;
    }
    this.buffers.shrinkTo(this.bytesMax - this.#usedBytes);
    this.#usedBytes += sizeBytes;
    return true;
  }

  /** Like `take`, but only if nobody else is short of memory. It reclaims nothing. */
  takeSpare(sizeBytes: number): boolean {
    return !this.isContended && this.#usedBytes + sizeBytes <= this.bytesMax * FULLNESS_MAX.slow && this.take(sizeBytes, "slow");
  }

  give(sizeBytes: number): void {
    this.#usedBytes -= sizeBytes;
  }

  /** Whether a reader may get a span without a copy. Lent memory cannot be reclaimed, so only a part of the memory is lent. */
  lend(sizeBytes: number, isSmall: boolean): boolean {
    if (this.#lentBytes + sizeBytes > this.bytesMax * (isSmall ? 5 / 8 : 1 / 2)) return false;
    this.#lentBytes += sizeBytes;
    return true;
  }

  endLoan(sizeBytes: number): void {
    this.#lentBytes -= sizeBytes;
  }

  /** The download's memory may be reclaimed between this call and `endWait`. */
  beginWait(download: Reclaimable): void {
    this.#waiting.set(download, this.#clock.monotonicMs());
  }

  endWait(download: Reclaimable): void {
    this.#waiting.delete(download);
  }
}
