/** Tells the person who has started a SuperNode which DataNodes join, and whether the cluster still waits for some. */
import { nodeName } from "../../core/base/ids.ts";
import { formatMany } from "../../core/base/units.ts";
import { formatQuorum } from "../../core/cluster/quorum/quorum-spec.ts";
import { type ClusterMap, NodeState } from "../../core/wire/messages.ts";

export class MembershipNotices {
  #map: ClusterMap | undefined;
  #notice: ((text: string) => void) | undefined;

  /** Reports the current state, and from now on its changes. */
  start(notice: (text: string) => void): void {
    this.#notice = notice;
    if (this.#map !== undefined) for (const line of stateOf(this.#map)) notice(line);
  }

  update(map: ClusterMap): void {
    const before = this.#map;
    this.#map = map;
    if (this.#notice === undefined) return;
    for (const line of before === undefined ? stateOf(map) : changesOf(before, map)) this.#notice(line);
  }
}

function stateOf({ policy, waitingFor, nodes }: ClusterMap): readonly string[] {
  return [
    `the quorum is ${formatQuorum(policy)}`,
    waitingFor === ""
      ? `the cluster has ${formatMany(nodes.length, "DataNode")}; \`qdfs nodes\` shows which are up`
      : `${waitingFor}. \`qdfs help datanode\` shows how to start one`,
  ];
}

function changesOf(before: ClusterMap, after: ClusterMap): readonly string[] {
  const states = new Map(before.nodes.map(({ number, state }) => [number, state]));
  const lines = after.nodes.flatMap(({ number, grpc, state }) => {
    if (!states.has(number)) return [`${nodeName(number)} has joined from ${grpc}`];
    return states.get(number) === NodeState.DOWN && state !== NodeState.DOWN ? [`${nodeName(number)} is back`] : [];
  });
  if (after.waitingFor === before.waitingFor) return lines;
  return [...lines, after.waitingFor || "enough DataNodes have joined: the cluster is ready"];
}
