/**
 * A directory for the exclusive use of one process, inside a parent directory that the user has named. The parent may hold other
 * files, and may be shared with other processes and users. Each process therefore locks the first of PREFIX-1, PREFIX-2, … that
 * is free and belongs to its user. No process removes such a directory or its lock file, because two processes could then lock
 * different files of the same name.
 */
import { lstatSync, mkdirSync, readdirSync, rmdirSync, rmSync } from "node:fs";
import { join, resolve } from "node:path";
import { codeOf, messageOf, QdfsError, systemCode } from "../../core/base/errors.ts";
import { lockFile } from "./sqlite/sqlite.ts";

const DIRECTORIES_MAX = 1_000;
const LOCK = "lock.db";
export const PRIVATE_DIRECTORY = 0o700;
export const PRIVATE_FILE = 0o600;

export class PrivateDirectory {
  readonly #parent: string;
  readonly #prefix: string;
  #claim: LockedDirectory;

  /** Creates `parent` if it is missing. @throws QdfsError LOCAL_FILE */
  constructor(parent: string, prefix: string) {
    this.#parent = resolve(parent);
    this.#prefix = prefix;
    this.#claim = claim(this.#parent, prefix);
  }

  /** The absolute path of the private directory. */
  get path(): string {
    return this.#claim.path;
  }

  /**
   * Claims a new directory if someone has removed this one, as people do to clear a cache. Returns true if that was needed.
   * @throws QdfsError LOCAL_FILE
   */
  renew(): boolean {
    const lost = this.#claim;
    if (lockInode(lost.path) === lost.inode) return false;
    this.#claim = claim(this.#parent, this.#prefix);
    lost.release();
    return true;
  }

  /**
   * Calls `visit` with each sibling directory of this user that no process has locked, holding its lock meanwhile. Best effort.
   */
  forEachAbandoned(visit: (path: string) => void): void {
    for (const name of namesIn(this.#parent, new RegExp(`^${this.#prefix}-\\d+$`))) {
      const path = join(this.#parent, name);
      try {
        const release = isPrivateDirectory(path) && lockInode(path) !== undefined ? lock(path) : undefined;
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

  release(): void {
    this.#claim.release();
  }
}

interface LockedDirectory {
  readonly path: string;
  /** The inode number of the directory's lock file. */
  readonly inode: bigint | undefined;
  release(): void;
}

function claim(parent: string, prefix: string): LockedDirectory {
  try {
    mkdirSync(parent, { recursive: true, mode: PRIVATE_DIRECTORY });
    for (let number = 1; number <= DIRECTORIES_MAX; number += 1) {
      const path = join(parent, `${prefix}-${number}`);
      if (makeDirectory(path) && !isPrivateDirectory(path)) {
        rmdirSync(path);
        throw new QdfsError("LOCAL_FILE", "its file system cannot keep files private");
      }
      const release = isPrivateDirectory(path) ? lock(path) : undefined;
      if (release !== undefined) return { path, inode: lockInode(path), release };
    }
  } catch (error) {
    if (systemCode(error) === "") throw error;
    const why = systemCode(error) === "EEXIST" ? "it is not a directory" : messageOf(error);
    throw new QdfsError("LOCAL_FILE", `cannot use the directory ${parent}: ${why}`, { path: parent });
  }
  throw new QdfsError("LOCAL_FILE", `cannot use the directory ${parent}: all ${prefix}-N in it are in use`, { path: parent });
}

/** The names in the directory that match the pattern; empty if the directory cannot be read. */
export function namesIn(directory: string, pattern: RegExp): readonly string[] {
  try {
    return readdirSync(directory).filter((name) => pattern.test(name));
  } catch {
    return [];
  }
}

/** Removes a file. Returns false if that failed. */
export function removeFile(path: string): boolean {
  try {
    rmSync(path, { force: true });
    return true;
  } catch {
    return false;
  }
}

/** Creates a private directory. Returns false if the name already exists. */
function makeDirectory(path: string): boolean {
  try {
    mkdirSync(path, { mode: PRIVATE_DIRECTORY });
    return true;
  } catch (error) {
    if (systemCode(error) !== "EEXIST") throw error;
    return false;
  }
}

function isPrivateDirectory(path: string): boolean {
  const stats = lstatSync(path);
  const uid = process.getuid?.();
  return stats.isDirectory() && (uid === undefined || (stats.uid === uid && (stats.mode & 0o077) === 0));
}

function lockInode(path: string): bigint | undefined {
  try {
    return lstatSync(join(path, LOCK), { bigint: true }).ino;
  } catch {
    return undefined;
  }
}

/** Locks the directory, and returns the function that unlocks it. Undefined if another process holds the lock. */
function lock(path: string): (() => void) | undefined {
  try {
    return lockFile(join(path, LOCK));
  } catch (error) {
    if (codeOf(error) === "DATA_DIR_LOCKED") return undefined;
    throw error;
  }
}
