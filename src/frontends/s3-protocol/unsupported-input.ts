/**
 * Rejects a request with headers or parameters that its operation does not support (operations.ts). If the gateway ignored them,
 * it would do something other than what the client wants and report success: an append would replace the object.
 */

import { OWNER } from "./attributes.ts";
import type { S3Request } from "./request.ts";
import { refused, S3Error } from "./s3-error.ts";

/** The query parameters and headers that an operation supports. */
export interface SupportedOptions {
  readonly query: ReadonlySet<string>;
  /** Names in lower case. */
  readonly headers: ReadonlySet<string>;
}

/** Headers accepted for every operation. They verify the request, its body, and the expected bucket owner. */
export const COMMON_HEADERS: readonly string[] = [
  "content-length",
  "content-md5",
  "x-amz-algorithm",
  "x-amz-content-sha256",
  "x-amz-credential",
  "x-amz-date",
  "x-amz-decoded-content-length",
  "x-amz-expected-bucket-owner",
  "x-amz-sdk-checksum-algorithm",
  "x-amz-security-token",
  "x-amz-signature",
  "x-amz-source-expected-bucket-owner",
  "x-amz-trailer",
];

/** Headers that an operation may ignore, grouped by the reason why that is safe. A trailing `*` is a wildcard. */
export const HARMLESS_HEADERS: Readonly<Record<string, readonly string[]>> = {
  "it describes the client or its way here": ["x-amz-user-agent", "x-amz-api-version", "x-amz-cf-id", "x-amz-bucket-region"],
  "a key that may change a policy is never locked out by one": ["x-amz-confirm-remove-self-bucket-access"],
  "nobody pays for requests": ["x-amz-request-payer"],
  "it offers something that the answer need not use": ["x-amz-te", "x-amz-checksum-mode", "x-amz-object-attributes"],
  "no object is being restored from an archive, so none has that attribute": ["x-amz-optional-object-attributes"],
  "no object has annotations": ["x-amz-object-annotation-directive"],
  "it concerns transitions, which are refused": ["x-amz-transition-default-minimum-object-size"],
  "no test notification is sent anyway": ["x-amz-skip-destination-validation"],
  "object lock can be turned on without a token": ["x-amz-bucket-object-lock-token"],
  "it permits something that the operation does not need": ["x-amz-bypass-governance-retention"],
  "it describes a new object, and clients repeat it in requests that make none, where S3 passes over it, too": [
    "x-amz-meta-*",
    "x-amz-acl",
    "x-amz-tagging",
    "x-amz-storage-class",
    "x-amz-metadata-directive",
    "x-amz-tagging-directive",
    "x-amz-checksum-algorithm",
    "x-amz-checksum-type",
  ],
  "MinIO's clients send it to create a bucket over the remains of another, and a bucket that exists is still refused": [
    "x-minio-force-create",
  ],
  "it is from an answer, which clients send back when they copy an object": [
    "x-amz-expiration",
    "x-amz-id-2",
    "x-amz-missing-meta",
    "x-amz-mp-parts-count",
    "x-amz-request-id",
    "x-amz-tagging-count",
    "x-amz-version-id",
    "x-minio-deployment-id",
  ],
};

const PASSING = new Set([...COMMON_HEADERS, ...Object.values(HARMLESS_HEADERS).flat()]);
/** Matches the vendor headers of S3 and MinIO, which can change what a request does. */
const INSTRUCTION = /^x-(?:amz|minio)-/;
/**
 * Standard HTTP headers that restrict a request and must not be ignored. A read may ignore the other conditional and range
 * headers, and send the full response.
 */
const LIMITS_READ = ["if-match", "if-unmodified-since"];
const LIMITS_WRITE = [...LIMITS_READ, "if-none-match", "content-range", "range"];
/** Query parameters that are always accepted: those of signatures, and `x-` names, which S3 ignores (SDKs send `x-id`). */
const OWN_PARAMETER = /^(?:x-.*|AWSAccessKeyId|Expires|Signature)$/i;

/**
 * Whether an `x-minio-` header can be ignored: either its value turns the option off, or the request is a read. On reads these
 * headers only concern replication between MinIO servers, except `x-minio-extract`, which asks for a file in a ZIP archive.
 */
function isIdleOptionOfMinio(name: string, value: string, isRead: boolean): boolean {
  return name.startsWith("x-minio-") && (/^(?:false|off|)$/i.test(value) || (isRead && name !== "x-minio-extract"));
}

/**
 * Rejects what the operation does not support. `isKnown`: whether a parameter would be meaningful in another letter case or on
 * another route.
 * @throws S3Error NotImplemented, InvalidArgument; AccessDenied: the client expects another owner
 */
export function rejectUnsupportedInput(
  request: S3Request,
  understood: SupportedOptions,
  isKnown: (name: string) => boolean,
): void {
  const { method, key, query, repeated, headers } = request;
  const isRead = method === "GET" || method === "HEAD";
  for (const [name, value] of headers) {
    if (isIdleOptionOfMinio(name, value, isRead)) continue;
    if (understood.headers.has(name) || PASSING.has(name) || name.startsWith("x-amz-meta-")) continue;
    if (INSTRUCTION.test(name) || (isRead ? LIMITS_READ : LIMITS_WRITE).includes(name)) throw refused(`${name} in this request`);
  }
  for (const [name, value] of query) {
    if (understood.query.has(name) || OWN_PARAMETER.test(name)) continue;
    // Reads ignore unknown parameters, which web pages add for cache busting. On a bucket, however, a parameter without a value
    // probably selects an S3 operation that is newer than the operations table.
    if (!isRead || isKnown(name) || (key === "" && value === "")) throw refused(`the parameter ${name} in this request`);
  }
  const differing = isRead
    ? undefined
    : repeated.find(([name, value]) => understood.query.has(name) && query.get(name) !== value);
  if (differing !== undefined) throw new S3Error("InvalidArgument", `The parameter ${differing[0]} has several values.`);
  for (const name of ["x-amz-expected-bucket-owner", "x-amz-source-expected-bucket-owner"]) {
    if ((headers.get(name) ?? OWNER.ID) !== OWNER.ID)
      throw new S3Error("AccessDenied", `The owner of every bucket is ${OWNER.ID}, but ${name} names another.`);
  }
}
