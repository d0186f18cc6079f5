/** The risk of adding DataNodes by hand to a store of `qdfs server` or `qdfs up` that keeps one copy of each file. */
import { type NodeNumber, nodeName } from "../base/ids.ts";
import { shellCommand } from "../base/shell.ts";
import { placeable } from "../cluster/map/standing.ts";
import type { ClusterMap, Node } from "../wire/generated/messages.ts";
import { drain } from "./disk-advice.ts";
import { type DoctorFinding, finding } from "./finding.ts";
import type { Observations } from "./observations.ts";

export function addedNodeFindings({ map, addedNodes = [] }: Pick<Observations, "map" | "addedNodes">): readonly DoctorFinding[] {
  const nodes = placeable(map);
  const added = nodes.filter(({ number }) => addedNodes.includes(number));
  if (map.policy.n > 1 || nodes.length < 2 || added.length === 0) return [];
  const what = `this store keeps one copy of each file, so it now depends on every one of its ${nodes.length} disks`;
  const examples = added.map(({ number, grpc }) => `${nodeName(number)} at ${grpc} was started separately`);
  const fix = [
    shellCommand`qdfs quorum set majority,n=${Math.min(3, nodes.length)}   # keeps more copies; you must still start the added DataNodes yourself`,
    ...added.map(({ number }) => drain(number, "or move its files back, before you stop it")),
  ];
  return [finding("one-copy-spread", "warning", what, { examples, fix })];
}

/** The lines in which `qdfs server` and `qdfs up` report DataNodes that they do not run. Without `before`, all are reported. */
export function addedNodeNotices(
  before: ClusterMap | undefined,
  map: ClusterMap,
  isOwn: (node: Node) => boolean,
): readonly string[] {
  const known = new Set<NodeNumber>(before?.nodes.map(({ number }) => number));
  const added = placeable(map).filter((node) => !known.has(node.number) && !isOwn(node));
  const event = before === undefined ? "belongs to this store" : "has joined from outside";
  const warnings = addedNodeFindings({ map, addedNodes: added.map(({ number }) => number) });
  return [
    ...added.map(
      ({ number, grpc }) =>
        `${nodeName(number)} at ${grpc} ${event}. It gets a share of the files, but this command does not run it`,
    ),
    ...warnings.flatMap(({ what, fix }) => [`warning: ${what}`, ...fix.map((command) => `  ${command}`)]),
  ];
}
