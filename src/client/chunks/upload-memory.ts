/**
 * The memory for chunks to send. All uploads of a client share it, so a gateway needs no more for a hundred uploads than for
 * twenty. An upload that finds it used up stops reading its content, which slows down whoever sends it.
 *
 * Uploads whose content arrives slowly would hold all of it. They move to the *reserve* (chunk-filler.ts).
 */

import { BufferPool } from "../../base/buffer-pool.ts";
import { Semaphore } from "../../base/semaphore.ts";
import { CHUNK_STRAGGLE_MS, UPLOAD_BYTES_MAX, UPLOAD_RESERVE_BYTES_MAX } from "../../limits.ts";
import type { Timers } from "../../ports.ts";
import { abandonStragglers, type StoringChunk } from "./chunk-put.ts";

export class UploadMemory {
  readonly #buffers = new BufferPool(UPLOAD_BYTES_MAX);
  readonly #bytes = new Semaphore(UPLOAD_BYTES_MAX);
  readonly #reserveBytes: Semaphore;
  readonly #reserved = new WeakSet<Uint8Array>();
  readonly #timers: Timers;
  /** Chunks that are still being copied. */
  readonly #puts = new Set<StoringChunk>();

  constructor(timers: Timers, reserveBytes = UPLOAD_RESERVE_BYTES_MAX) {
    this.#reserveBytes = new Semaphore(reserveBytes);
    this.#timers = timers;
  }

  /** Undefined if the memory is used up. */
  take(sizeBytes: number): Uint8Array | undefined {
    return this.#bytes.take(sizeBytes) ? this.#buffers.take(sizeBytes) : undefined;
  }

  /** Undefined if the reserve is used up. */
  takeReserve(sizeBytes: number): Uint8Array | undefined {
    if (!this.#reserveBytes.take(sizeBytes)) return undefined;
    const buffer = this.#buffers.take(sizeBytes);
    this.#reserved.add(buffer);
    return buffer;
  }

  isReserve(buffer: Uint8Array): boolean {
    return this.#reserved.has(buffer);
  }

  /**
   * Waits until memory is free, aborting slow transfers of already durable chunks meanwhile. Rejects as soon as `failed` does.
   */
  async wait(sizeBytes: number, failed: Promise<never>): Promise<Uint8Array> {
    const turn = this.#bytes.wait(sizeBytes);
    let cancel = () => {};
    const watch = () => {
      cancel = this.#timers.after(CHUNK_STRAGGLE_MS, () => {
        abandonStragglers(this.#puts);
        watch();
      });
    };
    watch();
    try {
      await Promise.race([turn, failed]);
    } catch (error) {
      void turn.then(() => this.#bytes.give(sizeBytes));
      throw error;
    } finally {
      cancel();
    }
    return this.#buffers.take(sizeBytes);
  }

  /** Tracks a chunk whose transfers are still reading its buffer, so that `wait` can abort them to free memory. */
  lend(put: StoringChunk): void {
    this.#puts.add(put);
    void put.ended.then(() => this.#puts.delete(put));
  }

  /** Releases a buffer. `isIdle` means that no transfer reads it any more, so it can be reused. */
  give(buffer: Uint8Array, isIdle: boolean): void {
    if (isIdle) this.#buffers.give(buffer);
    (this.isReserve(buffer) ? this.#reserveBytes : this.#bytes).give(buffer.length);
  }
}
