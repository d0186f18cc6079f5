/** The DataNodes as stores of chunks, with this client's measurements of each: which to read from first, and which to spare. */
import { sha256 } from "../../base/checksum.ts";
import { codeOf } from "../../base/errors.ts";
import { type ChunkId, type NodeNumber, nodeName, type Path } from "../../base/ids.ts";
import { sleep } from "../../base/sleep.ts";
import { nodeOf } from "../../cluster/map.ts";
import type { BulkClient, ChunkRequest, Random, Receipt, Runtime } from "../../ports.ts";
import { NodeState } from "../../wire/messages.ts";
import type { MapHolder } from "../cluster/map-holder.ts";
import type { Peers } from "../cluster/peers.ts";

/** A DataNode that exceeded CHUNK_STRAGGLE_MS gets chunks only where W needs it, for this long. Repair brings it the others. */
const CHUNK_LAGGARD_MS = 10_000;
/** How long a closing client waits for the remaining copies of chunks that are durable at W. */
const CLOSE_PATIENCE_MS = 1_000;
/** The weight of the latest transfer in the smoothed time. */
const WEIGHT = 1 / 4;
/** Assumed time of a store that was never read from. */
const UNMEASURED_MS = 1;

interface Measured {
  inFlight: number;
  /** Smoothed time of one chunk read, ms. 0 means none yet. */
  readMs: number;
  failedAtMs: number;
  lagsUntilMs: number;
}

/** What the stores hold under the name of a chunk. `missing` also if none of them answers. */
export type Comparison = "same" | "other" | "missing";

export class ChunkStores {
  readonly #bulk: BulkClient;
  readonly #peers: Peers;
  readonly #holder: MapHolder;
  readonly #runtime: Runtime;
  #copies = new Set<Promise<unknown>>();
  #measured = new Map<NodeNumber, Measured>();
  /** The `traceparent` of the operation that moves the chunks; undefined: it is not traced. */
  #trace: string | undefined;

  constructor(bulk: BulkClient, peers: Peers, holder: MapHolder, runtime: Runtime) {
    this.#bulk = bulk;
    this.#peers = peers;
    this.#holder = holder;
    this.#runtime = runtime;
  }

  /** The same stores, for one traced operation. */
  within(trace: string): ChunkStores {
    const stores = new ChunkStores(this.#bulk, this.#peers, this.#holder, this.#runtime);
    stores.#copies = this.#copies;
    stores.#measured = this.#measured;
    stores.#trace = trace;
    return stores;
  }

  /** Stores one chunk durably on one node; rejects as BulkClient.putChunk does. */
  async put(
    node: NodeNumber,
    chunk: ChunkId,
    owner: Path,
    bytes: Uint8Array,
    checksum: string,
    signal: AbortSignal,
  ): Promise<Receipt> {
    const copying = this.#counted(node, signal, () =>
      this.#traced("send chunk", node, chunk, (trace) =>
        this.#bulk.putChunk(this.#peers.http(node), chunk, owner, bytes, checksum, signal, trace),
      ),
    );
    this.#copies.add(copying);
    try {
      return await copying;
    } catch (error) {
      // The node may have restarted at another address. The next try then uses it.
      if (codeOf(error) === "NODE_UNREACHABLE") void this.#holder.refresh();
      throw error;
    } finally {
      this.#copies.delete(copying);
    }
  }

  /** Waits up to CLOSE_PATIENCE_MS for the copies in progress. Puts do not wait for their copies beyond W. */
  async finishCopies(): Promise<void> {
    if (this.#copies.size === 0) return;
    const copies = Promise.allSettled(this.#copies);
    await Promise.race([copies, sleep(this.#runtime.timers, CLOSE_PATIENCE_MS)]);
  }

  /** Reads a whole chunk from one node into memory from `allocate`, without verifying it. Rejects as BulkClient.getChunk does. */
  async get(node: NodeNumber, chunk: ChunkId, signal: AbortSignal, allocate?: ChunkRequest["allocate"]): Promise<Uint8Array> {
    const measured = this.#of(node);
    const startedMs = this.#runtime.clock.monotonicMs();
    const bytes = await this.#counted(node, signal, () =>
      this.#traced("fetch chunk", node, chunk, (trace) =>
        this.#bulk.getChunk(this.#peers.http(node), chunk, { signal, allocate, trace }),
      ),
    );
    const tookMs = this.#runtime.clock.monotonicMs() - startedMs;
    measured.readMs = measured.readMs === 0 ? tookMs : measured.readMs + (tookMs - measured.readMs) * WEIGHT;
    return bytes;
  }

  /** Whether a stored chunk has exactly these bytes, by the SHA-256 of the first store that has it. */
  async compare(order: readonly NodeNumber[], chunk: ChunkId, bytes: Uint8Array, signal: AbortSignal): Promise<Comparison> {
    for (const node of order) {
      try {
        const digest = await this.#bulk.chunkDigest(this.#peers.http(node), chunk, signal);
        return digest === sha256(bytes) ? "same" : "other";
      } catch (error) {
        if (codeOf(error) === undefined) throw error;
      }
    }
    return "missing";
  }

  /** Best effort; the caller does not wait for it. */
  report(node: NodeNumber, chunk: ChunkId): void {
    this.#runtime.log.debug("the copy of a chunk is bad or missing", { node, chunk });
    this.#bulk.reportChunk(this.#peers.http(node), chunk).catch(() => {});
  }

  /** All of `replicas`, best first: by time and requests in flight, with stores that failed recently at the end. */
  readOrder(replicas: readonly NodeNumber[], random: Random): readonly NodeNumber[] {
    const nowMs = this.#runtime.clock.monotonicMs();
    const scored = replicas.map((node) => {
      const { inFlight, readMs, failedAtMs, lagsUntilMs } = this.#of(node);
      const bad = nowMs < failedAtMs + CHUNK_LAGGARD_MS || nowMs < lagsUntilMs;
      // The random factor spreads chunks over equally good stores, and makes sure that each is asked now and then.
      const score = (readMs || UNMEASURED_MS) * (1 + inFlight + this.#holder.inFlightHint(node)) * (0.75 + random.unit() / 2);
      return { node, bad, score };
    });
    return scored.sort((a, b) => Number(a.bad) - Number(b.bad) || a.score - b.score).map(({ node }) => node);
  }

  readMs(node: NodeNumber): number {
    return this.#of(node).readMs;
  }

  /** The node held up the others. For a while it gets a copy only if W needs it. */
  markLaggard(node: NodeNumber): void {
    this.#of(node).lagsUntilMs = this.#runtime.clock.monotonicMs() + CHUNK_LAGGARD_MS;
  }

  lags(node: NodeNumber): boolean {
    if (nodeOf(this.#holder.map, node).state === NodeState.DOWN) return true;
    return this.#runtime.clock.monotonicMs() < this.#of(node).lagsUntilMs;
  }

  async #counted<Result>(node: NodeNumber, signal: AbortSignal, transfer: () => Promise<Result>): Promise<Result> {
    const measured = this.#of(node);
    measured.inFlight += 1;
    try {
      return await transfer();
    } catch (error) {
      if (!signal.aborted) measured.failedAtMs = this.#runtime.clock.monotonicMs();
      throw error;
    } finally {
      measured.inFlight -= 1;
    }
  }

  #traced<Result>(
    name: string,
    node: NodeNumber,
    chunk: ChunkId,
    transfer: (trace?: string) => Promise<Result>,
  ): Promise<Result> {
    const { tracer } = this.#runtime;
    if (this.#trace === undefined || tracer === undefined) return transfer(this.#trace);
    const attributes = { "qdfs.node": nodeName(node), "qdfs.chunk": chunk };
    return tracer.during({ name, kind: "client", parent: this.#trace, attributes }, transfer);
  }

  #of(node: NodeNumber): Measured {
    let measured = this.#measured.get(node);
    if (measured === undefined) {
      measured = { inFlight: 0, readMs: 0, failedAtMs: Number.NEGATIVE_INFINITY, lagsUntilMs: 0 };
      this.#measured.set(node, measured);
    }
    return measured;
  }
}
