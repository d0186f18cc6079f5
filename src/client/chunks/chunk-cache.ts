/**
 * One caller's view of the shared chunk cache. DataNodes check who may read a chunk, but the cache does not, so the cache key
 * includes the caller's identity. For a gateway's users it also includes the file's path: their permissions are checked when the
 * file's head is read, so a forged head that names another file's chunk must miss the cache.
 */
import type { Path } from "../../core/base/ids.ts";
import type { CacheRead, ChunkCache } from "../../core/ports.ts";
import type { NamedChunk } from "../../core/wire/extents.ts";
import type { MapHolder } from "../cluster/map-holder.ts";

export class CallerCache {
  readonly #cache: ChunkCache;
  readonly #holder: Pick<MapHolder, "clusterId" | "grant">;
  readonly #spokenFor: string | undefined;

  /** `spokenFor` is the owner of the S3 key on whose behalf a gateway is acting. */
  constructor(cache: ChunkCache, holder: Pick<MapHolder, "clusterId" | "grant">, spokenFor?: string) {
    this.#cache = cache;
    this.#holder = holder;
    this.#spokenFor = spokenFor;
  }

  read(path: Path, chunk: NamedChunk, read: Omit<CacheRead, "key" | "sizeBytes">): Promise<Uint8Array> {
    return this.#cache.read({ ...read, key: this.#keyOf(path, chunk), sizeBytes: chunk.sizeBytes });
  }

  /** Caches a chunk that is being uploaded. The bytes are copied before this method returns. */
  put(path: Path, chunk: NamedChunk, bytes: Uint8Array): void {
    this.#cache.put(this.#keyOf(path, chunk), bytes);
  }

  #keyOf(path: Path, { chunk, sizeBytes, checksum }: NamedChunk): string {
    const { clusterId, grant } = this.#holder;
    const isGateway = this.#spokenFor !== undefined || grant?.role === "gateway";
    return JSON.stringify([clusterId, grant?.name, this.#spokenFor, isGateway ? path : "", chunk, sizeBytes, checksum]);
  }
}
