/**
 * Stripes, and the names of their shards. A name is `CHUNK-DIGEST-CHECKSUM`: the chunk's id, half of the chunk's SHA-256, and the
 * shard's xxh3. It follows from the chunk's bytes, so all replicas arrive at the same names, and no other chunk can take its
 * place. It cannot be guessed either, so whoever knows it may read the shard. The names are an on-disk format.
 */

import type { ChunkId } from "../base/ids.ts";
import { CHUNK_BYTES_MAX, DATA_SHARDS_MAX, PARITY_SHARDS_MAX } from "../limits.ts";
import type { Stripe } from "./messages.ts";

export type ShardName = string;

/** In `Stripe.holders` and `Storage.holders`: this shard is not assigned to any node. */
export const NO_HOLDER = 0;

const DIGEST_DIGITS = 32;
const CHECKSUM_DIGITS = 16;
const SHARD_NAME = /^[0-9a-f]{16}-(?:0|[1-9]\d{0,8})-[0-9a-f]{32}-[0-9a-f]{16}$/;
const CHECKSUM = /^xxh3:[0-9a-f]{16}$/;

export function shardName(chunk: ChunkId, { digest, checksums }: Stripe, place: number): ShardName {
  return `${chunk}-${digest.slice(0, DIGEST_DIGITS)}-${checksums[place]?.slice(-CHECKSUM_DIGITS)}`;
}

export function isShardName(name: string): boolean {
  return SHARD_NAME.test(name);
}

export function chunkOfShard(shard: ShardName): ChunkId {
  return shard.slice(0, -(DIGEST_DIGITS + CHECKSUM_DIGITS + 2));
}

export function checksumOfShard(shard: ShardName): string {
  return `xxh3:${shard.slice(-CHECKSUM_DIGITS)}`;
}

/** The size of each shard. The last data shard is filled up with zeros. */
export function shardBytesOf({ k, sizeBytes }: Pick<Stripe, "k" | "sizeBytes">): number {
  return Math.ceil(sizeBytes / k);
}

/** Whether k+m is a code that this program can use. */
export function isCode({ k, m }: Pick<Stripe, "k" | "m">): boolean {
  return k >= 2 && k <= DATA_SHARDS_MAX && m >= 1 && m <= PARITY_SHARDS_MAX;
}

/** Checks a stripe that comes from a disk or from another process. */
export function isValidStripe(stripe: Stripe): boolean {
  const { k, m, sizeBytes, checksum, digest, checksums, holders } = stripe;
  if (!isCode(stripe) || checksums.length !== k + m || holders.length !== k + m) return false;
  if (sizeBytes < 1 || sizeBytes > CHUNK_BYTES_MAX || !/^[0-9a-f]{64}$/.test(digest)) return false;
  return [checksum, ...checksums].every((one) => CHECKSUM.test(one));
}
