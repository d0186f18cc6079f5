/**
 * Hashes bodies. MD5 and SHA-256 are slower than the rest of an upload. So large bodies are hashed in a thread of their own,
 * while the main thread receives and sends. That thread computes the MD5 of concurrent bodies together (md5/queue.ts).
 */

import { Semaphore } from "../../core/base/concurrency/semaphore.ts";
import { assert } from "../../core/base/errors.ts";
import { KIB } from "../../core/limits.ts";
import { BodyHasher } from "./body-hasher.ts";
import type { Message, Reply } from "./hash-worker.ts";
import { RESERVED_BYTES } from "./md5/lanes.ts";

/** Bodies larger than this are hashed in the worker thread. */
const INLINE_HASH_BYTES_MAX = 256 * KIB;
/** The block size of the memory shared with the worker. A block holds the largest piece that a socket delivers. */
const HASH_BLOCK_BYTES = 512 * KIB;
const HASH_BLOCKS = 16;
/** The blocks that may wait for those of other bodies: one chunk of the default size, and a little more. */
const WAITING_BLOCKS_MAX = 10;
/** The size of that memory in WebAssembly's pages of 64 KiB. */
const PAGES = Math.ceil((RESERVED_BYTES + HASH_BLOCKS * HASH_BLOCK_BYTES) / (64 * KIB));
/** A block is sent when it has this many chunks. That bounds the signatures which wait for their digests. */
const BLOCK_CHUNKS_MAX = 256;

export interface BodyHash {
  /** The piece may be overwritten as soon as this resolves. Calls must not overlap. */
  update(piece: Uint8Array): Promise<void>;
  /** The digests, in the order of the algorithms. Must be called at the end, even if the body was truncated. */
  digests(): Promise<readonly Buffer[]>;
}

export interface ChunkHash extends BodyHash {
  /** Says that the next `sizeBytes` are one chunk, which must not be empty. */
  announceChunk(sizeBytes: number): void;
  /** Removes and returns the SHA-256 in hex of the chunks that are hashed by now. After `digests`, all complete chunks are. */
  takeChunkDigests(): readonly string[];
}

/** Signed chunks have their own thread, because they would otherwise wait for the MD5 of the same bytes. */
const threads: { bodies?: HashThread; chunks?: HashThread } = {};

/** `sizeBytes`: undefined if it is not known in advance. */
export function bodyHash(algorithms: readonly string[], sizeBytes: number | undefined): BodyHash {
  return beginHash("bodies", algorithms, sizeBytes);
}

/** Hashes each chunk of a body of this size separately. */
export function chunkHash(sizeBytes: number | undefined): ChunkHash {
  return beginHash("chunks", [], sizeBytes);
}

function beginHash(thread: keyof typeof threads, algorithms: readonly string[], sizeBytes: number | undefined): ChunkHash {
  if (sizeBytes === undefined || sizeBytes > INLINE_HASH_BYTES_MAX) {
    threads[thread] ??= new HashThread();
    return threads[thread].begin(algorithms);
  }
  const hasher = new BodyHasher(algorithms);
  const chunkDigests: string[] = [];
  return {
    announceChunk: (chunkBytes) => hasher.announceChunk(chunkBytes),
    takeChunkDigests: () => chunkDigests.splice(0),
    update: async (piece) => {
      chunkDigests.push(...hasher.update(piece));
    },
    digests: async () => hasher.digests(),
  };
}

/** In the executable, only entry points keep their folders. This file is at the root there. */
const WORKER = import.meta.url.endsWith("/s3-protocol/hash-thread.ts")
  ? "./hash-worker.ts"
  : "./frontends/s3-protocol/hash-worker.ts";

class HashThread {
  readonly #worker = new Worker(new URL(WORKER, import.meta.url), { smol: true });
  /** Memory that both threads see. Bodies wait while none is free. */
  readonly #shared = new WebAssembly.Memory({ initial: PAGES, maximum: PAGES, shared: true });
  readonly #memory = new Uint8Array(this.#shared.buffer);
  /** Where the free blocks begin. */
  readonly #blocks = Array.from({ length: HASH_BLOCKS }, (_, index) => RESERVED_BYTES + index * HASH_BLOCK_BYTES);
  readonly #free = new Semaphore(HASH_BLOCKS);
  readonly #ended = new Map<number, (digests: readonly Uint8Array[]) => void>();
  readonly #chunkDigests = new Map<number, string[]>();
  /** For each partly filled block, the function that sends it to the worker. */
  readonly #unsent = new Set<() => void>();
  /** The number of blocks that the worker has not returned yet. */
  #sentBlocks = 0;
  #bodies = 0;
  #open = 0;

  constructor() {
    this.#worker.unref();
    this.#worker.postMessage({ memory: this.#shared, waitingBlocksMax: WAITING_BLOCKS_MAX } satisfies Message);
    this.#worker.onerror = ({ message }) => assert(false, `the thread that hashes does not fail: ${message}`);
    this.#worker.onmessage = ({ data: reply }: MessageEvent<Reply>) => {
      if ("start" in reply) {
        if (reply.chunkDigests !== "") this.#chunkDigests.get(reply.body)?.push(...reply.chunkDigests.split(","));
        this.#sentBlocks -= 1;
        for (const flush of this.#unsent) flush();
        this.#blocks.push(reply.start);
        this.#free.give();
      } else {
        this.#ended.get(reply.body)?.(reply.digests);
        this.#ended.delete(reply.body);
        this.#chunkDigests.delete(reply.body);
        this.#open -= 1;
        if (this.#open === 0) this.#worker.unref();
      }
    };
  }

  #waitForBlock(): Promise<unknown> {
    // With more blocks than that, the worker does not wait anyway.
    if (this.#sentBlocks <= WAITING_BLOCKS_MAX) {
      for (const flush of this.#unsent) flush();
      this.#worker.postMessage("drain" satisfies Message);
    }
    return this.#free.wait();
  }

  begin(algorithms: readonly string[]): ChunkHash {
    this.#bodies += 1;
    const body = this.#bodies;
    // The thread keeps the process alive only while it has work.
    if (this.#open === 0) this.#worker.ref();
    this.#open += 1;
    const names = algorithms.join();
    const chunkSizes: number[] = [];
    const chunkDigests: string[] = [];
    this.#chunkDigests.set(body, chunkDigests);
    const post = (start: number, sizeBytes: number) =>
      this.#worker.postMessage({
        body,
        openBodies: this.#open,
        algorithms: names,
        start,
        sizeBytes,
        chunkSizes: chunkSizes.splice(0).join(),
      } satisfies Message);
    // Each message wakes the worker, so small pieces share a block while the worker is busy. A partly filled block is sent
    // at the worker's next reply, so a stalled body does not keep it.
    let block: number | undefined;
    let filledBytes = 0;
    const flush = (): void => {
      if (block === undefined) return;
      post(block, filledBytes);
      this.#sentBlocks += 1;
      this.#unsent.delete(flush);
      block = undefined;
      filledBytes = 0;
    };
    return {
      announceChunk: (sizeBytes) => {
        if (chunkSizes.push(sizeBytes) >= BLOCK_CHUNKS_MAX) flush();
      },
      takeChunkDigests: () => chunkDigests.splice(0),
      update: async (piece) => {
        for (let at = 0; at < piece.length;) {
          if (block === undefined) {
            if (!this.#free.take()) await this.#waitForBlock();
            block = this.#blocks.pop();
            assert(block !== undefined, "each slot has a block");
            this.#unsent.add(flush);
          }
          const part = piece.subarray(at, at + HASH_BLOCK_BYTES - filledBytes);
          this.#memory.set(part, block + filledBytes);
          filledBytes += part.length;
          at += part.length;
          if (filledBytes === HASH_BLOCK_BYTES || this.#sentBlocks === 0) flush();
        }
      },
      digests: async () => {
        flush();
        const digests = await new Promise<readonly Uint8Array[]>((resolve) => {
          this.#ended.set(body, resolve);
          post(0, 0);
        });
        return digests.map((digest) => Buffer.from(digest));
      },
    };
  }
}
