import { QdfsError } from "../../../core/base/errors.ts";

const CODES = {
  NoSuchUser: "NOT_FOUND",
  NoSuchGroup: "NOT_FOUND",
  NoSuchPolicy: "NOT_FOUND",
  NoSuchServiceAccount: "NOT_FOUND",
  /** A user, a service account or an S3 key already has this name or access key. */
  NameInUse: "ALREADY_EXISTS",
  GroupNotEmpty: "WRONG_STATE",
  PolicyInUse: "WRONG_STATE",
  PolicyIsBuiltIn: "WRONG_STATE",
  InvalidAccessKey: "BAD_USAGE",
  InvalidSecretKey: "BAD_USAGE",
  /** The name of a group or a policy, or the name, description or expiry of a service account. */
  InvalidArgument: "BAD_USAGE",
  MalformedPolicy: "BAD_USAGE",
  PolicyTooLarge: "BAD_USAGE",
  /** The owner of a service account has tried to lift a limit that a manager has set. */
  LimitedByManager: "ACCESS_DENIED",
  LimitExceeded: "WRONG_STATE",
  /** The stored users date from before the cluster got its current keys, and must be adopted or discarded first. */
  NotAdopted: "WRONG_STATE",
} as const;

export type Refusal = keyof typeof CODES;

/** A refused change of users. `refusal` is more specific than `code`, and the admin API derives its error codes from it. */
export class UsersError extends QdfsError {
  readonly refusal: Refusal;

  constructor(refusal: Refusal, message: string, hint?: string) {
    super(CODES[refusal], message, hint === undefined ? {} : { hint });
    this.refusal = refusal;
  }
}
