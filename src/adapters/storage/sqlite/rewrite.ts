/**
 * Rewrites a database that no server uses, without its free pages or with a key. The copy is checked and flushed before one
 * rename puts it in the place of the original, so a crash at any moment leaves a complete database.
 */
import { closeSync, existsSync, fchmodSync, fchownSync, fstatSync, openSync, renameSync, rmSync, statSync } from "node:fs";
import { dirname } from "node:path";
import { QdfsError } from "../../../core/base/errors.ts";
import { formatSize } from "../../../core/base/units.ts";
import { rewriteRoomBytes } from "../../../core/limits.ts";
import { flushFileNow } from "../../runtime/flush.ts";
import { syncDirectoryNow } from "../files/directory-sync.ts";
import { diskSpace } from "../files/disk-space.ts";
import { unlessRefused } from "../files/file-copy.ts";
import { fileFailure } from "../files/file-failure.ts";
import { requireClaim } from "../files/held-claims.ts";
import type { SealingKey } from "../files/sealing-key.ts";
import { copyEncrypted } from "./driver.ts";
import { noteMissingLog } from "./missing-log.ts";
import { withReadOnly } from "./read-only.ts";
import { Database, type DatabaseOptions, inspectDatabase, storageFailure } from "./sqlite.ts";

export interface RewriteSizes {
  readonly beforeBytes: number;
  /** In a dry run, this is an estimate. */
  readonly afterBytes: number;
}

const copyOf = (path: string): string => `${path}-compact`;

/** @throws QdfsError STORAGE_FULL, DATA_DIR_UNUSABLE. The database then has the same content as before. */
export function rewriteDatabase(path: string, options: DatabaseOptions, dryRun: boolean): RewriteSizes {
  try {
    removeUnfinishedRewrite(path);
    noteMissingLog(path, options.key);
    // Closing moves the log of a killed server into the database. That can take space, so it comes before the check for room.
    const usedBytes = dryRun ? usedBytesIn(path, options.key) : withDatabase(path, options, (database) => database.usedBytes());
    const beforeBytes = statSync(path).size;
    requireRoom(path, usedBytes);
    if (dryRun) return { beforeBytes, afterBytes: usedBytes };
    replaceWithCopy(path, options, (copy) => withDatabase(path, options, (database) => database.vacuumInto(copy)));
    return { beforeBytes, afterBytes: statSync(path).size };
  } catch (error) {
    throw fileFailure(error, path);
  }
}

/**
 * Encrypts an unencrypted database that has no log, with the key in `options`.
 * @throws QdfsError STORAGE_FULL, DATA_DIR_UNUSABLE; the errors of node:fs. The database is then unchanged.
 */
export function encryptDatabase(path: string, options: DatabaseOptions & { readonly key: SealingKey }): void {
  removeUnfinishedRewrite(path);
  replaceWithCopy(path, options, (copy) => {
    try {
      copyEncrypted(path, copy, options.key);
    } catch (error) {
      throw storageFailure(error, path);
    }
  });
}

/** The size of a database without its free pages. This neither changes nor converts it. @throws as storageFailure maps them */
export function usedBytesIn(path: string, key: SealingKey | undefined): number {
  try {
    return withReadOnly(path, key, (connection) => {
      const count = (pragma: string): number => Number(connection.pragma(pragma, { simple: true }));
      return (count("page_count") - count("freelist_count")) * count("page_size");
    });
  } catch (error) {
    throw storageFailure(error, path);
  }
}

/** `fill` writes a database into an empty file, which `options` must then open. */
function replaceWithCopy(path: string, options: DatabaseOptions, fill: (copy: string) => void): void {
  const copy = copyOf(path);
  try {
    const file = openSync(copy, "wx", 0o600);
    try {
      copyPermissions(path, file);
      fill(copy);
      inspectDatabase(copy, true, options.key);
      withDatabase(copy, options, () => undefined); // this turns its write-ahead log on
      flushFileNow(file);
    } finally {
      closeSync(file);
    }
    syncDirectoryNow(dirname(path)); // after a power loss, the old log must not reappear beside the new database
    requireClaim(dirname(path), 0);
    renameSync(copy, path);
    syncDirectoryNow(dirname(path));
  } catch (error) {
    removeUnfinishedRewrite(path);
    throw error;
  }
}

/**
 * Gives the copy the owner and the mode of the database. A volume may refuse that, because it maps all users to one or has no
 * owners. The refusal is harmless unless it would take the database away from its owner.
 */
export function copyPermissions(path: string, copy: number): void {
  const { mode, uid, gid } = statSync(path);
  const isWritableByAll = (): boolean => (fstatSync(copy).mode & 0o666) === 0o666;
  unlessRefused(() => fchmodSync(copy, mode & 0o777));
  unlessRefused(() => fchownSync(copy, uid, gid));
  if (fstatSync(copy).uid === uid || isWritableByAll()) return;
  throw new QdfsError("DATA_DIR_UNUSABLE", `${path} belongs to user ${uid}, who could not use a copy of it. It was not changed`, {
    path,
    hint: `run this command as user ${uid}`,
  });
}

/** Frees the space that an interrupted rewrite has taken. The caller holds the lock of the data directory. */
export function removeUnfinishedRewrite(path: string): void {
  const files = ["-journal", "-wal", "-shm", ""].map((suffix) => copyOf(path) + suffix);
  try {
    for (const file of files.filter((one) => existsSync(one))) rmSync(file);
  } catch (error) {
    throw fileFailure(error, path);
  }
}

/** Opens the database for `work`, and leaves it closed and without a log. */
export function withDatabase<Result>(path: string, options: DatabaseOptions, work: (database: Database) => Result): Result {
  const database = Database.open(path, options);
  let result: Result;
  try {
    result = database.reading(() => work(database));
  } finally {
    database.close();
  }
  if (!existsSync(`${path}-wal`)) return result;
  throw new QdfsError("STORAGE_FULL", `the write-ahead log of ${path} cannot be applied; check that its disk has room`, { path });
}

function requireRoom(path: string, usedBytes: number): void {
  const needBytes = rewriteRoomBytes(usedBytes);
  const { freeBytes } = diskSpace(dirname(path));
  if (freeBytes >= needBytes) return;
  const why = `rewriting ${path} needs ${formatSize(needBytes)} of free space, but its disk has ${formatSize(freeBytes)}`;
  const hint =
    "free some space, or move the directory to a larger disk for this command. With the server running, `qdfs purge / --dry-run` shows what deleted files take";
  throw new QdfsError("STORAGE_FULL", `${why}. It was not changed`, { path, needBytes, freeBytes, hint });
}
