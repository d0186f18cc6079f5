/** Whether the cluster may re-create the copies of a DataNode that is down, without an operator's command. Pure. */
import { formatCopies, formatMany } from "../../base/units.ts";
import { type ClusterMap, type Node, NodeState } from "../../wire/generated/messages.ts";
import { countHosts, hostOf } from "../map/placement.ts";
import { placeable } from "../map/standing.ts";

/**
 * Explains why the DataNode keeps its place; undefined if others may take it. The copies of a whole machine only go to machines
 * that have none. A second copy on the same machine would take much space, and would not help if that machine failed.
 */
export function whyNotReplaceable(map: ClusterMap, node: Node): string | undefined {
  const { n } = map.policy;
  const up = placeable(map).filter(({ state, held }) => state === NodeState.UP && !held);
  if (up.length < n) return `${formatCopies(n)} need ${formatMany(n, "DataNode")}, and too few are up`;
  if (countHosts(up) >= n || up.some((other) => hostOf(other) === hostOf(node))) return undefined;
  return "its whole machine is away, and every other machine has a copy already. Only `qdfs drain` doubles the copies there";
}
