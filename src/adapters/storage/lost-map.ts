/**
 * Gives the only SuperNode of `qdfs up` a new map.db after a damaged one was set aside (lost-map-advice.ts). The new one
 * holds a DataNode's map as a backup, so the SuperNode then recovers the newest map from all DataNodes (P17). It keeps its keys.
 */
import { existsSync, renameSync, rmSync } from "node:fs";
import { join } from "node:path";
import { messageOf, QdfsError } from "../../core/base/errors.ts";
import { NO_VOTE } from "../../core/cluster/map/votes.ts";
import type { ClusterMap } from "../../core/wire/generated/messages.ts";
import { isInUse, keyOf } from "./data-dir.ts";
import { DIRECTORY_STAMP_FILE } from "./files/directory-stamp.ts";
import { readIdentity } from "./files/identity.ts";
import type { KeyFiles } from "./files/key-file.ts";
import { withReadOnly } from "./sqlite/read-only.ts";
import { storedMap } from "./stored-values.ts";
import { GIVEN_UP_MAP } from "./supernode/lost-map-advice.ts";
import { MAP_COPY } from "./supernode/map-copy.ts";
import { writeMapDatabase } from "./supernode/map-repair.ts";

/** `directory` is that of the SuperNode. @throws QdfsError DATA_DIR_UNUSABLE, DATA_DIR_LOCKED, WRONG_KEY, STORAGE_FULL */
export function replaceLostMap(directory: string, dataNodes: readonly string[], keyFiles: KeyFiles | undefined): void {
  if (existsSync(join(directory, "map.db")) || !existsSync(join(directory, GIVEN_UP_MAP))) return;
  if (isInUse(directory)) throw new QdfsError("DATA_DIR_LOCKED", `another process uses the data directory ${directory}`);
  const key = keyOf(directory, keyFiles);
  const map = firstMapOf(dataNodes, readIdentity(directory)?.clusterId, keyFiles);
  // Without the stamp, the DataNodes are started together with the SuperNode.
  for (const name of [MAP_COPY, DIRECTORY_STAMP_FILE]) rmSync(join(directory, name), { force: true });
  writeMapDatabase(directory, key, { map, vote: NO_VOTE, isBackup: true });
  renameSync(join(directory, GIVEN_UP_MAP), join(directory, "map.db-damaged"));
}

function firstMapOf(dataNodes: readonly string[], clusterId: string | undefined, keyFiles: KeyFiles | undefined): ClusterMap {
  const causes: string[] = [];
  for (const directory of dataNodes) {
    const path = join(directory, "node.db");
    try {
      const bytes = withReadOnly(path, keyOf(directory, keyFiles), (connection) =>
        connection.prepare("SELECT value FROM meta WHERE name = 'map'").pluck().get(),
      );
      const map = storedMap(bytes, path);
      if (map.clusterId === clusterId) return map;
      causes.push(`${path} belongs to another cluster`);
    } catch (error) {
      causes.push(`${path}: ${messageOf(error)}`);
    }
  }
  throw new QdfsError("DATA_DIR_UNUSABLE", `no DataNode has a readable cluster map (${causes.join("; ")})`, {
    hint: "keep these directories, and restore a backup into a new store",
  });
}
