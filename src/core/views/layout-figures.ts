/**
 * What the disks of a running cluster give: the usable space, and how many of them may fail. A disk is a file system here, so
 * DataNodes that share one also share its space and its failure. Pure.
 */
import { sum } from "../base/arithmetic.ts";
import type { NodeNumber } from "../base/ids.ts";
import { type Code, shardHoldersOf } from "../cluster/capacity/storage.ts";
import { fittingCode } from "../cluster/capacity/storage-plan.ts";
import { fileSystemOf, holdableBytesOf } from "../cluster/capacity/total-space.ts";
import { spaceLimitsOf, type UsableSpace, usableSpaceOf } from "../cluster/capacity/usable-space.ts";
import { hostOf } from "../cluster/map/hosts.ts";
import { placeable } from "../cluster/map/standing.ts";
import { superNodesOf, votersOf } from "../cluster/map/supernodes.ts";
import { accountsOf, machineOf } from "../cluster/membership/machines.ts";
import { MIB } from "../limits.ts";
import { failuresTolerated } from "../register/redundancy.ts";
import { type ClusterMap, NodeState, type NodeStatus, type StatusReply } from "../wire/generated/messages.ts";

export interface Layout extends UsableSpace {
  readonly dataNodes: number;
  readonly fileSystems: number;
  /** What the DataNodes hold, and can still write. */
  readonly rawBytes: number;
  /** How many disks may fail, whichever they are, so that all files keep a copy or enough shards. */
  readonly failuresWithoutLoss: number;
  /** How many may fail so that reads, writes and a majority of the SuperNodes continue. */
  readonly failuresWithoutOutage: number;
  /** Whether more SuperNodes on separate disks would raise `failuresWithoutOutage`. */
  readonly limitedBySuperNodes: boolean;
  /** Whether `failuresWithoutLoss` is lower until stored stripes have been rebuilt or converted. */
  readonly limitedByStripes: boolean;
  /** An erasure code that gives more space, and survives as many failures. */
  readonly moreSpace: (Code & { readonly usableBytes: number }) | null;
}

/** What the logs of the databases take on a disk once clients write. No DataNode reports it as used. */
const LOGS_BYTES = 8 * MIB;

type Reports = Pick<StatusReply, "nodes" | "supernodes" | "storage">;
/** The DataNodes on one file system. */
type Disk = readonly NodeStatus[];

/** Undefined while a member is down or has not reported its disk, or the cluster has too few members. */
export function layoutOf(map: ClusterMap, status: Reports): Layout | undefined {
  const members = new Set(placeable(map).map(({ number }) => number));
  const reports = status.nodes.filter(
    ({ node, usedBytes, freeBytes }) => node.state !== NodeState.DOWN && usedBytes + freeBytes > 0,
  );
  const staying = reports.filter(({ node }) => members.has(node.number));
  if (map.partitions.length === 0 || staying.length < Math.max(members.size, map.policy.n)) return undefined;
  const disks = [...Map.groupBy(staying, diskOf).values()];
  const byMap = dataTolerance(map, reports);
  const spareShards = fewestSpareShards(status);
  // A disk has at least one DataNode, so no more disks may fail than `qdfs status` allows DataNodes to.
  const withoutOutage = Math.min(byMap.withoutOutage, spareShards, failuresTolerated(map, status.storage));
  const ofSuperNodes = superNodeTolerance(map, status, disks);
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
    failuresWithoutLoss: Math.min(byMap.withoutLoss, spareShards),
    failuresWithoutOutage: Math.min(withoutOutage, ofSuperNodes),
    limitedBySuperNodes: ofSuperNodes < withoutOutage,
    limitedByStripes: spareShards < byMap.withoutLoss,
    moreSpace:
      coded && coded.protectedBytes > space.protectedBytes && coded.usableBytes > space.usableBytes
        ? { ...code, usableBytes: coded.usableBytes }
        : null,
  };
}

function diskOf(report: NodeStatus): string {
  return fileSystemOf(report) ?? String(report.node.number);
}

/** The map names a new code or a new holder at once, but the stored stripes can take days to follow. */
function fewestSpareShards({ storage }: Reports): number {
  const { spares = [], unreadable = 0 } = storage ?? {};
  return unreadable > 0 ? 0 : Math.min(...spares.flatMap((stripes, spare) => (stripes > 0 ? [spare] : [])));
}

/** The partition that tolerates the fewest failures decides. */
function dataTolerance(map: ClusterMap, reports: readonly NodeStatus[]): Record<"withoutLoss" | "withoutOutage", number> {
  const disks = new Map(reports.map((report) => [report.node.number, diskOf(report)]));
  const tolerated = (nodes: readonly NodeNumber[], needed: number): number => {
    const used = nodes.flatMap((node) => disks.get(node) ?? []);
    const counts = [...Map.groupBy(used, (disk) => disk).values()].map(({ length }) => length);
    return toleratedFailures(counts, needed);
  };
  const { storage, partitions } = map;
  const sets = partitions.flatMap((partition) => partition.sets);
  const ofStripes = storage ? partitions.map((_, index) => tolerated(shardHoldersOf(map, index), storage.k)) : [];
  return {
    withoutLoss: Math.min(...ofStripes, ...sets.map(({ nodes }) => tolerated(nodes, 1))),
    withoutOutage: Math.min(...ofStripes, ...sets.map(({ nodes, w, r }) => tolerated(nodes, Math.max(w, r)))),
  };
}

/**
 * SuperNodes do not report their file systems, so this assumes the worst. A machine of `qdfs server` with a list, which has
 * accounts of its own, puts each beside another DataNode. On any other machine, they may all be on one disk.
 */
function superNodeTolerance(map: ClusterMap, { supernodes = [] }: Reports, disks: readonly Disk[]): number {
  const countsOn = (machine: string, count: number): readonly number[] => {
    if (accountsOf(map, machine).length === 0) return [count];
    const own = disks.filter((disk) => disk.some(({ node }) => machineOf(node) === machine));
    const places = own.map(({ length }) => length).sort((a, b) => b - a);
    return places.map((size, index) => Math.max(0, Math.min(size, count - sum(places.slice(0, index)))));
  };
  const up = superNodesOf(map).filter(({ number }) => supernodes.every((one) => one.number !== number || one.up));
  const tolerated = votersOf(map).map((voters) => {
    const voting = up.filter(({ number }) => voters.includes(number));
    const counts = [...Map.groupBy(voting, ({ address }) => hostOf(address))].flatMap(([host, { length }]) =>
      countsOn(host, length),
    );
    return toleratedFailures(counts, Math.floor(voters.length / 2) + 1);
  });
  return Math.min(...tolerated);
}

/** `counts` has the replicas, shards or voters on each disk. Returns how many disks may fail so that `needed` remain. */
function toleratedFailures(counts: readonly number[], needed: number): number {
  const sorted = counts.toSorted((a, b) => b - a);
  return sorted.filter((_, index) => sum(sorted.slice(index + 1)) >= needed).length;
}
