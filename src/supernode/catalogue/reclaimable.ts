/** `qdfs du --reclaimable`: bytes of all copies that are only kept for a while or are about to be freed, and why. Pure. */

import { sumBy } from "../../core/base/arithmetic.ts";
import { formatDuration } from "../../core/base/units.ts";
import { orphanAgeMs, tombstoneGraceMs } from "../../core/cluster/retention/retention.ts";
import { UPLOAD_KEPT_MS } from "../../core/limits.ts";
import type { CatalogueTotals, CatalogueUsage } from "../../core/supernode-ports.ts";
import type { Garbage, Policy, Reclaimable } from "../../core/wire/generated/messages.ts";

export interface ReclaimableInput {
  readonly policy: Policy;
  /** Totals of the files under the prefix, and of its trash. */
  readonly live: CatalogueUsage;
  readonly trash: CatalogueTotals;
  /** The garbage that the DataNodes report for the whole cluster; undefined if the request covers only part of the cluster. */
  readonly garbage: readonly Garbage[] | undefined;
}

const KEPT = "; never in buckets with versioning";

export function reclaimable({ policy, live, trash, garbage }: ReclaimableInput): readonly Reclaimable[] {
  const { n, keepVersions, keepForMs = 0 } = policy;
  const aged = keepForMs === 0 ? "" : `when the file changes and they were replaced more than ${formatDuration(keepForMs)} ago, `;
  const grace = formatDuration(tombstoneGraceMs(policy));
  const sooner = policy.autoPurge ? "; sooner if a disk runs low" : "";
  const newer = keepVersions === 1 ? "a newer version exists" : `${keepVersions} newer versions exist`;
  const spaceOf = (contentBytes: number, savedBytes: number): Pick<Reclaimable, "sizeBytes" | "savedBytes"> => ({
    sizeBytes: (contentBytes - savedBytes) * n,
    ...(savedBytes > 0 && { savedBytes: savedBytes * n }),
  });
  const rows: Reclaimable[] = [
    {
      why: "old-versions",
      count: live.oldVersions,
      ...spaceOf(live.storedBytes - live.sizeBytes, (live.allSavedBytes ?? 0) - (live.savedBytes ?? 0)),
      when: `${aged}once ${newer}, or when the file is erased from the trash${sooner}${KEPT}`,
    },
    {
      why: "trash",
      count: trash.files,
      ...spaceOf(trash.storedBytes, trash.allSavedBytes ?? 0),
      when: `${grace} after the deletion, when every replica is up${sooner}${KEPT}`,
    },
  ];
  if (garbage === undefined) return rows;
  const orphans = sumBy(garbage, ({ orphanBytes }) => orphanBytes);
  const doomed = sumBy(garbage, ({ doomedBytes }) => doomedBytes);
  const counting = garbage.some(({ isCounting }) => isCounting)
    ? "; there may be more, as a restarted DataNode is still counting"
    : "";
  rows.push(
    {
      why: "unfinished-uploads",
      count: sumBy(garbage, ({ uploadChunks }) => uploadChunks),
      sizeBytes: sumBy(garbage, ({ uploadBytes }) => uploadBytes),
      when: `${formatDuration(UPLOAD_KEPT_MS)} after they began, unless they are finished by then${counting}`,
    },
    {
      why: "orphan-chunks",
      count: sumBy(garbage, ({ orphanChunks }) => orphanChunks),
      sizeBytes: orphans,
      when: `${formatDuration(orphanAgeMs(policy))} after they were found${counting}`,
    },
    { why: "chunks-being-deleted", count: sumBy(garbage, ({ doomedChunks }) => doomedChunks), sizeBytes: doomed, when: "now" },
  );
  return rows;
}

/** The sum over all nodes; null: none has reported. */
export function sumOfGarbage(all: readonly Garbage[]): Garbage | null {
  const [first, ...others] = all;
  if (first === undefined) return null;
  return others.reduce(
    (sum, one) => ({
      orphanChunks: sum.orphanChunks + one.orphanChunks,
      orphanBytes: sum.orphanBytes + one.orphanBytes,
      doomedChunks: sum.doomedChunks + one.doomedChunks,
      doomedBytes: sum.doomedBytes + one.doomedBytes,
      tombstones: sum.tombstones + one.tombstones,
      collectedChunks: sum.collectedChunks + one.collectedChunks,
      collectedBytes: sum.collectedBytes + one.collectedBytes,
      erasedTombstones: sum.erasedTombstones + one.erasedTombstones,
      waitsFor: sum.waitsFor || one.waitsFor,
      uploadChunks: sum.uploadChunks + one.uploadChunks,
      uploadBytes: sum.uploadBytes + one.uploadBytes,
      trashReachMs: shorterReachMs(sum.trashReachMs, one.trashReachMs),
      isCounting: Boolean(sum.isCounting || one.isCounting),
    }),
    first,
  );
}

/** 0 stands for the full reach. */
function shorterReachMs(a = 0, b = 0): number {
  return Math.min(a || b, b || a);
}
