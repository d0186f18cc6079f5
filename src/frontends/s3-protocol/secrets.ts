/** What signatures of both versions share: looks up secret keys, compares signatures, and says who has signed. */
import { isSameSecret } from "../../core/base/same-secret.ts";
import { S3_SKEW_MS_MAX } from "../../core/limits.ts";
import { type S3Details, S3Error } from "./s3-error.ts";

/** The secret of an access key. In a secure cluster, usually only keys derived from it for certain days (access/s3-keys.ts). */
export type Secret = string | ReadonlyMap<string, Uint8Array>;

/** Looks up the secret of an access key; undefined if it is unknown. `token`: the session token of temporary credentials. */
export type Secrets = (accessKey: string, token?: string) => Secret | undefined;

/** Signs the chunks of a body, and their trailer. */
export interface ChunkSigner {
  /** The signature of the request in hex. The signature of the first chunk covers it. */
  readonly first: string;
  /** `previous`: the signature before this one. `hashes`: SHA-256 in hex */
  sign(kind: "PAYLOAD" | "TRAILER", previous: string, ...hashes: readonly string[]): string;
}

export interface VerifiedSignature {
  readonly accessKey: string;
  /** The session token, for temporary credentials. */
  readonly token: string | undefined;
  /** `algorithm` and `authType` have the values of the policy condition keys s3:signatureversion and s3:authType. */
  readonly algorithm: "AWS4-HMAC-SHA256" | "AWS";
  readonly authType: "REST-HEADER" | "REST-QUERY-STRING" | "POST";
  /** The time that the signature names. Absent for signatures of version 2. */
  readonly signedAtMs?: number | undefined;
  /** Absent for signatures of version 2, which do not support signed chunks. */
  readonly chunkSigner?: ChunkSigner;
}

export const SESSION_TOKEN = "x-amz-security-token";

/** @throws S3Error InvalidAccessKeyId */
export function secretOf(accessKey: string, secrets: Secrets, token?: string): Secret {
  const secret = secrets(accessKey, token);
  if (secret !== undefined) return secret;
  throw noSuchKey(accessKey);
}

export function noSuchKey(accessKey: string): S3Error {
  const hint =
    accessKey === "minioadmin" ? " qdfs has no default key: start the server with MINIO_ROOT_USER and MINIO_ROOT_PASSWORD." : "";
  return new S3Error("InvalidAccessKeyId", `There is no such access key.${hint}`, { AWSAccessKeyId: accessKey });
}

/** @throws S3Error SignatureDoesNotMatch, with these details */
export function checkSignature(expected: string, given: string, details: S3Details = {}): void {
  if (!isSameSecret(given, expected)) throw wrongSignature(details);
}

/** `missing`: headers that the client has signed, but that did not arrive. */
export function wrongSignature(details?: S3Details, missing: readonly string[] = []): S3Error {
  const message =
    missing.length === 0
      ? "The signature does not match. Check the secret key and how the client signs."
      : `The signature covers headers that did not arrive: ${missing.join(", ")}. Check that the client sends them, and that no proxy removes them.`;
  return new S3Error("SignatureDoesNotMatch", message, details);
}

/** `RequestTime`: as the client wrote it. @throws S3Error RequestTimeTooSkewed */
export function checkSkew(RequestTime: string, sentMs: number, nowMs: number): void {
  if (Math.abs(sentMs - nowMs) <= S3_SKEW_MS_MAX) return;
  throw new S3Error("RequestTimeTooSkewed", "The clocks of the client and of the server differ by more than 15 minutes.", {
    RequestTime,
    ServerTime: new Date(nowMs).toISOString(),
  });
}
