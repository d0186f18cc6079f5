/**
 * Automatic purging (P60): when the disk runs low on bytes or inodes, dropped versions, deleted files and old versions
 * give way to new data. Each round first frees what nobody can read any more: free pages of the database, and dropped versions.
 * If that is not enough, it has the oldest candidates of a scan (candidate-scan.ts) purged by their coordinators
 * (reclaim-service.ts). Chunks are deleted by P22.
 *
 * Before the disk is low, `--keep-free` lets the writes of clients push out as much old data as they add (write-credit.ts).
 *
 * This file has the order of a round. It measures (shortage.ts), searches (candidate-search.ts, scan-schedule.ts), chooses
 * (batch-choice.ts) and purges (purger.ts). Meanwhile, admission.ts lets writes wait for the space.
 */
import { SMALL_TRASH_SHARE } from "../../../core/cluster/capacity/keep-free.ts";
import { tombstoneGraceMs } from "../../../core/cluster/retention/retention.ts";
import type { Worker } from "../../../core/workers/worker.ts";
import { fileSystemSpaceOf } from "../../health/disk-usage.ts";
import { Admission } from "./admission.ts";
import { type Choice, type Listing, lowDiskBatch, pushedOutBatch, sizeOf } from "./batch-choice.ts";
import { CandidateSearch } from "./candidate-search.ts";
import { ClientWrites } from "./client-writes.ts";
import { Obstacles } from "./obstacles.ts";
import { PurgedSpace } from "./purged-space.ts";
import { Purger } from "./purger.ts";
import { IDLE, ScanSchedule } from "./scan-schedule.ts";
import { type AutoPurgeParts, Shortage } from "./shortage.ts";

export class AutoPurge {
  readonly #parts: AutoPurgeParts;
  readonly #worker: Worker;
  readonly #purged: PurgedSpace;
  readonly #obstacles: Obstacles;
  readonly #shortage: Shortage;
  readonly #schedule: ScanSchedule;
  readonly #search: CandidateSearch;
  readonly #purger: Purger;
  readonly admission: Admission;
  readonly writes: ClientWrites;
  #isInRound = false;
  /** Whether the last round has found less free space than `--keep-free` asks for. */
  isBelowKeepFree = false;

  constructor(parts: AutoPurgeParts) {
    const worker = parts.workers.add({ name: "auto-purge", unit: "versions", step: () => this.#step() });
    const purged = new PurgedSpace(parts);
    const obstacles = new Obstacles(parts);
    const shortage = new Shortage(parts, purged);
    const schedule = new ScanSchedule(parts, shortage);
    const search = new CandidateSearch(parts, worker, shortage, schedule, obstacles);
    const purger = new Purger(parts, worker, search, purged, obstacles);
    this.admission = new Admission(parts, { shortage, schedule, search, purger, purged, obstacles, wake: () => this.#wake() });
    this.writes = new ClientWrites(parts);
    this.#parts = parts;
    this.#worker = worker;
    this.#purged = purged;
    this.#obstacles = obstacles;
    this.#shortage = shortage;
    this.#schedule = schedule;
    this.#search = search;
    this.#purger = purger;
  }

  /** Called with each periodic check of the disk. */
  tick({ isFull }: { readonly isFull: boolean }): void {
    this.#shortage.wasFull = isFull;
    this.#wake();
  }

  /** How far back deleted and replaced data is complete, if purges for this disk have made that less than the setting; or 0. */
  get trashReachMs(): number {
    const { maps, runtime, store } = this.#parts;
    const { purgedThroughMs = 0 } = store.diskState;
    if (purgedThroughMs === 0) return 0;
    const reachMs = Math.max(1, Math.floor(runtime.clock.wallMs() - purgedThroughMs));
    return reachMs < tombstoneGraceMs(maps.map.policy) ? reachMs : 0;
  }

  #wake(): void {
    if (this.#parts.maps.map.policy.autoPurge && !this.#isInRound) this.#worker.wake();
  }

  async #step(): Promise<boolean> {
    this.#isInRound = true;
    const hasMore = await this.#round().catch((error) => this.#worker.recordOrThrow(error));
    this.#isInRound = false;
    return hasMore ?? false;
  }

  /** Resolves with true if the next round should follow at once. */
  async #round(): Promise<boolean> {
    if (!this.#parts.maps.map.policy.autoPurge) return false;
    await this.#purged.checkOverdue();
    if (this.#shortage.missing().bytes > 0 && (await this.#purger.shrink())) return true;
    const { bytes, inodes } = this.#shortage.missing();
    this.#schedule.noteChanges();
    this.writes.noteRemovals();
    const shortBytes = this.#shortage.shortBytes();
    this.isBelowKeepFree = shortBytes > 0;
    if (bytes === 0 && inodes === 0) {
      // A scan also collects the chunks whose release was lost.
      if ((this.#shortage.hasWaitingWriter || this.#purged.has("overdue")) && this.#search.isDue) await this.#search.scan();
      if (!this.#purged.has("unsure")) this.#schedule.searchedMs = this.#nowMs;
      this.#shortage.hasWaitingWriter = false;
      this.writes.credit.limitTo(shortBytes);
      return this.isBelowKeepFree && (await this.#giveWayToWrites());
    }
    this.writes.credit.limitTo(0);
    if (this.#schedule.isAsleep && this.#search.candidates.length === 0 && !this.#search.isDue) return false;
    if (!this.#shortage.isTight && this.#search.isDue && (await this.#parts.trashIndex.oldSizes()) === undefined) return false;
    if (await this.#purger.releaseDropped()) return true;
    if (this.#search.isDue) await this.#search.scan();
    return await this.#purgeNext((listing) => this.#chooseForLowDisk(listing));
  }

  /** The round of a disk that is below `--keep-free`, but not low. */
  async #giveWayToWrites(): Promise<boolean> {
    if (this.#nowMs - this.writes.pushedMs > IDLE.afterMs) return false;
    await this.#purger.releaseDropped();
    const sizes = this.writes.credit.sizeBytes > 0 ? await this.#parts.trashIndex.oldSizes() : undefined;
    if (sizes === undefined) return false;
    const keptBytes = SMALL_TRASH_SHARE * fileSystemSpaceOf(this.#parts).sizeBytes;
    // Writes that find only a small trash are forgotten. Otherwise a later deletion would let them push it out.
    this.writes.credit.limitTo(sizes.values().reduce((sum, bytes) => sum + bytes, 0) - keptBytes);
    this.writes.credit.limitTo(this.#shortage.shortBytes() - sizeOf(this.#purged.counted({ isTight: false })));
    if (this.writes.credit.sizeBytes === 0) return false;
    if (this.#search.isDue) await this.#search.scan({ withDropped: false });
    this.writes.noteRemovals();
    return await this.#purgeNext((listing) => this.#choosePushedOut(listing, keptBytes));
  }

  /** Returns false if nothing can be purged now. The chosen candidates stay in the list until they are purged. */
  async #purgeNext(choose: (listing: Listing) => Choice): Promise<boolean> {
    const { candidates, large, small } = this.#search;
    if (this.#purged.isFull || this.#search.isOutdated) return false;
    // Writes matter more than waiting for older candidates that are out of reach.
    const waitsForBlocked = this.#obstacles.isWorthWaiting && !this.#shortage.isTight;
    if (this.#search.isIncomplete) {
      this.#obstacles.meet();
      if (waitsForBlocked) return false;
    }
    const { batch, hasMetObstacle } = choose({
      candidates,
      throughMs: { large: large.throughMs, small: small.throughMs },
      nowMs: this.#nowMs,
      isBlocked: (candidate) => this.#obstacles.blocks(candidate),
      waitsForBlocked,
    });
    if (hasMetObstacle) this.#obstacles.meet();
    if (batch.length === 0) return false;
    await this.#purger.purge(batch);
    return true;
  }

  #chooseForLowDisk(listing: Listing): Choice {
    const { store } = this.#parts;
    const { spareBytes, tightBytes } = this.#shortage.space();
    const missing = this.#shortage.missing();
    // A database that would be nearly empty is rewritten while the DataNode runs.
    const shrinks = !store.needsRewrite() || (this.#search.canShrink && spareBytes < tightBytes);
    return lowDiskBatch(listing, missing, shrinks ? undefined : this.#shortage.poolBytes - store.reusableBytes());
  }

  /** Spends the credit of the writes that push the batch out. */
  #choosePushedOut(listing: Listing, keptBytes: number): Choice {
    const { buckets, candidates, large, small } = this.#search;
    const takesSmall = !this.#parts.store.needsRewrite();
    // The index also counts versions that free nothing, so complete lists know better how much is left.
    const sizeBytes = large.hasMore || small.hasMore ? Number.POSITIVE_INFINITY : sizeOf(candidates) + buckets.sparedBytes;
    const choice = pushedOutBatch(listing, { sizeBytes, keptBytes, takesSmall }, this.writes.credit);
    this.writes.credit = choice.creditLeft;
    if (choice.batch.length > 0) this.writes.pushedMs = this.#nowMs;
    return choice;
  }

  get #nowMs(): number {
    return this.#parts.runtime.clock.monotonicMs();
  }
}
