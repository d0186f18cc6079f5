/**
 * The memory for chunks to send. All uploads of a client share it, so a gateway needs no more for a hundred uploads than for
 * twenty. An upload that finds it used up stops reading its content, which slows down whoever sends it.
 *
 * Small, ordinary and large chunks each have a pool of their own, so that small ones never queue behind large ones. Uploads whose
 * content arrives slowly would hold a whole pool. They *spill* their unfinished chunks instead (chunk-filler.ts).
 */

import { Semaphore, type SlotRequest } from "../../core/base/concurrency/semaphore.ts";
import { QdfsError } from "../../core/base/errors.ts";
import { BufferPool, type BufferSource } from "../../core/base/memory/buffer-pool.ts";
import { freeBytes } from "../../core/base/memory/free-bytes.ts";
import { limitToBudget, processMemoryBytes } from "../../core/base/memory/memory-budget.ts";
import {
  CHUNK_BYTES_DEFAULT,
  CHUNK_BYTES_MAX,
  CHUNK_STRAGGLE_MS,
  LARGE_CHUNK_FACTOR,
  MIB,
  UPLOAD_BYTES_MAX,
  UPLOAD_RESERVE_BYTES_MAX,
} from "../../core/limits.ts";
import type { OpenSpill, Spill, Timers } from "../../core/ports.ts";
import { abandonStragglers, type StoringChunk } from "./chunk-put.ts";
import { MemorySpill } from "./memory-spill.ts";

const SMALL_CHUNK_BYTES_MAX = MIB;
const SMALL_POOL_BYTES = 24 * MIB;
/** In a server, as many large chunks can be filled at a time as ordinary ones. A client only has room for the largest chunk. */
const LARGE_POOL_BYTES = LARGE_CHUNK_FACTOR * UPLOAD_BYTES_MAX;
/** How long an upload waits behind fast uploads, before it spills its chunk instead. */
const SPILL_AFTER_MS = 5_000;

/** Its buffers in use and its idle ones together stay within `bytesMax`. */
class Pool {
  readonly bytesMax: number;
  readonly bytes: Semaphore;
  /** The waits of uploads that can spill instead. */
  readonly optionalWaits = new Set<SlotRequest>();
  readonly buffers: BufferPool;
  #allocatedBytes = 0;

  constructor(bytesMax: number) {
    this.bytesMax = bytesMax;
    this.bytes = new Semaphore(bytesMax);
    this.buffers = new BufferPool(bytesMax);
  }

  /** The caller must have taken `sizeBytes` of `bytes`. */
  allocate(sizeBytes: number): Uint8Array {
    const buffer = this.buffers.take(sizeBytes);
    this.#allocatedBytes += sizeBytes;
    this.buffers.shrinkTo(this.bytesMax - this.#allocatedBytes);
    return buffer;
  }

  release(buffer: Uint8Array, isIdle: boolean): void {
    this.#allocatedBytes -= buffer.length;
    this.bytes.give(buffer.length);
    if (isIdle) this.buffers.give(buffer);
    else this.buffers.abandon(buffer);
  }
}

export class UploadMemory {
  /** Opens a spill on disk. Where that is not possible, chunks spill into a reserve in memory. */
  openDiskSpill: OpenSpill | undefined;
  readonly #small = new Pool(limitToBudget("smallUploads", SMALL_POOL_BYTES));
  readonly #ordinary = new Pool(limitToBudget("uploads", UPLOAD_BYTES_MAX));
  readonly #large = new Pool(Math.max(CHUNK_BYTES_MAX, processMemoryBytes() ? limitToBudget("uploads", LARGE_POOL_BYTES) : 0));
  /** Whether the budget has room for several large chunks and their parity. */
  readonly fitsLargeChunks = limitToBudget("uploads", CHUNK_BYTES_MAX) === CHUNK_BYTES_MAX;
  readonly #reserveBytes = new Semaphore(limitToBudget("uploads", UPLOAD_RESERVE_BYTES_MAX));
  readonly #timers: Timers;
  readonly #waitMsMax: number;
  /** Chunks that are still being copied. */
  readonly #puts = new Set<StoringChunk>();

  constructor(timers: Timers, waitMsMax: number = Number.POSITIVE_INFINITY) {
    this.#timers = timers;
    this.#waitMsMax = waitMsMax;
  }

  /** Takes the buffers from this source, as far as it provides them. */
  allocateFrom(source: BufferSource): void {
    for (const { buffers } of [this.#small, this.#ordinary, this.#large]) buffers.source = source;
  }

  get usedBytes(): number {
    return this.#small.bytes.used + this.#ordinary.bytes.used + this.#large.bytes.used + this.#reserveBytes.used;
  }

  /** Undefined if the memory is used up. */
  take(sizeBytes: number): Uint8Array | undefined {
    const pool = this.#poolOf(sizeBytes);
    return pool.bytes.take(sizeBytes) ? pool.allocate(sizeBytes) : undefined;
  }

  /** Whether slow uploads should leave the memory for chunks of this size to others. */
  isShort(sizeBytes: number): boolean {
    const { bytes, bytesMax } = this.#poolOf(sizeBytes);
    return bytes.waiting > 0 || bytes.used + sizeBytes > bytesMax / 2;
  }

  /** Waits until memory is free. Rejects as soon as `failed` does. @throws QdfsError OVERLOADED */
  async wait(sizeBytes: number, failed: Promise<never>): Promise<Uint8Array> {
    const request = this.#poolOf(sizeBytes).bytes.request(sizeBytes, this.#timers, this.#waitMsMax);
    const buffer = await this.#bufferFor(request, sizeBytes, failed);
    if (buffer === undefined) throw new QdfsError("OVERLOADED", "there is no free memory for this upload");
    return buffer;
  }

  /** Like `wait`, but returns undefined if the chunk had better spill: the wait is long, or is behind slow uploads. */
  async waitBriefly(sizeBytes: number, failed: Promise<never>): Promise<Uint8Array | undefined> {
    const { bytes, optionalWaits } = this.#poolOf(sizeBytes);
    const request = bytes.request(sizeBytes, this.#timers, this.openDiskSpill ? SPILL_AFTER_MS : this.#waitMsMax);
    optionalWaits.add(request);
    return await this.#bufferFor(request, sizeBytes, failed).finally(() => optionalWaits.delete(request));
  }

  /** A slow upload holds a buffer of this size. Those that queue behind it may be slow too, so they stop waiting, and spill. */
  noteSlow(sizeBytes: number): void {
    for (const request of this.#poolOf(sizeBytes).optionalWaits) request.cancel();
  }

  /** Releases the buffer of a chunk that has spilled. A large one is freed, because slow uploads need one only rarely. */
  giveSpilled(buffer: Uint8Array): void {
    const isLarge = this.#poolOf(buffer.length) === this.#large;
    this.give(buffer, !isLarge);
    if (isLarge) freeBytes(new Uint8Array(buffer.buffer));
  }

  async openSpill(): Promise<Spill> {
    return (await this.openDiskSpill?.()) ?? new MemorySpill(this.#reserveBytes);
  }

  /** Tracks a chunk whose transfers are still reading its buffer, so that `wait` can abort them to free memory. */
  lend(put: StoringChunk): void {
    this.#puts.add(put);
    void put.ended.then(() => this.#puts.delete(put));
  }

  /** Releases a buffer. `isIdle` means that no transfer reads it any more, so it can be reused. */
  give(buffer: Uint8Array, isIdle: boolean): void {
    this.#poolOf(buffer.length).release(buffer, isIdle);
  }

  #poolOf(sizeBytes: number): Pool {
    if (sizeBytes <= SMALL_CHUNK_BYTES_MAX) return this.#small;
    return sizeBytes <= Math.min(CHUNK_BYTES_DEFAULT, this.#ordinary.bytesMax / 2) ? this.#ordinary : this.#large;
  }

  /** Waits for the request, and meanwhile aborts slow transfers of chunks that are already durable. */
  async #bufferFor(request: SlotRequest, sizeBytes: number, failed: Promise<never>): Promise<Uint8Array | undefined> {
    const pool = this.#poolOf(sizeBytes);
    let cancel = () => {};
    const watch = () => {
      cancel = this.#timers.after(CHUNK_STRAGGLE_MS, () => {
        abandonStragglers(this.#puts);
        watch();
      });
    };
    watch();
    try {
      return (await Promise.race([request.granted, failed])) ? pool.allocate(sizeBytes) : undefined;
    } catch (error) {
      request.cancel();
      if (await request.granted) pool.bytes.give(sizeBytes);
      throw error;
    } finally {
      cancel();
    }
  }
}
