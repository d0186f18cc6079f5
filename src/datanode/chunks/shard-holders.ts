/**
 * The requests from a replica to the DataNodes that hold its shards. It asks them to confirm ("vouch for") shards, sends and
 * fetches shards, and reassembles chunks from them.
 */
import { checksumOf, sha256 } from "../../core/base/checksum.ts";
import { codeOf, ignoreFailure, isOperatingFailure, QdfsError } from "../../core/base/errors.ts";
import { type ChunkId, type NodeNumber, nodeName } from "../../core/base/ids.ts";
import { isSameCode, shardHoldersOf } from "../../core/cluster/capacity/storage.ts";
import { chunkPartitionOf, nodeOf } from "../../core/cluster/map/map.ts";
import { requireStoredBy } from "../../core/cluster/map/receipts.ts";
import { standingOf } from "../../core/cluster/map/standing.ts";
import { chunkMacOf, newMacKey } from "../../core/erasure/chunk-mac.ts";
import { readStripe } from "../../core/erasure/read-stripe.ts";
import { CONTROL_CALL_MS } from "../../core/limits.ts";
import type { BulkClient, ChunkRequest, Runtime } from "../../core/ports.ts";
import {
  NodeState,
  type Recheck,
  Standing,
  type Stripe,
  type Vouch,
  type VouchedParity,
} from "../../core/wire/generated/messages.ts";
import { checksumOfShard, isWritersStripe, NO_HOLDER, type ShardName, shardName } from "../../core/wire/stripe.ts";
import type { AdoptedMap } from "../membership/adopted-map.ts";
import type { Peers } from "../membership/peers.ts";

/**
 * The delay before a read requests another shard. It is short, because the client tries another replica after twice this time.
 */
const SHARD_HEDGE_MS = 250;

export interface HoldersParts {
  readonly runtime: Runtime;
  readonly maps: AdoptedMap;
  readonly peers: Peers;
  readonly bulk: BulkClient;
}

/** A holder's answer to whether it has a shard. "silent" means that it did not answer. */
export type HolderAnswer = "held" | "missing" | "silent";

/** The disk space that a holder must have for a shard that will be sent to it. */
export type ShardSpace = Pick<Vouch, "repairBytes" | "encoding" | "sparesTrash">;

export class Holders {
  readonly #parts: HoldersParts;
  #onMissing: (chunk: ChunkId) => void = () => undefined;

  constructor(parts: HoldersParts) {
    this.#parts = parts;
  }

  /** `run` is called when a read has found a shard of the chunk missing or damaged. */
  onMissing(run: (chunk: ChunkId) => void): void {
    this.#onMissing = run;
  }

  /** Whether the node may ever answer again. Also false for the placeholder of an unassigned shard. */
  exists(node: NodeNumber): boolean {
    const member = this.#parts.maps.map.nodes.find(({ number }) => number === node);
    return member !== undefined && standingOf(member) !== Standing.DEAD;
  }

  /** Whether the node will probably answer. */
  isUp(node: NodeNumber): boolean {
    const { maps, peers } = this.#parts;
    if (node === maps.self) return true;
    // Without a SuperNode, the map may still list a node as down long after it has returned.
    return this.exists(node) && (nodeOf(maps.map, node).state === NodeState.DOWN ? peers.ready(node) : !peers.doubtful(node));
  }

  /** The DataNodes that the map assigns to this stripe's shards, in order. Empty if the map has another erasure code. */
  wantedFor(chunk: ChunkId, stripe: Stripe): readonly NodeNumber[] {
    const { map } = this.#parts.maps;
    return isSameCode(stripe, map.storage) ? shardHoldersOf(map, chunkPartitionOf(map, chunk)) : [];
  }

  /**
   * Asks a holder whether it has each of these shards (P40). With `verify`, the holder reads and checks them first.
   * @throws QdfsError STORAGE_FULL if the holder cannot spare `space` for each shard that it lacks
   */
  async vouch(
    node: NodeNumber,
    shards: readonly ShardName[],
    verify = false,
    space?: ShardSpace,
  ): Promise<readonly HolderAnswer[]> {
    if (!this.exists(node)) return shards.map(() => "missing");
    try {
      const { vouched } = await this.#parts.peers.call(node, 0, { vouch: { shards, verify, ...space } }, CONTROL_CALL_MS);
      const missing = new Set(vouched?.missing);
      if (vouched) return shards.map((_, index) => (missing.has(index) ? "missing" : "held"));
    } catch (error) {
      if (!isOperatingFailure(error)) throw error;
      if (codeOf(error) === "STORAGE_FULL" && space !== undefined)
        throw new QdfsError("STORAGE_FULL", `${nodeName(node)} has no room for more shards`);
    }
    return shards.map(() => "silent");
  }

  /** Asks each of these nodes whether it has its shard of the stripe. `nodes` is in the order of the shards. */
  async vouchAll(chunk: ChunkId, stripe: Stripe, nodes: readonly NodeNumber[], verify = false): Promise<readonly HolderAnswer[]> {
    return (await Promise.all(nodes.map((node, place) => this.vouch(node, [shardName(chunk, stripe, place)], verify)))).flat();
  }

  /** Asks a holder to vouch for a writer's shard, and with a key for its parity fingerprint (P68). Undefined unless it does. */
  async vouchParity(node: NodeNumber, shard: ShardName, key: string): Promise<VouchedParity | undefined> {
    if (!this.exists(node)) return undefined;
    const answer = await this.#parts.peers.call(node, 0, { vouchParity: { shard, key } }, CONTROL_CALL_MS).catch(ignoreFailure);
    return answer?.vouchedParity?.sizeBytes ? answer.vouchedParity : undefined;
  }

  /**
   * Stores a shard at a holder. Success counts as the holder's confirmation (P40).
   * @throws as BulkClient.putChunk
   */
  async send(node: NodeNumber, shard: ShardName, bytes: Uint8Array): Promise<void> {
    const { bulk, maps } = this.#parts;
    const receipt = await bulk.putChunk(nodeOf(maps.map, node).http, shard, "", bytes, checksumOfShard(shard));
    requireStoredBy(maps.map, node, receipt);
  }

  /** Fetches and verifies one shard. Undefined if the node cannot provide it now. */
  async fetch(node: NodeNumber, shard: ShardName, request: ChunkRequest = {}): Promise<Uint8Array | undefined> {
    if (!this.isUp(node)) return undefined;
    try {
      const bytes = await this.#get(node, shard, request);
      if (checksumOf(bytes) === checksumOfShard(shard)) return bytes;
    } catch (error) {
      if (!isOperatingFailure(error)) throw error;
    }
    return undefined;
  }

  /**
   * Whether a holder has exactly these bytes as its shard. Undefined if the node cannot provide the shard now. The shard is
   * fetched unless the holder's MAC matches.
   */
  async hasBytes(node: NodeNumber, shard: ShardName, bytes: Uint8Array): Promise<boolean | undefined> {
    const { peers, runtime } = this.#parts;
    if (!this.isUp(node)) return undefined;
    const vouch = { shards: [shard], verify: false, fingerprintKey: newMacKey(runtime.random) };
    const answer = await peers.call(node, 0, { vouch }, CONTROL_CALL_MS).catch(ignoreFailure);
    if (answer?.vouched?.fingerprint === chunkMacOf(bytes, vouch.fingerprintKey)) return true;
    const stored = await this.fetch(node, shard);
    return stored && Buffer.compare(stored, bytes) === 0;
  }

  /**
   * The verified bytes of a chunk. A shard that is not where the stripe says is looked for where the map wants it, because
   * another replica may have rebuilt it there. @throws as readStripe
   */
  async read(chunk: ChunkId, stripe: Stripe): Promise<Uint8Array> {
    const { bulk, maps, runtime } = this.#parts;
    const wanted = this.wantedFor(chunk, stripe);
    const nodesOf = (place: number): readonly NodeNumber[] =>
      [...new Set([stripe.holders[place] ?? NO_HOLDER, wanted[place] ?? NO_HOLDER])].filter((node) => this.exists(node));
    return await readStripe(chunk, stripe, {
      timers: runtime.timers,
      hedgeMs: SHARD_HEDGE_MS,
      fetch: (place, allocate, signal) => this.#getFromAny(nodesOf(place), shardName(chunk, stripe, place), { allocate, signal }),
      isDoubtful: (place) => !this.isUp(stripe.holders[place] ?? NO_HOLDER),
      onBad: (place) => {
        const shard = shardName(chunk, stripe, place);
        for (const node of nodesOf(place)) bulk.reportChunk(nodeOf(maps.map, node).http, shard).catch(() => {});
        this.#onMissing(chunk);
      },
    });
  }

  /**
   * Reassembles a chunk that will be stored again, and so also verifies it against its SHA-256 (P44). That is not known before
   * a writer's shards are checked (P58).
   */
  async readToStore(chunk: ChunkId, stripe: Stripe): Promise<Uint8Array> {
    const bytes = await this.read(chunk, stripe);
    const digest = isWritersStripe(stripe) ? stripe.chunkDigest : stripe.digest;
    if (!digest || sha256(bytes) === digest) return bytes;
    throw new QdfsError("CORRUPT", `the shards of chunk ${chunk} do not give its digest`, { chunk });
  }

  /** Fetches a shard from any of these nodes. Rejects with NOT_FOUND only if all of them have answered that they lack it. */
  async #getFromAny(nodes: readonly NodeNumber[], shard: ShardName, request: ChunkRequest): Promise<Uint8Array> {
    let failure: unknown = new QdfsError("NOT_FOUND", `it is not at ${nodes.map(nodeName).join(" or ") || "any DataNode"}`);
    for (const node of nodes.toSorted((a, b) => Number(this.isUp(b)) - Number(this.isUp(a)))) {
      try {
        return await this.#get(node, shard, request);
      } catch (error) {
        if (!isOperatingFailure(error) || request.signal?.aborted) throw error;
        if (codeOf(error) !== "NOT_FOUND" && codeOf(error) !== "CORRUPT") failure = error;
      }
    }
    throw failure;
  }

  #get(node: NodeNumber, shard: ShardName, request: ChunkRequest): Promise<Uint8Array> {
    const { bulk, maps } = this.#parts;
    return bulk.getChunk(nodeOf(maps.map, node).http, shard, request);
  }

  /** Asks a node to check some chunks or shards again. A lost request only delays that check until the next periodic one. */
  hint(node: NodeNumber, recheck: Recheck): void {
    if (this.isUp(node)) this.#parts.peers.call(node, 0, { recheck }, CONTROL_CALL_MS).catch(() => {});
  }
}
