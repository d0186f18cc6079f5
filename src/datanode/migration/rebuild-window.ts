/** Adapts the concurrency of a rebuild to the disks and the network. */
import { TAKE_MS } from "../../core/limits.ts";

/** With this many chunks, a rebuild keeps its share of a busy disk. */
const CHUNKS_IN_FLIGHT_BUSY = 8;
/** Enough to download, write and flush different chunks at the same time. */
const CHUNKS_IN_FLIGHT_FIRST = 16;
const CHUNKS_IN_FLIGHT_MAX = 64;
/** A chunk that takes longer than this has waited in a queue. */
const CHUNK_TARGET_MS = 2_000;
/** A replica still fetches a chunk whose request has timed out, so further requests would pile up there. */
const NEAR_TIMEOUT_MS = 0.75 * TAKE_MS;

/**
 * The number of chunks that a rebuild fetches at a time. Chunks that arrive together share their flushes. But on a slow link or
 * disk, the requests for many large chunks would time out, so the window grows only while chunks arrive quickly.
 */
export class RebuildWindow {
  #size = CHUNKS_IN_FLIGHT_FIRST;

  get size(): number {
    return this.#size;
  }

  /** Records an attempt to copy a chunk. A quick attempt that has copied no bytes says nothing about the capacity. */
  record(tookMs: number, sizeBytes: number): void {
    if (tookMs > NEAR_TIMEOUT_MS) this.#size = Math.max(1, this.#size - 1);
    else if (tookMs > CHUNK_TARGET_MS) this.#size += Math.sign(CHUNKS_IN_FLIGHT_BUSY - this.#size);
    else if (sizeBytes > 0) this.#size = Math.min(CHUNKS_IN_FLIGHT_MAX, this.#size + 1);
  }
}
