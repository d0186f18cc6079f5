/** Looks up secret keys, and compares signatures. */
import { isSameSecret } from "../base/same-secret.ts";
import { type S3Details, S3Error } from "./s3-error.ts";

/** The secret of an access key. In a secure cluster, only the keys derived from it for certain days (access/s3-keys.ts). */
export type Secret = string | ReadonlyMap<string, Uint8Array>;

/** Undefined: there is no such access key. */
export type Secrets = (accessKey: string) => Secret | undefined;

/** @throws S3Error InvalidAccessKeyId */
export function secretOf(accessKey: string, secrets: Secrets): Secret {
  const secret = secrets(accessKey);
  if (secret !== undefined) return secret;
  throw noSuchKey(accessKey);
}

export function noSuchKey(accessKey: string): S3Error {
  return new S3Error("InvalidAccessKeyId", "There is no such access key.", { AWSAccessKeyId: accessKey });
}

/** @throws S3Error SignatureDoesNotMatch, with these details */
export function checkSignature(expected: string, given: string, details: S3Details = {}): void {
  if (!isSameSecret(given, expected)) throw wrongSignature(details);
}

export function wrongSignature(details?: S3Details): S3Error {
  const message = "The signature does not match. Check the secret key and how the client signs.";
  return new S3Error("SignatureDoesNotMatch", message, details);
}
