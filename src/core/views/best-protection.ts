/** Applies cluster/capacity/protection.ts to a running cluster, whose reports tell the file systems and their sizes. Pure. */
import { QdfsError } from "../base/errors.ts";
import { type NodeNumber, nodeName } from "../base/ids.ts";
import { andList } from "../base/text.ts";
import { whyCodeDoesNotFit } from "../cluster/capacity/domains.ts";
import { COPIES, type Protection, type ProtectionWish, planProtection } from "../cluster/capacity/protection.ts";
import { type Code, shardHoldersOf } from "../cluster/capacity/storage.ts";
import { withStorage } from "../cluster/capacity/storage-plan.ts";
import { fileSystemOf, holdableBytesOf } from "../cluster/capacity/total-space.ts";
import { fitWeights, weightOfSize } from "../cluster/capacity/weights.ts";
import { firstAssignment } from "../cluster/map/placement.ts";
import { placeable } from "../cluster/map/standing.ts";
import { type ClusterMap, NodeState, type NodeStatus, type StatusReply } from "../wire/generated/messages.ts";
import { layoutOf } from "./layout-figures.ts";

export interface BestProtection extends Omit<Protection, "codes"> {
  /** 0+0 stands for copies. */
  readonly code: Code;
}

/**
 * Of the codes that match the quorum, the one that holds the most on these disks wins. With a small disk, that may be a narrower
 * one, or copies.
 * @throws QdfsError CLUSTER_WAITING: the choice depends on a DataNode that has not reported
 */
export function bestProtection(map: ClusterMap, { nodes }: Pick<StatusReply, "nodes">, wish: ProtectionWish): BestProtection {
  const members = placeable(map);
  const heard = nodes.filter(({ node, usedBytes, freeBytes }) => node.state !== NodeState.DOWN && usedBytes + freeBytes > 0);
  const fileSystems = new Map(heard.map((report) => [report.node.number, fileSystemOf(report) ?? report.node.number]));
  const lacksSimd = nodes.some((report) => report.lacksSimd);
  const disks = members.map((node) => ({ ...node, fileSystem: fileSystems.get(node.number), lacksSimd }));
  const { codes, ...protection } = planProtection(disks, wish);
  if (wish.code !== undefined || codes.length === 0) return { ...protection, code: wish.code ?? COPIES };
  const silent = members.flatMap(({ number }) => (fileSystems.has(number) ? [] : [nodeName(number)]));
  if (silent.length > 0)
    throw new QdfsError("CLUSTER_WAITING", `the choice of an erasure code needs a report from ${andList(silent)}`);

  // The choice outlasts a rebuild, during which the partitions still name a lost disk.
  const policy = { ...map.policy, ...protection.quorum };
  const settled = { ...map, policy, partitions: firstAssignment(members, policy, map.partitions.length) };
  const rawBytes = holdableBytesOf(heard);
  let best = { code: COPIES, usableBytes: usableBytesOf(withStorage(settled, COPIES), heard) };
  for (const code of codes) {
    if ((rawBytes * code.k) / (code.k + code.m) <= best.usableBytes) break;
    if (whyCodeDoesNotFit(settled, code) !== undefined) continue;
    const planned = withStorage(settled, code);
    const usableBytes = sharesFileSystems(planned, fileSystems) ? 0 : usableBytesOf(planned, heard);
    if (usableBytes > best.usableBytes) best = { code, usableBytes };
  }
  return { ...protection, code: best.code };
}

function usableBytesOf(map: ClusterMap, nodes: readonly NodeStatus[]): number {
  const sizes = new Map(nodes.map(({ node, capacityBytes }) => [node.number, weightOfSize(capacityBytes)]));
  return layoutOf(map.weightsBySize ? fitWeights(map, sizes) : map, { nodes })?.protectedBytes ?? 0;
}

/** Placement does not know file systems, so it may put two replicas or shards of a file on one. */
function sharesFileSystems(map: ClusterMap, fileSystems: ReadonlyMap<NodeNumber, unknown>): boolean {
  return map.partitions
    .flatMap(({ sets }, partition) => [shardHoldersOf(map, partition), ...sets.map(({ nodes }) => nodes)])
    .some((nodes) => new Set(nodes.map((node) => fileSystems.get(node))).size < nodes.length);
}
