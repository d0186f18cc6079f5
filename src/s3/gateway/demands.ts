/**
 * Refuses headers that qdfs does not support. If it ignored them, it could store an object without the requested protection.
 */
import type { S3Request } from "../request.ts";
import { S3Error } from "../s3-error.ts";

const UNKNOWN = /^x-amz-(?:server-side-encryption|copy-source-server-side-encryption|grant-|if-match-)/;
/** With these, only the owner has access. An object always has the same owner as its bucket. */
const ACLS = ["private", "bucket-owner-full-control", "bucket-owner-read"];

/** A hint for people who want to make a bucket public. */
export const HOW_TO_OPEN = " `qdfs bucket set NAME --public read` lets everybody read a bucket.";

/** @throws S3Error NotImplemented */
export function checkDemands({ headers }: Pick<S3Request, "headers">): void {
  const acl = headers.get("x-amz-acl") ?? "private";
  if (!ACLS.includes(acl)) throw refused(`x-amz-acl: ${acl}`, HOW_TO_OPEN);
  const unknown = [...headers.keys()].find((name) => UNKNOWN.test(name));
  if (unknown !== undefined) throw refused(unknown);
}

/** Most clients show only the message, so it says what is not supported. */
export function refused(what: string, hint = ""): S3Error {
  return new S3Error("NotImplemented", `qdfs does not support ${what}.${hint}`);
}
