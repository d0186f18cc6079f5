/** Findings about disks of unequal size: whether one will be full long before the others, and whether weights can change that. */
import { nodeName } from "../base/ids.ts";
import { formatSize } from "../base/units.ts";
import { evenFitBytes, fillingOf, fitWeights, type PerNode, weightOfSize } from "../cluster/capacity/weights.ts";
import { hostOf } from "../cluster/map/placement.ts";
import { placeable } from "../cluster/map/standing.ts";
import type { ClusterMap, Node } from "../wire/generated/messages.ts";
import { type DoctorFinding, finding } from "./finding.ts";
import { ledStatus, type Observations } from "./observations.ts";

/** A difference in capacity is reported from this ratio on. */
const RATIO_MIN = 1.25;

export function balanceFindings(observations: Observations): readonly DoctorFinding[] {
  const { map } = observations;
  const capacities = new Map(ledStatus(observations)?.nodes.map(({ node, capacityBytes }) => [node.number, capacityBytes]));
  const members = placeable(map);
  if (map.partitions.length === 0 || members.length < map.policy.n) return [];
  if (members.some(({ number }) => !capacities.get(number))) return [];
  const sizes = new Map(members.map(({ number }) => [number, weightOfSize(capacities.get(number) ?? 0)]));
  if (isUniform(map, sizes)) return [];
  const now = fillingOf(map, sizes);
  const evenBytes = evenFitBytes(now, sizes);
  if (evenBytes < RATIO_MIN * now.fitsBytes) return [];
  const best = fillingOf(fitWeights(map, sizes), sizes);
  const disk = (node: number): string => `${nodeName(node)} (${formatSize(capacities.get(node) ?? 0)})`;
  const found: DoctorFinding[] = [];
  if (best.fitsBytes >= RATIO_MIN * now.fitsBytes) {
    const what = `the disk of ${disk(now.limiting)} will be full long before the others, at ${formatSize(now.fitsBytes)} of files. With weights by size, ${formatSize(best.fitsBytes)} would fit`;
    found.push(finding("uneven-disks", "note", what, { fix: ["qdfs weights size --dry-run", "qdfs weights size"] }));
  }
  if (evenBytes >= RATIO_MIN * best.fitsBytes) {
    const parts = map.storage ? "shards" : "copies";
    const what = `the disk of ${disk(best.limiting)} limits the cluster to ${formatSize(best.fitsBytes)} of files, although all disks together have room for ${formatSize(evenBytes)}. Weights cannot change that, because the ${parts} of a file must go to different disks and machines. Add a disk to its machine, or use a larger one`;
    found.push(finding("limiting-disk", "note", what));
  }
  return found;
}

/** Whether disks, weights, machines and zones are all alike. That is the usual case, and it spares computing the placement. */
function isUniform(map: ClusterMap, sizes: PerNode): boolean {
  const members = placeable(map);
  const sizeOf = ({ number }: Node): number => sizes.get(number) ?? 0;
  const totalsBy = (groupOf: (node: Node) => unknown): readonly number[] =>
    [...Map.groupBy(members, groupOf).values()].map((group) => group.reduce((sum, node) => sum + sizeOf(node), 0));
  const figures = [members.map(sizeOf), members.map(({ weight }) => weight), totalsBy(hostOf), totalsBy(({ zone }) => zone)];
  return figures.every((numbers) => Math.max(...numbers) < RATIO_MIN * Math.min(...numbers));
}
