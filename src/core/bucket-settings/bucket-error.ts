/** Why something cannot be done with a bucket. The codes are those of S3, so a gateway passes them on. */
import { ExpectedError, QdfsError } from "../base/errors.ts";

const CODES = {
  AccessDenied: "ACCESS_DENIED",
  BucketAlreadyOwnedByYou: "ALREADY_EXISTS",
  BucketNotEmpty: "WRONG_STATE",
  InvalidBucketName: "BAD_USAGE",
  InvalidBucketState: "WRONG_STATE",
  InvalidRequest: "WRONG_STATE",
  MalformedPolicy: "BAD_USAGE",
  NoSuchBucket: "NOT_FOUND",
  QuotaExceeded: "STORAGE_FULL",
  ServiceUnavailable: "CONFLICT",
} as const;

/** Deliberately not a QdfsError, so that handlers of an object's NOT_FOUND do not also catch a missing bucket. */
export class BucketError extends ExpectedError {
  readonly code: keyof typeof CODES;
  /** As in `{ BucketName: "photos" }`. */
  readonly details: Readonly<Record<string, string | number>>;

  constructor(code: keyof typeof CODES, message: string, details: BucketError["details"] = {}) {
    super(message);
    this.name = "BucketError";
    this.code = code;
    this.details = details;
  }
}

/** Whether the same request may succeed later, for example once listings are complete. */
export function isUnavailable(error: unknown): boolean {
  return error instanceof BucketError && error.code === "ServiceUnavailable";
}

/** Converts a BucketError for the command line and the web console. Other errors are returned unchanged. */
export function asQdfsError(error: unknown, bucket?: string): unknown {
  if (!(error instanceof BucketError)) return error;
  const { Reason: incomplete } = error.details;
  const [code, message] =
    isUnavailable(error) && incomplete !== undefined
      ? (["LISTING_INCOMPLETE", `the listing is incomplete: ${incomplete}`] as const)
      : [CODES[error.code], error.message];
  return new QdfsError(code, bucket === undefined ? message : `${bucket}: ${message}`);
}
