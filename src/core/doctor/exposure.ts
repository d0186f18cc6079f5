/**
 * What would become unavailable or be lost if one more DataNode failed, or a machine with all its DataNodes. Pure arithmetic over
 * the replica sets and the holders of shards.
 *
 * A read needs R replicas of every set of a configuration, a write needs W (P10) that are not full. An acknowledged write may be
 * on only W replicas of the old set. So it may be lost once W of them are gone, and everything is lost once all of them are.
 */

import type { NodeNumber } from "../base/ids.ts";
import { shardHoldersOf, spareShardsOf } from "../cluster/capacity/storage.ts";
import { type ObservedMap, writableWith } from "../cluster/health/health.ts";
import { configurationOf, replicasOf } from "../cluster/map/map.ts";
import { machineName } from "../cluster/membership/places.ts";
import { reaches, readNeed } from "../register/quorum.ts";
import type { ClusterMap, Configuration, StatusReply } from "../wire/generated/messages.ts";

/** Partitions, grouped by what happens to their files. */
export interface Outcome {
  readonly unreadable: readonly number[];
  readonly unwritable: readonly number[];
  /**
   * Partitions that lose data if the DataNodes that are down never return. `mayLose`: writes that only W replicas have; `lost`:
   * everything.
   */
  readonly mayLose: readonly number[];
  readonly lost: readonly number[];
  /** Their coded chunks, which belong to large files of all partitions, have fewer than k shards. */
  readonly fewShards: readonly number[];
}

export interface Exposure extends Outcome {
  /** The node whose failure would add these partitions to those already affected. */
  readonly node: NodeNumber;
}

/** The additional damage that the failure of a machine would cause. */
export interface HostExposure extends Outcome {
  readonly hostId: string;
  /** Its name for people. */
  readonly machine: string;
  /** The machine's live DataNodes. */
  readonly nodes: readonly NodeNumber[];
}

function isLost({ sets: [from] }: Configuration, live: ReadonlySet<NodeNumber>, copies: number): boolean {
  const gone = from?.nodes.filter((node) => !live.has(node)).length ?? 0;
  return gone >= copies;
}

/** The outcome with only these nodes alive. `among`: the partitions that are looked at; undefined: all. */
export function outcomeOf(map: ObservedMap, live: ReadonlySet<NodeNumber>, among = [...map.partitions.keys()]): Outcome {
  const isWritable = writableWith(map, live);
  const where = (is: (configuration: Configuration) => boolean): number[] =>
    among.filter((partition) => is(configurationOf(map, partition)));
  return {
    unreadable: where((configuration) => !reaches(configuration, readNeed, live)),
    unwritable: where((configuration) => !isWritable(configuration)),
    mayLose: where((configuration) => isLost(configuration, live, configuration.sets[0]?.w ?? 1)),
    lost: where((configuration) => isLost(configuration, live, configuration.sets[0]?.nodes.length ?? 1)),
    fewShards: among.filter((partition) => spareShardsOf(map, partition, live) < 0),
  };
}

/** How many partitions a failure would stop. A partition that is unwritable already counts if it becomes unreadable. */
export function stoppedBy({ unreadable, unwritable }: Outcome): number {
  return new Set([...unreadable, ...unwritable]).size;
}

export const ANY_REQUEST = "any S3 request may fail";

/**
 * Whether a failure reaches further than the files of its partitions. Any partition may have the settings of a bucket, a user or
 * a key, and a listing needs all of them.
 */
export function reachesOtherFiles({ partitions }: ClusterMap, { unreadable }: Outcome): boolean {
  return unreadable.length > 0 && unreadable.length < partitions.length;
}

/** For each live node, the additional damage that its failure would cause. */
export function exposures(map: ClusterMap, live: ReadonlySet<NodeNumber>): readonly Exposure[] {
  const added = additions(map, live);
  return [...live].toSorted((a, b) => a - b).map((node) => ({ node, ...added([node]) }));
}

/** For each known machine with a live DataNode, the additional damage that its failure would cause. */
export function hostExposures(map: ClusterMap, live: ReadonlySet<NodeNumber>): readonly HostExposure[] {
  const added = additions(map, live);
  const known = map.nodes.filter(({ number, hostId }) => hostId && live.has(number));
  return [...Map.groupBy(known, ({ hostId = "" }) => hostId)].map(([hostId, own]) => {
    const nodes = own.map(({ number }) => number);
    return { hostId, machine: own.map(machineName)[0] || hostId, nodes, ...added(nodes) };
  });
}

/**
 * Returns a function that says what the failure of some nodes together would add. It only looks at their partitions, because
 * nothing changes for the others: with 50 nodes, that is a seventeenth of all.
 */
export function additions(map: ClusterMap, live: ReadonlySet<NodeNumber>): (dying: readonly NodeNumber[]) => Outcome {
  const now = outcomeOf(map, live);
  const known = (what: keyof Outcome): ReadonlySet<number> => new Set(now[what]);
  const before = {
    unreadable: known("unreadable"),
    unwritable: known("unwritable"),
    mayLose: known("mayLose"),
    lost: known("lost"),
    fewShards: known("fewShards"),
  };
  const held = new Map<NodeNumber, number[]>(map.nodes.map(({ number }) => [number, []]));
  map.partitions.forEach((configuration, partition) => {
    for (const node of [...replicasOf(configuration), ...shardHoldersOf(map, partition)]) held.get(node)?.push(partition);
  });
  return (dying) => {
    const among = [...new Set(dying.flatMap((node) => held.get(node) ?? []))].sort((a, b) => a - b);
    const then = outcomeOf(map, new Set([...live].filter((node) => !dying.includes(node))), among);
    const added = (what: keyof Outcome) => then[what].filter((partition) => !before[what].has(partition));
    return {
      unreadable: added("unreadable"),
      unwritable: added("unwritable"),
      mayLose: added("mayLose"),
      lost: added("lost"),
      fewShards: added("fewShards"),
    };
  };
}

export const LAST_SHARDS = "large files may be lost";

/** Whether some stored chunk can lose no further shard. The map does not show that, nor which DataNodes hold those shards. */
export function hasLastShards(status: Pick<StatusReply, "storage"> | undefined): boolean {
  return (status?.storage?.spares[0] ?? 0) > 0;
}

/** The DataNodes that are not alive. */
export function awayIn({ nodes }: ClusterMap, live: ReadonlySet<NodeNumber>): readonly NodeNumber[] {
  return nodes.flatMap(({ number }) => (live.has(number) ? [] : [number]));
}

/** Partitions with at least one replica that is not alive. */
export function shortOf(map: ClusterMap, live: ReadonlySet<NodeNumber>): readonly number[] {
  return map.partitions.flatMap((configuration, partition) =>
    replicasOf(configuration).every((node) => live.has(node)) ? [] : [partition],
  );
}
