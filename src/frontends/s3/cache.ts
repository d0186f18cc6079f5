/** The chunk cache of `qdfs s3 --cache`. Each request still reads the object's head, with the permissions of its signer. */
import { metric } from "../../core/base/metrics/exposition.ts";
import type { CacheRead, Cancel, ChunkCache, OpenChunkCache, Runtime } from "../../core/ports.ts";
import type { ClusterMap } from "../../core/wire/generated/messages.ts";

/** How often an idle gateway checks whether the cache must be encrypted. */
const CHECK_MS = 5_000;

export class GatewayCache implements ChunkCache {
  readonly #cache: OpenChunkCache;
  readonly #runtime: Runtime;
  #client: { readonly map: ClusterMap } | undefined;
  #isEncrypted = false;
  #stopChecking: Cancel | undefined;

  constructor(cache: OpenChunkCache, runtime: Runtime) {
    this.#cache = cache;
    this.#runtime = runtime;
  }

  /** To be called before the first read, with the client that uses this cache. */
  follow(client: { readonly map: ClusterMap }): void {
    this.#client = client;
    this.#checkEncryption();
    this.#stopChecking = this.#runtime.timers.after(CHECK_MS, () => this.follow(client));
  }

  read(read: CacheRead): Promise<Uint8Array> {
    this.#checkEncryption();
    return this.#cache.read(read);
  }

  put(key: string, chunk: Uint8Array): void {
    this.#cache.put(key, chunk);
  }

  metrics(): string {
    const { reads, memoryBytes, diskBytes } = this.#cache.counts();
    const { memory, disk, miss } = reads;
    const byTier = (inMemory: number, onDisk: number) => [
      ['{tier="memory"}', inMemory] as const,
      ['{tier="disk"}', onDisk] as const,
    ];
    return [
      metric("qdfs_s3_cache_hits_total", "Reads of chunks that the cache has answered.", byTier(memory.count, disk.count)),
      metric("qdfs_s3_cache_hit_bytes_total", "Bytes that were served from the cache.", byTier(memory.bytes, disk.bytes)),
      metric("qdfs_s3_cache_misses_total", "Reads of chunks that the cache had to fetch.", [["", miss.count]]),
      metric("qdfs_s3_cache_miss_bytes_total", "Bytes that were served after a cache miss.", [["", miss.bytes]]),
      metric("qdfs_s3_cache_size_bytes", "Size of the cached chunks, in memory and on disk.", byTier(memoryBytes, diskBytes)),
    ].join("");
  }

  async close(): Promise<void> {
    this.#stopChecking?.();
    await this.#cache.close();
  }

  /**
   * Turns on cache encryption once the cluster map shows encryption, which covers all objects or none (gateway/encryption.ts).
   * One encrypted DataNode is enough, because its operator wants no unencrypted data on disk.
   */
  #checkEncryption(): void {
    if (this.#isEncrypted) return;
    const map = this.#client?.map;
    if (map === undefined || !(map.encrypted || map.nodes.some(({ encrypted }) => encrypted))) return;
    this.#isEncrypted = true;
    this.#cache.encrypt();
    this.#runtime.log.info("the cache is encrypted, because DataNodes are; it begins empty at every start");
  }
}
