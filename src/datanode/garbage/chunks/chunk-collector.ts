/**
 * Collects chunks that no version names (P22). They are left by versions that retention dropped, by erased files, and by clients
 * that died during a put. Each store collects its own chunks.
 *
 * A file can share chunks with others, so what is collected are rows of the chunk index: a chunk and one of its owners. A row
 * that its owner's head at some replica does not name is only a suspect: the answer may be old, or the put may be under way.
 * orphan-watch.ts, a release or a purge decides when it is time. The store then does this, once for all such rows of an owner:
 * 1. It marks the row as doomed, on disk. From now on it does not confirm the chunk to this owner's coordinators (P21).
 * 2. A coordinator settles the owner's head with a real prepare and accept.
 * 3. If no version in that head names the chunk, and the row is still doomed, the store deletes it. The chunk's bytes are
 *    deleted with its last row. Otherwise the mark is removed.
 *
 * Why no kept version ever names a deleted chunk (I7). Let c be a proposal that names the chunk. This store confirmed the chunk
 * for c before step 1, because afterwards it does not. The confirmation came after c's phase 1, so that ended before step 1, too.
 * Let b be the ballot of the settle, which began after step 1.
 * * If b > c, the R promises of b meet every set of W accepts of c. Either they show c or a value that extends it. Then b's head
 *   names the chunk, or a chosen head has dropped it. Or c can never be chosen.
 * * If b < c, the W accepts of b meet the R promises of c at some replica. That replica accepted b before it promised c, or it
 *   would have refused b. So c's phase 1 ended after step 1, which is a contradiction. This needs the accept of b: two sets of R
 *   promises need not meet.
 *
 * No clock is involved. The argument assumes intact databases, so rows that nothing has released are first checked against all
 * heads (P66, unreleased-rows.ts).
 *
 * If W other stores confirm the chunk after step 1 here, a head may still name it although this copy is deleted. This copy never
 * counted, and by the same argument theirs stay. This store then fetches the chunk again, like any that it lacks. It happens only
 * to a put whose chunks are older than the policy's time.
 *
 * If a doomed row is put again, its mark is removed on disk before the put is answered. The deletion checks the mark once more
 * when it is executed. The chunks of an upload are collected by one caller at a time. Otherwise a second caller could doom a row
 * again after a put had spared it, and the first would delete it on the strength of its earlier settle.
 */

import { Semaphore } from "../../../core/base/concurrency/semaphore.ts";
import { inSlices } from "../../../core/base/concurrency/slices.ts";
import { assert, QdfsError } from "../../../core/base/errors.ts";
import type { ChunkId, Path } from "../../../core/base/ids.ts";
import { BoundedCache } from "../../../core/base/memory/bounded-cache.ts";
import { fileOf, isUpload } from "../../../core/base/register-name.ts";
import { chunkPartitionOf } from "../../../core/cluster/map/map.ts";
import type { ClusterTime } from "../../../core/cluster/time/cluster-time.ts";
import type { ChunkRow } from "../../../core/datanode-ports.ts";
import { MIB } from "../../../core/limits.ts";
import { historyBytes } from "../../../core/register/history-room.ts";
import { ownedIn, versionsOf } from "../../../core/register/holdings.ts";
import type { Head } from "../../../core/wire/generated/messages.ts";
import type { OwnedChunk } from "../../../core/wire/owned-chunk.ts";
import { shardBytesOf } from "../../../core/wire/stripe.ts";
import { BATCH } from "../../../core/workers/batches.ts";
import type { Worker } from "../../../core/workers/worker.ts";
import { rowOfOwner } from "../../chunks/chunk-owners.ts";
import type { Coordinator } from "../../coordinator/coordinator.ts";
import { anyHead } from "../../coordinator/settler.ts";
import { requireUndamaged } from "../../health/database-damage.ts";
import type { Peers } from "../../membership/peers.ts";
import type { ChunkRepair } from "../../reconciler/chunk-repair.ts";
import { type Collector, OrphanWatch, type OrphanWatchParts } from "./orphan-watch.ts";
import { groupByOwner, HEAD_READS_AT_ONCE, type OwnedRows, ownersOfFile, rowsOfUploads, uploadOf } from "./owned-rows.ts";
import { RecentPuts } from "./recent-puts.ts";
import { type SuspectRows, SuspectScan } from "./suspect-scan.ts";
import type { UnfinishedPuts } from "./unfinished-puts.ts";
import { type SearchOutcomes, UnreleasedRows } from "./unreleased-rows.ts";

/** The rows of one owner that a commit marks or deletes. Each may be on a page of its own, and counts as `ROW_WRITE_BYTES`. */
const ROWS_PER_COMMIT = 256;
const ROW_WRITE_BYTES = 2_048;
/** Marks are also kept in memory. Beyond this many, rows whose owner cannot be settled lose theirs until the next attempt. */
const MARKS_KEPT_MAX = 65_536;

export interface ChunkCollectorParts extends OrphanWatchParts {
  readonly clusterTime: ClusterTime;
  readonly chunkRepair: ChunkRepair;
  readonly peers: Peers;
  readonly coordinator: Coordinator;
  readonly unfinishedPuts: UnfinishedPuts;
  readonly onFatal: (error: unknown) => void;
}

/** The rows of the chunk index that belong to one upload and one owning file. */
export interface Group {
  readonly key: string;
  readonly owner: Path;
  readonly rows: ChunkRow[];
}

export class ChunkCollector implements Collector {
  readonly #parts: ChunkCollectorParts;
  readonly watch: OrphanWatch;
  readonly worker: Worker;
  /** A lock for each upload whose chunks are being collected. It resolves when it is released. */
  readonly #locks = new Map<string, Promise<void>>();
  readonly #headReads = new Semaphore(HEAD_READS_AT_ONCE);
  /** Bounds the bytes that concurrent collections write. A settle writes the whole head. */
  readonly #writeBytes = new Semaphore(BATCH.bytesMax);
  readonly #headBytes = new BoundedCache<Path, number>(MIB, (_, owner) => 64 + owner.length);
  /** The puts whose chunks have come from a client, and not from repair, and that no coordinator has confirmed. */
  readonly #unconfirmedWrites = new BoundedCache<string, null>(MIB, (_, key) => 64 + key.length);
  readonly recentPuts: RecentPuts;
  collectedCount = 0;
  /** The size of the deleted copies. Shards are counted by their holders, which may delete them much later (P42). */
  collectedBytes = 0;

  constructor(parts: ChunkCollectorParts) {
    this.#parts = parts;
    this.watch = new OrphanWatch(parts, this);
    this.worker = this.watch.worker;
    this.recentPuts = new RecentPuts(parts.runtime.clock);
    parts.chunks.onArrival((row) => {
      this.watch.forget(row.owner, uploadOf(row)); // its upload is alive
      this.recentPuts.note(keyOf(row), "arrived");
      if (!isUpload(row.owner) && this.recentPuts.of(keyOf(row))?.stage === "uploading") parts.unfinishedPuts.add(uploadOf(row));
    });
    parts.chunks.onConfirm(({ upload, path, stripes }) => {
      if (stripes) return; // repair and rebalancing ask for stripes, even while the put is under way
      // The time for which a running put has looked like garbage must not count when its version is dropped.
      if (this.recentPuts.of(keyFor(upload, path))?.stage === "uploading") this.watch.forget(path, upload);
      this.recentPuts.note(keyFor(upload, path), "confirmed");
      parts.unfinishedPuts.delete(upload);
      this.#unconfirmedWrites.delete(keyFor(upload, path));
    });
  }

  /** Call this when a client sends a chunk. */
  noteWrite(row: OwnedChunk): void {
    this.#unconfirmedWrites.set(keyOf(row), null);
  }

  /** Scans the whole index for rows of wanted owners that may be garbage. `beforeRead` can delay the read of each head. */
  scan(
    isWanted: (owner: Path, row: ChunkRow) => boolean,
    beforeRead?: () => Promise<void>,
    cursor = { after: "" },
  ): AsyncGenerator<readonly SuspectRows[], undefined> {
    return new SuspectScan(this.#parts, {
      isWanted: (row) => isWanted(row.owner, row) && this.#isOurs(row),
      isDoomed: (row) => this.#parts.chunks.isDoomed(row),
      isStopped: () => this.worker.isStopped,
      readHead: async (owner, use) => {
        await beforeRead?.();
        this.worker.advance();
        return await this.#readHead(owner, use);
      },
    }).pages(cursor);
  }

  /** The result of `scan`, grouped by owner. It includes all rows of unfinished uploads, and of owners that cannot be read. */
  suspects(isWanted: (owner: Path, row: ChunkRow) => boolean): AsyncGenerator<OwnedRows, undefined> {
    return groupByOwner(rowsIn(this.scan(isWanted)));
  }

  /** Whether a row may belong to an unfinished upload. This reads no head. */
  mayBeUnfinished(row: ChunkRow): boolean {
    return isUpload(row.owner) || this.recentPuts.of(keyOf(row))?.stage === "uploading";
  }

  /** The rows here of these uploads that belong to one owner. */
  rowsOf(uploads: readonly string[], owner: Path): AsyncGenerator<OwnedRows, undefined> {
    const isWanted = (row: ChunkRow): boolean => row.owner === owner && this.#isOurs(row);
    return groupByOwner(rowsOfUploads(this.#parts, this.worker.slice, uploads, isWanted, [owner]));
  }

  /** The rows here of these uploads that belong to any register of a file, grouped by owner. */
  rowsOfFile(uploads: readonly string[], path: Path): AsyncGenerator<OwnedRows, undefined> {
    const isWanted = (row: ChunkRow): boolean => fileOf(row.owner) === path && this.#isOurs(row);
    return groupByOwner(rowsOfUploads(this.#parts, this.worker.slice, uploads, isWanted, ownersOfFile(path)));
  }

  /** Whether this node is a replica of the chunk. Data of other nodes is dropped elsewhere (unowned-data-sweep.ts). */
  #isOurs({ chunk }: ChunkRow): boolean {
    const { maps } = this.#parts;
    return maps.numberOfPartition(chunkPartitionOf(maps.map, chunk)) !== undefined;
  }

  /** The owner's head at any replica, and the rows that it does not name. @throws QdfsError QUORUM_UNAVAILABLE */
  async unnamedIn({ owner, rows }: OwnedRows): Promise<{ readonly head: Head; readonly rows: ChunkRow[] }> {
    const found = await this.#readHead(owner, (head) => {
      const isOwned = ownedIn(owner, head);
      this.#headBytes.set(
        owner,
        versionsOf(head).reduce((sum, version) => sum + historyBytes(version), 0),
      );
      return { head, rows: rows.filter(({ chunk }) => !isOwned(chunk)) };
    });
    if (found === undefined) throw new QdfsError("QUORUM_UNAVAILABLE", "none of the file's replicas answers");
    return found;
  }

  /** As `unnamedIn`, for callers that should not keep a large head in memory. */
  async unnamedRows(group: OwnedRows): Promise<readonly ChunkRow[]> {
    return (await this.unnamedIn(group)).rows;
  }

  #readHead<Result>(owner: Path, use: (head: Head) => Result): Promise<Result | undefined> {
    const { slice } = this.worker;
    return this.#headReads.run(async () => {
      const head = await slice.run(() => anyHead(this.#parts, owner));
      return head && (await slice.run(() => use(head)));
    });
  }

  /**
   * The space that a chunk takes here, and this replica's share of its shards. Their holders delete these a little later (P42).
   */
  spaceOf({ chunk, sizeBytes }: ChunkRow): number {
    const { maps, store } = this.#parts;
    const recorded = store.stripeOf(chunk);
    if (recorded === undefined) return sizeBytes;
    const { stripe, hasCopy } = recorded;
    return (hasCopy ? sizeBytes : 0) + Math.round((shardBytesOf(stripe) * stripe.holders.length) / maps.map.policy.n);
  }

  /** Begins a batch for `collectOrDefer`. The caller must flush it. */
  newBatch(outcomes: SearchOutcomes): UnreleasedRows {
    const quietMs = (row: ChunkRow): number => this.recentPuts.of(keyOf(row))?.quietMs ?? Number.POSITIVE_INFINITY;
    return new UnreleasedRows({ ...this.#parts, worker: this.worker, quietMs }, outcomes);
  }

  /** Of rows that their owner's head does not name, collects the released ones, and adds the others to the batch (P66). */
  async collectOrDefer({ owner, rows }: OwnedRows, head: Head, batch: UnreleasedRows): Promise<void> {
    const [released, others]: [ChunkRow[], ChunkRow[]] = [[], []];
    for await (const some of inSlices(this.#parts.runtime.timers, rows, ROWS_PER_COMMIT))
      for (const row of some) (this.#isReleased(row, head) ? released : others).push(row);
    await this.collect({ owner, rows: released });
    await batch.add({ owner, rows: others }, head);
  }

  /** Whether even a released row has to wait for a search of all heads, because a copy of the file may need its chunk. */
  needsSearch(row: ChunkRow): boolean {
    return this.#parts.store.mayHideOwner?.(row) === true;
  }

  /** Whether an event explains why the head does not name the row: a dropped version, a failed put or the end of an upload. */
  #isReleased(row: ChunkRow, { current }: Head): boolean {
    if (this.needsSearch(row)) return false;
    if (this.watch.isReleased(row.owner, uploadOf(row))) return true;
    if (!isUpload(row.owner))
      return this.#unconfirmedWrites.get(keyOf(row)) !== undefined && this.recentPuts.of(keyOf(row))?.stage === "uploading";
    // The tombstone of a completed upload may be erased already. Its file then has a row, which sorts first.
    return current.version > 0 || this.#parts.store.rowsOfChunk(row.chunk, 1).some(({ owner }) => owner === fileOf(row.owner));
  }

  /**
   * Marks the rows for deletion, settles their owner once, and deletes the rows that it does not reference (P22). They must
   * have been released or searched for (P66).
   * @throws QdfsError if the chunk index is damaged, or the owner cannot be settled; the rows may then stay marked
   */
  async collect({ owner, rows }: OwnedRows): Promise<void> {
    if (rows.length === 0) return;
    assert(
      rows.every((row) => row.owner === owner),
      "rows are deleted only after their own owner is settled",
    );
    requireUndamaged(this.#parts.store, "chunks");
    const uploads = new Set(rows.map(uploadOf));
    const writeBytes = (this.#headBytes.get(owner) ?? 0) + Math.min(rows.length, ROWS_PER_COMMIT) * ROW_WRITE_BYTES;
    await this.#withLocks(uploads, () => this.#writeBytes.run(() => this.#markAndDelete(owner, rows), writeBytes));
    for (const upload of uploads) await this.worker.slice.run(() => this.watch.forget(owner, upload));
  }

  /** All locks are taken in one step, so two callers cannot deadlock. */
  async #withLocks(uploads: ReadonlySet<string>, work: () => Promise<void>): Promise<void> {
    const taken = (): string | undefined => uploads.values().find((upload) => this.#locks.has(upload));
    for (let upload = taken(); upload !== undefined; upload = taken()) await this.#locks.get(upload);
    const { promise, resolve: release } = Promise.withResolvers<void>();
    for (const upload of uploads) this.#locks.set(upload, promise);
    try {
      await work();
    } finally {
      for (const upload of uploads) this.#locks.delete(upload);
      release();
    }
  }

  async #markAndDelete(owner: Path, suspected: readonly ChunkRow[]): Promise<void> {
    const { chunks, runtime, store } = this.#parts;
    const marked: (readonly ChunkRow[])[] = [];
    try {
      for await (const some of inSlices(runtime.timers, suspected, ROWS_PER_COMMIT)) {
        const rows = some.filter((row) => rowOfOwner(store, row) !== undefined);
        if (rows.length === 0) continue;
        marked.push(rows);
        await chunks.doom(rows);
      }
      if (marked.length === 0) return;
      const isOwned = ownedIn(owner, await this.#parts.coordinator.settledHead(owner, "settleAnew"));
      for (const rows of marked) await this.worker.slice.run(() => this.#delete(rows, isOwned));
    } catch (error) {
      if (chunks.doomedRows > MARKS_KEPT_MAX) for (const rows of marked) await chunks.spare(rows);
      throw error;
    }
  }

  async #delete(rows: readonly ChunkRow[], isOwned: (chunk: ChunkId) => boolean): Promise<void> {
    const { chunks } = this.#parts;
    await chunks.spare(rows.filter(({ chunk }) => isOwned(chunk)));
    const space = new Map(rows.map(({ chunk, sizeBytes }) => [chunk, chunks.hasCopy(chunk) ? sizeBytes : 0]));
    for (const { chunk } of await chunks.dropDoomed(rows.filter((row) => !isOwned(row.chunk)))) {
      if (chunks.held(chunk).length > 0) continue; // another owner keeps its bytes
      this.collectedCount += 1;
      this.collectedBytes += space.get(chunk) ?? 0;
    }
  }
}

async function* rowsIn(pages: AsyncIterable<readonly OwnedRows[]>): AsyncGenerator<readonly ChunkRow[], undefined> {
  for await (const page of pages) yield page.flatMap(({ rows }) => rows);
}

export function groupsOf({ owner, rows }: OwnedRows): Group[] {
  return [...Map.groupBy(rows, keyOf)].map(([key, some]) => ({ key, owner, rows: some }));
}

export function bytesIn(rows: readonly ChunkRow[]): number {
  return rows.reduce((sum, row) => sum + row.sizeBytes, 0);
}

function keyOf(row: OwnedChunk): string {
  return keyFor(uploadOf(row), row.owner);
}

function keyFor(upload: string, owner: Path): string {
  return `${upload} ${owner}`;
}
