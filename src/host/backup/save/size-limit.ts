/** A generation names each of its packs and lists in one file of bounded size, which limits how much it can hold. */
import { QdfsError } from "../../../core/base/errors.ts";
import { formatSize } from "../../../core/base/units.ts";
import type { BackupFinding } from "../../../core/cluster/health/backup-status.ts";
import { type Generation, TEXT_BYTES_MAX } from "../format/records.ts";

/** A full pack holds 12 MiB, and takes 84 bytes of that file. */
const STORE_BYTES_MAX = 35 * 2 ** 40;
const WARNING_SHARE = 0.75;
const ALTERNATIVE = "protect a larger store with a mirror or with snapshots";

/** Call this before anything is uploaded. @throws QdfsError BAD_REQUEST */
export function requireSavableSize(sizeBytes: number): void {
  if (sizeBytes <= STORE_BYTES_MAX) return;
  const message = `the store has ${formatSize(sizeBytes)}, but a backup holds at most ${formatSize(STORE_BYTES_MAX)}`;
  throw new QdfsError("BAD_REQUEST", message, { hint: ALTERNATIVE });
}

/** Old versions and partly used packs count, too, so a backup can reach the limit before its store does. */
export function sizeFindings(generation: Generation): readonly BackupFinding[] {
  const share = JSON.stringify(generation).length / TEXT_BYTES_MAX;
  if (share < WARNING_SHARE) return [];
  return [{ kind: "backup-near-limit", what: `it has ${Math.floor(100 * share)}% of the largest possible size; ${ALTERNATIVE}` }];
}
