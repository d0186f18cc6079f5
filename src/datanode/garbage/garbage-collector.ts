/**
 * Garbage collection on a DataNode, in the background: tombstones (tombstone-collector.ts), chunks (chunk-collector.ts), and
 * what a bucket's lifecycle rules delete (lifecycle-collector.ts).
 */
import type { Garbage } from "../../wire/garbage-messages.ts";
import type { ChunkStore } from "../chunks/chunk-store.ts";
import { ChunkCollector, type ChunkCollectorParts } from "./chunk-collector.ts";
import { LifecycleCollector } from "./lifecycle-collector.ts";
import { TombstoneCollector } from "./tombstone-collector.ts";

export class GarbageCollector {
  readonly #tombstones: TombstoneCollector;
  readonly #orphans: ChunkCollector;
  readonly #lifecycle: LifecycleCollector;
  readonly #chunks: ChunkStore;

  constructor(parts: ChunkCollectorParts) {
    this.#tombstones = new TombstoneCollector(parts);
    this.#orphans = new ChunkCollector(parts);
    this.#lifecycle = new LifecycleCollector(parts);
    this.#chunks = parts.chunks;
  }

  start(): void {
    this.#tombstones.rounds.start();
    this.#orphans.rounds.start();
    this.#lifecycle.rounds.start();
  }

  /** Ends the work under way before the next file. */
  stop(): void {
    this.#tombstones.rounds.stop();
    this.#orphans.rounds.stop();
    this.#lifecycle.rounds.stop();
  }

  async idle(): Promise<void> {
    await Promise.all([this.#tombstones, this.#orphans, this.#lifecycle].map(({ rounds }) => rounds.idle()));
  }

  report(): Garbage {
    const { orphans, unfinished, collectedCount, collectedBytes } = this.#orphans;
    const { doomed } = this.#chunks;
    return {
      orphanChunks: orphans.chunks,
      orphanBytes: orphans.sizeBytes,
      doomedChunks: doomed.chunks,
      doomedBytes: doomed.sizeBytes,
      tombstones: this.#tombstones.waiting,
      collectedChunks: collectedCount,
      collectedBytes,
      erasedTombstones: this.#tombstones.erasedCount,
      waitsFor: this.#tombstones.waitsFor,
      uploadChunks: unfinished.chunks,
      uploadBytes: unfinished.sizeBytes,
    };
  }

  /** Name, help text and value of each metric. */
  metrics(): [string, string, number][] {
    const report = this.report();
    return [
      ["qdfs_tombstones", "Deleted files that are not erased yet.", report.tombstones],
      ["qdfs_tombstones_erased_total", "Deleted files that this node has erased on all replicas.", report.erasedTombstones],
      ["qdfs_orphan_chunks", "Chunks that no version named when they were last checked.", report.orphanChunks],
      ["qdfs_orphan_bytes", "Bytes of these chunks.", report.orphanBytes],
      ["qdfs_doomed_chunks", "Chunks that are about to be deleted.", report.doomedChunks],
      ["qdfs_collected_chunks_total", "Chunks that were deleted because no version named them.", report.collectedChunks],
      ["qdfs_collected_bytes_total", "Bytes of these chunks.", report.collectedBytes],
    ];
  }
}
