/** Backups of a SuperNode (map-store.ts), and how they are restored. The next start there begins with a recovery (P17). */
import { existsSync, readFileSync, statSync } from "node:fs";
import { messageOf, QdfsError } from "../../core/base/errors.ts";
import { NO_VOTE } from "../../core/cluster/map/votes.ts";
import { CONTROL_REPLY_BYTES_MAX } from "../../core/limits.ts";
import type { Random } from "../../core/ports.ts";
import type { BackupSource } from "../../core/supernode-ports.ts";
import type { ClusterMap } from "../../core/wire/generated/messages.ts";
import { openDataDir } from "./data-dir.ts";
import { type KeyFiles, openWith, readKeyFile } from "./files/key-file.ts";
import { writeMapDatabase } from "./supernode/map-repair.ts";
import { isBackup, mapInBackup } from "./supernode/map-store.ts";

/** The size limit of a SuperNode's backup. A map fits into one control reply, and a backup file is not much larger. */
const BACKUP_BYTES_MAX = CONTROL_REPLY_BYTES_MAX;

/** The header of an encrypted backup. The rest is encrypted under the name `backup`, with the key in the key file. */
const SEALED = Buffer.from("qdfs sealed backup\n");
const NAME = "backup";

/** The backups of an encrypted directory are encrypted, too. */
export function sealedBackups(maps: BackupSource, { current }: KeyFiles): BackupSource {
  const key = readKeyFile(current);
  return {
    backup: () => Buffer.concat([SEALED, key.seal(NAME, maps.backup())]),
    noteBackup: (wallMs) => maps.noteBackup(wallMs),
    get backedUpAtMs() {
      return maps.backedUpAtMs;
    },
  };
}

/**
 * Creates the data directory of a SuperNode from a backup. `directory` must be missing or empty. Nothing is left half done: after
 * an interruption, run it again. `keyFiles`: the directory is to be encrypted. An encrypted backup needs them in any case.
 * @throws QdfsError LOCAL_FILE (no such file, or not a backup), DATA_DIR_UNUSABLE (not empty, or the backup is damaged),
 * WRONG_KEY, DATA_DIR_LOCKED, STORAGE_FULL
 */
export function restoreBackup(file: string, directory: string, random: Random, keyFiles?: KeyFiles): ClusterMap {
  const map = mapInBackup(readBackup(file, keyFiles), file);
  if (map === undefined) throw new QdfsError("LOCAL_FILE", `${file} contains no state of a SuperNode`, { file });
  const dataDir = openDataDir(directory, "supernode", random, keyFiles);
  try {
    const maps = dataDir.file("map.db");
    if (dataDir.identity.clusterId !== "" || existsSync(maps)) {
      throw new QdfsError(
        "DATA_DIR_UNUSABLE",
        `data directory ${directory} is not empty; restore the backup into an empty or new one`,
        {
          path: directory,
        },
      );
    }
    writeMapDatabase(dataDir.path, dataDir.key, { map, vote: NO_VOTE, isBackup: true });
    dataDir.joinCluster(map.clusterId, 0);
    return map;
  } finally {
    dataDir.close();
  }
}

function readBackup(file: string, keyFiles: KeyFiles | undefined): Buffer {
  let bytes: Buffer | undefined;
  try {
    if (statSync(file).size <= BACKUP_BYTES_MAX) bytes = readFileSync(file);
  } catch (error) {
    throw new QdfsError("LOCAL_FILE", `cannot read ${file}: ${messageOf(error)}`, { file });
  }
  if (bytes?.subarray(0, SEALED.length).equals(SEALED)) bytes = unsealed(file, bytes.subarray(SEALED.length), keyFiles);
  if (bytes === undefined || !isBackup(bytes))
    throw new QdfsError("LOCAL_FILE", `${file} is not a backup of a SuperNode`, { file });
  return bytes;
}

/** @throws QdfsError WRONG_KEY, LOCAL_FILE */
function unsealed(file: string, bytes: Buffer, keyFiles: KeyFiles | undefined): Buffer {
  if (keyFiles === undefined)
    throw new QdfsError("WRONG_KEY", `${file} is encrypted; add --encrypt --key-file FILE, as for the SuperNode`, { file });
  const opened = openWith(keyFiles, NAME, bytes);
  if (opened !== undefined) return opened;
  const hint = "If the key file was replaced since, name the earlier one with --old-key-file";
  throw new QdfsError("WRONG_KEY", `${file} is damaged, or ${keyFiles.current} is not its key. ${hint}`, { file });
}
