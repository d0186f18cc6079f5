/** Decides whether a write to a nearly full disk fails, or waits for the space that automatic purging frees (P60). */
import { codeOf, QdfsError } from "../../../core/base/errors.ts";
import { FREE_INODES_MIN, inodeGoalOf } from "../../../core/base/inodes.ts";
import { BoundedCache } from "../../../core/base/memory/bounded-cache.ts";
import { FREE_BYTES_MIN, FREEING_WAIT_MS, REUSABLE_BYTES_MIN } from "../../../core/limits.ts";
import type { CandidateSearch } from "./candidate-search.ts";
import type { Obstacles } from "./obstacles.ts";
import type { PurgedSpace } from "./purged-space.ts";
import type { Purger } from "./purger.ts";
import { REST_WHILE_WRITES_WAIT, type ScanSchedule } from "./scan-schedule.ts";
import type { AutoPurgeParts, Shortage } from "./shortage.ts";

/** How long a chunk waits for a scan if the previous scan has found nothing, and how many waiting chunks are remembered. */
const SCAN_WAIT = { msMax: 5_000, chunksMax: 4_096 };

/** The parts of automatic purging that tell how soon there will be space. */
interface Purging {
  readonly shortage: Shortage;
  readonly schedule: ScanSchedule;
  readonly search: CandidateSearch;
  readonly purger: Purger;
  readonly purged: PurgedSpace;
  readonly obstacles: Obstacles;
  /** Begins a round. */
  wake(): void;
}

export class Admission {
  readonly #parts: AutoPurgeParts;
  readonly #purging: Purging;
  /** Since when each chunk has waited for a scan (monotonic). */
  readonly #waitingSinceMs = new BoundedCache<string, number>(SCAN_WAIT.chunksMax);

  constructor(parts: AutoPurgeParts, purging: Purging) {
    this.#parts = parts;
    this.#purging = purging;
  }

  /**
   * Runs the write of a chunk or shard, unless the disk is nearly full and space may be about to become free.
   * @throws QdfsError OVERLOADED with `isFreeing`: the writer should try again; and what `write` throws
   */
  async admit<Result>(chunk: string, write: () => Promise<Result>): Promise<Result> {
    const { chunks, files, maps } = this.#parts;
    const { shortage } = this.#purging;
    const { autoPurge, chunkSizeBytes } = maps.map.policy;
    if (!autoPurge) return await write();
    const { spareBytes, lowBytes, tightBytes } = shortage.space();
    if (spareBytes < Math.min(lowBytes, tightBytes + chunks.inFlight * chunkSizeBytes) && this.#shouldWait(chunk))
      throw this.#busy();
    try {
      return await write();
    } catch (error) {
      if (codeOf(error) !== "STORAGE_FULL") throw error;
      await this.#parts.release.estimate();
      const leftBytes = shortage.space().spareBytes;
      const inodes = files.inodes();
      const hasRoom = leftBytes >= 0 && inodes.free >= FREE_INODES_MIN;
      const isLow = leftBytes < lowBytes || inodes.free < inodeGoalOf(inodes).low;
      throw (shortage.wasFull && hasRoom) || (isLow && this.#shouldWait(chunk)) ? this.#busy() : error;
    }
  }

  /** Whether a small write that this full disk has refused is worth another try. Like a chunk, it may start a scan. */
  expectsRoomFor(operationId: string): boolean {
    const { files, maps, store } = this.#parts;
    const hasRoomAtNextCheck = files.freeBytes() >= FREE_BYTES_MIN || store.reusableBytes() >= REUSABLE_BYTES_MIN;
    if (hasRoomAtNextCheck) return true;
    if (!maps.map.policy.autoPurge || !this.#shouldWait(operationId)) return false;
    this.#wakeForWriter();
    return true;
  }

  /** Whether enough space for new chunks is known to become free within the time for which a writer waits. */
  get isFreeing(): boolean {
    if (!this.#parts.maps.map.policy.autoPurge) return false;
    const { purger, shortage } = this.#purging;
    if (purger.isPurging) return true;
    let { spareBytes } = shortage.space();
    for (const sizeBytes of this.#sizesFreedBy(this.#nowMs + FREEING_WAIT_MS)) {
      spareBytes += sizeBytes;
      if (spareBytes >= 0) return true;
    }
    return false;
  }

  /** A purged version may be counted twice, because its chunks are also released. That errs on the side of waiting. */
  *#sizesFreedBy(limitMs: number): Generator<number, undefined> {
    const { release, store } = this.#parts;
    const { obstacles, purged, search, shortage } = this.#purging;
    yield* purged.sizesFreedBy(limitMs);
    yield* search.dropped.sizesFreedBy(limitMs);
    yield* release.sizesFreedBy(limitMs);
    if (!shortage.isLowOnBytes && !shortage.isLowOnInodes) return; // no further candidate will be purged
    const takesSmall = shortage.isLowOnBytes && !store.needsRewrite();
    let isUnderWay = search.hasPurged;
    for (const candidate of search.candidates) {
      const isSoon = candidate.sample === undefined ? takesSmall : candidate.dueMs <= limitMs;
      if (!isSoon || obstacles.blocks(candidate)) continue;
      isUnderWay = true;
      yield candidate.sizeBytes;
    }
    // The lists are only the beginning of a trash of unknown size.
    if (isUnderWay && (search.large.hasSpared || search.large.hasMore || (takesSmall && search.small.hasMore)))
      yield Number.POSITIVE_INFINITY;
  }

  /** Whether a chunk should wait for space, or for a scan that may find some. It waits for only one scan that finds nothing. */
  #shouldWait(chunk: string): boolean {
    if (this.isFreeing) {
      this.#waitingSinceMs.set(chunk, this.#nowMs);
      return true;
    }
    const { schedule, search, shortage } = this.#purging;
    const hasUnusedCandidates = search.candidates.length > 0 && !shortage.isLowOnBytes;
    // Overwrites of small files can fill a disk with old versions during the shortest rest.
    const mayFindMore =
      search.hasPurged || hasUnusedCandidates || schedule.hasChanged || schedule.hasRested(REST_WHILE_WRITES_WAIT);
    const sinceMs = this.#waitingSinceMs.get(chunk) ?? (mayFindMore ? this.#nowMs : undefined);
    if (sinceMs === undefined) return false;
    this.#waitingSinceMs.set(chunk, sinceMs);
    return schedule.searchedMs <= sinceMs && this.#nowMs - sinceMs < (search.hasPurged ? FREEING_WAIT_MS / 2 : SCAN_WAIT.msMax);
  }

  #wakeForWriter(): void {
    this.#purging.shortage.hasWaitingWriter = true;
    this.#purging.wake();
  }

  #busy(): QdfsError {
    this.#wakeForWriter();
    return new QdfsError("OVERLOADED", "the disk is nearly full, and deleted data is being purged", { isFreeing: true });
  }

  get #nowMs(): number {
    return this.#parts.runtime.clock.monotonicMs();
  }
}
