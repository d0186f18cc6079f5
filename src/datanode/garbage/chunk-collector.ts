/**
 * Collects chunks that no version names (P22). They are left by versions that retention dropped, by erased files, and by clients
 * that died during a put. Each store collects its own chunks.
 *
 * A file can share chunks with others, so what is collected are rows of the chunk index: a chunk and one of its owners. A store
 * goes through the index and reads the owner's head from any replica. A row whose chunk this head does not name is an orphan.
 * That is only a suspicion: the answer may be old, or the put may be under way. If the row stays an orphan for the policy's time,
 * and no other chunk of its upload arrives, the store does this:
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
 * No clock is involved.
 *
 * If W other stores confirm the chunk after step 1 here, a head may still name it although this copy is deleted. This copy never
 * counted, and by the same argument theirs stay. This store then fetches the chunk again, like any that it lacks. It happens only
 * to a put whose chunks are older than the policy's time.
 *
 * If a doomed row is put again, its mark is removed on disk before the put is answered. The deletion checks the mark once more
 * when it is executed. The chunks of an upload are collected by one caller at a time. Otherwise a second caller could doom a row
 * again after a put had spared it, and the first would delete it on the strength of its earlier settle.
 */

import { assert, messageOf, QdfsError } from "../../core/base/errors.ts";
import type { Path } from "../../core/base/ids.ts";
import { isUpload } from "../../core/base/register-name.ts";
import { chunkPartitionOf } from "../../core/cluster/map/map.ts";
import { orphanAgeMs } from "../../core/cluster/retention/retention.ts";
import type { ClusterTime } from "../../core/cluster/time/cluster-time.ts";
import type { ChunkRow, NodeStore } from "../../core/datanode-ports.ts";
import { GARBAGE_OWNERS_PER_SEC, SCAN_PAGE_MAX } from "../../core/limits.ts";
import type { Runtime } from "../../core/ports.ts";
import { ownedIn } from "../../core/register/holdings.ts";
import { partsOfId } from "../../core/wire/extents.ts";
import type { Head } from "../../core/wire/messages.ts";
import type { OwnedChunk } from "../../core/wire/owned-chunk.ts";
import { shardBytesOf } from "../../core/wire/stripe.ts";
import { RateLimit } from "../../core/workers/rate-limit.ts";
import type { Worker } from "../../core/workers/worker.ts";
import type { Workers } from "../../core/workers/workers.ts";
import type { ChunkStore } from "../chunks/chunk-store.ts";
import type { Coordinator } from "../coordinator/coordinator.ts";
import { anyHead } from "../coordinator/settler.ts";
import type { AdoptedMap } from "../membership/adopted-map.ts";
import type { Peers } from "../membership/peers.ts";
import type { Replica } from "../replica/replica.ts";
import { chunkPages } from "../replica/store-pages.ts";
import { RecentPuts } from "./recent-puts.ts";
import { roundIntervalMs } from "./scheduling.ts";
import type { UnfinishedPuts } from "./unfinished-puts.ts";

/** Uploads with unreferenced chunks that a store watches at a time. The others are found in a later round. */
const ORPHANS_WATCHED_MAX = 16_384;
/** The counts are not stored. So after a restart, the first round begins this soon, instead of after a whole interval. */
const FIRST_ROUND_MS = 5_000;

export interface ChunkCollectorParts {
  readonly runtime: Runtime;
  readonly clusterTime: ClusterTime;
  readonly store: NodeStore;
  readonly maps: AdoptedMap;
  readonly peers: Peers;
  readonly replica: Replica;
  readonly coordinator: Coordinator;
  readonly chunks: ChunkStore;
  readonly unfinishedPuts: UnfinishedPuts;
  readonly workers: Workers;
  readonly onFatal: (error: unknown) => void;
}

/** The rows of the chunk index that belong to one upload and one owning file. */
export interface Group {
  readonly key: string;
  readonly owner: Path;
  readonly rows: ChunkRow[];
}

interface Orphan {
  /** Monotonic. */
  readonly sinceMs: number;
  /** The space that deleting the rows would free. */
  chunks: number;
  sizeBytes: number;
}

export class ChunkCollector {
  readonly #parts: ChunkCollectorParts;
  readonly worker: Worker;
  readonly #rate: RateLimit;
  /** The unreferenced chunks that were found so far, by upload and owner. */
  readonly #orphans = new Map<string, Orphan>();
  /** The keys of the orphans that were seen in the current round. */
  readonly #met = new Set<string>();
  /** A lock for each upload whose chunks are being collected, with the callers that wait for it. */
  readonly #collecting = new Map<string, (() => void)[]>();
  readonly recentPuts: RecentPuts;
  /** What unfinished uploads own: as found in the last round, and so far in the current one. */
  unfinished = { chunks: 0, sizeBytes: 0 };
  #unfinishedSoFar = { chunks: 0, sizeBytes: 0 };
  #roundBeganMs = 0;
  /** Whether the chunks from before the start have not all been examined yet. */
  isCounting = false;
  collectedCount = 0;
  collectedBytes = 0;

  constructor(parts: ChunkCollectorParts) {
    this.#parts = parts;
    this.worker = parts.workers.add({
      name: "chunk-collector",
      unit: "uploads",
      step: () => this.#round(),
      intervalMs: () => roundIntervalMs(orphanAgeMs(parts.maps.map.policy)),
      remaining: () => this.#orphans.size,
    });
    this.#rate = new RateLimit(this.worker, GARBAGE_OWNERS_PER_SEC);
    this.recentPuts = new RecentPuts(parts.runtime.clock);
    parts.chunks.onArrival((row) => {
      this.#orphans.delete(keyOf(row)); // its upload is alive
      this.recentPuts.note(keyOf(row), "arrived");
      if (!isUpload(row.owner) && this.recentPuts.of(keyOf(row))?.stage === "uploading") parts.unfinishedPuts.add(uploadOf(row));
    });
    parts.chunks.onConfirm(({ upload, path, stripes }) => {
      if (stripes) return; // repair and rebalancing ask for stripes, even while the put is under way
      this.recentPuts.note(keyFor(upload, path), "confirmed");
      parts.unfinishedPuts.delete(upload);
    });
  }

  start(): void {
    const { maps, store } = this.#parts;
    this.isCounting = store.copyBytes() + store.shardUsage().sizeBytes > 0;
    if (this.isCounting && roundIntervalMs(orphanAgeMs(maps.map.policy)) > FIRST_ROUND_MS) this.worker.schedule(FIRST_ROUND_MS);
    else this.worker.start();
  }

  /** Chunks that none of their owners named when they were last checked. */
  get orphans(): { readonly chunks: number; readonly sizeBytes: number } {
    let [chunks, sizeBytes] = [0, 0];
    for (const orphan of this.#orphans.values()) {
      chunks += orphan.chunks;
      sizeBytes += orphan.sizeBytes;
    }
    return { chunks, sizeBytes };
  }

  /** The rows here of one upload, or of all if it is "", whose owner is wanted. An upload with many rows has several groups. */
  async *groups(upload: string, isWanted: (owner: Path) => boolean): AsyncGenerator<Group, undefined> {
    const isGrouped = (row: ChunkRow): boolean => isWanted(row.owner) && this.#isOurs(row);
    for await (const groups of this.#groupsByUpload(upload, isGrouped)) yield* groups;
  }

  /** Yields the groups of one upload at a time. In the index, its rows are adjacent, with their owners interleaved. */
  async *#groupsByUpload(prefix: string, isWanted: (row: ChunkRow) => boolean): AsyncGenerator<readonly Group[], undefined> {
    const pageRows = prefix === "" ? SCAN_PAGE_MAX : UPLOAD_PAGE_ROWS;
    const groups = new Map<string, Group>();
    let [upload, size] = ["", 0];
    for await (const rows of chunkPages(this.#parts, { prefix, pageRows, isStopped: () => this.worker.isStopped })) {
      for (const row of rows) {
        if (!isWanted(row)) continue;
        if (uploadOf(row) !== upload || size >= GROUPED_ROWS_MAX) {
          yield [...groups.values()];
          groups.clear();
          [upload, size] = [uploadOf(row), 0];
        }
        size += 1;
        addTo(groups, row);
      }
    }
    yield [...groups.values()];
  }

  /** Whether this node is a replica of the chunk. Data of other nodes is dropped elsewhere (unowned-data-sweep.ts). */
  #isOurs({ chunk }: ChunkRow): boolean {
    const { maps } = this.#parts;
    return maps.numberOfPartition(chunkPartitionOf(maps.map, chunk)) !== undefined;
  }

  /** The owner's head at any replica, and the rows that it does not name. @throws QdfsError QUORUM_UNAVAILABLE */
  async unnamedIn({ owner, rows }: Group): Promise<{ readonly head: Head; readonly rows: ChunkRow[] }> {
    const head = await anyHead(this.#parts, owner);
    if (head === undefined) throw new QdfsError("QUORUM_UNAVAILABLE", "none of its replicas answers");
    const isOwned = ownedIn(owner, head);
    return { head, rows: rows.filter(({ chunk }) => !isOwned(chunk)) };
  }

  /** Goes through the chunk index once. */
  async #round(): Promise<void> {
    const { runtime, workers } = this.#parts;
    if (this.#orphans.size === 0 && !workers.maintenance.allowsRoundAfter(this.#roundBeganMs)) return;
    this.#roundBeganMs = runtime.clock.monotonicMs();
    this.#met.clear();
    this.#unfinishedSoFar = { chunks: 0, sizeBytes: 0 };
    for await (const groups of this.#groupsByUpload("", () => true)) await this.#examineUpload(groups);
    if (this.worker.isStopped) return;
    this.isCounting = false;
    this.unfinished = this.#unfinishedSoFar;
    for (const key of this.#orphans.keys()) if (!this.#met.has(key)) this.#orphans.delete(key);
  }

  async #examineUpload(groups: readonly Group[]): Promise<void> {
    const unowned = new Set<ChunkRow>();
    for (const group of groups) await this.#examine(group, unowned);
    // A chunk's bytes go with its last row. So it counts once, and only if no owner needs it.
    const all = groups.flatMap(({ rows }) => rows);
    const passed = new Set(all.filter((row) => !unowned.has(row)).map(({ chunk }) => chunk));
    for (const { key, rows } of groups) {
      const orphan = this.#orphans.get(key);
      if (orphan === undefined || !rows.some((row) => unowned.has(row))) continue;
      const freed = rows.filter(({ chunk }) => !passed.has(chunk));
      for (const { chunk } of freed) passed.add(chunk);
      [orphan.chunks, orphan.sizeBytes] = [freed.length, freed.reduce((sum, row) => sum + this.#spaceOf(row), 0)];
    }
  }

  /** Adds the rows whose chunk the owner does not name to `unowned`, and collects them when it is time. */
  async #examine({ key, owner, rows: all }: Group, unowned: Set<ChunkRow>): Promise<void> {
    const { chunks, runtime } = this.#parts;
    const rows = all.filter((row) => this.#isOurs(row));
    if (this.worker.isStopped || rows.length === 0) return;
    await this.#rate.spend(1);
    this.worker.advance();
    try {
      const head = await anyHead(this.#parts, owner);
      if (head === undefined) {
        if (this.#orphans.has(key)) this.#met.add(key);
        return;
      }
      const isOwned = ownedIn(owner, head);
      const orphans = rows.filter(({ chunk }) => !isOwned(chunk));
      const owned = rows.filter(({ chunk }) => isOwned(chunk));
      for (const row of orphans) unowned.add(row);
      if (isUpload(owner)) {
        this.#unfinishedSoFar.chunks += owned.length;
        this.#unfinishedSoFar.sizeBytes += bytesIn(owned);
      }
      await chunks.spare(owned);
      if (orphans.length === 0) this.#orphans.delete(key);
      else if (this.#isDue(key, orphans)) await this.collect({ key, owner, rows: orphans });
    } catch (error) {
      this.worker.recordOrThrow(error);
      runtime.log.debug("orphaned chunks are not collected yet", { owner, why: messageOf(error) });
    }
  }

  /**
   * The space that a chunk takes here, and this replica's share of its shards. Their holders delete these a little later (P42).
   */
  #spaceOf({ chunk, sizeBytes }: ChunkRow): number {
    const { maps, store } = this.#parts;
    const recorded = store.stripeOf(chunk);
    if (recorded === undefined) return sizeBytes;
    const { stripe, hasCopy } = recorded;
    return (hasCopy ? sizeBytes : 0) + Math.round((shardBytesOf(stripe) * stripe.holders.length) / maps.map.policy.n);
  }

  #isDue(key: string, rows: readonly ChunkRow[]): boolean {
    const { runtime, maps, chunks } = this.#parts;
    const nowMs = runtime.clock.monotonicMs();
    const orphan = this.#orphans.get(key) ?? { sinceMs: nowMs, chunks: 0, sizeBytes: 0 };
    if (!this.#orphans.has(key) && this.#orphans.size >= ORPHANS_WATCHED_MAX) return false;
    this.#orphans.set(key, orphan);
    this.#met.add(key);
    // Rows that were marked for deletion before a restart have already waited long enough.
    return nowMs - orphan.sinceMs >= orphanAgeMs(maps.map.policy) || rows.every((row) => chunks.isDoomed(row));
  }

  /**
   * Marks the rows for deletion, settles their owner, and deletes the rows that it does not reference (P22).
   * @throws QdfsError if the owner cannot be settled; the rows then stay marked
   */
  async collect({ key, owner, rows: suspected }: Group): Promise<void> {
    const { chunks, store } = this.#parts;
    if (suspected[0] === undefined) return;
    const upload = uploadOf(suspected[0]);
    assert(
      suspected.every((row) => row.owner === owner),
      "rows are deleted only after their own owner is settled",
    );
    assert(
      suspected.every((row) => uploadOf(row) === upload),
      "rows are deleted only under the lock of their own upload",
    );
    const waiting = this.#collecting.get(upload);
    if (waiting === undefined) this.#collecting.set(upload, []);
    else await new Promise<void>((go) => waiting.push(go));
    try {
      const rows = suspected.filter(({ chunk }) => store.rowsOfChunk(chunk).some((row) => row.owner === owner));
      if (rows.length === 0) return;
      await chunks.doom(rows);
      const isOwned = ownedIn(owner, await this.#parts.coordinator.settledHead(owner, "settleAnew"));
      await chunks.spare(rows.filter(({ chunk }) => isOwned(chunk)));
      const space = new Map(rows.map((row) => [row.chunk, this.#spaceOf(row)]));
      for (const { chunk } of await chunks.dropDoomed(rows.filter((row) => !isOwned(row.chunk)))) {
        if (chunks.held(chunk).length > 0) continue; // another owner keeps its bytes
        this.collectedCount += 1;
        this.collectedBytes += space.get(chunk) ?? 0;
      }
      this.#orphans.delete(key);
    } finally {
      const next = this.#collecting.get(upload)?.shift();
      if (next === undefined) this.#collecting.delete(upload);
      else next();
    }
  }
}

/** Rows of one upload that are looked at together. A chunk can have many owners. */
const GROUPED_ROWS_MAX = 100_000;
/** The page size for reading the index rows of one upload. It is small, because most uploads have few chunks. */
const UPLOAD_PAGE_ROWS = 32;

export function addTo(groups: Map<string, Group>, row: ChunkRow): void {
  const key = keyOf(row);
  const group = groups.get(key);
  if (group === undefined) groups.set(key, { key, owner: row.owner, rows: [row] });
  else group.rows.push(row);
}

export function bytesIn(rows: readonly ChunkRow[]): number {
  return rows.reduce((sum, row) => sum + row.sizeBytes, 0);
}

function uploadOf({ chunk }: OwnedChunk): string {
  return partsOfId(chunk).upload;
}

function keyOf(row: OwnedChunk): string {
  return keyFor(uploadOf(row), row.owner);
}

function keyFor(upload: string, owner: Path): string {
  return `${upload} ${owner}`;
}
