/** How the views name DataNodes: always with their machine and disk, and a dead machine as one thing. */
import type { Node, Status } from "../../models/model.ts";

export function placeOf({ nodes }: Status, id: string): string {
  return nodes.find((node) => node.id === id)?.place ?? "";
}

export function NodeName({ status, id }: { readonly status: Status; readonly id: string }) {
  return (
    <span class="node-name">
      <a href={`#/nodes/${id}`}>{id}</a> <small>{placeOf(status, id)}</small>
    </span>
  );
}

/** One DataNode, or all those of a machine on which none answers. */
export type Group = readonly [Node, ...Node[]];

/** Sorted by machine. */
export function groupsOf(nodes: readonly Node[]): readonly Group[] {
  return [...Map.groupBy(nodes, ({ machine, id }) => machine || id).values()].flatMap((own): Group[] => {
    const [first, ...others] = own;
    return first === undefined || own.some(({ answers }) => answers) ? own.map((node) => [node]) : [[first, ...others]];
  });
}

export function NodeNames({ status, nodes }: { readonly status: Status; readonly nodes: readonly Node[] }) {
  return (
    <ul>
      {nodes.map(({ id }) => (
        <li key={id}>
          <NodeName status={status} id={id} />
        </li>
      ))}
    </ul>
  );
}
