/** Tells the replicas regularly that a put is still running, so that a full disk does not take its chunks for remains (P60). */
import type { ChunkId, Path } from "../../core/base/ids.ts";
import { PUT_KEEP_ALIVE_MS } from "../../core/cluster/retention/retention.ts";
import type { Cancel, Timers } from "../../core/ports.ts";
import type { ChunkStores } from "./chunk-stores.ts";

export class KeepAlive {
  /** The chunks that the put has sent. */
  readonly chunks: ChunkId[] = [];
  readonly #stores: ChunkStores;
  readonly #timers: Timers;
  readonly #path: Path;
  #cancel: Cancel | undefined;
  #isStopped = false;

  constructor(stores: ChunkStores, timers: Timers, path: Path) {
    this.#stores = stores;
    this.#timers = timers;
    this.#path = path;
  }

  add(chunk: ChunkId): void {
    this.chunks.push(chunk);
    if (this.#cancel === undefined && !this.#isStopped) this.#schedule();
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancel?.();
  }

  #schedule(): void {
    this.#cancel = this.#timers.after(PUT_KEEP_ALIVE_MS, () => {
      if (this.#stores.keepAlive(this.#path, this.chunks)) this.#schedule();
    });
  }
}
