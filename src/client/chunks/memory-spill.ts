/** A spill for clients without a disk for it. It grows with its bytes, so a slow upload takes less than a whole chunk. */
import type { Semaphore } from "../../core/base/concurrency/semaphore.ts";
import { KIB } from "../../core/limits.ts";
import type { Spill } from "../../core/ports.ts";

const BLOCK_BYTES = 64 * KIB;

export class MemorySpill implements Spill {
  readonly #reserveBytes: Semaphore;
  readonly #blocks: Uint8Array[] = [];
  #sizeBytes = 0;

  /** `reserveBytes` limits the total size of all spills. */
  constructor(reserveBytes: Semaphore) {
    this.#reserveBytes = reserveBytes;
  }

  async append(bytes: Uint8Array): Promise<boolean> {
    const count = Math.ceil((this.#sizeBytes + bytes.length) / BLOCK_BYTES) - this.#blocks.length;
    if (count * BLOCK_BYTES > this.#reserveBytes.free || !this.#reserveBytes.take(count * BLOCK_BYTES)) return false;
    for (let at = 0; at < bytes.length;) {
      const offset = this.#sizeBytes % BLOCK_BYTES;
      if (offset === 0) this.#blocks.push(new Uint8Array(BLOCK_BYTES));
      const part = bytes.subarray(at, at + BLOCK_BYTES - offset);
      this.#blocks.at(-1)?.set(part, offset);
      at += part.length;
      this.#sizeBytes += part.length;
    }
    return true;
  }

  async readInto(target: Uint8Array): Promise<void> {
    for (const [index, block] of this.#blocks.entries())
      target.set(block.subarray(0, this.#sizeBytes - index * BLOCK_BYTES), index * BLOCK_BYTES);
  }

  close(): void {
    this.#reserveBytes.give(this.#blocks.splice(0).length * BLOCK_BYTES);
  }
}
