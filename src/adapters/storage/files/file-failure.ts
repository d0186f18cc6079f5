/** Translates failed file system calls in a data directory into QdfsErrors. */
import { type ErrorCode, isOperatingFailure, messageOf, QdfsError, systemCode } from "../../../core/base/errors.ts";

/** Transient failures. After any other failure, the directory or its disk cannot be relied on. */
const OURS: Readonly<Record<string, ErrorCode>> = {
  ENOSPC: "STORAGE_FULL",
  EDQUOT: "STORAGE_FULL",
  EFBIG: "STORAGE_FULL",
  EMFILE: "OVERLOADED",
  ENFILE: "OVERLOADED",
};

/** Whether the disk is full, or a quota is used up. */
export function isOutOfSpace(error: unknown): boolean {
  return ["ENOSPC", "EDQUOT"].includes(systemCode(error));
}

/** Only failures of system calls become QdfsErrors. Other errors are returned unchanged. */
export function fileFailure(error: unknown, path: string): unknown {
  const code = systemCode(error);
  if (isOperatingFailure(error) || code === "") return error;
  const where = code === "EIO" ? `disk error at ${path}` : path;
  return new QdfsError(OURS[code] ?? "DATA_DIR_UNUSABLE", `${where}: ${messageOf(error)}`, { path, system: code });
}
