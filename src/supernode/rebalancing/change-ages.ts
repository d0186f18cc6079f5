/** Tracks in memory how long partitions have been in a joint configuration, to tell a slow change from a stuck one. */

import type { ClusterMap, Joint, Rebalance } from "../../core/wire/generated/messages.ts";

/** The maximum number of changing partitions that a status lists. */
const JOINT_SHOWN_MAX = 20;

export class ChangeAges {
  /** For each partition, its joint configuration and when it was first seen. */
  readonly #since = new Map<number, { readonly number: number; readonly sinceMs: number }>();
  #progress = "";
  #progressMs = 0;

  /** Call this when the map or the progress of copying may have changed. Times are monotonic. */
  look(map: ClusterMap, rebalance: Rebalance | null, nowMs: number): void {
    const before = this.#since.size;
    map.partitions.forEach(({ number, sets }, partition) => {
      if (sets.length < 2) this.#since.delete(partition);
      else if (this.#since.get(partition)?.number !== number) this.#since.set(partition, { number, sinceMs: nowMs });
    });
    const { moving = 0, moved = 0, files = 0, chunks = 0, sizeBytes = 0 } = rebalance ?? {};
    const progress = [moving, moved, files, chunks, sizeBytes].join();
    if (progress === this.#progress && before > 0) return;
    this.#progress = progress;
    this.#progressMs = nowMs;
  }

  status(nowMs: number): { readonly joint: readonly Joint[]; readonly standstillMs: number } {
    const oldest = [...this.#since].sort(([, a], [, b]) => a.sinceMs - b.sinceMs).slice(0, JOINT_SHOWN_MAX);
    const joint = oldest.map(([partition, { number, sinceMs }]) => ({ partition, number, forMs: nowMs - sinceMs }));
    return { joint, standstillMs: joint.length === 0 ? 0 : nowMs - this.#progressMs };
  }
}
