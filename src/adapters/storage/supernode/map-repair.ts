/** Restores a damaged map.db from its copy (map-copy.ts). No SuperNode may be running in the directory. */
import { existsSync, renameSync, rmSync, statSync } from "node:fs";
import { join } from "node:path";
import { messageOf, QdfsError } from "../../../core/base/errors.ts";
import { isNewerMap } from "../../../core/cluster/map/map.ts";
import { compareProposals, compareTerms, promisedBy } from "../../../core/cluster/map/votes.ts";
import type { ClusterMap } from "../../../core/wire/generated/messages.ts";
import { syncDirectoryNow } from "../files/directory-sync.ts";
import { fileFailure } from "../files/file-failure.ts";
import type { SealingKey } from "../files/sealing-key.ts";
import { deleteDatabase, needsReplacing, setAsideDatabase } from "../sqlite/replaceable.ts";
import { damaged } from "../sqlite/sqlite.ts";
import { adviseOnLostMap } from "./lost-map-advice.ts";
import { type MapState, readMapCopy } from "./map-copy.ts";
import { SqliteMapStore } from "./map-store.ts";

function readDatabase(directory: string, key: SealingKey | undefined): MapState | undefined {
  const path = join(directory, "map.db");
  if (!statSync(path, { throwIfNoEntry: false })?.size) return undefined;
  const store = new SqliteMapStore(path, key);
  try {
    store.check();
    return store.state();
  } finally {
    store.close();
  }
}

/** Whether the database has lost commits. SQLite silently drops all that follow a damaged part of the write-ahead log. */
function isBehind({ map, vote, isBackup }: MapState, copy: MapState): boolean {
  if (isBackup || map.clusterId !== copy.map.clusterId || isNewerMap(map, copy.map)) return false;
  if (isNewerMap(copy.map, map)) return true;
  const byPromise = compareTerms(promisedBy(copy.vote, map), promisedBy(vote, map));
  if (byPromise !== 0 || !copy.vote.accepted) return byPromise > 0;
  return !vote.accepted || compareProposals(copy.vote.accepted, vote.accepted) > 0;
}

/** The state in the database, or else that of the copy, with the database's `damage`. */
function intactState(
  directory: string,
  key: SealingKey | undefined,
  copy: MapState | undefined,
): { state: MapState | undefined; damage?: string } {
  try {
    const state = readDatabase(directory, key);
    if (copy !== undefined && (state === undefined || isBehind(state, copy)))
      throw damaged(join(directory, "map.db"), "it has lost changes");
    return { state };
  } catch (error) {
    if (copy === undefined || !needsReplacing(error)) throw withMapAdvice(error, directory);
    return { state: copy, damage: messageOf(error) };
  }
}

/** Adds the way out to an error that means a damaged map.db. Other errors are returned unchanged. */
export function withMapAdvice(error: unknown, directory: string): unknown {
  if (!(error instanceof QdfsError) || !needsReplacing(error)) return error;
  return new QdfsError(error.code, `${error.message}. ${adviseOnLostMap(directory)}`, error.details);
}

/** The map with which the SuperNode of this directory would start. @throws QdfsError as SqliteMapStore */
export function mapInDirectory(directory: string, key: SealingKey | undefined): ClusterMap | undefined {
  return intactState(directory, key, readMapCopy(directory, key)).state?.map;
}

/**
 * Restores map.db if it is damaged and has a copy, and returns the damage then. The caller holds the lock on the directory.
 * @throws QdfsError as SqliteMapStore
 */
export function repairMap(directory: string, key: SealingKey | undefined): string | undefined {
  const copy = readMapCopy(directory, key);
  if (copy === undefined) return undefined;
  const { damage } = intactState(directory, key, copy);
  if (damage !== undefined) writeMapDatabase(directory, key, copy);
  return damage;
}

/** Writes map.db under a temporary name and renames it, so that the directory never has an incomplete map.db. */
export function writeMapDatabase(directory: string, key: SealingKey | undefined, state: MapState): void {
  const [path, temporary] = [join(directory, "map.db"), join(directory, "map.db-restored")];
  const clear = (): void => {
    deleteDatabase(temporary);
    rmSync(`${temporary}-journal`, { force: true });
  };
  try {
    clear();
    const store = new SqliteMapStore(temporary, key);
    try {
      store.restore(state);
    } finally {
      store.close();
    }
    if (existsSync(`${temporary}-wal`)) throw new QdfsError("STORAGE_FULL", `the disk has no room for a new ${path}`);
    setAsideDatabase(path);
    syncDirectoryNow(directory); // the old log must not come back beside the new database
    renameSync(temporary, path);
    syncDirectoryNow(directory);
  } catch (error) {
    clear();
    throw fileFailure(error, directory);
  }
}
