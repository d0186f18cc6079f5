/** Offers `--keep-free` to a store that lacks it, if old data takes space that a file system is short of. */
import { nodeName } from "../base/ids.ts";
import { formatSize } from "../base/units.ts";
import { bytesBeforePurging } from "../cluster/capacity/headroom.ts";
import { KEEP_FREE_PERCENT_DEFAULT, SMALL_TRASH_SHARE, shortfallBytes } from "../cluster/capacity/keep-free.ts";
import type { NodeStatus } from "../wire/generated/messages.ts";
import { serverCommandOf } from "./disk-advice.ts";
import { type DoctorFinding, finding } from "./finding.ts";
import type { Observations } from "./observations.ts";

function diskBytesOf({ fileSystem, usedBytes, freeBytes }: NodeStatus): number {
  return (fileSystem?.usedBytes ?? usedBytes) + freeBytes;
}

/** The DataNodes that are below the default share, and would purge earlier with it. Only for them is `purgeableBytes` needed. */
export function nodesNeedingKeepFree({ map, status }: Observations): readonly NodeStatus[] {
  if (!map.policy.autoPurge || map.policy.keepFreePercent) return [];
  return (status?.nodes ?? []).filter((one) => {
    const shortBytes = shortfallBytes(KEEP_FREE_PERCENT_DEFAULT, { sizeBytes: diskBytesOf(one), freeBytes: one.freeBytes });
    return shortBytes > Math.max(0, -bytesBeforePurging(one, 0));
  });
}

export function keepFreeFindings(observations: Observations): readonly DoctorFinding[] {
  const { map, status, purgeableBytes = 0 } = observations;
  const usedBytes = status?.nodes.reduce((sum, node) => sum + node.usedBytes, 0) ?? 0;
  const helped = nodesNeedingKeepFree(observations).filter(
    (one) => (purgeableBytes * one.usedBytes) / usedBytes > SMALL_TRASH_SHARE * diskBytesOf(one),
  );
  if (helped.length === 0) return [];
  const what = `deleted files and old versions take about ${formatSize(purgeableBytes)}, although less than ${KEEP_FREE_PERCENT_DEFAULT} % of a disk is free`;
  const examples = helped.map(
    (one) => `${nodeName(one.node.number)} has ${formatSize(one.freeBytes)} of ${formatSize(diskBytesOf(one))} free`,
  );
  const fix = [
    `qdfs ${serverCommandOf(map)} --keep-free ${KEEP_FREE_PERCENT_DEFAULT}%   # add the flag to your usual command; new writes then push the oldest out`,
  ];
  return [finding("keep-free-off", "note", what, { count: helped.length, examples, fix })];
}
