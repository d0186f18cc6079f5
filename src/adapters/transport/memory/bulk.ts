/** The bulk plane over a MemoryNetwork. Bytes are copied, as a socket would do. */

import { checkChunk, checkShard, checkStore } from "../../../core/access/table.ts";
import { once } from "../../../core/base/bytes.ts";
import { sha256 } from "../../../core/base/checksum.ts";
import { isOperatingFailure, QdfsError } from "../../../core/base/errors.ts";
import type { ChunkId } from "../../../core/base/ids.ts";
import { copyOf } from "../../../core/base/memory/buffer-pool.ts";
import { otherLevelError } from "../../../core/cluster/levels/store-level.ts";
import { CHUNK_STALL_MS } from "../../../core/limits.ts";
import type { BulkClient, BulkHandler, ChunkRequest, Receipt, Runtime } from "../../../core/ports.ts";
import { isShardName } from "../../../core/wire/stripe.ts";
import { exchange } from "./exchange.ts";
import type { MemoryNetwork } from "./network.ts";

export class MemoryBulkClient implements BulkClient {
  readonly #network: MemoryNetwork;
  readonly #from: string;
  readonly #runtime: Runtime;
  readonly #stages: boolean;

  /** `from` is this process's endpoint in the network. With `stages`, chunks count as those of a gateway on the same machine. */
  constructor(network: MemoryNetwork, from: string, runtime: Runtime, stages = false) {
    this.#stages = stages;
    this.#network = network;
    this.#from = from;
    this.#runtime = runtime;
  }

  putChunk(...[http, chunk, owner, bytes, checksum, , , ticket]: Parameters<BulkClient["putChunk"]>): Promise<Receipt> {
    const copy = new Uint8Array(bytes);
    return this.#ask(http, (handler) => {
      const caller = this.#network.callerAt(this.#from);
      try {
        checkStore(chunk, owner, ticket, caller);
      } catch (error) {
        return Promise.reject(error);
      }
      const staged = this.#stages ? { staged: { name: chunk, sizeBytes: copy.length, checksum } } : undefined;
      return handler.putChunk(chunk, owner, Object.assign(once(copy), staged), checksum, caller);
    });
  }

  async getChunk(http: string, chunk: ChunkId, { range, allocate, readStripe }: ChunkRequest = {}): Promise<Uint8Array> {
    const answer = await this.#ask(http, async (handler) => {
      const opened = await handler.openChunk(chunk);
      if (opened === undefined) throw new QdfsError("NOT_FOUND", `no chunk ${chunk} here`);
      const caller = this.#network.callerAt(this.#from);
      if (isShardName(chunk)) checkShard("read", caller);
      else checkChunk("read", opened.owners, caller, opened.findOwner);
      const { blob, sizeBytes, stripe } = opened;
      if (stripe !== undefined && readStripe !== undefined && range === undefined) return () => readStripe(stripe);
      if (range !== undefined && range.start >= sizeBytes) throw new QdfsError("BAD_REQUEST", `the chunk has ${sizeBytes} bytes`);
      const whole = blob instanceof Blob ? blob : await blob.open();
      const part = range === undefined ? whole : whole.slice(range.start, range.end + 1);
      return new Uint8Array(await part.arrayBuffer());
    });
    if (typeof answer === "function") return await answer();
    // Only the answer that counts is written to the caller's memory, although a duplicated request runs twice.
    return allocate === undefined ? answer : copyOf(answer, allocate);
  }

  async chunkDigest(http: string, chunk: ChunkId): Promise<string> {
    return sha256(await this.getChunk(http, chunk));
  }

  async reportChunk(http: string, chunk: ChunkId): Promise<void> {
    try {
      await this.#ask(http, (handler) => handler.reportChunk(chunk));
    } catch (error) {
      if (!isOperatingFailure(error)) throw error;
      this.#runtime.log.debug("a bad copy could not be reported", { http, chunk, error });
    }
  }

  close(): void {}

  #ask<T>(http: string, run: (handler: BulkHandler) => Promise<T>): Promise<T> {
    return exchange(this.#network, this.#runtime, {
      from: this.#from,
      to: http,
      limitMs: CHUNK_STALL_MS,
      service: (services) => services.bulk,
      run: (handler, levels) =>
        levels.server === levels.caller ? run(handler) : Promise.reject(otherLevelError("NODE_UNREACHABLE", levels)),
      failure: (why, sent) => new QdfsError(sent ? "NODE_SILENT" : "NODE_UNREACHABLE", why, { http }),
    });
  }
}
