/**
 * What is known about one request to S3 or to the web console. Each step of the request fills in what it finds out, and
 * request-log.ts writes the result. Requests contain secrets, so only chosen parameters, headers and documents are copied.
 */
import { formatValues } from "../../../core/access/audit-values.ts";
import { codeOf } from "../../../core/base/errors.ts";
import { userAuthor } from "../../../core/cluster/user-authors.ts";
import { asS3Error, S3Error } from "../../s3-protocol/s3-error.ts";
import type { Secrets } from "../../s3-protocol/secrets.ts";

export interface Outcome {
  /** The error code. */
  error?: string | undefined;
  /** Why access was denied. */
  reason?: string | undefined;
  /** The policy statement that denied access, as it was written. */
  statement?: object | undefined;
}

export interface Subject extends Outcome {
  bucket?: string | undefined;
  key?: string | undefined;
  versionId?: string | undefined;
  /** The object that is copied or moved, as `/BUCKET/KEY`. */
  source?: string | undefined;
}

export interface RequestRecord extends Subject {
  api: "s3" | "sts" | "admin" | "console";
  readonly method: string;
  /** The address of the client. A trusted proxy may have reported it. */
  client: string;
  requestId: string;
  operation: string;
  /** For a call of the web console, the S3 operation with the same effect. */
  s3Operation?: string | undefined;
  /** What the request sets: a policy, an XML document, or pairs such as `public=on`. */
  value?: string | undefined;
  /** An unknown key is not recorded, because it may be a secret that was typed into the wrong field. */
  accessKey?: string | undefined;
  /** For temporary credentials, the access key that began the session. */
  parentKey?: string | undefined;
  /** The authenticated caller as the audit log names it: `user:NAME`, or the name of an S3 key. */
  who?: string | undefined;
  /** What an OpenID Connect provider calls the caller. */
  displayName?: string | undefined;
  /** The users, groups, policies or keys that an administrative call is about. */
  target?: string | undefined;
  /** What an administrative call has changed about them. */
  changes?: string | undefined;
  /** The time of the view that is read or copied from. */
  atMs?: number | undefined;
  /** The objects of a batch, each with its own outcome. */
  objects?: Subject[] | undefined;
  /** 0 until there is a response. */
  status: number;
  receivedBytes: number;
  sentBytes: number;
}

export function newRecord(api: RequestRecord["api"], method: string, client: string): RequestRecord {
  return { api, method, client, requestId: "", operation: "", status: 0, receivedBytes: 0, sentBytes: 0 };
}

/** Wraps `secrets` to record the access key that a request names, even if the signature or the key is not valid. */
export function recordingKey(
  record: RequestRecord | undefined,
  secrets: Secrets,
  callers: { isAccessKey(text: string): boolean },
): Secrets {
  if (record === undefined) return secrets;
  return (accessKey, token) => {
    if (callers.isAccessKey(accessKey)) record.accessKey = accessKey;
    return secrets(accessKey, token);
  };
}

interface Authenticated {
  readonly caller: {
    readonly kind?: "user" | undefined;
    readonly name: string;
    readonly accessKey: string;
    readonly provider?: string;
    readonly displayName?: string | undefined;
    readonly serviceAccount?: { readonly accessKey: string } | undefined;
  };
  readonly session?: object | undefined;
}

export function recordSigner(record: RequestRecord | undefined, signer: Authenticated | undefined): void {
  if (record === undefined || signer === undefined) return;
  const { kind, name, accessKey, serviceAccount, provider, displayName } = signer.caller;
  record.who = kind === "user" ? userAuthor(name) : name;
  if (provider !== undefined) record.displayName = displayName;
  else if (signer.session !== undefined) record.parentKey = serviceAccount?.accessKey ?? accessKey;
}

export function recordObject(record: RequestRecord | undefined, object: Subject): void {
  if (record === undefined) return;
  record.objects ??= [];
  record.objects.push(object);
}

export function recordFailure(record: RequestRecord | undefined, thrown: unknown): void {
  if (record !== undefined) Object.assign(record, outcomeOf(thrown, record.api));
}

const DENIALS: readonly string[] = ["AccessDenied", "InvalidIdentityToken", "ExpiredTokenException", "IDPCommunicationError"];

/** Only the message of a denial is kept. Other messages may quote the request. */
export function outcomeOf(thrown: unknown, api: RequestRecord["api"]): Outcome {
  const { code, message, statement } = asS3Error(
    thrown instanceof Error && thrown.cause instanceof S3Error ? thrown.cause : thrown,
  );
  const error = api === "console" ? (codeOf(thrown) ?? code) : code;
  return DENIALS.includes(code) ? { error, reason: withoutPolicyValues(message), statement } : { error };
}

/** The refusal of a form upload quotes a condition of its policy, whose value may be a session token or another secret. */
export function withoutPolicyValues(message: string): string {
  return message.replace(/(Policy Condition failed: \["[\w-]+","\$(?!(?:key|bucket|acl|content-type)")[^"]*").*/s, "$1,…]");
}

/** The names of an object's tags. Their values are the user's data, which must not outlive the object in a log. */
export function formatTags(encoded: string): string {
  return formatValues({ tags: [...new URLSearchParams(encoded).keys()] });
}

const TARGET_PARAMETERS = ["accessKey", "user", "userOrGroup", "group", "name", "policyName"];

/** The `target` of an administrative call with this query. */
export function targetIn(query: { get(name: string): string | null | undefined }): string | undefined {
  return TARGET_PARAMETERS.flatMap((name) => query.get(name) || []).join(" ") || undefined;
}

/** Cuts a text that a client has chosen, by default to the length of the longest valid key. */
export function truncateText(text: string | undefined, max = 1_024): string | undefined {
  return text !== undefined && text.length > max ? `${text.slice(0, max).toWellFormed()}…` : text || undefined;
}
