/**
 * Compresses and decompresses chunks. A compressed chunk is one zstd frame for each FRAME_BYTES of its content, so that a range
 * needs only its own frames. A table follows them, with the end of each frame in 32 bits, big endian. Only the head says whether
 * a chunk is compressed: stored bytes are never sniffed.
 */

import { constants, zstdCompressSync, zstdDecompressSync } from "node:zlib";
import { checksumOf } from "../../core/base/checksum.ts";
import type { Semaphore } from "../../core/base/concurrency/semaphore.ts";
import { inSlices } from "../../core/base/concurrency/slices.ts";
import { messageOf, QdfsError } from "../../core/base/errors.ts";
import type { ChunkId } from "../../core/base/ids.ts";
import { freeBytes } from "../../core/base/memory/free-bytes.ts";
import { diskBytesOfChunk } from "../../core/cluster/capacity/storage.ts";
import { KIB } from "../../core/limits.ts";
import type { Timers } from "../../core/ports.ts";
import type { NamedChunk } from "../../core/wire/extents.ts";
import type { ClusterMap } from "../../core/wire/generated/messages.ts";

/** A part of the stored format. */
export const FRAME_BYTES: number = 64 * KIB;
/** No frame is longer, even if its content does not shrink. */
const OUTPUT_BYTES = FRAME_BYTES + KIB;
const ENTRY_BYTES = 4;
/** A chunk stays plain unless at most this share of it is left, both in bytes and on the disks. */
const SHARE_MAX = 7 / 8;
const SAMPLE_BYTES = KIB;
const SAMPLES_MAX = 8;
/** Other requests get a turn after this many frames. */
const SLICE_FRAMES = 16;

const COMPRESSING = {
  [constants.ZSTD_c_compressionLevel]: 1,
  [constants.ZSTD_c_checksumFlag]: 1,
  [constants.ZSTD_c_windowLog]: Math.log2(FRAME_BYTES),
};
const DECOMPRESSING = { [constants.ZSTD_d_windowLogMax]: Math.log2(FRAME_BYTES) };

/** Whether the cluster compresses, and a few samples of these bytes shrink. That takes about as long as hashing them. */
export function isWorthCompressing({ policy }: ClusterMap, content: Uint8Array): boolean {
  if (!policy.compress) return false;
  const count = Math.min(SAMPLES_MAX, frameCountOf(content.length));
  const starts = Array.from({ length: count }, (_, at) => Math.max(0, ((at + 0.5) * content.length) / count - SAMPLE_BYTES / 2));
  const samples = Buffer.concat(starts.map((start) => content.subarray(start, start + SAMPLE_BYTES)));
  return zstdCompressSync(samples, { params: COMPRESSING }).length <= SHARE_MAX * samples.length;
}

interface CompressingPorts {
  readonly holder: { readonly map: ClusterMap };
  readonly limits: { readonly compressing: Semaphore };
  readonly runtime: { readonly timers: Timers };
}

/**
 * Overwrites the beginning of `content` with its compressed form, and returns that part. If too little would be saved, it returns
 * `content` unchanged. `beforeOverwrite` is the last chance to read the content.
 */
export async function compressInPlace(
  { holder: { map }, limits, runtime }: CompressingPorts,
  content: Uint8Array,
  beforeOverwrite: (compressed: Uint8Array) => void,
): Promise<Uint8Array> {
  await limits.compressing.wait();
  const scratch = new Uint8Array(Math.floor(SHARE_MAX * content.length));
  try {
    const compressed = await compressInto(runtime.timers, content, scratch);
    if (compressed === undefined) return content;
    // A chunk that shrinks below the minimum of the erasure code is stored as whole copies, which can take more space.
    if (diskBytesOfChunk(map, compressed.length) > SHARE_MAX * diskBytesOfChunk(map, content.length)) return content;
    beforeOverwrite(compressed);
    content.set(compressed);
    return content.subarray(0, compressed.length);
  } finally {
    freeBytes(scratch);
    limits.compressing.give();
  }
}

/** The part of `target` that holds the compressed form. Undefined if that does not fit. */
async function compressInto(timers: Timers, content: Uint8Array, target: Uint8Array): Promise<Uint8Array | undefined> {
  const table = Buffer.alloc(tableBytesOf(content.length));
  let end = 0;
  for await (const frames of inSlices(timers, framesOf(0, content.length), SLICE_FRAMES)) {
    for (const frame of frames) {
      const plain = content.subarray(frame * FRAME_BYTES, (frame + 1) * FRAME_BYTES);
      const bytes = zstdCompressSync(plain, { chunkSize: OUTPUT_BYTES, params: COMPRESSING });
      if (end + bytes.length + table.length > target.length) return undefined;
      target.set(bytes, end);
      end += bytes.length;
      table.writeUInt32BE(end, frame * ENTRY_BYTES);
      freeOutput(bytes);
    }
  }
  target.set(table, end);
  return target.subarray(0, end + table.length);
}

/** The chunk with `sizeBytes` of content that is stored as these bytes. They are shorter exactly if they are compressed. */
export function chunkStoredAs(chunk: ChunkId, sizeBytes: number, stored: Uint8Array): NamedChunk {
  const named = { chunk, sizeBytes, checksum: checksumOf(stored) };
  return stored.length < sizeBytes ? { ...named, compressedBytes: stored.length } : named;
}

/** The size of the table of a chunk with so much content. */
export function tableBytesOf(sizeBytes: number): number {
  return ENTRY_BYTES * frameCountOf(sizeBytes);
}

/** The places of the frames in one compressed chunk. */
export class FrameTable {
  readonly #what: string;
  readonly #sizeBytes: number;
  /** Where each frame begins, and where the last one ends. */
  readonly #bounds = [0];

  /**
   * `tail` is the end of the stored bytes. It has the table, unless the chunk is too short for one.
   * @throws QdfsError CORRUPT
   */
  constructor(what: string, sizeBytes: number, compressedBytes: number, tail: Uint8Array) {
    this.#what = what;
    this.#sizeBytes = sizeBytes;
    const tableBytes = tableBytesOf(sizeBytes);
    if (tail.length < tableBytes) throw this.#malformed("it is too short for its table");
    const table = new DataView(tail.buffer, tail.byteOffset + tail.length - tableBytes, tableBytes);
    for (let at = 0, start = 0; at < tableBytes; at += ENTRY_BYTES) {
      const end = table.getUint32(at);
      if (end <= start || end - start > OUTPUT_BYTES) throw this.#malformed("its table has a frame of an impossible size");
      this.#bounds.push(end);
      start = end;
    }
    if (this.#bounds.at(-1) !== compressedBytes - tableBytes) throw this.#malformed("its frames do not end at its table");
  }

  /** The stored bytes that hold the content from `start` to `end`. Both ranges include their ends. */
  storedRangeOf(start: number, end: number): { readonly start: number; readonly end: number } {
    return { start: this.#startOf(Math.floor(start / FRAME_BYTES)), end: this.#startOf(frameCountOf(end + 1)) - 1 };
  }

  /**
   * Fills `target` with the content from `start` on. `stored` begins at the `storedRangeOf` that content.
   * @throws QdfsError CORRUPT
   */
  async decompress(timers: Timers, stored: Uint8Array, start: number, target: Uint8Array): Promise<void> {
    const base = this.#startOf(Math.floor(start / FRAME_BYTES));
    for await (const frames of inSlices(timers, framesOf(start, start + target.length), SLICE_FRAMES)) {
      for (const frame of frames) {
        const at = frame * FRAME_BYTES;
        const bytes = stored.subarray(this.#startOf(frame) - base, this.#startOf(frame + 1) - base);
        const plain = this.#decompressFrame(bytes, Math.min(FRAME_BYTES, this.#sizeBytes - at));
        target.set(plain.subarray(Math.max(0, start - at), start + target.length - at), Math.max(0, at - start));
        freeOutput(plain);
      }
    }
  }

  /** Bun.zstdDecompressSync cannot limit its output, so it must not be used here. */
  #decompressFrame(bytes: Uint8Array, sizeBytes: number): Uint8Array {
    let plain: Uint8Array;
    try {
      plain = zstdDecompressSync(bytes, { maxOutputLength: sizeBytes, chunkSize: OUTPUT_BYTES, params: DECOMPRESSING });
    } catch (error) {
      throw this.#malformed(messageOf(error));
    }
    if (plain.length !== sizeBytes) throw this.#malformed(`a frame has ${plain.length} bytes instead of ${sizeBytes}`);
    return plain;
  }

  #startOf(frame: number): number {
    return this.#bounds[frame] ?? 0;
  }

  #malformed(why: string): QdfsError {
    return new QdfsError("CORRUPT", `${this.#what} is stored as it was written, but cannot be decompressed: ${why}`);
  }
}

function frameCountOf(sizeBytes: number): number {
  return Math.ceil(sizeBytes / FRAME_BYTES);
}

/** The numbers of the frames that hold the content from `start` up to `after`. */
function framesOf(start: number, after: number): readonly number[] {
  const first = Math.floor(start / FRAME_BYTES);
  return Array.from({ length: frameCountOf(after) - first }, (_, at) => first + at);
}

/** Frees the buffer that zlib has allocated for one call. Any other memory may belong to a pool of the runtime. */
function freeOutput({ buffer }: Uint8Array): void {
  if (buffer.byteLength === OUTPUT_BYTES) freeBytes(new Uint8Array(buffer));
}
