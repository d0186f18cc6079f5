/**
 * Admits clients' chunks and shards to a disk that is nearly full. The periodic check of the disk is too slow for a fast upload,
 * which would take the space that the store needs to encode its way out. A writer waits while encoding is freeing space. If the
 * space comes only after a waiting period that the owner has chosen (P41), the writer is refused, and is told so.
 */

import { codeOf, QdfsError, withDetails } from "../../core/base/errors.ts";
import { codeFreesSpace, formatComingSpace } from "../../core/cluster/capacity/coming-space.ts";
import { shortestDropTimeMs } from "../../core/cluster/capacity/storage.ts";
import type { ChunkFiles } from "../../core/datanode-ports.ts";
import { FREE_BYTES_MIN, LARGE_CHUNK_FACTOR } from "../../core/limits.ts";
import type { Runtime } from "../../core/ports.ts";
import { isShardName } from "../../core/wire/stripe.ts";
import { NO_ROOM } from "../health/alarms.ts";
import type { RepairSpace } from "../health/repair-space.ts";
import type { AdoptedMap } from "../membership/adopted-map.ts";
import type { StripeKeeper } from "./stripe-keeper.ts";

/** Writers wait for encoding if the waiting period is shorter than this, and a copy was dropped within this time. */
const PATIENCE_MS = 15_000;
/** They wait this long while steps only fail, or are blocked. A holder that has no room may still be freeing some. */
const BLOCKED_PATIENCE_MS = 5_000;
/** The periodic check of the disk notices freed space within this time. */
const NOTICED_MS = 1_000;

export interface UploadGateParts {
  readonly runtime: Runtime;
  readonly files: ChunkFiles;
  readonly maps: AdoptedMap;
  readonly keeper: StripeKeeper;
  readonly repairSpace: RepairSpace;
}

export class UploadGate {
  readonly #parts: UploadGateParts;
  /** An estimate, because the size of a write is known only at its end. */
  #inFlightBytes = 0;
  /** Since when the disk has been low, and has had copies to drop (monotonic). */
  #freeingSinceMs: number | undefined;

  constructor(parts: UploadGateParts) {
    this.#parts = parts;
  }

  /** The advice for a refused writer. Undefined unless encoding will free space on this disk. */
  get comingSpace(): string | undefined {
    const { map, self } = this.#parts.maps;
    const { survey, waitsFor } = this.#parts.keeper;
    if (!map.storage || !survey?.waitingBytes || !codeFreesSpace(map, self)) return undefined;
    // A node that has yet to encode its first chunk names the waiting period too, because encoding alone frees nothing.
    if (shortestDropTimeMs(map.storage) > 0 && (survey.droppingBytes > 0 || waitsFor === ""))
      return formatComingSpace(map.storage, "once a file is encoded, its copies");
    return waitsFor === ""
      ? "space is coming: large files are being encoded, and `qdfs storage` shows the progress"
      : "encoding would free space, and `qdfs storage` shows what it waits for";
  }

  /**
   * Runs the write of a chunk or shard. One that `isStored` already needs no space.
   * @throws QdfsError STORAGE_FULL; OVERLOADED: the writer should try again; and what `write` throws
   */
  async admit<Result>(name: string, write: () => Promise<Result>, isStored: () => boolean): Promise<Result> {
    const { files, maps } = this.#parts;
    const { policy, storage } = maps.map;
    // A large chunk arrives as a copy if its shards could not be stored, which is common on a nearly full disk.
    const sizeBytes = policy.chunkSizeBytes * (storage?.directShards && !isShardName(name) ? LARGE_CHUNK_FACTOR : 1);
    const freeBytes = files.freeBytes();
    if (freeBytes < FREE_BYTES_MIN) {
      if (!isStored()) throw this.#refusal(new QdfsError("STORAGE_FULL", NO_ROOM));
    } else if (freeBytes - this.#inFlightBytes < 0.75 * FREE_BYTES_MIN) {
      throw new QdfsError("OVERLOADED", "the disk is nearly full, so it takes only a few chunks at a time", { isFreeing: true });
    }
    this.#inFlightBytes += sizeBytes;
    try {
      return await write();
    } catch (error) {
      throw codeOf(error) === "STORAGE_FULL" ? this.#refusal(error) : error;
    } finally {
      this.#inFlightBytes -= sizeBytes;
    }
  }

  /** The error that makes a writer try again, instead of STORAGE_FULL. Undefined unless encoding is about to free space. */
  askToWait(): QdfsError | undefined {
    const { keeper, runtime } = this.#parts;
    if (this.freeingBytes() === 0 && runtime.clock.monotonicMs() - keeper.droppedAtMs >= NOTICED_MS) return undefined;
    return new QdfsError("OVERLOADED", "the disk is full until more files are encoded", { isFreeing: true });
  }

  /**
   * The size of the copies that this low disk is about to drop. The shards that replace them take back a part of that. Call this
   * regularly, because copies count only while the work on them makes progress.
   */
  freeingBytes(): number {
    const { keeper, maps, repairSpace, runtime } = this.#parts;
    const { encodableBytes = 0, droppingBytes = 0 } = keeper.survey ?? {};
    const keptMs = shortestDropTimeMs(maps.map.storage);
    const isHurrying = encodableBytes + droppingBytes > 0 && keptMs < PATIENCE_MS && repairSpace.isLow;
    const sizeBytes = isHurrying ? droppingBytes + (codeFreesSpace(maps.map, maps.self) ? encodableBytes : 0) : 0;
    const nowMs = runtime.clock.monotonicMs();
    this.#freeingSinceMs = sizeBytes === 0 ? undefined : (this.#freeingSinceMs ?? nowMs);
    const stalledMs = nowMs - Math.max(this.#freeingSinceMs ?? nowMs, keeper.droppedAtMs) - keptMs;
    const blockedMs = Math.min(stalledMs, nowMs - keeper.blockedSinceMs);
    return stalledMs < PATIENCE_MS && blockedMs < BLOCKED_PATIENCE_MS ? sizeBytes : 0;
  }

  #refusal(error: unknown): unknown {
    const { comingSpace } = this;
    return this.askToWait() ?? (comingSpace === undefined ? error : withDetails(error, { comingSpace }));
  }
}
