/**
 * Which quorums the partitions use, compared with the map's policy, which is what all of them should use. During a
 * change, some partitions have the old quorum, some the new one, and some need both (P10). Pure.
 */
import type { ClusterMap, Policy, QuorumShare, ReplicaSet } from "../../wire/generated/messages.ts";
import type { QuorumSpec } from "./quorum-spec.ts";

const has = ({ n, w, r }: Policy, set: ReplicaSet): boolean => set.nodes.length === n && set.w === w && set.r === r;

/** True if every partition uses the policy's quorum and no other. False while the partitions are not assigned. */
export function isInForce({ policy, partitions }: ClusterMap): boolean {
  return partitions.length > 0 && partitions.every(({ sets }) => sets.every((set) => has(policy, set)));
}

/** The map with the time at which its quorum came into force: `wallMs`, unless the map already has one. */
export function withQuorumSince(map: ClusterMap, wallMs: number): ClusterMap {
  const sinceMs = isInForce(map) ? map.policy.sinceMs || Math.round(wallMs) : 0;
  return sinceMs === (map.policy.sinceMs ?? 0) ? map : { ...map, policy: { ...map.policy, sinceMs } };
}

/**
 * The quorums in use and their partitions, the most common first. A partition whose quorum is changing counts for the old one.
 */
export function quorumShares({ partitions }: ClusterMap): readonly QuorumShare[] {
  const shares = new Map<string, QuorumShare>();
  for (const { sets } of partitions) {
    const [from, to] = sets;
    if (from === undefined) continue;
    const { w, r, nodes } = from;
    const n = nodes.length;
    const changing = to !== undefined && (to.w !== w || to.r !== r || to.nodes.length !== n);
    const key = `${n} ${w} ${r} ${changing}`;
    shares.set(key, { n, w, r, changing, partitions: (shares.get(key)?.partitions ?? 0) + 1 });
  }
  return [...shares.values()].sort((a, b) => b.partitions - a.partitions);
}

/** A status is one. */
interface Quorums {
  readonly policy: Policy;
  readonly quorums: readonly QuorumShare[];
}

/**
 * The quorum that an unfinished change leads away from, or undefined if there is no such change. A partition that is replacing a
 * dead replica has fewer than N old ones, too, but nobody has chosen that quorum.
 */
export function formerQuorum(of: ClusterMap | Quorums): QuorumSpec | undefined {
  const { policy } = of;
  const former = ("quorums" in of ? of.quorums : quorumShares(of)).find(
    ({ n, w, r, changing }) => (n !== policy.n || w !== policy.w || r !== policy.r) && !(changing && n < policy.n),
  );
  return former && { n: former.n, w: former.w, r: former.r, name: "custom" };
}

/** The quorum that every report and every advice starts from. The policy is only a wish until its change has ended. */
export function currentQuorum(of: ClusterMap | Quorums): QuorumSpec {
  const { n, w, r, name } = of.policy;
  return formerQuorum(of) ?? { n, w, r, name };
}

/** The most replicas that any write needs. What an unfinished change adds does not count, if it can be taken back. */
export function largestWriteQuorum(map: ClusterMap): number {
  const isChanging = formerQuorum(map) !== undefined;
  const sets = map.partitions.flatMap(({ sets, recovered }) => (isChanging && !recovered ? sets.slice(0, 1) : sets));
  return Math.max(currentQuorum(map).w, ...sets.map(({ w }) => w));
}
