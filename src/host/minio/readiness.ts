/** Tells from a cluster's status whether MinIO's data may be copied into it, and whether the originals may be deleted. Pure. */
import { nodeName } from "../../core/base/ids.ts";
import { andList } from "../../core/base/text.ts";
import { standingOf } from "../../core/cluster/map/standing.ts";
import { NodeState, type NodeStatus, Standing, type StatusReply } from "../../core/wire/generated/messages.ts";

/** The sizes are 0 until the DataNode's first heartbeat. */
export function hasReportedSpace({ node, freeBytes, usedBytes }: NodeStatus): boolean {
  return node.state !== NodeState.DOWN && freeBytes + usedBytes > 0;
}

/** What keeps writes from reaching all their disks. Undefined if nothing does. */
export function findAwaitedDisks({ nodes, rebalance }: StatusReply): string | undefined {
  const away = nodes.filter((status) => standingOf(status.node) !== Standing.DEAD && !hasReportedSpace(status));
  if (away.length > 0) return andList(away.map(({ node }) => nodeName(node.number)));
  return rebalance ? "the rebalancing to finish" : undefined;
}

/** What the cluster still has to do before its data is fully redundant. Undefined if it knows of nothing. */
export function findAwaitedRedundancy(status: StatusReply): string | undefined {
  const { storage } = status;
  const disks = findAwaitedDisks(status);
  if (disks !== undefined || !storage?.k) return disks;
  if (storage.moving + storage.waitingPlaces > 0) return "missing shards to be rebuilt";
  return !storage.current || storage.uncheckedBytes ? "the DataNodes to check the parity" : undefined;
}
