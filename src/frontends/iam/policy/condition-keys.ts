/**
 * The condition keys that policies may use, in lower case, and the actions for which each has a value. The lists follow Amazon's
 * Service Authorization Reference for S3. iam/condition-values.ts reads the values from a request.
 */
import { type Action, OF_VERSION } from "./actions.ts";

/** These two prefixes are followed by the name of a tag. */
export const EXISTING_TAG = "s3:existingobjecttag/";
export const REQUEST_TAG = "s3:requestobjecttag/";

/** Keys that describe the caller or the connection. They have a value for every action. */
const GLOBAL_KEYS = [
  "aws:currenttime",
  "aws:epochtime",
  "aws:principalarn",
  "aws:principalisawsservice",
  "aws:principaltype",
  "aws:referer",
  "aws:securetransport",
  "aws:sourceip",
  "aws:useragent",
  "aws:userid",
  "aws:username",
  "s3:authtype",
  "s3:signatureage",
  "s3:signatureversion",
  "s3:tlsversion",
  "s3:x-amz-content-sha256",
] as const;

const withVersions = (...actions: readonly Action[]): readonly Action[] =>
  actions.flatMap((action) => [action, OF_VERSION[action] ?? action]);

const PUT: readonly Action[] = ["PutObject"];
const RETAIN: readonly Action[] = ["PutObject", "PutObjectRetention"];
const SET_TAGS = withVersions("PutObject", "PutObjectTagging");
const SET_ACL = withVersions("PutObject", "PutObjectAcl", "CreateBucket", "PutBucketAcl");
/** Amazon omits the listing of uploads. It is limited by the prefix and the delimiter like the other listings. */
const LIST = withVersions("ListBucket", "ListBucketMultipartUploads");

const ACTIONS_BY_KEY = {
  "s3:delimiter": LIST,
  // Amazon omits DeleteObjectVersion. Here a Deny of DeleteObject covers it, so it must see the same header.
  "s3:if-match": withVersions("PutObject", "DeleteObject"),
  "s3:if-none-match": PUT,
  "s3:max-keys": withVersions("ListBucket"),
  "s3:object-lock-legal-hold": ["PutObject", "PutObjectLegalHold"],
  "s3:object-lock-mode": RETAIN,
  "s3:object-lock-remaining-retention-days": RETAIN,
  "s3:object-lock-retain-until-date": RETAIN,
  "s3:objectcreationoperation": PUT,
  "s3:prefix": LIST,
  "s3:requestobjecttagkeys": SET_TAGS,
  // Amazon omits the actions on locks, which have no separate action for a version.
  "s3:versionid": [
    ...Object.values(OF_VERSION),
    ...(["GetObjectRetention", "PutObjectRetention", "GetObjectLegalHold", "PutObjectLegalHold"] as const),
    "BypassGovernanceRetention",
  ],
  "s3:x-amz-acl": SET_ACL,
  "s3:x-amz-copy-source": PUT,
  "s3:x-amz-grant-full-control": SET_ACL,
  "s3:x-amz-grant-read": SET_ACL,
  "s3:x-amz-grant-read-acp": SET_ACL,
  "s3:x-amz-grant-write": SET_ACL,
  "s3:x-amz-grant-write-acp": SET_ACL,
  "s3:x-amz-metadata-directive": PUT,
  "s3:x-amz-object-ownership": ["CreateBucket"],
  "s3:x-amz-server-side-encryption": PUT,
  "s3:x-amz-server-side-encryption-aws-kms-key-id": PUT,
  "s3:x-amz-server-side-encryption-customer-algorithm": PUT,
  "s3:x-amz-storage-class": withVersions("PutObject", "PutObjectAcl"),
  "s3:x-amz-website-redirect-location": PUT,
} satisfies Readonly<Record<string, readonly Action[]>>;

/** All keys except those that name a tag. */
export type ConditionKey = (typeof GLOBAL_KEYS)[number] | keyof typeof ACTIONS_BY_KEY;

const SCOPES: ReadonlyMap<string, readonly Action[]> = new Map(Object.entries(ACTIONS_BY_KEY));

/** The actions for which Amazon looks at the tags of the stored object. decide.ts explains how the others are treated. */
export const SEE_EXISTING_TAGS: readonly Action[] = withVersions(
  "DeleteObjectTagging",
  "GetObject",
  "GetObjectAcl",
  "GetObjectAttributes",
  "GetObjectTagging",
  "PutObjectAcl",
  "PutObjectTagging",
);

export function namesTag(key: string): boolean {
  return [EXISTING_TAG, REQUEST_TAG].some((prefix) => key.startsWith(prefix) && key !== prefix);
}

export function isConditionKey(key: string): boolean {
  return SCOPES.has(key) || GLOBAL_KEYS.some((one) => one === key) || namesTag(key);
}

/** Whether the key can have a value when the right to this action is checked. */
export function appliesTo(key: string, action: Action): boolean {
  return (key.startsWith(REQUEST_TAG) ? SET_TAGS : SCOPES.get(key))?.includes(action) ?? true;
}
