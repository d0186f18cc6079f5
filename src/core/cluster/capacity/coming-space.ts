/** The space that an erasure code frees: how much of a full disk encoding may borrow, and what users are told meanwhile. Pure. */

import { QdfsError } from "../../base/errors.ts";
import type { NodeNumber } from "../../base/ids.ts";
import { shellCommand } from "../../base/shell.ts";
import { formatDuration } from "../../base/units.ts";
import { FREE_BYTES_MIN } from "../../limits.ts";
import type { ClusterMap } from "../../wire/generated/messages.ts";
import { isReplica } from "../map/map.ts";
import { type DiskUsage, ENCODING_HEADROOM, spareBytes } from "./headroom.ts";
import { type Code, formatCode, shortestDropTimeMs } from "./storage.ts";

/** Encoding never takes this last part of a disk, because the database needs it to record that copies were dropped. */
export const ENCODING_FREE_BYTES_MIN = FREE_BYTES_MIN / 4;

/** The copies on one disk that shards will replace, and the part of them whose shards are complete. */
export interface PendingCopies {
  readonly waitingBytes: number;
  readonly droppingBytes: number;
}

/** Whether the map gives this DataNode fewer bytes of shards than of copies. */
export function codeFreesSpace({ storage, partitions }: ClusterMap, node: NodeNumber): boolean {
  if (!storage) return false;
  const places = storage.holders.filter((holder) => holder === node).length;
  return places < storage.k * partitions.filter((configuration) => isReplica(configuration, node)).length;
}

/**
 * How many bytes of new shards a DataNode takes for encoding. It leaves room for clients while copies wait to be dropped. But a
 * disk that is fuller than that would never begin. So it lends that room, and most of the space that it keeps free, until enough
 * copies are waiting to repay the loan. Each waiting period then frees more space than the one before.
 */
export function encodingRoomBytes(map: ClusterMap, node: NodeNumber, usage: DiskUsage, pending: PendingCopies): number {
  const writableBytes = usage.freeBytes - FREE_BYTES_MIN;
  const dropsAtOnce = shortestDropTimeMs(map.storage) === 0;
  const enoughBytes = Math.max(2 * writableBytes, Math.min(FREE_BYTES_MIN, usage.usedBytes / 8));
  if ((dropsAtOnce || pending.droppingBytes <= enoughBytes) && codeFreesSpace(map, node))
    return writableBytes + Math.min(pending.waitingBytes, FREE_BYTES_MIN - ENCODING_FREE_BYTES_MIN);
  return dropsAtOnce ? writableBytes : spareBytes(usage, ENCODING_HEADROOM);
}

/** Says when the copies that wait for their time are dropped, and how to get their space sooner. `copies` names them. */
export function formatComingSpace(storage: Code & { readonly dropCopiesAfterMs: number }, copies: string): string {
  const when = `space is coming: ${copies} will be dropped within ${formatDuration(storage.dropCopiesAfterMs)}`;
  const command = shellCommand`qdfs storage set ${formatCode(storage)} --drop-copies-after auto`;
  return `${when}. To drop them as soon as a disk needs their space, run \`${command}\`, and take no disk snapshots meanwhile`;
}

/** Adds a DataNode's advice to the message of STORAGE_FULL, because S3 clients see nothing but the message. */
export function withComingSpace<Failure>(error: Failure, comingSpace: string | undefined): Failure | QdfsError {
  if (comingSpace === undefined || !(error instanceof QdfsError) || error.code !== "STORAGE_FULL") return error;
  return new QdfsError(error.code, `${error.message}; ${comingSpace}`, { ...error.details, comingSpace });
}
