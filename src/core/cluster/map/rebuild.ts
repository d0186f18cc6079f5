/** A rebuild is a migration that restores missing copies. Every other migration is a rebalancing, which is not urgent. */
import { type ClusterMap, type Configuration, type Node, NodeState, Standing } from "../../wire/generated/messages.ts";
import { nodeOf } from "./map.ts";
import { isGone, standingOf } from "./standing.ts";

/** Whether the partition is changing, and has fewer copies than it will have after the change. */
export function isRebuild(map: ClusterMap, { sets: [from, to] }: Configuration): boolean {
  if (from === undefined || to === undefined) return false;
  return from.nodes.filter((node) => !isLost(nodeOf(map, node))).length < to.nodes.length;
}

/** A member that is down is expected back, so its restart does not turn a rebalancing into a rebuild. */
function isLost(node: Node): boolean {
  return isGone(node) || (node.state === NodeState.DOWN && standingOf(node) !== Standing.MEMBER);
}
