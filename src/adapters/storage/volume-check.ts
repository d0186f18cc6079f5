/** Refuses a volume on which a server cannot work, and explains why a data directory cannot be locked. */
import { randomUUID } from "node:crypto";
import { closeSync, ftruncateSync, openSync, renameSync, rmSync, writeFileSync, writeSync } from "node:fs";
import { join } from "node:path";
import { adviseOnLock } from "../../core/base/container-advice.ts";
import { detailsOf } from "../../core/base/error-details.ts";
import { codeOf, isOperatingFailure, messageOf, QdfsError, systemCode } from "../../core/base/errors.ts";
import { flushFileNow } from "../runtime/flush.ts";
import { syncDirectoryNow } from "./files/directory-sync.ts";
import { type Volume, volumeOf } from "./files/volume.ts";
import { lockFile } from "./sqlite/sqlite.ts";

const PROBE_PREFIX = ".volume-check-";
const ALTERNATIVE = "use a local disk, a block device such as iSCSI, or NFS 4";
/** The codes with which file systems refuse an operation that they do not have. */
const REFUSALS: readonly string[] = ["ENOSYS", "ENOTSUP", "EOPNOTSUPP", "EINVAL", "EPERM", "ESPIPE", "EBADF", "EEXIST", "EXDEV"];

/** Whether this is the name of a file that an interrupted check has left. */
export const isProbeFile = (name: string): boolean => name.startsWith(PROBE_PREFIX);

/**
 * Tries the file operations that every server needs, in a directory that holds no data yet.
 * @throws QdfsError DATA_DIR_UNUSABLE; or the error of the file system, if it is full or failing
 */
export function requireUsableVolume(directory: string, volume: Volume = volumeOf(directory)): void {
  if (volume.kind === "local") return;
  const attempt = (what: string, operation: () => void): void => {
    try {
      operation();
    } catch (error) {
      if (!REFUSALS.includes(systemCode(error))) throw error;
      throw unusableVolume(directory, volume, `cannot ${what} (${messageOf(error)})`, ALTERNATIVE);
    }
  };
  withProbeFile(directory, (first) =>
    withProbeFile(directory, (second) => {
      for (const file of [first, second]) attempt("create a file", () => writeFileSync(file, "probe"));
      attempt("change and flush a part of a file", () => changeInPlace(first));
      attempt("replace a file by renaming another", () => renameSync(first, second));
      attempt("flush a directory", () => syncDirectoryNow(directory));
    }),
  );
}

function changeInPlace(path: string): void {
  const file = openSync(path, "r+");
  try {
    writeSync(file, "x", 1);
    ftruncateSync(file, 0);
    flushFileNow(file, "data");
  } finally {
    closeSync(file);
  }
}

/**
 * Returns the error to throw after `lockFile` has failed in a data directory. SQLite reports a volume without working locks as
 * busy, so this tries to lock a new file, which no other process can hold.
 */
export function lockFailure(error: unknown, directory: string, volume: Volume = volumeOf(directory)): unknown {
  if (!isLockFailure(error)) return error;
  if (volume.kind !== "local" && lacksLocks(directory))
    return unusableVolume(directory, volume, "cannot lock files as SQLite needs it", adviseWithoutLocks(volume));
  if (codeOf(error) !== "DATA_DIR_LOCKED") return error;
  const ifDown = adviseOnStaleLock(volume);
  const message =
    ifDown === undefined
      ? `another process uses the data directory ${directory}`
      : `the data directory ${directory} is locked on its ${volume.type} volume, by a running process or by a machine that went down`;
  const hint = ifDown === undefined ? adviseOnLock() : `${adviseOnLock()}. ${ifDown}`;
  return new QdfsError("DATA_DIR_LOCKED", message, { path: directory, hint });
}

function isLockFailure(error: unknown): boolean {
  const { sqlite = "" } = detailsOf(error, "DATA_DIR_UNUSABLE");
  return codeOf(error) === "DATA_DIR_LOCKED" || /^SQLITE_(IOERR_\w*LOCK|PERM)$/.test(sqlite);
}

function lacksLocks(directory: string): boolean {
  try {
    withProbeFile(directory, (file) => lockFile(file)());
    return false;
  } catch (error) {
    if (!isOperatingFailure(error) && systemCode(error) === "") throw error;
    return isLockFailure(error);
  }
}

function adviseWithoutLocks({ type }: Volume): string {
  if (type === "cifs" || type === "smb3") return "mount the share with the option `nobrl`";
  if (type === "nfs") return "mount it with `vers=4.2`, or start the lock service of the NFS server, or mount it with `nolock`";
  return `turn on its file locks, or ${ALTERNATIVE}`;
}

/** Undefined if the volume's locks end with the machine that holds them. */
function adviseOnStaleLock({ type, options }: Volume): string | undefined {
  if (options.some((option) => ["nolock", "local_lock=all", "local_lock=posix"].includes(option))) return undefined;
  if (type === "nfs4") return "If the other machine is down, its lock expires, usually after 90 seconds";
  if (type !== "nfs") return undefined;
  return (
    "NFS 3 keeps the lock of a machine that went down until that machine or the NFS server restarts. " +
    "If you are sure that it is down, you can also mount the volume with `nolock`. With `vers=4.2`, such locks expire by themselves"
  );
}

function withProbeFile(directory: string, use: (file: string) => void): void {
  const file = join(directory, PROBE_PREFIX + randomUUID());
  try {
    use(file);
  } finally {
    rmSync(file, { force: true });
  }
}

function unusableVolume(path: string, { type, mountPoint }: Volume, why: string, hint: string): QdfsError {
  return new QdfsError("DATA_DIR_UNUSABLE", `data directory ${path}: the ${type} volume at ${mountPoint} ${why}`, { path, hint });
}
