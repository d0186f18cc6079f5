/** Keeps a start with a shorter `--tombstone-grace` or with `--auto-purge on` from emptying the trash by mistake. */
import { QdfsError } from "../core/base/errors.ts";
import { ROOT } from "../core/base/path.ts";
import { formatDuration, formatFiles } from "../core/base/units.ts";
import { type Retention, tombstoneGraceMs } from "../core/cluster/retention/retention.ts";
import type { CatalogueStore } from "../core/supernode-ports.ts";
import type { Policy } from "../core/wire/generated/messages.ts";

/**
 * No DataNode has reported its space when a SuperNode starts, so any disk may be low. `--keep-free` needs no such check, because
 * only later writes push old data out.
 * @throws QdfsError WRONG_STATE: there are deleted files or old versions, or the catalogue cannot say
 */
export function refuseAutoPurge(catalogue: CatalogueStore, policy: Policy, { autoPurge, yes }: Retention): void {
  if (yes || !autoPurge || policy.autoPurge) return;
  const isKnown = !catalogue.damage && !catalogue.wasReplaced;
  if (isKnown && catalogue.trashUsage(ROOT).files + catalogue.usage(ROOT).oldVersions === 0) return;
  const loss = "turning automatic purging on purges deleted files and old versions at once if a disk is low";
  throw new QdfsError("WRONG_STATE", `${loss}. If you mean that, start once with --yes; otherwise remove --auto-purge`);
}

/** @throws QdfsError WRONG_STATE: the trash has files that only the stored period keeps, or the catalogue cannot say */
export function refuseShorterTrash(catalogue: CatalogueStore, policy: Policy, asked: Retention, nowMs: number): void {
  const storedMs = tombstoneGraceMs(policy);
  const { tombstoneGraceMs: askedMs = storedMs, yes } = asked;
  if (yes || askedMs >= storedMs) return;
  const olderThan = (ageMs: number): number => catalogue.trashUsage(ROOT, Math.max(0, Math.floor(nowMs - ageMs))).files;
  const count = catalogue.damage || catalogue.wasReplaced ? undefined : olderThan(askedMs) - olderThan(storedMs);
  if (count === 0) return;
  const change = `shortening the trash from ${formatDuration(storedMs)} to ${formatDuration(askedMs)}`;
  const loss = `may purge ${count === undefined ? "files" : formatFiles(count)} at once`;
  // A supervisor passes on the message, but no hint.
  throw new QdfsError(
    "WRONG_STATE",
    `${change} ${loss}. If you mean that, start once with --yes; otherwise remove --tombstone-grace`,
  );
}
