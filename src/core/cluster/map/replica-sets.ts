/** The distinct replica sets of a map: few, though there are a thousand partitions. Use them to check all partitions. */
import type { ClusterMap, ReplicaSet } from "../../wire/generated/messages.ts";

const distinct = new WeakMap<ClusterMap, readonly ReplicaSet[]>();

/** Every replica set once, whatever the order of its nodes. A count that all partitions need (P10) is needed in these. */
export function distinctSets(map: ClusterMap): readonly ReplicaSet[] {
  const known = distinct.get(map);
  if (known !== undefined) return known;
  const sets = new Map<string, ReplicaSet>();
  for (const configuration of map.partitions) {
    for (const set of configuration.sets) {
      const key = keyOf(set);
      if (!sets.has(key)) sets.set(key, set);
    }
  }
  const list = [...sets.values()];
  distinct.set(map, list);
  return list;
}

/** Whether every partition has the same replicas and quorums in both maps. */
export function haveSameSets(one: ClusterMap, other: ClusterMap): boolean {
  const keys = ({ partitions }: ClusterMap): string => partitions.map(({ sets }) => sets.map(keyOf).join("+")).join(";");
  return keys(one) === keys(other);
}

function keyOf({ nodes, w, r }: ReplicaSet): string {
  return `${[...nodes].sort((a, b) => a - b).join()} ${w} ${r}`;
}

/** Whether replicas that are enough to read can always settle a value, too. A listing then never shows one in doubt (P73). */
export function listsOnlyChosen(map: ClusterMap): boolean {
  return distinctSets(map).every(({ r, w }) => r >= w);
}
