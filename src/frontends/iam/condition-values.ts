/**
 * Reads the values of condition keys from a request. A caller must not be able to satisfy a condition with input that has no
 * effect. So a key has a value only for its own actions (iam/policy/condition-keys.ts), and only if the operation uses the
 * header or parameter that it stands for.
 */

import type { FileVersion } from "../../client/types.ts";
import { DAY_MS } from "../../core/base/units.ts";
import { LOCK } from "../../core/cluster/retention/locks.ts";
import { TAGGING, type Tags, tagsIn, tagsOf } from "../s3-protocol/attributes.ts";
import { cannedAclIn } from "../s3-protocol/canned-acl.ts";
import type { XmlNode } from "../s3-protocol/parse-xml.ts";
import { parseRequest, type S3Request } from "../s3-protocol/request.ts";
import type { Origin } from "../s3-protocol/source.ts";
import { copySource, nameOf } from "../s3-protocol/target.ts";
import { parseTime } from "../s3-protocol/values.ts";
import { inheritsTags, type OperationRequest, type RequiredPermission, usedHeader, usedParameter } from "./needs.ts";
import { assumedRoleArn, roleArn, userArn } from "./policy/arn.ts";
import { appliesTo, type ConditionKey, EXISTING_TAG, REQUEST_TAG } from "./policy/condition-keys.ts";
import type { Signer } from "./sessions.ts";

/** The transport details of a request: client address, TLS and HTTP headers. */
export interface Arrival extends Origin {
  /** The actual HTTP headers. For a form upload, `request.headers` holds the form's fields instead. */
  readonly httpHeaders: S3Request["headers"];
}

/** Who asks, from where and when. */
export interface CallerContext extends Arrival {
  /** Undefined: the request is not signed. */
  readonly signer: Signer | undefined;
  readonly nowMs: number;
  /** Asks whether any request of this caller could be allowed: only conditions on who the caller is are evaluated. */
  readonly isHypothetical?: boolean;
  /** Makes a hypothetical question ask whether every such request is allowed. */
  readonly isWorstCase?: boolean;
  /** Further condition keys that a hypothetical question evaluates. */
  readonly knownKeys?: readonly string[];
}

export interface ConditionContext extends CallerContext, OperationRequest {
  /** The body of a request that sets tags, a lock or an ACL. */
  readonly document: XmlNode | undefined;
  /** The tags that a copy inherits, encoded as in `x-amz-tagging`. Undefined until the source has been read. */
  readonly inheritedTags?: string;
}

/**
 * The context for a decision without an S3 request. It stands for the plainest request that needs this permission. For a listing,
 * `prefix` and `delimiter` are the values of `s3:prefix` and `s3:delimiter`.
 */
export function contextFor(caller: CallerContext, need: RequiredPermission, prefix = "", delimiter?: string): ConditionContext {
  const { action, bucket, key, versionId } = need;
  const query = new Map(
    Object.entries({ prefix, ...(delimiter && { delimiter }), ...(versionId !== undefined && { versionId }) }),
  );
  const request = { ...parseRequest("GET", "/", []), bucket, key, query };
  const operation = { name: action, action, query: new Set(query.keys()), headers: new Set<string>() };
  return { ...caller, request, operation, document: undefined };
}

type Reader = (context: ConditionContext, need: RequiredPermission) => string | readonly string[] | undefined;

/** These operations add to an upload, whose object was described and authorized when the upload began. */
const CONTINUING = ["UploadPart", "UploadPartCopy", "CompleteMultipartUpload"];
const NAME_KEYS = ["aws:principalarn", "aws:userid", "aws:username"];
/** Every request without a key has the same values for these. */
export const SIGNER_KEYS = [
  "aws:principaltype",
  "aws:principalisawsservice",
  "s3:authtype",
  "s3:signatureage",
  "s3:signatureversion",
];
const CREATING = ["PutObject", "CopyObject", "CompleteMultipartUpload"];
const DESCRIBING = /^s3:(?:x-amz-(?!copy-source|content-sha256)|object-lock-|requestobjecttag)/;

const header =
  (name: string): Reader =>
  (context) =>
    usedHeader(context, name);
const parameter =
  (name: string): Reader =>
  (context) =>
    usedParameter(context, name);

const READERS: Readonly<Record<ConditionKey, Reader>> = {
  "aws:currenttime": ({ nowMs }) => new Date(nowMs).toISOString(),
  "aws:epochtime": ({ nowMs }) => String(Math.floor(nowMs / 1_000)),
  "aws:principalarn": ({ signer }) => signer && arnsOf(signer),
  "aws:principalisawsservice": ({ signer }) => signer && "false",
  "aws:principaltype": ({ signer }) => (signer === undefined ? "Anonymous" : signer.session ? "AssumedRole" : "User"),
  "aws:referer": ({ httpHeaders }) => httpHeaders.get("referer"),
  "aws:securetransport": ({ isSecure, claimsPlainHttp }) => (isSecure && claimsPlainHttp ? ["true", "false"] : String(isSecure)),
  "aws:sourceip": ({ address, claimedAddresses = [] }) => [address, ...claimedAddresses],
  "aws:useragent": ({ httpHeaders }) => httpHeaders.get("user-agent"),
  "aws:userid": ({ signer }) => signer?.caller.name,
  "aws:username": ({ signer }) => signer?.caller.name,
  "s3:authtype": ({ signer }) => signer?.authType,
  // A URL or form of version 2 does not say when it was signed, so it counts as older than any limit.
  "s3:signatureage": ({ signer, nowMs }) =>
    signer?.authType === undefined || signer.authType === "REST-HEADER"
      ? undefined
      : String(Math.max(0, nowMs - (signer.signedAtMs ?? 0))),
  "s3:signatureversion": ({ signer }) => signer?.algorithm,
  "s3:tlsversion": ({ tlsVersion }) => tlsVersion,
  "s3:x-amz-content-sha256": ({ request }) => request.headers.get("x-amz-content-sha256"),

  "s3:delimiter": parameter("delimiter"),
  "s3:if-match": header("if-match"),
  "s3:if-none-match": header("if-none-match"),
  "s3:max-keys": parameter("max-keys"),
  "s3:object-lock-legal-hold": (context) => context.document?.textOf("Status") ?? usedHeader(context, LOCK.HOLD),
  "s3:object-lock-mode": (context) => context.document?.textOf("Mode") ?? usedHeader(context, LOCK.MODE),
  "s3:object-lock-remaining-retention-days": retainUntil((untilMs, nowMs) => String(Math.ceil((untilMs - nowMs) / DAY_MS))),
  "s3:object-lock-retain-until-date": retainUntil((untilMs) => new Date(untilMs).toISOString()),
  "s3:objectcreationoperation": ({ operation }) => String(CREATING.includes(operation.name)),
  // A listing without a prefix is equivalent to one with an empty prefix. So is the change feed, which cannot have one.
  "s3:prefix": (context) =>
    usedParameter(context, "prefix") ??
    (context.operation.query.has("prefix") || context.operation.name === "GetBucketChanges" ? "" : undefined),
  "s3:requestobjecttagkeys": (circumstances) => requestTags(circumstances).map(([name]) => name),
  "s3:versionid": (_, { versionId }) => versionId,
  "s3:x-amz-grant-full-control": header("x-amz-grant-full-control"),
  "s3:x-amz-grant-read": header("x-amz-grant-read"),
  "s3:x-amz-grant-read-acp": header("x-amz-grant-read-acp"),
  "s3:x-amz-grant-write": header("x-amz-grant-write"),
  "s3:x-amz-grant-write-acp": header("x-amz-grant-write-acp"),
  "s3:x-amz-object-ownership": header("x-amz-object-ownership"),
  "s3:x-amz-server-side-encryption": header("x-amz-server-side-encryption"),
  "s3:x-amz-server-side-encryption-aws-kms-key-id": header("x-amz-server-side-encryption-aws-kms-key-id"),
  "s3:x-amz-server-side-encryption-customer-algorithm": header("x-amz-server-side-encryption-customer-algorithm"),
  "s3:x-amz-website-redirect-location": header("x-amz-website-redirect-location"),
  // A request can spell each of these values in several ways. They are normalized, so that a Deny matches every spelling.
  "s3:x-amz-acl": (context) =>
    context.document?.first("AccessControlList") ? cannedAclIn(context.document) : usedHeader(context, "x-amz-acl"),
  "s3:x-amz-copy-source": (context) => usedHeader(context, "x-amz-copy-source") && nameOf(copySource(context)).slice(1),
  "s3:x-amz-metadata-directive": (context) => usedHeader(context, "x-amz-metadata-directive")?.trim().toUpperCase(),
  "s3:x-amz-storage-class": (context) => usedHeader(context, "x-amz-storage-class")?.toUpperCase(),
};
const READER_OF: ReadonlyMap<string, Reader> = new Map(Object.entries(READERS));

/** The caller's own ARN comes first. spellings.ts lets the others only take rights away. */
function arnsOf({ caller, session }: Signer): readonly string[] {
  const provider = caller.kind === "user" ? caller.provider : undefined;
  if (provider === undefined && session === undefined) return [userArn(caller.name)];
  // A session in the web console has no name.
  const ofSession = (role: string): string => assumedRoleArn(role, session?.name ?? "");
  const ofProvider = provider === undefined ? [] : [roleArn(provider), ofSession(provider)];
  return [userArn(caller.name), ofSession(caller.name), ...ofProvider];
}

function isKnownBeforehand(key: string, { signer, knownKeys = [] }: CallerContext): boolean {
  return NAME_KEYS.includes(key) || knownKeys.includes(key) || (signer === undefined && SIGNER_KEYS.includes(key));
}

/** The values of a condition key in this request (see Question.valuesOf). `version`: the object, if a policy needs its tags. */
export function conditionValues(
  key: string,
  circumstances: ConditionContext,
  need: RequiredPermission,
  version: Pick<FileVersion, "headers"> | undefined,
): readonly string[] | undefined {
  if (!appliesTo(key, need.action)) return [];
  if (circumstances.isHypothetical && !isKnownBeforehand(key, circumstances)) return undefined;
  if (isCheckedElsewhere(key, circumstances)) return undefined;
  if (key.startsWith(EXISTING_TAG)) return valuesOfTag([...tagsOf(version?.headers[TAGGING] ?? "")], key, EXISTING_TAG);
  if (key.startsWith(REQUEST_TAG)) return valuesOfTag(requestTags(circumstances), key, REQUEST_TAG);
  const value = READER_OF.get(key)?.(circumstances, need);
  return typeof value === "string" ? [value] : (value ?? []);
}

/**
 * Whether the condition key is checked at another time: for the parts of a multipart upload, when the upload began; for the
 * inherited tags of a copy, once its source has been read.
 */
function isCheckedElsewhere(key: string, circumstances: ConditionContext): boolean {
  if (CONTINUING.includes(circumstances.operation.name)) return DESCRIBING.test(key);
  return key.startsWith("s3:requestobjecttag") && circumstances.inheritedTags === undefined && inheritsTags(circumstances);
}

/** Reads the retain-until date and normalizes it with `format`, because requests allow more time formats than policies. */
function retainUntil(format: (untilMs: number, nowMs: number) => string): Reader {
  return (context) => {
    const text = context.document?.textOf("RetainUntilDate") ?? usedHeader(context, LOCK.UNTIL);
    return text ? format(parseTime(LOCK.UNTIL, text), context.nowMs) : undefined;
  };
}

function requestTags(circumstances: ConditionContext): Tags {
  const { document, inheritedTags } = circumstances;
  if (document !== undefined) return tagsIn(document.first("TagSet"));
  return [...tagsOf(inheritedTags ?? usedHeader(circumstances, TAGGING) ?? "")];
}

/** As in IAM, condition keys are case-insensitive, including the tag name in them, so several tags can match. */
function valuesOfTag(tags: Tags, key: string, prefix: string): readonly string[] {
  return tags.filter(([name]) => `${prefix}${name.toLowerCase()}` === key).map(([, value]) => value);
}
