/** How a DataNode is admitted to its cluster. */

import { again, deadline, type RetrySignal, retry } from "../../core/base/concurrency/retry.ts";
import { sleep } from "../../core/base/concurrency/sleep.ts";
import { isAwaitingFence } from "../../core/base/error-details.ts";
import { codeOf, ignoreFailure, messageOf, QdfsError } from "../../core/base/errors.ts";
import { formatDiskRefusal, lineageErrorIn } from "../../core/cluster/map/lineage.ts";
import { isUntouched } from "../../core/cluster/map/snapshot.ts";
import { hasSeveral, SUPERNODES_MAX } from "../../core/cluster/map/supernodes.ts";
import type { NodeStore } from "../../core/datanode-ports.ts";
import { CONTROL_CALL_MS } from "../../core/limits.ts";
import type { Runtime, SuperNodeApi } from "../../core/ports.ts";
import type { ClusterMap, HeartbeatRequest, JoinReply, JoinRequest, Node } from "../../core/wire/generated/messages.ts";
import { isAway, retryUntilAnswered, type SuperNodes } from "./supernodes.ts";

/** How long a refused DataNode waits for a SuperNode, which may just be starting with a restore, and how often it asks. */
const RESTORE_WAIT_MS = 10_000;
const RESTORE_POLL_MS = 500;

/** The required fields of a heartbeat that a DataNode which never started cannot fill. */
const NO_FIGURES = {
  mapVersion: 0,
  mapGeneration: 0,
  usedBytes: 0,
  capacityBytes: 0,
  freeBytes: 0,
  catchingUp: 0,
  reads: 0,
  writes: 0,
  peers: [],
  badCopiesFound: 0,
  badCopiesRepaired: 0,
  version: "",
  commits: 0,
} as const;

/**
 * Requests admission until a SuperNode decides. `known` is the stored map of a member that does not serve yet; the other members
 * in it may know the SuperNode's current address. Once the node serves, its heartbeats find that address.
 * @throws QdfsError WRONG_CLUSTER, NOT_ALLOWED, … if the SuperNode refuses
 */
export async function join(
  runtime: Runtime,
  supernodes: SuperNodes,
  request: JoinRequest,
  known?: ClusterMap,
): Promise<JoinReply> {
  const search = async () => {
    const found = known && (await supernodes.newerMap(known, request.number));
    // This node may follow a SuperNode that is newer than the one of that map.
    if (found !== undefined && found.generation >= request.mapGeneration) supernodes.know(found.supernodes);
  };
  return await retryUntilAnswered(runtime, () => supernodes.call((supernode) => supernode.join(request)), search);
}

export interface Admission {
  readonly request: JoinRequest;
  /** The node's database. If it has a map, this node was admitted before. */
  readonly store: NodeStore;
  /** Called when a new node was admitted, to store the node's identity. */
  readonly admitted: (reply: JoinReply) => void;
  /** Whether it starts at the same time as the SuperNodes, so that it is normal that none answers yet. */
  readonly isSupervised?: boolean;
  /** Called when a member is refused while it already serves. */
  readonly onFatal: (error: unknown) => void;
}

/**
 * Returns the first map. A new node waits to be admitted, and then stores its identity. A member reports its current addresses.
 * If no SuperNode answers, it continues with its stored map. But a member that has moved waits until a SuperNode admits it,
 * because its disk may be a copy (P35). A refused member joins only a restored cluster, and never uses its stored map.
 * @throws QdfsError WRONG_CLUSTER, NOT_ALLOWED, … if it is refused; DISK_REFUSED, which is also recorded on the disk
 */
export async function admit(runtime: Runtime, supernodes: SuperNodes, admission: Admission): Promise<ClusterMap> {
  const { request, store } = admission;
  const { refused, map: known } = store.diskState;
  if (refused !== undefined) {
    // The message is worded again, because an old stored one does not mention a restore.
    const problem = lineageErrorIn(refused);
    const why = known && problem ? formatDiskRefusal(known, request.number, problem) : refused;
    if (!(known && (await isRestoredSince(runtime, supernodes, known, request, why)))) throw new QdfsError("DISK_REFUSED", why);
  }
  try {
    if (refused === undefined) return await firstMap(runtime, supernodes, admission);
    return (await join(runtime, supernodes, request, known)).map; // the refusal ends when this map is stored
  } catch (error) {
    if (codeOf(error) === "DISK_REFUSED")
      await store.commit({ accepts: [], trims: [], chunks: [], droppedChunks: [], refused: messageOf(error) });
    throw error;
  }
}

/**
 * Whether the cluster was restored after this disk was refused, and still waits for the disk (P39). A refused disk adopts no map,
 * and every restore begins a generation. So a later restore has a higher generation than the stored map. If the cluster does not
 * wait for the disk, the refusal is reported to it.
 */
async function isRestoredSince(
  runtime: Runtime,
  supernodes: SuperNodes,
  known: ClusterMap,
  request: JoinRequest,
  refusal: string,
): Promise<boolean> {
  const policy = {
    limit: deadline(runtime.clock, RESTORE_WAIT_MS),
    on: isAway,
    between: () => sleep(runtime.timers, RESTORE_POLL_MS),
  };
  let member: Node | undefined;
  const ask = async (): Promise<boolean | RetrySignal> => {
    const { map } = await supernodes.call((supernode) => supernode.getMap());
    member = map.nodes.find(({ diskId }) => diskId === request.diskId);
    if (map.generation > known.generation) return member !== undefined && isUntouched(map, member);
    // One of several SuperNodes may not have heard of the restore yet. It ends when it does.
    return hasSeveral(map) && again(new QdfsError("CLUSTER_WAITING", "the cluster was not restored"));
  };
  if (await retry<boolean>(policy, ask).catch(ignoreFailure)) return true;
  if (member !== undefined) await reportRefusal(supernodes, known.clusterId, member, refusal);
  return false;
}

/**
 * Tells a SuperNode that has missed the refusal, so that `qdfs doctor` does not take the DataNode for merely stopped. The
 * heartbeat names another incarnation than the map, so every release notes its alarm, and then rejects it as a sign of life.
 */
async function reportRefusal(supernodes: SuperNodes, clusterId: string, member: Node, refusal: string): Promise<void> {
  if (member.refused || !member.run) return;
  const heartbeat: HeartbeatRequest = {
    clusterId,
    run: "refused",
    load: { number: member.number, opsPerSec: 0, inFlight: 0 },
    alarms: [{ kind: "refused", count: 1, words: [refusal] }],
    leaving: true,
    ...NO_FIGURES,
  };
  await supernodes.call((supernode) => supernode.heartbeat(heartbeat)).catch(ignoreFailure);
}

async function firstMap(runtime: Runtime, supernodes: SuperNodes, admission: Admission): Promise<ClusterMap> {
  const { request, store } = admission;
  const known = store.diskState.map;
  if (known === undefined) {
    const reply = await join(runtime, supernodes, request);
    admission.admitted(reply);
    return reply.map;
  }
  const member = known.nodes.find(({ number }) => number === request.number);
  // A new address needs no fencing if the old process has certainly ended (`alone`). `entering` marks an incomplete move.
  const hasMoved = member !== undefined && member.grpc !== request.grpc && !request.alone;
  if (hasMoved || member?.entering) return (await join(runtime, supernodes, request, known)).map;
  // The SuperNode may leave this incarnation out of the map until the other DataNodes have seen its disk (P33).
  const joinTentatively = (supernode: SuperNodeApi) => supernode.join({ ...request, tentative: true });
  try {
    // The timeout is shared, so that several unresponsive SuperNodes delay a member's start no longer than one does.
    return (await supernodes.call(joinTentatively, CONTROL_CALL_MS / SUPERNODES_MAX, CONTROL_CALL_MS)).map;
  } catch (error) {
    if (!isAway(error)) throw error;
    // A start at another address may have changed the map, and ended before it could store it.
    if (isAwaitingFence(error)) return (await join(runtime, supernodes, request, known)).map;
    runtime.log[admission.isSupervised ? "info" : "warn"]("no SuperNode answers; serving with the stored cluster map");
    void retryUntilAnswered(runtime, () => supernodes.call(joinTentatively)).catch(admission.onFatal);
    return known;
  }
}
