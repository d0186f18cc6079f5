/**
 * A server's data directory: says which server it belongs to, and makes sure that only one process uses it. An unusable directory
 * is refused before anything in it is changed.
 *
 *   identity.json     {format, role, clusterId, node, diskId}, and the key of an encrypted directory. Written first, and again
 *                     when the cluster admits the server. Its databases exist by then, so if there is a clusterId but no
 *                     database, the database was lost
 *   lock.db           an empty SQLite file, locked exclusively while a process uses the directory
 *   claim             on network and FUSE volumes: which process may write here (claim-protocol.ts)
 *   place             where the directory was when its last server was admitted (files/directory-stamp.ts)
 *   reserve           holds disk space for the time when the disk is full (reserve.ts)
 *   audit/            the audit log, in a secure cluster (audit-files.ts)
 *   node.db, chunks/, quarantine/   of a DataNode (node-schema.ts, chunk-files.ts)
 *   node.db-open      exists while node.db is open. During that time node.db-wal is part of the database, with acknowledged data
 *   *.db-wiped        how far a database was wiped at the last regular stop (pages/wipe-record.ts)
 *   map.db, catalogue.db, events.db   of a SuperNode (map-store.ts, catalogue-store.ts, event-store.ts)
 */

import { accessSync, constants, existsSync, lstatSync, mkdirSync, readdirSync, rmSync, statSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { adviseWriteAccess } from "../../core/base/container-advice.ts";
import { assert, codeOf, isOperatingFailure, QdfsError, systemCode, withDetails } from "../../core/base/errors.ts";
import { isVolumeEntry } from "../../core/base/volume-entries.ts";
import { HOW_TO_ENCRYPT } from "../../core/cluster/levels/encryption.ts";
import type { Random } from "../../core/ports.ts";
import { claimDirectory } from "./claims/claim.ts";
import { CLAIM_FILE } from "./claims/claim-file.ts";
import { NODE_MIGRATIONS } from "./datanode/node-schema.ts";
import { DIRECTORY_STAMP_FILE, hasSameStamp, saveStamp, wasCopied } from "./files/directory-stamp.ts";
import { syncDirectoryNow } from "./files/directory-sync.ts";
import { fileFailure } from "./files/file-failure.ts";
import { type Identity, isMarked, readIdentity, type ServerRole, TEMPORARY_IDENTITY, writeIdentity } from "./files/identity.ts";
import { HOW_TO_UNLOCK, type KeyFiles, newDataKey, openDataKey, readKeyFile, requireOutside } from "./files/key-file.ts";
import { withReserve } from "./files/reserve.ts";
import type { SealingKey } from "./files/sealing-key.ts";
import { volumeOf } from "./files/volume.ts";
import { refuseDamagedLog } from "./pages/damaged-log.ts";
import { IF_TORN, refusalOfDamage, refuseUnfinishedSalvage, salvageCommand, withDamageAdvice } from "./salvage-advice.ts";
import { noteMissingLog } from "./sqlite/missing-log.ts";
import { containsItsLog, lostItsLog } from "./sqlite/open-mark.ts";
import {
  damaged,
  inspectDatabase,
  isDamage,
  lockFile,
  QUICK_CHECK_BYTES_MAX,
  refuseNewerFormat,
  setAsideMismatchedLog,
} from "./sqlite/sqlite.ts";
import { adviseOnLostMap } from "./supernode/lost-map-advice.ts";
import { repairMap } from "./supernode/map-repair.ts";
import { MAP_MIGRATIONS } from "./supernode/map-store.ts";
import { isProbeFile, lockFailure, requireUsableVolume } from "./volume-check.ts";

export interface DataDir {
  readonly path: string;
  /** The current identity. joinCluster changes it. */
  readonly identity: Identity;
  /** True if the last server on this directory has certainly ended (files/directory-stamp.ts). */
  readonly isAlone: boolean;
  /** True if the directory was copied or unpacked since its last server was admitted. */
  readonly isCopy: boolean;
  /** The new path of a write-ahead log that this start has set aside, because it did not continue its database. */
  readonly setAsideLog: string | undefined;
  /** The damage because of which this start has restored map.db from its copy. */
  readonly mapDamage?: string | undefined;
  /** The directory's encryption key; undefined if the directory is unencrypted. */
  readonly key: SealingKey | undefined;
  /** Records that this server uses the directory from now on (files/directory-stamp.ts). */
  saveStamp(): void;
  /** The path of a file in the directory. */
  file(name: string): string;
  /**
   * Records durably that the directory belongs to a member of the cluster. Called before the server's first vote, when its
   * databases exist. `node` is 0 for a SuperNode. Joining the same cluster again as the same node does nothing.
   * @throws QdfsError WRONG_CLUSTER (it already belongs to another cluster or node), STORAGE_FULL
   */
  joinCluster(clusterId: string, node: number): void;
  /** Releases the directory for other processes. */
  close(): void;
}

/** The essential database of each kind of server. If it is missing, the server has lost its state. */
const DATABASE: Readonly<Record<ServerRole, string>> = { datanode: "node.db", supernode: "map.db" };
const FORMAT: Readonly<Record<ServerRole, number>> = { datanode: NODE_MIGRATIONS.length, supernode: MAP_MIGRATIONS.length };
const LOST_VOTES =
  "this node has lost its votes. Put the file back, or restore a backup, and do not erase this directory. Only if other DataNodes have its data, use an empty directory to join as a new node";
export const LOCK = "lock.db";
/** The leftovers of an interrupted first start, which an empty data directory may contain. */
const IGNORED_ENTRIES = new Set([LOCK, CLAIM_FILE, DIRECTORY_STAMP_FILE, TEMPORARY_IDENTITY]);

/**
 * Opens a server's data directory, and creates it if it is missing or empty. `keyFiles` must be given if the directory is
 * encrypted, and makes a new directory encrypted. The directory is marked with this program's store level, so that older programs
 * refuse it, unless this is a `dryRun`. With `mayBeDamaged`, its database is not checked.
 * @throws QdfsError DATA_DIR_LOCKED (another process uses it), DATA_DIR_UNUSABLE (not a directory, not accessible, not from qdfs,
 * of another role, of a newer format, damaged, incomplete, not encrypted), WRONG_KEY, LOCAL_FILE (the key file), BAD_USAGE (the
 * key file is in the directory), STORAGE_FULL. The directory is left as it was.
 */
export function openDataDir(
  path: string,
  role: ServerRole,
  random: Random,
  keyFiles?: KeyFiles,
  { mayBeDamaged = false, dryRun = false }: { readonly mayBeDamaged?: boolean; readonly dryRun?: boolean } = {},
): DataDir {
  try {
    // The key file is checked before anything is created.
    if (keyFiles !== undefined) readKeyFile(keyFiles.current, !existsSync(join(path, "identity.json")));
    makeDirectory(path);
    if (keyFiles !== undefined) requireOutside(path, keyFiles.current);
    if (identityFor(path, role) === undefined) requireUsableVolume(path);
    const unlock = lockDirectory(path);
    try {
      // Read it again under the lock: another process may have just created it.
      const stored = identityFor(path, role);
      const { identity, key } = withKey(path, stored ?? newIdentity(role, random, keyFiles), keyFiles);
      const { mapDamage, setAsideLog } = mayBeDamaged ? {} : checkDirectory(path, identity, key);
      if (identity !== stored || !(dryRun || isMarked(path))) withReserve(path, () => writeIdentity(path, identity));
      return Object.assign(new OpenDataDir(path, identity, key, unlock.release, setAsideLog), { mapDamage });
    } catch (error) {
      unlock.undo();
      throw error;
    }
  } catch (error) {
    const failure = fileFailure(error, path);
    throw systemCode(error) === "EACCES" ? withDetails(failure, { hint: adviseWriteAccess(path) }) : failure;
  }
}

/**
 * Checks the essential database of a locked directory as a start does, and repairs what a start repairs.
 * @throws QdfsError DATA_DIR_UNUSABLE, STORAGE_FULL
 */
export function checkDirectory(
  path: string,
  identity: Identity,
  key: SealingKey | undefined,
): { readonly mapDamage?: string | undefined; readonly setAsideLog?: string | undefined } {
  if (identity.clusterId === "") return {};
  const mapDamage = identity.role === "supernode" ? withReserve(path, () => repairMap(path, key)) : undefined;
  return { mapDamage, setAsideLog: withReserve(path, () => checkDatabase(path, identity, key)) };
}

/**
 * Refuses a directory without a server's identity, because its disk may not be mounted yet.
 * @throws QdfsError DATA_DIR_UNUSABLE
 */
export function requireIdentity(path: string): void {
  let identity: Identity | undefined;
  try {
    identity = readIdentity(path);
  } catch (error) {
    throw fileFailure(error, path);
  }
  if (identity === undefined) throw unusable(path, "it holds no data of this server; is its disk mounted?");
}

class OpenDataDir implements DataDir {
  readonly path: string;
  readonly isAlone: boolean;
  readonly key: SealingKey | undefined;
  readonly isCopy: boolean;
  readonly setAsideLog: string | undefined;
  readonly #release: () => void;
  #identity: Identity;

  constructor(
    path: string,
    identity: Identity,
    key: SealingKey | undefined,
    release: () => void,
    setAsideLog: string | undefined,
  ) {
    this.path = path;
    this.key = key;
    this.isAlone = hasSameStamp(path, LOCK);
    this.isCopy = setAsideLog !== undefined || wasCopied(path, LOCK);
    this.setAsideLog = setAsideLog;
    this.#identity = identity;
    this.#release = release;
  }

  get identity(): Identity {
    return this.#identity;
  }

  file(name: string): string {
    return join(this.path, name);
  }

  saveStamp(): void {
    try {
      withReserve(this.path, () => saveStamp(this.path, LOCK));
    } catch (error) {
      throw fileFailure(error, this.path);
    }
  }

  joinCluster(clusterId: string, node: number): void {
    const { role, clusterId: joined, node: as } = this.#identity;
    assert(clusterId !== "", "a cluster has an id");
    if (joined === clusterId && as === node) return;
    if (joined !== "") {
      throw new QdfsError(
        "WRONG_CLUSTER",
        `${this.path} belongs to cluster ${joined} (node ${as}), not to ${clusterId} (node ${node})`,
      );
    }
    assert(existsSync(this.file(DATABASE[role])), "a server has its database before it becomes a member");
    const identity = { ...this.#identity, clusterId, node };
    try {
      writeIdentity(this.path, identity);
    } catch (error) {
      throw fileFailure(error, this.path);
    }
    this.#identity = identity;
  }

  close(): void {
    this.#release();
  }
}

function unusable(path: string, why: string): QdfsError {
  return new QdfsError("DATA_DIR_UNUSABLE", `data directory ${path}: ${why}`, { path });
}

function makeDirectory(path: string): void {
  const there = statSync(path, { throwIfNoEntry: false });
  if (there === undefined) makeDurably(path);
  else if (!there.isDirectory()) throw unusable(path, "it is not a directory");
  try {
    accessSync(path, constants.R_OK | constants.W_OK | constants.X_OK);
  } catch (error) {
    if (systemCode(error) === "EROFS") throw unusable(path, "its file system is mounted read-only");
    if (systemCode(error) !== "EACCES") throw error;
    throw withDetails(unusable(path, "this user has no permission to read and write it"), { hint: adviseWriteAccess(path) });
  }
}

/** Creates the directory and its missing parents. A new name is durable once its parent directory is flushed. */
function makeDurably(directory: string): void {
  const path = resolve(directory);
  const first = mkdirSync(path, { recursive: true }) ?? path;
  for (let made = path; made.length >= first.length; made = dirname(made)) syncDirectoryNow(dirname(made));
}

/** The identity of a directory of this role, or undefined if it is new. */
function identityFor(path: string, role: ServerRole): Identity | undefined {
  const identity = readIdentity(path);
  if (identity !== undefined) {
    if (identity.role !== role) throw unusable(path, `it belongs to a ${identity.role}, but this is a ${role}`);
    return identity;
  }
  const names = readdirSync(path).filter((name) => !IGNORED_ENTRIES.has(name) && !isVolumeEntry(name) && !isProbeFile(name));
  if (names.length === 0) return undefined;
  if (Object.values(DATABASE).some((name) => names.includes(name))) {
    throw unusable(
      path,
      "its identity.json is missing; restore it, and do not erase this directory. Only if other servers have its data, use an empty directory to join as a new node",
    );
  }
  throw unusable(
    path,
    `it has files that do not belong to qdfs (${names.slice(0, 3).join(", ")}); use an empty or a new directory`,
  );
}

function newIdentity(role: ServerRole, random: Random, keyFiles: KeyFiles | undefined): Identity {
  const dataKey = keyFiles && newDataKey(keyFiles);
  return { role, clusterId: "", node: 0, diskId: random.hex(16), ...(dataKey && { dataKey }) };
}

interface Unlocked {
  /** The identity that was given, unless the key file was replaced. */
  readonly identity: Identity;
  readonly key: SealingKey | undefined;
}

/**
 * Unlocks a directory's encryption key. The key is undefined if the directory is unencrypted and no key file was given.
 * @throws QdfsError WRONG_KEY, DATA_DIR_UNUSABLE, LOCAL_FILE
 */
function withKey(path: string, identity: Identity, keyFiles: KeyFiles | undefined): Unlocked {
  const { dataKey } = identity;
  if (dataKey === undefined) {
    if (keyFiles === undefined) return { identity, key: undefined };
    throw unusable(path, `it is not encrypted. ${HOW_TO_ENCRYPT}`);
  }
  if (keyFiles === undefined) throw new QdfsError("WRONG_KEY", `data directory ${path} is encrypted; ${HOW_TO_UNLOCK}`, { path });
  const opened = openDataKey(dataKey, keyFiles);
  if (opened !== undefined)
    return { identity: opened.stored === dataKey ? identity : { ...identity, dataKey: opened.stored }, key: opened.key };
  throw new QdfsError(
    "WRONG_KEY",
    `${keyFiles.current} is not the key of data directory ${path}. If it is a new key, name the old one with --old-key-file`,
    { path },
  );
}

/**
 * Reads the encryption key of a directory without locking it, so another process may be using the directory.
 * @throws QdfsError as openDataDir
 */
export function keyOf(path: string, keyFiles: KeyFiles | undefined): SealingKey | undefined {
  const identity = readIdentity(path);
  return identity && withKey(path, identity, keyFiles).key;
}

/** Whether a process uses the data directory. After a crash on another machine, this takes some seconds. */
export function isInUse(path: string): boolean {
  const file = join(path, LOCK);
  if (lstatSync(file, { throwIfNoEntry: false }) === undefined) return false;
  try {
    lockDirectory(path).release();
    return false;
  } catch (error) {
    if (codeOf(error) !== "DATA_DIR_LOCKED") throw error;
    return true;
  }
}

/**
 * Whether a process holds the directory's file lock. Unlike `isInUse`, this takes no claim. It is false if the lock cannot be
 * tried, because `openDataDir` explains that.
 */
export function isLocked(path: string): boolean {
  const file = join(path, LOCK);
  try {
    if (lstatSync(file).isFile()) lockFile(file)();
    return false;
  } catch (error) {
    if (!isOperatingFailure(error) && systemCode(error) === "") throw error;
    return codeOf(lockFailure(error, path)) === "DATA_DIR_LOCKED";
  }
}

/**
 * Runs `work`, which opens a database, under the directory's claim. On a local disk, the database's own lock is enough.
 * @throws QdfsError DATA_DIR_LOCKED, DATA_DIR_UNUSABLE
 */
export function withClaim<Result>(path: string, work: () => Result): Result {
  if (volumeOf(path).kind === "local") return work();
  const { undo } = lockDirectory(path);
  try {
    return work();
  } finally {
    undo();
  }
}

/** Takes the lock and, where that may not reach other machines, the claim. @throws QdfsError DATA_DIR_LOCKED */
export function lockDirectory(path: string): { release: () => void; undo: () => void } {
  const file = join(path, LOCK);
  const there = lstatSync(file, { throwIfNoEntry: false });
  const created = there === undefined;
  if (there !== undefined && !there.isFile()) throw unusable(path, `${LOCK} is not a regular file`);
  let unlock: () => void;
  try {
    unlock = lockFile(file);
  } catch (error) {
    throw lockFailure(error, path);
  }
  let unclaim: () => void;
  try {
    unclaim = claimDirectory(path, file);
  } catch (error) {
    unlock();
    throw fileFailure(error, path);
  }
  const release = () => {
    unclaim();
    unlock();
  };
  const undo = () => {
    release();
    if (created) for (const name of [CLAIM_FILE, LOCK]) rmSync(join(path, name), { force: true });
  };
  return { release, undo };
}

/** Looks for damage before the database is opened for writing, which would change it. Returns `setAsideLog`. */
function checkDatabase(path: string, identity: Identity, key: SealingKey | undefined): string | undefined {
  const { role } = identity;
  refuseUnfinishedSalvage(path);
  const file = join(path, DATABASE[role]);
  const size = statSync(file, { throwIfNoEntry: false })?.size;
  const lost =
    role === "datanode"
      ? LOST_VOTES
      : `this SuperNode has lost its map. Put the file back if you have it. ${adviseOnLostMap(path)}`;
  if (size === undefined) throw unusable(path, `${DATABASE[role]} is missing: ${lost}`);
  const lacksLog = lostItsLog(file);
  if (lacksLog && !containsItsLog(file, key)) {
    const name = DATABASE[role];
    const ifCopied = `If nobody has deleted the log, but a program such as sqlite3 has opened ${name} since the crash, nothing is lost: delete ${name}-open, and start again`;
    const orSalvage = role === "datanode" ? `. If the log is lost and no other copy exists, run ${salvageCommand(path)}` : "";
    throw unusable(
      path,
      `${name}-wal is missing, and with it data that was not in ${name} yet: ${lost}. ${ifCopied}${orSalvage}`,
    );
  }
  if (role === "datanode") noteMissingLog(file, key);
  const strays = [`${file}-wal`, `${file}-shm`].filter((stray) => !existsSync(stray));
  try {
    // A file copy of a running server can have such a gap, and is meant to start from the state before it.
    if (role === "datanode" && !wasCopied(path, LOCK)) refuseDamagedLog(file, key);
    const setAsideLog = setAsideMismatchedLog(file, key, FORMAT[role]);
    if (setAsideLog !== undefined) return setAsideLog; // the whole database was checked for that
    const format = inspectDatabase(file, size <= QUICK_CHECK_BYTES_MAX || lacksLog || wasCopied(path, LOCK), key);
    refuseNewerFormat(file, format, FORMAT[role]);
    if (format === 0)
      throw role === "datanode" ? damaged(file, "it is empty") : unusable(path, `${DATABASE[role]} is empty: ${lost}`);
    return undefined;
  } catch (error) {
    if (!(error instanceof QdfsError) || !isDamage(error)) throw withDamageAdvice(error, path, identity);
    const isCopy = wasCopied(path, LOCK);
    if (role === "datanode") throw refusalOfDamage(error, { path, identity, key }, isCopy);
    throw new QdfsError(error.code, `${error.message}. ${adviseOnLostMap(path)}${isCopy ? `. ${IF_TORN}` : ""}`, error.details);
  } finally {
    for (const stray of strays) rmSync(stray, { force: true });
  }
}
