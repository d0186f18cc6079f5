/**
 * Incarnations of a SuperNode (P36). Each start on its data directory is one, as with a DataNode (cluster/map/lineage.ts).
 *
 * Before a new incarnation issues a map, it asks the DataNodes to follow it. A DataNode that follows an incarnation which the new
 * one does not know refuses, and the new SuperNode ends. What else the new incarnation needs depends on two questions:
 *
 * * Do all DataNodes answer? If one does not, it may know newer maps than this directory, or follow a SuperNode with a
 *   copy of it.
 * * Has the previous process certainly ended (storage/files/directory-stamp.ts)? If not, it may still issue maps.
 *
 * If both answers are yes, nothing else is needed. If the previous process still answers, the new incarnation ends. Otherwise all
 * configurations get new numbers, higher than any that others may have issued. The SuperNode also waits for as many DataNodes as
 * a recovery needs (P17), but no longer than CLAIM_TIMEOUT_MS. It has to start even if DataNodes are dead, in order to replace
 * them.
 *
 * In a secure cluster, one compromised DataNode must not end every SuperNode. So a refusal counts at once only if a
 * signed map proves it. Otherwise this SuperNode goes on if as many DataNodes follow it as a recovery needs, and ends if they do
 * not.
 */

import { sleep } from "../../core/base/concurrency/sleep.ts";
import { withTimeout } from "../../core/base/concurrency/timeout.ts";
import { codeOf, ignoreFailure, isOperatingFailure, QdfsError } from "../../core/base/errors.ts";
import { type NodeNumber, nodeName } from "../../core/base/ids.ts";
import { andList } from "../../core/base/text.ts";
import { otherLevelIn } from "../../core/cluster/levels/store-level.ts";
import { followNeed, renumberedIncarnation } from "../../core/cluster/map/generation.ts";
import { type LineageError, validateLineage, withIncarnation } from "../../core/cluster/map/lineage.ts";
import { nodeOf } from "../../core/cluster/map/map.ts";
import { distinctSets } from "../../core/cluster/map/replica-sets.ts";
import { areOfTwoRestores } from "../../core/cluster/map/snapshot.ts";
import { standingOf } from "../../core/cluster/map/standing.ts";
import { areForked } from "../../core/cluster/map/votes.ts";
import { PROBE_MS, RECOVERY_RETRY_MS } from "../../core/limits.ts";
import type { ControlConnection, ControlDialer, Runtime } from "../../core/ports.ts";
import { type ClusterMap, type ReplicaSet, Standing } from "../../core/wire/generated/messages.ts";
import { askToFollow, Followers } from "./followers.ts";
import { copied, forked, outdated, stillServed, superseded } from "./replaced.ts";

/** How long a starting SuperNode waits for enough DataNodes of every replica set (P36). */
export const CLAIM_TIMEOUT_MS = 5_000;

/** Hex digits in the id of an incarnation. */
export const INCARNATION_DIGITS = 16;

export interface IncarnationParts {
  readonly runtime: Runtime;
  readonly control: ControlDialer;
  /** HOST:PORT of this SuperNode. */
  readonly address: string;
  /** True if the previous process on this data directory has certainly ended. */
  readonly alone: boolean;
  readonly early: EarlyCalls;
}

/** What DataNodes have said while this SuperNode was starting. The map may not list them, or not at these addresses. */
export interface EarlyCalls {
  /** HOST:PORT of the DataNodes that tried to join. */
  readonly callers: ReadonlySet<string>;
  /** The highest map version that the DataNodes reported, keyed by the SuperNode incarnation that they follow. */
  readonly reported: ReadonlyMap<string, number>;
}

/** Adds an incarnation. The caller stores the map before it tells any other server. */
export function withNewIncarnation(map: ClusterMap, id: string): ClusterMap {
  return { ...map, version: map.version + 1, lives: withIncarnation(map.lives ?? [], id, map.version) };
}

/**
 * Asks the DataNodes to follow this incarnation. Resolves with the first map that it may issue, which the caller must store
 * first.
 * @throws QdfsError SUPERSEDED: a DataNode follows another SuperNode; DATA_DIR_UNUSABLE: this directory is an older state
 */
export async function takeOver(
  { runtime, control, address, alone, early }: IncarnationParts,
  map: ClusterMap,
): Promise<ClusterMap> {
  const followers = new Followers();
  /** A refusal from a DataNode of a secure cluster that the signed map of that DataNode does not confirm. */
  let doubtful: QdfsError | undefined;
  /** Addresses where a call has ended, successfully or not. */
  const heard = new Set<string>();
  const { clusterId, generation, lives = [] } = map;
  const request = { clusterId, generation, life: lives.at(-1)?.id ?? "", supernode: address, lives };
  const ask = async (at: string, dryRun: boolean): Promise<void> => {
    const connection = control.connect(at);
    try {
      const follower = await askToFollow(connection, { ...request, dryRun });
      if (!dryRun) followers.add(follower);
    } catch (error) {
      if (!(error instanceof QdfsError)) throw error;
      const refused = refusal(map, error);
      if (refused !== undefined && !map.security) throw refused;
      if (refused !== undefined) await requireNoProof(connection, map);
      doubtful ??= refused;
      runtime.log.debug(`no DataNode at ${at} follows this SuperNode yet`, { error });
    } finally {
      heard.add(at);
      connection.close();
    }
  };
  const askAll = async (dryRun: boolean): Promise<void> => {
    const addresses = new Set([...map.nodes.map(({ grpc }) => grpc), ...early.callers]);
    await withTimeout(runtime.timers, PROBE_MS, Promise.all([...addresses].map((at) => ask(at, dryRun))));
  };
  const isAway = (number: NodeNumber): boolean => !followers.has(nodeOf(map, number));
  const isFollowed = (set: ReplicaSet): boolean => set.nodes.length - set.nodes.filter(isAway).length >= followNeed(set);

  // Other SuperNodes of the cluster may be running. They only serve listings, and follow this incarnation.
  if (!alone) await requireEnded({ ...map, supernodes: map.supernodes.slice(0, 1) }, address, runtime, control);
  const endMs = runtime.clock.monotonicMs() + CLAIM_TIMEOUT_MS;
  for (;;) {
    await askAll(true); // if one refuses this incarnation, the others must not promise to follow it
    if (!map.security)
      for (const [incarnation, version] of early.reported)
        if (validateOwnIncarnation(map, incarnation, version) === "older") throw outdated(map);
    await askAll(false);
    const away = map.nodes.filter((node) => standingOf(node) !== Standing.DEAD && isAway(node.number));
    if (alone && away.length === 0) return map;
    if (distinctSets(map).every(isFollowed)) return endingOthers(renumberedIncarnation(map, alone));
    if (alone && doubtful === undefined && away.every(({ grpc }) => heard.has(grpc))) return renumberedIncarnation(map, alone);
    if (runtime.clock.monotonicMs() >= endMs) {
      if (doubtful !== undefined) throw doubtful;
      runtime.log.warn(`starting without ${andList(away.map(({ number }) => nodeName(number)))}: no answer yet`);
      return renumberedIncarnation(map, alone);
    }
    await sleep(runtime.timers, RECOVERY_RETRY_MS);
  }
}

/**
 * Without this check, the DataNodes would follow a copy of the directory, or a recovered SuperNode, and the healthy SuperNode
 * would end. `address`: this SuperNode's address.
 * @throws QdfsError SUPERSEDED: a SuperNode that the map names still answers; CLUSTER_UNREACHABLE: it has another store level
 */
export async function requireEnded(map: ClusterMap, address: string, runtime: Runtime, control: ControlDialer): Promise<void> {
  for (const at of map.supernodes) {
    if (at === address) continue;
    const connection = control.connect(at);
    try {
      const endMs = runtime.clock.monotonicMs() + PROBE_MS;
      // DataNodes cannot answer this call.
      const status = await withTimeout(runtime.timers, PROBE_MS, connection.status({ eventual: true }));
      const other =
        status && (await withTimeout(runtime.timers, Math.max(0, endMs - runtime.clock.monotonicMs()), connection.getMap()));
      if (other?.map.clusterId === map.clusterId && other.map.generation >= map.generation) throw stillServed(map, at);
    } catch (error) {
      if (!isOperatingFailure(error) || codeOf(error) === "SUPERSEDED" || otherLevelIn(error) !== undefined) throw error;
      runtime.log.debug(`no SuperNode serves at ${at} any more`, { error });
    } finally {
      connection.close();
    }
  }
}

/**
 * Ends all other incarnations. Enough DataNodes follow this one that no value can be chosen without one of them
 * (generation.ts). So maps that another incarnation has issued meanwhile had no effect, and a DataNode that knows one of them
 * may take this map next.
 */
function endingOthers(map: ClusterMap): ClusterMap {
  const incarnations = map.lives ?? [];
  return {
    ...map,
    lives: incarnations.map((incarnation, at) =>
      at === incarnations.length - 1 ? { ...incarnation, from: map.version } : incarnation,
    ),
  };
}

/**
 * Why this SuperNode must end after a DataNode's refusal; undefined: it need not end. A DataNode may follow a newer
 * generation that never issued a map, because its recovery was interrupted.
 */
function refusal(map: ClusterMap, { code, details: { generation, issued, flaw } }: QdfsError): QdfsError | undefined {
  if (code !== "SUPERSEDED") return undefined;
  if (typeof issued === "number" && issued > map.generation) return superseded(map, issued);
  if (generation !== map.generation || flaw === undefined) return undefined;
  return flaw === "older" ? outdated(map) : copied(map);
}

/** @throws QdfsError SUPERSEDED, DATA_DIR_UNUSABLE: the map of this DataNode proves that this SuperNode must end */
async function requireNoProof(dataNode: ControlConnection, own: ClusterMap): Promise<void> {
  const reply = await dataNode.getMap().catch(ignoreFailure);
  const proof = reply && replacedBy(own, reply.map);
  if (proof !== undefined) throw proof;
}

/** Why a SuperNode with the map `own` must end, judged by the map of a DataNode; undefined: it need not end. */
export function replacedBy(own: ClusterMap, other: ClusterMap): QdfsError | undefined {
  const { generation, version, lives } = other;
  if (areOfTwoRestores(own, other)) return undefined;
  if (generation > own.generation) return superseded(own, generation);
  if (generation < own.generation) return undefined;
  if (areForked(own, other)) return forked(own);
  const problem = validateOwnIncarnation(own, lives?.at(-1)?.id ?? "", version);
  if (problem === "copied") return copied(own);
  return problem === "older" || version > own.version ? outdated(own) : undefined;
}

/** What is wrong with our directory, judged by the incarnation and map version of a DataNode of our generation. */
export function validateOwnIncarnation(
  { lives = [] }: ClusterMap,
  incarnation: string,
  version: number,
): LineageError | undefined {
  return lives.length === 0 ? undefined : validateLineage({ run: incarnation, commits: version }, lives);
}
