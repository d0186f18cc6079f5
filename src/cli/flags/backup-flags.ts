/** The flags with which `qdfs backup` and `qdfs restore-backup` reach a backup, and its period. */
import { Option } from "clipanion";
import { parseDuration } from "../../core/base/units.ts";
import type { Output } from "../output/output.ts";

export function backupKeyFlag(): string | undefined {
  return Option.String("--backup-key", {
    env: "QDFS_BACKUP_KEY_FILE",
    description: "FILE the encryption key of the backup (default: QDFS_BACKUP_KEY_FILE)",
  });
}

/** The value of `--keep` or `--backup-keep`. In restic and Borg, `6m` means months. */
export function parseBackupPeriod(typed: string | undefined, output: Pick<Output, "warning">): number | undefined {
  if (typed === undefined) return undefined;
  const keepMs = parseDuration(typed);
  const minutes = /^\s*(\d+)\s*m\s*$/.exec(typed)?.[1];
  if (minutes !== undefined) {
    const message = `${minutes}m keeps generations for minutes, not months. Write ${minutes}mo for months, or ${minutes}min to avoid this warning`;
    output.warning(`warning: ${message}`, { message });
  }
  return keepMs;
}
