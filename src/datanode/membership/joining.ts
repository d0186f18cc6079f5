/** How a DataNode is admitted to its cluster. */

import { isAwaitingFence } from "../../base/error-details.ts";
import { codeOf, ignoreFailure, messageOf, QdfsError } from "../../base/errors.ts";
import { type Again, again, deadline, retry } from "../../base/retry.ts";
import { sleep } from "../../base/sleep.ts";
import { formatDiskRefusal, lineageErrorIn } from "../../cluster/lineage.ts";
import { isUntouched } from "../../cluster/snapshot.ts";
import { hasSeveral, SUPERNODES_MAX } from "../../cluster/supernodes.ts";
import type { NodeStore } from "../../datanode-ports.ts";
import { CONTROL_CALL_MS } from "../../limits.ts";
import type { Runtime, SuperNodeApi } from "../../ports.ts";
import type { ClusterMap, JoinReply, JoinRequest } from "../../wire/messages.ts";
import { isAway, retryUntilAnswered, type SuperNodes } from "./supernodes.ts";

/** How long a refused DataNode waits for a SuperNode, which may just be starting with a restore, and how often it asks. */
const RESTORE_WAIT_MS = 10_000;
const RESTORE_POLL_MS = 500;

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
  if (refused !== undefined && !(known && (await isRestoredSince(runtime, supernodes, known, request)))) {
    // The message is worded again, because the one that an earlier release has stored does not mention a restore.
    const problem = lineageErrorIn(refused);
    throw new QdfsError("DISK_REFUSED", known && problem ? formatDiskRefusal(known, request.number, problem) : refused);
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
 * and every restore begins a generation. So a later restore has a higher generation than the stored map.
 */
async function isRestoredSince(
  runtime: Runtime,
  supernodes: SuperNodes,
  known: ClusterMap,
  { diskId }: JoinRequest,
): Promise<boolean> {
  const policy = {
    limit: deadline(runtime.clock, RESTORE_WAIT_MS),
    on: isAway,
    between: () => sleep(runtime.timers, RESTORE_POLL_MS),
  };
  const ask = async (): Promise<boolean | Again> => {
    const { map } = await supernodes.call((supernode) => supernode.getMap());
    if (map.generation > known.generation) return map.nodes.some((node) => node.diskId === diskId && isUntouched(map, node));
    // One of several SuperNodes may not have heard of the restore yet. It ends when it does.
    return hasSeveral(map) && again(new QdfsError("CLUSTER_WAITING", "the cluster was not restored"));
  };
  return (await retry<boolean>(policy, ask).catch(ignoreFailure)) ?? false;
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
    runtime.log.warn("no SuperNode answers; serving with the stored cluster map");
    void retryUntilAnswered(runtime, () => supernodes.call(joinTentatively)).catch(admission.onFatal);
    return known;
  }
}
