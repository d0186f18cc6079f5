/** Cuts a chunk into shards. Pure. */

import { checksumOf, sha256 } from "../base/checksum.ts";
import { type AllocateBytes, newBytes } from "../base/memory/buffer-pool.ts";
import type { Stripe } from "../wire/generated/messages.ts";
import { sectionFields } from "../wire/sections.ts";
import { NO_HOLDER, shardBytesOf } from "../wire/stripe.ts";
import { encodeParity } from "./reed-solomon.ts";

export interface EncodedStripe {
  /** The new stripe. No shard has a holder yet. */
  readonly stripe: Stripe;
  /** The shards, indexed by place. Where possible, data shards are views into the chunk's bytes. */
  readonly shards: readonly Uint8Array[];
}

export interface EncodeOptions {
  /** Provides the memory for parity and for padded data shards. The default is new memory. */
  readonly allocate?: AllocateBytes;
  /** The stripe's digest and the chunk's checksum, if they need not be computed. */
  readonly digest?: string;
  readonly checksum?: string;
  /** The size of the shards' sections. By default, each shard is one section. */
  readonly sectionBytes?: number;
}

export function encodeStripe(
  bytes: Uint8Array,
  { k, m }: Pick<Stripe, "k" | "m">,
  { allocate = newBytes, digest = sha256(bytes), checksum = checksumOf(bytes), sectionBytes = bytes.length }: EncodeOptions = {},
): EncodedStripe {
  const sizeBytes = bytes.length;
  const shardBytes = shardBytesOf({ k, sizeBytes });
  const data = Array.from({ length: k }, (_, place) => {
    const part = bytes.subarray(place * shardBytes, (place + 1) * shardBytes);
    if (part.length === shardBytes) return part;
    const filled = allocate(shardBytes);
    filled.set(part);
    return filled.fill(0, part.length);
  });
  const parity = Array.from({ length: m }, () => allocate(shardBytes));
  encodeParity(data, parity);
  const shards = [...data, ...parity];
  const [checksums, holders] = [shards.map(checksumOf), shards.map(() => NO_HOLDER)];
  return { stripe: { k, m, sizeBytes, checksum, digest, checksums, holders, ...sectionFields(shards, sectionBytes) }, shards };
}

/**
 * Whether the checksums of the data shards were computed from the bytes that have the chunk's checksum (P68). Call this after
 * `encodeStripe`, with a stripe whose `checksum` was computed before it. A bit that has flipped in between makes it false, and a
 * bit that flips later makes the holder refuse its shard.
 */
export function shardsMatchChunk({ stripe, shards }: EncodedStripe, bytes: Uint8Array): boolean {
  const shardBytes = shardBytesOf(stripe);
  const matches = (shard: Uint8Array, place: number): boolean => {
    const part = bytes.subarray(place * shardBytes, (place + 1) * shardBytes);
    if (part.length === shardBytes) return true; // the shard is a view of the chunk
    return Buffer.compare(part, shard.subarray(0, part.length)) === 0 && !shard.subarray(part.length).some(Boolean);
  };
  return shards.slice(0, stripe.k).every(matches) && checksumOf(bytes) === stripe.checksum;
}
