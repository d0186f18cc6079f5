/** Keeps a start with a shorter `--tombstone-grace`, which may be a typing mistake, from emptying the trash. */
import { QdfsError } from "../core/base/errors.ts";
import { ROOT } from "../core/base/path.ts";
import { formatDuration, formatFiles } from "../core/base/units.ts";
import { type Retention, tombstoneGraceMs } from "../core/cluster/retention/retention.ts";
import type { CatalogueStore } from "../core/supernode-ports.ts";
import type { Policy } from "../core/wire/generated/messages.ts";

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
