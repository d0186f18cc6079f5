/**
 * The format level: which formats of heads and tables a cluster may write (docs/internals/formats.md). A node with an older
 * program drops the fields that it does not know when it changes a file, and the chunks that they name are then deleted. So the
 * level rises only when every member can write the next one, and never falls. Pure.
 */

import { type ClusterMap, type Node, Standing } from "../../wire/generated/messages.ts";
import { renumbered } from "../map/rebalance-plan.ts";
import { standingOf } from "../map/standing.ts";
import { highestLevel } from "./features.ts";

/** The highest level that this program reads and writes. */
export const FORMAT_LEVEL = highestLevel("format");

/**
 * The level in force, at least 1. Nothing of a higher level may be written. But this program must read every level that it knows,
 * because other nodes may have a newer map.
 */
export function levelOf({ format }: Pick<ClusterMap, "format">): number {
  return format || 1;
}

/** Why a program that knows levels up to `known` cannot take part. `version`: that program's version. */
export function formatTooOld(map: Pick<ClusterMap, "clusterId" | "format">, version: string, known: number): string {
  const what = `cluster ${map.clusterId} uses formats of level ${levelOf(map)}, and qdfs ${version} knows level ${known} at most`;
  return `${what}. Install a newer version of qdfs`;
}

/**
 * The map with the highest level that all its members can write, if that is above its current level. Members that are down count
 * with their last report, because they will return with the same program. The dead do not return.
 *
 * All configurations get new numbers. Otherwise a coordinator that missed this map could still change files. It would not
 * know that buckets can have versioning, and would drop what they keep (P37).
 */
export function withLevel(map: ClusterMap): ClusterMap {
  const format = Math.min(FORMAT_LEVEL, ...membersOf(map).map(levelOf), ...(map.members ?? []).map(levelOf));
  if (format <= levelOf(map)) return map;
  return { ...map, format, partitions: map.partitions.map(renumbered) };
}

/** The members that must be upgraded before the level can rise. None if no member can write more than now. */
export function nodesAwaitingUpgrade(map: ClusterMap): readonly Node[] {
  const members = membersOf(map);
  const awaited = members.filter((node) => levelOf(node) <= levelOf(map));
  return awaited.length < members.length ? awaited : [];
}

function membersOf({ nodes }: ClusterMap): readonly Node[] {
  return nodes.filter((node) => standingOf(node) !== Standing.DEAD);
}
