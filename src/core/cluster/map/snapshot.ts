/**
 * Restores a cluster whose disks all came from a snapshot (P39). The disks are rarely from the same moment, so they disagree on
 * what is chosen and on what they have heard about each other. So the cluster begins a new generation:
 *
 * * What was heard of a disk before does not count against its DataNode (P33 to P35).
 * * Every partition gets a joint configuration from its old set, with R = N, to the same set. So each file is read from
 *   all replicas and settled, and from then on all clients get the same answer.
 */

import { QdfsError } from "../../base/errors.ts";
import { nodeName, type Path } from "../../base/ids.ts";
import { formatMany } from "../../base/units.ts";
import { DATE_MS_MAX } from "../../limits.ts";
import type { Ballot, ClusterMap, Configuration, JoinRequest, Node, ReplicaSet } from "../../wire/generated/messages.ts";
import { NodeState } from "../../wire/generated/messages.ts";
import { firstConfigurationOf, nextUnusedGeneration, openGeneration } from "./generation.ts";
import { configurationOf, partitionOf } from "./map.ts";

/** What the change feed reports in place of `restoredBy` if the cluster was never restored. */
export const NEVER_RESTORED = "none";

/** The first map after the restore. `stored`: the map in the snapshot. `incarnation`, `address`: the SuperNode's. */
export function openSnapshot(stored: ClusterMap, incarnation: string, address: string): ClusterMap {
  const opened = openGeneration(stored, nextUnusedGeneration(stored), incarnation, address, stored.nextNode);
  return {
    ...opened,
    restored: opened.generation,
    restoredBy: incarnation,
    nodes: opened.nodes.map((node) => ({ ...node, run: null, entering: 0, state: NodeState.DOWN })),
    partitions: opened.partitions.map(readFromAll),
  };
}

/** Whether the maps come from two restores of one snapshot. Then their numbers do not say which is newer. */
export function areOfTwoRestores(a: ClusterMap, b: ClusterMap): boolean {
  return Boolean(a.restored) && a.restored === b.restored && (a.restoredBy ?? "") !== (b.restoredBy ?? "");
}

/** True if the cluster was restored and no DataNode has served with this disk since. */
export function isUntouched({ restored, generation }: ClusterMap, { run }: Node): boolean {
  return restored === generation && !run;
}

/** The replica sets that a DataNode reports when it joins. */
export function firstSets(map: ClusterMap | undefined): readonly ReplicaSet[] {
  return map?.partitions.flatMap(({ sets }) => sets.slice(0, 1)) ?? [];
}

/**
 * The snapshot of a DataNode may be later than that of the SuperNode, and partitions may have moved in between. Then their files
 * may be only on DataNodes that the restored map does not ask. This cannot happen if every write quorum of the later set meets
 * the restored one.
 * @throws QdfsError NOT_ALLOWED
 */
export function refuseLaterSnapshot(
  map: ClusterMap,
  request: Pick<JoinRequest, "number" | "mapGeneration" | "mapVersion" | "replicas">,
): void {
  const { number, mapGeneration, mapVersion = 0, replicas = [] } = request;
  const snapshotVersion = map.lives?.[0]?.from ?? 0;
  if (mapGeneration >= map.generation || mapVersion <= snapshotVersion) return;
  const moved = map.partitions.filter(({ sets }, partition) => {
    const later = replicas[partition];
    if (later === undefined || !sets[0]?.nodes.includes(number)) return false;
    return sets.every(({ nodes }) => later.nodes.filter((node) => !nodes.includes(node)).length >= later.w);
  });
  if (moved.length === 0) return;
  throw new QdfsError(
    "NOT_ALLOWED",
    `the directory of the SuperNode is too old for the disk of ${nodeName(number)}: ${formatMany(moved.length, "partition")} moved to other DataNodes after it was saved, so files would be lost. Put back a later one. Or, if the disks of the DataNodes are current, stop the SuperNode, start the DataNodes, and start a SuperNode with an empty directory and --recover-from`,
  );
}

function readFromAll(configuration: Configuration): Configuration {
  const [from, to = from] = configuration.sets;
  if (from === undefined || to === undefined) return configuration;
  return { ...configuration, sets: [{ ...from, w: 1, r: from.nodes.length }, to] };
}

/**
 * Whether the ballot is from before a restore that is still comparing the file's replicas. Its value may then have been chosen on
 * only one side of a fork (P34).
 */
export function awaitsComparison(map: ClusterMap, path: Path, ballot: Ballot): boolean {
  if (!map.restored || ballot.counter === 0 || ballot.configuration >= firstConfigurationOf(map.restored)) return false;
  const [from, to] = configurationOf(map, partitionOf(map, path)).sets;
  return to !== undefined && from?.w === 1 && from.r > 1 && from.r === from.nodes.length;
}

export function formatSnapshotTime(atMs: number): string {
  return new Date(Math.min(atMs, DATE_MS_MAX)).toISOString().replace(/\.\d+Z$/, "Z");
}
