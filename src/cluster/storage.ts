/**
 * Reads from a map how chunks should be stored: as copies, or with an erasure code. This is a wish. Where shards really are, only
 * the stripes at the replicas say (P40). Pure.
 */
import type { NodeNumber } from "../base/ids.ts";
import { KIB, LOW_SPACE_BYTES } from "../limits.ts";
import type { ClusterMap, Stripe } from "../wire/messages.ts";

export type Code = Pick<Stripe, "k" | "m">;

/** How long a replica keeps its copy beside a complete stripe, unless the operator says otherwise (P41). */
export const DROP_COPIES_AFTER_MS = 3_600_000;

/** Smaller shards cost more requests and flushes than they save bytes. */
const SHARD_BYTES_MIN = 128 * KIB;
/** With a small chunk size, the least size of a shard is this share of it. So whole chunks are always coded. */
const SHARDS_PER_CHUNK_MAX = 32;

/** The code of chunks of this size. Undefined: they are stored as copies. */
export function codeFor({ storage, policy }: ClusterMap, sizeBytes: number): Code | undefined {
  if (!storage) return undefined;
  return sizeBytes >= storage.k * Math.min(SHARD_BYTES_MIN, policy.chunkSizeBytes / SHARDS_PER_CHUNK_MAX) ? storage : undefined;
}

export function isSameCode(a: Code, b: Code | null | undefined): boolean {
  return a.k === b?.k && a.m === b.m;
}

/**
 * The nodes that should hold the shards of a partition's chunks, by place; NO_HOLDER where a place waits. None without a code.
 */
export function shardHoldersOf({ storage }: ClusterMap, partition: number): readonly NodeNumber[] {
  if (!storage) return [];
  const places = storage.k + storage.m;
  return storage.holders.slice(partition * places, (partition + 1) * places);
}

/** As in "4+2"; "copies" for none, and for 0+0. */
export function formatCode(code: Code | null | undefined): string {
  return code?.k ? `${code.k}+${code.m}` : "copies";
}

/** The free space that a disk keeps while it goes back to copies. */
export function roomToKeepBytes(usedBytes: number): number {
  return Math.max(LOW_SPACE_BYTES, Math.ceil(usedBytes / 10));
}
