/**
 * What one caller sees of a cache of chunks. The DataNodes check who may read a chunk, and the cache does not. So a caller finds
 * only what it has fetched or stored itself. A gateway's callers also find it only for the file from which they had it: their
 * rights are checked when its head is read, and a head with the made-up id of another file's chunk must go to the DataNodes.
 */
import type { Path } from "../../base/ids.ts";
import type { CacheRead, ChunkCache } from "../../ports.ts";
import type { NamedChunk } from "../../wire/extents.ts";
import type { MapHolder } from "../cluster/map-holder.ts";

export class CallerCache {
  readonly #cache: ChunkCache;
  readonly #holder: Pick<MapHolder, "clusterId" | "grant">;
  readonly #spokenFor: string | undefined;

  /** `spokenFor`: the owner of an S3 key, whose rights a gateway uses. */
  constructor(cache: ChunkCache, holder: Pick<MapHolder, "clusterId" | "grant">, spokenFor?: string) {
    this.#cache = cache;
    this.#holder = holder;
    this.#spokenFor = spokenFor;
  }

  read(path: Path, chunk: NamedChunk, read: Omit<CacheRead, "key" | "sizeBytes">): Promise<Uint8Array> {
    return this.#cache.read({ ...read, key: this.#keyOf(path, chunk), sizeBytes: chunk.sizeBytes });
  }

  /** For a chunk that was just stored. Copies the bytes at once. */
  put(path: Path, chunk: NamedChunk, bytes: Uint8Array): void {
    this.#cache.put(this.#keyOf(path, chunk), bytes);
  }

  #keyOf(path: Path, { chunk, sizeBytes, checksum }: NamedChunk): string {
    const { clusterId, grant } = this.#holder;
    const isGateway = this.#spokenFor !== undefined || grant?.role === "gateway";
    return JSON.stringify([clusterId, grant?.name, this.#spokenFor, isGateway ? path : "", chunk, sizeBytes, checksum]);
  }
}
