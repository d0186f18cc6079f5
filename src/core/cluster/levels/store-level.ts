/**
 * The store level: which fields of maps and heads the servers may write (P45). It binds servers only, because clients write
 * neither, and pass over fields that they do not know. Level 0 has no such fields. Pure.
 *
 * The level rises when a feature first needs it, so until then the servers can go back to the release before.
 * features.ts lists which feature needs which level.
 */

import { QdfsError } from "../../base/errors.ts";
import { nodeName } from "../../base/ids.ts";
import { andList } from "../../base/text.ts";
import type { SuperNodeMember } from "../../wire/messages.ts";
import { type ClusterMap, type Node, Standing } from "../../wire/messages.ts";
import { renumbered } from "../map/rebalance-plan.ts";
import { standingOf } from "../map/standing.ts";
import { superNodeName } from "../map/supernodes.ts";
import { highestLevel, levelFor, type StoreFeature } from "./features.ts";

/** The highest store level that this program knows. */
export const STORE_LEVEL = highestLevel("storeLevel");

/** The store level in force, given a map; or the highest level that a server supports, given the server or its message. */
export function storeLevelOf({ storeLevel = 0 }: { readonly storeLevel?: number | undefined }): number {
  return storeLevel;
}

/**
 * The names of the servers that do not know this level. Those that are down count with their last report. The dead do not return.
 */
function serversBelow({ nodes, members = [] }: ClusterMap, level: number): readonly string[] {
  const isBelow = (server: Node | SuperNodeMember): boolean => storeLevelOf(server) < level;
  return [
    ...members.filter(isBelow).map(({ number }) => superNodeName(number)),
    ...nodes.filter((node) => standingOf(node) !== Standing.DEAD && isBelow(node)).map(({ number }) => nodeName(number)),
  ];
}

/** The names of the servers that must be upgraded before the feature can be used. */
export function serversWithout(map: ClusterMap, feature: StoreFeature): readonly string[] {
  return serversBelow(map, levelFor(feature));
}

/**
 * Throws unless all servers support the feature. `what` begins the message, as in "a bucket can have a policy".
 * @throws QdfsError WRONG_STATE: a member is too old
 */
export function requireMembersKnow(map: ClusterMap, feature: StoreFeature, what: string): void {
  requireMembersAt(map, levelFor(feature), what);
}

function requireMembersAt(map: ClusterMap, level: number, what: string): void {
  const names = serversBelow(map, level);
  if (names.length === 0) return;
  const why = `${what} once all servers know store level ${level}`;
  throw new QdfsError("WRONG_STATE", `${why}. Upgrade the SuperNode and ${andList(names)}`, { nodes: names });
}

/**
 * The map with at least this level. All configurations get new numbers, so that a coordinator that has missed the map can change
 * no file.
 * @throws QdfsError WRONG_STATE: a member or this program does not know the level
 */
export function withStoreLevel(map: ClusterMap, level: number): ClusterMap {
  if (level <= storeLevelOf(map)) return map;
  if (level > STORE_LEVEL)
    throw new QdfsError(
      "WRONG_STATE",
      `this needs store level ${level}, and the SuperNode knows level ${STORE_LEVEL}. Upgrade it`,
    );
  requireMembersAt(map, level, "this is possible");
  return { ...map, storeLevel: level, partitions: map.partitions.map(renumbered) };
}

/** The map in which the feature may be used. @throws QdfsError WRONG_STATE: a member is too old */
export function withFeature(map: ClusterMap, feature: StoreFeature): ClusterMap {
  return withStoreLevel(map, levelFor(feature));
}

/** Whether `withStoreLevel` would raise the level. */
export function canRaiseStoreLevel(map: ClusterMap, level: number): boolean {
  return level > storeLevelOf(map) && level <= STORE_LEVEL && serversBelow(map, level).length === 0;
}

/**
 * Restores the level that a DataNode reports for its own map, if all servers know it. A recovery or a snapshot can lose the map
 * that raised the level, and DataNodes reject a lower one.
 */
export function withReportedLevel(map: ClusterMap, level = 0): ClusterMap {
  return canRaiseStoreLevel(map, level) ? withStoreLevel(map, level) : map;
}

/** Refuses a server whose program knows levels up to `known`. The code is one that all releases know. Undefined: it may serve. */
export function olderServerError(map: ClusterMap, server: string, known: number): QdfsError | undefined {
  if (known >= storeLevelOf(map)) return undefined;
  const why = `cluster ${map.clusterId} has store level ${storeLevelOf(map)}, and ${server} knows level ${known} at most`;
  return new QdfsError("NOT_ALLOWED", `${why}. Install a newer version of qdfs`);
}

/** @throws QdfsError NOT_ALLOWED, see `olderServerError` */
export function refuseOlderServer(map: ClusterMap, server: string, known: number): void {
  const error = olderServerError(map, server, known);
  if (error !== undefined) throw error;
}
