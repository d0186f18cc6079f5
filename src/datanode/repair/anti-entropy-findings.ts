/** The results of comparisons with other replicas, for the log, /metrics and the alarms of `qdfs status`. */
import { type NodeNumber, nodeName } from "../../core/base/ids.ts";
import type { Log } from "../../core/ports.ts";
import type { Alarms } from "../health/alarms.ts";
import type { RepairOutcome } from "../reconciler/anti-entropy-repair.ts";

export class Findings {
  readonly #log: Log;
  /** Names compared; completed comparisons with all peers. */
  compared = 0;
  rounds = 0;
  /** Items by kind (see RepairOutcome): missed and fetched; lost and restored; damaged and not repaired. */
  late = 0;
  lost = 0;
  damaged = 0;
  /** Bytes fetched, and repairs that failed. */
  bytes = 0;
  failures = 0;
  readonly #alarms: Alarms;
  #lastLost = "";
  /**
   * Damaged items that were found in this round with all peers, and in the round before. An item that is in neither was repaired.
   */
  #damagedNow = new Set<string>();
  #damagedBefore = new Set<string>();

  constructor(log: Log, alarms: Alarms) {
    this.#log = log;
    this.#alarms = alarms;
  }

  found({ kind, what, sizeBytes }: RepairOutcome, peer: NodeNumber): void {
    this.bytes += sizeBytes;
    switch (kind) {
      case "none":
        return;
      case "late":
        this.late += 1;
        this.#log.info("fetched an item that this node had missed", { what, foundWith: nodeName(peer) });
        return;
      case "lost":
        this.lost += 1;
        this.#lastLost = what;
        this.#log.warn("an item was missing from this disk and was restored from another replica", {
          what,
          foundWith: nodeName(peer),
        });
        this.#alarms.raise("divergent", LOST, this.#formatLost());
        return;
      case "damaged":
        if (!this.#isDamaged(what)) this.damaged += 1;
        this.#damagedNow.add(what);
        this.#alarms.raise("divergent", damagedKey(what), formatDamaged(what));
        this.#log.warn("replicas differ, and this node cannot tell which one is right", {
          what,
          foundWith: nodeName(peer),
        });
    }
  }

  /** A comparison with all peers is complete. */
  roundEnded(): void {
    this.rounds += 1;
    for (const what of this.#damagedBefore) if (!this.#damagedNow.has(what)) this.#alarms.clear("divergent", damagedKey(what));
    this.#damagedBefore = this.#damagedNow;
    this.#damagedNow = new Set();
  }

  /** A damaged item is the same on both replicas now. */
  agrees(what: string): void {
    this.#damagedNow.delete(what);
    this.#damagedBefore.delete(what);
    this.#alarms.clear("divergent", damagedKey(what));
  }

  /** Call this when an operator starts a scrub, which raises its own alarms for what it finds. */
  diskIsChecked(): void {
    this.#alarms.clear("divergent", LOST);
  }

  #isDamaged(what: string): boolean {
    return this.#damagedNow.has(what) || this.#damagedBefore.has(what);
  }

  failed(name: string, why: string): void {
    this.failures += 1;
    this.#log.warn("a difference from another replica is not repaired yet", { name, why });
  }

  /** The texts of the alarms that were raised here. */
  alarms(): readonly string[] {
    const damaged = [...new Set([...this.#damagedBefore, ...this.#damagedNow])];
    return [...(this.lost > 0 ? [this.#formatLost()] : []), ...damaged.map(formatDamaged)];
  }

  #formatLost(): string {
    return `${this.lost === 1 ? "1 item was" : `${this.lost} items were`} missing from this disk and restored from other replicas (last: ${this.#lastLost}). Check the disk.`;
  }

  /** Name, help text and value of each metric. */
  metrics(): readonly (readonly [string, string, number])[] {
    return [
      ["qdfs_compared_total", "Files and chunks compared with other replicas.", this.compared],
      ["qdfs_comparisons_total", "Completed comparisons with all peers.", this.rounds],
      [
        "qdfs_compare_late_total",
        "File records, contents and chunks that this DataNode had missed, and fetched after a comparison.",
        this.late,
      ],
      [
        "qdfs_divergences_total",
        "File records and contents that this disk had lost, or that differ between replicas. This should be 0.",
        this.lost + this.damaged,
      ],
      ["qdfs_compare_fetched_bytes_total", "Bytes fetched because comparisons found them missing.", this.bytes],
      ["qdfs_compare_failures_total", "Differences that could not be repaired when they were found.", this.failures],
    ];
  }
}

/** The key of the alarm for lost items. They are restored, but the alarm stays until somebody checks the disk. */
const LOST = "lost";

function damagedKey(what: string): string {
  return `damaged ${what}`;
}

function formatDamaged(what: string): string {
  return `${what}, and this node cannot tell which one is right. Run qdfs repair: it compares all replicas.`;
}
