/**
 * Chunks that were fetched whole because a range of them could not be read alone (range-read.ts). Their total size is limited,
 * and further fetches wait. A chunk stays for the next ranges of the same download, until another one needs its memory.
 */

import { Semaphore } from "../../core/base/concurrency/semaphore.ts";
import { QdfsError } from "../../core/base/errors.ts";
import type { ChunkId } from "../../core/base/ids.ts";
import { freeBytes } from "../../core/base/memory/free-bytes.ts";
import { CHUNK_MEMORY_WAIT_MS } from "../../core/limits.ts";
import type { Timers } from "../../core/ports.ts";
import type { NamedChunk } from "../../core/wire/extents.ts";

interface Entry extends NamedChunk {
  /** Identifies the download. Downloads share no chunks, because DataNodes check the permissions of each. */
  readonly download: object;
  readonly signal: AbortSignal;
  readonly bytes: Promise<Uint8Array>;
  users: number;
}

export class WholeChunks {
  readonly #timers: Timers;
  readonly #memory: Semaphore;
  readonly #entries = new Set<Entry>();

  constructor(timers: Timers, bytesMax: number) {
    this.#timers = timers;
    this.#memory = new Semaphore(bytesMax);
  }

  has(download: object, chunk: ChunkId): boolean {
    return this.#find(download, chunk) !== undefined;
  }

  /**
   * Passes the chunk to `copy`, and fetches it first if necessary. `signal` is the one that aborts `fetch`.
   * @throws QdfsError OVERLOADED; what `fetch` throws
   */
  async get(
    wanted: Omit<Entry, "bytes" | "users">,
    fetch: () => Promise<Uint8Array>,
    copy: (chunk: Uint8Array) => Uint8Array,
  ): Promise<Uint8Array> {
    const kept = this.#find(wanted.download, wanted.chunk);
    if (kept === undefined) this.forget(wanted.download);
    const entry = kept ?? { ...wanted, users: 0, bytes: this.#fetch(wanted.sizeBytes, fetch) };
    this.#entries.add(entry);
    entry.users += 1;
    try {
      return copy(await entry.bytes);
    } catch (error) {
      this.#entries.delete(entry);
      throw error;
    } finally {
      entry.users -= 1;
      this.#dropUnused(({ signal }) => signal.aborted || this.#memory.waiting > 0);
    }
  }

  /** Like `get`, for a chunk that a cache takes over as soon as it has arrived. */
  async during(sizeBytes: number, fetch: () => Promise<Uint8Array>): Promise<Uint8Array> {
    const bytes = await this.#fetch(sizeBytes, fetch);
    this.#memory.give(sizeBytes);
    return bytes;
  }

  /** Drops the chunks of this download. */
  forget(download: object): void {
    this.#dropUnused((entry) => entry.download === download);
  }

  #find(download: object, chunk: ChunkId): Entry | undefined {
    return [...this.#entries].find((entry) => entry.download === download && entry.chunk === chunk && !entry.signal.aborted);
  }

  async #fetch(sizeBytes: number, fetch: () => Promise<Uint8Array>): Promise<Uint8Array> {
    if (!this.#memory.take(sizeBytes)) {
      const { granted } = this.#memory.request(sizeBytes, this.#timers, CHUNK_MEMORY_WAIT_MS);
      this.#dropUnused(() => this.#memory.waiting > 0);
      if (!(await granted)) throw new QdfsError("OVERLOADED", "there is no free memory for this download");
    }
    try {
      return await fetch();
    } catch (error) {
      this.#memory.give(sizeBytes);
      throw error;
    }
  }

  #dropUnused(isDue: (entry: Entry) => boolean): void {
    for (const entry of this.#entries) {
      if (entry.users > 0 || !isDue(entry)) continue;
      this.#entries.delete(entry);
      void entry.bytes.then(freeBytes);
      this.#memory.give(entry.sizeBytes);
    }
  }
}
