import { BufferPool } from "../../base/buffer-pool.ts";
import { Semaphore } from "../../base/semaphore.ts";
import { MIB } from "../../limits.ts";
import type { Timers } from "../../ports.ts";
import { UploadMemory } from "./upload-memory.ts";

/** Whole chunks that a client sends at a time, of all its uploads together. */
const CHUNKS_SENT_MAX = 4;
/** A whole chunk takes so many slots of `sending`, and a shorter one its share. */
export const SLOTS_PER_CHUNK = 4;
/** Chunks that a client fetches before they are needed, for all its downloads together. */
const CHUNKS_AHEAD_MAX = 16;
/** Memory that downloads have used, and that is kept for the next ones. */
const DOWNLOAD_KEPT_BYTES_MAX = 32 * MIB;

/** What all transfers of a client share. In a gateway, this includes those for the owners of S3 keys. */
export class TransferLimits {
  /** Chunks that are being made durable, and chunks that are fetched ahead. */
  readonly sending = new Semaphore(CHUNKS_SENT_MAX * SLOTS_PER_CHUNK);
  readonly readAhead = new Semaphore(CHUNKS_AHEAD_MAX);
  readonly downloadBuffers = new BufferPool(DOWNLOAD_KEPT_BYTES_MAX);
  readonly memory: UploadMemory;

  constructor(timers: Timers) {
    this.memory = new UploadMemory(timers);
  }
}
