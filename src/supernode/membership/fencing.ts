/**
 * Fences a DataNode that comes back at another address (P35). Its directory may be a copy, and the process with the
 * original may only be paused. Neither silence nor a refused connection proves that it has ended. So the partitions get
 * new configuration numbers, and enough other replicas refuse the old ones. Then the DataNode fetches what the others
 * hold (CatchUp.enter), and votes.
 *
 * A DataNode that has moved loses nothing (P35). Let a value be chosen with the vote of the old process. Then W-1 of the N-1
 * others accept it, too. The new process asks R others, and R + W-1 > N-1, so one of those that it asks accepts the value. That
 * one does so before it adopts the new numbers, because it refuses the old ones afterwards. It is asked only after that, so it
 * shows the value or a newer one, and the new process has it before its first vote. The same goes for a value that a read
 * returned with the help of the old process: N-R others hold it, and R + N-R > N-1. The promises of the old process are not
 * needed, because every ballot with a new number is above them.
 */

import type { DetailsOf } from "../../core/base/error-details.ts";
import { QdfsError } from "../../core/base/errors.ts";
import { type NodeNumber, nodeName } from "../../core/base/ids.ts";
import { shellCommand } from "../../core/base/shell.ts";
import { andList } from "../../core/base/text.ts";
import { isReplica } from "../../core/cluster/map/map.ts";
import { renumbered } from "../../core/cluster/map/rebalance-plan.ts";
import { distinctSets } from "../../core/cluster/map/replica-sets.ts";
import { barrierNeed, readNeed } from "../../core/register/quorum.ts";
import type { ClusterMap, Configuration, Node } from "../../core/wire/generated/messages.ts";

/** The configurations of all partitions, with new numbers for those of the node. */
export function renumberedFor({ partitions }: ClusterMap, node: NodeNumber): readonly Configuration[] {
  return partitions.map((configuration) => (isReplica(configuration, node) ? renumbered(configuration) : configuration));
}

export interface Fence {
  /** The nodes that must still adopt the fence; empty once the fence is complete. */
  readonly waitsFor: readonly NodeNumber[];
  /** False with R=1 or R=N, because too few others are left for a fence. */
  readonly isPossible: boolean;
}

/**
 * The state of the fence around a node's old process. `adopted` are the nodes that refuse the old configuration numbers, or are
 * permanently dead.
 */
export function fenceOf(map: ClusterMap, node: NodeNumber, adopted: ReadonlySet<NodeNumber>): Fence {
  const waitsFor = new Set<NodeNumber>();
  let isPossible = true;
  for (const set of distinctSets(map)) {
    if (!set.nodes.includes(node)) continue;
    const others = set.nodes.filter((other) => other !== node);
    const need = Math.max(barrierNeed(set), readNeed(set));
    if (others.length < need) isPossible = false;
    const missing = others.filter((other) => !adopted.has(other));
    if (others.length - missing.length < need) for (const other of missing) waitsFor.add(other);
  }
  return { waitsFor: [...waitsFor].sort((a, b) => a - b), isPossible };
}

/** @throws QdfsError CLUSTER_WAITING: the fence is not complete. The message says what an operator can do. */
export function requireFence(node: Node, fence: Fence): void {
  if (!fence.isPossible || fence.waitsFor.length > 0)
    throw new QdfsError("CLUSTER_WAITING", formatWaiting(node, fence), { moved: true } satisfies DetailsOf<"CLUSTER_WAITING">);
}

function formatWaiting({ number, grpc }: Node, { waitsFor, isPossible }: Fence): string {
  const name = nodeName(number);
  const moved = `${name} is at ${grpc} now, and its old process may still run elsewhere`;
  const vouch = `make sure that the old process will never run again, then run: ${shellCommand`qdfs admit ${name}`}`;
  if (!isPossible) return `${moved}. With R=1 or R=N the other DataNodes cannot exclude it. So ${vouch}`;
  const [who, know] = [andList(waitsFor.map(nodeName)), waitsFor.length === 1 ? "knows" : "know"];
  return `${moved}. It serves as soon as ${who} ${know} of the move. If that takes more than a few seconds, or they have moved too, ${vouch}`;
}
