/**
 * Drops data of partitions of which this node is not a replica. When the node joins a partition, its old data is dropped in the
 * commit that adopts the map (P15, adopted-map.ts). When it leaves one, the data is dropped after a while, once nobody uses the
 * old map any more.
 */

import { codeOf, messageOf } from "../../base/errors.ts";
import type { Path } from "../../base/ids.ts";
import { chunkPartitionOf, partitionOf } from "../../cluster/map.ts";
import type { NodeStore, NodeWrites } from "../../datanode-ports.ts";
import { LEFT_PARTITION_MS } from "../../limits.ts";
import type { Runtime } from "../../ports.ts";
import type { ClusterMap } from "../../wire/messages.ts";
import type { OwnedChunk } from "../../wire/owned-chunk.ts";
import type { Worker } from "../../workers/worker.ts";
import type { Workers } from "../../workers/workers.ts";
import type { ChunkStore } from "../chunks/chunk-store.ts";
import type { StripeRecords } from "../chunks/stripe-records.ts";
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

  constructor(parts: UnownedDataSweepParts) {
    this.#parts = parts;
    this.#worker = parts.workers.add({ name: "unowned-data", unit: "items", step: () => this.#sweep() });
  }

  /**
   * Adopts a map. The same commit drops what this node holds of the partitions that it joins with the map (P15).
   *
   * Scanning the store is slow, so it comes first. The change log then shows which files have arrived since. Chunks that
   * have arrived since stay, because they were put for the new configuration.
   */
  async adopt(map: ClusterMap, joined: ReadonlySet<number>, inForce: () => void): Promise<void> {
    const { replica, stripeRecords } = this.#parts;
    if (joined.size === 0) await replica.write({ map }, inForce);
    else await stripeRecords.whileJoining(joined, () => this.#join(map, joined, inForce));
  }

  async #join(map: ClusterMap, joined: ReadonlySet<number>, inForce: () => void): Promise<void> {
    const { replica, chunks, store } = this.#parts;
    const isJoined = (partition: number): boolean => joined.has(partition);
    const { sequence } = store;
    const held = await this.#held(map, isJoined);
    const writes = (): Partial<NodeWrites> => {
      const later = store.changesAfter(sequence, Number.MAX_SAFE_INTEGER).map(({ path }) => path);
      const dropped = [...held.paths, ...later.filter((path) => isJoined(partitionOf(map, path)))];
      return { map, dropped, droppedChunks: held.chunks };
    };
    await chunks.drop(held.chunks, () => replica.write(writes, inForce));
  }

  /** Schedules a sweep. Call this at the start, and after every adoption of a map. */
  later(): void {
    this.#worker.schedule(LEFT_PARTITION_MS);
  }

  async #sweep(): Promise<void> {
    const { maps, replica, chunks, runtime } = this.#parts;
    if (maps.map.partitions.length === 0) return;
    try {
      const left = (partition: number): boolean => maps.numberOfPartition(partition) === undefined;
      const held = await this.#held(maps.map, left);
      for (let at = 0; at < Math.max(held.paths.length, held.chunks.length) && !this.#worker.isStopped; at += DROP_BATCH) {
        const some = held.chunks.slice(at, at + DROP_BATCH);
        const paths = held.paths.slice(at, at + DROP_BATCH);
        // Decide this only when the write is executed: the node may have joined the partition again.
        const writes = (): Partial<NodeWrites> => ({
          dropped: paths.filter((path) => left(partitionOf(maps.map, path))),
          droppedChunks: some.filter(({ chunk }) => left(chunkPartitionOf(maps.map, chunk))),
        });
        await chunks.drop(some, () => replica.write(writes));
        this.#worker.advance(paths.length + some.length);
      }
      if (held.paths.length + held.chunks.length > 0)
        runtime.log.info("dropped data that belongs to other nodes now", {
          files: held.paths.length,
          chunks: held.chunks.length,
        });
    } catch (error) {
      if (codeOf(error) === undefined) throw error;
      runtime.log.warn("data that belongs to other nodes now could not be dropped", { why: messageOf(error) });
    }
  }

  /** All files and chunks that this node holds in the selected partitions. */
  async #held(
    map: ClusterMap,
    of: (partition: number) => boolean,
  ): Promise<{ readonly paths: readonly Path[]; readonly chunks: readonly OwnedChunk[] }> {
    const paths: Path[] = [];
    for await (const page of pathPages(this.#parts)) paths.push(...page.filter((path) => of(partitionOf(map, path))));
    const chunks: OwnedChunk[] = [];
    for await (const page of chunkPages(this.#parts)) {
      for (const { chunk, owner } of page) if (of(chunkPartitionOf(map, chunk))) chunks.push({ chunk, owner });
    }
    return { paths, chunks };
  }
}

/** Files and chunks that are dropped in one commit. */
const DROP_BATCH = 500;
