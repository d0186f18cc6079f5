/**
 * Estimates which further partitions fit on the DataNodes outside their headroom (cluster/capacity/headroom.ts). A hash spreads
 * files and chunks over the partitions, so each is taken to have the average size. If that is wrong, the DataNode itself stops
 * the copying.
 */

import type { NodeNumber } from "../../core/base/ids.ts";
import {
  bytesBeforePurging,
  bytesOnDisk,
  type DiskUsage,
  logicalBytesOf,
  MOVE_HEADROOM,
  MOVE_MARGINS,
  REPAIR_HEADROOM,
  spareBytes,
} from "../../core/cluster/capacity/headroom.ts";
import { averagePartitionBytes } from "../../core/cluster/capacity/room.ts";
import { moveSparesTrash } from "../../core/cluster/capacity/trash-first.ts";
import { joiningIn } from "../../core/cluster/map/rebalance-plan.ts";
import { deadOf } from "../../core/cluster/map/standing.ts";
import type { ClusterMap, HeartbeatRequest } from "../../core/wire/generated/messages.ts";

export type LastHeartbeat = (node: NodeNumber) => HeartbeatRequest | undefined;

/** How far a move may fill a disk, from the strictest limit to the most generous. */
export type SpaceLimit = "trash" | "move" | "repair";

const ROOM_BYTES: Readonly<Record<SpaceLimit, (usage: DiskUsage) => number>> = {
  trash: (usage) => bytesBeforePurging(usage, MOVE_MARGINS),
  move: (usage) => spareBytes(usage, MOVE_HEADROOM),
  repair: (usage) => spareBytes(usage, REPAIR_HEADROOM),
};

export class MoveBudget {
  readonly #map: ClusterMap;
  readonly #heartbeat: LastHeartbeat;
  readonly #dead: ReadonlySet<NodeNumber>;
  readonly #requested: boolean;
  readonly partitionBytes: number;
  /** For each DataNode, the number of partitions that its heartbeat may not show yet. */
  readonly #arriving = new Map<NodeNumber, number>();

  /** `justJoined` names a DataNode once for each partition that it has received too recently for its heartbeat. */
  constructor(map: ClusterMap, heartbeat: LastHeartbeat, justJoined: readonly NodeNumber[], requested: boolean) {
    this.#requested = requested;
    this.#map = map;
    this.#heartbeat = heartbeat;
    this.#dead = deadOf(map);
    const heldBytes = (node: NodeNumber): number | undefined => {
      const report = heartbeat(node);
      return report && logicalBytesOf(report) - (report.storage?.shardBytes ?? 0);
    };
    this.partitionBytes = averagePartitionBytes(map, heldBytes, justJoined.length);
    this.#charge([...justJoined, ...map.partitions.flatMap(joiningIn)]);
  }

  /** Whether not even one partition fits on the DataNode. Moves in progress do not count, so this lasts until space is freed. */
  lacksRoom(node: NodeNumber, limit: SpaceLimit): boolean {
    return !this.#fits(node, 1, limit);
  }

  /** Reserves the space for a partition on the DataNodes that join it. Returns false if it does not fit now. */
  reserve(partition: number, joining: readonly NodeNumber[]): boolean {
    const limit = this.limitOf(partition);
    if (!joining.every((node) => this.#fits(node, 1 + (this.#arriving.get(node) ?? 0), limit))) return false;
    this.#charge(joining);
    return true;
  }

  #charge(nodes: readonly NodeNumber[]): void {
    for (const node of nodes) this.#arriving.set(node, 1 + (this.#arriving.get(node) ?? 0));
  }

  /** Replacing a replica that was declared dead gets more space, because a new disk must take all that the old one had. */
  limitOf(partition: number): SpaceLimit {
    if (moveSparesTrash(this.#map, partition, this.#requested)) return "trash";
    return this.#map.partitions[partition]?.sets[0]?.nodes.some((replica) => this.#dead.has(replica)) ? "repair" : "move";
  }

  #fits(node: NodeNumber, count: number, limit: SpaceLimit): boolean {
    const usage = this.#heartbeat(node);
    return usage === undefined || bytesOnDisk(usage, count * this.partitionBytes) <= ROOM_BYTES[limit](usage);
  }
}
