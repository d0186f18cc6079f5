/**
 * Drops data of partitions of which this node is not a replica. When the node joins a partition, its old data is dropped in the
 * commit that adopts the map (P15, adopted-map.ts). When it leaves one, the data is dropped after a while, once nobody uses the
 * old map any more.
 */

import { messageOf } from "../../core/base/errors.ts";
import type { Path } from "../../core/base/ids.ts";
import { chunkPartitionOf, isReplica, partitionOf } from "../../core/cluster/map/map.ts";
import type { NodeStore, NodeWrites } from "../../core/datanode-ports.ts";
import { LEFT_PARTITION_MS } from "../../core/limits.ts";
import type { Runtime } from "../../core/ports.ts";
import { allChangesAfter } from "../../core/store-page.ts";
import type { ClusterMap } from "../../core/wire/generated/messages.ts";
import type { OwnedChunk } from "../../core/wire/owned-chunk.ts";
import type { Worker } from "../../core/workers/worker.ts";
import type { Workers } from "../../core/workers/workers.ts";
import type { ChunkStore } from "../chunks/chunk-store.ts";
import type { StripeRecords } from "../chunks/stripe-records.ts";
import { requireUndamaged } from "../health/database-damage.ts";
import type { AdoptedMap } from "../membership/adopted-map.ts";
import type { Replica } from "../replica/replica.ts";
import { chunkPages, pathPages } from "../replica/store-pages.ts";

export interface UnownedDataSweepParts {
  readonly runtime: Runtime;
  readonly store: NodeStore;
  readonly replica: Replica;
  readonly maps: AdoptedMap;
  readonly chunks: ChunkStore;
  readonly stripeRecords: StripeRecords;
  readonly workers: Workers;
}

export class UnownedDataSweep {
  readonly #parts: UnownedDataSweepParts;
  readonly #worker: Worker;
  /**
   * Partitions in which a scan found no files, and of which this node has not been a replica since. No file can have arrived in
   * them (P5). A rebalancing issues a map every few seconds, and without this set each of them would cost a scan of all files.
   */
  readonly #withoutFiles = new Set<number>();
  /** The same for chunks, once a scan has begun. A chunk can be put into any partition, so this set follows the commits. */
  #withoutChunks: Set<number> | undefined;
  /** For each partition of which this node is not a replica, the time from which its data may be dropped. */
  readonly #dueMs = new Map<number, number>();
  /** Partitions whose data this node holds completely: as a replica that has finished joining, or until a sweep begins. */
  readonly #complete = new Set<number>();
  #isScheduled = false;

  constructor(parts: UnownedDataSweepParts) {
    this.#parts = parts;
    this.#worker = parts.workers.add({
      name: "unowned-data",
      unit: "items",
      step: () => this.#sweep(),
      busyShare: () => DROP_BUSY_SHARE,
    });
  }

  /**
   * Adopts a map. The same commit drops what this node holds of the partitions that it joins with the map (P15).
   *
   * Scanning the store is slow, so it comes first. The change log then shows which files have arrived since. Chunks that
   * have arrived since stay, because they were put for the new configuration.
   */
  async adopt(map: ClusterMap, joined: ReadonlySet<number>, inForce: () => void): Promise<void> {
    const { replica, stripeRecords } = this.#parts;
    try {
      if (joined.size === 0) await replica.write({ map }, inForce);
      else await stripeRecords.whileJoining(joined, () => this.#join(map, joined, inForce));
    } finally {
      for (const [partition, configuration] of map.partitions.entries())
        if (isReplica(configuration, this.#parts.maps.self)) this.#withoutFiles.delete(partition);
    }
  }

  async #join(map: ClusterMap, joined: ReadonlySet<number>, inForce: () => void): Promise<void> {
    const { replica, chunks, store } = this.#parts;
    const isJoined = (partition: number): boolean => joined.has(partition);
    const { sequence } = store;
    const held = { paths: await this.#filesBeforeJoining(map, joined), chunks: await this.#chunksBeforeJoining(map, isJoined) };
    const writes = (): Partial<NodeWrites> => {
      const later = allChangesAfter(store, sequence).map(({ path }) => path);
      const dropped = [...held.paths, ...later.filter((path) => isJoined(partitionOf(map, path)))];
      return { map, dropped, droppedChunks: held.chunks };
    };
    await chunks.drop(held.chunks, () => replica.write(writes, inForce));
  }

  /** The files that this node holds in the partitions that it is about to join. The map in force does not change meanwhile. */
  async #filesBeforeJoining(map: ClusterMap, joined: ReadonlySet<number>): Promise<readonly Path[]> {
    const { maps } = this.#parts;
    if (joined.isSubsetOf(this.#withoutFiles)) return [];
    const isOthers = (partition: number): boolean => maps.numberOfPartition(partition) === undefined;
    const empty = new Set([...maps.map.partitions.keys()].filter(isOthers));
    const paths = await this.#filesIn(map, (partition) => {
      empty.delete(partition);
      return joined.has(partition);
    });
    for (const partition of empty) this.#withoutFiles.add(partition);
    return paths;
  }

  async #chunksBeforeJoining(map: ClusterMap, isJoined: (partition: number) => boolean): Promise<readonly OwnedChunk[]> {
    const { replica } = this.#parts;
    const empty = this.#withoutChunks ?? new Set<number>();
    if (this.#withoutChunks === undefined) {
      this.#withoutChunks = empty;
      replica.watchChunks((rows) => {
        for (const { chunk } of rows) empty.delete(chunkPartitionOf(map, chunk));
      });
    }
    const joined = new Set(map.partitions.keys().filter(isJoined));
    if (await replica.readBetweenCommits(() => joined.isSubsetOf(empty))) return [];
    for (const partition of map.partitions.keys()) empty.add(partition);
    const chunks: OwnedChunk[] = [];
    try {
      for await (const page of chunkPages(this.#parts)) {
        for (const { chunk, owner } of page) {
          const partition = chunkPartitionOf(map, chunk);
          empty.delete(partition);
          if (joined.has(partition)) chunks.push({ chunk, owner });
        }
      }
    } catch (error) {
      empty.clear();
      throw error;
    }
    return chunks;
  }

  /** How many partitions have moved away but still take space here. It is too low during a sweep and after a restart. */
  get leftoverPartitions(): number {
    return this.#complete.intersection(this.#dueMs).size;
  }

  /** Schedules a sweep. Call this at the start, and after every adoption of a map. */
  later(): void {
    const { maps, runtime } = this.#parts;
    const dueMs = runtime.clock.monotonicMs() + LEFT_PARTITION_MS;
    for (const [partition, configuration] of maps.map.partitions.entries()) {
      if (configuration.sets[0]?.nodes.includes(maps.self)) this.#complete.add(partition);
      else if (isReplica(configuration, maps.self)) this.#complete.delete(partition);
      if (maps.numberOfPartition(partition) !== undefined) this.#dueMs.delete(partition);
      else if (!this.#dueMs.has(partition)) this.#dueMs.set(partition, dueMs);
    }
    // Each map postpones the sweep, so that a rebalancing costs only one scan. A full disk cannot wait until that has ended.
    const isFull = maps.map.nodes.some(({ number, full }) => number === maps.self && full);
    if (!isFull || !this.#isScheduled) this.#schedule(LEFT_PARTITION_MS);
  }

  #schedule(delayMs: number): void {
    this.#isScheduled = true;
    this.#worker.schedule(delayMs);
  }

  async #sweep(): Promise<void> {
    const { maps, replica, chunks, runtime, store } = this.#parts;
    const nowMs = runtime.clock.monotonicMs();
    const lastDueMs = Math.max(...this.#dueMs.values());
    this.#isScheduled = false;
    if (lastDueMs > nowMs) this.#schedule(Math.ceil(lastDueMs - nowMs));
    const left = (partition: number): boolean =>
      maps.numberOfPartition(partition) === undefined && (this.#dueMs.get(partition) ?? Number.POSITIVE_INFINITY) <= nowMs;
    if (![...maps.map.partitions.keys()].some(left)) return;
    for (const partition of this.#complete) if (left(partition)) this.#complete.delete(partition);
    const isLeftFile = (path: Path): boolean => left(partitionOf(maps.map, path));
    const mayDrop = (path: Path): boolean => isLeftFile(path) && this.#hasOwnRecord(path);
    const isLeftChunk = ({ chunk }: OwnedChunk): boolean => left(chunkPartitionOf(maps.map, chunk));
    try {
      requireUndamaged(store, "chunks");
      // Each batch is checked again when its write is executed: the node may have joined the partition again.
      const files = await this.#dropAll(pathPages(this.#parts), mayDrop, (paths) =>
        replica.write(() => ({ dropped: paths.filter(isLeftFile), droppedChunks: [] })),
      );
      const rows = await this.#dropAll(chunkPages(this.#parts), isLeftChunk, (some) =>
        chunks.drop(some, () => replica.write(() => ({ dropped: [], droppedChunks: some.filter(isLeftChunk) }))),
      );
      if (files + rows > 0) runtime.log.info("dropped data that belongs to other nodes now", { files, chunks: rows });
    } catch (error) {
      this.#worker.recordOrThrow(error);
      runtime.log.warn("data that belongs to other nodes now could not be dropped", { why: messageOf(error) });
      if (store.damage().length > 0) this.#schedule(LEFT_PARTITION_MS);
    }
  }

  /**
   * A flipped bit in the index of paths can put a file into another partition. Dropping that name would delete the file's record.
   * @throws QdfsError DATA_DIR_UNUSABLE if the name leads to the record of another file
   */
  #hasOwnRecord(path: Path): boolean {
    return this.#parts.store.register(path) !== undefined;
  }

  /** All files that this node holds in the selected partitions. `of` is called with the partition of every file. */
  async #filesIn(map: ClusterMap, of: (partition: number) => boolean): Promise<readonly Path[]> {
    const paths: Path[] = [];
    for await (const page of pathPages(this.#parts)) paths.push(...page.filter((path) => of(partitionOf(map, path))));
    return paths;
  }

  /** Drops the selected rows in batches while it scans, so that it never holds all of them. Returns their number. */
  async #dropAll<Row>(
    pages: AsyncIterable<readonly Row[]>,
    isLeft: (row: Row) => boolean,
    drop: (rows: readonly Row[]) => Promise<void>,
  ): Promise<number> {
    const { clock } = this.#parts.runtime;
    const found: Row[] = [];
    let count = 0;
    const dropDownTo = async (keptMax: number): Promise<void> => {
      while (found.length > keptMax && !this.#worker.isStopped) {
        const beganMs = clock.monotonicMs();
        const batch = found.splice(0, this.#worker.hasClients ? DROP_BUSY_BATCH : DROP_BATCH);
        await drop(batch);
        count += batch.length;
        this.#worker.advance(batch.length);
        await this.#worker.pause(this.#worker.restMs(clock.monotonicMs() - beganMs));
      }
    };
    for await (const page of pages) {
      if (this.#worker.isStopped) break;
      found.push(...page.filter(isLeft));
      await dropDownTo(DROP_BATCH);
    }
    await dropDownTo(0);
    return count;
  }
}

/** Files and chunks that are dropped in one commit, and the same while clients are active, whose writes wait for that commit. */
const DROP_BATCH = 500;
const DROP_BUSY_BATCH = 16;
/** The share of the time that the sweep takes while clients are active. */
const DROP_BUSY_SHARE = 0.1;
