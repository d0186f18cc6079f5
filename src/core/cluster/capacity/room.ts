/**
 * Estimates from the DataNodes' reports how much space moves need. A hash spreads files and chunks over the partitions, so each
 * partition is taken to have the average size. The catalogue cannot tell: it lacks old versions and the trash, and it counts a
 * large file in the partition of its name. Pure.
 */

import { sumBy } from "../../base/arithmetic.ts";
import { type NodeNumber, nodeName } from "../../base/ids.ts";
import { formatSize } from "../../base/units.ts";
import {
  type ClusterMap,
  NodeState,
  type NodeStatus,
  type SetStorageReply,
  Standing,
  type StatusReply,
} from "../../wire/generated/messages.ts";
import { NO_ADDRESS } from "../map/map.ts";
import { replicasFor } from "../map/placement.ts";
import { type Move, movesOf, withChangesEnded } from "../map/rebalance-plan.ts";
import { deadOf, placeable } from "../map/standing.ts";
import { upIn } from "../map/up-nodes.ts";
import { ADDING_GUIDE } from "./adding-guide.ts";
import { storedBytesOf } from "./compression.ts";
import {
  bytesBeforePurging,
  bytesOnDisk,
  logicalBytesOf,
  MOVE_HEADROOM,
  REPAIR_HEADROOM,
  REPAIR_MARGINS,
  spareBytes,
} from "./headroom.ts";
import { withHolders } from "./holders.ts";
import { formatCode, isSameCode, shortestDropTimeMs } from "./storage.ts";
import { thickeningBytes, thinBytesMin, thinPiecesOf } from "./thin-rows.ts";
import { fileSystemOf } from "./total-space.ts";
import { plannedReplicas } from "./weights.ts";

export type DiskReport = Pick<
  NodeStatus,
  | "node"
  | "usedBytes"
  | "freeBytes"
  | "capacityBytes"
  | "shardBytes"
  | "rowBytes"
  | "savedBytes"
  | "fileSystem"
  | "leftoverPartitions"
>;

/** A DataNode that cannot take its share. */
export interface Shortage {
  readonly node: NodeNumber;
  readonly needBytes: number;
  readonly roomBytes: number;
}

/** How much data a change adds to a DataNode, before compression. */
export type Growth = (report: DiskReport) => number;

/** DataNodes on one file system measure its free space at different moments, so their reports may differ by this share. */
const SAME_DISK_TOLERANCE = 0.01;
const DISKS_SHOWN_MAX = 3;
const SERVING = { standing: Standing.MEMBER, state: NodeState.UP, held: false, vacated: "" } as const;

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
  const headroom = deadOf(target).size > 0 ? REPAIR_HEADROOM : MOVE_HEADROOM;
  return exceeding(map, reports, growthByMoves(map, target, reports, "end"), (report) => spareBytes(report, headroom));
}

/** How much more the disks hold together once the data is where `target` places it, instead of where `map` does. */
export function addedBytesOf(map: ClusterMap, target: ClusterMap, reports: readonly DiskReport[]): number {
  const [then, now] = [growthByMoves(map, target, reports, "end"), growthByMoves(map, map, reports, "end")];
  return Math.round(sumBy(reporting(map, reports), (report) => bytesOnDisk(report, then(report) - now(report))));
}

/** The DataNodes that this growth would bring to automatic purging, or so close that the estimate cannot tell. */
export function purgingAfter(map: ClusterMap, reports: readonly DiskReport[], growth: Growth): readonly Shortage[] {
  return map.policy.autoPurge ? exceeding(map, reports, growth, (report) => bytesBeforePurging(report, REPAIR_MARGINS)) : [];
}

/**
 * The same for the moves to `target`. A DataNode deletes what it hands on only later, so its peak counts. Only the rebuild of
 * copies avoids that peak (room-plan.ts).
 */
export function purgingByMoves(map: ClusterMap, target: ClusterMap, reports: readonly DiskReport[]): readonly Shortage[] {
  const avoidsPeak = deadOf(target).size > 0 && !map.storage;
  return purgingAfter(map, reports, growthByMoves(map, target, reports, avoidsPeak ? "end" : "peak"));
}

/** The map in which new disks of the same size have replaced these DataNodes. It is only good for estimates. */
export function withSuccessors(map: ClusterMap, numbers: readonly NodeNumber[]): ClusterMap {
  const successors = map.nodes
    .filter(({ number, grpc }) => numbers.includes(number) && grpc !== NO_ADDRESS)
    .map((node, at) => ({ ...node, ...SERVING, number: map.nextNode + at }));
  const nodes = map.nodes.map((node) => (numbers.includes(node.number) ? { ...node, standing: Standing.DEAD } : node));
  return { ...map, nodes: [...nodes, ...successors] };
}

export function formatPurging(shortages: readonly Shortage[]): string {
  const what = `this will probably purge the oldest deleted files and old versions to make room: ${formatShortages(shortages)}`;
  return `${what}. To keep them, add a disk (${ADDING_GUIDE}), or restart with --auto-purge off`;
}

export function formatShortages(shortages: readonly Shortage[]): string {
  const more = shortages.length > DISKS_SHOWN_MAX ? `; and ${shortages.length - DISKS_SHOWN_MAX} more` : "";
  return `${shortages.slice(0, DISKS_SHOWN_MAX).map(formatShortage).join("; ")}${more}`;
}

function formatShortage({ node, needBytes, roomBytes }: Shortage): string {
  return `${nodeName(node)} would get about ${formatSize(needBytes)}, but can take ${formatSize(roomBytes)}`;
}

/** The size of the data that a DataNode gets if it takes the place of this one. */
export function shareBytesOf(map: ClusterMap, reports: readonly DiskReport[], number: NodeNumber): number {
  const nodes = map.nodes.map((node) => (node.number === number ? { ...node, ...SERVING } : node));
  const target = withHolders({ ...map, nodes });
  const { partitionBytes, placeBytes } = unitSizes(map, reports);
  const members = placeable(target);
  const copies = Math.min(map.policy.n, members.length);
  const partitions = map.partitions.filter((_, partition) => replicasFor(members, partition, copies).includes(number));
  const places = target.storage?.holders.filter((holder) => holder === number) ?? [];
  return partitions.length * partitionBytes + places.length * placeBytes;
}

/**
 * The most that a change of the erasure code adds, for chunks of `chunkBytes` in total. Shards of another code are replaced chunk
 * by chunk (P78). The shards of a copy lie beside it until it is dropped.
 */
export function growthByRecoding(map: ClusterMap, target: ClusterMap, chunkBytes: number): Growth {
  const [from, to] = [map.storage, target.storage];
  if (from && isSameCode(from, to)) return () => 0;
  const replicas = counter(map.partitions.flatMap(({ sets: [set] }) => set?.nodes ?? []));
  const places = counter(to?.holders ?? []);
  const partitionBytes = chunkBytes / Math.max(1, map.partitions.length);
  return (report) => {
    const copyBytes = replicas(report) * partitionBytes;
    const shardBytes = to ? (places(report) * partitionBytes) / to.k : 0;
    const keptBytes = to && (from || shortestDropTimeMs(to) === 0) ? 0 : copyBytes;
    const rowBytes = thickeningBytes(map, target, report.rowBytes ?? 0);
    return rowBytes + keptBytes + shardBytes - (from ? (report.shardBytes ?? 0) : copyBytes);
  };
}

/**
 * What the disks hold now, and once all data has the quorum and the code of `target`. `chunkBytes` is the size of all chunks, and
 * `diskBytes` what they take now. Chunks that are too small for the code in force stay copies, unless only `target` codes small
 * files.
 */
export function estimateLayout(
  map: ClusterMap,
  target: ClusterMap,
  status: { readonly nodes: readonly DiskReport[] } & Partial<Pick<StatusReply, "storage" | "files" | "bytes" | "savedBytes">>,
  { chunkBytes = 0, diskBytes = 0 }: Pick<SetStorageReply, "chunkBytes" | "diskBytes">,
): { readonly usedBytes: number; readonly neededBytes: number; readonly shortages: readonly Shortage[] } {
  const { nodes: reports, storage, files = 0 } = status;
  const known = reporting(map, reports);
  const codesMore = Boolean(target.storage?.codesSmallFiles && !map.storage?.codesSmallFiles);
  // With a time that the owner has chosen, the copies stay even on a full disk, so there must be room for them.
  const dropsSmallCopies = codesMore && shortestDropTimeMs(target.storage) === 0;
  const { copyBytes = 0, waitingBytes = 0 } = map.storage && storage?.current && !dropsSmallCopies ? storage : {};
  const smallBytes = Math.max(0, copyBytes / map.policy.n - waitingBytes);
  const rowBytes = Math.max(0, sumBy(known, logicalBytesOf) - diskBytes) / map.policy.n;
  const [piecesNow, piecesThen] = [thinPiecesOf(map), thinPiecesOf(target)];
  // At least this much content is in rows that are large enough to be thinned, however the sizes of the files are spread.
  const inlineBytes = Math.min(storedBytesOf(status) - chunkBytes, rowBytes * piecesNow);
  const thinBytes = Math.max(0, inlineBytes - files * thinBytesMin(map.policy));
  const savedBytes = thinBytes * Math.max(0, 1 / piecesNow - 1 / piecesThen);
  const copiedBytes = rowBytes + thickeningBytes(map, target, rowBytes) - savedBytes + smallBytes;
  const largeBytes = Math.max(0, chunkBytes - smallBytes);
  const replicas = counter(plannedReplicas(target).flat());
  const places = target.storage ? counter(target.storage.holders) : replicas;
  const isSame =
    target.policy.n === map.policy.n &&
    formatCode(target.storage) === formatCode(map.storage) &&
    !codesMore &&
    piecesNow === piecesThen;
  const heldThen = (report: DiskReport): number =>
    (replicas(report) * copiedBytes + (places(report) * largeBytes) / (target.storage?.k ?? 1)) / (map.partitions.length || 1);
  const growth: Growth = (report) => (isSame && storage?.settled !== false ? 0 : heldThen(report) - logicalBytesOf(report));
  const usedBytes = sumBy(known, (report) => report.usedBytes);
  return {
    usedBytes,
    neededBytes: Math.round(usedBytes + sumBy(known, (report) => bytesOnDisk(report, growth(report)))),
    shortages: isSame ? [] : exceeding(map, reports, growth, (report) => spareBytes(report, MOVE_HEADROOM)),
  };
}

function reporting(map: ClusterMap, reports: readonly DiskReport[]): readonly DiskReport[] {
  const up = upIn(map);
  return reports.filter(({ node, usedBytes, freeBytes }) => up.has(node.number) && usedBytes + freeBytes > 0);
}

/** The size of a DataNode's data without its shards. */
function heldBytesOf(report: DiskReport): number {
  return logicalBytesOf(report) - (report.shardBytes ?? 0);
}

/**
 * The average size of one replica of a partition, and of its shards at one position. Data that is left from earlier moves is
 * gone in the end. It still counts for a peak, because further moves postpone its deletion.
 */
function unitSizes(
  map: ClusterMap,
  reports: readonly DiskReport[],
  at: "peak" | "end" = "end",
): Readonly<Record<"partitionBytes" | "placeBytes", number>> {
  const known = reporting(map, reports);
  const replicas = counter(map.partitions.flatMap(({ sets: [set] }) => set?.nodes ?? []));
  const ownShare = (report: DiskReport): number =>
    at === "end" && report.leftoverPartitions ? replicas(report) / (replicas(report) + report.leftoverPartitions) : 1;
  const held = new Map(known.map((report) => [report.node.number, heldBytesOf(report) * ownShare(report)]));
  const places = sumBy(known, counter(map.storage?.holders ?? []));
  return {
    partitionBytes: averagePartitionBytes(map, (node) => held.get(node)),
    placeBytes: sumBy(known, ({ shardBytes = 0 }) => shardBytes) / Math.max(1, places),
  };
}

/** What the moves add that bring the data of `map` to where `target` places it. */
function growthByMoves(map: ClusterMap, target: ClusterMap, reports: readonly DiskReport[], at: "peak" | "end"): Growth {
  const { partitionBytes, placeBytes } = unitSizes(map, reports, at);
  const ended = withChangesEnded(target);
  const moves = movesOf(ended);
  const arriving = counter(moves.flatMap(({ to }) => to.nodes));
  const replicasOf = ({ partition, to }: Move): readonly NodeNumber[] =>
    ended.partitions[partition]?.sets[0]?.nodes.filter((node) => at === "end" || to.nodes.includes(node)) ?? [];
  const leaving = counter(moves.flatMap(replicasOf));
  const holders = withHolders(target, map).storage?.holders ?? [];
  const placesNow = counter(map.storage?.holders.filter((node, place) => at === "end" || holders[place] === node) ?? []);
  const placesThen = counter(holders);
  const assigned = counter(ended.partitions.flatMap(({ sets: [set] }) => set?.nodes ?? []));
  return (report) => {
    // What a DataNode holds beyond its share may be left from earlier moves, and is then reused or deleted.
    const surplusBytes = Math.max(0, heldBytesOf(report) - assigned(report) * partitionBytes);
    const shardBytes = (placesThen(report) - placesNow(report)) * placeBytes;
    // Rows that a smaller quorum makes larger grow on every replica that has them in the end.
    const replicasThen = assigned(report) + arriving(report) - leaving(report);
    const rowBytes = thickeningBytes(map, target, ((report.rowBytes ?? 0) * replicasThen) / Math.max(1, assigned(report)));
    return (arriving(report) - leaving(report)) * partitionBytes - surplusBytes + shardBytes + rowBytes;
  };
}

function exceeding(
  map: ClusterMap,
  reports: readonly DiskReport[],
  growth: Growth,
  roomOf: (report: DiskReport) => number,
): readonly Shortage[] {
  const growthOf = (report: DiskReport): number => bytesOnDisk(report, growth(report));
  return byDisk(reporting(map, reports)).flatMap((disk) =>
    disk.flatMap((report) => {
      // A move within one file system frees as much as it takes. Sharing is only a guess, so it never adds to the need.
      const needBytes = Math.round(Math.min(growthOf(report), sumBy(disk, growthOf)));
      const roomBytes = Math.max(0, Math.floor(roomOf(report)));
      return needBytes > roomBytes ? [{ node: report.node.number, needBytes, roomBytes }] : [];
    }),
  );
}

/** Groups the DataNodes that share a file system, or seem to: they have the same free space, and their data fits on one disk. */
function byDisk(reports: readonly DiskReport[]): readonly (readonly DiskReport[])[] {
  const alike = Map.groupBy(reports, ({ node, capacityBytes }) => `${node.hostId || node.number} ${capacityBytes}`);
  return [...alike.values()].flatMap((group) => {
    if (new Set(group.map((report) => fileSystemOf(report) ?? report.node.number)).size === 1) return [group];
    const free = group.map(({ freeBytes }) => freeBytes);
    const capacityBytes = group[0]?.capacityBytes ?? 0;
    const hasSameFree = Math.max(...free) - Math.min(...free) <= SAME_DISK_TOLERANCE * capacityBytes;
    const inUseBytes = Math.max(...group.map(({ fileSystem, freeBytes }) => fileSystem?.usedBytes ?? capacityBytes - freeBytes));
    const fitsOnOne = sumBy(group, ({ usedBytes }) => usedBytes) <= inUseBytes;
    return hasSameFree && fitsOnOne ? [group] : group.map((report) => [report]);
  });
}

/** Returns a function that says how often a DataNode is in the list. */
function counter(numbers: readonly NodeNumber[]): (report: DiskReport) => number {
  const groups = Map.groupBy(numbers, (number) => number);
  return ({ node }) => groups.get(node.number)?.length ?? 0;
}
