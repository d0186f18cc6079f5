/** The spool space that all drafts share for dirty chunks. When it is full, the oldest are uploaded early, and writers wait. */
import { TRANSFER_BUFFER_BYTES_MAX } from "../../core/limits.ts";
import type { Spool, SpoolFile } from "../../core/ports.ts";

/** A changed chunk in the spool. */
export interface Tenant {
  /** Uploads the chunk, or waits for the upload in progress. It then leaves the spool, unless it has changed meanwhile. */
  evict(): Promise<void>;
}

/** How many chunks are evicted concurrently. More than one keeps the network busy while a writer waits. */
const EVICTED_AT_ONCE = 4;

type SpoolSpace = Pick<Spool, "sizeBytesMax" | "create">;

/**
 * Space in memory for one file that is written in order. It holds as many chunks as are evicted at once, or only one if they are
 * very large. With any size in between, the chunk that is being written could be evicted.
 */
export function memorySpace(chunkSizeBytes: number, fileBytesMax: number): DraftSpace {
  const create = (capacityBytes: number): SpoolFile => {
    const content = new Uint8Array(Math.min(capacityBytes, fileBytesMax));
    return {
      write: (offset, bytes) => content.set(bytes, offset),
      read: (offset, target) => target.set(content.subarray(offset, offset + target.length)),
      truncate: (sizeBytes) => void content.fill(0, sizeBytes),
      remove: () => {},
    };
  };
  return new DraftSpace({
    sizeBytesMax: chunkSizeBytes < TRANSFER_BUFFER_BYTES_MAX ? EVICTED_AT_ONCE * chunkSizeBytes : 0,
    create,
  });
}

export class DraftSpace {
  readonly #spool: SpoolSpace;
  /** The size of each spooled chunk, least recently changed first. */
  readonly #tenants = new Map<Tenant, number>();
  #usedBytes = 0;

  constructor(spool: SpoolSpace) {
    this.#spool = spool;
  }

  create(capacityBytes: number): SpoolFile {
    return this.#spool.create(capacityBytes);
  }

  /** Whether the spool has room for this chunk at this size. The only chunk in the spool always fits. */
  fits(tenant: Tenant, sizeBytes: number): boolean {
    const othersBytes = this.#usedBytes - (this.#tenants.get(tenant) ?? 0);
    return othersBytes === 0 || othersBytes + sizeBytes <= this.#spool.sizeBytesMax;
  }

  /**
   * Resolves when an upload has ended. A file that cannot be uploaded, as for lack of rights, must not stop the writers of
   * others. So it goes to the back of the queue. @throws QdfsError as an upload does, if all that were tried have failed
   */
  async makeRoom(): Promise<void> {
    const evict = async (tenant: Tenant): Promise<void> => {
      try {
        await tenant.evict();
      } catch (error) {
        const sizeBytes = this.#tenants.get(tenant);
        if (sizeBytes !== undefined) this.use(tenant, sizeBytes);
        throw error;
      }
    };
    const evictions = [...this.#tenants.keys()].slice(0, EVICTED_AT_ONCE).map(evict);
    await Promise.any(evictions).catch(() => Promise.all(evictions));
  }

  /** Records a chunk's new size, and marks the chunk as the most recently changed. */
  use(tenant: Tenant, sizeBytes: number): void {
    this.leave(tenant);
    this.#tenants.set(tenant, sizeBytes);
    this.#usedBytes += sizeBytes;
  }

  leave(tenant: Tenant): void {
    this.#usedBytes -= this.#tenants.get(tenant) ?? 0;
    this.#tenants.delete(tenant);
  }
}
