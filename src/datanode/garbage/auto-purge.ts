/**
 * Automatic purging (P60): when the disk runs low on bytes or inodes, dropped versions, deleted files and old versions
 * give way to new data. Each round first frees what nobody can read any more: free pages of the database, and dropped versions.
 * If that is not enough, it has the oldest candidates of a scan (candidate-scan.ts) purged by their coordinators
 * (reclaim-service.ts). Chunks are deleted by P22.
 */

import { forEachConcurrently } from "../../core/base/concurrency/parallel.ts";
import { codeOf, ignoreFailure, QdfsError } from "../../core/base/errors.ts";
import { FREE_INODES_MIN, inodeGoalOf } from "../../core/base/inodes.ts";
import { configurationOf, partitionOf, replicasOf } from "../../core/cluster/map/map.ts";
import { tombstoneGraceMs } from "../../core/cluster/retention/retention.ts";
import type { ChunkFiles } from "../../core/datanode-ports.ts";
import { CONTROL_CALL_MS, FREE_BYTES_MIN, FREEING_WAIT_MS, MIB, QUORUM_TIMEOUT_MS } from "../../core/limits.ts";
import type { Reclaimed } from "../../core/wire/messages.ts";
import type { Worker } from "../../core/workers/worker.ts";
import { type Candidate, CandidateScan, type ScanParts, type Target } from "./candidate-scan.ts";
import { DroppedChunks } from "./dropped-chunks.ts";
import { databaseBytesOf, type Space, spaceOf } from "./low-space.ts";
import { UndeliveredChanges } from "./undelivered.ts";

const BATCH_MAX = 256;
const PURGES_AT_ONCE = 16;
/** Space counts as being freed for this long after it was due. After that, something else is purged in its place. */
const RELEASE_MS = 15_000;
/**
 * If a purged version stays for its downloads longer than a writer waits, another one is purged in its place. This is done for
 * only so many, because the others may stay just as long, and the whole trash would then be purged in vain.
 */
const LATE_REPLACED_MAX = 2;
/** The time in which the stores usually delete released chunks, and their holders the shards. */
const COLLECT_MS = 1_500;
/** Some file systems, such as ZFS and Btrfs, take up to this long to report the space of deleted files as free. */
const REPORTED_MS = 30_000;
/** The pause after a scan that has left nothing to do: at least `msMin`, and `factor` times as long as the scan took. */
const REST = { msMin: 10_000, factor: 20 };
const REST_WHILE_WRITES_WAIT = { msMin: 1_000, factor: 3 };
/** The pause between two steps in which the database shrinks, and the number of steps after which a round does its other work. */
const SHRINK = { pauseMs: 10, stepsMax: 500 };
/** Deleted small files that take less than this together are never purged, because that would free next to nothing. */
const SMALL_FILES_BYTES_MIN = 2 * MIB;

export interface AutoPurgeParts extends ScanParts {
  readonly files: ChunkFiles;
}

/** A candidate whose chunks or shards are about to be deleted. `untilMs` is monotonic. */
interface Leaving {
  readonly candidate: Candidate;
  readonly untilMs: number;
  /** False if its coordinator had nothing to drop, probably because another DataNode has asked first. */
  readonly isPurged: boolean;
  /** When the grace for its downloads ends (monotonic). */
  readonly dueMs: number;
}

export class AutoPurge {
  readonly #parts: AutoPurgeParts;
  readonly #worker: Worker;
  readonly #dropped: DroppedChunks;
  /** What is left of the last scan, oldest first. */
  #candidates: Candidate[] = [];
  #leaving: Leaving[] = [];
  #scan = { endedMs: Number.NEGATIVE_INFINITY, tookMs: 0, hasPurged: false, canShrink: false };
  /** The usable size of the disk before the latest purges. */
  #before = { usableBytes: 0, untilMs: 0 };
  /** Whether the last periodic check has found the disk full. Chunks are then refused until the next one. */
  #wasFull = false;
  #isLowOnBytes = false;
  #isLowOnInodes = false;
  #isPurging = false;
  #hasWaitingWriter = false;

  constructor(parts: AutoPurgeParts) {
    this.#parts = parts;
    this.#dropped = new DroppedChunks(parts);
    const step = async (): Promise<boolean> => (await this.#round().catch((error) => this.#worker.recordOrThrow(error))) ?? false;
    this.#worker = parts.workers.add({ name: "auto-purge", unit: "versions", step });
  }

  /** Called with each periodic check of the disk. */
  tick({ isFull }: { readonly isFull: boolean }): void {
    this.#wasFull = isFull;
    this.#wake();
  }

  #wake(): void {
    if (this.#parts.maps.map.policy.autoPurge && !this.#worker.isRunning) this.#worker.wake();
  }

  /** How far back deleted and replaced data is complete, if purges for this disk have made that less than the setting; or 0. */
  get trashReachMs(): number {
    const { maps, runtime, store } = this.#parts;
    const { purgedThroughMs = 0 } = store.diskState;
    if (purgedThroughMs === 0) return 0;
    const reachMs = Math.max(1, Math.floor(runtime.clock.wallMs() - purgedThroughMs));
    return reachMs < tombstoneGraceMs(maps.map.policy) ? reachMs : 0;
  }

  /** Whether space is known to become free within the time for which a writer waits. */
  get isFreeing(): boolean {
    const { maps, release, store } = this.#parts;
    if (!maps.map.policy.autoPurge) return false;
    const limitMs = this.#nowMs + FREEING_WAIT_MS;
    if (this.#isPurging || this.#leaving.some(({ isPurged, dueMs }) => isPurged && dueMs <= limitMs)) return true;
    const takesSmall = this.#isLowOnBytes && !store.needsRewrite();
    const isSoon = ({ sample, dueMs }: Candidate): boolean => (sample === undefined ? takesSmall : dueMs <= limitMs);
    return release.hasScheduled(limitMs) || this.#dropped.nextDueMs <= limitMs || this.#candidates.some(isSoon);
  }

  /**
   * Runs the write of a chunk or shard, unless the disk is nearly full and space may be about to become free.
   * @throws QdfsError OVERLOADED with `isFreeing`: the writer should try again; and what `write` throws
   */
  async admit<Result>(write: () => Promise<Result>): Promise<Result> {
    const { chunks, files, maps } = this.#parts;
    const { autoPurge, chunkSizeBytes } = maps.map.policy;
    if (!autoPurge) return await write();
    const { spareBytes, lowBytes, tightBytes } = this.#space();
    const mayFree = (): boolean => this.isFreeing || this.#hasRested(REST_WHILE_WRITES_WAIT);
    if (spareBytes < Math.min(lowBytes, tightBytes + chunks.inFlight * chunkSizeBytes) && mayFree()) throw this.#busy();
    try {
      return await write();
    } catch (error) {
      if (codeOf(error) !== "STORAGE_FULL") throw error;
      const leftBytes = this.#space().spareBytes;
      const inodes = files.inodes();
      const hasRoom = leftBytes >= 0 && inodes.free >= FREE_INODES_MIN;
      const isLow = leftBytes < lowBytes || inodes.free < inodeGoalOf(inodes).low;
      throw (this.#wasFull && hasRoom) || (isLow && mayFree()) ? this.#busy() : error;
    }
  }

  #busy(): QdfsError {
    this.#hasWaitingWriter = true;
    this.#wake();
    return new QdfsError("OVERLOADED", "the disk is nearly full, and deleted data is being purged", { isFreeing: true });
  }

  get #nowMs(): number {
    return this.#parts.runtime.clock.monotonicMs();
  }

  #space(): Space {
    const { files, store } = this.#parts;
    return spaceOf(store.usage().bytes + store.reusableBytes(), files.freeBytes());
  }

  /** Whether chunks have to wait, or are refused. */
  get #isTight(): boolean {
    const { spareBytes, tightBytes } = this.#space();
    return this.#wasFull || this.#hasWaitingWriter || spareBytes < tightBytes;
  }

  #hasRested({ msMin, factor }: typeof REST): boolean {
    return this.#nowMs >= this.#scan.endedMs + Math.max(msMin, factor * this.#scan.tookMs);
  }

  /** How much has to be purged, beyond what is already being freed. */
  #missing(): { readonly bytes: number; readonly inodes: number } {
    this.#leaving = this.#leaving.filter(({ candidate, untilMs }) => this.#nowMs < untilMs && this.#isStored(candidate));
    const late = this.#leaving.filter(({ dueMs }) => dueMs > this.#nowMs + FREEING_WAIT_MS);
    const replaced = late.sort((a, b) => b.candidate.sizeBytes - a.candidate.sizeBytes).slice(0, LATE_REPLACED_MAX);
    const counted = this.#leaving.filter((leaving) => !replaced.includes(leaving));
    return { bytes: this.#missingBytes(counted), inodes: this.#missingInodes(counted) };
  }

  #missingInodes(counted: readonly Leaving[]): number {
    const inodes = this.#parts.files.inodes();
    const { low, goal } = inodeGoalOf(inodes);
    const expected = counted.reduce((sum, { candidate }) => sum + candidate.inodes, inodes.free);
    this.#isLowOnInodes = expected < (this.#isLowOnInodes ? goal : low);
    return this.#isLowOnInodes ? goal - expected : 0;
  }

  #missingBytes(counted: readonly Leaving[]): number {
    const { usableBytes, spareBytes, lowBytes, goalBytes } = this.#space();
    const isRecent = this.#nowMs < this.#before.untilMs;
    const unreportedBytes = isRecent && spareBytes > lowBytes / 2 ? Math.max(0, this.#before.usableBytes - usableBytes) : 0;
    const expectedBytes = counted.reduce((sum, { candidate }) => sum + candidate.sizeBytes, spareBytes + unreportedBytes);
    this.#isLowOnBytes = expectedBytes < (this.#isLowOnBytes ? goalBytes : lowBytes);
    if (this.#isLowOnBytes && !isRecent) this.#before = { usableBytes, untilMs: this.#nowMs + REPORTED_MS };
    return this.#isLowOnBytes ? goalBytes - expectedBytes : 0;
  }

  #isStored({ sample }: Candidate): boolean {
    const { store } = this.#parts;
    return sample === undefined || store.rowsOfChunk(sample).length > 0 || store.shardBytes(sample) !== undefined;
  }

  /** Resolves with true if the next round should follow at once. */
  async #round(): Promise<boolean> {
    if (!this.#parts.maps.map.policy.autoPurge) return false;
    if (this.#missing().bytes > 0 && (await this.#shrink())) return true;
    const { bytes, inodes } = this.#missing();
    if (bytes === 0 && inodes === 0) {
      this.#hasWaitingWriter = false;
      return false;
    }
    if (await this.#releaseDropped()) return true;
    const isUsedUp = this.#scan.hasPurged && this.#candidates.length === 0;
    if (isUsedUp || this.#hasRested(this.#hasWaitingWriter ? REST_WHILE_WRITES_WAIT : REST)) await this.#findCandidates();
    const batch = this.#takeBatch();
    if (batch.length === 0) return false;
    this.#isPurging = true;
    try {
      await this.#purgeBatch(batch);
    } finally {
      this.#isPurging = false;
    }
    return true;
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
    if (!answers.some((answer) => answer?.reclaimed?.count) && !release.hasScheduled(this.#nowMs + COLLECT_MS / 4)) return false;
    await this.#worker.pause(maps.map.storage ? COLLECT_MS : COLLECT_MS / 3);
    return answers.some((answer) => answer?.reclaimed?.count);
  }

  async #findCandidates(): Promise<void> {
    const { store } = this.#parts;
    const beganMs = this.#nowMs;
    const [large, small] = [new CandidateScan(this.#parts, this.#worker), new CandidateScan(this.#parts, this.#worker)];
    const databaseBytes = databaseBytesOf(store);
    const smallBytesMin = this.#isTight && !store.needsRewrite() ? SMALL_FILES_BYTES_MIN : this.#poolBytes;
    try {
      this.#dropped.beginScan({ isFull: this.#wasFull || this.#hasWaitingWriter });
      await large.chunks(this.#dropped);
      await large.shards();
      if (this.#isLowOnBytes && databaseBytes >= smallBytesMin) await small.smallFiles();
      const found = [...large.candidates, ...(small.totalBytes >= smallBytesMin ? small.candidates : [])];
      this.#candidates = found.sort((a, b) => a.replacedAtMs - b.replacedAtMs);
    } finally {
      const canShrink = databaseBytes - small.totalBytes < FREE_BYTES_MIN / 2;
      this.#scan = { endedMs: this.#nowMs, tookMs: this.#nowMs - beganMs, hasPurged: false, canShrink };
      this.#hasWaitingWriter = false;
    }
  }

  /**
   * Scanning small files is slow, so while there is room they are purged only if they take more space than this. A database that
   * needs a rewrite keeps their pages for new small files. There they are purged only until this much is reusable.
   */
  get #poolBytes(): number {
    return Math.max(this.#space().lowBytes / 8, FREE_BYTES_MIN / 4);
  }

  /** Removes the oldest candidates that free enough space from the list, and returns them. */
  #takeBatch(): readonly Candidate[] {
    const { spareBytes, tightBytes } = this.#space();
    const { store } = this.#parts;
    const missing = { ...this.#missing() };
    // A database that would be nearly empty is rewritten while the DataNode runs.
    const shrinks = !store.needsRewrite() || (this.#scan.canShrink && spareBytes < tightBytes);
    let missingPagesBytes = shrinks ? Number.POSITIVE_INFINITY : this.#poolBytes - store.reusableBytes();
    const batch: Candidate[] = [];
    const left: Candidate[] = [];
    for (const candidate of this.#candidates) {
      const isSmall = candidate.sample === undefined;
      const isNeeded = isSmall ? missing.bytes > 0 && missingPagesBytes > 0 : missing.bytes > 0 || missing.inodes > 0;
      if (!isNeeded || batch.length >= BATCH_MAX || candidate.dueMs > this.#nowMs) left.push(candidate);
      else if (this.#isStored(candidate)) {
        batch.push(candidate);
        if (isSmall) missingPagesBytes -= candidate.sizeBytes;
        if (!isSmall || shrinks) missing.bytes -= candidate.sizeBytes;
        missing.inodes -= candidate.inodes;
      }
    }
    this.#candidates = left;
    return batch;
  }

  async #purgeBatch(batch: readonly Candidate[]): Promise<void> {
    const { replica, runtime, store } = this.#parts;
    const undelivered = new UndeliveredChanges(this.#parts);
    let purgedThroughMs = 0;
    await forEachConcurrently(batch, PURGES_AT_ONCE, async (candidate) => {
      for (const { path, successor } of candidate.targets) if (await undelivered.has(path, successor)) return;
      let [isPurged, afterMs] = [false, 0];
      for (const target of candidate.targets) {
        const purged = this.#worker.isStopped ? undefined : await this.#purge(target);
        if (purged === undefined) return;
        this.#worker.advance(purged.count);
        isPurged ||= purged.count > 0;
        afterMs = Math.max(afterMs, purged.afterMs);
      }
      if (isPurged) purgedThroughMs = Math.max(purgedThroughMs, Math.min(candidate.replacedAtMs, runtime.clock.wallMs()));
      if (candidate.sample === undefined) return;
      const dueMs = this.#nowMs + afterMs;
      this.#leaving.push({ candidate, isPurged, dueMs, untilMs: dueMs + (isPurged ? RELEASE_MS : COLLECT_MS) });
    });
    if (purgedThroughMs === 0) return;
    this.#scan.hasPurged = true;
    // This commit also deletes the bytes of the small files (P23).
    await replica.write({ purgedThroughMs: Math.max(Math.floor(purgedThroughMs), store.diskState.purgedThroughMs ?? 0) });
    if (batch.some(({ sample }) => sample === undefined)) await this.#shrink();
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
