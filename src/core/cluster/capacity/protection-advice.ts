/** What `qdfs storage` and the doctor say about the layout that `qdfs storage set auto` would give. Pure. */
import { formatMany } from "../../base/units.ts";
import type { ClusterMap, StatusReply } from "../../wire/generated/messages.ts";
import { placeable } from "../map/standing.ts";
import { formatQuorum } from "../quorum/quorum-spec.ts";
import { automaticWish, failuresOf, findIndispensable, type LaunchedMap, planProtection } from "./protection.ts";
import { formatCode } from "./storage.ts";
import { fileSystemOf } from "./total-space.ts";

export const AUTO_COMMAND = "qdfs storage set auto";

/** Undefined unless more disks could fail. That is not known while a DataNode has not named its file system. */
export function formatGain(map: LaunchedMap, { nodes }: Pick<StatusReply, "nodes">): string | undefined {
  const fileSystems = new Map(nodes.map((report) => [report.node.number, fileSystemOf(report)]));
  const lacksSimd = nodes.some((report) => report.lacksSimd);
  const disks = placeable(map).map((node) => ({ ...node, fileSystem: fileSystems.get(node.number), lacksSimd }));
  if (disks.some(({ fileSystem }) => fileSystem === undefined)) return undefined;
  const { failures, quorum } = planProtection(disks, automaticWish(map));
  if (quorum.n === map.policy.n) return undefined;
  const start = `with the quorum ${formatQuorum(quorum)}`;
  const domain = findIndispensable(disks, map.policy);
  if (domain !== undefined && findIndispensable(disks, quorum) === undefined) return `${start}, any one ${domain} could fail`;
  const now = failuresOf(map.policy, map.storage);
  if (failures > now) return `${start}, everything could be read without any ${formatMany(failures, "disk")} instead of ${now}`;
  const [forWrites, forWritesNow] = [quorum.n - quorum.w, map.policy.n - map.policy.w];
  if (forWrites <= forWritesNow) return undefined;
  return `${start}, writes would work without any ${formatMany(forWrites, "disk")} instead of ${forWritesNow}`;
}

/** Undefined if there is a disk on which lost shards can be rebuilt. */
export function formatNoSpare(map: ClusterMap): string | undefined {
  const disks = placeable(map).length;
  if (!map.storage || map.storage.k + map.storage.m !== disks) return undefined;
  return `${formatCode(map.storage)} uses all ${disks} disks, so the shards of a lost disk are rebuilt only when a new disk replaces it`;
}
