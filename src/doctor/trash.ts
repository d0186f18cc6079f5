/** Findings about automatic purging: how far back the trash still reaches, and whether turning it on would help. */
import { formatSize } from "../base/units.ts";
import { formatTrashReach } from "../cluster/retention.ts";
import { addition, type DoctorFinding, finding } from "./finding.ts";
import type { Observations } from "./observations.ts";
import { storageFindings } from "./storage.ts";

/** Automatic purging is offered if it could free at least this share of the stored bytes. */
const WORTHWHILE_SHARE = 0.05;

export function trashFindings(observations: Observations): readonly DoctorFinding[] {
  return [...reachFinding(observations), ...offerFinding(observations)];
}

/** Whether automatic purging is off while a disk is full or filling up. Only then is `purgeableBytes` needed. */
export function mayNeedAutoPurge(observations: Observations): boolean {
  const isLow = storageFindings(observations).some(({ kind }) => kind === "disk-full" || kind === "disk-filling");
  return isLow && !observations.map.policy.autoPurge;
}

function reachFinding({ map, status }: Observations): readonly DoctorFinding[] {
  const reachMs = status?.garbage?.trashReachMs;
  if (!reachMs) return [];
  const fix = [
    addition(map, "on another disk, to keep more"),
    "qdfs bucket set BUCKET --versions on   # the versions of such a bucket are never purged to make room",
  ];
  return [finding("trash-shortened", "note", formatTrashReach(map.policy, reachMs), { fix })];
}

function offerFinding(observations: Observations): readonly DoctorFinding[] {
  const { map, status, purgeableBytes = 0 } = observations;
  const usedBytes = status?.nodes.reduce((sum, node) => sum + node.usedBytes, 0) ?? 0;
  if (purgeableBytes <= usedBytes * WORTHWHILE_SHARE || !mayNeedAutoPurge(observations)) return [];
  const what = `deleted files and old versions take about ${formatSize(purgeableBytes)}, and are not purged when a disk runs low`;
  const command = map.launch?.listed ? "server LIST" : map.launch?.supervisedNodes ? "server DIR" : "supernode --data DIR";
  const fix = [`qdfs ${command} --auto-purge on   # add the flag to your usual command; the oldest then make room for new data`];
  return [finding("auto-purge-off", "note", what, { fix })];
}
