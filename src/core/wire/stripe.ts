/**
 * Stripes, and the names of their shards. A name is `CHUNK-DIGEST-CHECKSUM`: the chunk's id, half of the chunk's SHA-256, and the
 * shard's xxh3. It follows from the chunk's bytes, so all replicas arrive at the same names, and no other chunk can take its
 * place. It cannot be guessed either, so whoever knows it may read the shard. The names are an on-disk format.
 *
 * If a writer makes the shards, DIGEST comes from its secret *ticket* instead of the chunk (P57).
 */

import { CHECKSUM_BYTES, sha256 } from "../base/checksum.ts";
import type { ChunkId } from "../base/ids.ts";
import { CHUNK_BYTES_MAX, DATA_SHARDS_MAX, DATA_SHARDS_MIN, PARITY_SHARDS_MAX } from "../limits.ts";
import type { Stripe } from "./generated/messages.ts";

export type ShardName = string;

/** In `Stripe.holders` and `Storage.holders`: this shard is not assigned to any node. */
export const NO_HOLDER = 0;

/** The most sections that a shard may have (sections.ts). */
export const SECTIONS_MAX = 32;

const DIGEST_DIGITS = 32;
const CHECKSUM_DIGITS = 16;
const SHARD_NAME = /^[0-9a-f]{16}-(?:0|[1-9]\d{0,8})-[0-9a-f]{32}-[0-9a-f]{16}$/;
const HEX_32_BYTES = /^[0-9a-f]{64}$/;
const CHECKSUM = /^xxh3:[0-9a-f]{16}$/;

export function shardName(chunk: ChunkId, { digest, checksums }: Stripe, place: number): ShardName {
  return `${chunk}-${digest.slice(0, DIGEST_DIGITS)}-${checksums[place]?.slice(-CHECKSUM_DIGITS)}`;
}

/** The length of a ticket in hex digits. No coded chunk is as short as its 32 bytes, so no ticket gives a chunk's digest. */
export const TICKET_DIGITS = 64;

/** The `digest` of the stripe that a writer makes with this ticket. Empty if this is not a ticket. */
export function digestOfTicket(ticket: string): string {
  return HEX_32_BYTES.test(ticket) ? sha256(Buffer.from(ticket, "hex")) : "";
}

/** Whether the shard's name was made from this ticket. */
export function fitsTicket(shard: ShardName, ticket: string): boolean {
  return shard.slice(chunkOfShard(shard).length + 1, -CHECKSUM_DIGITS - 1) === digestOfTicket(ticket).slice(0, DIGEST_DIGITS);
}

/** Whether a writer has made the shards, instead of a replica. */
export function isWritersStripe({ unchecked, chunkDigest, parityChecked }: Stripe): boolean {
  return Boolean(unchecked || chunkDigest || parityChecked);
}

/** Whether only the fingerprints of a writer's shards were checked, and the check of P58 is left to the scrub (P68). */
export function awaitsScrub({ unchecked, parityChecked, trusted }: Stripe): boolean {
  return Boolean(parityChecked && !unchecked && !trusted);
}

/** Whether single shards may be used without the checksum of the whole chunk, as for a range (P58, P68). */
export function hasUsableShards({ unchecked, parityChecked }: Stripe): boolean {
  return Boolean(parityChecked || !unchecked);
}

/** Whether two stripes describe the same chunk with the same shards, wherever these are. */
export function hasSameShards(a: Stripe, b: Stripe): boolean {
  const identityOf = ({ k, m, sizeBytes, checksum, digest, checksums }: Stripe): string =>
    [k, m, sizeBytes, checksum, digest, ...checksums].join();
  return identityOf(a) === identityOf(b);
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
  return k >= DATA_SHARDS_MIN && k <= DATA_SHARDS_MAX && m >= 1 && m <= PARITY_SHARDS_MAX;
}

/** Checks a stripe that comes from a disk or from another process. */
export function isValidStripe(stripe: Stripe): boolean {
  const { k, m, sizeBytes, checksum, digest, checksums, holders } = stripe;
  // A narrow stripe may have a single data shard (P78).
  if (!isCode({ k: k === 1 ? DATA_SHARDS_MIN : k, m }) || checksums.length !== k + m || holders.length !== k + m) return false;
  if (sizeBytes < 1 || sizeBytes > CHUNK_BYTES_MAX || !HEX_32_BYTES.test(digest)) return false;
  if (stripe.chunkDigest && !HEX_32_BYTES.test(stripe.chunkDigest)) return false;
  const sections = stripe.sectionBytes ? Math.ceil(shardBytesOf(stripe) / stripe.sectionBytes) : 0;
  if (sections > SECTIONS_MAX || (stripe.sectionChecksums?.length ?? 0) !== (k + m) * sections * CHECKSUM_BYTES) return false;
  return [checksum, ...checksums].every((one) => CHECKSUM.test(one));
}
