/** The advice for a cluster in which some partitions have no replica left. No command can repair that. */
import { type NodeNumber, nodeName } from "../../base/ids.ts";
import { andList } from "../../base/text.ts";
import { type ClusterMap, NodeState } from "../../wire/generated/messages.ts";

export const SALVAGE_RUNBOOK = '"Salvage a cluster" in docs/operations/runbooks.md';
export const IF_DATA_IS_LOST = `If all disks of some data are permanently lost, see ${SALVAGE_RUNBOOK}`;

/** For a request that has failed on damaged data. Trying again would not help. */
export const IF_DAMAGED = "`qdfs doctor` says how to repair the damage";

export const SALVAGE_STEP = "stop the server, and run `qdfs salvage DIR`";
/** Ends the alarm of a DataNode that has the only copies, if neither a scrub nor a restore can repair its database. */
export const ONLY_SALVAGE_HELPS = `To repair the database, ${SALVAGE_STEP}`;

/** The DataNodes of all replica sets that are completely down. It is empty if no DataNode is left from which to salvage. */
function lastReplicasDown(map: ClusterMap): readonly NodeNumber[] {
  const down = new Set(map.nodes.filter(({ state }) => state === NodeState.DOWN).map(({ number }) => number));
  if (down.size === 0 || down.size === map.nodes.length) return [];
  // While a partition moves, its old set has all of its data.
  const nodes = map.partitions.flatMap(({ sets: [from] }) => (from?.nodes.every((node) => down.has(node)) ? from.nodes : []));
  return [...new Set(nodes)].sort((a, b) => a - b);
}

/** "Please try again" would mislead if the data has no replica left. The reader may be anonymous, so no server is named. */
export function withSalvageAdvice(message: string, map: ClusterMap): string {
  return lastReplicasDown(map).length === 0 ? message : `${message.replace(/\.?$/, ".")} ${IF_DATA_IS_LOST}.`;
}

/** Returns undefined unless all replicas of some data are down. */
export function salvageAdvice(map: ClusterMap): string | undefined {
  const names = lastReplicasDown(map).map(nodeName);
  if (names.length === 0) return undefined;
  return `all replicas of some data are down: start ${andList(names)}. If that is impossible, see ${SALVAGE_RUNBOOK}`;
}
