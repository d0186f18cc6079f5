/**
 * The secret keys of parity fingerprints (P68). All holders of a stripe should use the same key, so they use that of the holder
 * with the lowest number that is not down. Each DataNode draws its own key when it first needs one, and keeps it only in memory.
 *
 * No rule depends on the DataNodes agreeing: a replica names the key that it wants, and a holder that has used another one reads
 * its shard again. So a restart replaces a key at the cost of a few reads.
 */
import { ignoreFailure } from "../../core/base/errors.ts";
import type { ChunkId, NodeNumber } from "../../core/base/ids.ts";
import { shardHoldersOf } from "../../core/cluster/capacity/storage.ts";
import { chunkPartitionOf, nodeOf } from "../../core/cluster/map/map.ts";
import { isParityKey, PARITY_KEY_DIGITS } from "../../core/erasure/parity-fingerprint.ts";
import { QUORUM_TIMEOUT_MS } from "../../core/limits.ts";
import type { Runtime } from "../../core/ports.ts";
import { NodeState } from "../../core/wire/generated/messages.ts";
import { NO_HOLDER } from "../../core/wire/stripe.ts";
import type { AdoptedMap } from "../membership/adopted-map.ts";
import type { Peers } from "../membership/peers.ts";

/** The key of another DataNode is fetched again when it is used after this long, because that node may have restarted. */
const REFETCH_MS = 10_000;

export interface ParityKeysParts {
  readonly runtime: Runtime;
  readonly maps: AdoptedMap;
  readonly peers: Peers;
}

interface Fetched {
  readonly key: Promise<string>;
  readonly atMs: number;
}

export class ParityKeys {
  readonly #parts: ParityKeysParts;
  readonly #fetched = new Map<NodeNumber, Fetched>();
  #own: string | undefined;

  constructor(parts: ParityKeysParts) {
    this.#parts = parts;
  }

  get own(): string {
    // The digits are copied, because they would otherwise keep the generator's whole pool in memory.
    this.#own ??= Buffer.from(this.#parts.runtime.random.hex(PARITY_KEY_DIGITS)).toString();
    return this.#own;
  }

  /** The key for the shards of this chunk. It is this node's own key if the other node does not answer. */
  keyFor(chunk: ChunkId): Promise<string> {
    const { maps, runtime } = this.#parts;
    const holders = shardHoldersOf(maps.map, chunkPartitionOf(maps.map, chunk)).filter(
      (node) => node !== NO_HOLDER && nodeOf(maps.map, node).state !== NodeState.DOWN,
    );
    const node = holders.length === 0 ? maps.self : Math.min(...holders);
    if (node === maps.self) return Promise.resolve(this.own);
    const atMs = runtime.clock.monotonicMs();
    const known = this.#fetched.get(node);
    if (known !== undefined && atMs - known.atMs < REFETCH_MS) return known.key;
    const key = this.#fetch(node, known);
    this.#fetched.set(node, { key, atMs });
    return key;
  }

  async #fetch(node: NodeNumber, before: Fetched | undefined): Promise<string> {
    const answer = await this.#parts.peers.call(node, 0, { parityKey: {} }, QUORUM_TIMEOUT_MS).catch(ignoreFailure);
    const key = answer?.parityKey?.key ?? "";
    return isParityKey(key) ? key : ((await before?.key) ?? this.own);
  }
}
