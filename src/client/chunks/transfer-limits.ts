import { BufferPool } from "../../base/buffer-pool.ts";
import { Semaphore } from "../../base/semaphore.ts";
import { MIB } from "../../limits.ts";
import type { Timers } from "../../ports.ts";
import { UploadMemory } from "./upload-memory.ts";

/** How many full-size chunks a client sends concurrently, over all its uploads. */
const CHUNKS_SENT_MAX = 4;
/** A full-size chunk takes this many slots of the `sending` semaphore, and a shorter one proportionally fewer. */
export const SLOTS_PER_CHUNK = 4;
/** Chunks that a client fetches before they are needed, for all its downloads together. */
const CHUNKS_AHEAD_MAX = 16;
/** How much memory of finished downloads is pooled for reuse. */
const DOWNLOAD_KEPT_BYTES_MAX = 32 * MIB;
const PARITY_KEPT_BYTES_MAX = 16 * MIB;

/** The concurrency and memory limits that all transfers of a client share, including a gateway's transfers for its S3 users. */
export class TransferLimits {
  /** Limit how many chunks are being uploaded (`sending`) and prefetched (`readAhead`). */
  readonly sending = new Semaphore(CHUNKS_SENT_MAX * SLOTS_PER_CHUNK);
  readonly readAhead = new Semaphore(CHUNKS_AHEAD_MAX);
  readonly downloadBuffers = new BufferPool(DOWNLOAD_KEPT_BYTES_MAX);
  /** Memory for the parity of chunks that are written as shards. `sending` limits how much of it is in use. */
  readonly parityBuffers = new BufferPool(PARITY_KEPT_BYTES_MAX);
  readonly memory: UploadMemory;

  constructor(timers: Timers, uploadReserveBytes?: number) {
    this.memory = new UploadMemory(timers, uploadReserveBytes);
  }
}
