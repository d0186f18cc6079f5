/**
 * The store level: which fields of maps and heads the servers may write (P45). It binds servers only, because clients write
 * neither, and pass over fields that they do not know. The exception is a file that is encrypted with a client's key, whose head
 * older clients do not get. Level 0 has no such fields. Pure.
 *
 * Up to level 5, the level rises when a feature first needs it. An existing store gets a higher one only from `UPGRADE_COMMAND`.
 * Until then, the servers can go back to the release before. features.ts lists which feature needs which level.
 */

import { QdfsError } from "../../base/errors.ts";
import { nodeName } from "../../base/ids.ts";
import { andList } from "../../base/text.ts";
import type { StatusReply, SuperNodeMember } from "../../wire/generated/messages.ts";
import { type ClusterMap, type Node, Standing } from "../../wire/generated/messages.ts";
import { renumbered } from "../map/rebalance-plan.ts";
import { standingOf } from "../map/standing.ts";
import { superNodeName } from "../map/supernodes.ts";
import { highestLevel, levelFor, type StoreFeature } from "./features.ts";

/** The highest store level that this program knows. */
export const STORE_LEVEL = highestLevel("storeLevel");
/** The highest level to which the first use of a feature may raise a store. */
export const FIRST_USE_LEVEL_MAX = 5;
/** The only command that raises an existing store to a higher level. */
export const UPGRADE_COMMAND = "qdfs upgrade-store";
/** What a store gives up with `STORE_LEVEL`. It continues a sentence. */
export const NO_WAY_BACK = "the servers cannot go back to 0.9.0 or an earlier release";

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

/**
 * Throws if the store lacks this level, and only `UPGRADE_COMMAND` may raise it. `what` is as in `requireMembersKnow`.
 * @throws QdfsError WRONG_STATE
 */
export function refuseImplicitUpgrade(map: ClusterMap, level: number, what: string): void {
  if (level <= Math.max(FIRST_USE_LEVEL_MAX, storeLevelOf(map))) return;
  const way = `An administrator can raise it with \`${UPGRADE_COMMAND}\`, after which ${NO_WAY_BACK}`;
  throw new QdfsError("WRONG_STATE", `${what} once the store has level ${level}. ${way}`);
}

/** Like `withStoreLevel`, for the first use of a feature. @throws QdfsError WRONG_STATE, also like `refuseImplicitUpgrade` */
export function withLevelOfFirstUse(map: ClusterMap, level: number): ClusterMap {
  if (level <= STORE_LEVEL) refuseImplicitUpgrade(map, level, "this is possible");
  return withStoreLevel(map, level);
}

/** The map in which the feature may be used. @throws QdfsError like `withLevelOfFirstUse` */
export function withFeature(map: ClusterMap, feature: StoreFeature): ClusterMap {
  return withLevelOfFirstUse(map, levelFor(feature));
}

/** The names of the servers that keep `UPGRADE_COMMAND` from working. The map does not have the level of a single SuperNode. */
export function serversBlockingUpgrade(map: ClusterMap, { supernodes = [] }: StatusReply): readonly string[] {
  const unlisted = map.members?.length ? [] : supernodes.filter((one) => storeLevelOf(one) < STORE_LEVEL);
  return [...unlisted.map(({ number }) => superNodeName(number)), ...serversBelow(map, STORE_LEVEL)];
}

/** The refusal of `UPGRADE_COMMAND`, while these servers are too old. */
export function upgradeRefusal(level: number, servers: readonly string[]): QdfsError {
  const why = `store level ${level} needs a newer qdfs on ${andList(servers)}`;
  const hint =
    "upgrade and start these servers, and then run the command again. A server that is down counts with its last release. " +
    "If one is gone for good, first use `qdfs replace` or `qdfs remove --dead`; `qdfs doctor` prints the right command";
  return new QdfsError("WRONG_STATE", `${why}. Nothing was changed`, { nodes: servers, hint });
}

/** The map after `UPGRADE_COMMAND`. @throws QdfsError WRONG_STATE: a server is too old */
export function withUpgrade(map: ClusterMap, level: number): ClusterMap {
  const servers = level > storeLevelOf(map) ? serversBelow(map, level) : [];
  if (servers.length > 0) throw upgradeRefusal(level, servers);
  return withStoreLevel(map, level);
}

/** Whether `withStoreLevel` would raise the level. */
export function canRaiseStoreLevel(map: ClusterMap, level: number): boolean {
  return level > storeLevelOf(map) && level <= STORE_LEVEL && serversBelow(map, level).length === 0;
}

/** The map of a new store, with the highest level if all its servers support that. */
export function withFoundingLevel(map: ClusterMap): ClusterMap {
  return canRaiseStoreLevel(map, STORE_LEVEL) ? withStoreLevel(map, STORE_LEVEL) : map;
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
