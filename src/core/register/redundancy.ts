/** How much the cluster can still lose, from the map and the counts of shards. Pure. */

import type { NodeNumber } from "../base/ids.ts";
import { fewestSpareShards } from "../cluster/capacity/storage.ts";
import { lacksReplicas, type ObservedMap, writableWith } from "../cluster/health/health.ts";
import { replicasOf } from "../cluster/map/map.ts";
import { distinctSets } from "../cluster/map/replica-sets.ts";
import { upIn, writableIn } from "../cluster/map/up-nodes.ts";
import type { ClusterMap, Configuration, ReplicaSet, StorageStatus } from "../wire/generated/messages.ts";
import { reaches, readNeed, writeNeed } from "./quorum.ts";

/** From the best to the worst. `short`: readable and writable, but a replica is away, full or not complete yet. */
export const PARTITION_STATES = ["whole", "short", "unwritable", "unreadable"] as const;
export type PartitionState = (typeof PARTITION_STATES)[number];

/** The number of partitions in each state. */
export function partitionStates(map: ObservedMap): Readonly<Record<PartitionState, number>> {
  const [up, withRoom] = [upIn(map), writableIn(map)];
  const isWritable = writableWith(map, up);
  const stateOf = (configuration: Configuration): PartitionState => {
    if (!reaches(configuration, readNeed, up)) return "unreadable";
    if (!isWritable(configuration)) return "unwritable";
    const isWhole = !lacksReplicas(map, configuration) && replicasOf(configuration).every((node) => withRoom.has(node));
    return isWhole ? "whole" : "short";
  };
  const counts = { whole: 0, short: 0, unwritable: 0, unreadable: 0 };
  for (const configuration of map.partitions) counts[stateOf(configuration)] += 1;
  return counts;
}

export interface SpareNodes {
  /** How many more DataNodes may fail, whichever they are, before some file cannot be read or written. */
  readonly nodes: number;
  /** The same for reads alone, and for writes alone. Negative if some of them fail already. */
  readonly reads: number;
  readonly writes: number;
  /**
   * The replica set with the fewest copies to spare: in the worst case, all that fail are in it. Undefined: there is none yet.
   */
  readonly worst: ReplicaSet | undefined;
}

/** `up`: the DataNodes that answer. `storage`: what they report of shards, if that is known. */
export function spareOf(map: ClusterMap, up: ReadonlySet<NodeNumber>, storage?: StorageStatus | null): SpareNodes {
  const writable = new Set(map.nodes.flatMap(({ number, full }) => (full || !up.has(number) ? [] : [number])));
  let worst: ReplicaSet | undefined;
  let [reads, writes] = [fewestSpareShards(map, up, storage), Number.POSITIVE_INFINITY];
  for (const set of distinctSets(map)) {
    const count = (living: ReadonlySet<NodeNumber>) => set.nodes.filter((node) => living.has(node)).length;
    reads = Math.min(reads, count(up) - readNeed(set));
    // A write reads the newest version first, so it needs R replicas, too. Without a holder of shards, it stores copies.
    const left = Math.min(count(up) - readNeed(set), count(writable) - writeNeed(set));
    if (left >= writes) continue;
    worst = set;
    writes = left;
  }
  if (worst === undefined) return { nodes: 0, reads: -1, writes: -1, worst };
  return { nodes: Math.max(0, Math.min(reads, writes)), reads, writes, worst };
}

/** How many more DataNodes may fail before some file cannot be read or written, according to the node states in the map. */
export function failuresTolerated(map: ClusterMap, storage?: StorageStatus | null): number {
  return spareOf(map, upIn(map), storage).nodes;
}
