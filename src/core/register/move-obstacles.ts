/**
 * What keeps partitions from changing their replicas, their quorum or their erasure code. The rebalancer and the plans of
 * commands share it. Pure.
 */
import { type NodeNumber, nodeName } from "../base/ids.ts";
import { andList } from "../base/text.ts";
import { replicasOf } from "../cluster/map/map.ts";
import { begun, joiningIn, movesOf, redirectsOf } from "../cluster/map/rebalance-plan.ts";
import { deadOf, placeable } from "../cluster/map/standing.ts";
import { steadyIn, upIn, writableIn } from "../cluster/map/up-nodes.ts";
import type { ClusterMap, Configuration, ReplicaSet } from "../wire/generated/messages.ts";
import { barrierNeed, reachesIn, readNeed, writeNeed } from "./quorum.ts";

const START_OR_REMOVE = "Start what is down, or use `qdfs remove --dead` for what will never return";

/**
 * Why a joint configuration could not proceed, or undefined if it could. Nothing is moved to a flapping node, but existing
 * replicas count as long as they are up. Otherwise, with W = N, no dead replica could be replaced until all others are steady.
 */
export function obstacleOf(map: ClusterMap, next: Configuration, isHeard: (node: NodeNumber) => boolean): string | undefined {
  const up = upIn(map);
  const steady = steadyIn(map);
  const writable = writableIn(map);
  for (const node of joiningIn(next)) {
    if (!steady.has(node)) return `${nodeName(node)} ${up.has(node) ? "comes and goes" : "is not up"}`;
    // An admitted node may not know of its admission, because the answer was lost. If the SuperNode's disk is lost as
    // well, nobody can tell the node. It would be a replica that follows no SuperNode, and the next SuperNode would
    // wait for it for ever (P17).
    if (!isHeard(node)) return `${nodeName(node)} has not sent a heartbeat yet`;
    if (!writable.has(node)) return `${nodeName(node)} has no room`;
  }
  const needs = [readNeed, writeNeed, barrierNeed];
  const live = (set: ReplicaSet): boolean => needs.every((need) => reachesIn(set, need, up));
  if (next.sets.every(live)) return undefined;
  const away = replicasOf(next).filter((node) => !up.has(node));
  return `too few replicas are up without ${namesOf(away)}. ${START_OR_REMOVE}`;
}

/** What the partitions would wait for if `planned` were the map. Empty if all can get to where they belong. */
export function obstaclesOf(planned: ClusterMap): readonly string[] {
  const dead = deadOf(planned);
  const moves = new Map(movesOf(planned).map(({ partition, to }) => [partition, to]));
  const redirects = new Map(redirectsOf(planned).map(({ partition, next }) => [partition, next]));
  const obstacles = planned.partitions.flatMap((configuration, partition) => {
    const to = moves.get(partition);
    const next = to ? begun(configuration, to, dead) : (redirects.get(partition) ?? configuration);
    return (next.sets.length > 1 && obstacleOf(planned, next, () => true)) || [];
  });
  return [...new Set(obstacles)];
}

/** What a change of the erasure code would wait for. Every member has copies or shards to convert, or gets shards. */
export function conversionObstaclesOf(map: ClusterMap): readonly string[] {
  const up = upIn(map);
  const away = placeable(map).flatMap(({ number }) => (up.has(number) ? [] : number));
  return away.length === 0 ? [] : [`not all files can be converted without ${namesOf(away)}. ${START_OR_REMOVE}`];
}

function namesOf(nodes: readonly NodeNumber[]): string {
  return andList(nodes.toSorted((a, b) => a - b).map(nodeName));
}
