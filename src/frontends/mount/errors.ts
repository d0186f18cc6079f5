/** Maps failures to the errno values that programs receive. */

import { codeOf, type ErrorCode, messageOf, QdfsError } from "../../core/base/errors.ts";
import { isCustomerKeyRefusal } from "../../core/register/customer-key.ts";

export type Errno =
  | "EACCES"
  | "EAGAIN"
  | "EBADF"
  | "EBUSY"
  | "EDEADLK"
  | "EDQUOT"
  | "EEXIST"
  | "EFBIG"
  | "EILSEQ"
  | "EINTR"
  | "EINVAL"
  | "EIO"
  | "EISDIR"
  | "ENAMETOOLONG"
  | "ENODATA"
  | "ENOENT"
  | "ENOLCK"
  | "ENOSPC"
  | "ENOTDIR"
  | "ENOTEMPTY"
  | "ENOTSUP"
  | "EPERM"
  | "EROFS"
  | "ESTALE"
  | "EXDEV";

/** Deliberately not an Error subclass: capturing a stack trace costs more than the rest of a typical failed lookup. */
export class MountError {
  readonly errno: Errno;
  /** For the log. Empty for everyday answers, such as ENOENT. */
  readonly message: string;

  constructor(errno: Errno, message = "") {
    this.errno = errno;
    this.message = message;
  }
}

const ERRNOS: Partial<Record<ErrorCode, Errno>> = {
  BAD_PATH: "ENAMETOOLONG",
  NOT_FOUND: "ENOENT",
  ALREADY_EXISTS: "EEXIST",
  VERSION_DIFFERS: "ESTALE",
  ACCESS_DENIED: "EACCES",
  NOT_ALLOWED: "EPERM",
  STORAGE_FULL: "ENOSPC",
};

/** Converts an expected failure to a MountError with an errno. @throws the error itself if it is a bug */
export function mountErrorOf(error: unknown): MountError {
  if (error instanceof MountError) return error;
  const code = codeOf(error);
  if (code === undefined) throw error;
  if (error instanceof QdfsError && error.details.rule === "readOnlyCopy") return new MountError("EROFS", error.message);
  if (isCustomerKeyRefusal(error)) return new MountError("EACCES", messageOf(error));
  const isEveryday = code === "NOT_FOUND" || code === "ALREADY_EXISTS" || code === "BAD_PATH";
  return new MountError(ERRNOS[code] ?? "EIO", isEveryday ? "" : messageOf(error));
}
