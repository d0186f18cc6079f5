import { Semaphore } from "../../core/base/concurrency/semaphore.ts";
import type { ChunkId, NodeNumber } from "../../core/base/ids.ts";
import { BoundedCache } from "../../core/base/memory/bounded-cache.ts";
import { BufferPool, type BufferSource } from "../../core/base/memory/buffer-pool.ts";
import { limitToBudget, processMemoryBytes } from "../../core/base/memory/memory-budget.ts";
import { CHUNK_MEMORY_WAIT_MS, MIB } from "../../core/limits.ts";
import type { Runtime } from "../../core/ports.ts";
import type { FrameTable } from "./compression.ts";
import { DownloadMemory } from "./download-memory.ts";
import { UploadMemory } from "./upload-memory.ts";
import { WholeChunks } from "./whole-chunks.ts";

/** How many full-size chunks a client sends concurrently, over all its uploads. */
const CHUNKS_SENT_MAX = 4;
/** A full-size chunk takes this many slots of the `sending` semaphore, and a shorter one proportionally fewer. */
export const SLOTS_PER_CHUNK = 12;
/**
 * A client sends this many times as many chunks at once to a store with one DataNode. That makes as many transfers as with three
 * replicas, and lets more chunks share a flush.
 */
export const SINGLE_COPY_FACTOR = 3;
/** For how many large chunks the replica that serves their ranges is remembered. */
const RANGE_REPLICAS_MAX = 4_096;
/** For how many compressed chunks the places of the frames are remembered. A table takes about 1 KiB. */
const FRAME_TABLES_MAX = 1_024;
/** Each chunk that is being compressed needs a second buffer. With two at a time, a short chunk can overtake a long one. */
const CHUNKS_COMPRESSED_MAX = 2;
/** Enough for the parity of 2+2, if all chunks that are sent at a time are large. */
const PARITY_KEPT_BYTES_MAX = 64 * MIB;

/** The concurrency and memory limits that all transfers of a client share, including a gateway's transfers for its S3 users. */
export class TransferLimits {
  /** Limits how many chunks are being uploaded. */
  readonly sending = new Semaphore(CHUNKS_SENT_MAX * SLOTS_PER_CHUNK);
  /** Memory for the parity of chunks that are written as shards. `sending` limits how much of it is in use. */
  readonly parityBuffers = new BufferPool(limitToBudget("spareBuffers", PARITY_KEPT_BYTES_MAX));
  readonly memory: UploadMemory;
  readonly downloads: DownloadMemory;
  readonly wholeChunks: WholeChunks;
  /** A replica reads a whole chunk before it serves the first range of it, so further ranges go to the same one. */
  readonly rangeReplicas = new BoundedCache<ChunkId, NodeNumber>(RANGE_REPLICAS_MAX);
  readonly compressing = new Semaphore(CHUNKS_COMPRESSED_MAX);
  /** Saves further ranges of a compressed chunk one request. */
  readonly frameTables = new BoundedCache<string, FrameTable>(FRAME_TABLES_MAX);

  /** `uploadWaitMs` limits how long an upload waits for memory. By default, it waits until the others have sent their chunks. */
  constructor({ timers, clock }: Runtime, uploadWaitMs?: number) {
    this.memory = new UploadMemory(timers, uploadWaitMs);
    this.downloads = new DownloadMemory({ clock, timers });
    this.wholeChunks = new WholeChunks(timers, this.downloads.bytesMax);
  }

  /** Takes the memory for the chunks and the parity that are sent from this source. */
  sendFrom(source: BufferSource): void {
    this.memory.allocateFrom(source);
    this.parityBuffers.source = source;
  }
}

let shared: TransferLimits | undefined;

/** The limits for a new client. In a process with a memory budget, all clients share them: gateway, web console and mirror. */
export function transferLimits(runtime: Runtime): TransferLimits {
  if (processMemoryBytes() === undefined) return new TransferLimits(runtime);
  shared ??= new TransferLimits(runtime, CHUNK_MEMORY_WAIT_MS);
  return shared;
}
