/**
 * Keeps catch-up, migrations and the rebuilding of shards out of the disk's headroom (cluster/headroom.ts). They ask here before
 * they store bytes that this node has never had. Replacing a damaged copy needs no permission.
 */

import { QdfsError } from "../../core/base/errors.ts";
import { ENCODING_HEADROOM, formatHeadroom, REPAIR_HEADROOM, spareBytes } from "../../core/cluster/capacity/headroom.ts";
import type { ChunkFiles, NodeStore } from "../../core/datanode-ports.ts";
import type { Alarms } from "./alarms.ts";
import { diskUsageOf } from "./disk-usage.ts";

const WAITING = `missing copies or shards are not stored here for now: ${formatHeadroom(REPAIR_HEADROOM)}`;

type WriteKind = "file" | "inline" | "encoding";

export interface RepairSpaceParts {
  readonly store: Pick<NodeStore, "usage" | "reusableBytes">;
  readonly files: Pick<ChunkFiles, "freeBytes" | "fileSystem">;
  readonly alarms: Alarms;
}

export class RepairSpace {
  readonly #parts: RepairSpaceParts;
  /** The spare bytes at the last measurement, less those that were reserved since. Undefined: they must be measured. */
  #spareBytes: number | undefined;
  /** The bytes of writes in progress, which a measurement may not show yet. */
  #writingBytes = 0;
  /** The size of the largest write that waits; 0: none. */
  #refusedBytes = 0;

  constructor(parts: RepairSpaceParts) {
    this.#parts = parts;
  }

  /** Whether a write was refused, and still does not fit. Callers need not fetch further chunks meanwhile. */
  get isExhausted(): boolean {
    return this.#refusedBytes > 0;
  }

  /** @throws QdfsError STORAGE_FULL if `isExhausted` */
  requireAny(): void {
    if (this.isExhausted) throw new QdfsError("STORAGE_FULL", WAITING);
  }

  /**
   * Reserves the space for a write that follows soon.
   * @throws QdfsError STORAGE_FULL, and raises the alarm
   */
  reserve(sizeBytes: number, kind: WriteKind): void {
    if (sizeBytes === 0) return;
    this.#spareBytes ??= this.#measure();
    if (sizeBytes <= this.#spareBytes || sizeBytes <= this.#spareBytes + this.#extraBytes(kind)) {
      this.#spareBytes -= sizeBytes;
      return;
    }
    this.#refusedBytes = Math.max(this.#refusedBytes, sizeBytes);
    this.#parts.alarms.set("repair-waits", WAITING);
    throw new QdfsError("STORAGE_FULL", WAITING);
  }

  /** Runs a write if it fits. @throws QdfsError STORAGE_FULL */
  async use<T>(sizeBytes: number, kind: WriteKind, write: () => Promise<T>): Promise<T> {
    this.reserve(sizeBytes, kind);
    this.#writingBytes += sizeBytes;
    try {
      return await write();
    } finally {
      this.#writingBytes -= sizeBytes;
    }
  }

  /** Call this regularly. Returns true if the writes that were refused should be tried again now. */
  refresh(): boolean {
    this.#spareBytes = undefined;
    if (!this.isExhausted || this.#measure() < this.#refusedBytes) return false;
    this.#refusedBytes = 0;
    this.#parts.alarms.set("repair-waits", "");
    return true;
  }

  /** Inline bytes may also use the free pages of the database, and encoding may use part of the headroom. */
  #extraBytes(kind: WriteKind): number {
    if (kind === "inline") return this.#parts.store.reusableBytes();
    return kind === "encoding" ? this.#measure(ENCODING_HEADROOM) - this.#measure() : 0;
  }

  #measure(headroom = REPAIR_HEADROOM): number {
    return spareBytes(diskUsageOf(this.#parts), headroom) - this.#writingBytes;
  }
}
