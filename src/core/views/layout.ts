/** Describes the usable space and the fault tolerance of a cluster, for its first start and for `qdfs storage`. */
import { formatMany, formatSize } from "../base/units.ts";
import { codeCommand, SNAPSHOT_CAVEAT } from "../cluster/capacity/code-advice.ts";
import type { Layout } from "./layout-figures.ts";

/** `variables` precedes the suggested command, if that needs some to reach the store. */
export function formatLayout(layout: Layout | undefined, variables = ""): readonly string[] {
  if (layout === undefined)
    return ["the usable space and the number of disks that may fail are unknown until all DataNodes are up"];
  const { dataNodes, fileSystems, rawBytes, usableBytes, failuresWithoutLoss, failuresWithoutOutage, moreSpace } = layout;
  const space = (bytes: number): string => `${formatSize(bytes)} (${Math.round((100 * bytes) / Math.max(1, rawBytes))}%)`;
  const disks = (count: number): string => (count === 0 ? "no disk" : formatMany(count, "disk"));
  const shared = fileSystems < dataNodes ? `, which ${dataNodes} DataNodes share` : "";
  const limit = layout.limitedBySuperNodes ? ", because too few disks have a running SuperNode" : "";
  const lines = [
    `usable space: about ${space(usableBytes)} of ${formatSize(rawBytes)} on ${formatMany(fileSystems, "file system")}${shared}`,
    `${disks(failuresWithoutLoss)} may fail without loss of data, and ${disks(failuresWithoutOutage)} without an outage${limit}`,
    ...(layout.limitedByStripes
      ? ["more disks may fail once all large files have their full number of spare shards or copies"]
      : []),
  ];
  if (moreSpace === null) return lines;
  const drain = moreSpace.k + moreSpace.m === dataNodes ? ", and a disk can be drained only after another is added" : "";
  return [
    ...lines,
    `to make ${space(moreSpace.usableBytes)} usable for large files, run: ${variables}${codeCommand(moreSpace)}`,
    `with that erasure code, large writes take more CPU time${drain}`,
    SNAPSHOT_CAVEAT,
  ];
}
