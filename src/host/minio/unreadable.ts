/** The error for one of MinIO's objects or records that cannot be copied. */

import { statSync } from "node:fs";
import { isOperatingFailure, QdfsError, systemCode } from "../../core/base/errors.ts";
import { BucketError } from "../../core/bucket-settings/bucket-error.ts";
import { S3Error } from "../../frontends/s3-protocol/s3-error.ts";
import { asLocalFailure } from "../local/local-failure.ts";

export function damaged(why: string): QdfsError {
  return new QdfsError("CORRUPT", `it is damaged: ${why}`);
}

/** For an intact object that only MinIO itself can read. */
export function unsupported(why: string): QdfsError {
  return new QdfsError("WRONG_STATE", why);
}

/**
 * Converts an error of node:fs. A missing permission is a problem of the whole volume, so it stops the work. Any other error
 * concerns only this file.
 */
export function asReadFailure(error: unknown, file: string): unknown {
  if (isOperatingFailure(error) || systemCode(error) === "") return error;
  const { message, details } = asLocalFailure(error, file);
  if (systemCode(error) !== "EACCES") return new QdfsError("CORRUPT", `it cannot be read: ${message}`);
  return new QdfsError("LOCAL_FILE", message, { ...details, hint: RUN_AS_OWNER });
}

/** A file that cannot be looked up must not count as absent. Reading it then reports the reason. */
export function isAbsent(file: string): boolean {
  try {
    return statSync(file, { throwIfNoEntry: false }) === undefined;
  } catch (error) {
    if (systemCode(error) === "") throw error;
    return false;
  }
}

/** The result of `read`, or undefined if a system call fails. */
export function ifReadable<Value>(read: () => Value): Value | undefined {
  try {
    return read();
  } catch (error) {
    if (systemCode(error) === "") throw error;
    return undefined;
  }
}

export const RUN_AS_OWNER = 'run qdfs as the user that MinIO ran as. For MinIO\'s image, that is user: "0:0" in a compose file';

/** Why one object or record cannot be copied. Rethrows any error that does not concern only that one. */
export function reasonOf(error: unknown): string {
  if (error instanceof S3Error || error instanceof BucketError) return error.message;
  if (error instanceof QdfsError && ["CORRUPT", "WRONG_STATE", "BAD_PATH"].includes(error.code)) return error.message;
  throw error;
}
