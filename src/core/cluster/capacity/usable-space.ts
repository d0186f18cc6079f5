/** How much fits into a cluster, by a model of how large files fill its disks. Pure. */
import { sumBy } from "../../base/arithmetic.ts";
import type { NodeNumber } from "../../base/ids.ts";
import type { ClusterMap } from "../../wire/generated/messages.ts";
import { placeable } from "../map/standing.ts";
import { diskBytesPerByte } from "./storage.ts";
import { byFileSystem, type SpaceReport } from "./total-space.ts";
import { plannedHolders, plannedReplicas } from "./weights.ts";

/** The space that these DataNodes can fill together. */
export interface SpaceLimit {
  readonly nodes: readonly NodeNumber[];
  readonly sizeBytes: number;
}

export interface UsableSpace {
  /** The size of the large files that fit until puts are refused, including those that are stored. */
  readonly usableBytes: number;
  /** The part of it that fits until the first disk is full. Later files get no shards there, and may lack a copy. */
  readonly protectedBytes: number;
}

/** Even equal disks do not become full at quite the same time. What fits in between is promised only above this share. */
const LATE_SHARE_MIN = 0.1;

/** Measures some DataNodes together, as the functions of total-space.ts do. */
type Measure = (reports: readonly SpaceReport[]) => number;

/** One limit for each file system, and one for each DataNode, which can reach its own --capacity first. */
export function spaceLimitsOf(reports: readonly SpaceReport[], measure: Measure): readonly SpaceLimit[] {
  const limited = [...byFileSystem(reports), ...reports.map((report) => [report])];
  return limited.map((disk) => ({ nodes: disk.map(({ node }) => node.number), sizeBytes: Math.max(0, measure(disk)) }));
}

/** The size of the large files that fit into the measured space. DataNodes without a report add nothing, and limit nothing. */
export function fittingBytesOf(map: ClusterMap, reports: readonly SpaceReport[], measure: Measure): number {
  const evenBytes = Math.floor(measure(reports) / diskBytesPerByte(map));
  if (map.partitions.length === 0 || placeable(map).length < map.policy.n) return evenBytes;
  const heard = reports.filter(({ usedBytes, freeBytes }) => usedBytes + freeBytes > 0);
  return Math.min(evenBytes, usableSpaceOf(map, spaceLimitsOf(heard, measure)).usableBytes);
}

export function usableSpaceOf(map: ClusterMap, limits: readonly SpaceLimit[]): UsableSpace {
  const placement = { replicas: plannedReplicas(map), holders: plannedHolders(map) };
  const full = new Set<NodeNumber>();
  let rooms = limits;
  let [usableBytes, protectedBytes] = [0, 0];
  for (let shares = sharesWithout(map, placement, full); shares; shares = sharesWithout(map, placement, full)) {
    const rates = rooms.map(({ nodes }) => sumBy(nodes, (node) => shares.get(node) ?? 0));
    const fits = rooms.map(({ sizeBytes }, at) => (rates[at] ? sizeBytes / rates[at] : Number.POSITIVE_INFINITY));
    const addedBytes = Math.min(...fits);
    if (!Number.isFinite(addedBytes)) break;
    usableBytes += Math.floor(addedBytes);
    if (full.size === 0) protectedBytes = usableBytes;
    for (const node of rooms[fits.indexOf(addedBytes)]?.nodes ?? []) full.add(node);
    rooms = rooms.map(({ nodes, sizeBytes }, at) => ({
      nodes,
      sizeBytes: Math.max(0, sizeBytes - addedBytes * (rates[at] ?? 0)),
    }));
  }
  return { usableBytes: protectedBytes >= (1 - LATE_SHARE_MIN) * usableBytes ? protectedBytes : usableBytes, protectedBytes };
}

/**
 * The bytes that each DataNode stores for each byte of a large file, while these DataNodes are full. A chunk with a full holder
 * is stored as copies. Undefined if a partition has too few replicas with room, so that large puts fail.
 */
function sharesWithout(
  { storage, policy }: ClusterMap,
  { replicas, holders }: Readonly<Record<"replicas" | "holders", readonly (readonly NodeNumber[])[]>>,
  full: ReadonlySet<NodeNumber>,
): ReadonlyMap<NodeNumber, number> | undefined {
  const shares = new Map<NodeNumber, number>();
  for (const [partition, all] of replicas.entries()) {
    const isCoded = storage && !holders[partition]?.some((node) => full.has(node));
    const nodes = isCoded ? (holders[partition] ?? []) : all.filter((node) => !full.has(node));
    if (!isCoded && nodes.length < policy.w) return undefined;
    for (const node of nodes) shares.set(node, (shares.get(node) ?? 0) + 1 / replicas.length / (isCoded ? storage.k : 1));
  }
  return shares;
}
