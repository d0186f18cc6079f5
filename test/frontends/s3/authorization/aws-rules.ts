/**
 * What AWS requires for each request, written down from its documents and not from the gateway's tables: the S3 API Reference,
 * "Required permissions for Amazon S3 API operations", the Service Authorization Reference, and IAM's policy evaluation logic.
 * Deliberate differences are marked "qdfs:", and docs/reference/policies.md has each of them.
 */

/** The rights of an operation, where they are not just its name. A new operation without a row needs the right of its name. */
const RIGHTS = {
  AbortMultipartUpload: ["AbortMultipartUpload"],
  CompleteMultipartUpload: ["PutObject"],
  CopyObject: ["PutObject"],
  CreateMultipartUpload: ["PutObject"],
  // qdfs: the bucket's policy would be deleted with it.
  DeleteBucket: ["DeleteBucket", "DeleteBucketPolicy"],
  DeleteBucketCors: ["PutBucketCORS"],
  DeleteBucketEncryption: ["PutEncryptionConfiguration"],
  DeleteBucketLifecycle: ["PutLifecycleConfiguration"],
  DeleteBucketOwnershipControls: ["PutBucketOwnershipControls"],
  DeleteBucketTagging: ["PutBucketTagging"],
  DeleteObjects: ["DeleteObject"],
  DeletePublicAccessBlock: ["PutBucketPublicAccessBlock"],
  GetBucketAccelerateConfiguration: ["GetAccelerateConfiguration"],
  // qdfs: the change feed shows what a listing of versions shows.
  GetBucketChanges: ["ListBucketVersions"],
  GetBucketCors: ["GetBucketCORS"],
  GetBucketEncryption: ["GetEncryptionConfiguration"],
  GetBucketLifecycleConfiguration: ["GetLifecycleConfiguration"],
  GetBucketNotificationConfiguration: ["GetBucketNotification"],
  GetBucketReplication: ["GetReplicationConfiguration"],
  GetObjectAttributes: ["GetObject", "GetObjectAttributes"],
  GetObjectLockConfiguration: ["GetBucketObjectLockConfiguration"],
  GetPublicAccessBlock: ["GetBucketPublicAccessBlock"],
  HeadBucket: ["ListBucket"],
  HeadObject: ["GetObject"],
  ListBuckets: ["ListAllMyBuckets"],
  // qdfs: this operation is MinIO's. Its events reveal the names of objects.
  ListenBucketNotification: ["ListenBucketNotification", "ListBucket"],
  ListMultipartUploads: ["ListBucketMultipartUploads"],
  ListObjects: ["ListBucket"],
  ListObjectsV2: ["ListBucket"],
  ListObjectVersions: ["ListBucketVersions"],
  ListParts: ["ListMultipartUploadParts"],
  PutBucketCors: ["PutBucketCORS"],
  PutBucketEncryption: ["PutEncryptionConfiguration"],
  PutBucketLifecycleConfiguration: ["PutLifecycleConfiguration"],
  PutBucketNotificationConfiguration: ["PutBucketNotification"],
  PutObjectLockConfiguration: ["PutBucketObjectLockConfiguration"],
  PutPublicAccessBlock: ["PutBucketPublicAccessBlock"],
  UploadPart: ["PutObject"],
  UploadPartCopy: ["PutObject"],
};

/** qdfs: no policy grants these. They need a key that was made with --policies. */
export const NEVER_GRANTED = ["PutBucketPolicy", "DeleteBucketPolicy", "PutBucketPublicAccessBlock"];

export const FOR_VERSION = {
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

export const ETAG = "0123456789abcdef0123456789abcdef";
export const FAR = "2100-01-01T00:00:00.000Z";
const NEW_OBJECT = /^(PutObject|CopyObject|CreateMultipartUpload)$/;
const LISTINGS = /^List(Objects|ObjectsV2|ObjectVersions|MultipartUploads)$/;
const onPut = (right) => (operation) => (NEW_OBJECT.test(operation) ? [right] : []);

/**
 * Optional parts of requests. `usedBy`: the operations that have it in the API. `context`: the condition keys that it sets.
 * `rights`: what it requires in addition. `alsoUsedBy`: other operations for which it has a meaning; it is never sent to these.
 */
export const INPUTS = [
  { query: { prefix: "public/" }, usedBy: LISTINGS, alsoUsedBy: /^Listen|^ListBuckets$/, context: { "s3:prefix": "public/" } },
  { query: { delimiter: "/" }, usedBy: LISTINGS, context: { "s3:delimiter": "/" } },
  { query: { "max-keys": "10" }, usedBy: /^List(Objects|ObjectsV2|ObjectVersions)$/, context: { "s3:max-keys": "10" } },
  // MinIO's extension, which adds tags and metadata to a listing.
  { query: { metadata: "true" }, usedBy: /^List(ObjectsV2|ObjectVersions)$/, alsoUsedBy: /^ListObjects$/, context: {} },
  {
    query: { versionId: "VERSION" },
    usedBy: /^(Get|Head|Delete)Object$|^(Get|Put|Delete)Object(Acl|Attributes|Tagging|Retention|LegalHold)$/,
    context: { "s3:versionid": "VERSION" },
  },
  {
    headers: { "x-amz-acl": "public-read" },
    usedBy: /^(PutObject|CopyObject|CreateMultipartUpload|CreateBucket)$/,
    alsoUsedBy: /^Put(Object|Bucket)Acl$/,
    context: { "s3:x-amz-acl": "public-read" },
    rights: (operation) => (operation === "CreateBucket" ? [] : ["PutObjectAcl"]),
  },
  // A copy ignores this header unless its tagging directive is REPLACE, as in the next input.
  {
    headers: { "x-amz-tagging": "team=new" },
    usedBy: /^(PutObject|CreateMultipartUpload)$/,
    context: { "s3:RequestObjectTag/team": "new" },
    rights: onPut("PutObjectTagging"),
  },
  {
    headers: { "x-amz-tagging": "team=new", "x-amz-tagging-directive": "REPLACE" },
    usedBy: /^CopyObject$/,
    alsoUsedBy: NEW_OBJECT,
    context: { "s3:RequestObjectTag/team": "new" },
    rights: onPut("PutObjectTagging"),
  },
  { headers: { "x-amz-storage-class": "STANDARD_IA" }, usedBy: NEW_OBJECT, context: { "s3:x-amz-storage-class": "STANDARD_IA" } },
  {
    headers: { "x-amz-metadata-directive": "REPLACE" },
    usedBy: /^CopyObject$/,
    context: { "s3:x-amz-metadata-directive": "REPLACE" },
  },
  {
    headers: { "x-amz-object-lock-mode": "GOVERNANCE", "x-amz-object-lock-retain-until-date": FAR },
    usedBy: NEW_OBJECT,
    context: { "s3:object-lock-mode": "GOVERNANCE" },
    rights: onPut("PutObjectRetention"),
  },
  {
    headers: { "x-amz-object-lock-legal-hold": "OFF" },
    usedBy: NEW_OBJECT,
    context: { "s3:object-lock-legal-hold": "OFF" },
    rights: onPut("PutObjectLegalHold"),
  },
  {
    headers: { "if-match": `"${ETAG}"` },
    usedBy: /^((Get|Head|Put|Copy|Delete)Object|CompleteMultipartUpload)$/,
    alsoUsedBy: /^(CreateMultipartUpload|GetObjectAttributes)$/,
    context: { "s3:if-match": `"${ETAG}"` },
    rights: () => ["GetObject"],
  },
  {
    headers: { "x-amz-bypass-governance-retention": "true" },
    usedBy: /^(DeleteObjects?|PutObjectRetention)$/,
    context: {},
    rights: () => ["BypassGovernanceRetention"],
  },
  {
    headers: { "x-amz-bucket-object-lock-enabled": "true" },
    usedBy: /^CreateBucket$/,
    context: {},
    rights: () => ["PutBucketObjectLockConfiguration", "PutBucketVersioning"],
  },
  {
    headers: { "x-amz-object-ownership": "ObjectWriter" },
    usedBy: /^CreateBucket$/,
    context: {},
    rights: () => ["PutBucketOwnershipControls"],
  },
];

/** The condition keys that the bodies in world.ts set, and that of a copy. */
const CONTEXT_OF = {
  PutObjectTagging: { "s3:RequestObjectTag/team": "new" },
  PutObjectRetention: { "s3:object-lock-mode": "GOVERNANCE" },
  PutObjectLegalHold: { "s3:object-lock-legal-hold": "OFF" },
  PutObjectAcl: { "s3:x-amz-acl": "private" },
  PutBucketAcl: { "s3:x-amz-acl": "private" },
};

export const EXISTING_TAG = "s3:ExistingObjectTag/team";
/** The value of that tag on the stored objects. */
export const STORED_TEAM = "old";

/** The actions that have each key. Keys that are not listed are global. */
const KEY_ACTIONS = {
  // qdfs: also ListBucketMultipartUploads.
  "s3:prefix": /^ListBucket(Versions|MultipartUploads)?$/,
  "s3:delimiter": /^ListBucket(Versions|MultipartUploads)?$/,
  "s3:max-keys": /^ListBucket(Versions)?$/,
  // qdfs: also the actions on locks.
  "s3:versionid": /ObjectVersion|Retention$|LegalHold$/,
  "s3:x-amz-acl": /^(PutObject|PutObject(Version)?Acl|CreateBucket|PutBucketAcl)$/,
  "s3:RequestObjectTag/team": /^(PutObject|PutObject(Version)?Tagging)$/,
  "s3:x-amz-storage-class": /^(PutObject|PutObject(Version)?Acl)$/,
  "s3:x-amz-metadata-directive": /^PutObject$/,
  "s3:object-lock-mode": /^PutObject(Retention)?$/,
  "s3:object-lock-legal-hold": /^PutObject(LegalHold)?$/,
  // qdfs: also DeleteObjectVersion.
  "s3:if-match": /^(PutObject|DeleteObject(Version)?)$/,
  [EXISTING_TAG]: /^GetObject(Version)?(Acl|Attributes|Tagging)?$|^PutObject(Version)?Acl$|Object(Version)?Tagging$/,
};

/** qdfs: these keys were checked when the upload began. */
const OF_UPLOAD = /^s3:(x-amz-|object-lock-|RequestObjectTag)/;
const CONTINUES_UPLOAD = /^(UploadPart|UploadPartCopy|CompleteMultipartUpload)$/;

/** One right on `resource`, which is "*", "bucket" or "bucket/key", with the values of the condition keys. */
export function right(action, resource, context = {}) {
  const stored = resource.includes("/") ? { [EXISTING_TAG]: STORED_TEAM } : {};
  return { action, resource, context: { ...context, ...stored } };
}

/** All rights that a request needs. `inputs`: those of INPUTS that it has and that its operation uses. */
export function requiredRights(operation, inputs, { resource, source }) {
  const context = Object.assign(LISTINGS.test(operation) ? { "s3:prefix": "" } : {}, CONTEXT_OF[operation]);
  Object.assign(context, ...inputs.map((input) => input.context));
  const actions = [...(RIGHTS[operation] ?? [operation]), ...inputs.flatMap((input) => input.rights?.(operation) ?? [])];
  const ofSource = /^CopyObject$|^UploadPartCopy$/.test(operation) ? ["GetObject"] : [];
  if (operation === "CopyObject" && !inputs.some(({ headers }) => headers?.["x-amz-tagging-directive"])) {
    ofSource.push("GetObjectTagging");
    actions.push("PutObjectTagging");
    // qdfs: conditions see the tags that a copy inherits.
    context["s3:RequestObjectTag/team"] = STORED_TEAM;
  }
  const named = (action) => ("s3:versionid" in context ? (FOR_VERSION[action] ?? action) : action);
  const continuesUpload = CONTINUES_UPLOAD.test(operation);
  return [
    ...actions.map((action) => ({ ...right(named(action), resource, context), continuesUpload })),
    ...ofSource.map((action) => right(action, source)),
  ];
}

const isLike = (pattern, text) => new RegExp(`^${pattern.replaceAll("*", ".*")}$`).test(text);

function holds(operator, wanted, value) {
  if (operator === "Null") return (value === undefined) === wanted;
  if (value === undefined) return operator !== "StringEquals";
  return (value === wanted) !== (operator === "StringNotEquals");
}

function isMet({ Effect }, operator, spelled, wanted, { action, context, continuesUpload }) {
  const key = Object.keys(KEY_ACTIONS).find((one) => one.toLowerCase() === spelled.toLowerCase()) ?? spelled;
  const hasKey = KEY_ACTIONS[key]?.test(action) ?? true;
  if (hasKey && continuesUpload && OF_UPLOAD.test(key)) return Effect === "Allow";
  const inAws = holds(operator, wanted, hasKey ? context[key] : undefined);
  if (key !== EXISTING_TAG) return inAws;
  // qdfs: where AWS ignores the stored tags, they can still refuse a request.
  const withTags = holds(operator, wanted, context[key]);
  return Effect === "Allow" ? inAws && withTags : inAws || withTags;
}

/** "Deny" if a statement denies it, else "Allow" if one allows it, else undefined. All statements are for every principal. */
export function evaluate(statements, asked) {
  const effects = statements
    .filter((statement) => {
      // qdfs: a Deny of an action also covers the action for versions.
      const plain = Object.keys(FOR_VERSION).filter((one) => statement.Effect === "Deny" && FOR_VERSION[one] === asked.action);
      return (
        statement.Action.some((pattern) => [asked.action, ...plain].some((action) => isLike(pattern, `s3:${action}`))) &&
        statement.Resource.some((pattern) => isLike(pattern, `arn:aws:s3:::${asked.resource}`)) &&
        Object.entries(statement.Condition).every(([operator, keys]) =>
          Object.entries(keys).every(([key, wanted]) => isMet(statement, operator, key, wanted, asked)),
        )
      );
    })
    .map(({ Effect }) => Effect);
  return effects.includes("Deny") ? "Deny" : effects[0];
}
