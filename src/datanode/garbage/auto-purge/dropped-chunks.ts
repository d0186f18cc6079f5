/**
 * On a low disk, collects chunks that no version names and that nobody has released, without waiting for the orphan age (P60).
 * They are left when a coordinator restarts, for example. The chunks of a put that is under way look the same, and must stay.
 * A put counts as failed when its writer has long been silent. It may only be paused, so such remains are collected
 * only if writes would fail otherwise.
 */

import { inParallel } from "../../../core/base/concurrency/parallel.ts";
import { fileOf, isUpload } from "../../../core/base/register-name.ts";
import { PUT_KEEP_ALIVE_MS } from "../../../core/cluster/retention/retention.ts";
import type { ChunkRow } from "../../../core/datanode-ports.ts";
import { S3_SILENT_MS } from "../../../core/limits.ts";
import { lastNumber } from "../../../core/register/archived.ts";
import { versionsOf } from "../../../core/register/holdings.ts";
import { partsOfId } from "../../../core/wire/extents.ts";
import type { Head } from "../../../core/wire/generated/messages.ts";
import { TimeSlice } from "../../../core/workers/time-slice.ts";
import type { Worker } from "../../../core/workers/worker.ts";
import { findRow } from "../../chunks/chunk-owners.ts";
import { bytesIn, type Group, groupsOf } from "../chunks/chunk-collector.ts";
import { downloadGraceMs } from "../chunks/chunk-release.ts";
import { FILES_AT_ONCE, ownerBytesOf } from "../chunks/file-window.ts";
import type { OwnedRows } from "../chunks/owned-rows.ts";
import type { RecentPut } from "../chunks/recent-puts.ts";
import type { UnreleasedRows } from "../chunks/unreleased-rows.ts";
import type { PurgeParts } from "../expiry/purge.ts";

/** Further uploads wait until these are collected, or for the regular rounds of the chunk collector. */
const WATCHED_MAX = 16_384;

interface Watched {
  /** When the chunks were first seen without a version (monotonic). Their version was dropped before that. */
  readonly sinceMs: number;
  /** An estimate of the size of their version. */
  readonly sizeBytes: number;
}

/** Why a file owns chunks that its head does not name. Those of a proposed put are left alone. */
type Origin = "dropped-version" | "unfinished-put" | "proposed-put";

/** `mayBeUnfinished` consults the stored list of unfinished puts, which outlasts a restart. */
function originOf(head: Head, put: RecentPut | undefined, mayBeUnfinished: () => boolean): Origin {
  if (put?.stage === "proposing") return "proposed-put";
  if (put !== undefined) return put.stage === "finished" ? "dropped-version" : "unfinished-put";
  if (mayBeUnfinished()) return "unfinished-put";
  // An old store's list may be incomplete. So the head must also show that it has dropped a version.
  return lastNumber(head) > 1 + head.history.length ? "dropped-version" : "unfinished-put";
}

export class DroppedChunks {
  readonly #parts: PurgeParts;
  /** What the previous scan and the current one have found, by upload and owner. */
  #before = new Map<string, Watched>();
  #watched = new Map<string, Watched>();
  /** The chunks that scans have left for later, and when they may be collected (monotonic). */
  readonly #pending = new Map<string, { readonly dueMs: number; readonly sizeBytes: number; readonly scan: number }>();
  readonly #slice: TimeSlice;
  #scans = 0;
  #isFull = false;

  constructor(parts: PurgeParts) {
    this.#parts = parts;
    this.#slice = new TimeSlice(parts.runtime);
  }

  /** Goes through the chunk index once. What fails is left for the next scan. */
  async scan(worker: Worker, isFull: () => boolean): Promise<void> {
    const { orphans } = this.#parts;
    const onKept = (error: unknown): void => worker.recordOrThrow(error);
    const forEach = (
      groups: Iterable<OwnedRows> | AsyncIterable<OwnedRows>,
      work: (group: OwnedRows) => Promise<void>,
    ): Promise<void> =>
      inParallel(
        groups,
        FILES_AT_ONCE,
        (group) => ownerBytesOf(this.#parts, group),
        (group) => work(group).catch(onKept),
      );
    const batch = orphans.newBatch({ collect: (groups) => forEach(groups, (group) => orphans.collect(group)), onKept });
    const examine = async (suspect: OwnedRows): Promise<void> => {
      const { head, rows } = await orphans.unnamedIn(suspect);
      this.#isFull = isFull();
      await this.examine({ ...suspect, rows }, head, batch);
    };
    this.beginScan({ isFull: isFull() });
    await forEach(
      orphans.suspects(() => true),
      examine,
    );
    await batch.flush();
    for (const [key, { scan }] of this.#pending) if (scan < this.#scans) this.#pending.delete(key);
  }

  /** `isFull` says whether chunks are being refused, or have to wait. */
  beginScan({ isFull }: { readonly isFull: boolean }): void {
    this.#isFull = isFull;
    [this.#before, this.#watched] = [this.#watched, new Map()];
    this.#scans += 1;
  }

  /** The sizes of the chunks that may be collected by this time (monotonic). The rows of a completed upload free nothing. */
  *sizesFreedBy(limitMs: number): Generator<number, undefined> {
    for (const { dueMs, sizeBytes } of this.#pending.values()) if (dueMs <= limitMs && sizeBytes > 0) yield sizeBytes;
  }

  #postpone({ key, rows }: Group, dueMs: number): void {
    if (this.#watched.has(key)) this.#pending.set(key, { dueMs, sizeBytes: this.#freedBy(rows), scan: this.#scans });
  }

  /** A row frees nothing while another file has one for the same chunk. */
  #freedBy(rows: readonly ChunkRow[]): number {
    const { store } = this.#parts;
    return bytesIn(rows.filter((row) => !findRow(store, row.chunk, ({ owner }) => owner !== row.owner && !isUpload(owner))));
  }

  /** Collects rows that their owner's head does not name, if it is time. @throws as ChunkCollector.collect */
  async examine(unnamed: OwnedRows, head: Head, batch: UnreleasedRows): Promise<void> {
    const due: Group[] = [];
    for (const group of groupsOf(unnamed)) if (await this.#slice.run(() => this.#isDue(group, head))) due.push(group);
    if (due.length > 0)
      await this.#parts.orphans.collectOrDefer({ ...unnamed, rows: due.flatMap(({ rows }) => rows) }, head, batch);
  }

  #isDue(group: Group, head: Head): boolean {
    const { orphans, release, unfinishedPuts } = this.#parts;
    const { key, owner, rows } = group;
    if (rows.some(({ chunk }) => release.isScheduled(fileOf(owner), partsOfId(chunk).upload))) return false;
    const put = orphans.recentPuts.of(key);
    const mayBeUnfinished = (): boolean => rows.some(({ chunk }) => unfinishedPuts.mayHave(partsOfId(chunk).upload));
    const origin = isUpload(owner) ? "dropped-version" : originOf(head, put, mayBeUnfinished);
    if (origin === "dropped-version") return this.#isDroppedDue(group, head, put);
    return origin === "unfinished-put" && this.#freedBy(rows) > 0 && this.#isUnfinishedDue(group);
  }

  #isDroppedDue(group: Group, head: Head, put: RecentPut | undefined): boolean {
    const { runtime, maps } = this.#parts;
    const { key, rows } = group;
    const nowMs = runtime.clock.monotonicMs();
    const known = this.#watched.get(key) ?? this.#before.get(key) ?? { sinceMs: nowMs, sizeBytes: 0 };
    // A download takes time for the content, and a compressed chunk is shorter than that.
    const { chunkSizeBytes } = maps.map.policy;
    const sizeBytes = Math.max(
      known.sizeBytes,
      ...rows.map((row) => row.sizeBytes + partsOfId(row.chunk).index * Math.max(row.sizeBytes, chunkSizeBytes)),
      ...versionsOf(head).map((version) => version.sizeBytes),
    );
    const dueMs = known.sinceMs + Math.max(downloadGraceMs(sizeBytes), put ? 0 : S3_SILENT_MS);
    if (nowMs >= dueMs) return true;
    if (this.#watched.size < WATCHED_MAX) this.#watched.set(key, { ...known, sizeBytes });
    this.#postpone(group, dueMs);
    return false;
  }

  #isUnfinishedDue(group: Group): boolean {
    const { orphans, release, runtime } = this.#parts;
    const { key, owner, rows } = group;
    const nowMs = runtime.clock.monotonicMs();
    const known = this.#watched.get(key) ?? this.#before.get(key) ?? { sinceMs: nowMs, sizeBytes: 0 };
    if (this.#watched.size < WATCHED_MAX) this.#watched.set(key, known);
    const silentMs = Math.min(
      orphans.recentPuts.of(key)?.quietMs ?? nowMs - known.sinceMs,
      ...rows.map(({ chunk }) => nowMs - release.keptAliveAtMs(owner, partsOfId(chunk).upload)),
    );
    if (silentMs >= S3_SILENT_MS && this.#isFull) return true;
    // Writers do not wait for the space of a put whose keep-alives arrive.
    if (silentMs > 2 * PUT_KEEP_ALIVE_MS) this.#postpone(group, nowMs + S3_SILENT_MS - silentMs);
    return false;
  }
}
