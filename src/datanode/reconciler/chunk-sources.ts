/**
 * Decides when a DataNode downloads a missing chunk, and from which replica. Clients wait behind the reads that are queued at a
 * replica's disk. So only a few large chunks are downloaded at a time, and they are spread over the replicas.
 */
import { Semaphore } from "../../core/base/concurrency/semaphore.ts";
import { codeOf } from "../../core/base/errors.ts";
import type { ChunkId, NodeNumber } from "../../core/base/ids.ts";
import { nodeOf } from "../../core/cluster/map/map.ts";
import { CHUNK_BYTES_DEFAULT } from "../../core/limits.ts";
import type { BulkClient, Runtime } from "../../core/ports.ts";
import type { AdoptedMap } from "../membership/adopted-map.ts";
import type { Peers } from "../membership/peers.ts";

/** The number of full chunks that are downloaded at a time. Smaller chunks count in proportion to their size. */
const DOWNLOADS_MAX = 4;
/** The weight of the latest chunk in the average size. */
const SMOOTHING = 1 / 8;
/** A replica whose transfer has timed out is asked last for this long. If its disk hangs, it still answers everything else. */
const ASKED_LAST_MS = 10 * 60_000;

export interface ChunkSourcesParts {
  readonly runtime: Pick<Runtime, "clock">;
  readonly bulk: BulkClient;
  readonly maps: AdoptedMap;
  readonly peers: Peers;
}

export class ChunkSources {
  readonly #parts: ChunkSourcesParts;
  readonly #turns = new Semaphore(DOWNLOADS_MAX * CHUNK_BYTES_DEFAULT);
  /** The number of running downloads from each replica. */
  readonly #downloads = new Map<NodeNumber, number>();
  readonly #askedLastUntilMs = new Map<NodeNumber, number>();
  /** A migration does not know the size of a chunk, so it is estimated from the recent ones. */
  #averageBytes: number | undefined;

  constructor(parts: ChunkSourcesParts) {
    this.#parts = parts;
  }

  /** Runs `fetch` as soon as there is room for another download. */
  inTurn<T>(fetch: () => Promise<T>): Promise<T> {
    const expectedBytes = this.#averageBytes ?? this.#parts.maps.map.policy.chunkSizeBytes;
    return this.#turns.run(fetch, Math.min(CHUNK_BYTES_DEFAULT, Math.ceil(expectedBytes)));
  }

  /** The order in which to ask replicas: reliable ones first, then those with the fewest downloads, and then the quickest. */
  inOrder(nodes: readonly NodeNumber[]): readonly NodeNumber[] {
    const { peers, runtime } = this.#parts;
    const nowMs = runtime.clock.monotonicMs();
    const rank = (node: NodeNumber): number =>
      peers.doubtful(node) ? Number.MAX_VALUE : Math.max(nowMs, this.#askedLastUntilMs.get(node) ?? 0);
    return peers.inOrder(nodes).sort((a, b) => rank(a) - rank(b) || this.#downloadsFrom(a) - this.#downloadsFrom(b));
  }

  /** Returns a replica's copy without verifying it. @throws as BulkClient.getChunk */
  async download(node: NodeNumber, chunk: ChunkId): Promise<Uint8Array> {
    const { bulk, maps, runtime } = this.#parts;
    this.#downloads.set(node, this.#downloadsFrom(node) + 1);
    try {
      const bytes = await bulk.getChunk(nodeOf(maps.map, node).http, chunk);
      this.#averageBytes = SMOOTHING * bytes.length + (1 - SMOOTHING) * (this.#averageBytes ?? bytes.length);
      return bytes;
    } catch (error) {
      if (codeOf(error) === "NODE_SILENT") this.#askedLastUntilMs.set(node, runtime.clock.monotonicMs() + ASKED_LAST_MS);
      throw error;
    } finally {
      this.#downloads.set(node, this.#downloadsFrom(node) - 1);
    }
  }

  #downloadsFrom(node: NodeNumber): number {
    return this.#downloads.get(node) ?? 0;
  }
}
