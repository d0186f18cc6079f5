/** Whether a put can fit into the cluster, if automatic purging takes all that it may (P60). In doubt, it can. Pure. */
import { sumBy } from "../../base/arithmetic.ts";
import { type ClusterMap, NodeState, type StatusReply } from "../../wire/generated/messages.ts";
import { storedBytesOf } from "./compression.ts";
import { diskBytesPerByte } from "./storage.ts";
import { holdableBytesOf, roomBytesOf } from "./total-space.ts";
import { fittingBytesOf } from "./usable-space.ts";

export type SpaceStatus = Pick<StatusReply, "nodes" | "bytes" | "savedBytes" | "garbage" | "storage">;

/** `oldBytes` is what the trash and the old versions take on all disks. It is infinite if that is unknown. */
export function largestPutBytes(map: ClusterMap, status: SpaceStatus, oldBytes: number): number {
  const { nodes, garbage, storage } = status;
  const heard = nodes.filter(({ node, usedBytes, freeBytes }) => node.state !== NodeState.DOWN && usedBytes + freeBytes > 0);
  if (heard.length === 0) return Number.POSITIVE_INFINITY;
  const usedBytes = sumBy(heard, (node) => node.usedBytes);
  const compression = 1 + sumBy(heard, (node) => node.savedBytes ?? 0) / Math.max(1, usedBytes);
  // It is unknown in which form chunks are stored while disks are missing, but each byte needs room once.
  if (heard.length < nodes.length) return compression * holdableBytesOf(heard);
  // The first estimate misses garbage that nobody has counted yet, and the second that copies of files share their chunks.
  const leavingBytes =
    oldBytes + (garbage?.orphanBytes ?? 0) + (garbage?.uploadBytes ?? 0) + (storage?.k ? storage.copyBytes : 0);
  const byOldData = compression * fittingBytesOf(map, heard, roomBytesOf) + leavingBytes / diskBytesPerByte(map);
  const wholeBytes = compression * fittingBytesOf(map, heard, holdableBytesOf);
  return Math.floor(Math.min(wholeBytes, Math.max(byOldData, wholeBytes - storedBytesOf(status))));
}
