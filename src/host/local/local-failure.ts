/** Messages for problems with local files (LOCAL_FILE, exit code 7). */
import { messageOf, QdfsError, systemCode } from "../../core/base/errors.ts";

const REASONS: Readonly<Record<string, string>> = {
  ENOENT: "no such file or directory",
  EACCES: "permission denied",
  EPERM: "not permitted",
  EEXIST: "something else has this name",
  EISDIR: "it is a directory",
  ENOTDIR: "part of the path is not a directory",
  ENOSPC: "no space left on this disk",
  EDQUOT: "the disk quota is used up",
  EROFS: "the file system is read-only",
  ENAMETOOLONG: "the name is too long for this file system",
  ELOOP: "too many symbolic links",
  EIO: "the disk reports an error",
  EMFILE: "too many open files",
  ENXIO: "it is a device or socket that nothing is connected to",
  EFBIG: "it is too large for this file system",
};

/** After these errors, no other file can be written to the disk either. */
const WHOLE_DISK: readonly string[] = ["ENOSPC", "EDQUOT", "EROFS"];

/** The hint if a tree has a directory where another has a file. */
export const SYNC_REPLACES = "`qdfs sync --delete` replaces it";

export function localFailure(file: string, why: string, hint?: string): QdfsError {
  return new QdfsError("LOCAL_FILE", `${file}: ${why}`, hint === undefined ? { file } : { file, hint });
}

/** The error if a file is to be written where a directory is. */
export function directoryInTheWay(location: string): QdfsError {
  return localFailure(location, "it is a directory", SYNC_REPLACES);
}

/** The error if a directory is needed where something else is. */
export function fileInTheWay(location: string): QdfsError {
  return localFailure(location, "it exists and is not a directory (symbolic links are not followed)", SYNC_REPLACES);
}

/** Turns an error of node:fs into LOCAL_FILE. A QdfsError stays as it is. */
export function asLocalFailure(error: unknown, file: string): QdfsError {
  if (error instanceof QdfsError) return error;
  const code = systemCode(error);
  const why = REASONS[code] ?? messageOf(error);
  return new QdfsError("LOCAL_FILE", `${file}: ${why}`, WHOLE_DISK.includes(code) ? { file, wholeDisk: true } : { file });
}

/** True if other files cannot be written either: the local disk or the cluster is full, or the disk is read-only. */
export function concernsAllFiles({ code, details }: QdfsError): boolean {
  return code === "STORAGE_FULL" || details.wholeDisk === true;
}

/** Whether a system error means that the path does not exist. */
export function isMissing(error: unknown): boolean {
  return ["ENOENT", "ENOTDIR"].includes(systemCode(error));
}
