/**
 * What DataNodes say about themselves right now (NodeHealth), and what follows from it. Reports must not rely on the cluster map
 * alone: it stops changing when no SuperNode leads or the leader's disk is full, and then shows dead DataNodes as up. Pure.
 */
import type { NodeNumber } from "../../base/ids.ts";
import {
  type ClusterMap,
  type Configuration,
  type Launch,
  type NodeHealth,
  NodeState,
  type StatusReply,
} from "../../wire/generated/messages.ts";
import { replicasOf } from "../map/map.ts";
import { alarmAbout } from "./alarm.ts";

/** DataNodes that do not answer are missing. */
export type HealthByNode = ReadonlyMap<NodeNumber, NodeHealth>;

/** A cluster map that was corrected by observations. It is only for reports, and is never stored or sent. */
export interface ObservedMap extends ClusterMap {
  readonly health?: HealthByNode;
  /** How the DataNodes were started. */
  readonly launch?: Launch;
}

/** The map with what the DataNodes have just said about themselves. */
export function withHealth(map: ClusterMap, health: HealthByNode): ObservedMap {
  const nodes = map.nodes.map((node) => {
    const own = health.get(node.number);
    return own === undefined ? node : { ...node, full: own.full };
  });
  return { ...map, nodes, health };
}

/** The map with the DataNodes as a status describes them. A DataNode that cannot serve requests counts as down. */
export function asReported(map: ClusterMap, status: Pick<StatusReply, "nodes" | "raised">): ObservedMap {
  const reported = new Map(status.nodes.map(({ node }) => [node.number, node]));
  const nodes = map.nodes.map((node) => {
    const { state, full } = reported.get(node.number) ?? node;
    return { ...node, full, state: alarmAbout(status, node.number, "unreachable", "elsewhere") ? NodeState.DOWN : state };
  });
  return {
    ...map,
    nodes,
    ...directoriesIn(status),
    health: new Map(status.nodes.flatMap(({ node, health }) => (health ? [[node.number, health]] : []))),
  };
}

/** The paths of the disks in a status. It shows them to more callers than a map does. */
export function directoriesIn({ nodes }: Pick<StatusReply, "nodes">): Pick<ClusterMap, "directories"> {
  const directories = nodes.flatMap(({ node, directory }) => (directory ? [{ node: node.number, path: directory }] : []));
  return directories.length === 0 ? {} : { directories };
}

/**
 * Returns a function that says whether the files of a partition can be written while only the `live` DataNodes answer. One of its
 * replicas must coordinate the write. In every replica set, that replica must reach R replicas, and W that have room (P10).
 */
export function writableWith({ nodes, health }: ObservedMap, live: ReadonlySet<NodeNumber>): (of: Configuration) => boolean {
  const full = new Set(nodes.flatMap((node) => (node.full ? [node.number] : [])));
  const canCoordinate = ({ sets }: Configuration, coordinator: NodeNumber): boolean => {
    const unreached = health?.get(coordinator)?.unreached ?? [];
    return sets.every((set) => {
      const reached = set.nodes.filter((node) => live.has(node) && !unreached.includes(node));
      return reached.length >= set.r && reached.filter((node) => !full.has(node)).length >= set.w;
    });
  };
  return (configuration) => replicasOf(configuration).some((node) => live.has(node) && canCoordinate(configuration, node));
}

/** The links between `live` DataNodes that do not work, as pairs of the caller and the DataNodes that it cannot reach. */
export function brokenLinks(
  { health }: ObservedMap,
  live: ReadonlySet<NodeNumber>,
): ReadonlyMap<NodeNumber, readonly NodeNumber[]> {
  const links = [...live].map((node) => [node, health?.get(node)?.unreached.filter((other) => live.has(other)) ?? []] as const);
  return new Map(links.filter(([, others]) => others.length > 0));
}

/**
 * Whether a `live` DataNode knows of a chunk that has too few shards within reach. Its finding is outdated if it has missed a
 * live DataNode only for a moment, as happens when they start one after another.
 */
export function lacksShards({ health }: ObservedMap, live: ReadonlySet<NodeNumber>): boolean {
  return [...live].some((node) => {
    const own = health?.get(node);
    return own?.lacksShards && !own.outOfReach?.some((missed) => live.has(missed) && !own.unreached.includes(missed));
  });
}

/**
 * Whether a partition has fewer complete replicas than the policy asks for, even if all of them are up. This happens when a dead
 * DataNode was taken out of it, or when N was raised. Replicas that are joining do not count until they have everything.
 */
export function lacksReplicas({ policy }: Pick<ClusterMap, "policy">, { sets: [complete] }: Configuration): boolean {
  return complete !== undefined && complete.nodes.length < policy.n;
}
