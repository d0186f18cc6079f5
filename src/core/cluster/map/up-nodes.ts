/** Which DataNodes are up, according to the map. Pure. */
import type { NodeNumber } from "../../base/ids.ts";
import { type ClusterMap, NodeState } from "../../wire/generated/messages.ts";

/** Nodes that are up and not held back. */
export function steadyIn({ nodes }: ClusterMap): ReadonlySet<NodeNumber> {
  return new Set(nodes.filter(({ state, held }) => state === NodeState.UP && !held).map(({ number }) => number));
}

/** Nodes that are up and take new data. */
export function writableIn({ nodes }: ClusterMap): ReadonlySet<NodeNumber> {
  return new Set(nodes.filter(({ state, full }) => state === NodeState.UP && !full).map(({ number }) => number));
}

export function upIn({ nodes }: ClusterMap): ReadonlySet<NodeNumber> {
  return new Set(nodes.filter(({ state }) => state === NodeState.UP).map(({ number }) => number));
}
