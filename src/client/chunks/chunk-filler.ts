/**
 * Gathers the content of one upload into chunks, in the memory that all uploads share (upload-memory.ts).
 *
 * A chunk usually gets its whole buffer at once. If it fills slowly while memory is short, it moves to a spill, which in a
 * gateway is a temporary file. It then needs a buffer only while it is sent, so slow senders do not keep the others waiting. If
 * the spill has no room, the chunk waits for a buffer like any other.
 */
import type { Cancel, Spill, Timers } from "../../core/ports.ts";
import type { ContentReader } from "./content-reader.ts";
import type { UploadMemory } from "./upload-memory.ts";

/** An upload is slow if, at its recent speed, the rest of its chunk would take longer than this. */
const SLOW_FILL_MS = 1_500;
const CHECK_MS = 250;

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
  /** The bytes of the chunk are in one of these two. */
  #buffer: Uint8Array | undefined;
  #spill: Spill | undefined;
  #filledBytes = 0;
  #passedBytes = 0;
  /** The previous chunk took longer than SLOW_FILL_MS. */
  #isSlow = false;
  /** How often the speed was checked during this chunk. */
  #checks = 0;
  /** The step that is using the buffer or the spill. Only one runs at a time. */
  #step: Promise<void> | undefined;
  #cancel: Cancel | undefined;
  #isClosed = false;

  constructor(parts: ChunkFillerParts) {
    this.#parts = parts;
  }

  /**
   * The next chunk; undefined at the end. It is returned as soon as it has `bytesMax` bytes.
   * @throws what the content throws; the upload's failure, even if the content stalls
   */
  async next(bytesMax = this.#parts.chunkSizeBytes): Promise<FilledChunk | undefined> {
    await Promise.race([this.#fill(bytesMax), this.#parts.failed]);
    const [buffer, sizeBytes] = [this.#buffer, this.#filledBytes];
    this.#buffer = undefined;
    this.#filledBytes = 0;
    this.#passedBytes += sizeBytes;
    this.#isSlow = this.#checks * CHECK_MS >= SLOW_FILL_MS;
    this.#checks = 0;
    return buffer && { buffer, bytes: buffer.subarray(0, sizeBytes) };
  }

  /** Releases a partly filled chunk. */
  close(): void {
    this.#isClosed = true;
    this.#cancel?.();
    if (this.#step !== undefined) return; // it calls this method again
    if (this.#buffer !== undefined) this.#parts.memory.give(this.#buffer, true);
    this.#spill?.close();
    this.#buffer = undefined;
    this.#spill = undefined;
  }

  async #fill(bytesMax: number): Promise<void> {
    const { reader } = this.#parts;
    while (this.#filledBytes < bytesMax) {
      const piece = await reader.next(bytesMax - this.#filledBytes);
      while (this.#step !== undefined) await this.#step;
      if (this.#isClosed) return;
      if (piece === undefined) break;
      if (this.#filledBytes + piece.length <= (this.#buffer?.length ?? 0)) this.#buffer?.set(piece, this.#filledBytes);
      else await this.#run(this.#store(piece));
      if (this.#isClosed) return;
      this.#filledBytes += piece.length;
      if (this.#cancel === undefined) this.#checkLater();
    }
    this.#cancel?.();
    this.#cancel = undefined;
    if (this.#spill !== undefined) await this.#run(this.#moveToBuffer(this.#filledBytes));
  }

  #run(step: Promise<void>): Promise<void> {
    this.#step = step.finally(() => {
      this.#step = undefined;
      if (this.#isClosed) this.close();
    });
    return this.#step;
  }

  /** Stores a piece for which there is no room in a buffer. */
  async #store(piece: Uint8Array): Promise<void> {
    const { memory, failed } = this.#parts;
    const sizeBytes = this.#wholeBytes(this.#filledBytes + piece.length);
    if (this.#filledBytes === 0) {
      if (!this.#isSlow || !memory.isShort(sizeBytes))
        this.#buffer = memory.take(sizeBytes) ?? (await memory.waitBriefly(sizeBytes, failed));
      if (this.#buffer === undefined) this.#spill = await memory.openSpill();
    }
    if (this.#spill !== undefined && (await this.#spill.append(piece))) return;
    if (this.#buffer?.length !== sizeBytes) await this.#moveToBuffer(sizeBytes);
    this.#buffer?.set(piece, this.#filledBytes);
  }

  /** Checks the speed regularly, and spills a slow chunk if its buffer is needed. */
  #checkLater(): void {
    const { memory, timers } = this.#parts;
    const beforeBytes = this.#filledBytes;
    this.#cancel = timers.after(CHECK_MS, () => {
      this.#checks += 1;
      this.#checkLater();
      const buffer = this.#buffer;
      if (buffer === undefined || this.#step !== undefined || !memory.isShort(buffer.length)) return;
      const expectedBytes = ((this.#filledBytes - beforeBytes) * SLOW_FILL_MS) / CHECK_MS;
      if (this.#filledBytes + expectedBytes <= buffer.length) void this.#run(this.#moveToSpill(buffer));
    });
  }

  /** If the spill has no room, the chunk stays in its buffer. */
  async #moveToSpill(buffer: Uint8Array): Promise<void> {
    const { memory } = this.#parts;
    memory.noteSlow(buffer.length);
    const spill = await memory.openSpill();
    if (!(await spill.append(buffer.subarray(0, this.#filledBytes)))) return spill.close();
    this.#spill = spill;
    this.#buffer = undefined;
    memory.giveSpilled(buffer);
  }

  /** Moves the chunk out of its spill, or out of a buffer that is too small because the size hint was wrong. */
  async #moveToBuffer(sizeBytes: number): Promise<void> {
    const { memory, failed } = this.#parts;
    const small = this.#buffer;
    this.#buffer = undefined;
    if (small !== undefined) memory.give(small, false); // before the wait, or uploads could deadlock
    this.#buffer = await memory.wait(sizeBytes, failed);
    if (small !== undefined) this.#buffer.set(small.subarray(0, this.#filledBytes));
    await this.#spill?.readInto(this.#buffer);
    this.#spill?.close();
    this.#spill = undefined;
  }

  /** The size that this chunk will probably have. */
  #wholeBytes(neededBytes: number): number {
    const { chunkSizeBytes, sizeHintBytes } = this.#parts;
    const restBytes = sizeHintBytes - this.#passedBytes;
    return restBytes >= neededBytes ? Math.min(restBytes, chunkSizeBytes) : chunkSizeBytes;
  }
}
