/** Findings about automatic purging: how far back the trash still reaches, and what keeps deleted data from making room. */
import { nodeName } from "../base/ids.ts";
import { shellCommand } from "../base/shell.ts";
import { formatSize } from "../base/units.ts";
import { formatTrashReach } from "../cluster/retention/retention.ts";
import { FREE_BYTES_MIN, rewriteRoomBytes } from "../limits.ts";
import type { NodeStatus } from "../wire/generated/messages.ts";
import { moreRoom, serverCommandOf } from "./disk-advice.ts";
import { type DoctorFinding, finding } from "./finding.ts";
import type { BucketTrash, Observations } from "./observations.ts";
import { storageFindings } from "./storage.ts";

/** Automatic purging is offered if it could free at least this share of the stored bytes. */
const WORTHWHILE_SHARE = 0.05;
const BUCKETS_NAMED = 3;

export function trashFindings(observations: Observations): readonly DoctorFinding[] {
  const rewrites = observations.status?.nodes.flatMap(rewriteFinding) ?? [];
  return [
    ...reachFinding(observations),
    ...churnFindings(observations),
    ...uncheckedFinding(observations),
    ...offerFinding(observations),
    ...rewrites,
  ];
}

/** Whether automatic purging is off while a disk is full or filling up. Only then is `purgeableBytes` needed. */
export function mayNeedAutoPurge(observations: Observations): boolean {
  return isLowOnSpace(observations) && !observations.map.policy.autoPurge;
}

export function isLowOnSpace(observations: Observations): boolean {
  return storageFindings(observations).some(({ kind }) => kind === "disk-full" || kind === "disk-filling");
}

function churnFindings({ bucketTrash = [] }: Observations): readonly DoctorFinding[] {
  return bucketTrash
    .filter(({ isWasteful }) => isWasteful)
    .map((one) =>
      finding("bucket-churn", "note", `${formatOldData(one)}, because its files are replaced again and again`, {
        fix: [trashOff(one)],
      }),
    );
}

function uncheckedFinding({ bucketTrash = [] }: Observations): readonly DoctorFinding[] {
  const examples = bucketTrash.filter(({ isUnchecked }) => isUnchecked).map(formatOldData);
  if (examples.length === 0) return [];
  const what = "many buckets have much more old data than current data, and only the largest were checked for the cause";
  const fix = ["qdfs du --reclaimable   # lists the old data of each bucket"];
  return [finding("bucket-churn-unchecked", "note", what, { count: examples.length, examples, fix })];
}

function formatOldData({ bucket, oldBytes, currentBytes }: BucketTrash): string {
  return `the bucket ${bucket} has ${formatSize(oldBytes)} of deleted files and old versions beside ${formatSize(currentBytes)} of current files`;
}

function trashOff({ bucket }: BucketTrash): string {
  return `${shellCommand`qdfs bucket set ${bucket} --trash off --yes`}   # if you need no undo there; permanently deletes its trash and old versions`;
}

function reachFinding({ map, status, bucketTrash = [] }: Observations): readonly DoctorFinding[] {
  const reachMs = status?.garbage?.trashReachMs;
  if (!reachMs) return [];
  const largest = bucketTrash.slice(0, BUCKETS_NAMED);
  const keepFreePercent = map.policy.autoPurge && map.policy.keepFreePercent;
  const purgeLater = `qdfs ${serverCommandOf(map)} --keep-free 0   # restart with this flag if other programs do not need ${keepFreePercent} % of the disk free`;
  const fix = [
    ...largest.filter(({ isWasteful }) => isWasteful).map(trashOff),
    ...(keepFreePercent ? [purgeLater] : []),
    ...moreRoom(map),
    "qdfs bucket set BUCKET --versions on   # the versions that S3 lists are never purged to make room",
  ];
  return [
    finding("trash-shortened", "note", formatTrashReach(map.policy, reachMs), {
      count: 1,
      examples: largest.map(formatOldData),
      fix,
    }),
  ];
}

function offerFinding(observations: Observations): readonly DoctorFinding[] {
  const { map, status, purgeableBytes = 0 } = observations;
  const usedBytes = status?.nodes.reduce((sum, node) => sum + node.usedBytes, 0) ?? 0;
  if (purgeableBytes <= usedBytes * WORTHWHILE_SHARE || !mayNeedAutoPurge(observations)) return [];
  const what = `deleted files and old versions take about ${formatSize(purgeableBytes)}, and are not purged when a disk runs low`;
  const command = serverCommandOf(map);
  const fix = [`qdfs ${command} --auto-purge on --yes   # add both flags for one start; the oldest then make room for new data`];
  return [finding("auto-purge-off", "note", what, { fix })];
}

/** A rewrite needs room for a copy, so it is suggested as soon as the database is large enough to matter. */
function rewriteFinding({ node, oldDatabase, freeBytes }: NodeStatus): readonly DoctorFinding[] {
  const { usedBytes = 0, reusableBytes = 0 } = oldDatabase ?? {};
  if (usedBytes + reusableBytes < FREE_BYTES_MIN / 2) return [];
  const name = nodeName(node.number);
  const what = `the database of ${name} cannot return the space of deleted small files until it has been rewritten once`;
  const needBytes = rewriteRoomBytes(usedBytes);
  const examples = [
    `it has ${formatSize(reusableBytes)} of free pages`,
    `the rewrite needs about ${formatSize(needBytes)} of free space, and the disk has ${formatSize(freeBytes)}`,
  ];
  const compact = node.encrypted ? "qdfs compact DIR --encrypt --key-file FILE" : "qdfs compact DIR";
  const makeRoom = `df -h   # first free ${formatSize(Math.max(0, needBytes - freeBytes))}, or move the directory to a larger disk for the rewrite`;
  const fix = [
    ...(freeBytes < needBytes ? [makeRoom] : []),
    `${compact}   # on the machine of ${name}, while its server is stopped; no file is deleted`,
  ];
  return [finding("database-needs-rewrite", "note", what, { count: 1, examples, fix })];
}
