/**
 * Weights by disk size, so that disks of unequal size fill evenly. Pure.
 *
 * A weight starts as the usable size of the disk in MiB. That alone gives small disks too much: a disk can hold only one copy of
 * a partition, so the further copies go to the smaller ones. `fitWeights` therefore computes the placement, corrects the weights
 * by the error, and repeats.
 */

import { sum } from "../../base/arithmetic.ts";
import type { NodeNumber } from "../../base/ids.ts";
import { FREE_BYTES_MIN, PARTITIONS } from "../../limits.ts";
import { type ClusterMap, type Node, NodeState } from "../../wire/generated/messages.ts";
import { replicasFor } from "../map/placement.ts";
import { placeable } from "../map/standing.ts";
import { withHolders } from "./holders.ts";
import { shardHoldersOf } from "./storage.ts";

const MIB = 2 ** 20;
/** The largest weight that a size gives, which is 256 TiB. With its correction, it still fits into 32 bits. */
const SIZE_WEIGHT_MAX = 2 ** 28;
/** A correction changes a weight by at most this factor, so that it stays comparable to that of a disk which joins later. */
const CORRECTION_MAX = 4;
/** Corrections are used only if the cluster then holds this much more. So equal disks usually keep equal weights. */
const GAIN_MIN = 1.05;
/** Bounds on the work. A round takes about a millisecond per DataNode. With many DataNodes, sizes need little correction. */
const ROUNDS_MAX = 12;
const NODE_ROUNDS_MAX = 300;

/** A number for each DataNode. */
export type PerNode = ReadonlyMap<NodeNumber, number>;

/** How the disks fill with the weights of a map. */
export interface DiskFill {
  /** The bytes that each DataNode stores for each byte of a large file. */
  readonly shares: PerNode;
  /** The size of the files that fit until the first disk is full. */
  readonly fitsBytes: number;
  /** The DataNode whose disk is full first. */
  readonly limiting: NodeNumber;
}

/** The uncorrected weight of a DataNode with this capacity. */
export function weightOfSize(capacityBytes: number): number {
  return Math.min(SIZE_WEIGHT_MAX, Math.max(1, Math.round((capacityBytes - FREE_BYTES_MIN) / MIB)));
}

export function withWeights(map: ClusterMap, weightOf: (node: Node) => number): ClusterMap {
  return { ...map, nodes: map.nodes.map((node) => ({ ...node, weight: weightOf(node) })) };
}

/** `sizes`: the result of `weightOfSize` for each member. The map must have at least N members. */
export function fillingOf(map: ClusterMap, sizes: PerNode): DiskFill {
  const shares = sharesOf(map);
  let first = { fitsBytes: Number.POSITIVE_INFINITY, limiting: 0 };
  for (const [limiting, share] of shares) {
    const fitsBytes = Math.floor(((sizes.get(limiting) ?? 0) * MIB) / share);
    if (fitsBytes < first.fitsBytes) first = { fitsBytes, limiting };
  }
  return { shares, ...first };
}

/** The size of the files that would fit if all disks became full at the same time. */
export function evenFitBytes({ shares }: DiskFill, sizes: PerNode): number {
  return (sum(shares.keys().map((node) => sizes.get(node) ?? 0)) * MIB) / sum(shares.values());
}

/** Returns the map with the weights that let it hold the most. DataNodes that are not in `sizes` keep their weight. */
export function fitWeights(map: ClusterMap, sizes: PerNode): ClusterMap {
  const plain = withWeights(map, ({ number, weight }) => sizes.get(number) ?? weight);
  let filling = fillingOf(plain, sizes);
  let best = { map: plain, fitsBytes: filling.fitsBytes * GAIN_MIN };
  let corrections: PerNode = new Map();
  const rounds = Math.min(ROUNDS_MAX, Math.floor(NODE_ROUNDS_MAX / map.nodes.length));
  for (let round = 0; round < rounds && best.fitsBytes < evenFitBytes(filling, sizes); round++) {
    corrections = corrected(corrections, filling, sizes);
    const next = withWeights(plain, ({ number, weight }) => Math.max(1, Math.round(weight * (corrections.get(number) ?? 1))));
    filling = fillingOf(next, sizes);
    if (filling.fitsBytes > best.fitsBytes) best = { map: next, fitsBytes: filling.fitsBytes };
  }
  return best.map;
}

/** Raises the factors of the DataNodes that got less than their size deserves, and lowers the others. */
function corrected(corrections: PerNode, filling: DiskFill, sizes: PerNode): PerNode {
  const evenBytes = evenFitBytes(filling, sizes);
  const factors = filling.shares.entries().map(([node, share]) => {
    const deserved = ((sizes.get(node) ?? 0) * MIB) / evenBytes;
    const factor = (corrections.get(node) ?? 1) * bounded(deserved / share, 2);
    return [node, bounded(factor, CORRECTION_MAX)] as const;
  });
  return new Map(factors);
}

function bounded(factor: number, max: number): number {
  return Math.min(max, Math.max(1 / max, factor));
}

/** With an erasure code, shards take most of the space, so their holders count instead of the replicas. */
export function sharesOf(map: ClusterMap): PerNode {
  const partitions = map.storage ? plannedHolders(map) : plannedReplicas(map);
  const byNode = Map.groupBy(partitions.flat(), (node) => node);
  const shareOf = (node: NodeNumber): number =>
    (byNode.get(node)?.length ?? 0) / (partitions.length || 1) / (map.storage?.k ?? 1);
  return new Map(placeable(map).map(({ number }) => [number, shareOf(number)]));
}

/** The replicas of each partition, once all members are up and nothing moves. */
export function plannedReplicas(map: ClusterMap): readonly (readonly NodeNumber[])[] {
  const nodes = steadyMembers(map);
  return Array.from({ length: map.partitions.length || PARTITIONS }, (_, partition) =>
    replicasFor(nodes, partition, map.policy.n),
  );
}

/** The same for the holders of shards. */
export function plannedHolders(map: ClusterMap): readonly (readonly NodeNumber[])[] {
  const planned = map.storage
    ? withHolders({ ...map, nodes: steadyMembers(map), storage: { ...map.storage, holders: [] } })
    : map;
  return map.partitions.map((_, partition) => shardHoldersOf(planned, partition));
}

function steadyMembers(map: ClusterMap): readonly Node[] {
  return placeable(map).map((node) => ({ ...node, state: NodeState.UP, held: false }));
}
