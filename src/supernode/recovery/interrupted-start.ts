/**
 * A sole voter asks the DataNodes to follow its new incarnation before any other server has a map that lists it (P36). If it is
 * lost in between, only these promises know the incarnation, and the DataNodes would refuse every other member as a copy. So a
 * member that continues without the voter (P32) succeeds that incarnation, as the voter's next start would have done.
 */

import { withTimeout } from "../../core/base/concurrency/timeout.ts";
import { ignoreFailure, QdfsError } from "../../core/base/errors.ts";
import { renumberedIncarnation } from "../../core/cluster/map/generation.ts";
import { isAnotherIncarnation, isId, withIncarnation } from "../../core/cluster/map/lineage.ts";
import { isSoleVoter } from "../../core/cluster/map/supernodes.ts";
import { gapIn } from "../../core/cluster/map/votes.ts";
import { PROBE_MS } from "../../core/limits.ts";
import type { ControlConnection, ControlDialer, Runtime } from "../../core/ports.ts";
import type { ClusterMap } from "../../core/wire/generated/messages.ts";
import { askToFollow } from "../membership/followers.ts";
import { type EarlyCalls, withNewIncarnation } from "../membership/incarnations.ts";
import { stillServed } from "../membership/replaced.ts";

interface SurvivorParts {
  readonly runtime: Runtime;
  readonly control: ControlDialer;
  readonly diskId: string;
  readonly incarnation: string;
  readonly address: string;
  readonly early: EarlyCalls;
}

/**
 * The incarnations of the map's sole voter that DataNodes follow without having a map from them. Changes nothing.
 * @throws QdfsError SUPERSEDED: the voter is not lost, but still starting
 */
export async function findInterruptedStarts(parts: SurvivorParts, map: ClusterMap): Promise<readonly string[]> {
  const voter = map.members?.find(({ diskId }) => diskId !== parts.diskId && isSoleVoter(map, diskId));
  if (voter === undefined) return [];
  const refusal = await probe(parts, voter.address, (server) => refusalOf(server.getMap()));
  if (refusal?.code === "CLUSTER_WAITING" && refusal.details.diskId === voter.diskId) throw stillServed(map, voter.address);

  const { clusterId, generation, lives = [] } = withNewIncarnation(map, parts.incarnation);
  const request = { clusterId, generation, life: parts.incarnation, supernode: parts.address, lives, dryRun: true };
  const promiseOf = async (dataNode: ControlConnection): Promise<string | undefined> => {
    const { promised, promisedTo, generation: followed } = (await refusalOf(askToFollow(dataNode, request)))?.details ?? {};
    if (followed !== generation || promisedTo !== voter.address) return undefined;
    if (typeof promised !== "string" || !isId(promised) || !isAnotherIncarnation(map, promised)) return undefined;
    return gapIn(map, (await dataNode.getMap()).map) === undefined ? promised : undefined;
  };
  const addresses = new Set([...map.nodes.map(({ grpc }) => grpc), ...parts.early.callers]);
  const promises = await Promise.all([...addresses].map((address) => probe(parts, address, promiseOf)));
  return [...new Set(promises.filter((id) => id !== undefined))];
}

/**
 * Adds the incarnation `id` after the interrupted ones. All begin at the version of `map`, so a DataNode that has a map from one
 * of them still refuses. The numbers which their first map may have used are skipped.
 */
export function withIncarnationAfter(map: ClusterMap, interrupted: readonly string[], id: string): ClusterMap {
  if (interrupted.length === 0) return withNewIncarnation(map, id);
  const lives = interrupted.reduce((earlier, one) => withIncarnation(earlier, one, map.version), map.lives ?? []);
  return renumberedIncarnation(withNewIncarnation({ ...map, lives }, id), false);
}

async function probe<T>(
  { runtime, control }: SurvivorParts,
  address: string,
  ask: (server: ControlConnection) => Promise<T>,
): Promise<T | undefined> {
  const connection = control.connect(address);
  try {
    return await withTimeout(runtime.timers, PROBE_MS, ask(connection).catch(ignoreFailure));
  } finally {
    connection.close();
  }
}

async function refusalOf(call: Promise<unknown>): Promise<QdfsError | undefined> {
  try {
    await call;
    return undefined;
  } catch (error) {
    if (error instanceof QdfsError) return error;
    throw error;
  }
}
