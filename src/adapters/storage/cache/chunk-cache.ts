/**
 * A bounded cache of chunks, in memory and optionally on disk. Readers get copies of the bytes that they ask for, or borrow a
 * view and give it back. So the buffer of a chunk that is dropped takes the next chunk, without waiting for the garbage
 * collector.
 *
 * Most large files are read only once. So on its first pass, a streamed chunk is not written to the disk, and leaves the memory
 * as soon as it has been read. A few buffers then go round, and the other chunks stay in the cache.
 *
 * A small range of a chunk that is not cached is fetched alone, and is kept only in memory. Once such ranges have moved as many
 * bytes as the chunk has, the whole chunk is fetched and cached.
 *
 * Chunks are written to the disk from memory, one at a time, and no reader waits for that. One that is dropped from memory before
 * its turn is not written.
 */

import { assert } from "../../../core/base/errors.ts";
import { BoundedCache } from "../../../core/base/memory/bounded-cache.ts";
import { BufferPool } from "../../../core/base/memory/buffer-pool.ts";
import { lendBytes } from "../../../core/base/memory/free-bytes.ts";
import { HeapCollector } from "../../../core/base/memory/heap-collector.ts";
import { limitToBudget, setAsideMemory } from "../../../core/base/memory/memory-budget.ts";
import { KIB, MIB } from "../../../core/limits.ts";
import type { CacheCounts, CacheRead, Log, OpenChunkCache } from "../../../core/ports.ts";
import { blockBytesOf } from "../../../core/wire/blocks.ts";
import { DiskCache } from "./disk-cache.ts";

const MEMORY_BYTES = 128 * MIB;
/** The total size of the free buffers that are kept for reuse. */
const SPARE_BYTES = 32 * MIB;
/** A smaller chunk is accounted as this size, which bounds the number of cached chunks. */
const ENTRY_BYTES_MIN = 16 * KIB;
/**
 * The rate limit for writing chunks to the disk cache during heavy reading. A write takes as much CPU time as a fetch, so writing
 * everything would slow a download from a nearby cluster. The limit still lets through everything that arrives over a gigabit
 * link, or that small reads fetch.
 */
const STREAMING_BYTES_PER_MS = (128 * MIB) / 1_000;
/** How many streamed chunks are remembered, so that a second pass over them is recognised. */
const STREAMED_KEYS_MAX = 16_384;
/** For how many chunks the bytes of ranged reads are counted. */
const RANGED_KEYS_MAX = 16_384;
/** How long `close` keeps writing pending chunks to disk. */
const CLOSE_MS = 2_000;

export interface CacheSizes {
  /** Default: 128 MiB, or less with a small memory budget. */
  readonly memoryBytes?: number | undefined;
  readonly diskBytes: number;
}

/**
 * Opens the chunk cache. Without a directory, the cache is in memory only.
 * @throws QdfsError LOCAL_FILE: the directory cannot be used
 */
export function openChunkCache(directory: string | undefined, sizes: CacheSizes, log: Log): OpenChunkCache {
  const disk = directory === undefined ? undefined : new DiskCache(directory, sizes.diskBytes, log);
  return new TieredCache(sizes.memoryBytes ?? setAsideMemory(MEMORY_BYTES), disk);
}

/** A chunk in memory. */
interface Held {
  readonly bytes: Uint8Array;
  /** Reference count: the cache itself, a write to disk, and waiting or borrowing readers. At 0, the buffer is freed. */
  users: number;
  /** Set for a chunk that is kept only until it has been read: the number of its bytes that have not been read yet. */
  unreadBytes?: number | undefined;
}

interface Fetch {
  readonly held: Promise<Held>;
  readonly signal: AbortSignal;
  readonly waiting: { readers: number };
}

class TieredCache implements OpenChunkCache {
  readonly #bytesMax: number;
  readonly #buffers = new BufferPool(limitToBudget("spareBuffers", SPARE_BYTES));
  readonly #collector = new HeapCollector({ monotonicMs: () => performance.now() }, () => Bun.gc(true));
  /** The chunks in memory, least recently used first. */
  readonly #held = new Map<string, Held>();
  readonly #fetches = new Map<string, Fetch>();
  /** The chunks in #held that are still to be written to disk. */
  readonly #unwritten = new Map<string, Held>();
  readonly #streamed = new BoundedCache<string, null>(STREAMED_KEYS_MAX);
  /** For chunks that are not cached, how many bytes their ranges have moved. */
  readonly #rangedBytes = new BoundedCache<string, number>(RANGED_KEYS_MAX);
  readonly #reads = { memory: { count: 0, bytes: 0 }, disk: { count: 0, bytes: 0 }, miss: { count: 0, bytes: 0 } };
  #disk: DiskCache | undefined;
  #bytes = 0;
  /** The bytes served to readers since the last write to disk. */
  #servedBytes = 0;
  #writing: Promise<void> | undefined;

  constructor(bytesMax: number, disk: DiskCache | undefined) {
    this.#bytesMax = bytesMax;
    this.#disk = disk;
  }

  async read(read: CacheRead): Promise<Uint8Array> {
    const { key, sizeBytes, start, end, signal } = read;
    assert(start >= 0 && start <= end && end < sizeBytes, "a range is within its chunk");
    if (!this.#held.has(key) && this.#disk?.use(key)) {
      const target = this.#allocate(read);
      if (await this.#disk.read(key, sizeBytes, start, target)) return this.#counted("disk", target);
    }
    if (read.fetchRange !== undefined && !this.#held.has(key) && !this.#fetches.has(key)) {
      const bytes = await this.#readRange(read);
      if (bytes !== undefined) return bytes;
    }
    for (;;) {
      const held = this.#held.get(key);
      if (held !== undefined) {
        this.#held.delete(key);
        this.#held.set(key, held);
        this.#writeLater(key, held);
        return this.#counted("memory", this.#serve(held, read));
      }
      const joined = this.#fetches.get(key);
      const fetch = joined ?? this.#fetch(read);
      fetch.waiting.readers += 1;
      try {
        const fetched = await fetch.held;
        const bytes = this.#serve(fetched, read);
        this.#release(fetched);
        return this.#counted(joined === undefined ? "miss" : "memory", bytes);
      } catch (error) {
        // If the reader that began the fetch has aborted it but this reader still wants the chunk, try again.
        if (signal.aborted || !fetch.signal.aborted) throw error;
      }
    }
  }

  put(key: string, chunk: Uint8Array): void {
    if (this.#held.has(key) || chunk.length > this.#bytesMax) return;
    const bytes = this.#buffers.take(chunk.length);
    bytes.set(chunk);
    this.#hold(key, { bytes, users: 1 });
  }

  counts(): CacheCounts {
    return { reads: structuredClone(this.#reads), memoryBytes: this.#bytes, diskBytes: this.#disk?.sizeBytes ?? 0 };
  }

  encrypt(): void {
    this.#disk?.encrypt();
  }

  async written(): Promise<void> {
    await this.#writing;
  }

  async close(): Promise<void> {
    const disk = this.#disk;
    this.#disk = undefined;
    const late = setTimeout(() => this.#unwritten.clear(), CLOSE_MS);
    await this.#writing;
    clearTimeout(late);
    disk?.close();
  }

  /** Reads a range without its chunk. Returns undefined if the whole chunk should be fetched instead. */
  async #readRange(read: CacheRead): Promise<Uint8Array | undefined> {
    const { key, sizeBytes, start, end } = read;
    const range = { ...read, key: `${key} ${start}-${end}`, start: 0, end: end - start };
    const cached = this.#held.get(range.key);
    if (cached !== undefined) {
      this.#held.delete(range.key);
      this.#held.set(range.key, cached);
      return this.#counted("memory", this.#serve(cached, range));
    }
    const movedBytes = (this.#rangedBytes.get(key) ?? 0) + Math.max(blockBytesOf(sizeBytes), end + 1 - start);
    const isDue = movedBytes > sizeBytes;
    this.#rangedBytes.set(key, isDue ? 0 : movedBytes);
    const fetched = isDue ? undefined : await read.fetchRange?.(this.#buffers);
    if (fetched === undefined) return undefined;
    const held = { bytes: fetched, users: 1 };
    const bytes = this.#serve(held, range);
    this.#drop(range.key); // another reader may have been faster
    this.#hold(range.key, held);
    return this.#counted("miss", bytes);
  }

  #fetch({ key, signal, fetch, isStreamed = false, isLastUse }: CacheRead): Fetch {
    const waiting = { readers: 0 };
    const arrived = (bytes: Uint8Array): Held => {
      this.#fetches.delete(key);
      const isFirstPass = isStreamed && this.#streamed.get(key) === undefined;
      if (isFirstPass) this.#streamed.set(key, null);
      const held = { bytes, users: 1 + waiting.readers, unreadBytes: isFirstPass || isLastUse ? bytes.length : undefined };
      this.#drop(key); // `put` may have been faster
      this.#writeLater(key, held);
      this.#hold(key, held);
      return held;
    };
    const failed = (error: unknown): never => {
      this.#fetches.delete(key);
      throw error;
    };
    const begun = { held: fetch(this.#buffers).then(arrived, failed), signal, waiting };
    this.#fetches.set(key, begun);
    return begun;
  }

  #hold(key: string, held: Held): void {
    assert(!this.#held.has(key), "a cached chunk is dropped before it is replaced");
    this.#held.set(key, held);
    this.#bytes += roomFor(held);
    if (roomFor(held) > this.#bytesMax) this.#drop(key);
    for (const oldest of this.#held.keys()) {
      if (this.#bytes <= this.#bytesMax) break;
      this.#drop(oldest);
    }
  }

  #drop(key: string): void {
    const held = this.#held.get(key);
    if (held === undefined) return;
    this.#held.delete(key);
    this.#unwritten.delete(key);
    this.#bytes -= roomFor(held);
    this.#release(held);
  }

  #release(held: Held): void {
    assert(held.users > 0, "each user releases a cached buffer only once");
    held.users -= 1;
    if (held.users === 0) this.#buffers.give(held.bytes);
  }

  #writeLater(key: string, held: Held): void {
    if (this.#disk === undefined || held.unreadBytes !== undefined || this.#disk.use(key)) return;
    this.#unwritten.set(key, held);
    this.#writing ??= this.#writeAll(this.#disk);
  }

  async #writeAll(disk: DiskCache): Promise<void> {
    for (const [key, held] of this.#unwritten) {
      held.users += 1;
      const startedMs = performance.now();
      await disk.write(key, held.bytes);
      this.#unwritten.delete(key);
      this.#release(held);
      const isStreaming = this.#servedBytes >= held.bytes.length / 8;
      this.#servedBytes = 0;
      const pauseMs = startedMs + held.bytes.length / STREAMING_BYTES_PER_MS - performance.now();
      if (isStreaming && pauseMs >= 1) await Bun.sleep(pauseMs);
    }
    this.#writing = undefined;
  }

  #serve(held: Held, read: CacheRead): Uint8Array {
    const view = held.bytes.subarray(read.start, read.end + 1);
    const bytes = read.mayBorrow ? this.#lend(held, view) : this.#copy(view, read);
    // A read-ahead only prefetches the chunk. Only the reads that follow it count as consuming its bytes.
    if (held.unreadBytes !== undefined && !read.isStreamed) {
      held.unreadBytes -= view.length;
      if (held.unreadBytes <= 0 && this.#held.get(read.key) === held) this.#drop(read.key);
    }
    return bytes;
  }

  #lend(held: Held, view: Uint8Array): Uint8Array {
    held.users += 1;
    return lendBytes(view, () => this.#release(held));
  }

  #copy(view: Uint8Array, read: CacheRead): Uint8Array {
    const target = this.#allocate(read);
    target.set(view);
    return target;
  }

  #allocate({ start, end, buffers }: CacheRead): Uint8Array {
    const sizeBytes = end + 1 - start;
    if (buffers !== undefined) return buffers.take(sizeBytes);
    this.#collector.moved(sizeBytes);
    return new Uint8Array(sizeBytes);
  }

  #counted(source: keyof CacheCounts["reads"], bytes: Uint8Array): Uint8Array {
    this.#servedBytes += bytes.length;
    this.#reads[source].count += 1;
    this.#reads[source].bytes += bytes.length;
    return bytes;
  }
}

function roomFor({ bytes }: Held): number {
  return Math.max(ENTRY_BYTES_MIN, bytes.buffer.byteLength);
}
