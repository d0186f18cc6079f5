/**
 * Which quorums the partitions use, compared with the map's policy, which is what all of them should use. During a
 * change, some partitions have the old quorum, some the new one, and some need both (P10). Pure.
 */
import type { ClusterMap, Policy, QuorumShare, ReplicaSet } from "../../wire/generated/messages.ts";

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
