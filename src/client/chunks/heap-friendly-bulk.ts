/** Chunk transfers that keep the heap small (base/memory/heap-collector.ts). */

import type { ChunkId } from "../../core/base/ids.ts";
import { HeapCollector } from "../../core/base/memory/heap-collector.ts";
import type { BulkClient, CachedFile, ChunkRequest, Clock, Receipt } from "../../core/ports.ts";

export class HeapFriendlyBulkClient implements BulkClient {
  readonly #bulk: BulkClient;
  readonly #collector: HeapCollector;

  /** `collect` runs a full garbage collection and returns when it is done. */
  constructor(bulk: BulkClient, clock: Clock, collect: () => void) {
    this.#bulk = bulk;
    this.#collector = new HeapCollector(clock, collect);
  }

  putChunk(...put: Parameters<BulkClient["putChunk"]>): Promise<Receipt> {
    return this.#bulk.putChunk(...put);
  }

  async getChunk(http: string, chunk: ChunkId, request?: ChunkRequest): Promise<Uint8Array> {
    const bytes = await this.#bulk.getChunk(http, chunk, request);
    if (request?.allocate === undefined) this.#collector.moved(bytes.length);
    return bytes;
  }

  cachedShard(http: string, shard: string, start: number): CachedFile | undefined {
    return this.#bulk.cachedShard?.(http, shard, start);
  }

  chunkDigest(http: string, chunk: ChunkId, signal?: AbortSignal): Promise<string> {
    return this.#bulk.chunkDigest(http, chunk, signal);
  }

  reportChunk(http: string, chunk: ChunkId): Promise<void> {
    return this.#bulk.reportChunk(http, chunk);
  }

  close(): void {
    this.#bulk.close();
  }
}
