/**
 * Keeps a bucket without a trash free of old versions and tombstones. Coordinators keep no versions in such a bucket, so usually
 * only tombstones are left to erase. A sweep finds the rest: what the bucket had before, and what a coordinator has kept because
 * it did not know the settings. Whatever fails here, or does not fit into the queue, is
 * found by the next round of lifecycle-collector.ts.
 */
import type { NodeNumber, Path } from "../../../core/base/ids.ts";
import { OPERATION_BUDGET_MS } from "../../../core/limits.ts";
import { newestArchived } from "../../../core/register/archived.ts";
import type { Workers } from "../../../core/workers/workers.ts";
import { type CleanupQueue, cleanupQueue } from "../scheduling.ts";
import { Purge, type PurgeParts } from "./purge.ts";

/** A tombstone stays until its client has stopped sending the deletion, so that a repeated one gets its outcome (P12). */
const TOMBSTONE_KEPT_MS = OPERATION_BUDGET_MS;
/** Whoever turns the trash off purges the bucket, and is told what was in it. The sweep does not compete with that. */
const SWEEP_DELAY_MS = 5_000;

export class NoTrashCollector {
  readonly #parts: PurgeParts;
  readonly #queue: CleanupQueue;
  /** The buckets whose sweep waits or runs. */
  readonly #sweeping = new Set<Path>();

  constructor(parts: PurgeParts, workers: Workers) {
    this.#parts = parts;
    this.#queue = cleanupQueue(workers, "no-trash");
    parts.coordinator.buckets.watch(
      (delayMs, check) => this.#queue.add(check, delayMs),
      (bucket) => this.sweep(bucket),
    );
  }

  /** This node has deleted a file in a bucket without a trash. */
  deleted(path: Path): void {
    const { runtime, tombstones } = this.#parts;
    const deletedAtMs = runtime.clock.wallMs();
    const erase = async (): Promise<void> => {
      await tombstones.eraseNow(
        path,
        (head) => head.current.writtenAtMs <= deletedAtMs && head.history.length === 0 && newestArchived(head) === 0,
      );
    };
    this.#queue.add(erase, TOMBSTONE_KEPT_MS);
  }

  /** Purges the files of the bucket whose home this node is. */
  sweep(bucket: Path): void {
    if (this.#sweeping.has(bucket)) return;
    const isAdded = this.#queue.add(
      () => this.#purge(`${bucket}/`, "below").finally(() => this.#sweeping.delete(bucket)),
      SWEEP_DELAY_MS,
    );
    if (isAdded) this.#sweeping.add(bucket);
  }

  /** Like a sweep, but at once and for one file. */
  purgeFile(path: Path): Promise<void> {
    return this.#purge(path, "alone");
  }

  /** Erases the tombstones that finished uploads and their parts have left in the bucket. */
  eraseInternalTombstones(bucket: Path): Promise<void> {
    return this.#purgeOf(`${bucket}/`, "below", this.#parts.runtime.clock.wallMs()).internalTombstones(this.#absentNodes());
  }

  async #purge(prefix: Path, reach: "below" | "alone"): Promise<void> {
    const absent = this.#absentNodes();
    const nowMs = this.#parts.runtime.clock.wallMs();
    await this.#purgeOf(prefix, reach, nowMs).heads(absent);
    await this.#purgeOf(prefix, reach, nowMs - TOMBSTONE_KEPT_MS).tombstones(absent);
  }

  #purgeOf(prefix: Path, reach: "below" | "alone", beforeMs: number): Purge {
    const scope = { prefix, trash: true, versions: true, uploads: false, versioned: [], dryRun: false, beforeMs };
    return new Purge(this.#parts, scope, () => this.#queue.worker.isStopped, { isAutomatic: true, isOneFile: reach === "alone" });
  }

  #absentNodes(): NodeNumber[] {
    const { maps, peers } = this.#parts;
    return maps.map.nodes.map(({ number }) => number).filter((node) => peers.doubtful(node));
  }
}
