/** What a quorum tolerates and how much space it takes, for `qdfs quorum` and the web console. Pure. */
import { formatSize } from "../base/units.ts";
import { addedBytesOf } from "../cluster/capacity/room.ts";
import { totalSpaceOf } from "../cluster/capacity/total-space.ts";
import { asReported } from "../cluster/health/health.ts";
import { movesOf, withChangesEnded } from "../cluster/map/rebalance-plan.ts";
import { placeable } from "../cluster/map/standing.ts";
import { upIn } from "../cluster/map/up-nodes.ts";
import type { QuorumSpec } from "../cluster/quorum/quorum-spec.ts";
import { type Tolerance, toleranceOf } from "../register/tolerance.ts";
import type { ClusterMap, StatusReply } from "../wire/generated/messages.ts";
import { formatTolerance } from "./tolerance.ts";

export interface QuorumEffects {
  /** How many more DataNodes may fail, whichever they are, while all files can be read. Negative: some cannot be read now. */
  readonly readsTolerate: number;
  readonly writesTolerate: number;
  readonly tolerance: Tolerance;
  /** What all disks hold together. Null while a DataNode does not report. */
  readonly diskBytes: number | null;
}

/** The effects of the current replicas, or those of `wanted` once it is in force. DataNodes that are down count as failed. */
export function quorumEffects(stored: ClusterMap, status: StatusReply, wanted?: QuorumSpec): QuorumEffects {
  const map = asReported(stored, status);
  const target = wanted && { ...map, policy: { ...map.policy, ...wanted } };
  const up = upIn(map);
  const tolerance = toleranceOf(target ? afterMoves(target) : map, status, up);
  const { reads, writes } = tolerance.dataNodes;
  const reports = status.nodes.filter(({ node, version }) => up.has(node.number) && version !== "");
  const isKnown = placeable(map).every(({ number }) => reports.some(({ node }) => node.number === number));
  const diskBytes = totalSpaceOf(reports).usedBytes + (target ? addedBytesOf(map, target, reports) : 0);
  return { readsTolerate: reads, writesTolerate: writes, tolerance, diskBytes: isKnown ? Math.max(0, diskBytes) : null };
}

function afterMoves(target: ClusterMap): ClusterMap {
  const ended = withChangesEnded(target);
  const moves = new Map(movesOf(ended).map(({ partition, to }) => [partition, [to]]));
  return { ...ended, partitions: ended.partitions.map((one, at) => ({ ...one, sets: moves.get(at) ?? one.sets })) };
}

export function formatEffects({ tolerance, diskBytes }: QuorumEffects): string {
  const { reads, writes } = tolerance.dataNodes;
  const failing = reads < 0 ? "some reads fail; " : writes < 0 ? "some writes fail; " : "";
  const space = diskBytes === null ? "" : `; the disks hold about ${formatSize(diskBytes)}`;
  return `${failing}${formatTolerance(tolerance)}${space}`;
}
