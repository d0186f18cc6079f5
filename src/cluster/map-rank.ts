/** A DataNode's penalty according to the cluster map: 0 means none, higher is worse. */
import { type Node, NodeState } from "../wire/messages.ts";

/** Nobody writes to a full node if another replica can coordinate. */
export const FULL_RANK = 2;

export function mapRank({ state, held }: Node): number {
  if (state === NodeState.DOWN) return 3;
  return state === NodeState.SUSPECT || held ? 1 : 0;
}

/** `rank`: the node's penalty, not counting its disk. */
export function writeRank(rank: number, { full }: Node): number {
  return full ? Math.max(rank, FULL_RANK) : rank;
}
