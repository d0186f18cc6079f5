/**
 * Whether partitions are placed on a node. This is independent of whether the node is up: a node that is being drained
 * serves until it is empty, and a node that is down keeps its place, because most come back. Also what remains of a
 * replica set if some of its replicas are permanently dead (P18).
 */
import type { NodeNumber } from "../../base/ids.ts";
import { type ClusterMap, type Node, type ReplicaSet, Standing } from "../../wire/generated/messages.ts";

export function standingOf({ standing }: Node): Standing {
  return standing ?? Standing.MEMBER;
}

/** Nodes that may get partitions. */
export function placeable(map: Pick<ClusterMap, "nodes">): readonly Node[] {
  return map.nodes.filter((node) => standingOf(node) === Standing.MEMBER);
}

/** True if the node's copies no longer count: it is permanently dead, or was down for so long that other nodes replace it. */
export function isGone(node: Node): boolean {
  const standing = standingOf(node);
  return standing === Standing.DEAD || standing === Standing.REPLACED;
}

/** The nodes that an operator has declared permanently dead. */
export function deadOf(map: ClusterMap): ReadonlySet<NodeNumber> {
  return new Set(map.nodes.filter((node) => standingOf(node) === Standing.DEAD).map(({ number }) => number));
}

/**
 * The replica set without its d dead replicas of N, for use as the old set of a joint configuration. It consists of the
 * survivors, with R' = R (or all survivors, if they are fewer) and W' = W-d.
 *
 * **Nothing is missed.** A chosen value is on W replicas, so on W' survivors. A value that was only read is on N-R+1
 * replicas (P11), so on N-R+1-d survivors. R survivors meet either. N-W+1 would be enough for chosen values, but would
 * miss values that were only read if R + W > N + 1.
 *
 * **No barrier is needed first.** No quorum of the whole set forms beside one of the survivors, because a replica that
 * has adopted this configuration refuses the older one (P5), and the dead do not answer. A read or phase 1 of the whole
 * set needs R survivors that have not adopted it, and an accept here needs W' that have: R + W-d > N-d. An accept of the
 * whole set needs W that have not, and a phase 1 here needs R that have: R + W > N-d. This is why the dead must really be
 * dead: a dead replica that still answered would be a survivor that adopts nothing.
 *
 * The scan needs R' replicas, as in any set. The barrier of P16 needs (N-d)-min(R', W')+1 survivors, which is no fewer
 * than if the dead counted as adopted.
 *
 * W' is less than W. But this set does not stand alone, unless that very quorum is asked for: W replicas of the new set
 * accept every value as well (I5). With d >= W the dead alone may have acknowledged a write, and with d >= N-R+1 they may
 * have decided a read. Nobody can tell, so all survivors are asked (R' = N-d), and what none of them has is lost
 * (`losesWrites`).
 */
export function survivorsOf(set: ReplicaSet, dead: ReadonlySet<NodeNumber>): ReplicaSet {
  const { nodes, w, r, since = [] } = set;
  const kept = nodes.flatMap((node, at) => (dead.has(node) ? [] : [{ node, since: since[at] }]));
  if (kept.length === nodes.length || kept.length === 0) return set;
  const gone = nodes.length - kept.length;
  return {
    nodes: kept.map(({ node }) => node),
    w: Math.max(1, w - gone),
    r: Math.min(kept.length, r),
    since: kept.flatMap((one) => one.since ?? []),
  };
}

/** True if the dead replicas of the set alone may have acknowledged writes or decided reads. */
export function losesWrites({ nodes, w, r }: ReplicaSet, dead: ReadonlySet<NodeNumber>): boolean {
  return nodes.filter((node) => dead.has(node)).length >= Math.min(w, nodes.length - r + 1);
}

/** True if this DataNode is the only replica of some partition. */
export function hasOnlyCopies({ partitions }: Pick<ClusterMap, "partitions">, node: NodeNumber): boolean {
  return partitions.some(({ sets }) => sets.some(({ nodes }) => nodes.length === 1 && nodes[0] === node));
}

/** True if every replica has every acknowledged write, so that `losesWrites` is only about writes that were in progress. */
export function writesEverywhere({ partitions }: ClusterMap): boolean {
  return partitions.every(({ sets }) => sets.every(({ nodes, w }) => w === nodes.length));
}
