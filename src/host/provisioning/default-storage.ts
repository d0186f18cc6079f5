/** Chooses how a new store keeps large files, if its owner has not said so. Pure. */
import { QdfsError } from "../../core/base/errors.ts";
import { nodeName } from "../../core/base/ids.ts";
import { andList } from "../../core/base/text.ts";
import { whyCodeDoesNotFit } from "../../core/cluster/capacity/domains.ts";
import type { Code } from "../../core/cluster/capacity/storage.ts";
import { withStorage } from "../../core/cluster/capacity/storage-plan.ts";
import { fitWeights, weightOfSize } from "../../core/cluster/capacity/weights.ts";
import { firstAssignment } from "../../core/cluster/map/placement.ts";
import { placeable } from "../../core/cluster/map/standing.ts";
import { layoutOf } from "../../core/views/layout-figures.ts";
import { type ClusterMap, NodeState, type StatusReply } from "../../core/wire/generated/messages.ts";

const COPIES: Code = { k: 0, m: 0 };
/** How many disks the codes survive. Three copies survive as many. */
const PARITY = 2;
const CODES: readonly Code[] = [4, 2].map((k) => ({ k, m: PARITY }));

/**
 * Returns the roomiest of copies, 4+2 and 2+2. A code counts only if it survives the loss of any two file systems, and if it
 * fits the placement rules, under which no machine of several holds more than its parity.
 * @throws QdfsError CLUSTER_WAITING: the choice depends on a DataNode that has not reported
 */
export function defaultStorage(map: ClusterMap, { nodes }: Pick<StatusReply, "nodes">): Code {
  // With another number of copies, the owner has asked for another tolerance.
  const codes = map.policy.n === PARITY + 1 ? CODES.filter((code) => whyCodeDoesNotFit(map, code) === undefined) : [];
  if (codes.length === 0 || nodes.some(({ lacksSimd }) => lacksSimd)) return COPIES;
  const heard = nodes.filter(({ node, usedBytes, freeBytes }) => node.state !== NodeState.DOWN && usedBytes + freeBytes > 0);
  const sizes = new Map(heard.map(({ node, capacityBytes }) => [node.number, weightOfSize(capacityBytes)]));
  const silent = placeable(map).flatMap(({ number }) => (sizes.has(number) ? [] : [nodeName(number)]));
  if (silent.length > 0)
    throw new QdfsError("CLUSTER_WAITING", `the choice of an erasure code needs a report from ${andList(silent)}`);
  // The choice outlasts a rebuild, during which the partitions still name a lost disk.
  const settled = { ...map, partitions: firstAssignment(placeable(map), map.policy, map.partitions.length) };
  const usableBytesWith = (code: Code): number => {
    const planned = withStorage(settled, code);
    const layout = layoutOf(map.weightsBySize ? fitWeights(planned, sizes) : planned, { nodes: heard });
    return layout !== undefined && (code === COPIES || layout.failuresWithoutLoss >= PARITY) ? layout.protectedBytes : 0;
  };
  const choices = [COPIES, ...codes].map((code) => ({ code, usableBytes: usableBytesWith(code) }));
  return choices.reduce((best, choice) => (choice.usableBytes > best.usableBytes ? choice : best)).code;
}
