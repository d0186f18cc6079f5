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

/** The maximum number of pooled buffers. It is small because `take` searches them linearly. */
const BUFFERS_MAX = 256;
/** A larger buffer is freed as soon as it leaves the pool, because a few of them would exceed the memory budget. */
const GARBAGE_BYTES_MAX = 2 ** 24;

/**
 * Reuses memory for chunks. Fresh memory for each chunk would cost more than moving the bytes, because the
 * system clears every page of it.
 */
export class BufferPool {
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
    return new Uint8Array(kept ?? new ArrayBuffer(capacityBytes), 0, sizeBytes);
  }

  /** Takes a buffer back. The caller must not read or write it any more. */
  give({ buffer }: Uint8Array): void {
    if (!(buffer instanceof ArrayBuffer) || buffer.byteLength !== capacityFor(buffer.byteLength)) return;
    this.#free.push(buffer);
    this.#keptBytes += buffer.byteLength;
    while (this.#free.length > BUFFERS_MAX || (this.#keptBytes > this.#keptBytesMax && this.#free.length > 1)) {
      const oldest = new Uint8Array(this.#free.shift() ?? new ArrayBuffer(0));
      this.#keptBytes -= oldest.length;
      if (oldest.length > GARBAGE_BYTES_MAX) freeBytes(oldest);
    }
  }

  /** Frees the oldest idle buffers at once, without waiting for a garbage collection, until at most this much is left. */
  shrinkTo(keptBytes: number): void {
    while (this.#keptBytes > keptBytes) {
      const buffer = this.#free.shift();
      if (buffer === undefined) return;
      this.#keptBytes -= buffer.byteLength;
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
