/** The room that all drafts share for changed chunks. When it is full, the oldest chunks are uploaded early, and writers wait. */
import type { Spool, SpoolFile } from "../../ports.ts";

/** A changed chunk in the spool. */
export interface Tenant {
  /** Uploads the chunk, or waits for the upload in progress. It then leaves the spool, unless it has changed meanwhile. */
  evict(): Promise<void>;
}

/** More than one, so that the network is busy while a writer waits. */
const EVICTED_AT_ONCE = 4;

export class DraftSpace {
  readonly #spool: Spool;
  /** The bytes of each. Those that were changed longest ago come first. */
  readonly #tenants = new Map<Tenant, number>();
  #usedBytes = 0;

  constructor(spool: Spool) {
    this.#spool = spool;
  }

  create(capacityBytes: number): SpoolFile {
    return this.#spool.create(capacityBytes);
  }

  /** Whether the tenant may have this size now. One that is alone always may. */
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
    const evictions = [...this.#tenants.keys().take(EVICTED_AT_ONCE)].map(evict);
    await Promise.any(evictions).catch(() => Promise.all(evictions));
  }

  /** The tenant has just been changed, and has this size. */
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
