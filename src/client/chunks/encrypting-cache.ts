/** A chunk cache of a gateway or a mount, which is encrypted on disk as soon as the cluster's disks are. */
import type { CacheRead, Cancel, ChunkCache, OpenChunkCache, Runtime } from "../../core/ports.ts";
import type { ClusterMap } from "../../core/wire/generated/messages.ts";

/** How often an idle client checks whether the cache must be encrypted. */
const CHECK_MS = 5_000;

export class EncryptingCache implements ChunkCache {
  protected readonly cache: OpenChunkCache;
  readonly #runtime: Runtime;
  #client: { readonly map: ClusterMap } | undefined;
  #isEncrypted = false;
  #stopChecking: Cancel | undefined;

  constructor(cache: OpenChunkCache, runtime: Runtime) {
    this.cache = cache;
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
    return this.cache.read(read);
  }

  put(key: string, chunk: Uint8Array): void {
    this.#checkEncryption();
    this.cache.put(key, chunk);
  }

  async close(): Promise<void> {
    this.#stopChecking?.();
    await this.cache.close();
  }

  /**
   * Turns on cache encryption once the cluster map shows encryption, which covers all objects or none.
   * One encrypted DataNode is enough, because its operator wants no unencrypted data on disk.
   */
  #checkEncryption(): void {
    if (this.#isEncrypted) return;
    const map = this.#client?.map;
    if (map === undefined || !(map.encrypted || map.nodes.some(({ encrypted }) => encrypted))) return;
    this.#isEncrypted = true;
    this.cache.encrypt();
    this.#runtime.log.info("the cache is encrypted, because DataNodes are; it begins empty at every start");
  }
}
