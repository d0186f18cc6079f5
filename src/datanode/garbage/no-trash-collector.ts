/**
 * Keeps a bucket without a trash free of old versions and tombstones. Coordinators keep no versions in such a bucket, so usually
 * only tombstones are left to erase. A sweep finds the rest: what the bucket had before, and what a coordinator has kept because
 * it did not know the settings, or has an older version of qdfs.
 */
import type { Path } from "../../base/ids.ts";
import { OPERATION_BUDGET_MS } from "../../limits.ts";
import { newestArchived } from "../../register/archived.ts";
import { Backlog } from "./backlog.ts";
import { Purge, type PurgeParts } from "./purge.ts";

/** A tombstone stays until its client has stopped sending the deletion, so that a repeated one gets its outcome (P12). */
const TOMBSTONE_KEPT_MS = OPERATION_BUDGET_MS;
/** Whoever turns the trash off purges the bucket, and is told what was in it. The sweep does not compete with that. */
const SWEEP_DELAY_MS = 5_000;

export class NoTrashCollector {
  readonly #parts: PurgeParts;
  readonly #backlog: Backlog;
  /** The buckets whose sweep waits or runs. */
  readonly #sweeping = new Set<Path>();
  #stopped = false;

  constructor(parts: PurgeParts) {
    this.#parts = parts;
    this.#backlog = new Backlog(parts);
    parts.coordinator.buckets.watch(
      (delayMs, check) => this.#backlog.add(delayMs, check),
      (bucket) => this.sweep(bucket),
    );
  }

  /** This node has deleted a file in a bucket without a trash. */
  deleted(path: Path): void {
    const { runtime, tombstones } = this.#parts;
    const deletedAtMs = runtime.clock.wallMs();
    this.#backlog.add(TOMBSTONE_KEPT_MS, async () => {
      await tombstones.eraseNow(
        path,
        (head) => head.current.writtenAtMs <= deletedAtMs && head.history.length === 0 && newestArchived(head) === 0,
      );
    });
  }

  /** Purges the files of the bucket whose home this node is. */
  sweep(bucket: Path): void {
    if (this.#sweeping.has(bucket)) return;
    const isAdded = this.#backlog.add(SWEEP_DELAY_MS, () => this.#sweep(bucket).finally(() => this.#sweeping.delete(bucket)));
    if (isAdded) this.#sweeping.add(bucket);
  }

  async #sweep(bucket: Path): Promise<void> {
    const { maps, peers, runtime } = this.#parts;
    const scope = { prefix: `${bucket}/`, trash: true, versions: true, uploads: false, versioned: [], dryRun: false };
    const purgeOf = (beforeMs: number) =>
      new Purge(this.#parts, { ...scope, beforeMs }, () => this.#stopped, { isAutomatic: true });
    const absent = maps.map.nodes.map(({ number }) => number).filter((node) => peers.doubtful(node));
    const nowMs = runtime.clock.wallMs();
    await purgeOf(nowMs).heads(absent);
    await purgeOf(nowMs - TOMBSTONE_KEPT_MS).tombstones(absent);
  }

  stop(): void {
    this.#stopped = true;
    this.#backlog.stop();
  }

  idle(): Promise<void> {
    return this.#backlog.idle();
  }
}
