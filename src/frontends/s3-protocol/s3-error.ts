/** Errors as S3 clients know them: a code, an HTTP status, and an XML document. */

import { type ErrorCode, ExpectedError, QdfsError } from "../../core/base/errors.ts";
import { BucketError } from "../../core/bucket-settings/bucket-error.ts";
import { xml } from "./xml.ts";

/** The HTTP status of each code. Clients repeat a request after 500 and 503. */
const STATUS = {
  AccessControlListNotSupported: 400,
  AccessDenied: 403,
  AccessForbidden: 403,
  AuthorizationHeaderMalformed: 400,
  AuthorizationQueryParametersError: 400,
  BadDigest: 400,
  BadRequest: 400,
  BucketAlreadyOwnedByYou: 409,
  BucketNotEmpty: 409,
  ConditionalRequestConflict: 409,
  EntityTooLarge: 400,
  EntityTooSmall: 400,
  ExpiredToken: 400,
  ExpiredTokenException: 400,
  IDPCommunicationError: 400,
  IllegalVersioningConfigurationException: 400,
  IncompleteBody: 400,
  InsufficientStorage: 507,
  InternalError: 500,
  InvalidAccessKeyId: 403,
  InvalidArgument: 400,
  InvalidBucketAclWithObjectOwnership: 400,
  InvalidBucketName: 400,
  InvalidBucketState: 409,
  InvalidDigest: 400,
  InvalidEncryptionAlgorithmError: 400,
  InvalidIdentityToken: 400,
  InvalidParameterValue: 400,
  InvalidPart: 400,
  InvalidPartNumber: 416,
  InvalidPartOrder: 400,
  InvalidPolicyDocument: 400,
  InvalidRange: 416,
  InvalidRequest: 400,
  InvalidRetentionPeriod: 400,
  InvalidStorageClass: 400,
  InvalidTag: 400,
  InvalidToken: 400,
  InvalidURI: 400,
  KeyTooLongError: 400,
  "kms:KeyNotFound": 404,
  MalformedPolicy: 400,
  MalformedPOSTRequest: 400,
  MalformedTrailerError: 400,
  MalformedXML: 400,
  MetadataTooLarge: 400,
  MethodNotAllowed: 405,
  MissingContentLength: 411,
  MissingParameter: 400,
  NoSuchBucket: 404,
  NoSuchBucketPolicy: 404,
  NoSuchPublicAccessBlockConfiguration: 404,
  NoSuchCORSConfiguration: 404,
  NoSuchKey: 404,
  NoSuchLifecycleConfiguration: 404,
  NoSuchObjectLockConfiguration: 404,
  NoSuchTagSet: 404,
  NoSuchUpload: 404,
  NoSuchVersion: 404,
  NoSuchWebsiteConfiguration: 404,
  NotImplemented: 501,
  NotModified: 304,
  OwnershipControlsNotFoundError: 404,
  ReplicationConfigurationNotFoundError: 404,
  ObjectLockConfigurationNotFoundError: 404,
  PreconditionFailed: 412,
  QuotaExceeded: 403,
  RequestTimeTooSkewed: 403,
  ServerSideEncryptionConfigurationNotFoundError: 404,
  ServiceUnavailable: 503,
  SignatureDoesNotMatch: 403,
  SlowDown: 503,
  XAmzContentSHA256Mismatch: 400,
} as const;

export type S3Code = keyof typeof STATUS;

/** Further elements of the XML document, as in `{ BucketName: "photos" }`. */
export type S3Details = Readonly<Record<string, string | number>>;

interface More {
  /** Headers of the answer. */
  readonly headers?: Readonly<Record<string, string>>;
  /** The bug behind an InternalError. It is logged, and not sent to the client. */
  readonly cause?: unknown;
  /** The policy statement behind an AccessDenied, as it was written. It is also only logged. */
  readonly statement?: object | undefined;
}

export class S3Error extends ExpectedError {
  readonly code: S3Code;
  readonly details: S3Details;
  readonly headers: Readonly<Record<string, string>>;
  readonly statement: object | undefined;

  constructor(code: S3Code, message: string, details: S3Details = {}, { headers = {}, cause, statement }: More = {}) {
    super(message, { cause });
    this.name = "S3Error";
    this.code = code;
    this.details = details;
    this.headers = headers;
    this.statement = statement;
  }

  get status(): number {
    return STATUS[this.code];
  }
}

/** The error for a header or parameter that has an invalid value. */
export function invalidValue(name: string, value: string, hint = ""): S3Error {
  return new S3Error("InvalidArgument", `The value of ${name} is not valid.${hint}`, {
    ArgumentName: name,
    ArgumentValue: value,
  });
}

/** Go programs often recognize a missing object by the message, so it has the exact wording of the S3 API. */
export function noSuchObject(details: S3Details = {}, more: More = {}): S3Error {
  return new S3Error("NoSuchKey", "The specified key does not exist.", details, more);
}

/** The error for an unsupported feature. Most clients show only the message, so it names the feature. */
export function refused(what: string, hint = ""): S3Error {
  return new S3Error("NotImplemented", `qdfs does not support ${what}.${hint}`);
}

/** ServiceUnavailable and SlowDown mean that nothing was done. After InternalError, the outcome is unknown. */
const CODES: Readonly<Record<ErrorCode, S3Code>> = {
  BUG: "InternalError",
  BAD_USAGE: "InvalidArgument",
  BAD_PATH: "InvalidURI",
  BAD_QUORUM: "InvalidArgument",
  BAD_REQUEST: "InvalidRequest",
  ADDRESS_IN_USE: "InternalError",
  WRONG_CLUSTER: "ServiceUnavailable",
  NOT_FOUND: "NoSuchKey",
  ALREADY_EXISTS: "PreconditionFailed",
  VERSION_DIFFERS: "PreconditionFailed",
  WRONG_STATE: "ServiceUnavailable",
  QUORUM_UNAVAILABLE: "ServiceUnavailable",
  CLUSTER_UNREACHABLE: "ServiceUnavailable",
  CLUSTER_WAITING: "ServiceUnavailable",
  LISTING_INCOMPLETE: "ServiceUnavailable",
  NODE_UNREACHABLE: "ServiceUnavailable",
  NODE_SILENT: "InternalError",
  CONFIGURATION_STALE: "ServiceUnavailable",
  CONFLICT: "SlowDown",
  STALE_STAMP: "SlowDown",
  CHUNKS_MISSING: "ServiceUnavailable",
  OVERLOADED: "SlowDown",
  SHUTTING_DOWN: "ServiceUnavailable",
  DEADLINE: "ServiceUnavailable",
  OUTCOME_UNKNOWN: "InternalError",
  LOCAL_FILE: "InternalError",
  DATA_DIR_LOCKED: "InternalError",
  DATA_DIR_UNUSABLE: "InternalError",
  SUPERSEDED: "ServiceUnavailable",
  DISK_REFUSED: "InternalError",
  WRONG_KEY: "InternalError",
  CLIENT_TOO_OLD: "InternalError",
  NOT_ALLOWED: "AccessDenied",
  ACCESS_DENIED: "AccessDenied",
  CORRUPT: "InternalError",
  STORAGE_FULL: "InsufficientStorage",
  UNDECIDED: "InternalError",
  INCOMPLETE: "InternalError",
  NOT_ONE_MOMENT: "InternalError",
  VIOLATION: "InternalError",
  INTERRUPTED: "InternalError",
};

/** Converts anything thrown into an error for the client. The message of a bug is not sent. */
export function asS3Error(error: unknown): S3Error {
  if (error instanceof S3Error) return error;
  if (error instanceof BucketError) return new S3Error(error.code, error.message, error.details);
  if (error instanceof QdfsError && error.code === "NOT_FOUND") return noSuchObject();
  if (error instanceof QdfsError && error.code !== "BUG") return new S3Error(CODES[error.code], error.message);
  return new S3Error("InternalError", "This is a bug in qdfs. The log of the gateway has the details.", {}, { cause: error });
}

const MESSAGE_CHARS_MAX = 4_000;

/** The body of the answer. `resource`: the path of the request. */
export function errorXml(error: S3Error, resource: string, requestId: string): string {
  const { code, details } = error;
  // A message may quote the client's input, such as the name of an XML element, which can have megabytes.
  const isLong = error.message.length > MESSAGE_CHARS_MAX;
  const message = isLong ? `${error.message.slice(0, MESSAGE_CHARS_MAX).toWellFormed()}…` : error.message;
  return xml("Error", { Code: code, Message: message, ...details, Resource: resource, RequestId: requestId });
}
