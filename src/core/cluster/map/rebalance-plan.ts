/**
 * Which partitions change, and to which replicas: from where they are to where placement wants them. A pure function of
 * the map, so the plan of a rebalance needs no storage of its own. What is left to do is whatever differs, and changes
 * under way are in the map as joint configurations. A new SuperNode continues where its predecessor stopped.
 */
import { assert } from "../../base/errors.ts";
import type { NodeNumber } from "../../base/ids.ts";
import { type ClusterMap, type Configuration, type Node, NodeState, type ReplicaSet } from "../../wire/generated/messages.ts";
import { isReplica, joinedWith } from "./map.ts";
import { countHosts, type PlacementNode, replicasFor } from "./placement.ts";
import { deadOf, isGone, placeable, survivorsOf } from "./standing.ts";

/** A partition and its new replica set. */
export interface Move {
  readonly partition: number;
  readonly to: ReplicaSet;
}

/** A change of replicas in progress that is replaced by another one, or rolled back. */
export interface Redirect {
  readonly partition: number;
  readonly next: Configuration;
}

/**
 * All partitions that are not where they belong and are not changing yet, by number. Placement keeps the number of moves
 * minimal (placement.ts). A partition whose replicas are right but in another order stays as it is. Empty while there are
 * fewer nodes than replicas. `noRoom` names the nodes that cannot take another partition.
 */
export function movesOf(map: ClusterMap, noRoom = NONE): readonly Move[] {
  const nodes = placeable(map);
  if (nodes.length < map.policy.n) return [];
  return map.partitions.flatMap(({ sets: [set, changing] }, partition) => {
    if (set === undefined || changing !== undefined) return [];
    const to = targetOf(map, placesFor(map, nodes, set, noRoom), partition, set);
    return to === undefined ? [] : [{ partition, to }];
  });
}

/**
 * Changes under way that must not, or need not, be completed:
 * * The partition belongs where it was: a drain was cancelled, or a quorum change was taken back or replaced. An operator
 *   who changes the policy twice does not wait for the first change, which may never end.
 * * A replica was lost: one of the old set is dead, or one of the new set is being drained, was down for long, or is dead.
 * * A joining replica is `stalled` for lack of space, and the partition belongs on other nodes by now.
 *
 * All other changes are completed first, even if the plan is different by now, for example because a node has joined or a
 * third quorum was requested.
 *
 * Changes that a recovery found (`recovered`, P17) are completed as well. The lost SuperNode may have issued the end of
 * the change, and a replica of the old set alone may have heard of it and dropped its data. So the old set may lack
 * chosen values, and the new set is needed until it stands alone. Only dead replicas are taken out (`onwards`).
 */
export function redirectsOf(map: ClusterMap, stalled = NONE): readonly Redirect[] {
  const nodes = placeable(map);
  if (nodes.length < map.policy.n) return [];
  const dead = deadOf(map);
  const numbers = new Set(nodes.map(({ number }) => number));
  return map.partitions.flatMap((configuration, partition) => {
    const [from, to] = configuration.sets;
    if (from === undefined || to === undefined) return [];
    if (configuration.recovered) return onwards(configuration, dead).map((next) => ({ partition, next }));
    if (targetOf(map, nodes, partition, from) === undefined) return [{ partition, next: takenBack(configuration) }];
    const bereft = from.nodes.some((node) => dead.has(node));
    const isIntact = !bereft && to.nodes.every((node) => numbers.has(node));
    if (isIntact && !joiningIn(configuration).some((node) => stalled.has(node))) return [];
    const target = targetOf(map, placesFor(map, nodes, from, stalled), partition, to);
    if (isIntact && target === undefined) return [];
    return [{ partition, next: begun(configuration, target ?? to, dead) }];
  });
}

/**
 * Nodes on which a partition may be placed. Normally a move waits for a node that is down or flapping. But a partition that has
 * permanently lost a replica does not wait for such a node: it may have died with the same machine, and with W = N the partition
 * takes no writes meanwhile. If there are enough other nodes, they take its place, and hand the share on when the node is steady.
 * A node without room is passed over in the same way.
 *
 * Neither may put more copies on one machine, except to replace a replica that an operator has declared dead.
 */
function placesFor(
  map: ClusterMap,
  nodes: readonly Node[],
  { nodes: replicas }: ReplicaSet,
  noRoom: ReadonlySet<NodeNumber>,
): readonly Node[] {
  const staying = new Set(map.nodes.filter((node) => !isGone(node)).map(({ number }) => number));
  if (replicas.every((node) => staying.has(node))) return nodes;
  const steady = nodes.filter(
    ({ number, state, held = false }) => (!held && state !== NodeState.DOWN) || replicas.includes(number),
  );
  const { n } = map.policy;
  const spreadsLike = (some: readonly Node[], all: readonly Node[]): boolean =>
    some.length === all.length || (some.length >= n && countHosts(some) >= Math.min(n, countHosts(all)));
  const replacesDead = !deadOf(map).isDisjointFrom(new Set(replicas));
  const places = (replacesDead ? steady.length >= n : spreadsLike(steady, nodes)) ? steady : nodes;
  const withRoom = places.filter(({ number }) => !noRoom.has(number) || replicas.includes(number));
  return spreadsLike(withRoom, places) ? withRoom : places;
}

/** The replica set that this one should be replaced with; undefined: it may stay. */
function targetOf(
  { policy: { n, w, r } }: ClusterMap,
  nodes: readonly PlacementNode[],
  partition: number,
  set: ReplicaSet,
): ReplicaSet | undefined {
  const target = replicasFor(nodes, partition, n);
  const same = target.length === set.nodes.length && target.every((node) => set.nodes.includes(node));
  if (same && set.w === w && set.r === r) return undefined;
  return { nodes: same ? set.nodes : target, w, r };
}

/**
 * The joint configuration that begins a change. Every count is needed in the survivors of the old set (`survivorsOf`) and
 * in the new set (P10). New replicas join with this configuration (P15).
 *
 * A joint configuration may be followed by another one with the same old set. W replicas of the old set accepted whatever
 * was chosen, in the joint configuration or before. So the next one can begin from the old set alone. No quorum of one
 * configuration forms beside a quorum of the other, because both need a quorum of the old set.
 *
 * If replicas are dead, one configuration number is skipped. Readers also count ballots of the configuration just before
 * (reader.ts), assuming that the R replicas which its phase 1 asked are still in the set. Some of them may be dead now,
 * so none of these ballots may count.
 */
export function begun(configuration: Configuration, to: ReplicaSet, dead: ReadonlySet<NodeNumber> = NONE): Configuration {
  const [from] = configuration.sets;
  assert(from !== undefined, "a configuration has a replica set");
  const bereft = from.nodes.some((node) => dead.has(node));
  const number = configuration.number + (bereft ? 2 : 1);
  const since = to.nodes.map((node) => (isReplica(configuration, node) ? joinedWith(configuration, node) : number));
  return { number, sets: [survivorsOf(from, dead), { nodes: to.nodes, w: to.w, r: to.r, since }] };
}

/**
 * A recovered change without its dead replicas; empty if there are none. Both sets are reduced to their survivors. This
 * is enough whether or not the new set has everything already: R of its survivors meet every W that may have accepted in
 * it, alone or jointly, less the dead (`survivorsOf`), and the copying continues to W' of them. One configuration number
 * is skipped for the same reason as in `begun`.
 */
function onwards(configuration: Configuration, dead: ReadonlySet<NodeNumber>): readonly Configuration[] {
  const { number, sets } = configuration;
  const left = sets.map((set) => survivorsOf(set, dead));
  return left.every((set, at) => set === sets[at]) ? [] : [{ ...configuration, number: number + 2, sets: left }];
}

/** The configuration after a change: the new set alone, once everything has been copied. */
export function finished({ number, sets }: Configuration): Configuration {
  const [, to] = sets;
  assert(to !== undefined, "only a joint configuration ends");
  return { number: number + 1, sets: [to] };
}

/** The map as it will be if all changes in progress are completed. It is only good for estimates. */
export function withChangesEnded(map: ClusterMap): ClusterMap {
  return { ...map, partitions: map.partitions.map((one) => (one.sets.length > 1 ? finished(one) : one)) };
}

/** A joining replica holds only what has been copied to it so far, and need not hold more (P16). */
export function isJoining(configuration: Configuration, node: NodeNumber): boolean {
  return joiningIn(configuration).includes(node);
}

/**
 * Takes a change back: the old set alone again, at once. Going forward needs a barrier and a scan (P16), because the new
 * set lacks what was chosen before the joint configuration. The old set lacks nothing: W of its replicas have accepted,
 * with the bytes, everything that was chosen in the joint configuration, and W of them have confirmed every chunk. A
 * joint quorum includes a quorum of the old set, so none forms beside one of the old set alone (I8). So nothing has to be
 * copied or waited for, and it works no matter which nodes are dead, full or cut off.
 */
export function takenBack({ number, sets, recovered = false }: Configuration): Configuration {
  const [from, to] = sets;
  assert(from !== undefined && to !== undefined, "only a joint configuration is taken back");
  assert(!recovered, "what a recovery found is never taken back");
  return { number: number + 1, sets: [from] };
}

/** The nodes that are in the new set of a joint configuration and not in the old one. */
export function joiningIn({ sets: [from, to] }: Configuration): readonly NodeNumber[] {
  return to?.nodes.filter((node) => !from?.nodes.includes(node)) ?? [];
}

const NONE: ReadonlySet<NodeNumber> = new Set();

/**
 * The same replicas with a new number. Whoever uses the old number is refused, and fetches the newer map. The number rises by
 * two, because readers count ballots of the configuration just before (reader.ts).
 */
export function renumbered(configuration: Configuration): Configuration {
  return { ...configuration, number: configuration.number + 2 };
}
