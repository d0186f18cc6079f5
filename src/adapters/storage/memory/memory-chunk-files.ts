/** Chunk files in memory, for tests and the simulator. */

import { checksumOf } from "../../../core/base/checksum.ts";
import { QdfsError } from "../../../core/base/errors.ts";
import type { ChunkId } from "../../../core/base/ids.ts";
import type { Inodes } from "../../../core/base/inodes.ts";
import { type AllocateBytes, copyOf } from "../../../core/base/memory/buffer-pool.ts";
import type { ChunkFiles } from "../../../core/datanode-ports.ts";
import { checkChunkId } from "../datanode/chunk-files.ts";

export class MemoryChunkFiles implements ChunkFiles {
  readonly #chunks = new Map<ChunkId, Uint8Array<ArrayBuffer>>();
  readonly #quarantined = new Map<ChunkId, Uint8Array>();
  /** Capacity. Beyond it, writes fail with STORAGE_FULL. */
  bytesMax: number;
  filesMax = Number.POSITIVE_INFINITY;
  readonly #delay: () => Promise<void>;

  /** `delay` simulates how long it takes until a chunk is durable. */
  constructor(bytesMax = Number.MAX_SAFE_INTEGER, delay: () => Promise<void> = async () => {}) {
    this.bytesMax = bytesMax;
    this.#delay = delay;
  }

  async write(
    chunk: ChunkId,
    body: AsyncIterable<Uint8Array>,
    checksum: string,
    sizeBytesMax: number,
    _indexed: boolean,
  ): Promise<number> {
    checkChunkId(chunk);
    const pieces: Uint8Array[] = [];
    let sizeBytes = 0;
    for await (const piece of body) {
      sizeBytes += piece.length;
      if (sizeBytes > sizeBytesMax) throw new QdfsError("BAD_REQUEST", `a chunk has at most ${sizeBytesMax} bytes`);
      if (sizeBytes > this.freeBytes()) throw new QdfsError("STORAGE_FULL", "the memory store is full");
      pieces.push(new Uint8Array(piece));
    }
    const whole = new Uint8Array(Buffer.concat(pieces));
    const found = checksumOf(whole);
    if (found !== checksum)
      throw new QdfsError("CORRUPT", `the chunk was damaged in transit: its checksum is ${found}, not ${checksum}`, {
        found,
        checksum,
      });
    await this.#delay();
    this.#chunks.set(chunk, whole);
    return sizeBytes;
  }

  async read(chunk: ChunkId, allocate?: AllocateBytes): Promise<Uint8Array | undefined> {
    const held = this.#chunks.get(checkChunkId(chunk));
    return held && allocate ? copyOf(held, allocate) : held;
  }

  async readRange(chunk: ChunkId, start: number, target: Uint8Array): Promise<void> {
    const held = this.#chunks.get(checkChunkId(chunk));
    if (held === undefined) throw new QdfsError("NOT_FOUND", `chunk ${chunk} has no file`);
    if (start + target.length > held.length) throw new QdfsError("CORRUPT", `the file of chunk ${chunk} is too short`);
    target.set(held.subarray(start, start + target.length));
  }

  blob(chunk: ChunkId): Blob | undefined {
    const held = this.#chunks.get(checkChunkId(chunk));
    return held && new Blob([held]);
  }

  async quarantine(chunk: ChunkId): Promise<void> {
    const held = this.#chunks.get(checkChunkId(chunk));
    if (held !== undefined || !this.#quarantined.has(chunk)) this.#quarantined.set(chunk, held ?? new Uint8Array(0));
    this.#chunks.delete(chunk);
  }

  async reinstate(chunk: ChunkId, checksum: string): Promise<boolean> {
    const held = this.#quarantined.get(chunk);
    if (held === undefined || checksumOf(held) !== checksum) return false;
    this.#chunks.set(chunk, new Uint8Array(held));
    return this.#quarantined.delete(chunk);
  }

  quarantined(): readonly ChunkId[] {
    return [...this.#quarantined.keys()];
  }

  async remove(chunk: ChunkId): Promise<void> {
    this.#chunks.delete(checkChunkId(chunk));
  }

  async *list(): AsyncGenerator<readonly ChunkId[], undefined> {
    yield this.names();
  }

  freeBytes(): number {
    let used = 0;
    for (const held of this.#chunks.values()) used += held.length;
    return this.bytesMax - used;
  }

  inodes(): Inodes {
    return { total: this.filesMax, free: this.filesMax - this.#chunks.size };
  }

  /** Copies all chunks of the other store. */
  copyFrom(other: MemoryChunkFiles): void {
    for (const [chunk, bytes] of other.#chunks) this.#chunks.set(chunk, bytes.slice());
    for (const [chunk, bytes] of other.#quarantined) this.#quarantined.set(chunk, bytes);
  }

  /** The stored bytes of a chunk, for observers. */
  peek(chunk: ChunkId): Uint8Array | undefined {
    return this.#chunks.get(chunk);
  }

  /** The stored chunks, in the order of arrival. */
  names(): readonly ChunkId[] {
    return [...this.#chunks.keys()];
  }

  /** Damages a copy in place, like a bad disk. */
  flipBit(chunk: ChunkId, index: number): void {
    const held = this.#chunks.get(chunk);
    if (held?.[index] !== undefined) held[index] ^= 1;
  }
}
