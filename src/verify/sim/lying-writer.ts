/**
 * A faulty client that writes shards directly (P57, P58, P68). It sends the requests itself, and breaks one rule for each chunk.
 * Its chunks belong to a file that no other client uses. The invariants (invariants/stripes.ts) show whether it is believed.
 */

import { checksumOf } from "../../core/base/checksum.ts";
import { codeOf } from "../../core/base/errors.ts";
import type { ChunkId, NodeNumber } from "../../core/base/ids.ts";
import { shardHoldersOf } from "../../core/cluster/capacity/storage.ts";
import { chunkPartitionOf, configurationOf, nodeOf, replicasOf } from "../../core/cluster/map/map.ts";
import { encodeStripe } from "../../core/erasure/encode-stripe.ts";
import { CONTROL_CALL_MS } from "../../core/limits.ts";
import type { BulkClient, Random, SessionDialer } from "../../core/ports.ts";
import type { ClusterMap, Stripe } from "../../core/wire/generated/messages.ts";
import {
  checksumOfShard,
  digestOfTicket,
  NO_HOLDER,
  type ShardName,
  shardBytesOf,
  shardName,
  TICKET_DIGITS,
} from "../../core/wire/stripe.ts";

export const LIES = [
  "wrong-parity",
  "withheld-shard",
  "other-holders",
  "two-stripes",
  "stripe-over-copies",
  "copy-beside-stripes",
  "claims-checked",
  "short-shard",
] as const;
export type Lie = (typeof LIES)[number];

export const LIARS_FILE = "/liar";

/** Half of the uploads count as those of a client with a writer's token, whose word does not replace a check (P68). */
export function hasUntrustedWriter(chunk: ChunkId): boolean {
  return chunk < "8";
}

export interface LyingWriterPorts {
  readonly random: Random;
  readonly bulk: BulkClient;
  readonly sessions: SessionDialer;
}

export interface WrittenStripe {
  readonly ticket: string;
  readonly stripe: Stripe;
  readonly shards: readonly Uint8Array[];
}

/** Writes one chunk. Its requests resolve with "done" or with the code of their error. */
export class LyingWriter {
  readonly chunk: ChunkId;
  readonly bytes: Uint8Array;
  readonly replicas: readonly NodeNumber[];
  readonly #ports: LyingWriterPorts;
  readonly #map: ClusterMap;
  readonly #partition: number;
  /** The latest voucher for each shard (P79). It passes these on, whatever has become of their shards. */
  readonly vouchers = new Map<ShardName, string>();

  constructor(ports: LyingWriterPorts, map: ClusterMap, chunk: ChunkId = `${ports.random.hex(16)}-0`) {
    this.#ports = ports;
    this.#map = map;
    this.chunk = chunk;
    this.bytes = Uint8Array.from({ length: map.policy.chunkSizeBytes }, () => 256 * ports.random.unit());
    this.#partition = chunkPartitionOf(map, chunk);
    this.replicas = replicasOf(configurationOf(map, this.#partition));
  }

  async tell(lie: Lie): Promise<void> {
    const honest = this.encode();
    if (honest.stripe.holders.includes(NO_HOLDER)) return;
    const [one, others] = [this.replicas.slice(-1), this.replicas.slice(0, -1)];
    switch (lie) {
      case "wrong-parity":
        return await this.write(withWrongParity(honest));
      case "claims-checked": {
        const wrong = withWrongParity(honest);
        return await this.write({
          ...wrong,
          stripe: { ...wrong.stripe, unchecked: false, parityChecked: true, chunkDigest: wrong.stripe.digest },
        });
      }
      case "short-shard":
        return await this.write(this.#withShortShard());
      case "withheld-shard":
        return await this.write({ ...honest, shards: honest.shards.slice(0, -1) });
      case "other-holders": {
        const holders = honest.stripe.holders.map(() => honest.stripe.holders[0] ?? NO_HOLDER);
        return await this.write({ ...honest, stripe: { ...honest.stripe, holders } });
      }
      case "two-stripes":
        await this.write(honest, one);
        return await this.write(this.encode());
      case "stripe-over-copies":
        await Promise.all(others.map((node) => this.sendCopy(node)));
        return await this.write(honest);
      case "copy-beside-stripes":
        await this.write(honest, others);
        await Promise.all(one.map((node) => this.sendCopy(node)));
    }
  }

  /** A correct stripe of the chunk with a new ticket. The map must have an erasure code. */
  encode(): WrittenStripe {
    const ticket = this.#ports.random.hex(TICKET_DIGITS);
    const { stripe, shards } = encodeStripe(this.bytes, this.#map.storage ?? { k: 2, m: 1 }, { digest: digestOfTicket(ticket) });
    return { ticket, shards, stripe: { ...stripe, holders: shardHoldersOf(this.#map, this.#partition) } };
  }

  /** A stripe whose last parity shard lacks its last byte. That byte is zero, so the fingerprints of the shards are right. */
  #withShortShard(): WrittenStripe {
    const shardBytes = shardBytesOf({ k: this.#map.storage?.k ?? 2, sizeBytes: this.bytes.length });
    for (let at = shardBytes - 1; at < this.bytes.length; at += shardBytes) this.bytes[at] = 0;
    return withLastShard(this.encode(), (bytes) => bytes.subarray(0, -1));
  }

  /** Sends the shards, and then the stripe to these replicas, whatever the holders have answered. */
  async write(written: WrittenStripe, replicas: readonly NodeNumber[] = this.replicas): Promise<void> {
    await this.sendShards(written);
    await Promise.all(replicas.map((node) => this.record(node, written)));
  }

  sendShards({ ticket, stripe, shards }: Omit<WrittenStripe, "ticket"> & { readonly ticket?: string }): Promise<string[]> {
    const send = (bytes: Uint8Array, place: number): Promise<string> => {
      const [{ http }, shard] = [nodeOf(this.#map, stripe.holders[place] ?? NO_HOLDER), shardName(this.chunk, stripe, place)];
      return outcomeOf(
        this.#ports.bulk
          .putChunk(http, shard, LIARS_FILE, bytes, checksumOfShard(shard), undefined, undefined, ticket)
          .then(({ voucher }) => voucher && this.vouchers.set(shard, voucher)),
      );
    };
    return Promise.all(shards.map(send));
  }

  record(node: NodeNumber, { ticket, stripe }: WrittenStripe): Promise<string> {
    const session = this.#ports.sessions.session(nodeOf(this.#map, node).grpc, node);
    const record = {
      chunk: this.chunk,
      path: LIARS_FILE,
      stripe,
      ticket,
      vouchers: stripe.holders.map((_, place) => this.vouchers.get(shardName(this.chunk, stripe, place)) ?? ""),
    };
    return outcomeOf(session.call(configurationOf(this.#map, this.#partition).number, { record }, CONTROL_CALL_MS));
  }

  sendCopy(node: NodeNumber): Promise<string> {
    const { bytes, chunk } = this;
    return outcomeOf(this.#ports.bulk.putChunk(nodeOf(this.#map, node).http, chunk, LIARS_FILE, bytes, checksumOf(bytes)));
  }
}

/** The stripe with one wrong bit in its last parity shard, under a name that fits that shard. */
export function withWrongParity(written: WrittenStripe): WrittenStripe {
  return withLastShard(written, (bytes) => bytes.with(0, (bytes[0] ?? 0) ^ 1));
}

function withLastShard({ ticket, stripe, shards }: WrittenStripe, change: (bytes: Uint8Array) => Uint8Array): WrittenStripe {
  const wrong = shards.map((bytes, place) => (place === shards.length - 1 ? change(bytes) : bytes));
  return { ticket, shards: wrong, stripe: { ...stripe, checksums: wrong.map(checksumOf) } };
}

async function outcomeOf(request: Promise<unknown>): Promise<string> {
  try {
    await request;
    return "done";
  } catch (error) {
    const code = codeOf(error);
    if (code === undefined) throw error;
    return code;
  }
}
