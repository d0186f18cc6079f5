/** Describes replication and erasure codes: their space overhead, their fault tolerance, and the progress of recoding. */
import { nodeName } from "../base/ids.ts";
import { shellCommand } from "../base/shell.ts";
import { andList } from "../base/text.ts";
import { formatCopies, formatCount, formatDuration, formatMany, formatSize } from "../base/units.ts";
import { formatComingSpace } from "../cluster/capacity/coming-space.ts";
import {
  DOWN_NODE_LIMIT,
  DROP_COPIES_AFTER_MS,
  formatCode,
  formatStorageWork,
  thinStripes,
} from "../cluster/capacity/storage.ts";
import { formatLagging } from "../cluster/health/lagging.ts";
import { isLeaderless } from "../cluster/map/supernodes.ts";
import type { SetStorageReply, StatusReply, StorageScheme, StorageStatus } from "../wire/generated/messages.ts";

export const DIRECT_SHARDS = "clients write shards directly, and the parity is checked before a put is acknowledged";

export function schemeRow(scheme: StorageScheme): object {
  const { k, dropCopiesAfterMs, directShards = false, dropsCopiesForSpace = false } = scheme;
  return {
    code: formatCode(scheme),
    ...scheme,
    dropCopiesAfterMs: k === 0 ? null : dropCopiesAfterMs,
    directShards,
    dropsCopiesForSpace,
  };
}

/** As in `4+2: large files take 1.5 times their size, and survive the loss of 2 disks or 1 host`. */
export function formatScheme(scheme: StorageScheme): string {
  const space = scheme.space === 1 ? "their own size" : `${Number(scheme.space.toFixed(2))} times their size`;
  return `${formatCode(scheme)}: ${scheme.k === 0 ? "files" : "large files"} take ${space}, and survive the loss of ${formatSurvival(scheme)}`;
}

function formatSurvival({ survivesDisks, domain, survivesDomains }: StorageScheme): string {
  if (survivesDisks === 0) return "no disk";
  const disks = formatMany(survivesDisks, "disk");
  if (domain === "disk") return disks;
  return survivesDomains === 0 ? `${disks}, but of no whole ${domain}` : `${disks} or ${formatMany(survivesDomains, domain)}`;
}

/** Describes the waiting period. A short one is often meant to be temporary, so it comes with its risk and the way back. */
export function formatDropTime(scheme: StorageScheme): readonly string[] {
  const { dropCopiesAfterMs } = scheme;
  const time = dropCopiesAfterMs === 0 ? "as soon as" : `${formatDuration(dropCopiesAfterMs)} after`;
  const period = `copies are dropped ${time} their shards are complete`;
  if (scheme.dropsCopiesForSpace) return [`${period}, or sooner if a disk runs low`];
  if (dropCopiesAfterMs >= DROP_COPIES_AFTER_MS) return [period];
  const within = dropCopiesAfterMs === 0 ? "at the same moment" : `within ${formatDuration(dropCopiesAfterMs)}`;
  return [
    period,
    `less than an hour weakens snapshots: a snapshot can lose files unless it saves all disks ${within}`,
    `to protect snapshots again, run: ${shellCommand`qdfs storage set ${formatCode(scheme)} --drop-copies-after auto`}`,
  ];
}

/** Says how much space the copies that wait for their time will free. Empty if there are none. */
export function formatWaitingCopies(scheme: StorageScheme, storage: StorageStatus | null | undefined): readonly string[] {
  if (!storage?.droppingBytes || scheme.dropCopiesAfterMs === 0) return [];
  const copies = `${formatSize(storage.droppingBytes)} of copies`;
  return [
    scheme.dropsCopiesForSpace
      ? `${copies} are waiting to be dropped, and their space counts as usable`
      : formatComingSpace(scheme, copies),
  ];
}

/** What an operator should know before the change. `n`: the number of replicas. */
export function formatStoragePlan(
  { before, after, chunkBytes = 0, diskBytes = 0 }: SetStorageReply,
  n: number,
): readonly string[] {
  const isSame = before.k === after.k && before.m === after.m;
  const [now, then] = [diskBytes, Math.round(after.space * chunkBytes)].map((bytes) => formatSize(bytes));
  const estimate = `large files of ${formatSize(chunkBytes)}, with old versions and the trash, take ${after.k === 0 ? "about" : "at least"} ${then} instead of ${now}`;
  const change = [`from  ${formatScheme(before)}`, `to    ${formatScheme(after)}`, ...(chunkBytes === 0 ? [] : [estimate])];
  const lines = isSame ? [formatScheme(after)] : change;
  if (after.k === 0) return lines;
  return [
    ...lines,
    `names and the records of shards keep ${formatCopies(n)}, so no code survives more than ${formatMany(n - 1, "disk")}`,
    ...formatDropTime(after),
    ...(after.directShards ? [DIRECT_SHARDS] : []),
    ...(before.directShards && !after.directShards ? ["clients write copies again"] : []),
    DOWN_NODE_LIMIT,
  ];
}

/** Describes the state of erasure coding. Empty if the cluster has no code and no shards. */
export function formatStorageStatus(status: StatusReply): readonly string[] {
  const { storage } = status;
  if (!storage) return [];
  if (isLeaderless(status))
    return [`storage ${formatCode(storage)}: the space in shards and copies is unknown while no SuperNode leads`];
  const { copyBytes, shardBytes, settled, waitsFor, collectingWaitsFor, unreadable, spares } = storage;
  const thin = thinStripes(storage);
  const isWhole = thin === 0 && formatLagging(status) === "";
  const work = settled ? (isWhole ? "all as it should be" : "nothing is left to convert") : formatStorageWork(storage);
  const least = spares.findIndex((count) => count > 0);
  return [
    `storage ${formatCode(storage)}: ${formatSize(shardBytes)} in shards, ${formatSize(copyBytes)} in copies; ${work}`,
    ...(unreadable > 0 ? [`  cannot be read: ${formatMany(unreadable, "chunk")} with too few shards within reach`] : []),
    ...(thin > 0
      ? [`  short of shards: ${formatMany(thin, "chunk")}; the worst can lose ${least === 0 ? "no" : formatCount(least)} more`]
      : []),
    ...waitsFor.map((what) => `  waiting for: ${what}`),
    ...(collectingWaitsFor.length === 0
      ? []
      : [`  shards cannot be deleted without an answer from ${andList(collectingWaitsFor.map(nodeName))}`]),
  ];
}
