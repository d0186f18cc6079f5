/** Checks which DataNode has stored a chunk. */
import { QdfsError } from "../../base/errors.ts";
import { type NodeNumber, nodeName } from "../../base/ids.ts";
import type { ClusterMap } from "../../wire/generated/messages.ts";

/**
 * Refuses a receipt from the disk of another member. An outdated IP address can belong to that member by now, and its copy must
 * not count twice. @throws QdfsError NODE_UNREACHABLE
 */
export function requireStoredBy({ nodes }: ClusterMap, node: NodeNumber, { diskId }: { readonly diskId: string }): void {
  const actual = nodes.find((one) => one.diskId === diskId)?.number ?? node;
  if (actual !== node) throw new QdfsError("NODE_UNREACHABLE", `${nodeName(actual)} answers at the address of ${nodeName(node)}`);
}
