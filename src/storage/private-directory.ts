/**
 * A directory that only one process uses, below one that the user has named. That one may hold anything else, and other processes
 * and users may have been given the same. So each process locks the first of PREFIX-1, PREFIX-2, … that is free and belongs to
 * its user. These directories and their locks are never removed, so two processes cannot lock different files of the same name.
 */
import { lstatSync, mkdirSync, readdirSync, rmdirSync, rmSync } from "node:fs";
import { join, resolve } from "node:path";
import { codeOf, messageOf, QdfsError } from "../base/errors.ts";
import { systemCode } from "./files/file-failure.ts";
import { lockFile } from "./sqlite/sqlite.ts";

const DIRECTORIES_MAX = 1_000;
const LOCK = "lock.db";
export const PRIVATE_DIRECTORY = 0o700;
export const PRIVATE_FILE = 0o600;

export interface PrivateDirectory {
  /** Absolute. */
  readonly path: string;
  release(): void;
}

/** Creates `parent` if it is missing. @throws QdfsError LOCAL_FILE */
export function claimDirectory(parent: string, prefix: string): PrivateDirectory {
  try {
    mkdirSync(parent, { recursive: true, mode: PRIVATE_DIRECTORY });
    for (let number = 1; number <= DIRECTORIES_MAX; number += 1) {
      const path = resolve(parent, `${prefix}-${number}`);
      if (makeDirectory(path) && !isOwn(path)) {
        rmdirSync(path);
        throw new QdfsError("LOCAL_FILE", "its file system cannot keep files private");
      }
      const release = isOwn(path) ? lock(path) : undefined;
      if (release !== undefined) return { path, release };
    }
  } catch (error) {
    if (systemCode(error) === "") throw error;
    throw new QdfsError("LOCAL_FILE", `cannot use the directory ${parent}: ${messageOf(error)}`, { path: parent });
  }
  throw new QdfsError("LOCAL_FILE", `cannot use the directory ${parent}: all ${prefix}-N in it are in use`, { path: parent });
}

/** Calls `visit` with each directory of this user that no process holds. None can take it meanwhile. Best effort. */
export function forEachAbandoned(parent: string, prefix: string, visit: (path: string) => void): void {
  const pattern = new RegExp(`^${prefix}-\\d+$`);
  for (const name of namesIn(parent, pattern)) {
    const path = resolve(parent, name);
    try {
      const release = isOwn(path) && lstatSync(join(path, LOCK)).isFile() ? lock(path) : undefined;
      if (release === undefined) continue;
      try {
        visit(path);
      } finally {
        release();
      }
    } catch (error) {
      if (systemCode(error) === "") throw error;
    }
  }
}

/** The names that match. None if the directory cannot be read. */
export function namesIn(directory: string, pattern: RegExp): readonly string[] {
  try {
    return readdirSync(directory).filter((name) => pattern.test(name));
  } catch {
    return [];
  }
}

/** False: it is still there. */
export function removeFile(path: string): boolean {
  try {
    rmSync(path, { force: true });
    return true;
  } catch {
    return false;
  }
}

/** False: the name exists already. */
function makeDirectory(path: string): boolean {
  try {
    mkdirSync(path, { mode: PRIVATE_DIRECTORY });
    return true;
  } catch (error) {
    if (systemCode(error) !== "EEXIST") throw error;
    return false;
  }
}

function isOwn(path: string): boolean {
  const stats = lstatSync(path);
  const uid = process.getuid?.();
  return stats.isDirectory() && (uid === undefined || (stats.uid === uid && (stats.mode & 0o077) === 0));
}

/** Undefined: another process has the lock. */
function lock(path: string): (() => void) | undefined {
  try {
    return lockFile(join(path, LOCK));
  } catch (error) {
    if (codeOf(error) === "DATA_DIR_LOCKED") return undefined;
    throw error;
  }
}
