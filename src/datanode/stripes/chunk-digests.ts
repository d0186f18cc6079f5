/**
 * Finds the SHA-256 from which the shards of a chunk get their names (P44). That hash is the most expensive part of encoding, so
 * only two replicas compute it. The others take a result if a MAC proves that they have the same bytes.
 */
import { sha256 } from "../../core/base/checksum.ts";
import { ignoreFailure } from "../../core/base/errors.ts";
import type { ChunkId } from "../../core/base/ids.ts";
import { BoundedCache } from "../../core/base/memory/bounded-cache.ts";
import { limitToBudget } from "../../core/base/memory/memory-budget.ts";
import { chunkPartitionOf, configurationOf, replicasOf } from "../../core/cluster/map/map.ts";
import { chunkMacOf, newMacKey } from "../../core/erasure/chunk-mac.ts";
import { MIB, QUORUM_TIMEOUT_MS } from "../../core/limits.ts";
import type { Runtime } from "../../core/ports.ts";
import type { KnownDigest } from "../../core/wire/generated/messages.ts";
import type { Holders } from "../chunks/shard-holders.ts";
import type { AdoptedMap } from "../membership/adopted-map.ts";
import type { Peers } from "../membership/peers.ts";

/** The memory for the digests that a replica keeps for the others. They hash a chunk themselves if its digest is gone. */
const KNOWN_DIGESTS_BYTES_MAX = 4 * MIB;
const ENTRY_BYTES = 400;
/** A rebuild refuses a chunk whose recorded hash is wrong, so one faulty computation must not reach all replicas. */
const HASHING_REPLICAS = 2;

export interface ChunkDigestsParts {
  readonly runtime: Runtime;
  readonly maps: AdoptedMap;
  readonly peers: Peers;
  readonly holders: Holders;
}

export class ChunkDigests {
  readonly #parts: ChunkDigestsParts;
  /** An entry stays true when its chunk changes, because it applies only to bytes with its MAC. */
  readonly #known = new BoundedCache<ChunkId, KnownDigest>(
    limitToBudget("knownDigests", KNOWN_DIGESTS_BYTES_MAX),
    () => ENTRY_BYTES,
  );

  constructor(parts: ChunkDigestsParts) {
    this.#parts = parts;
  }

  /** The digest that this replica has computed recently, if any. */
  known(chunk: ChunkId): KnownDigest | undefined {
    return this.#known.get(chunk);
  }

  /** Returns the SHA-256 of `bytes`, which are this replica's copy of the chunk. */
  async digestOf(chunk: ChunkId, bytes: Uint8Array): Promise<string> {
    const known = this.known(chunk) ?? (await this.#askOthers(chunk));
    // The digest is a part of the key, so that one that was damaged in memory or in transit does not match.
    if (known && chunkMacOf(bytes, known.key + known.digest) === known.fingerprint) return known.digest;
    const digest = sha256(bytes);
    const key = newMacKey(this.#parts.runtime.random);
    this.#known.set(chunk, { digest, key, fingerprint: chunkMacOf(bytes, key + digest) });
    return digest;
  }

  /** Asks the replicas in the order of the map, because the first one usually encodes a chunk first. */
  async #askOthers(chunk: ChunkId): Promise<KnownDigest | undefined> {
    const { holders, maps, peers } = this.#parts;
    const configuration = configurationOf(maps.map, chunkPartitionOf(maps.map, chunk));
    const replicas = replicasOf(configuration);
    if (replicas.slice(0, HASHING_REPLICAS).includes(maps.self)) return undefined;
    for (const node of replicas) {
      if (node === maps.self || !holders.isUp(node)) continue;
      const answer = await peers.call(node, configuration.number, { inspect: { chunk } }, QUORUM_TIMEOUT_MS).catch(ignoreFailure);
      if (answer?.inspected?.knownDigest) return answer.inspected.knownDigest;
    }
    return undefined;
  }
}
