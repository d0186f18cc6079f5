/** A DataNode's penalty according to the cluster map: 0 means none, higher is worse. */
import { type Node, NodeState } from "../../wire/generated/messages.ts";

/** The penalty of a node with a full disk, so that writes go to another replica if one can coordinate. */
export const FULL_RANK = 2;

export function mapRank({ state, held }: Node): number {
  if (state === NodeState.DOWN) return 3;
  return state === NodeState.SUSPECT || held ? 1 : 0;
}

/** A node's penalty for writes: `rank`, raised to FULL_RANK if the node's disk is full. */
export function writeRank(rank: number, { full }: Node): number {
  return full ? Math.max(rank, FULL_RANK) : rank;
}
