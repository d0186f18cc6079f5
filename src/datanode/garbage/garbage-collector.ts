/**
 * Garbage collection on a DataNode, in the background: tombstones (tombstone-collector.ts), chunks (chunk-collector.ts), files
 * without a row (stray-collector.ts), and what a bucket's lifecycle rules delete (lifecycle-collector.ts). Some garbage does not
 * wait for these: what is purged (purge.ts), discarded (chunk-release.ts), or in a bucket without a trash
 * (no-trash-collector.ts), and what has to make room on a low disk (auto-purge.ts).
 */
import type { ChunkId, Path } from "../../core/base/ids.ts";
import type { Garbage, Version } from "../../core/wire/generated/messages.ts";
import { BATCH } from "../../core/workers/batches.ts";
import type { ChunkStore } from "../chunks/chunk-store.ts";
import type { ShardCollector } from "../stripes/shard-collector.ts";
import { AutoPurge } from "./auto-purge/auto-purge.ts";
import { ExemptBuckets } from "./auto-purge/exemptions.ts";
import { ReclaimService } from "./auto-purge/reclaim-service.ts";
import { TrashIndex } from "./auto-purge/trash-index.ts";
import type { UndeliveredChangesParts } from "./auto-purge/undelivered.ts";
import { ChunkCollector } from "./chunks/chunk-collector.ts";
import { ChunkRelease } from "./chunks/chunk-release.ts";
import { StrayCollector, type StrayCollectorParts } from "./chunks/stray-collector.ts";
import { LifecycleCollector, type LifecycleCollectorParts } from "./expiry/lifecycle-collector.ts";
import { NoTrashCollector } from "./expiry/no-trash-collector.ts";
import { PurgeService } from "./expiry/purge-service.ts";
import { TombstoneCollector } from "./expiry/tombstone-collector.ts";
import { Wiper } from "./expiry/wiper.ts";
import { cleanupQueue } from "./scheduling.ts";

export class GarbageCollector {
  readonly #tombstones: TombstoneCollector;
  readonly #orphans: ChunkCollector;
  readonly strays: StrayCollector;
  readonly #lifecycle: LifecycleCollector;
  readonly #chunks: ChunkStore;
  readonly #shards: ShardCollector;
  readonly #noTrash: NoTrashCollector;
  readonly #trashIndex: TrashIndex;
  readonly release: ChunkRelease;
  readonly purges: PurgeService;
  readonly wiper: Wiper;
  readonly autoPurge: AutoPurge;
  readonly reclaims: ReclaimService;

  constructor(
    parts: StrayCollectorParts & UndeliveredChangesParts & Omit<LifecycleCollectorParts, "noTrash">,
    catchUp: { all(): Promise<void>; onOtherSettings: () => void },
  ) {
    const onExpired = (path: Path, versions: readonly Version[]): void => {
      this.release.announceExpired(path, versions);
      if (parts.maps.map.policy.autoPurge) this.reclaims.noteDropped(path, versions);
    };
    this.#tombstones = new TombstoneCollector({ ...parts, onExpired });
    this.#orphans = new ChunkCollector(parts);
    this.strays = new StrayCollector(parts);
    this.#chunks = parts.chunks;
    this.#shards = parts.stripes.collector;
    const releases = cleanupQueue(parts.workers, "chunk-release", BATCH.itemsMax);
    this.release = new ChunkRelease(parts, this.#orphans, releases);
    const purging = { ...parts, orphans: this.#orphans, tombstones: this.#tombstones, release: this.release };
    this.wiper = new Wiper(purging, purging.workers);
    this.purges = new PurgeService({
      ...purging,
      wiper: this.wiper,
      releases,
      catchUp: () => catchUp.all(),
      strays: this.strays,
    });
    this.#noTrash = new NoTrashCollector(purging, parts.workers);
    this.#lifecycle = new LifecycleCollector({ ...parts, noTrash: this.#noTrash });
    catchUp.onOtherSettings = () => this.#lifecycle.noteNewSettings();
    this.#trashIndex = new TrashIndex(parts);
    const reclaiming = {
      ...purging,
      trashIndex: this.#trashIndex,
      noTrash: this.#noTrash,
      exemptBuckets: new ExemptBuckets(parts),
    };
    this.reclaims = new ReclaimService(reclaiming);
    this.autoPurge = new AutoPurge(reclaiming);
    parts.coordinator.onDropped((path, { versions, reason, isErasable }) => {
      if (reason === "upload-ended") this.release.announceParts(path);
      else if (reason === "expired") onExpired(path, versions);
      else this.release.announce(path, versions, reason);
      if (isErasable) this.#noTrash.deleted(path);
    });
  }

  start(): void {
    this.#tombstones.worker.start();
    this.#orphans.watch.start();
    this.strays.worker.start();
    this.#lifecycle.start();
    this.#trashIndex.worker.start();
    this.wiper.worker.start();
  }

  /** Call this when a client sends a chunk. */
  noteWrite(chunk: ChunkId, owner: Path): void {
    this.#orphans.noteWrite({ chunk, owner });
  }

  report(): Garbage {
    const { orphans, unfinished } = this.#orphans.watch;
    const { collectedCount } = this.#orphans;
    const collectedBytes = this.#orphans.collectedBytes + this.#shards.collectedBytes;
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
      trashReachMs: this.autoPurge.trashReachMs,
      isCounting: this.#orphans.watch.isCounting,
    };
  }

  /** Name, help text and value of each metric. */
  metrics(): [string, string, number][] {
    const report = this.report();
    return [
      ["qdfs_tombstones", "Deleted files that are not erased yet.", report.tombstones],
      ["qdfs_tombstones_erased_total", "Deleted files that this node has erased on all replicas.", report.erasedTombstones],
      ["qdfs_orphan_chunks", "Chunks that no file version referred to when they were last checked.", report.orphanChunks],
      ["qdfs_orphan_bytes", "Total size of the chunks that no file version referred to.", report.orphanBytes],
      ["qdfs_doomed_chunks", "Chunks that are about to be deleted.", report.doomedChunks],
      [
        "qdfs_collected_chunks_total",
        "Chunks that were deleted because no file version referred to them.",
        report.collectedChunks,
      ],
      ["qdfs_collected_bytes_total", "Bytes freed by deleting unreferenced chunks and shards.", report.collectedBytes],
    ];
  }
}
