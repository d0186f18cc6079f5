/**
 * Automatic purging (P60): when the disk runs low on bytes or inodes, dropped versions, deleted files and old versions
 * give way to new data. Each round first frees what nobody can read any more: free pages of the database, and dropped versions.
 * If that is not enough, it has the oldest candidates of a scan (candidate-scan.ts) purged by their coordinators
 * (reclaim-service.ts). Chunks are deleted by P22.
 *
 * Before the disk is low, `--keep-free` lets the writes of clients push out as much old data as they add (write-credit.ts).
 */

import { inParallel } from "../../../core/base/concurrency/parallel.ts";
import { withTimeout } from "../../../core/base/concurrency/timeout.ts";
import { codeOf, ignoreFailure, isOperatingFailure, QdfsError } from "../../../core/base/errors.ts";
import type { NodeNumber, Path } from "../../../core/base/ids.ts";
import { FREE_INODES_MIN, inodeGoalOf } from "../../../core/base/inodes.ts";
import { BoundedCache } from "../../../core/base/memory/bounded-cache.ts";
import { isInternalName } from "../../../core/base/register-name.ts";
import { SMALL_TRASH_SHARE, shortfallBytes } from "../../../core/cluster/capacity/keep-free.ts";
import { configurationOf, partitionOf, replicasOf } from "../../../core/cluster/map/map.ts";
import { tombstoneGraceMs } from "../../../core/cluster/retention/retention.ts";
import type { ChunkFiles } from "../../../core/datanode-ports.ts";
import {
  CONTROL_CALL_MS,
  FREE_BYTES_MIN,
  FREEING_WAIT_MS,
  MIB,
  QUORUM_TIMEOUT_MS,
  REUSABLE_BYTES_MIN,
} from "../../../core/limits.ts";
import { isInline } from "../../../core/register/head.ts";
import { historyBytes } from "../../../core/register/history-room.ts";
import { versionsOf } from "../../../core/register/holdings.ts";
import { readableHead } from "../../../core/wire/codec.ts";
import type { Accept, Reclaimed, Version } from "../../../core/wire/messages.ts";
import type { Worker } from "../../../core/workers/worker.ts";
import { diskUsageOf, fileSystemSpaceOf } from "../../health/disk-usage.ts";
import { FILES_AT_ONCE } from "../chunks/file-window.ts";
import { ALL_BUCKETS, selectionsOf } from "./bucket-order.ts";
import { CandidateList } from "./candidate-list.ts";
import { DroppedChunks } from "./dropped-chunks.ts";
import { type Candidate, isStored, type ScanParts, type Target } from "./file-candidates.ts";
import { databaseBytesOf, type Space, spaceOf } from "./low-space.ts";
import { Obstacles } from "./obstacles.ts";
import { COLLECT_MS, PurgedSpace } from "./purged-space.ts";
import { UndeliveredChanges } from "./undelivered.ts";
import { WriteCredit } from "./write-credit.ts";

const BATCH_MAX = 256;
/** How long a round waits for the search for dropped chunks. In a large store, that search goes on in the background. */
const DROPPED_WAIT_MS = 500;
/** If the trash is large, that search begins this much later, and leaves the disk to the first purges. */
const DROPPED_DELAY_MS = 5_000;
/** How long a chunk waits for a scan if the previous scan has found nothing, and how many waiting chunks are remembered. */
const SCAN_WAIT = { msMax: 5_000, chunksMax: 4_096 };
const PAUSE_AFTER_FAILURE_MS = 1_000;
/** Some file systems, such as ZFS and Btrfs, take up to this long to report the space of deleted files as free. */
const REPORTED_MS = 30_000;
/** The pause after a scan that has left nothing to do: at least `msMin`, and `factor` times as long as the scan took. */
const REST = { msMin: 10_000, factor: 20 };
const REST_WHILE_WRITES_WAIT = { msMin: 1_000, factor: 3 };
/** Once nothing has changed for `afterMs`, each pause between scans is as long as the idle time before it, up to `restMsMax`. */
const IDLE = { afterMs: 300_000, restMsMax: 86_400_000 };
/** The longest such pause of a DataNode that lacks some heads, and so does not notice every deletion. */
const PARTIAL_VIEW_REST_MS_MAX = 600_000;
/** An older version in an accept is being repaired, not written. */
const NEW_VERSION_MS = 10_000;
/** The pause between two steps in which the database shrinks, and the number of steps after which a round does its other work. */
const SHRINK = { pauseMs: 10, stepsMax: 500 };
/** Deleted small files that take less than this together are never purged, because that would free next to nothing. */
const SMALL_FILES_BYTES_MIN = 2 * MIB;

export interface AutoPurgeParts extends ScanParts {
  readonly files: ChunkFiles;
}

/** When a scan has ended (monotonic), and how long it took. */
interface Timing {
  readonly endedMs: number;
  readonly tookMs: number;
}

function sizeOf(candidates: readonly Candidate[]): number {
  return candidates.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
}

export class AutoPurge {
  readonly #parts: AutoPurgeParts;
  readonly #worker: Worker;
  readonly #dropped: DroppedChunks;
  /** The last search for dropped chunks. */
  #droppedScan = { endedMs: Number.NEGATIVE_INFINITY, tookMs: 0 };
  readonly #large: CandidateList;
  readonly #small: CandidateList;
  /** The last scan that has begun with the oldest versions. */
  #restart = { endedMs: Number.NEGATIVE_INFINITY, tookMs: 0 };
  #isInRound = false;
  /** Both lists together, oldest first. */
  #candidates: Candidate[] = [];
  readonly #purged: PurgedSpace;
  readonly #obstacles: Obstacles;
  /** If the last scan was incomplete: the DataNodes that did not answer at its start or its end. */
  #missedNodes: readonly NodeNumber[] | undefined;
  /** Since when each chunk has waited for a scan, and when a scan last ended or proved needless (monotonic). */
  readonly #waitingSinceMs = new BoundedCache<string, number>(SCAN_WAIT.chunksMax);
  #searchedMs = Number.NEGATIVE_INFINITY;
  /** The store's sequence number when the last scan began. */
  #scannedSequence = 0;
  #scan = { endedMs: Number.NEGATIVE_INFINITY, tookMs: 0, hasPurged: false, canShrink: false };
  /** The usable size of the disk before the latest purges. */
  #before = { usableBytes: 0, untilMs: 0 };
  /** Whether the last periodic check has found the disk full. Chunks are then refused until the next one. */
  #wasFull = false;
  #isLowOnBytes = false;
  #isLowOnInodes = false;
  #isPurging = false;
  #hasWaitingWriter = false;
  #buckets = ALL_BUCKETS;
  readonly #credit = new WriteCredit();
  /** When a client last wrote to this disk, or its writes last pushed something out (monotonic). */
  #pushedMs = Number.NEGATIVE_INFINITY;
  /** A summary of what scans depend on, and since when it has been the same (monotonic). */
  #unchanged = { state: "", sinceMs: 0 };
  /** Whether the last round has found less free space than `--keep-free` asks for. */
  isBelowKeepFree = false;

  constructor(parts: AutoPurgeParts) {
    this.#parts = parts;
    this.#dropped = new DroppedChunks(parts);
    this.#purged = new PurgedSpace(parts);
    this.#obstacles = new Obstacles(parts);
    this.#worker = parts.workers.add({ name: "auto-purge", unit: "versions", step: () => this.#step() });
    this.#large = new CandidateList(parts, this.#worker, this.#obstacles, "chunked");
    this.#small = new CandidateList(parts, this.#worker, this.#obstacles, "inline");
  }

  async #step(): Promise<boolean> {
    this.#isInRound = true;
    const hasMore = await this.#round().catch((error) => this.#worker.recordOrThrow(error));
    this.#isInRound = false;
    return hasMore ?? false;
  }

  /** Called with each periodic check of the disk. */
  tick({ isFull }: { readonly isFull: boolean }): void {
    this.#wasFull = isFull;
    this.#wake();
  }

  noteClientWrite(sizeBytes: number): void {
    const { maps, runtime } = this.#parts;
    if (!maps.map.policy.autoPurge || !maps.map.policy.keepFreePercent) return;
    this.#credit.add(runtime.clock.wallMs(), sizeBytes);
    this.#pushedMs = this.#nowMs;
  }

  /** Counts the small files in an accept that brings new bytes. */
  noteAccept({ path, head, combined = [] }: Accept): void {
    const accepted = isInternalName(path) ? undefined : readableHead(head);
    if (accepted === undefined) return;
    // If few versions are kept, a restore drops its own source from the history.
    const stored = accepted.current.version > 1 ? this.#storedHistory(path) : [];
    const sinceMs = this.#parts.runtime.clock.wallMs() - NEW_VERSION_MS;
    for (const [at, version] of versionsOf(accepted).entries()) {
      if (at > combined.length) return;
      // A restore stores old content again. It must not push out the files that are to be restored next.
      const isRestored = [...accepted.history.slice(at), ...stored].some(({ checksum }) => checksum === version.checksum);
      if (isRestored || version.tombstone) continue;
      if (isInline(version) && version.writtenAtMs > sinceMs) this.noteClientWrite(version.sizeBytes + historyBytes(version));
    }
  }

  /** A damaged row has no history here, because it must not make the accept fail. */
  #storedHistory(path: Path): readonly Version[] {
    try {
      const head = this.#parts.store.register(path)?.head;
      return (head && readableHead(head)?.history) ?? [];
    } catch (error) {
      if (!isOperatingFailure(error)) throw error;
      return [];
    }
  }

  #wake(): void {
    if (this.#parts.maps.map.policy.autoPurge && !this.#isInRound) this.#worker.wake();
  }

  /** How far back deleted and replaced data is complete, if purges for this disk have made that less than the setting; or 0. */
  get trashReachMs(): number {
    const { maps, runtime, store } = this.#parts;
    const { purgedThroughMs = 0 } = store.diskState;
    if (purgedThroughMs === 0) return 0;
    const reachMs = Math.max(1, Math.floor(runtime.clock.wallMs() - purgedThroughMs));
    return reachMs < tombstoneGraceMs(maps.map.policy) ? reachMs : 0;
  }

  /** Whether enough space for new chunks is known to become free within the time for which a writer waits. */
  get isFreeing(): boolean {
    if (!this.#parts.maps.map.policy.autoPurge) return false;
    if (this.#isPurging) return true;
    let { spareBytes } = this.#space();
    for (const sizeBytes of this.#sizesFreedBy(this.#nowMs + FREEING_WAIT_MS)) {
      spareBytes += sizeBytes;
      if (spareBytes >= 0) return true;
    }
    return false;
  }

  /** A purged version may be counted twice, because its chunks are also released. That errs on the side of waiting. */
  *#sizesFreedBy(limitMs: number): Generator<number, undefined> {
    const { release, store } = this.#parts;
    yield* this.#purged.sizesFreedBy(limitMs);
    yield* this.#dropped.sizesFreedBy(limitMs);
    yield* release.sizesFreedBy(limitMs);
    if (!this.#isLowOnBytes && !this.#isLowOnInodes) return; // no further candidate will be purged
    const takesSmall = this.#isLowOnBytes && !store.needsRewrite();
    let isUnderWay = this.#scan.hasPurged;
    for (const candidate of this.#candidates) {
      const isSoon = candidate.sample === undefined ? takesSmall : candidate.dueMs <= limitMs;
      if (!isSoon || this.#obstacles.blocks(candidate)) continue;
      isUnderWay = true;
      yield candidate.sizeBytes;
    }
    // The lists are only the beginning of a trash of unknown size.
    if (isUnderWay && (this.#large.hasSpared || this.#large.hasMore || (takesSmall && this.#small.hasMore)))
      yield Number.POSITIVE_INFINITY;
  }

  /** Whether a chunk should wait for space, or for a scan that may find some. It waits for only one scan that finds nothing. */
  #shouldWait(chunk: string): boolean {
    if (this.isFreeing) {
      this.#waitingSinceMs.set(chunk, this.#nowMs);
      return true;
    }
    const hasUnusedCandidates = this.#candidates.length > 0 && !this.#isLowOnBytes;
    // Overwrites of small files can fill a disk with old versions during the shortest rest.
    const hasChanged = this.#parts.store.sequence !== this.#scannedSequence;
    const mayFindMore = this.#scan.hasPurged || hasUnusedCandidates || hasChanged || this.#hasRested(REST_WHILE_WRITES_WAIT);
    const sinceMs = this.#waitingSinceMs.get(chunk) ?? (mayFindMore ? this.#nowMs : undefined);
    if (sinceMs === undefined) return false;
    this.#waitingSinceMs.set(chunk, sinceMs);
    return this.#searchedMs <= sinceMs && this.#nowMs - sinceMs < (this.#scan.hasPurged ? FREEING_WAIT_MS / 2 : SCAN_WAIT.msMax);
  }

  /**
   * Runs the write of a chunk or shard, unless the disk is nearly full and space may be about to become free.
   * @throws QdfsError OVERLOADED with `isFreeing`: the writer should try again; and what `write` throws
   */
  async admit<Result>(chunk: string, write: () => Promise<Result>): Promise<Result> {
    const { chunks, files, maps } = this.#parts;
    const { autoPurge, chunkSizeBytes } = maps.map.policy;
    if (!autoPurge) return await write();
    const { spareBytes, lowBytes, tightBytes } = this.#space();
    if (spareBytes < Math.min(lowBytes, tightBytes + chunks.inFlight * chunkSizeBytes) && this.#shouldWait(chunk))
      throw this.#busy();
    try {
      return await write();
    } catch (error) {
      if (codeOf(error) !== "STORAGE_FULL") throw error;
      await this.#parts.release.estimate();
      const leftBytes = this.#space().spareBytes;
      const inodes = files.inodes();
      const hasRoom = leftBytes >= 0 && inodes.free >= FREE_INODES_MIN;
      const isLow = leftBytes < lowBytes || inodes.free < inodeGoalOf(inodes).low;
      throw (this.#wasFull && hasRoom) || (isLow && this.#shouldWait(chunk)) ? this.#busy() : error;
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

  #wakeForWriter(): void {
    this.#hasWaitingWriter = true;
    this.#wake();
  }

  #busy(): QdfsError {
    this.#wakeForWriter();
    return new QdfsError("OVERLOADED", "the disk is nearly full, and deleted data is being purged", { isFreeing: true });
  }

  get #nowMs(): number {
    return this.#parts.runtime.clock.monotonicMs();
  }

  #space(): Space {
    const { usedBytes, freeBytes } = diskUsageOf(this.#parts, this.#parts.store.reusableBytes());
    return spaceOf(usedBytes, freeBytes);
  }

  /** Whether chunks have to wait, or are refused. */
  get #isTight(): boolean {
    const { spareBytes, tightBytes } = this.#space();
    return this.#wasFull || this.#hasWaitingWriter || spareBytes < tightBytes;
  }

  #hasRested({ msMin, factor }: typeof REST, { endedMs, tookMs }: Timing = this.#scan): boolean {
    return this.#nowMs >= endedMs + Math.max(msMin, factor * tookMs);
  }

  /**
   * How much has to be purged, beyond what is already being freed. Candidates count with their size before compression. If they
   * free less, the next round takes more; an average ratio would purge too much of a trash that does not compress.
   */
  #missing(): { readonly bytes: number; readonly inodes: number } {
    const counted = this.#purged.counted({ isTight: this.#isTight });
    return { bytes: this.#missingBytes(counted), inodes: this.#missingInodes(counted) };
  }

  #missingInodes(counted: readonly Candidate[]): number {
    const inodes = this.#parts.files.inodes();
    const { low, goal } = inodeGoalOf(inodes);
    const expected = counted.reduce((sum, candidate) => sum + candidate.inodes, inodes.free);
    this.#isLowOnInodes = expected < (this.#isLowOnInodes ? goal : low);
    return this.#isLowOnInodes ? goal - expected : 0;
  }

  #missingBytes(counted: readonly Candidate[]): number {
    const { usableBytes, spareBytes, lowBytes, goalBytes } = this.#space();
    const isRecent = this.#nowMs < this.#before.untilMs;
    const unreportedBytes = isRecent && spareBytes > lowBytes / 2 ? Math.max(0, this.#before.usableBytes - usableBytes) : 0;
    const expectedBytes = counted.reduce((sum, candidate) => sum + candidate.sizeBytes, spareBytes + unreportedBytes);
    this.#isLowOnBytes = expectedBytes < (this.#isLowOnBytes ? goalBytes : lowBytes);
    if (this.#isLowOnBytes && !isRecent) this.#before = { usableBytes, untilMs: this.#nowMs + REPORTED_MS };
    return this.#isLowOnBytes ? goalBytes - expectedBytes : 0;
  }

  /** Resolves with true if the next round should follow at once. */
  async #round(): Promise<boolean> {
    if (!this.#parts.maps.map.policy.autoPurge) return false;
    await this.#purged.checkOverdue();
    if (this.#missing().bytes > 0 && (await this.#shrink())) return true;
    const { bytes, inodes } = this.#missing();
    this.#noteChanges();
    this.#noteRemovals();
    const shortBytes = this.#shortBytes();
    this.isBelowKeepFree = shortBytes > 0;
    if (bytes === 0 && inodes === 0) {
      // A scan also collects the chunks whose release was lost.
      if ((this.#hasWaitingWriter || this.#purged.has("overdue")) && this.#isScanDue) await this.#findCandidates();
      if (!this.#purged.has("unsure")) this.#searchedMs = this.#nowMs;
      this.#hasWaitingWriter = false;
      this.#credit.limitTo(shortBytes);
      return this.isBelowKeepFree && (await this.#giveWayToWrites());
    }
    this.#credit.limitTo(0);
    if (this.#isAsleep && this.#candidates.length === 0 && !this.#isScanDue) return false;
    if (!this.#isTight && this.#isScanDue && (await this.#parts.trashIndex.oldSizes()) === undefined) return false;
    if (await this.#releaseDropped()) return true;
    if (this.#isScanDue) await this.#findCandidates();
    return await this.#purgeNext(() => this.#nextBatch());
  }

  /** How much more free space `--keep-free` asks for. */
  #shortBytes(): number {
    const { keepFreePercent } = this.#parts.maps.map.policy;
    return keepFreePercent ? shortfallBytes(keepFreePercent, fileSystemSpaceOf(this.#parts)) : 0;
  }

  /** The round of a disk that is below `--keep-free`, but not low. */
  async #giveWayToWrites(): Promise<boolean> {
    if (this.#nowMs - this.#pushedMs > IDLE.afterMs) return false;
    await this.#releaseDropped();
    const sizes = this.#credit.sizeBytes > 0 ? await this.#parts.trashIndex.oldSizes() : undefined;
    if (sizes === undefined) return false;
    const keptBytes = SMALL_TRASH_SHARE * fileSystemSpaceOf(this.#parts).sizeBytes;
    // Writes that find only a small trash are forgotten. Otherwise a later deletion would let them push it out.
    this.#credit.limitTo(sizes.values().reduce((sum, bytes) => sum + bytes, 0) - keptBytes);
    this.#credit.limitTo(this.#shortBytes() - sizeOf(this.#purged.counted({ isTight: false })));
    if (this.#credit.sizeBytes === 0) return false;
    if (this.#isScanDue) await this.#findCandidates({ withDropped: false });
    this.#noteRemovals();
    return await this.#purgeNext(() => this.#pushedOutBatch(keptBytes));
  }

  /** The oldest candidates for which clients have written enough since. It spends their credit. */
  #pushedOutBatch(keptBytes: number): readonly Candidate[] {
    const takesSmall = !this.#parts.store.needsRewrite();
    // The index also counts versions that free nothing, so complete lists know better how much is left.
    const hasMore = this.#large.hasMore || this.#small.hasMore;
    let leftBytes = hasMore ? Number.POSITIVE_INFINITY : sizeOf(this.#candidates) + this.#buckets.sparedBytes;
    const batch: Candidate[] = [];
    for (const candidate of this.#candidates) {
      const { dueMs, replacedAtMs, sample, sizeBytes } = candidate;
      if (sample === undefined && !takesSmall) continue;
      if (this.#obstacles.blocks(candidate)) {
        if (this.#waitsForObstacle()) break;
        continue;
      }
      leftBytes -= sizeBytes;
      if (batch.length === BATCH_MAX || dueMs > this.#nowMs || replacedAtMs > this.#listedThroughMs(takesSmall)) break;
      if (leftBytes < keptBytes || !this.#credit.spend(sizeBytes, replacedAtMs)) break;
      batch.push(candidate);
      this.#pushedMs = this.#nowMs;
    }
    return batch;
  }

  #noteRemovals(): void {
    const { maps, trashIndex } = this.#parts;
    if (maps.map.nodes.length > 1) this.#credit.noteRemoved(trashIndex.removedBytes);
  }

  #noteChanges(): void {
    const { store } = this.#parts;
    const sizes = [store.sequence, store.copyBytes(), store.shardUsage().sizeBytes];
    const state = [...sizes, this.#isLowOnBytes, this.#isLowOnInodes, this.#wasFull].join();
    if (state !== this.#unchanged.state || this.#hasWaitingWriter) this.#unchanged = { state, sinceMs: this.#nowMs };
  }

  /** Scans never end for good, because locks expire and files change at other DataNodes without a trace on this one. */
  get #isAsleep(): boolean {
    const { map } = this.#parts.maps;
    const restMsMax = map.nodes.length > map.policy.n ? PARTIAL_VIEW_REST_MS_MAX : IDLE.restMsMax;
    const idleMs = this.#scan.endedMs - this.#unchanged.sinceMs;
    return idleMs > IDLE.afterMs && this.#nowMs - this.#scan.endedMs < Math.min(idleMs, restMsMax);
  }

  /** Returns false if nothing can be purged now. */
  async #purgeNext(nextBatch: () => readonly Candidate[]): Promise<boolean> {
    if (this.#purged.isFull) return false;
    if (this.#isScanOutdated || (this.#missedNodes !== undefined && this.#waitsForObstacle())) return false;
    const batch = nextBatch();
    if (batch.length === 0) return false;
    this.#isPurging = true;
    try {
      await this.#purgeBatch(batch);
    } finally {
      this.#isPurging = false;
    }
    return true;
  }

  get #isScanDue(): boolean {
    const isUsedUp = this.#scan.hasPurged && this.#candidates.length === 0;
    return (
      isUsedUp ||
      this.#drainedLists.length > 0 ||
      this.#isScanOutdated ||
      (!this.#isAsleep && this.#hasRested(this.#hasWaitingWriter ? REST_WHILE_WRITES_WAIT : REST))
    );
  }

  get #drainedLists(): CandidateList[] {
    return [this.#large, this.#small].filter((list) => list.isDrained);
  }

  /** Whether a DataNode is back without which the last scan may have missed the oldest candidates. */
  get #isScanOutdated(): boolean {
    return this.#missedNodes?.some((node) => !this.#doubtfulNodes().includes(node)) ?? false;
  }

  #doubtfulNodes(): NodeNumber[] {
    const { maps, peers } = this.#parts;
    return maps.map.nodes.map(({ number }) => number).filter((node) => peers.doubtful(node));
  }

  /** Whether to wait for older candidates that are out of reach, instead of purging newer ones. Writes matter more than that. */
  #waitsForObstacle(): boolean {
    return this.#obstacles.meet() && !this.#isTight;
  }

  /** Returns the database's free pages to the disk. True if that is making progress, and has not ended yet. */
  async #shrink(): Promise<boolean> {
    const { files, replica, store } = this.#parts;
    const beforeBytes = store.reusableBytes();
    try {
      for (let step = 0; step < SHRINK.stepsMax && !this.#worker.isStopped; step += 1) {
        if (!(await replica.readBetweenCommits(() => store.shrink(files.freeBytes(), true)))) return false;
        this.#isPurging = true;
        await this.#worker.pause(SHRINK.pauseMs);
      }
      return store.reusableBytes() < beforeBytes;
    } finally {
      this.#isPurging = false;
    }
  }

  /** Has all coordinators release the versions that retention has dropped. True if that has freed something at once. */
  async #releaseDropped(): Promise<boolean> {
    const { maps, peers, release } = this.#parts;
    const reclaim = { droppedAt: maps.self };
    const nodes = maps.map.nodes.filter(({ number }) => !peers.doubtful(number));
    const answers = await Promise.all(
      nodes.map(({ number }) => peers.call(number, 0, { reclaim }, QUORUM_TIMEOUT_MS).catch(ignoreFailure)),
    );
    await release.estimate();
    if (!answers.some((answer) => answer?.reclaimed?.count) && release.sizesFreedBy(this.#nowMs + COLLECT_MS / 4).next().done)
      return false;
    await this.#worker.pause(maps.map.storage ? COLLECT_MS : COLLECT_MS / 3);
    return answers.some((answer) => answer?.reclaimed?.count);
  }

  /** Extends the lists that are drained. Now and then it begins again, because an older version may have become purgeable. */
  async #findCandidates({ withDropped } = { withDropped: true }): Promise<void> {
    const beganMs = this.#nowMs;
    this.#scannedSequence = this.#parts.store.sequence;
    const doubtful = this.#doubtfulNodes();
    const drained = this.#isScanOutdated || this.#hasRested(REST, this.#restart) ? [] : this.#drainedLists;
    try {
      let isComplete = drained.length === 0 ? await this.#restartLists() : this.#missedNodes === undefined;
      for (const list of drained) isComplete = (await list.extend()).isComplete && isComplete;
      this.#missedNodes = isComplete ? undefined : [...doubtful, ...this.#doubtfulNodes()];
      if (withDropped) await this.#scanDropped();
      await this.#worker.pause(1); // a waiting chunk tells by the clock that a scan has ended since it arrived
    } finally {
      this.#mergeLists();
      this.#searchedMs = this.#nowMs;
      this.#scan = { ...this.#scan, endedMs: this.#nowMs, tookMs: this.#nowMs - beganMs, hasPurged: false };
      if (drained.length === 0) this.#restart = this.#scan;
      this.#hasWaitingWriter = false;
    }
  }

  /** Returns false if older candidates may be missing. */
  async #restartLists(): Promise<boolean> {
    const { store, trashIndex } = this.#parts;
    const sizes = (await trashIndex.oldSizes()) ?? new Map();
    let isComplete = true;
    for (const buckets of selectionsOf(sizes, fileSystemSpaceOf(this.#parts).sizeBytes, this.#space().usableBytes)) {
      this.#buckets = buckets;
      isComplete = await this.#listSelected();
      const lists = store.needsRewrite() ? [this.#large] : [this.#large, this.#small];
      const isTight = this.#isTight;
      const usable = lists.flatMap((list) => list.candidates).filter((one) => !(isTight && this.#obstacles.blocks(one)));
      const hasEnough = sizeOf(usable) >= buckets.littleBytes || (usable.length > 0 && lists.some((list) => list.hasMore));
      if (hasEnough || !(this.#large.hasSpared || this.#small.hasSpared)) break;
    }
    return isComplete;
  }

  /** Fills the lists from the selected buckets. Returns false if older candidates may be missing. */
  async #listSelected(): Promise<boolean> {
    const { store, trashIndex } = this.#parts;
    const databaseBytes = databaseBytesOf(store);
    const smallBytesMin = this.#isTight && !store.needsRewrite() ? SMALL_FILES_BYTES_MIN : this.#poolBytes;
    const large = await this.#large.restart(this.#buckets);
    const lacksOnlyInodes = this.#isLowOnInodes && !this.#isLowOnBytes;
    const small = !lacksOnlyInodes && databaseBytes >= smallBytesMin ? await this.#small.restart(this.#buckets) : undefined;
    const smallBytes = small === undefined ? 0 : Math.max(small.foundBytes, this.#small.hasMore ? trashIndex.inlineBytes : 0);
    if (smallBytes < smallBytesMin) this.#small.clear();
    this.#scan.canShrink = databaseBytes - smallBytes < FREE_BYTES_MIN / 2;
    return large.isComplete && small?.isComplete !== false;
  }

  #mergeLists(): void {
    this.#candidates = [...this.#large.candidates, ...this.#small.candidates].sort((a, b) => a.replacedAtMs - b.replacedAtMs);
  }

  /** This search reads the whole chunk index, so purging does not wait for its end. */
  async #scanDropped(): Promise<void> {
    const { hasMore } = this.#large;
    const rest = this.#hasWaitingWriter && !hasMore ? REST_WHILE_WRITES_WAIT : REST;
    if (!this.#hasRested(rest, this.#droppedScan)) return;
    const delayMs = hasMore ? DROPPED_DELAY_MS : 0;
    const beganMs = this.#nowMs + delayMs;
    this.#droppedScan = { endedMs: Number.POSITIVE_INFINITY, tookMs: 0 };
    // Silent puts are given up only while the disk is full, which may end long before the search does.
    const hadWaitingWriter = this.#hasWaitingWriter;
    const isFull = (): boolean =>
      this.#wasFull || (hadWaitingWriter && (this.#nowMs - beganMs < DROPPED_WAIT_MS || this.#isTight));
    const scan = this.#worker
      .pause(delayMs)
      .then(() => this.#dropped.scan(this.#worker, isFull))
      .catch((error) => this.#worker.recordOrThrow(error))
      .finally(() => {
        this.#droppedScan = { endedMs: this.#nowMs, tookMs: this.#nowMs - beganMs };
      });
    this.#worker.track(scan);
    if (!hasMore) await withTimeout(this.#parts.runtime.timers, DROPPED_WAIT_MS, scan);
  }

  /**
   * Each small file frees little, so while there is room they are purged only if they take more space than this. A database that
   * needs a rewrite keeps their pages for new small files. There they are purged only until this much is reusable.
   */
  get #poolBytes(): number {
    return Math.max(this.#space().lowBytes / 8, FREE_BYTES_MIN / 4);
  }

  /** The oldest candidates that free enough space. They stay in the list until they are purged. */
  #nextBatch(): readonly Candidate[] {
    const { spareBytes, tightBytes } = this.#space();
    const { store } = this.#parts;
    const missing = { ...this.#missing() };
    // A database that would be nearly empty is rewritten while the DataNode runs.
    const shrinks = !store.needsRewrite() || (this.#scan.canShrink && spareBytes < tightBytes);
    let missingPagesBytes = shrinks ? Number.POSITIVE_INFINITY : this.#poolBytes - store.reusableBytes();
    const batch: Candidate[] = [];
    for (const candidate of this.#candidates) {
      const isSmall = candidate.sample === undefined;
      const needsSmall = missing.bytes > 0 && missingPagesBytes > 0;
      if (candidate.replacedAtMs > this.#listedThroughMs(needsSmall)) break;
      const isNeeded = isSmall ? needsSmall : missing.bytes > 0 || missing.inodes > 0;
      if (!isNeeded || batch.length >= BATCH_MAX || candidate.dueMs > this.#nowMs) continue;
      if (!this.#obstacles.blocks(candidate)) batch.push(candidate);
      else if (!this.#waitsForObstacle()) continue;
      if (isSmall) missingPagesBytes -= candidate.sizeBytes;
      if (!isSmall || shrinks) missing.bytes -= candidate.sizeBytes;
      missing.inodes -= candidate.inodes;
    }
    return batch;
  }

  /** A later candidate has to wait, because the next scan may find older ones of the other kind. */
  #listedThroughMs(needsSmall: boolean): number {
    return needsSmall ? Math.min(this.#large.throughMs, this.#small.throughMs) : this.#large.throughMs;
  }

  /** A purge that fails may still take effect. So its candidate keeps its place, and no newer one is taken instead. */
  async #purgeBatch(batch: readonly Candidate[]): Promise<void> {
    const { replica, runtime, store } = this.#parts;
    const undelivered = new UndeliveredChanges(this.#parts);
    const finished = new Set<Candidate>();
    let purgedThroughMs = 0;
    await inParallel(
      batch,
      FILES_AT_ONCE,
      ({ headBytes }) => headBytes,
      async (candidate) => {
        await this.#worker.yieldIfDue();
        if (this.#worker.isStopped || this.#obstacles.blocks(candidate)) return;
        const isPurged = await this.#purgeCandidate(candidate, undelivered).catch(ignoreFailure);
        if (isPurged === undefined) return this.#obstacles.noteFailure(candidate);
        finished.add(candidate);
        if (isPurged) purgedThroughMs = Math.max(purgedThroughMs, Math.min(candidate.replacedAtMs, runtime.clock.wallMs()));
      },
    );
    for (const list of [this.#large, this.#small]) list.remove(finished, { hasPurged: purgedThroughMs > 0 });
    this.#mergeLists();
    if (finished.size < batch.length) await this.#worker.pause(PAUSE_AFTER_FAILURE_MS);
    if (purgedThroughMs === 0) return;
    this.#scan.hasPurged = true;
    // This commit also deletes the bytes of the small files (P23).
    await replica.write({ purgedThroughMs: Math.max(Math.floor(purgedThroughMs), store.diskState.purgedThroughMs ?? 0) });
    if (batch.some(({ sample }) => sample === undefined)) await this.#shrink();
  }

  /** Whether a version was dropped. Undefined if a coordinator has failed. @throws as UndeliveredChanges.has */
  async #purgeCandidate(candidate: Candidate, undelivered: UndeliveredChanges): Promise<boolean | undefined> {
    if (!isStored(this.#parts, candidate)) return false;
    for (const { path, successor } of candidate.targets) if (await undelivered.has(path, successor)) return false;
    let [isPurged, afterMs] = [false, 0];
    for (const target of candidate.targets) {
      const purged = this.#worker.isStopped ? undefined : await this.#purge(target);
      if (purged === undefined) return undefined;
      this.#worker.advance(purged.count);
      isPurged ||= purged.count > 0;
      afterMs = Math.max(afterMs, purged.afterMs);
    }
    if (candidate.sample !== undefined) this.#purged.add(candidate, isPurged ? "purged" : "unsure", afterMs);
    return isPurged;
  }

  /** Asks the file's replicas in turn, its home first. Undefined if none of them could coordinate the purge. */
  async #purge({ path, version, random }: Target): Promise<Reclaimed | undefined> {
    const { maps, peers } = this.#parts;
    const configuration = configurationOf(maps.map, partitionOf(maps.map, path));
    const reclaim = { purge: { path, version, random } };
    for (const node of replicasOf(configuration).filter((one) => !peers.doubtful(one))) {
      const answer = await peers.call(node, configuration.number, { reclaim }, 2 * CONTROL_CALL_MS).catch(ignoreFailure);
      if (answer?.reclaimed) return answer.reclaimed;
    }
    return undefined;
  }
}
