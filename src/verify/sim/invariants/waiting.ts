/** Conditions under which operations may still have to wait after the faults. */
import { placeable, standingOf } from "../../../core/cluster/map/standing.ts";
import { NodeState, Standing } from "../../../core/wire/generated/messages.ts";
import type { DiskView } from "./disk-view.ts";

/**
 * True if a partition has no quorum because disks of its replicas are gone, but will get one. There are three reasons:
 * * The SuperNode does not know yet that a node is dead. It may have to start first, and then wait for heartbeats.
 * * Fewer than n nodes are stable. A flapping node is held back for a minute at most.
 * * Partitions are being moved. A lost request for chunks is repeated after TAKE_MS.
 *
 * Until then, its operations end one after the other when their time is up. Otherwise they have no reason to wait.
 */
export function waitsForReplicas(view: DiskView): boolean {
  const { partitions, policy } = view.map;
  const there = (node: number): boolean => view.diskOfNode(node) !== undefined;
  const sets = partitions.flatMap((configuration) => configuration.sets);
  if (sets.every(({ nodes, w, r }) => nodes.filter(there).length >= Math.max(w, r))) return false;
  const isUnnoticed = view.map.nodes.some((node) => !there(node.number) && standingOf(node) !== Standing.DEAD);
  const steady = placeable(view.map).filter(({ number, state, held }) => there(number) && state === NodeState.UP && !held);
  return isUnnoticed || steady.length < policy.n || sets.length > partitions.length;
}
