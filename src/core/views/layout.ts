/** Describes the usable space and the fault tolerance of a cluster, for its first start and for `qdfs storage`. */
import { formatMany, formatSize } from "../base/units.ts";
import { codeCommand, DIRECT_SHARDS_GAIN } from "../cluster/capacity/code-advice.ts";
import type { Code } from "../cluster/capacity/storage.ts";
import type { Tolerance } from "../register/tolerance.ts";
import type { Layout } from "./layout-figures.ts";
import { formatTolerance, formatToleranceDetails } from "./tolerance.ts";

export interface AdviceContext {
  readonly tolerance?: Tolerance;
  /** The erasure code in force, if there is one. */
  readonly code?: Code | null | undefined;
  /** Whether to suggest direct shards for that code. */
  readonly offersDirectShards?: boolean;
  /** What precedes a suggested command, if that needs some variables to reach the store. */
  readonly variables?: string;
}

export function formatLayout(layout: Layout | undefined, context: AdviceContext = {}): readonly string[] {
  const { code, offersDirectShards, tolerance, variables = "" } = context;
  const failures = tolerance === undefined ? [] : [formatTolerance(tolerance), ...formatToleranceDetails(tolerance)];
  if (layout === undefined) return ["the usable space is unknown until all DataNodes are up", ...failures];
  const { dataNodes, fileSystems, rawBytes, usableBytes, moreSpace } = layout;
  const space = (bytes: number): string => `${formatSize(bytes)} (${Math.round((100 * bytes) / Math.max(1, rawBytes))}%)`;
  const shared = fileSystems < dataNodes ? `, which ${dataNodes} DataNodes share` : "";
  const lines = [
    `usable space: about ${space(usableBytes)} of ${formatSize(rawBytes)} on ${formatMany(fileSystems, "file system")}${shared}`,
    ...(layout.protectedBytes < usableBytes
      ? [`the first disk is full at about ${formatSize(layout.protectedBytes)}, and files beyond that may lack a copy`]
      : []),
    ...failures,
  ];
  const advice =
    code && offersDirectShards
      ? [`${DIRECT_SHARDS_GAIN}. To use them, run: ${variables}${codeCommand(code, "--direct-shards")}`]
      : [];
  if (moreSpace !== null) {
    const costs = [
      ...(code ? [] : ["large writes take more CPU time"]), // That is true only in comparison with copies.
      ...(moreSpace.k + moreSpace.m === dataNodes ? ["a disk can be drained only after another is added"] : []),
    ];
    advice.push(`to make ${space(moreSpace.usableBytes)} usable for large files, run: ${variables}${codeCommand(moreSpace)}`);
    if (costs.length > 0) advice.push(`with that erasure code, ${costs.join(", and ")}`);
  }
  return [...lines, ...advice];
}
