/**
 * Notices that this node may have missed chunks, so that anti-entropy compares them soon. Catch-up cannot find all of them: it
 * follows only the files of which this node is a replica, and it passes over a file whose head has arrived without its chunks.
 */
import type { ChunkId } from "../../core/base/ids.ts";
import { isReplica } from "../../core/cluster/map/map.ts";
import { roleForChunk } from "../../core/register/holdings.ts";
import { chunkId } from "../../core/wire/extents.ts";
import type { ChunkStore } from "../chunks/chunk-store.ts";
import type { Alarms } from "../health/alarms.ts";
import type { AdoptedMap } from "../membership/adopted-map.ts";

/** A sample is enough, because one missing chunk causes a comparison of all. */
const LACKED_MAX = 64;

export interface MissedChunksParts {
  readonly maps: Pick<AdoptedMap, "map" | "self">;
  readonly chunks: Pick<ChunkStore, "held" | "isArriving">;
  readonly alarms: Pick<Alarms, "diskFull">;
}

export class MissedChunks {
  readonly #parts: MissedChunksParts;
  /** Chunks that this node could not confirm. Most of them are only late. */
  #lacked: ChunkId[] = [];
  #mayLackAny = false;

  constructor(parts: MissedChunksParts) {
    this.#parts = parts;
  }

  /** Call this when a peer is reachable again. It may have been this node that was cut off. */
  peerIsBack(): void {
    const { map, self } = this.#parts.maps;
    // A replica of all partitions gets the chunks of the files that it has missed through catch-up.
    if (!map.partitions.every((configuration) => isReplica(configuration, self))) this.#mayLackAny = true;
  }

  /** Call this when repairs that waited for disk space can continue. */
  roomIsBack(): void {
    this.#mayLackAny = true;
  }

  /** Call this with the chunks that this node could not confirm. A writer leaves out a replica that is slow or full. */
  lacks(upload: string, indexes: readonly number[]): void {
    if (indexes.length === 0) return;
    if (this.#lacked.length >= LACKED_MAX) this.#lacked = this.#lacked.filter((chunk) => this.#isMissing(chunk));
    const chunks = indexes.slice(0, LACKED_MAX - this.#lacked.length).map((index) => chunkId(upload, index));
    this.#lacked.push(...chunks.filter((chunk) => this.#isMissing(chunk)));
  }

  /** Whether chunks may have been missed since the last call. While the disk is full, the answer is put off. */
  take(): boolean {
    if (this.#parts.alarms.diskFull) return false;
    const hasMissed = this.#mayLackAny || this.#lacked.some((chunk) => this.#isMissing(chunk));
    this.#mayLackAny = false;
    this.#lacked = [];
    return hasMissed;
  }

  #isMissing(chunk: ChunkId): boolean {
    const { chunks, maps } = this.#parts;
    return !chunks.isArriving(chunk) && roleForChunk(maps.map, maps.self, chunk) === "serving" && chunks.held(chunk).length === 0;
  }
}
