/**
 * Gathers the content of one upload into chunks, in the memory that all uploads share (upload-memory.ts).
 *
 * A chunk usually gets its whole buffer at once. If it is not full after SLOW_FILL_MS, it moves to the reserve, into a buffer
 * that grows with its bytes. So slow senders do not keep the others waiting. Once the reserve is used up, too, they wait like
 * everyone.
 */
import { KIB } from "../../limits.ts";
import type { Cancel, Timers } from "../../ports.ts";
import type { ContentReader } from "./content-reader.ts";
import type { UploadMemory } from "./upload-memory.ts";

const SLOW_FILL_MS = 1_000;
const RESERVE_BUFFER_BYTES_MIN = 64 * KIB;

export interface ChunkFillerParts {
  readonly reader: ContentReader;
  readonly memory: UploadMemory;
  readonly timers: Timers;
  readonly chunkSizeBytes: number;
  /** The expected size of the content. This is only a hint, and may be wrong. */
  readonly sizeHintBytes: number;
  /** Rejects when the upload has failed. */
  readonly failed: Promise<never>;
}

export interface FilledChunk {
  /** The whole buffer, which the caller must return to the UploadMemory. */
  readonly buffer: Uint8Array;
  /** The filled part of `buffer`. Only the last chunk is shorter than the chunk size. */
  readonly bytes: Uint8Array;
}

export class ChunkFiller {
  readonly #parts: ChunkFillerParts;
  #buffer: Uint8Array | undefined;
  #filledBytes = 0;
  #passedBytes = 0;
  /** This chunk or the previous one took longer than SLOW_FILL_MS to fill. */
  #isSlow = false;
  #wasLate = false;
  #cancel: Cancel | undefined;
  #isClosed = false;

  constructor(parts: ChunkFillerParts) {
    this.#parts = parts;
  }

  /** The next chunk; undefined at the end. @throws what the content throws; the upload's failure, even if the content stalls */
  async next(): Promise<FilledChunk | undefined> {
    await Promise.race([this.#fill(), this.#parts.failed]);
    const [buffer, sizeBytes] = [this.#buffer, this.#filledBytes];
    this.#cancel?.();
    this.#cancel = undefined;
    this.#buffer = undefined;
    this.#filledBytes = 0;
    this.#passedBytes += sizeBytes;
    this.#isSlow = this.#wasLate;
    this.#wasLate = false;
    return buffer && { buffer, bytes: buffer.subarray(0, sizeBytes) };
  }

  /** Releases the buffer of a partly filled chunk. */
  close(): void {
    this.#isClosed = true;
    this.#cancel?.();
    if (this.#buffer !== undefined) this.#parts.memory.give(this.#buffer, true);
    this.#buffer = undefined;
  }

  async #fill(): Promise<void> {
    const { reader, chunkSizeBytes, timers } = this.#parts;
    while (this.#filledBytes < chunkSizeBytes) {
      const piece = await reader.next(chunkSizeBytes - this.#filledBytes);
      if (piece === undefined || this.#isClosed) return;
      const neededBytes = this.#filledBytes + piece.length;
      // The timer may move the chunk during any `await`, so the size is checked again.
      while (neededBytes > (this.#buffer?.length ?? 0)) {
        if (!this.#isSlow || !this.#moveToReserve(neededBytes)) await this.#takeWhole(neededBytes);
        if (this.#isClosed) return;
      }
      this.#buffer?.set(piece, this.#filledBytes);
      this.#filledBytes = neededBytes;
      this.#cancel ??= timers.after(SLOW_FILL_MS, () => this.#late());
    }
  }

  #late(): void {
    const { memory, timers } = this.#parts;
    this.#isSlow = true;
    this.#wasLate = true;
    if (this.#buffer !== undefined && !memory.isReserve(this.#buffer)) this.#moveToReserve(this.#filledBytes);
    this.#cancel = timers.after(SLOW_FILL_MS, () => this.#late()); // the reserve may be used up, now or later
  }

  /** Moves the chunk into a buffer from the reserve for slow uploads. Returns false if the reserve is exhausted. */
  #moveToReserve(neededBytes: number): boolean {
    const roundedBytes = Math.max(RESERVE_BUFFER_BYTES_MIN, 2 ** Math.ceil(Math.log2(neededBytes)));
    const buffer = this.#parts.memory.takeReserve(Math.min(roundedBytes, this.#wholeBytes(neededBytes)));
    if (buffer !== undefined) this.#moveTo(buffer);
    return buffer !== undefined;
  }

  async #takeWhole(neededBytes: number): Promise<void> {
    const { memory, failed } = this.#parts;
    const sizeBytes = this.#wholeBytes(neededBytes);
    const small = this.#buffer;
    if (small === undefined || memory.isReserve(small)) {
      this.#moveTo(memory.take(sizeBytes) ?? (await memory.wait(sizeBytes, failed)));
      return;
    }
    // The size hint was too small. Release the buffer before waiting for a larger one, or uploads could deadlock.
    this.#buffer = undefined;
    memory.give(small, false);
    this.#moveTo(await memory.wait(sizeBytes, failed), small);
  }

  /** The size that this chunk will probably have. */
  #wholeBytes(neededBytes: number): number {
    const { chunkSizeBytes, sizeHintBytes } = this.#parts;
    const restBytes = sizeHintBytes - this.#passedBytes;
    return restBytes >= neededBytes ? Math.min(restBytes, chunkSizeBytes) : chunkSizeBytes;
  }

  #moveTo(buffer: Uint8Array, from: Uint8Array | undefined = this.#buffer): void {
    if (from !== undefined) buffer.set(from.subarray(0, this.#filledBytes));
    if (this.#buffer !== undefined) this.#parts.memory.give(this.#buffer, true);
    this.#buffer = buffer;
    if (this.#isClosed) this.close();
  }
}
