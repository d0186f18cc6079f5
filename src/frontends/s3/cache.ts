/** The chunk cache of `qdfs s3 --cache`. Each request still reads the object's head, with the permissions of its signer. */
import { EncryptingCache } from "../../client/chunks/encrypting-cache.ts";
import { metric } from "../../core/base/metrics/exposition.ts";

export class GatewayCache extends EncryptingCache {
  metrics(): string {
    const { reads, memoryBytes, diskBytes } = this.cache.counts();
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
}
