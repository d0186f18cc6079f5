/**
 * Decides when a replica may take a writer's vouchers instead of asking each holder to vouch (P79).
 *
 * A holder deletes a shard only after this replica has *released* it, by answering that it does not need it (P42). So the shard
 * is still there if this replica has not released it since the voucher was made. The replica remembers its releases only in
 * memory. With a holder's key, it learns how many collections that holder has begun, and it remembers the answers to all later
 * ones. A shard that arrived when at least as many had begun can only be the subject of a later one.
 */
import { ignoreFailure } from "../../core/base/errors.ts";
import type { ChunkId, NodeNumber } from "../../core/base/ids.ts";
import { QUORUM_TIMEOUT_MS } from "../../core/limits.ts";
import type { ClusterMap, Stripe } from "../../core/wire/generated/messages.ts";
import { shardName } from "../../core/wire/stripe.ts";
import type { StripeRecords } from "../chunks/stripe-records.ts";
import type { AdoptedMap } from "../membership/adopted-map.ts";
import type { Peers } from "../membership/peers.ts";
import { type Voucher, VoucherSeal } from "./voucher-seal.ts";

/** After this many released chunks, the replica forgets everything, which costs one request to each holder. */
export const RELEASES_MAX = 4_096;

export interface VouchersParts {
  readonly maps: AdoptedMap;
  readonly peers: Peers;
  readonly stripeRecords: StripeRecords;
}

interface Holder {
  readonly seal: VoucherSeal;
  /** The number of collections that it had begun when it told its key. */
  readonly collections: number;
}

/** What the replica has learned under one map. Under another one, a holder may have restarted, or may not have asked it. */
interface Memory {
  readonly map: ClusterMap;
  readonly holders: Map<NodeNumber, Promise<Holder | undefined>>;
  readonly released: Set<ChunkId>;
}

export class Vouchers {
  readonly #parts: VouchersParts;
  #memory: Memory | undefined;

  constructor(parts: VouchersParts) {
    this.#parts = parts;
    parts.stripeRecords.onRelease((chunk) => {
      if ((this.#memory?.released.add(chunk).size ?? 0) > RELEASES_MAX) this.#memory = undefined;
    });
  }

  /**
   * For each place, the voucher if it proves that the holder still has its shard. This must be called during an attempt on the
   * chunk, so that none of its shards is released afterwards.
   */
  async open(chunk: ChunkId, stripe: Stripe, sealed: readonly string[]): Promise<readonly (Voucher | undefined)[]> {
    const { map } = this.#parts.maps;
    if (this.#memory?.map !== map) this.#memory = { map, holders: new Map(), released: new Set() };
    const { holders, released } = this.#memory;
    if (released.has(chunk)) return [];
    const open = async (node: NodeNumber, place: number): Promise<Voucher | undefined> => {
      const text = sealed[place];
      if (!text) return undefined;
      const holder = await holders.getOrInsertComputed(node, () => this.#ask(node));
      const voucher = holder?.seal.open(shardName(chunk, stripe, place), text);
      if (holder === undefined || voucher === undefined) holders.delete(node); // it may have a new key
      return holder !== undefined && voucher !== undefined && voucher.collections >= holder.collections ? voucher : undefined;
    };
    return await Promise.all(stripe.holders.map(open));
  }

  async #ask(node: NodeNumber): Promise<Holder | undefined> {
    const answer = await this.#parts.peers.call(node, 0, { parityKey: {} }, QUORUM_TIMEOUT_MS).catch(ignoreFailure);
    return answer?.parityKey
      ? { seal: new VoucherSeal(answer.parityKey.key), collections: answer.parityKey.collections }
      : undefined;
  }
}
