/**
 * Collects stray files: chunk and shard files without a row in the index. A crash leaves them between writing a file and
 * committing its row, and between dropping a row and deleting its file. But a database that has lost rows leaves them, too, and
 * such a file may be the last copy. So the lack of a row is never the reason for a deletion.
 *
 * A file is a suspect until it has lacked a row for the policy's orphan age. Then:
 * * A shard gets its row back. The shard collector deletes it if no replica needs it (P42).
 * * For chunks, every DataNode searches all its heads (head-search.ts). A chunk gets a row back for each head that names it. The
 *   others are deleted. If a DataNode does not answer, a database is damaged or replicas change meanwhile, nothing is deleted.
 *
 * A head that begins to name the chunk later does not depend on this file: W stores have confirmed the chunk for it (P21), and
 * a store confirms only chunks with a row.
 *
 * The search runs after each start, and once a day. A resumed move from MinIO that is short of room cannot wait for the orphan
 * age, so its purge asks for a collection at once.
 */

import { sumBy } from "../../../core/base/arithmetic.ts";
import { Semaphore } from "../../../core/base/concurrency/semaphore.ts";
import { assert, messageOf, QdfsError } from "../../../core/base/errors.ts";
import type { ChunkId, Path } from "../../../core/base/ids.ts";
import { orphanAgeMs } from "../../../core/cluster/retention/retention.ts";
import type { ChunkFiles, ChunkRow } from "../../../core/datanode-ports.ts";
import type { Scan, Scanned } from "../../../core/wire/generated/messages.ts";
import { isShardName } from "../../../core/wire/stripe.ts";
import { RateLimit } from "../../../core/workers/rate-limit.ts";
import type { Worker } from "../../../core/workers/worker.ts";
import { requireUndamaged } from "../../health/database-damage.ts";
import type { Stripes } from "../../stripes/stripes.ts";
import { roundIntervalMs } from "../scheduling.ts";
import type { ChunkCollectorParts } from "./chunk-collector.ts";
import { searchHeads } from "./head-search.ts";
import { OwnerSearch } from "./owner-search.ts";

/** The maximum number of unindexed files that are tracked at a time. If there are more, the next listing follows at once. */
const SUSPECTS_MAX = 16_384;
/**
 * The files are listed after every start, and then once in this many orphan ages: by default, in time for the daily maintenance.
 */
const LIST_EVERY_AGES = 23;
const LISTED_FILES_PER_SEC = 20_000;

export interface StrayCollectorParts extends ChunkCollectorParts {
  readonly files: ChunkFiles;
  readonly stripes: Stripes;
}

/** For each chunk, the rows that it should have, by owner. */
type Owners = Map<ChunkId, Map<Path, ChunkRow>>;

export class StrayCollector {
  readonly #parts: StrayCollectorParts;
  readonly worker: Worker;
  readonly #listing: RateLimit;
  readonly #adoption = new Semaphore(1);
  #suspects: readonly ChunkId[] = [];
  /** When the suspects were found (monotonic). */
  #listedMs = Number.NEGATIVE_INFINITY;

  constructor(parts: StrayCollectorParts) {
    this.#parts = parts;
    this.worker = parts.workers.add({
      name: "stray-collector",
      unit: "files",
      step: () => this.#round(),
      intervalMs: () => roundIntervalMs(orphanAgeMs(parts.maps.map.policy)),
      remaining: () => this.#suspects.length,
    });
    this.#listing = new RateLimit(this.worker, LISTED_FILES_PER_SEC);
    parts.chunkRepair.onUnindexed((chunk) => this.adoptNow(chunk));
  }

  /**
   * Restores the rows of all owners of a chunk without waiting for a round. A bad sector takes the rows of many chunks, and a
   * search reads all heads, so the other stray chunks are looked up in the same search.
   * @throws QdfsError if the owners are not known for sure
   */
  adoptNow(chunk: ChunkId): Promise<void> {
    return this.#adoption.run(async () => {
      if (!this.#isStray(chunk)) return;
      requireUndamaged(this.#parts.store);
      if (!this.#suspects.includes(chunk)) await this.#list();
      const wanted = new Set([chunk, ...this.#suspects.filter((name) => !isShardName(name))]);
      for (const rows of (await this.#ownersOf(wanted)).values()) await this.#parts.chunkRepair.adopt([...rows.values()]);
    });
  }

  /** Collects without waiting for the orphan age. Returns the size of what was deleted, or handed to the shard collector. */
  async collectNow(): Promise<number> {
    const { files, stripes } = this.#parts;
    await this.#list();
    const sizes = new Map(this.#suspects.map((name) => [name, files.blob(name)?.size ?? 0]));
    await this.#collect().catch((error: unknown) => this.#noteFailure(error));
    stripes.recheck({ chunks: [], shards: [...sizes.keys()].filter((name) => isShardName(name)) });
    return sumBy([...sizes], ([name, sizeBytes]) => (files.blob(name) === undefined ? sizeBytes : 0));
  }

  /** Answers the collectors of any DataNode. @throws as searchHeads */
  search(scan: Scan, partitions: () => ReadonlySet<number>): Promise<Scanned> {
    return searchHeads(this.#parts, scan, () => {
      this.#requireRunning();
      return partitions();
    });
  }

  async #round(): Promise<void> {
    const { maps, runtime, workers } = this.#parts;
    const ages = (runtime.clock.monotonicMs() - this.#listedMs) / orphanAgeMs(maps.map.policy);
    try {
      if (this.#suspects.length === 0 && ages >= LIST_EVERY_AGES && workers.maintenance.isAwake) await this.#list();
      else if (this.#suspects.length > 0 && ages >= 1) await this.#collect();
    } catch (error) {
      this.#noteFailure(error);
    }
  }

  #noteFailure(error: unknown): void {
    const { log } = this.#parts.runtime;
    this.worker.recordOrThrow(error);
    if (!this.worker.isStopped) log.info("files without an index row are kept for now", { why: messageOf(error) });
  }

  async #list(): Promise<void> {
    const { files, runtime } = this.#parts;
    const suspects: ChunkId[] = [];
    for await (const names of files.list()) {
      for (const name of names) {
        await this.#listing.spend(1);
        this.worker.advance();
        if (this.#isStray(name) && suspects.length < SUSPECTS_MAX) suspects.push(name);
      }
      if (suspects.length >= SUSPECTS_MAX) break;
    }
    if (suspects.length >= SUSPECTS_MAX)
      runtime.log.warn("many files have no index row, so they are examined in several rounds", { filesPerRound: SUSPECTS_MAX });
    this.#suspects = suspects;
    this.#listedMs = runtime.clock.monotonicMs();
  }

  /** @throws QdfsError SHUTTING_DOWN, because the database may be closed by now */
  #isStray(name: ChunkId): boolean {
    const { chunks, store } = this.#parts;
    this.#requireRunning();
    if (isShardName(name)) return store.shardBytes(name) === undefined;
    return store.rowsOfChunk(name, 1).length === 0 && !chunks.isArriving(name);
  }

  #requireRunning(): void {
    if (this.worker.isStopped) throw new QdfsError("SHUTTING_DOWN", "this DataNode is stopping");
  }

  async #collect(): Promise<void> {
    const { chunkRepair, chunks, runtime, stripes } = this.#parts;
    const strays: ChunkId[] = [];
    for (const name of this.#suspects) {
      await this.worker.yieldIfDue();
      if (this.#isStray(name)) strays.push(name);
    }
    const strayChunks = new Set(strays.filter((name) => !isShardName(name)));
    const owners: Owners = strayChunks.size === 0 ? new Map() : await this.#ownersOf(strayChunks);
    // Unreferenced files are deleted first, because indexing the others again needs disk space.
    for (const chunk of strayChunks) {
      if (owners.has(chunk) || !this.#isStray(chunk)) continue;
      assert(!isShardName(chunk), "no head names a shard, so only the shard collector may delete one");
      await chunks.dropCopy(chunk);
      runtime.log.info("deleted a chunk file that has no index row, and that no version names", { chunk });
    }
    for (const rows of owners.values()) await chunkRepair.adopt([...rows.values()]);
    for (const shard of strays) if (isShardName(shard) && this.#isStray(shard)) await stripes.shards.adopt(shard);
    const mayHaveMore = this.#suspects.length >= SUSPECTS_MAX;
    this.#suspects = [];
    if (mayHaveMore) await this.#list();
  }

  /** The files in the whole cluster that name these chunks. @throws QdfsError if that is not known for sure */
  async #ownersOf(wanted: ReadonlySet<ChunkId>): Promise<Owners> {
    const owners: Owners = new Map();
    requireUndamaged(this.#parts.store);
    for await (const row of new OwnerSearch(this.#parts, this.worker, ({ nodes }) => nodes.length).rowsFor(wanted))
      owners.set(row.chunk, (owners.get(row.chunk) ?? new Map()).set(row.owner, row));
    return owners;
  }
}
