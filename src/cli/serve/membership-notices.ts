/** Tells the person who has started a SuperNode which DataNodes join, and whether the cluster still waits for some. */
import { nodeName } from "../../core/base/ids.ts";
import { formatMany } from "../../core/base/units.ts";
import { displacedNodes } from "../../core/cluster/membership/displaced.ts";
import { formatQuorum } from "../../core/cluster/quorum/quorum-spec.ts";
import { addedNodeNotices } from "../../core/doctor/added-nodes.ts";
import { type ClusterMap, type Node, NodeState } from "../../core/wire/generated/messages.ts";

export class MembershipNotices {
  readonly #isOwn: ((node: Node) => boolean) | undefined;
  #map: ClusterMap | undefined;
  #notice: ((text: string) => void) | undefined;

  /** If `qdfs up` runs the SuperNode, `isOwn` recognizes its DataNodes, and only the others are reported. */
  constructor(isOwn?: (node: Node) => boolean) {
    this.#isOwn = isOwn;
  }

  /** Reports the current state, and from now on its changes. */
  start(notice: (text: string) => void): void {
    this.#notice = notice;
    if (this.#map !== undefined) for (const line of this.#linesOf(undefined, this.#map)) notice(line);
  }

  update(map: ClusterMap): void {
    const before = this.#map;
    this.#map = map;
    if (this.#notice === undefined) return;
    for (const line of this.#linesOf(before, map)) this.#notice(line);
  }

  #linesOf(before: ClusterMap | undefined, map: ClusterMap): readonly string[] {
    if (this.#isOwn !== undefined) return addedNodeNotices(before, map, this.#isOwn);
    return before === undefined ? stateOf(map) : changesOf(before, map);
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
  for (const { number, grpc } of displacedNodes(before, after))
    lines.push(`${grpc} was the address of ${nodeName(number)}, but the DataNode that runs there now has another data directory`);
  if (after.waitingFor === before.waitingFor) return lines;
  return [...lines, after.waitingFor || "enough DataNodes have joined: the cluster is ready"];
}
