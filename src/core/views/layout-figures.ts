/**
 * What the disks of a running cluster give: the usable space, and how many of them may fail. A disk is a file system here, so
 * DataNodes that share one also share its space and its failure. Pure.
 */
import type { Code } from "../cluster/capacity/storage.ts";
import { fittingCode } from "../cluster/capacity/storage-plan.ts";
import { fileSystemOf, holdableBytesOf } from "../cluster/capacity/total-space.ts";
import { spaceLimitsOf, type UsableSpace, usableSpaceOf } from "../cluster/capacity/usable-space.ts";
import { placeable } from "../cluster/map/standing.ts";
import { MIB } from "../limits.ts";
import { toleranceOf, withoutOutage } from "../register/tolerance.ts";
import { type ClusterMap, NodeState, type NodeStatus, type StatusReply } from "../wire/generated/messages.ts";

export interface Layout extends UsableSpace {
  readonly dataNodes: number;
  readonly fileSystems: number;
  /** What the DataNodes hold, and can still write. */
  readonly rawBytes: number;
  /** These four summarize `toleranceOf` for scripts. */
  readonly failuresWithoutLoss: number;
  readonly failuresWithoutOutage: number;
  readonly limitedBySuperNodes: boolean;
  readonly limitedByStripes: boolean;
  /** An erasure code that gives more space, and survives as many failures. */
  readonly moreSpace: (Code & { readonly usableBytes: number }) | null;
}

/** What the logs of the databases take on a disk once clients write. No DataNode reports it as used. */
const LOGS_BYTES = 8 * MIB;

type Reports = Pick<StatusReply, "nodes" | "supernodes" | "storage">;

/** Undefined while a member is down or has not reported its disk, or the cluster has too few members. */
export function layoutOf(map: ClusterMap, status: Reports): Layout | undefined {
  const members = new Set(placeable(map).map(({ number }) => number));
  const reports = status.nodes.filter(
    ({ node, usedBytes, freeBytes }) => node.state !== NodeState.DOWN && usedBytes + freeBytes > 0,
  );
  const staying = reports.filter(({ node }) => members.has(node.number));
  if (map.partitions.length === 0 || staying.length < Math.max(members.size, map.policy.n)) return undefined;
  const disks = [...Map.groupBy(staying, diskOf).values()];
  const tolerance = toleranceOf(map, status, new Set(reports.map(({ node }) => node.number)));
  const limits = spaceLimitsOf(staying, (disk) => holdableBytesOf(disk) - LOGS_BYTES);
  const space = usableSpaceOf(map, limits);
  // The placement does not know file systems, so a code could put too many shards on a shared one.
  const code = disks.length === staying.length && !staying.some(({ lacksSimd }) => lacksSimd) ? fittingCode(map) : undefined;
  const coded = code && usableSpaceOf({ ...map, storage: { ...code, dropCopiesAfterMs: 0, holders: [] } }, limits);
  return {
    dataNodes: staying.length,
    fileSystems: disks.length,
    rawBytes: holdableBytesOf(staying),
    ...space,
    failuresWithoutLoss: Math.max(0, tolerance.disks.loss),
    failuresWithoutOutage: withoutOutage(tolerance.disks),
    limitedBySuperNodes: tolerance.limitedBySuperNodes,
    limitedByStripes: tolerance.limitedByStripes,
    moreSpace:
      coded && coded.protectedBytes > space.protectedBytes && coded.usableBytes > space.usableBytes
        ? { ...code, usableBytes: coded.usableBytes }
        : null,
  };
}

function diskOf(report: NodeStatus): string {
  return fileSystemOf(report) ?? String(report.node.number);
}
