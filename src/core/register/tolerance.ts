/**
 * How many more DataNodes, disks or machines may fail, whichever they are. Every figure of tolerance that qdfs reports comes from
 * here. Pure.
 *
 * An S3 request depends on several records: its object's name, its bucket's settings and policy, the users and keys, and the
 * record of each chunk. They can be in any partition, and a listing needs all partitions and a SuperNode. So the partition with
 * the smallest margin decides for all requests.
 */
import { sum } from "../base/arithmetic.ts";
import type { NodeNumber } from "../base/ids.ts";
import { shardHoldersOf, spareShardsOf } from "../cluster/capacity/storage.ts";
import { asReported, type ObservedMap, writableWith } from "../cluster/health/health.ts";
import { hostOf } from "../cluster/map/hosts.ts";
import { distinctSets } from "../cluster/map/replica-sets.ts";
import { isGone } from "../cluster/map/standing.ts";
import { superNodesOf } from "../cluster/map/supernodes.ts";
import { upIn } from "../cluster/map/up-nodes.ts";
import { accountsOf, machineOf } from "../cluster/membership/machines.ts";
import type { ClusterMap, Node, ReplicaSet, StatusReply, StorageStatus } from "../wire/generated/messages.ts";
import { readNeed, writeNeed } from "./quorum.ts";

/** In each figure, -1 means that too many have failed already. Servers that are down count as failed. */
export interface Figures {
  /** Every file is still read and listed, and every key and user signs in. */
  readonly reads: number;
  /** Every file is still written. */
  readonly writes: number;
  /** No acknowledged write is lost, even if none of the failed ones returns. */
  readonly loss: number;
}

export interface Tolerance {
  readonly dataNodes: Figures;
  /** A disk is a file system, with all DataNodes and SuperNodes on it. */
  readonly disks: Figures;
  /** Null if the cluster has only one. */
  readonly machines: Figures | null;
  /** How many disks may be lost for data that has reached all its replicas. A write is acknowledged before that. */
  readonly disksForOlderData: number;
  /** Whether some DataNodes are down, so that the figures are for further failures. */
  readonly hasFailures: boolean;
  readonly sharesFileSystems: boolean;
  /** Whether more SuperNodes on separate disks would let more disks fail. */
  readonly limitedBySuperNodes: boolean;
  /** Whether more may fail once the stored stripes have been rebuilt or converted. */
  readonly limitedByStripes: boolean;
}

export type Reports = Partial<Pick<StatusReply, "nodes" | "supernodes" | "storage">>;

/** Has the same result for DataNodes that fail together. */
type UnitOf = (node: NodeNumber) => unknown;

/** `status` is undefined if no SuperNode answers. `up` has the DataNodes that answer. */
export function toleranceOf(map: ObservedMap, status: Reports | undefined, up: ReadonlySet<NodeNumber> = upIn(map)): Tolerance {
  const diskOf = diskKeys(map, status);
  const unitsBy = (unitOf: (node: Node) => unknown): UnitOf => {
    const units = new Map(map.nodes.map((node) => [node.number, unitOf(node)]));
    return (number) => units.get(number);
  };
  const hostIdOf = (node: Node): string => node.hostId || machineOf(node);
  const members = map.nodes.filter((node) => !isGone(node));
  const running = members.filter(({ number }) => up.has(number));
  const disks = [...Map.groupBy(running, diskOf).values()];
  const superNodes = superNodesByMachine(map, status);
  const superNodeDisks = superNodes.entries().flatMap(([machine, count]) => superNodesPerDisk(map, machine, count, disks));
  const besideSuperNodes = untilLast([...superNodeDisks]);
  const ofDisks = marginsOf(map, up, status?.storage, unitsBy(diskOf));
  const ofDataNodes = marginsOf(map, up, status?.storage, (node) => node);
  const hasMachines = new Set(members.map(hostIdOf)).size > 1;
  return {
    dataNodes: figuresOf(ofDataNodes, Number.POSITIVE_INFINITY),
    disks: figuresOf(ofDisks, besideSuperNodes),
    machines: hasMachines
      ? figuresOf(marginsOf(map, up, status?.storage, unitsBy(hostIdOf)), untilLast([...superNodes.values()]))
      : null,
    disksForOlderData: ofDisks.olderData,
    hasFailures: running.length < members.length,
    sharesFileSystems: disks.length < running.length,
    limitedBySuperNodes: besideSuperNodes < ofDisks.reads,
    limitedByStripes: ofDisks.limitedByStripes,
  };
}

/** Returns a function that has the same result for DataNodes on one file system. */
export function diskKeys(map: ObservedMap, status: Reports | undefined): (node: Node) => unknown {
  const devices = new Map(status?.nodes?.map(({ node, fileSystem }) => [node.number, fileSystem?.device]));
  return ({ number, hostId }) => {
    const device = devices.get(number) ?? map.health?.get(number)?.device;
    return hostId && device ? `${hostId} ${device}` : number;
  };
}

/** The tolerance for a view that has only the status of a SuperNode, and has not asked the DataNodes. */
export function statusTolerance(map: ClusterMap, status: StatusReply): Tolerance {
  return toleranceOf(asReported(map, status), status);
}

/** How many may fail so that both reads and writes continue. It is never negative. */
export function withoutOutage({ reads, writes }: Figures): number {
  return Math.max(0, Math.min(reads, writes));
}

interface Margins extends Figures {
  readonly olderData: number;
  readonly limitedByStripes: boolean;
}

/** Listings need a SuperNode. Writes continue without one, but only until the gateway restarts. */
function figuresOf({ reads, writes, loss }: Margins, besideSuperNodes: number): Figures {
  return { reads: Math.min(reads, besideSuperNodes), writes: Math.min(writes, Math.max(0, besideSuperNodes)), loss };
}

function marginsOf(
  map: ObservedMap,
  up: ReadonlySet<NodeNumber>,
  storage: StorageStatus | null | undefined,
  unitOf: UnitOf,
): Margins {
  if (map.partitions.length === 0) return { reads: -1, writes: -1, loss: 0, olderData: 0, limitedByStripes: false };
  const withRoom = new Set(map.nodes.flatMap(({ number, full }) => (up.has(number) && !full ? [number] : [])));
  const sizesOf = (nodes: readonly NodeNumber[]): readonly number[] =>
    Array.from(Map.groupBy(nodes, unitOf).values(), ({ length }) => length);
  const least = (sets: readonly ReplicaSet[], among: ReadonlySet<NodeNumber>, need: (set: ReplicaSet) => number): number =>
    Math.min(
      ...sets.map((set) => {
        const left = set.nodes.filter((node) => among.has(node));
        return unitsWithin(sizesOf(left), left.length - need(set));
      }),
    );
  const sets = distinctSets(map);
  // The new set of a changing partition is still being filled, so only the old one is known to have the data.
  const complete = distinctSets({ ...map, partitions: map.partitions.map((one) => ({ ...one, sets: one.sets.slice(0, 1) })) });
  const holders = map.storage
    ? map.partitions.map((_, partition) => ({
        sizes: sizesOf(shardHoldersOf(map, partition).filter((node) => up.has(node))),
        spare: spareShardsOf(map, partition, up),
      }))
    : [];
  const planned = Math.min(...holders.map(({ sizes, spare }) => unitsWithin(sizes, spare)));
  // The map names a new code or a new holder at once, but the stored stripes can take days to follow.
  const reported = fewestReportedSpares(storage);
  const spreads = map.storage ? holders.map(({ sizes }) => sizes) : [sizesOf([...up])];
  const stored = reported === undefined ? planned : Math.min(planned, ...spreads.map((sizes) => unitsWithin(sizes, reported)));
  const records = least(sets, up, readNeed);
  const lastCopy = least(complete, up, () => 1);
  return {
    reads: Math.min(records, stored),
    // A write reads the newest version first. It needs no particular holder of shards.
    writes: map.partitions.every(writableWith(map, up)) ? Math.min(records, least(sets, withRoom, writeNeed)) : -1,
    // An acknowledged write may be on any W replicas, so more than N-W must remain.
    loss: Math.min(
      stored,
      least(complete, up, ({ nodes, w }) => nodes.length - w + 1),
    ),
    olderData: Math.min(stored, lastCopy),
    limitedByStripes: stored < Math.min(planned, lastCopy),
  };
}

/** How many more shards the worst stored stripe can lose. Undefined if none is reported. */
function fewestReportedSpares(storage: StorageStatus | null | undefined): number | undefined {
  if (storage?.unreadable) return -1;
  const spare = storage?.spares.findIndex((count) => count > 0) ?? -1;
  return spare < 0 ? undefined : spare;
}

/** `sizes` has the replicas or shards on each unit. Returns how many units may fail so that at most `spare` of those are gone. */
function unitsWithin(sizes: readonly number[], spare: number): number {
  if (spare < 0) return -1;
  const sorted = sizes.toSorted((a, b) => b - a);
  return sorted.filter((_, index) => sum(sorted.slice(0, index + 1)) <= spare).length;
}

/** How many units may fail so that one SuperNode is left. */
function untilLast(sizes: readonly number[]): number {
  return unitsWithin(sizes, sum(sizes) - 1);
}

function superNodesByMachine(map: ObservedMap, status: Reports | undefined): ReadonlyMap<string, number> {
  if (status === undefined) return new Map();
  const running = superNodesOf(map).filter(({ number }) => !status.supernodes?.some((one) => one.number === number && !one.up));
  return new Map(
    Array.from(
      Map.groupBy(running, ({ address }) => hostOf(address)),
      ([machine, { length }]) => [machine, length],
    ),
  );
}

/**
 * SuperNodes do not report their file systems, so this assumes the worst. A machine of `qdfs server` with a list, which has
 * accounts of its own, puts each beside another DataNode. On any other machine, they may all be on one disk.
 */
function superNodesPerDisk(
  map: ObservedMap,
  machine: string,
  count: number,
  disks: readonly (readonly Node[])[],
): readonly number[] {
  const own =
    accountsOf(map, machine).length === 0 ? [] : disks.filter((disk) => disk.some((node) => machineOf(node) === machine));
  // Those that outnumber the running DataNodes share one further disk.
  const places = [...own.map(({ length }) => length).sort((a, b) => b - a), count];
  return places.map((size, index) => Math.min(size, count - sum(places.slice(0, index)))).filter((size) => size > 0);
}
