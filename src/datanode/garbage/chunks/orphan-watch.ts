/**
 * Decides when a store collects unreferenced chunks. It never decides whether that is safe; chunk-collector.ts does.
 *
 * Suspects come from coordinators, which report the versions that they drop, and from scans of the whole chunk index, which find
 * everything else. Each round compares new suspects with their owner's head. A row that the head does not name is an orphan. It
 * is collected when it has been one for the policy's time, and no other chunk of its upload has arrived meanwhile.
 */

import type { ChunkId, Path } from "../../../core/base/ids.ts";
import { isUpload } from "../../../core/base/register-name.ts";
import { orphanAgeMs } from "../../../core/cluster/retention/retention.ts";
import type { ChunkRow, NodeStore } from "../../../core/datanode-ports.ts";
import { GARBAGE_OWNERS_PER_SEC } from "../../../core/limits.ts";
import type { Runtime } from "../../../core/ports.ts";
import { inlineBytesOf } from "../../../core/register/part.ts";
import { readableHead } from "../../../core/wire/codec.ts";
import type { Head } from "../../../core/wire/generated/messages.ts";
import { Backlog } from "../../../core/workers/backlog.ts";
import { forEachInBatches } from "../../../core/workers/batches.ts";
import { RateLimit } from "../../../core/workers/rate-limit.ts";
import type { Worker } from "../../../core/workers/worker.ts";
import type { Workers } from "../../../core/workers/workers.ts";
import { findRow } from "../../chunks/chunk-owners.ts";
import type { ChunkStore } from "../../chunks/chunk-store.ts";
import type { Alarms } from "../../health/alarms.ts";
import type { AdoptedMap } from "../../membership/adopted-map.ts";
import type { Replica } from "../../replica/replica.ts";
import { pathPages } from "../../replica/store-pages.ts";
import { collectorShare, ROUND_INTERVAL_MS_MAX, roundIntervalMs } from "../scheduling.ts";
import { type Orphan, OrphanList, type OwnedUploads, RELEASED, SUSPECTED } from "./orphan-list.ts";
import { type OwnedRows, uploadOf } from "./owned-rows.ts";
import { decodeProgress, encodeProgress, SCAN_HINT, type ScanProgress } from "./scan-progress.ts";
import type { SuspectRows } from "./suspect-scan.ts";
import type { SearchOutcomes, UnreleasedRows } from "./unreleased-rows.ts";

/** The counts are not stored. So after a restart, the first round begins this soon, instead of after a whole interval. */
const FIRST_ROUND_MS = 5_000;
/**
 * A scan that costs at most `shortMs` is part of every round. After a longer one, the store waits `restFactor` times as long, or
 * until the next daily maintenance.
 */
export const SCAN_SCHEDULE = { shortMs: 60_000, restFactor: 20 };
/** For the rate limit, a page of the index costs as much as this many heads. */
const PAGE_COST = 4;
/** The approximate memory for the rows of an upload. */
const UPLOAD_BYTES = 512;
/** Only the first owners of a chunk look at the others, because an object may have thousands of copies. */
const COUNTING_OWNERS = 8;

export interface OrphanWatchParts {
  readonly runtime: Runtime;
  readonly store: NodeStore;
  readonly maps: AdoptedMap;
  readonly replica: Replica;
  readonly chunks: ChunkStore;
  readonly alarms: Alarms;
  readonly workers: Workers;
}

/** The methods of ChunkCollector that the rounds use. */
export interface Collector {
  scan(
    isWanted: (owner: Path) => boolean,
    beforeRead: () => Promise<void>,
    cursor: { after: string },
  ): AsyncIterator<readonly SuspectRows[], undefined>;
  rowsOf(uploads: readonly string[], owner: Path): AsyncIterable<OwnedRows>;
  unnamedIn(group: OwnedRows): Promise<{ readonly head: Head; readonly rows: readonly ChunkRow[] }>;
  newBatch(outcomes: SearchOutcomes): UnreleasedRows;
  collectOrDefer(group: OwnedRows, head: Head, batch: UnreleasedRows): Promise<void>;
  collect(group: OwnedRows): Promise<void>;
  spaceOf(row: ChunkRow): number;
}

interface Scan {
  readonly pages: AsyncIterator<readonly SuspectRows[], undefined>;
  readonly beganMs: number;
  readonly progress: ScanProgress;
  endedMs?: number;
}

export class OrphanWatch {
  readonly #parts: OrphanWatchParts;
  readonly #collector: Collector;
  readonly #rate: RateLimit;
  readonly #backlog: Backlog;
  readonly #list: OrphanList;
  readonly worker: Worker;
  /** The scan that is running, or the last one. */
  #scan: Scan | undefined;
  #savedHint: string | undefined;
  /** What unfinished uploads owned during the last complete scan. */
  unfinished = { chunks: 0, sizeBytes: 0 };
  /** Whether the chunks from before the start have not all been examined yet. */
  isCounting = false;

  constructor(parts: OrphanWatchParts, collector: Collector) {
    this.#parts = parts;
    this.#collector = collector;
    this.#backlog = new Backlog(parts.runtime.clock);
    this.worker = parts.workers.add({
      name: "chunk-collector",
      unit: "uploads",
      step: () => this.#round(),
      intervalMs: () => roundIntervalMs(this.#ageMs),
      busyShare: () => collectorShare(this.#backlog),
      remaining: () => this.#list.totals.uploads,
      overdueMs: () => this.#backlog.overdueMs,
    });
    this.#rate = new RateLimit(this.worker, GARBAGE_OWNERS_PER_SEC, () => 1);
    this.#list = new OrphanList(parts, this.worker);
  }

  start(): void {
    const { store } = this.#parts;
    this.isCounting = store.copyBytes() + store.shardUsage().sizeBytes > 0;
    if (this.isCounting && roundIntervalMs(this.#ageMs) > FIRST_ROUND_MS) this.worker.schedule(FIRST_ROUND_MS);
    else this.worker.start();
  }

  /** Chunks that none of their owners named when they were last checked. */
  get orphans(): { readonly chunks: number; readonly sizeBytes: number } {
    return this.#list.totals;
  }

  /** Takes the hint that the owner has just dropped a version with these uploads. */
  async suspect(owner: Path, uploads: readonly string[]): Promise<void> {
    for (const upload of uploads) {
      await this.worker.yieldIfDue();
      if (this.worker.isStopped) return;
      // An entry may be from the time when the version was being uploaded. Readers of the version must get the whole period.
      const known = this.#list.get(owner, upload);
      this.#list.set(owner, upload, known?.isWhole !== false || known === SUSPECTED ? RELEASED : known);
    }
  }

  /** Whether this process has been told that the owner has dropped a version with this upload. */
  isReleased(owner: Path, upload: string): boolean {
    return this.#list.get(owner, upload)?.isReleased === true;
  }

  /** Stops watching an upload, because its put has made progress, or because its orphans have been collected. */
  forget(owner: Path, upload: string): void {
    this.#list.set(owner, upload, undefined);
  }

  get #ageMs(): number {
    return orphanAgeMs(this.#parts.maps.map.policy);
  }

  get #nowMs(): number {
    return this.#parts.runtime.clock.monotonicMs();
  }

  #add(owner: Path, upload: string): void {
    if (this.#list.get(owner, upload) === undefined) this.#list.set(owner, upload, SUSPECTED);
  }

  /** Resolves with true if a scan is unfinished. A long scan is interrupted, so that it does not hold up the known orphans. */
  async #round(): Promise<boolean> {
    this.#scan ??= this.#resumeScan();
    if (this.#needsScanAfter(this.#scan)) this.#scan = this.#beginScan();
    const scan = this.#scan;
    const isScanning = scan.endedMs === undefined;
    if (isScanning) await this.#continueScan(scan);
    const hasEnded = scan.endedMs !== undefined;
    // Heads may have changed, so each scan ends with a new look at the older entries.
    const outdatedMs = isScanning && hasEnded ? scan.beganMs : Number.NEGATIVE_INFINITY;
    await this.#backlog.measure(() => this.#examineAll((orphan) => orphan.examinedMs <= outdatedMs || this.#isDue(orphan)));
    if (hasEnded) this.isCounting = this.#list.refusedCount > 0;
    if (scan.progress.costMs > SCAN_SCHEDULE.shortMs || this.#savedHint !== undefined)
      await this.#save(scan).catch((error: unknown) => this.worker.recordOrThrow(error));
    return !hasEnded;
  }

  #needsScanAfter({ beganMs, endedMs, progress: { costMs, day } }: Scan): boolean {
    const { maintenance } = this.#parts.workers;
    if (endedMs === undefined) return false;
    if (this.#list.refusedCount > 0) return true;
    if (costMs <= SCAN_SCHEDULE.shortMs) return this.#list.totals.uploads > 0 || maintenance.allowsRoundAfter(beganMs);
    return maintenance.number !== day || (maintenance.isAwake && this.#nowMs - endedMs >= SCAN_SCHEDULE.restFactor * costMs);
  }

  #beginScan(saved?: ScanProgress): Scan {
    const { runtime, workers } = this.#parts;
    const day = workers.maintenance.number;
    const progress = saved ?? { day, unfinished: { chunks: 0, sizeBytes: 0 }, costMs: 0, endedAtMs: 0, after: "" };
    const pages = this.#collector.scan(
      () => true,
      () => this.#spend(progress, 1),
      progress,
    );
    const scan: Scan = { pages, beganMs: this.#nowMs, progress };
    if (progress.endedAtMs > 0) {
      scan.endedMs = this.#nowMs - Math.max(0, runtime.clock.wallMs() - progress.endedAtMs);
      this.unfinished = progress.unfinished;
    }
    this.#list.refusedCount = 0;
    return scan;
  }

  /** Takes over the scan of the previous process, unless that has left deletion marks, which only a whole scan finds. */
  #resumeScan(): Scan {
    const { chunks, store } = this.#parts;
    this.#savedHint = store.hint(SCAN_HINT);
    return this.#beginScan(chunks.doomedRows > 0 ? undefined : decodeProgress(this.#savedHint));
  }

  /** Stores the progress of a long scan, after the suspects that it has found. */
  async #save({ progress }: Scan): Promise<void> {
    const { alarms, replica } = this.#parts;
    const hint = progress.costMs > SCAN_SCHEDULE.shortMs ? encodeProgress(progress) : undefined;
    if (hint !== undefined && (alarms.databaseFull || !(await this.#list.save()))) return;
    if (hint === this.#savedHint || this.worker.isStopped) return;
    await replica.write({ hints: [[SCAN_HINT, hint]] });
    this.#savedHint = hint;
  }

  #spend(progress: ScanProgress, cost: number): Promise<void> {
    progress.costMs += (1_000 * cost) / GARBAGE_OWNERS_PER_SEC;
    return this.#rate.spend(cost);
  }

  async #continueScan(scan: Scan): Promise<void> {
    for (const untilMs = this.#nowMs + ROUND_INTERVAL_MS_MAX; this.#nowMs < untilMs;) {
      const { value: suspects } = await scan.pages.next();
      if (this.worker.isStopped) return;
      if (suspects === undefined) {
        const inline = await this.#inlineParts();
        if (this.worker.isStopped) return;
        scan.progress.unfinished.chunks += inline.count;
        scan.progress.unfinished.sizeBytes += inline.sizeBytes;
        scan.endedMs = this.#nowMs;
        scan.progress.endedAtMs = this.#parts.runtime.clock.wallMs();
        this.unfinished = scan.progress.unfinished;
        return;
      }
      for (const one of suspects) this.#noteScanned(scan.progress, one);
      await this.#list.written();
      await this.#spend(scan.progress, PAGE_COST);
    }
  }

  /** The small parts of multipart uploads have no chunks. */
  async #inlineParts(): Promise<{ readonly count: number; readonly sizeBytes: number }> {
    const { maps, store } = this.#parts;
    const found = { count: 0, sizeBytes: 0 };
    for await (const names of pathPages(this.#parts, { prefix: "part ", isStopped: () => this.worker.isStopped }))
      for (const name of names) {
        await this.worker.yieldIfDue();
        const stored = this.worker.isStopped || maps.numberOf(name) === undefined ? undefined : store.register(name);
        const head = stored && readableHead(stored.head);
        const sizeBytes = head ? inlineBytesOf(head) : 0;
        if (sizeBytes > 0) found.count += 1;
        found.sizeBytes += sizeBytes;
      }
    return found;
  }

  #noteScanned({ unfinished }: ScanProgress, { owner, rows, state }: SuspectRows): void {
    for (const row of rows) {
      if (state === "unnamed" || this.#parts.chunks.isDoomed(row)) this.#add(owner, uploadOf(row));
      if (state !== "unfinished") continue;
      unfinished.chunks += 1;
      unfinished.sizeBytes += row.sizeBytes;
    }
  }

  #isDue(orphan: Orphan): boolean {
    return this.#nowMs - orphan.sinceMs >= this.#ageMs;
  }

  /** Resolves with false if some entries have to be tried again. */
  async #examineAll(isWanted: (orphan: Orphan) => boolean): Promise<boolean> {
    let isDone = true;
    const onKept = (error: unknown): void => {
      this.worker.recordOrThrow(error);
      isDone = false;
    };
    const collectOne = (group: OwnedRows): Promise<void> => this.#collector.collect(group).catch(onKept);
    const batch = this.#collector.newBatch({
      collect: (groups) => forEachInBatches(this.worker, groups, ({ rows }) => rows.length * UPLOAD_BYTES, collectOne),
      onKept,
    });
    const examine = (entries: OwnedUploads): Promise<void> => this.#examine(entries, batch).catch(onKept);
    await forEachInBatches(this.worker, this.#list.byOwner(isWanted), ({ uploads }) => uploads.length * UPLOAD_BYTES, examine);
    await batch.flush();
    await this.#list.flush();
    return isDone;
  }

  /** Compares these uploads with their owner's head, and collects those that are due with one settle. */
  async #examine({ owner, uploads }: OwnedUploads, batch: UnreleasedRows): Promise<void> {
    const { chunks } = this.#parts;
    const withoutRows = new Set(uploads);
    for await (const group of this.#collector.rowsOf(uploads, owner)) {
      const found = await this.#collector.unnamedIn(group);
      const unnamed = new Set(found.rows);
      await chunks.spare(group.rows.filter((row) => !unnamed.has(row)));
      const due: (readonly ChunkRow[])[] = [];
      for (const [upload, rows] of Map.groupBy(group.rows, uploadOf)) {
        withoutRows.delete(upload);
        const orphans = rows.filter((row) => unnamed.has(row));
        const isWhole = orphans.length === rows.length;
        if (await this.worker.slice.run(() => this.#update(upload, { owner, rows: orphans }, isWhole))) due.push(orphans);
      }
      await this.#collector.collectOrDefer({ owner, rows: due.flat() }, found.head, batch);
    }
    for (const upload of withoutRows) await this.worker.slice.run(() => this.forget(owner, upload));
    this.worker.advance(uploads.length);
  }

  /** Records the orphans of an upload, and returns whether they are due. */
  #update(upload: string, { owner, rows }: OwnedRows, isWhole: boolean): boolean {
    if (rows.length === 0) this.forget(owner, upload);
    const before = this.#list.get(owner, upload);
    if (before === undefined) return false; // also if a chunk has arrived meanwhile
    if (this.#isDue(before)) return true;
    const freed = rows.filter(({ chunk }) => this.#countsFor(owner, upload, chunk));
    const sizeBytes = freed.reduce((sum, row) => sum + this.#collector.spaceOf(row), 0);
    const examinedMs = this.#nowMs;
    const sinceMs = Math.min(before.sinceMs, examinedMs);
    this.#list.set(owner, upload, { ...before, sinceMs, examinedMs, isWhole, chunks: freed.length, sizeBytes });
    // Rows that were marked for deletion before a restart have already waited long enough.
    return rows.every((row) => this.#parts.chunks.isDoomed(row));
  }

  /** A chunk's bytes go with its last row. So it counts only if no other owner needs it, and only for one of its owners. */
  #countsFor(owner: Path, upload: string, chunk: ChunkId): boolean {
    const { store } = this.#parts;
    const first = store.rowsOfChunk(chunk, COUNTING_OWNERS);
    if (!first.some((row) => row.owner === owner)) return false;
    const others = first.length < COUNTING_OWNERS ? first : store.rowsOfChunk(chunk, COUNTING_OWNERS, "multipart ");
    // A completed multipart upload keeps its rows until they are found, and nobody reports those.
    for (const other of others) if (isUpload(other.owner)) this.#add(other.owner, upload);
    return !findRow(store, chunk, (other) => {
      const orphan = this.#list.get(other.owner, upload);
      return other.owner !== owner && !(orphan?.isWhole === true && orphan.chunks === 0);
    });
  }
}
