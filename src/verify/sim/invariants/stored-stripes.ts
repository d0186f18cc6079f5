/** What must hold for stripes some time after the faults: chunks are stored as the map specifies, and no other shard is left. */
import { checksumOf } from "../../../core/base/checksum.ts";
import { type ChunkId, nodeName } from "../../../core/base/ids.ts";
import { codeFor, isSameCode, shardHoldersOf } from "../../../core/cluster/capacity/storage.ts";
import { chunkPartitionOf, configurationOf, replicasOf } from "../../../core/cluster/map/map.ts";
import { decodeData } from "../../../core/erasure/reed-solomon.ts";
import { roleForChunk } from "../../../core/register/holdings.ts";
import type { Stripe } from "../../../core/wire/generated/messages.ts";
import {
  awaitsScrub,
  checksumOfShard,
  chunkOfShard,
  hasSameShards,
  NO_HOLDER,
  shardBytesOf,
  shardName,
} from "../../../core/wire/stripe.ts";
import type { Disk } from "../disk.ts";
import type { DiskView } from "./disk-view.ts";
import { holdersOfShard } from "./stripes.ts";

const ALL = Number.MAX_SAFE_INTEGER;

/** Why a stripe cannot stand in for a copy with this checksum. Undefined if it can. */
export function validateStripe(view: DiskView, chunk: ChunkId, stripe: Stripe, checksum: string): string | undefined {
  if (stripe.checksum !== checksum) return "a stripe of other bytes";
  let whole = 0;
  for (const [place, node] of stripe.holders.entries()) {
    const [holder, shard] = [view.diskOfNode(node), shardName(chunk, stripe, place)];
    if (holder === undefined) continue;
    const bytes = holder.store.shardBytes(shard) === undefined ? undefined : holder.files.peek(shard);
    if (bytes === undefined || checksumOf(bytes) !== checksumOfShard(shard)) return `a stripe with a bad shard ${place}`;
    whole += 1;
  }
  return whole < stripe.k ? `a stripe of ${whole} shards` : undefined;
}

/**
 * Describes a chunk that a replica does not store as the map specifies. A chunk may stay so while a holder is unassigned or gone,
 * and in the cases of P58: a step waits for a replica that is gone, or a writer's wrong parity has lost the chunk.
 */
export function notAsWished(view: DiskView): string | undefined {
  const { map } = view;
  for (const { number } of map.nodes) {
    const disk = view.diskOfNode(number);
    if (disk?.store.isFlushing) return `${nodeName(number)} is writing`;
    for (const { chunk, sizeBytes } of disk?.store.chunksAfter("", ALL) ?? []) {
      const problem = disk && roleForChunk(map, number, chunk) === "serving" && validateWish(view, disk, chunk, sizeBytes);
      if (problem && !isLostByItsWriter(view, chunk)) return `${nodeName(number)} has ${problem} of ${chunk}`;
    }
  }
  return undefined;
}

function validateWish(view: DiskView, { files, store }: Disk, chunk: ChunkId, sizeBytes: number): string | undefined {
  const { map } = view;
  const [code, recorded] = [codeFor(map, sizeBytes), store.stripeOf(chunk)];
  const hasOtherCode = recorded !== undefined && !isSameCode(recorded.stripe, code);
  if (hasOtherCode && (code === undefined || recorded.hasCopy)) return "a stripe of an earlier code";
  const wanted = shardHoldersOf(map, chunkPartitionOf(map, chunk));
  if (code === undefined || wanted.some((node) => view.diskOfNode(node) === undefined)) return undefined;
  const replicas = disksOfReplicas(view, chunk);
  const mustEncode = recorded === undefined || hasOtherCode;
  const waitsForReplica = mustEncode && map.storage?.directShards !== undefined && replicas.includes(undefined);
  if (hasOtherCode) return waitsForReplica ? undefined : "a stripe of another code";
  if (files.peek(chunk) !== undefined) return waitsForReplica ? undefined : "a copy";
  if (recorded === undefined) return undefined; // a damaged copy; convergence.ts knows whether anybody needs it
  const { stripe } = recorded;
  if (!Bun.deepEquals(stripe.holders, wanted)) return `shards at ${stripe.holders} instead of ${wanted}`;
  if (replicas.every((disk) => disk !== undefined)) {
    if (stripe.unchecked) return "an unchecked stripe";
    if (awaitsScrub(stripe)) return "a stripe that no scrub has checked";
    const isOnly = replicas.every((disk) => hasSameShards(disk.store.stripeOf(chunk)?.stripe ?? stripe, stripe));
    if (!isOnly) return "one of two different stripes";
  }
  return validateStripe(view, chunk, stripe, stripe.checksum);
}

function disksOfReplicas(view: DiskView, chunk: ChunkId): readonly (Disk | undefined)[] {
  const { map } = view;
  return replicasOf(configurationOf(map, chunkPartitionOf(map, chunk))).map((node) => view.diskOfNode(node));
}

/** Whether all that the replicas have of the chunk is an unchecked stripe with exactly k shards left, which give other bytes. */
function isLostByItsWriter(view: DiskView, chunk: ChunkId): boolean {
  const disks = view.map.nodes.flatMap(({ number }) => view.diskOfNode(number) ?? []);
  const isSpoiled = (stripe: Stripe): boolean => {
    const left = new Map<number, Uint8Array>();
    for (const [place, checksum] of stripe.checksums.entries()) {
      const found = disks.flatMap(({ files }) => files.peek(shardName(chunk, stripe, place)) ?? []);
      const intact = found.find((bytes) => checksumOf(bytes) === checksum);
      if (intact !== undefined) left.set(place, intact);
    }
    if (left.size !== stripe.k) return false;
    const data = Array.from({ length: stripe.k }, () => new Uint8Array(shardBytesOf(stripe)));
    decodeData(left, new Map(data.entries()));
    return checksumOf(Buffer.concat(data).subarray(0, stripe.sizeBytes)) !== stripe.checksum;
  };
  return disksOfReplicas(view, chunk).every((disk) => {
    if (disk === undefined || disk.store.rowsOfChunk(chunk).length === 0) return true;
    const stripe = disk.store.stripeOf(chunk)?.stripe;
    return stripe?.unchecked === true && isSpoiled(stripe);
  });
}

/** Describes a shard that no replica needs. A replica whose disk is gone keeps it from being deleted (P42). */
export function unneededShard(view: DiskView): string | undefined {
  const { map } = view;
  for (const { number } of map.nodes) {
    for (const { shard } of view.diskOfNode(number)?.store.shardsAfter("", ALL) ?? []) {
      const chunk = chunkOfShard(shard);
      const isKept = replicasOf(configurationOf(map, chunkPartitionOf(map, chunk))).some((node) => {
        const disk = view.diskOfNode(node);
        const stripe = disk?.store.stripeOf(chunk)?.stripe;
        const holders = stripe === undefined ? [] : holdersOfShard(stripe, shard);
        return disk === undefined || holders.includes(number) || holders.includes(NO_HOLDER);
      });
      if (!isKept) return `${nodeName(number)} still holds ${shard}`;
    }
  }
  return undefined;
}
