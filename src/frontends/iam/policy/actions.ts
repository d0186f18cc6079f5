/** The actions that a policy can name, without `s3:`. */

/** The actions whose resource is an object. */
const OF_OBJECTS = [
  "AbortMultipartUpload",
  "BypassGovernanceRetention",
  "DeleteObject",
  "DeleteObjectTagging",
  "DeleteObjectVersion",
  "DeleteObjectVersionTagging",
  "GetObject",
  "GetObjectAcl",
  "GetObjectAttributes",
  "GetObjectLegalHold",
  "GetObjectRetention",
  "GetObjectTagging",
  "GetObjectVersion",
  "GetObjectVersionAcl",
  "GetObjectVersionAttributes",
  "GetObjectVersionTagging",
  "ListMultipartUploadParts",
  "PutObject",
  "PutObjectAcl",
  "PutObjectLegalHold",
  "PutObjectRetention",
  "PutObjectTagging",
  "PutObjectVersionAcl",
  "PutObjectVersionTagging",
] as const;

/** Actions reserved for keys with the permission to change policies. No policy can grant them. */
export const POLICY_CHANGES = ["PutBucketPolicy", "DeleteBucketPolicy", "PutBucketPublicAccessBlock"] as const;

const OF_BUCKETS = [
  ...POLICY_CHANGES,
  "CreateBucket",
  "DeleteBucket",
  "DeleteBucketWebsite",
  "GetAccelerateConfiguration",
  "GetBucketAcl",
  "GetBucketCORS",
  "GetBucketLocation",
  "GetBucketLogging",
  "GetBucketNotification",
  "GetBucketObjectLockConfiguration",
  "GetBucketOwnershipControls",
  "GetBucketPolicy",
  "GetBucketPolicyStatus",
  "GetBucketPublicAccessBlock",
  "GetBucketRequestPayment",
  "GetBucketTagging",
  "GetBucketVersioning",
  "GetBucketWebsite",
  "GetEncryptionConfiguration",
  "GetLifecycleConfiguration",
  "GetReplicationConfiguration",
  "ListAllMyBuckets",
  "ListBucket",
  "ListBucketMultipartUploads",
  "ListBucketVersions",
  "ListenBucketNotification",
  "PutBucketAcl",
  "PutBucketCORS",
  "PutBucketNotification",
  "PutBucketObjectLockConfiguration",
  "PutBucketOwnershipControls",
  "PutBucketTagging",
  "PutBucketVersioning",
  "PutBucketWebsite",
  "PutEncryptionConfiguration",
  "PutLifecycleConfiguration",
  "TagResource",
] as const;

/** These actions are accepted with any resource, because stored policies that name them so must stay valid. */
export const SERVED_LATER: readonly Action[] = ["ListenBucketNotification", "TagResource"];

export type Action = (typeof OF_OBJECTS)[number] | (typeof OF_BUCKETS)[number];

/**
 * What the policy of a user can say besides S3 actions. `Manage` is all of MinIO's `admin:` actions together. The other two are
 * allowed unless a statement denies them.
 */
export type UserAction =
  | "Manage"
  | "ManageOwnServiceAccounts"
  | "ChangeOwnSecret"
  | "AssumeRole"
  | "AssumeRoleWithWebIdentity"
  | "AssumeRoleWithLDAPIdentity";

/** What the public ACL of a bucket allows. */
export const LISTINGS: readonly Action[] = ["ListBucket", "ListBucketVersions", "ListBucketMultipartUploads"];
/** What the public ACL of an object allows. */
export const OBJECT_READS: readonly Action[] = ["GetObject", "GetObjectVersion"];

export const ACTIONS: readonly Action[] = [...OF_OBJECTS, ...OF_BUCKETS];

/** The action for a request that names a version, or lists them. */
export const OF_VERSION: Readonly<Partial<Record<Action, Action>>> = {
  DeleteObject: "DeleteObjectVersion",
  DeleteObjectTagging: "DeleteObjectVersionTagging",
  GetObject: "GetObjectVersion",
  GetObjectAcl: "GetObjectVersionAcl",
  GetObjectAttributes: "GetObjectVersionAttributes",
  GetObjectTagging: "GetObjectVersionTagging",
  ListBucket: "ListBucketVersions",
  PutObjectAcl: "PutObjectVersionAcl",
  PutObjectTagging: "PutObjectVersionTagging",
};

/** Whether the action changes a setting of a bucket, or an ACL. */
export function changesSettings(action: Action): boolean {
  if (action === "PutObjectAcl" || action === "PutObjectVersionAcl") return true;
  return !isRead(action) && action !== "CreateBucket" && action !== "DeleteBucket" && OF_BUCKETS.some((one) => one === action);
}

export function isRead(action: Action | UserAction): boolean {
  return action.startsWith("Get") || action.startsWith("List");
}

export function isOfObjects(action: Action | UserAction): boolean {
  return OF_OBJECTS.some((one) => one === action);
}

/**
 * Actions of S3 and MinIO that no served operation needs. A policy may name them, because nobody can do them either way. Any
 * other name is refused: a mistyped one in a Deny would deny nothing.
 */
export const UNSERVED_ACTIONS: readonly string[] = `
  GetAnalyticsConfiguration GetIntelligentTieringConfiguration GetInventoryConfiguration GetMetricsConfiguration
  PutAnalyticsConfiguration PutIntelligentTieringConfiguration PutInventoryConfiguration PutMetricsConfiguration
  PutAccelerateConfiguration PutBucketLogging PutBucketRequestPayment PutReplicationConfiguration
  GetObjectTorrent GetObjectVersionTorrent GetObjectVersionForReplication
  ObjectOwnerOverrideToBucketOwner ReplicateDelete ReplicateObject ReplicateTags RestoreObject
  ListTagsForResource UntagResource ForceDeleteBucket HeadBucket ListenNotification
  PutObjectFanOut ResetBucketReplicationState`
  .trim()
  .split(/\s+/);
