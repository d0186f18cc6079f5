/** The flags with which `qdfs backup` and `qdfs restore-backup` reach a backup. */
import { Option } from "clipanion";

export function backupKeyFlag(): string | undefined {
  return Option.String("--backup-key", {
    env: "QDFS_BACKUP_KEY_FILE",
    description: "FILE the encryption key of the backup (default: QDFS_BACKUP_KEY_FILE)",
  });
}
