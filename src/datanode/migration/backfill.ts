/**
 * What a migration asks of a replica that joins a partition: to copy files, chunks, and what the old replicas remember of
 * absent files. A change of configurations counts the replica only once it has answered all of it (P16).
 */
import { partitionOf } from "../../core/cluster/map/map.ts";
import { TAKE_MS } from "../../core/limits.ts";
import type { Runtime } from "../../core/ports.ts";
import type { Complete, Completed, Remember, Take, Taken } from "../../core/wire/messages.ts";
import type { AdoptedMap } from "../membership/adopted-map.ts";
import type { ChunkRepair } from "../reconciler/chunk-repair.ts";
import type { Reconciler } from "../reconciler/reconciler.ts";
import type { Replica } from "../replica/replica.ts";

export interface BackfillParts {
  readonly runtime: Pick<Runtime, "clock">;
  readonly maps: AdoptedMap;
  readonly replica: Replica;
  readonly reconciler: Reconciler;
  readonly chunkRepair: ChunkRepair;
}

export class Backfill {
  readonly #parts: BackfillParts;

  constructor(parts: BackfillParts) {
    this.#parts = parts;
  }

  /** `number` is the configuration number of the file's partition. @throws as Reconciler.complete */
  async complete(wanted: Complete, number: number): Promise<Completed> {
    const { maps, reconciler } = this.#parts;
    return await reconciler.complete(wanted, maps.checkPartition(partitionOf(maps.map, wanted.path), number));
  }

  /** Stores the old replicas' deduplication watermark for absent files (P14). @throws QdfsError CONFIGURATION_STALE */
  async storeForgottenFloor({ of: { partition, number }, forgotten }: Remember): Promise<void> {
    this.#parts.maps.checkPartition(partition, number);
    await this.#parts.replica.storeForgottenFloor({ partition, number, forgotten });
  }

  /** Fetches chunks of a partition. @throws QdfsError CONFIGURATION_STALE, STORAGE_FULL */
  async take({ of: { partition, number }, chunks }: Take): Promise<Taken> {
    this.#parts.maps.checkPartition(partition, number);
    const { clock } = this.#parts.runtime;
    // the caller asks for the rest again, and its throttle needs answers in time (migration-throttle.ts)
    const endMs = clock.monotonicMs() + TAKE_MS / 2;
    const [missing, lost]: [string[], string[]] = [[], []];
    let sizeBytes = 0;
    for (const wanted of chunks) {
      const taken = clock.monotonicMs() < endMs ? await this.#parts.chunkRepair.take(wanted) : "unavailable";
      if (taken === "unavailable" || taken === "rebuilding") missing.push(wanted.chunk);
      else if (taken === "lost") lost.push(wanted.chunk);
      else if (taken !== "held") sizeBytes += taken.sizeBytes;
    }
    return { missing, lost, sizeBytes };
  }
}
