/** A DataNode that was stalled may lack the newest accounts, so it asks a SuperNode before it refuses an unknown key. */
import { freshRun } from "../core/base/concurrency/fresh-run.ts";
import { withTimeout } from "../core/base/concurrency/timeout.ts";
import { ignoreFailure, QdfsError } from "../core/base/errors.ts";
import { QUORUM_TIMEOUT_MS, RETRY_BASE_MS } from "../core/limits.ts";
import type { Timers } from "../core/ports.ts";
import { SUPERNODE_HEDGE_MS } from "../core/routing/hedged-request.ts";
import type { DataNode } from "./datanode.ts";
import type { SuperNodes } from "./membership/supernodes.ts";

/** Unlike ACCESS_DENIED, this error makes clients try again. */
export async function postponeUnknownKey(): Promise<never> {
  throw new QdfsError("CLUSTER_WAITING", "this DataNode does not know the key, and has not got the newest accounts yet");
}

/** Returns the callback for `Gatekeeper.onUnknown`. If no SuperNode runs, the accounts that the DataNode has stay in force. */
export function accountCatchUp(timers: Timers, supernodes: SuperNodes, node: DataNode): () => Promise<void> {
  const catchUp = freshRun(timers, RETRY_BASE_MS, async () => {
    const reply = await supernodes.call((supernode) => supernode.getMap(), SUPERNODE_HEDGE_MS).catch(ignoreFailure);
    const { clusterId, generation } = (await node.getMap()).map;
    // A later generation has to admit this node first.
    if (reply?.map.clusterId === clusterId && reply.map.generation === generation) await node.adopt(reply.map);
  });
  return async () => {
    await withTimeout(timers, QUORUM_TIMEOUT_MS, catchUp(), postponeUnknownKey);
  };
}
