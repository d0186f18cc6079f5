import { freeBytes } from "./free-bytes.ts";

/** Returns memory of this size. It may hold old bytes. */
export type AllocateBytes = (sizeBytes: number) => Uint8Array;

export const newBytes: AllocateBytes = (sizeBytes) => new Uint8Array(sizeBytes);

/** Copies bytes into memory from `allocate`. */
export function copyOf(bytes: Uint8Array, allocate = newBytes): Uint8Array {
  const copy = allocate(bytes.length);
  copy.set(bytes);
  return copy;
}

/** Provides a pool with special memory, such as memory that other processes can read. */
export interface BufferSource {
  /** Undefined if the buffer has to come from the heap. */
  allocate(capacityBytes: number): ArrayBuffer | undefined;
  /** False if somebody else may still read the buffer, so that its bytes must not change. */
  isReusable(buffer: ArrayBuffer): boolean;
  /**
   * Must be called when a buffer leaves its pool for good. It keeps its bytes unless it `isUnused`. Buffers of the heap are
   * ignored.
   */
  release(buffer: ArrayBufferLike, isUnused: boolean): void;
}

/** The maximum number of pooled buffers. It is small because `take` searches them linearly. */
const BUFFERS_MAX = 256;
/** A larger buffer is freed as soon as it leaves the pool, because a few of them would exceed the memory budget. */
const GARBAGE_BYTES_MAX = 2 ** 24;

/**
 * Reuses memory for chunks. Fresh memory for each chunk would cost more than moving the bytes, because the
 * system clears every page of it.
 */
export class BufferPool {
  /** Where new buffers come from, instead of the heap. Each buffer must then be returned with `give` or `abandon`. */
  source: BufferSource | undefined;
  readonly #keptBytesMax: number;
  /** The free buffers, most recently used last. */
  readonly #free: ArrayBuffer[] = [];
  #keptBytes = 0;

  /** `keptBytesMax` limits the total size of idle buffers. A single buffer is kept even if it is larger. */
  constructor(keptBytesMax: number) {
    this.#keptBytesMax = keptBytesMax;
  }

  /** Returns a buffer of this size. It is not cleared, so it may hold old bytes. */
  take(sizeBytes: number): Uint8Array<ArrayBuffer> {
    const capacityBytes = capacityFor(sizeBytes);
    const at = this.#free.findLastIndex(({ byteLength }) => byteLength === capacityBytes);
    const [kept] = at === -1 ? [] : this.#free.splice(at, 1);
    this.#keptBytes -= kept?.byteLength ?? 0;
    return new Uint8Array(kept ?? this.source?.allocate(capacityBytes) ?? new ArrayBuffer(capacityBytes), 0, sizeBytes);
  }

  /** Takes a buffer back. The caller must not read or write it any more. */
  give({ buffer }: Uint8Array): void {
    if (!(buffer instanceof ArrayBuffer) || buffer.byteLength !== capacityFor(buffer.byteLength)) return;
    if (this.source?.isReusable(buffer) === false) {
      this.source.release(buffer, false);
      return;
    }
    this.#free.push(buffer);
    this.#keptBytes += buffer.byteLength;
    while (this.#free.length > BUFFERS_MAX || (this.#keptBytes > this.#keptBytesMax && this.#free.length > 1)) {
      const oldest = new Uint8Array(this.#free.shift() ?? new ArrayBuffer(0));
      this.#keptBytes -= oldest.length;
      this.source?.release(oldest.buffer, true);
      // The garbage collector does not see the memory of a source in time.
      if (this.source !== undefined || oldest.length > GARBAGE_BYTES_MAX) freeBytes(oldest);
    }
  }

  /** Leaves a buffer to the garbage collector, because it may still be read. */
  abandon({ buffer }: Uint8Array): void {
    this.source?.release(buffer, false);
  }

  /** Frees the oldest idle buffers at once, without waiting for a garbage collection, until at most this much is left. */
  shrinkTo(keptBytes: number): void {
    while (this.#keptBytes > keptBytes) {
      const buffer = this.#free.shift();
      if (buffer === undefined) return;
      this.#keptBytes -= buffer.byteLength;
      this.source?.release(buffer, true);
      freeBytes(new Uint8Array(buffer));
    }
  }

  clear(): void {
    this.shrinkTo(0);
  }
}

/** Rounds up by less than a quarter, so that similar sizes share their buffers. */
function capacityFor(sizeBytes: number): number {
  const stepBytes = 2 ** Math.max(0, 29 - Math.clz32(sizeBytes));
  return Math.ceil(sizeBytes / stepBytes) * stepBytes;
}
