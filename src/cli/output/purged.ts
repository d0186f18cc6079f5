/** The result of a purge, for people. */

import type { PurgeOutcome } from "../../client/admin/purge.ts";
import { QdfsError } from "../../core/base/errors.ts";
import { formatMany, formatSize } from "../../core/base/units.ts";
import type { PurgeScope } from "../../core/wire/purge.ts";

export function formatPurged(
  purged: PurgeOutcome,
  kinds: Pick<PurgeScope, "trash" | "versions" | "uploads">,
  dryRun: boolean,
): string {
  const parts = [
    ...(kinds.trash ? [`${formatMany(purged.trashFiles, "deleted file")} (${formatSize(purged.trashBytes)})`] : []),
    ...(kinds.versions || purged.oldVersions > 0
      ? [`${formatMany(purged.oldVersions, "old version")} (${formatSize(purged.oldVersionBytes)})`]
      : []),
    ...(purged.movedBytes > 0 ? [`the old names of moved files (${formatSize(purged.movedBytes)})`] : []),
    ...(kinds.uploads ? [formatMany(purged.abortedUploads, "unfinished upload")] : []),
  ].join(", ");
  if (dryRun) return `would purge ${parts}`;
  return `purged ${parts}${purged.freedBytes === 0 ? "" : `; ${formatSize(purged.freedBytes)} of chunks freed on all disks`}`;
}

/** @throws QdfsError INCOMPLETE: the files are purged, but their content may still be on a disk */
function requireWiped({ unwiped = [] }: PurgeOutcome): void {
  if (unwiped.length === 0) return;
  const reasons = unwiped.map(({ node, why }) => `${node}: ${why}`).join("; ");
  throw new QdfsError("INCOMPLETE", `the files are purged, but the content of small ones is not overwritten yet (${reasons})`, {
    nodes: unwiped.map(({ node }) => node),
    hint: "`qdfs doctor` says what these DataNodes need. Then run `qdfs purge` again",
  });
}

/** @throws QdfsError NODE_UNREACHABLE, QUORUM_UNAVAILABLE, INCOMPLETE. The message says who holds the purge up */
export function requirePurged(purged: PurgeOutcome): void {
  const { absent, waitingTombstones, failures, causes, movingPartitions } = purged;
  if (absent.length + waitingTombstones + failures + movingPartitions === 0) {
    requireWiped(purged);
    return;
  }
  const reasons = absent.map(({ node, why }) => `${node} did not take part, and keeps its copies: ${why}`);
  if (waitingTombstones > 0)
    reasons.push(`the trash lists ${formatMany(waitingTombstones, "purged file")} until all replicas can erase it`);
  if (failures > 0) reasons.push(`${formatMany(failures, "file")} could not be purged`);
  if (movingPartitions > 0)
    reasons.push(`${formatMany(movingPartitions, "partition")} may have moved between DataNodes meanwhile`);
  const hint =
    movingPartitions > 0
      ? "run `qdfs purge` again when `qdfs status` shows no more moves"
      : "run `qdfs purge` again when all DataNodes are up; `qdfs doctor` says what to do about one that stays away";
  const code = absent.length > 0 ? "NODE_UNREACHABLE" : "QUORUM_UNAVAILABLE";
  const message = `the purge is not complete: ${[...reasons, ...causes].join("; ")}`;
  throw new QdfsError(code, message, { nodes: absent.map(({ node }) => node), hint });
}
