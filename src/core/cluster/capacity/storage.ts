/**
 * Reads from a map how chunks should be stored: as copies, or with an erasure code. This is only the desired state. The stripe
 * records at the replicas say where the shards really are (P40). The functions here are pure.
 */

import type { NodeNumber } from "../../base/ids.ts";
import { formatMany, formatSize } from "../../base/units.ts";
import { KIB, LOW_SPACE_BYTES } from "../../limits.ts";
import type { ClusterMap, Policy, Storage, StorageStatus, Stripe } from "../../wire/generated/messages.ts";
import { NO_HOLDER } from "../../wire/stripe.ts";
import { countHosts } from "../map/placement.ts";

export type Code = Pick<Stripe, "k" | "m">;

/** How long a replica keeps its copy beside a complete stripe, unless the operator says otherwise (P41). */
export const DROP_COPIES_AFTER_MS = 3_600_000;

/** Whether a disk that runs low drops its copies at once (P41). A time other than the default is always the owner's choice. */
export function dropsCopiesForSpace(storage: Storage | null | undefined): boolean {
  return storage?.dropCopiesAfterMs === DROP_COPIES_AFTER_MS && !storage.dropTimeIsChosen;
}

/** How long a disk that runs low keeps its copies beside complete stripes. */
export function shortestDropTimeMs(storage: Storage | null | undefined): number {
  return dropsCopiesForSpace(storage) ? 0 : (storage?.dropCopiesAfterMs ?? 0);
}

/** The text that tells operators how a DataNode that is down limits erasure coding (P40, P42). */
export const DOWN_NODE_LIMIT =
  "while a DataNode is down, shards of deleted files stay on the disks and new files take more space, until it returns or is replaced";

/** A code that covers small files covers all chunks from this size on. Below it, the files of the shards would save little. */
const SMALL_CODED_BYTES_MIN = 16 * KIB;
/** The minimum shard size of other codes. */
const SHARD_BYTES_MIN = 64 * KIB;
/** No other code covers a smaller chunk. */
const CODED_BYTES_MIN = 256 * KIB;
/** With a small chunk size, the minimum shard size is the chunk size divided by this, so that full chunks are always coded. */
const SHARDS_PER_CHUNK_MAX = 32;

/** The size of the smallest chunk that a code with `k` data shards covers. */
export function codedBytesMin({ chunkSizeBytes }: Pick<Policy, "chunkSizeBytes">, k: number, codesSmallFiles = false): number {
  const bytesMin = codesSmallFiles ? SMALL_CODED_BYTES_MIN : Math.max(CODED_BYTES_MIN, k * SHARD_BYTES_MIN);
  return Math.min(bytesMin, (k * chunkSizeBytes) / SHARDS_PER_CHUNK_MAX);
}

/** The code of chunks of this size. Undefined: they are stored as copies. */
export function codeFor({ storage, policy }: ClusterMap, sizeBytes: number): Code | undefined {
  if (!storage) return undefined;
  return sizeBytes >= codedBytesMin(policy, storage.k, storage.codesSmallFiles) ? storage : undefined;
}

/** A writer waits for all its shards. Between machines, smaller ones than this would halve the rate of puts. */
const DIRECT_SHARD_BYTES_MIN = 512 * KIB;

/** The code with which a writer encodes a chunk of this size itself (P57). Undefined: it sends copies. */
export function directCodeFor(map: ClusterMap, sizeBytes: number): Code | undefined {
  const code = map.storage?.directShards ? codeFor(map, sizeBytes) : undefined;
  if (code === undefined || sizeBytes >= Math.min(code.k * DIRECT_SHARD_BYTES_MIN, map.policy.chunkSizeBytes)) return code;
  // On one machine, copies and their encoding would compete for the same CPUs and disks, and take half as much time again.
  // More than three copies would cost more than the wait for all shards.
  return countHosts(map.nodes) === 1 || map.policy.n > 3 ? code : undefined;
}

/** The disk space that one byte of a large file takes, with its copies or its parity. */
export function diskBytesPerByte({ storage, policy }: Pick<ClusterMap, "storage" | "policy">): number {
  return storage?.k ? (storage.k + storage.m) / storage.k : policy.n;
}

/** Files take whole blocks of this size. Only the tiny chunks of tests are counted in smaller ones. */
const DISK_BLOCK_BYTES = 4 * KIB;

/** The disk space that all copies or shards of a chunk of this size end up taking. */
export function diskBytesOfChunk(map: ClusterMap, sizeBytes: number): number {
  const { k, m } = codeFor(map, sizeBytes) ?? { k: 1, m: map.policy.n - 1 };
  const blockBytes = Math.min(DISK_BLOCK_BYTES, map.policy.chunkSizeBytes / 16);
  return (k + m) * Math.ceil(sizeBytes / k / blockBytes) * blockBytes;
}

export function isSameCode(a: Code, b: Code | null | undefined): boolean {
  return a.k === b?.k && a.m === b.m;
}

/** The nodes that should hold a partition's shards, by position; NO_HOLDER if unassigned. Empty without erasure coding. */
export function shardHoldersOf({ storage }: ClusterMap, partition: number): readonly NodeNumber[] {
  if (!storage) return [];
  const places = storage.k + storage.m;
  return storage.holders.slice(partition * places, (partition + 1) * places);
}

/** What a DataNode reports as the obstacle of a shard whose place has no holder. */
export const EMPTY_PLACE = "a DataNode for an empty place";

/** The number of unassigned shard positions in all partitions: those that no DataNode may take. */
export function waitingPlaces({ storage }: ClusterMap): number {
  return storage?.holders.filter((node) => node === NO_HOLDER).length ?? 0;
}

/**
 * How many more shards a partition's stripes can lose, if they are where the map wants them and only the `live` nodes answer.
 * Negative if the stripes are unreadable; infinite without erasure coding. Unassigned positions alone do not make the result
 * negative, because their old holders may still have the shards.
 */
export function spareShardsOf(map: ClusterMap, partition: number, live: ReadonlySet<NodeNumber>): number {
  if (!map.storage) return Number.POSITIVE_INFINITY;
  const absent = shardHoldersOf(map, partition).filter((node) => !live.has(node));
  const waiting = absent.filter((node) => node === NO_HOLDER).length;
  return Math.max(0, map.storage.m - waiting) - (absent.length - waiting);
}

/** The number of readable stripes that lack shards. Stripes of an earlier code count only if they have no spare shard. */
export function thinStripes({ m, spares, restoringBytes }: StorageStatus): number {
  return spares.slice(0, restoringBytes > 0 ? 1 : m).reduce((sum, count) => sum + count, 0);
}

/** Formats an erasure code as in "4+2", or as "copies" if there is none or it is 0+0. */
export function formatCode(code: Code | null | undefined): string {
  return code?.k ? `${code.k}+${code.m}` : "copies";
}

/** The free space that a disk must keep while erasure-coded chunks are converted back to copies. */
export function roomToKeepBytes(usedBytes: number): number {
  return Math.max(LOW_SPACE_BYTES, Math.ceil(usedBytes / 10));
}

/** Describes the remaining work of converting between copies and erasure-coded stripes. */
export function formatStorageWork(status: StorageStatus): string {
  const { waitingBytes, restoringBytes, uncheckedBytes = 0, moving, current, waitsFor } = status;
  const work = [
    ...(restoringBytes > 0
      ? [`${formatSize(restoringBytes)} to ${status.k > 0 ? "get the new code" : "become copies again"}`]
      : []),
    ...(waitingBytes > 0 ? [`${formatSize(waitingBytes)} to be coded, or to lose their copies`] : []),
    ...(uncheckedBytes > 0 ? [`${formatSize(uncheckedBytes)} with unchecked parity`] : []),
    ...(moving > 0 ? [`shards of ${formatMany(moving, "chunk")} to be moved or rebuilt`] : []),
    ...(status.convertingRows ? ["small files are being converted"] : []),
  ];
  if (work.length > 0) return work.join("; ");
  if (waitsFor.length > 0) return "nothing can be done now";
  return current ? "the DataNodes are finishing" : "the DataNodes are counting";
}
