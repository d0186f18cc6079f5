/** Estimates how much space erasure coding saves in the whole cluster. Pure. */
import type { ClusterMap, StatusReply } from "../../wire/generated/messages.ts";
import { storedBytesOf } from "./compression.ts";
import { inlineBytesPerReplica } from "./thin-rows.ts";

/** What the cluster's files take on disks, as a share of what they would take as copies. */
export function shareOnDisks(map: ClusterMap, status: Pick<StatusReply, "storage" | "files" | "bytes" | "savedBytes">): number {
  const { storage, files } = status;
  if (!storage) return 1;
  const bytes = storedBytesOf(status);
  const { copyBytes, shardBytes, codedBytes } = storage;
  const chunksAsCopiesBytes = copyBytes + map.policy.n * codedBytes;
  // Nobody counts the small files separately, so they are taken to be the rest, and to have the average size.
  const averageBytes = Math.max(1, Math.round(bytes / Math.max(1, files)));
  const rowShare = inlineBytesPerReplica(map, averageBytes) / averageBytes;
  const smallAsCopiesBytes = rowShare === 1 ? 0 : Math.max(0, map.policy.n * bytes - chunksAsCopiesBytes);
  const asCopiesBytes = chunksAsCopiesBytes + smallAsCopiesBytes;
  if (asCopiesBytes === 0 || shardBytes + smallAsCopiesBytes === 0) return 1;
  return (copyBytes + shardBytes + rowShare * smallAsCopiesBytes) / asCopiesBytes;
}
