/**
 * Estimates from the DataNodes' reports how much space moves need. A hash spreads files and chunks over the partitions, so each
 * partition is taken to have the average size. The catalogue cannot tell: it lacks old versions and the trash, and it counts a
 * large file in the partition of its name. Pure.
 */

import { sumBy } from "../../base/arithmetic.ts";
import { groupBy } from "../../base/group-by.ts";
import type { NodeNumber } from "../../base/ids.ts";
import type { ClusterMap, NodeStatus } from "../../wire/messages.ts";
import { movesOf, withChangesEnded } from "../map/rebalance-plan.ts";
import { deadOf } from "../map/standing.ts";
import { upIn } from "../map/up-nodes.ts";
import { bytesOnDisk, logicalBytesOf, MOVE_HEADROOM, REPAIR_HEADROOM, spareBytes } from "./headroom.ts";
import { withHolders } from "./holders.ts";
import { fileSystemOf } from "./total-space.ts";

export type DiskReport = Pick<
  NodeStatus,
  "node" | "usedBytes" | "freeBytes" | "capacityBytes" | "shardBytes" | "savedBytes" | "fileSystem"
>;

/** A DataNode that cannot take its share. */
export interface Shortage {
  readonly node: NodeNumber;
  readonly needBytes: number;
  readonly roomBytes: number;
}

/** DataNodes on one file system measure its free space at different moments, so their reports may differ by this share. */
const SAME_DISK_TOLERANCE = 0.01;

/**
 * The space that one replica of a partition takes. `heldBytes` leaves out shards, because they do not move with a partition, and
 * is undefined for a DataNode that has not reported. `unreported` counts the replicas that are newer than the reports.
 */
export function averagePartitionBytes(
  map: ClusterMap,
  heldBytes: (node: NodeNumber) => number | undefined,
  unreported = 0,
): number {
  const up = upIn(map);
  const replicas = map.partitions.flatMap(
    ({ sets: [set] }) => set?.nodes.filter((node) => up.has(node) && heldBytes(node) !== undefined) ?? [],
  );
  // Leaving out the newest replicas errs on the safe side, by a factor of two at most.
  const count = Math.max(1, replicas.length - unreported, replicas.length / 2);
  return (
    Math.max(
      0,
      sumBy([...new Set(replicas)], (node) => heldBytes(node) ?? 0),
    ) / count
  );
}

/** The DataNodes that would reach their headroom before the data of `map` is where `target` places it. */
export function shortagesOf(map: ClusterMap, target: ClusterMap, reports: readonly DiskReport[]): readonly Shortage[] {
  const up = upIn(map);
  const known = reports.filter(({ node, usedBytes, freeBytes }) => up.has(node.number) && usedBytes + freeBytes > 0);
  const held = new Map(known.map((report) => [report.node.number, logicalBytesOf(report) - (report.shardBytes ?? 0)]));
  const partitionBytes = averagePartitionBytes(map, (node) => held.get(node));
  const ended = withChangesEnded(target);
  const moves = movesOf(ended);
  const arriving = counter(moves.flatMap(({ to }) => to.nodes));
  const leaving = counter(moves.flatMap(({ partition }) => ended.partitions[partition]?.sets[0]?.nodes ?? []));
  const placesNow = counter(map.storage?.holders ?? []);
  const placesThen = counter(withHolders(target, map).storage?.holders ?? []);
  const placeBytes = sumBy(known, ({ shardBytes = 0 }) => shardBytes) / Math.max(1, sumBy(known, placesNow));
  const headroom = deadOf(target).size > 0 ? REPAIR_HEADROOM : MOVE_HEADROOM;
  const assigned = counter(ended.partitions.flatMap(({ sets: [set] }) => set?.nodes ?? []));
  const growthOf = (report: DiskReport): number => {
    // What a DataNode holds beyond its share may be left from earlier moves, and is then reused or deleted.
    const surplusBytes = Math.max(0, (held.get(report.node.number) ?? 0) - assigned(report) * partitionBytes);
    const shardBytes = (placesThen(report) - placesNow(report)) * placeBytes;
    return bytesOnDisk(report, (arriving(report) - leaving(report)) * partitionBytes - surplusBytes + shardBytes);
  };
  return byDisk(known).flatMap((disk) =>
    disk.flatMap((report) => {
      // A move within one file system frees as much as it takes. Sharing is only a guess, so it never adds to the need.
      const needBytes = Math.round(Math.min(growthOf(report), sumBy(disk, growthOf)));
      const roomBytes = Math.max(0, Math.floor(spareBytes(report, headroom)));
      return needBytes > roomBytes ? [{ node: report.node.number, needBytes, roomBytes }] : [];
    }),
  );
}

/** Groups the DataNodes that share a file system, or seem to: they have the same free space, and their data fits on one disk. */
function byDisk(reports: readonly DiskReport[]): readonly (readonly DiskReport[])[] {
  const alike = groupBy(reports, ({ node, capacityBytes }) => `${node.hostId || node.number} ${capacityBytes}`);
  return [...alike.values()].flatMap((group) => {
    if (new Set(group.map((report) => fileSystemOf(report) ?? report.node.number)).size === 1) return [group];
    const free = group.map(({ freeBytes }) => freeBytes);
    const capacityBytes = group[0]?.capacityBytes ?? 0;
    const hasSameFree = Math.max(...free) - Math.min(...free) <= SAME_DISK_TOLERANCE * capacityBytes;
    const fitsOnOne = sumBy(group, ({ usedBytes }) => usedBytes) + Math.min(...free) <= capacityBytes;
    return hasSameFree && fitsOnOne ? [group] : group.map((report) => [report]);
  });
}

/** Returns a function that says how often a DataNode is in the list. */
function counter(numbers: readonly NodeNumber[]): (report: DiskReport) => number {
  const groups = groupBy(numbers, (number) => number);
  return ({ node }) => groups.get(node.number)?.length ?? 0;
}
