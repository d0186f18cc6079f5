/**
 * Keeps catch-up, migrations and the rebuilding of shards out of the disk's headroom (cluster/capacity/headroom.ts). They ask
 * here before they store bytes that this node has never had. Replacing a damaged copy needs no permission. Work that spares the
 * trash (trash-first.ts) stops earlier, and does not hold up the rest.
 */

import { QdfsError } from "../../core/base/errors.ts";
import type { ChunkId, NodeNumber } from "../../core/base/ids.ts";
import { FREE_INODES_MIN, inodeGoalOf } from "../../core/base/inodes.ts";
import { ENCODING_FREE_BYTES_MIN, encodingRoomBytes, type PendingCopies } from "../../core/cluster/capacity/coming-space.ts";
import {
  bytesBeforePurging,
  formatHeadroom,
  MOVE_MARGINS,
  REPAIR_HEADROOM,
  REPAIR_MARGINS,
  spareBytes,
} from "../../core/cluster/capacity/headroom.ts";
import { shortfallBytes } from "../../core/cluster/capacity/keep-free.ts";
import { moveSparesTrash, shardsSpareTrash, TRASH_COMES_FIRST } from "../../core/cluster/capacity/trash-first.ts";
import { chunkPartitionOf } from "../../core/cluster/map/map.ts";
import { standingOf } from "../../core/cluster/map/standing.ts";
import type { ChunkFiles, NodeStore } from "../../core/datanode-ports.ts";
import type { Runtime } from "../../core/ports.ts";
import { roleForChunk } from "../../core/register/holdings.ts";
import type { ClusterMap, Stripe, Vouch } from "../../core/wire/generated/messages.ts";
import { shardBytesOf } from "../../core/wire/stripe.ts";
import type { Alarms } from "./alarms.ts";
import { diskUsageOf, fileSystemSpaceOf } from "./disk-usage.ts";

const WAITING = `missing copies or shards are not stored here for now: ${formatHeadroom(REPAIR_HEADROOM)}`;
const POSTPONED = `automatic repair and rebalancing have stopped here: ${TRASH_COMES_FIRST}`;
/** Work that waits is tried again within a minute. So after this long without a refusal, it is not wanted any more. */
const POSTPONED_MS = 90_000;

export type WriteKind = "file" | "inline" | "encoding" | "sparing-trash";

export interface RepairSpaceParts {
  readonly store: Pick<NodeStore, "usage" | "reusableBytes">;
  readonly files: Pick<ChunkFiles, "freeBytes" | "fileSystem" | "inodes">;
  readonly runtime: Pick<Runtime, "clock">;
  readonly maps: { readonly map: ClusterMap; readonly self: NodeNumber };
  readonly heartbeats: { readonly areMovesRequested: boolean };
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
  /** The last write that was refused for the sake of the trash. */
  #postponed: { readonly sizeBytes: number; readonly atMs: number; readonly situation: string } | undefined;
  #pendingCopies: () => PendingCopies | undefined = () => undefined;

  constructor(parts: RepairSpaceParts) {
    this.#parts = parts;
  }

  /** `read` returns the copies that shards will replace, once they have been counted. They repay what encoding borrows. */
  watchPendingCopies(read: () => PendingCopies | undefined): void {
    this.#pendingCopies = read;
  }

  /** Whether a write was refused, and still does not fit. Callers need not fetch further chunks meanwhile. */
  get isExhausted(): boolean {
    return this.#refusedBytes > 0;
  }

  /** Whether writes of any kind wait for space. */
  get isWaiting(): boolean {
    return this.isExhausted || this.#postponed !== undefined;
  }

  /** Whether automatic purging, were it on, would begin soon, or has begun. Copies that only wait give way first (P41). */
  get isLow(): boolean {
    const { files, maps } = this.#parts;
    const { autoPurge, keepFreePercent = 0 } = maps.map.policy;
    const inodes = files.inodes();
    if (inodes.free < inodeGoalOf(inodes).goal || bytesBeforePurging(diskUsageOf(this.#parts), MOVE_MARGINS) < 0) return true;
    return Boolean(autoPurge) && shortfallBytes(keepFreePercent, fileSystemSpaceOf(this.#parts)) > 0;
  }

  /** Whether a shard from another DataNode, which has reserved its space, may be stored although the disk is full. */
  get lendsKeptSpace(): boolean {
    const { alarms, files } = this.#parts;
    return alarms.lacksBytes && files.freeBytes() > ENCODING_FREE_BYTES_MIN && files.inodes().free >= FREE_INODES_MIN;
  }

  /** The kind of write by which this node gets a copy of a chunk that it lacks. */
  kindOfCopy(chunk: ChunkId): WriteKind {
    const { maps, heartbeats } = this.#parts;
    const { map, self } = maps;
    const isMoved = roleForChunk(map, self, chunk) === "joining";
    return isMoved && moveSparesTrash(map, chunkPartitionOf(map, chunk), heartbeats.areMovesRequested) ? "sparing-trash" : "file";
  }

  /** What this node asks of a holder before it moves or rebuilds a shard of the stripe. */
  spaceForShard(chunk: ChunkId, stripe: Stripe): Pick<Vouch, "repairBytes" | "sparesTrash"> {
    const { maps, heartbeats } = this.#parts;
    const sparesTrash = shardsSpareTrash(maps.map, chunkPartitionOf(maps.map, chunk), stripe, heartbeats.areMovesRequested);
    return { repairBytes: shardBytesOf(stripe), ...(sparesTrash && { sparesTrash }) };
  }

  /** @throws QdfsError STORAGE_FULL if a write of this kind was refused, and still does not fit */
  requireAny(kind: WriteKind): void {
    if (this.isExhausted) throw new QdfsError("STORAGE_FULL", WAITING);
    if (kind === "sparing-trash" && this.#postponed !== undefined) throw this.#postpone(this.#postponed.sizeBytes);
  }

  /**
   * Reserves the space for a write that follows soon.
   * @throws QdfsError STORAGE_FULL, and raises the alarm
   */
  reserve(sizeBytes: number, kind: WriteKind): void {
    if (sizeBytes === 0) return;
    if (kind === "encoding" && !this.lendsKeptSpace) this.#parts.alarms.requireRoom();
    this.#spareBytes ??= this.#measure();
    if (kind === "sparing-trash" && !this.#sparesTrash(sizeBytes)) throw this.#postpone(sizeBytes);
    if (sizeBytes <= this.#spareBytes || sizeBytes <= this.#spareBytes + this.#extraBytes(kind)) {
      this.#spareBytes -= sizeBytes;
      return;
    }
    this.#refusedBytes = Math.max(this.#refusedBytes, sizeBytes);
    this.#updateAlarm();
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
    if (!this.isWaiting) return false;
    if (!this.#isStillPostponed()) this.#postponed = undefined;
    const hasRoomAgain = this.isExhausted && this.#measure() >= this.#refusedBytes;
    if (hasRoomAgain) this.#refusedBytes = 0;
    this.#updateAlarm();
    return hasRoomAgain;
  }

  #updateAlarm(): void {
    this.#parts.alarms.set("repair-waits", this.isExhausted ? WAITING : this.isWaiting ? POSTPONED : "");
  }

  /** Whether automatic purging stays away, for both bytes and inodes, after this write and those that were reserved. */
  #sparesTrash(sizeBytes: number): boolean {
    const { files, store } = this.#parts;
    const inodes = files.inodes();
    const usage = diskUsageOf(this.#parts, store.reusableBytes());
    const measuredBytes = this.#measure();
    const reservedBytes = this.#writingBytes + Math.max(0, measuredBytes - (this.#spareBytes ?? measuredBytes));
    return inodes.free >= inodeGoalOf(inodes).goal && sizeBytes + reservedBytes <= bytesBeforePurging(usage, REPAIR_MARGINS);
  }

  #postpone(sizeBytes: number): QdfsError {
    this.#postponed = { sizeBytes, atMs: this.#parts.runtime.clock.monotonicMs(), situation: this.#situation() };
    this.#updateAlarm();
    return new QdfsError("STORAGE_FULL", POSTPONED);
  }

  #isStillPostponed(): boolean {
    if (this.#postponed === undefined) return false;
    const { sizeBytes, atMs, situation } = this.#postponed;
    const isWanted = situation === this.#situation() && this.#parts.runtime.clock.monotonicMs() - atMs < POSTPONED_MS;
    return isWanted && !this.#sparesTrash(sizeBytes);
  }

  /** A fingerprint that changes when an absent disk returns, a new one joins, or a command takes over. */
  #situation(): string {
    const { maps, heartbeats } = this.#parts;
    return `${maps.map.policy.autoPurge} ${heartbeats.areMovesRequested} ${maps.map.nodes.map(standingOf)}`;
  }

  /** Inline bytes may also use the free pages of the database, and encoding may use the headroom. */
  #extraBytes(kind: WriteKind): number {
    if (kind === "inline") return this.#parts.store.reusableBytes();
    if (kind !== "encoding") return 0;
    const { maps } = this.#parts;
    const pending = this.#pendingCopies() ?? { waitingBytes: 0, droppingBytes: 0 };
    const usage = diskUsageOf(this.#parts);
    return encodingRoomBytes(maps.map, maps.self, usage, pending) - spareBytes(usage, REPAIR_HEADROOM);
  }

  #measure(): number {
    return spareBytes(diskUsageOf(this.#parts), REPAIR_HEADROOM) - this.#writingBytes;
  }
}
