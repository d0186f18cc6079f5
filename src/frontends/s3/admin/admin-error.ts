/** The errors of MinIO's admin API. Clients act on their codes, and expect them in JSON. */

import { ExpectedError } from "../../../core/base/errors.ts";
import { DirectoryFailure } from "../../iam/ldap/connection.ts";
import { type Refusal, UsersError } from "../../iam/users/users-error.ts";
import { asS3Error } from "../../s3-protocol/s3-error.ts";
import type { S3Response } from "../gateway/call.ts";

const STATUS = {
  AccessDenied: 403,
  /** MinIO has no such code. The status is not 503, which `mc` would retry for minutes without showing the reason. */
  ClusterUnreachable: 424,
  /** The same for the LDAP directory. */
  DirectoryUnreachable: 424,
  XMinioAdminConfigBadJSON: 400,
  XMinioAdminGroupNotEmpty: 400,
  XMinioAdminInvalidAccessKey: 400,
  XMinioAdminInvalidArgument: 400,
  XMinioAdminInvalidSecretKey: 400,
  XMinioAdminNoSuchGroup: 404,
  XMinioAdminNoSuchPolicy: 404,
  XMinioAdminNoSuchUser: 404,
  XMinioAdminPolicyChangeAlreadyApplied: 400,
  XMinioAdminVersionMismatch: 426,
  XMinioIAMActionNotAllowed: 403,
  XMinioIAMPolicyInUse: 400,
  XMinioIAMServiceAccountNotAllowed: 400,
  /** MinIO has this code for an unknown service account, and with the status 403 for a user with the name of the root key. */
  XMinioInvalidIAMCredentials: 404,
  XMinioLDAPNotEnabled: 400,
  XMinioMalformedIAMPolicy: 400,
} as const;

type AdminCode = keyof typeof STATUS;

const CODES: Readonly<Record<Refusal, AdminCode>> = {
  NoSuchUser: "XMinioAdminNoSuchUser",
  NoSuchGroup: "XMinioAdminNoSuchGroup",
  NoSuchPolicy: "XMinioAdminNoSuchPolicy",
  NoSuchServiceAccount: "XMinioInvalidIAMCredentials",
  NameInUse: "XMinioIAMServiceAccountNotAllowed",
  GroupNotEmpty: "XMinioAdminGroupNotEmpty",
  PolicyInUse: "XMinioIAMPolicyInUse",
  PolicyIsBuiltIn: "XMinioAdminInvalidArgument",
  InvalidAccessKey: "XMinioAdminInvalidAccessKey",
  InvalidSecretKey: "XMinioAdminInvalidSecretKey",
  InvalidArgument: "XMinioAdminInvalidArgument",
  MalformedPolicy: "XMinioMalformedIAMPolicy",
  PolicyTooLarge: "XMinioAdminInvalidArgument",
  LimitedByManager: "AccessDenied",
  LimitExceeded: "XMinioAdminInvalidArgument",
  NotAdopted: "XMinioIAMActionNotAllowed",
};

/** Some clients, such as Terraform's MinIO provider, recognize these refusals by comparing the whole message with MinIO's. */
const RECOGNIZED_TEXTS: Readonly<Partial<Record<Refusal, string>>> = {
  NoSuchUser: "The specified user does not exist. (Specified user does not exist)",
  NoSuchGroup: "The specified group does not exist. (Specified group does not exist)",
  NoSuchPolicy: "The canned policy does not exist. (Specified canned policy does not exist)",
  NoSuchServiceAccount: "The specified service account is not found (Specified service account does not exist)",
  GroupNotEmpty: "The specified group is not empty - cannot remove it. (Specified group is not empty - cannot remove it)",
};

/** A message may quote the client's input. */
const MESSAGE_CHARS_MAX = 1_000;

export class AdminError extends ExpectedError {
  readonly code: AdminCode;
  readonly status: number;

  constructor(code: AdminCode, message: string, status: number = STATUS[code]) {
    super(message);
    this.code = code;
    this.status = status;
  }
}

export function invalidArgument(message: string): AdminError {
  return new AdminError("XMinioAdminInvalidArgument", message);
}

/** Undefined: the admin API reports this failure with the code that it has in S3. */
export function asAdminError(thrown: unknown): AdminError | undefined {
  if (thrown instanceof DirectoryFailure) return new AdminError("DirectoryUnreachable", thrown.message);
  if (!(thrown instanceof UsersError)) return thrown instanceof AdminError ? thrown : undefined;
  return new AdminError(CODES[thrown.refusal], RECOGNIZED_TEXTS[thrown.refusal] ?? thrown.message);
}

export function adminRefusal(thrown: unknown, Resource: string, RequestId: string): S3Response {
  const { status, code: Code, message } = asAdminError(thrown) ?? asS3Error(thrown);
  const body = JSON.stringify({ Code, Message: message.slice(0, MESSAGE_CHARS_MAX).toWellFormed(), Resource, RequestId });
  const answer = { status, headers: { "content-type": "application/json", "x-amz-request-id": RequestId }, body };
  if (Code !== "NotImplemented") return answer;
  // For traces and exports, mc discards the body of an error before it parses it. It keeps only the status line.
  return { ...answer, statusText: `Not Implemented: ${message.slice(0, MESSAGE_CHARS_MAX).replace(/[^ -~]/g, "?")}` };
}
