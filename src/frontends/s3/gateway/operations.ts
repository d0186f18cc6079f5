/**
 * The operations of S3: for each its route, its action in policies, its handler, and the parameters, headers and XML elements
 * that it supports. unsupported-input.ts rejects everything else that could change the meaning of a request.
 * test/frontends/s3/model.test.ts checks this table against Amazon's API model of S3.
 */

import { assert } from "../../../core/base/errors.ts";
import { LOCK } from "../../../core/cluster/retention/locks.ts";
import { ACTIONS, type Action } from "../../iam/policy/actions.ts";
import { GRANT_HEADERS, withAclOfGrants } from "../../s3-protocol/canned-acl.ts";
import { CHECKSUM_ELEMENTS, CHECKSUM_HEADERS } from "../../s3-protocol/checksums.ts";
import { CUSTOMER_KEY_HEADERS, SOURCE_KEY_HEADERS } from "../../s3-protocol/customer-key.ts";
import { invalidUri, type S3Request } from "../../s3-protocol/request.ts";
import { refused, S3Error } from "../../s3-protocol/s3-error.ts";
import {
  type InputRules,
  looseSpelling,
  type ParameterNames,
  type SupportedOptions,
  withoutUnsupportedInput,
} from "../../s3-protocol/unsupported-input.ts";
import { type XmlShape, xmlShape } from "../../s3-protocol/xml-shape.ts";
import { getBucketAcl, getObjectAcl, putBucketAcl, putObjectAcl } from "./acl.ts";
import { getObjectAttributes } from "./attributes.ts";
import {
  deleteBucketPolicy,
  deleteOwnership,
  deletePublicAccessBlock,
  getBucketPolicy,
  getOwnership,
  getPolicyStatus,
  getPublicAccessBlock,
  putBucketPolicy,
  putOwnership,
  putPublicAccessBlock,
} from "./bucket-access.ts";
import { always, createBucket, deleteBucket, getLocation, headBucket, listBuckets, unset } from "./bucket-operations.ts";
import type { Handler } from "./call.ts";
import { BYPASS } from "./call.ts";
import { getChanges } from "./changes.ts";
import { completeMultipartUpload } from "./complete-upload.ts";
import { IF_SIZE } from "./conditions.ts";
import { copyObject } from "./copies.ts";
import { CORS, deleteCors, getCors, putCors } from "./cors.ts";
import { deleteObjects } from "./delete-many.ts";
import {
  deleteBucketEncryption,
  ENCRYPTION,
  ENCRYPTION_HEADERS,
  getBucketEncryption,
  putBucketEncryption,
} from "./encryption.ts";
import { deleteLifecycle, getLifecycle, LIFECYCLE, putLifecycle } from "./lifecycle.ts";
import { listObjectVersions } from "./list-versions.ts";
import { listenBucketNotification } from "./listen.ts";
import { listObjects } from "./listing.ts";
import {
  abortMultipartUpload,
  createMultipartUpload,
  listMultipartUploads,
  listParts,
  uploadPart,
  uploadPartCopy,
} from "./multipart.ts";
import { getNotification, NOTIFICATION, putNotification } from "./notification-rules.ts";
import {
  getLegalHold,
  getObjectLock,
  getRetention,
  OBJECT_LOCK,
  putLegalHold,
  putObjectLock,
  putRetention,
} from "./object-lock.ts";
import { deleteObject, putObject } from "./objects.ts";
import { getObject } from "./read-object.ts";
import { deleteBucketTagging, deleteTagging, getBucketTagging, getTagging, putBucketTagging, putTagging } from "./tags.ts";
import { getVersioning, putVersioning } from "./versioning.ts";
import { deleteWebsite, getWebsite, putWebsite, WEBSITE } from "./website.ts";

interface Row {
  /**
   * HTTP method, path pattern, and the query parameter that selects the operation. Ends in ` from` for a copy
   * (`x-amz-copy-source`).
   */
  readonly route: string;
  /** The operation's action name in policies, if it differs from the operation's name. */
  readonly action?: Action;
  readonly handler: Handler;
  readonly query?: readonly string[];
  readonly headers?: readonly string[];
  /** See InputRules. */
  readonly unimplemented?: readonly string[];
  readonly xml?: XmlShape;
  /** The operation reads bucket settings, which a gateway caches for a second. */
  readonly isCached?: true;
  /** The response says whether the object is encrypted. Implied for operations that accept the encryption header. */
  readonly showsEncryption?: true;
}

const VERSION = ["versionId"];
const LISTING = ["prefix", "delimiter", "encoding-type"];
const OBJECT_LISTING = [...LISTING, "max-keys", "metadata"];
const CONTENT = ["cache-control", "content-disposition", "content-encoding", "content-language", "content-type", "expires"];
const ACL_HEADERS = ["x-amz-acl", ...GRANT_HEADERS];
const NEW_OBJECT = [
  ...CONTENT,
  ...Object.values(LOCK),
  ...ENCRYPTION_HEADERS,
  ...CUSTOMER_KEY_HEADERS,
  ...ACL_HEADERS,
  "x-amz-checksum-algorithm",
  "x-amz-meta-",
  "x-amz-storage-class",
  "x-amz-tagging",
  "x-amz-website-redirect-location",
];
const WRITE_CONDITIONS = ["if-match", "if-none-match"];
const READ_CONDITIONS = [...WRITE_CONDITIONS, "if-modified-since", "if-unmodified-since"];
const SOURCE = ["x-amz-copy-source", ...READ_CONDITIONS.map((name) => `x-amz-copy-source-${name}`), ...SOURCE_KEY_HEADERS];
const READ = {
  handler: getObject,
  showsEncryption: true,
  query: [...VERSION, "partNumber", ...CONTENT.map((name) => `response-${name}`)],
  headers: [...READ_CONDITIONS, "range", "if-range", "x-amz-checksum-mode", ...CUSTOMER_KEY_HEADERS],
} as const;
const TAG = "Tag*(Key Value)";
const TAGGING = xmlShape(`Tagging(TagSet(${TAG}))`);
const ACL = {
  headers: ACL_HEADERS,
  xml: xmlShape(
    "AccessControlPolicy(Owner(ID DisplayName) AccessControlList(Grant*(Grantee(ID DisplayName URI Type) Permission)))",
  ),
};

const setting = (name: string, handler: Handler): Row => ({ route: `GET /bucket?${name}`, handler, isCached: true });

/** The supported operations, keyed by their names in Amazon's API model. */
export const OPERATIONS: Readonly<Record<string, Row>> = {
  ListBuckets: {
    route: "GET /",
    action: "ListAllMyBuckets",
    handler: listBuckets,
    query: ["prefix", "max-buckets", "continuation-token", "bucket-region"],
  },
  CreateBucket: {
    route: "PUT /bucket",
    handler: createBucket,
    headers: [...ACL_HEADERS, "x-amz-bucket-namespace", "x-amz-bucket-object-lock-enabled", "x-amz-object-ownership"],
    xml: xmlShape(`CreateBucketConfiguration(LocationConstraint Tags(${TAG}))`),
  },
  HeadBucket: { route: "HEAD /bucket", action: "ListBucket", handler: headBucket, isCached: true },
  // MinIO's client sends `x-minio-force-delete` after emptying the bucket. Deleting a non-empty bucket still fails.
  DeleteBucket: { route: "DELETE /bucket", handler: deleteBucket, headers: ["x-minio-force-delete"] },
  ListObjects: { route: "GET /bucket", action: "ListBucket", handler: listObjects, query: [...OBJECT_LISTING, "marker"] },
  ListObjectsV2: {
    route: "GET /bucket?list-type",
    action: "ListBucket",
    handler: listObjects,
    query: [...OBJECT_LISTING, "continuation-token", "start-after", "fetch-owner"],
  },
  ListObjectVersions: {
    route: "GET /bucket?versions",
    action: "ListBucketVersions",
    handler: listObjectVersions,
    query: [...OBJECT_LISTING, "key-marker", "version-id-marker"],
  },
  ListMultipartUploads: {
    route: "GET /bucket?uploads",
    action: "ListBucketMultipartUploads",
    handler: listMultipartUploads,
    query: [...LISTING, "max-uploads", "key-marker", "upload-id-marker"],
  },
  DeleteObjects: {
    route: "POST /bucket?delete",
    action: "DeleteObject",
    handler: deleteObjects,
    headers: [BYPASS],
    xml: xmlShape("Delete(Object*(Key VersionId ETag Size) Quiet)"),
  },

  GetBucketLocation: setting("location", getLocation),
  GetBucketVersioning: setting("versioning", getVersioning),
  PutBucketVersioning: {
    route: "PUT /bucket?versioning",
    handler: putVersioning,
    // MinIO's libraries send MFADelete and ExcludeFolders even when these options are off.
    xml: xmlShape("VersioningConfiguration(Status MfaDelete MFADelete ExcludeFolders)"),
  },
  GetBucketAcl: setting("acl", getBucketAcl),
  PutBucketAcl: { route: "PUT /bucket?acl", handler: putBucketAcl, ...ACL },
  GetBucketPolicy: setting("policy", getBucketPolicy),
  GetBucketPolicyStatus: setting("policyStatus", getPolicyStatus),
  PutBucketPolicy: { route: "PUT /bucket?policy", handler: putBucketPolicy, headers: CHECKSUM_HEADERS },
  DeleteBucketPolicy: { route: "DELETE /bucket?policy", handler: deleteBucketPolicy },
  GetPublicAccessBlock: { ...setting("publicAccessBlock", getPublicAccessBlock), action: "GetBucketPublicAccessBlock" },
  PutPublicAccessBlock: {
    route: "PUT /bucket?publicAccessBlock",
    action: "PutBucketPublicAccessBlock",
    handler: putPublicAccessBlock,
    xml: xmlShape("PublicAccessBlockConfiguration(BlockPublicAcls IgnorePublicAcls BlockPublicPolicy RestrictPublicBuckets)"),
  },
  DeletePublicAccessBlock: {
    route: "DELETE /bucket?publicAccessBlock",
    action: "PutBucketPublicAccessBlock",
    handler: deletePublicAccessBlock,
  },
  GetBucketOwnershipControls: setting("ownershipControls", getOwnership),
  PutBucketOwnershipControls: {
    route: "PUT /bucket?ownershipControls",
    handler: putOwnership,
    xml: xmlShape("OwnershipControls(Rule(ObjectOwnership))"),
  },
  DeleteBucketOwnershipControls: {
    route: "DELETE /bucket?ownershipControls",
    action: "PutBucketOwnershipControls",
    handler: deleteOwnership,
  },
  GetBucketTagging: setting("tagging", getBucketTagging),
  PutBucketTagging: { route: "PUT /bucket?tagging", handler: putBucketTagging, xml: TAGGING },
  DeleteBucketTagging: { route: "DELETE /bucket?tagging", action: "PutBucketTagging", handler: deleteBucketTagging },
  GetBucketNotificationConfiguration: { ...setting("notification", getNotification), action: "GetBucketNotification" },
  PutBucketNotificationConfiguration: {
    route: "PUT /bucket?notification",
    action: "PutBucketNotification",
    handler: putNotification,
    xml: NOTIFICATION,
  },
  // An extension of MinIO.
  ListenBucketNotification: {
    route: "GET /bucket?events",
    action: "ListBucket",
    handler: listenBucketNotification,
    query: ["prefix", "suffix", "ping"],
    isCached: true,
  },
  // An extension of qdfs, for `qdfs mirror`.
  GetBucketChanges: {
    route: "GET /bucket?qdfs-changes",
    action: "ListBucketVersions",
    handler: getChanges,
    query: ["after"],
  },
  GetBucketCors: { ...setting("cors", getCors), action: "GetBucketCORS" },
  PutBucketCors: {
    route: "PUT /bucket?cors",
    action: "PutBucketCORS",
    handler: putCors,
    xml: CORS,
  },
  DeleteBucketCors: { route: "DELETE /bucket?cors", action: "PutBucketCORS", handler: deleteCors },
  GetBucketLifecycleConfiguration: { ...setting("lifecycle", getLifecycle), action: "GetLifecycleConfiguration" },
  PutBucketLifecycleConfiguration: {
    route: "PUT /bucket?lifecycle",
    action: "PutLifecycleConfiguration",
    handler: putLifecycle,
    xml: LIFECYCLE,
  },
  DeleteBucketLifecycle: { route: "DELETE /bucket?lifecycle", action: "PutLifecycleConfiguration", handler: deleteLifecycle },
  GetObjectLockConfiguration: { ...setting("object-lock", getObjectLock), action: "GetBucketObjectLockConfiguration" },
  PutObjectLockConfiguration: {
    route: "PUT /bucket?object-lock",
    action: "PutBucketObjectLockConfiguration",
    handler: putObjectLock,
    xml: OBJECT_LOCK,
  },
  GetBucketAccelerateConfiguration: {
    ...setting("accelerate", always("AccelerateConfiguration", {})),
    action: "GetAccelerateConfiguration",
  },
  GetBucketLogging: setting("logging", always("BucketLoggingStatus", {})),
  GetBucketRequestPayment: setting("requestPayment", always("RequestPaymentConfiguration", { Payer: "BucketOwner" })),
  GetBucketEncryption: { ...setting("encryption", getBucketEncryption), action: "GetEncryptionConfiguration" },
  PutBucketEncryption: {
    route: "PUT /bucket?encryption",
    action: "PutEncryptionConfiguration",
    handler: putBucketEncryption,
    xml: xmlShape(`ServerSideEncryptionConfiguration(Rule(ApplyServerSideEncryptionByDefault(SSEAlgorithm KMSMasterKeyID)
      BucketKeyEnabled BlockedEncryptionTypes(EncryptionType*)))`),
  },
  DeleteBucketEncryption: {
    route: "DELETE /bucket?encryption",
    action: "PutEncryptionConfiguration",
    handler: deleteBucketEncryption,
  },
  GetBucketReplication: {
    ...setting("replication", unset("ReplicationConfigurationNotFoundError")),
    action: "GetReplicationConfiguration",
  },
  GetBucketWebsite: setting("website", getWebsite),
  PutBucketWebsite: { route: "PUT /bucket?website", handler: putWebsite, xml: WEBSITE },
  DeleteBucketWebsite: { route: "DELETE /bucket?website", handler: deleteWebsite },

  GetObject: { route: "GET /bucket/key", ...READ },
  HeadObject: { route: "HEAD /bucket/key", action: "GetObject", ...READ },
  PutObject: { route: "PUT /bucket/key", handler: putObject, headers: [...NEW_OBJECT, ...WRITE_CONDITIONS, ...CHECKSUM_HEADERS] },
  CopyObject: {
    route: "PUT /bucket/key from",
    action: "PutObject",
    handler: copyObject,
    headers: [...NEW_OBJECT, ...WRITE_CONDITIONS, ...SOURCE, "x-amz-metadata-directive", "x-amz-tagging-directive"],
  },
  DeleteObject: { route: "DELETE /bucket/key", handler: deleteObject, query: VERSION, headers: ["if-match", IF_SIZE, BYPASS] },
  GetObjectAttributes: {
    route: "GET /bucket/key?attributes",
    handler: getObjectAttributes,
    query: VERSION,
    headers: [
      ...READ_CONDITIONS,
      "x-amz-object-attributes",
      "x-amz-max-parts",
      "x-amz-part-number-marker",
      ...CUSTOMER_KEY_HEADERS,
    ],
  },
  GetObjectAcl: { route: "GET /bucket/key?acl", handler: getObjectAcl, query: VERSION },
  PutObjectAcl: { route: "PUT /bucket/key?acl", handler: putObjectAcl, query: VERSION, ...ACL },
  GetObjectTagging: { route: "GET /bucket/key?tagging", handler: getTagging, query: VERSION },
  PutObjectTagging: { route: "PUT /bucket/key?tagging", handler: putTagging, query: VERSION, xml: TAGGING },
  DeleteObjectTagging: { route: "DELETE /bucket/key?tagging", handler: deleteTagging, query: VERSION },
  GetObjectRetention: { route: "GET /bucket/key?retention", handler: getRetention, query: VERSION },
  PutObjectRetention: {
    route: "PUT /bucket/key?retention",
    handler: putRetention,
    query: VERSION,
    headers: [BYPASS],
    xml: xmlShape("Retention(Mode RetainUntilDate)"),
  },
  GetObjectLegalHold: { route: "GET /bucket/key?legal-hold", handler: getLegalHold, query: VERSION },
  PutObjectLegalHold: {
    route: "PUT /bucket/key?legal-hold",
    handler: putLegalHold,
    query: VERSION,
    xml: xmlShape("LegalHold(Status)"),
  },

  // MinIO's libraries send the conditions of an upload when they begin it, and ask for encryption again with its parts.
  CreateMultipartUpload: {
    route: "POST /bucket/key?uploads",
    action: "PutObject",
    handler: createMultipartUpload,
    headers: [...NEW_OBJECT, ...WRITE_CONDITIONS, "x-amz-checksum-type"],
  },
  UploadPart: {
    route: "PUT /bucket/key?uploadId",
    action: "PutObject",
    handler: uploadPart,
    query: ["partNumber"],
    headers: [...CHECKSUM_HEADERS, ENCRYPTION, ...CUSTOMER_KEY_HEADERS],
  },
  UploadPartCopy: {
    route: "PUT /bucket/key?uploadId from",
    action: "PutObject",
    handler: uploadPartCopy,
    query: ["partNumber"],
    headers: [...SOURCE, "x-amz-copy-source-range", ENCRYPTION, ...CUSTOMER_KEY_HEADERS],
  },
  ListParts: {
    route: "GET /bucket/key?uploadId",
    action: "ListMultipartUploadParts",
    handler: listParts,
    query: ["max-parts", "part-number-marker"],
    headers: CUSTOMER_KEY_HEADERS,
  },
  CompleteMultipartUpload: {
    route: "POST /bucket/key?uploadId",
    action: "PutObject",
    handler: completeMultipartUpload,
    headers: [
      ...WRITE_CONDITIONS,
      ...CHECKSUM_HEADERS,
      "x-amz-checksum-type",
      "x-amz-mp-object-size",
      ...ENCRYPTION_HEADERS,
      ...CUSTOMER_KEY_HEADERS,
    ],
    // Some clients send each part as ListParts returned it. LastModified is ignored, because the ETag identifies the part.
    xml: xmlShape(`CompleteMultipartUpload(Part*(PartNumber ETag Size LastModified ${CHECKSUM_ELEMENTS.join(" ")}))`),
  },
  AbortMultipartUpload: {
    route: "DELETE /bucket/key?uploadId",
    handler: abortMultipartUpload,
    unimplemented: ["x-amz-if-match-initiated-time"],
  },
};

/**
 * Query parameters that select an unsupported operation of S3 or MinIO. Unknown parameters are ignored, so without this list
 * such a request would return the object or the listing.
 */
const NOT_SERVED = [
  ...["abac", "analytics", "annotation", "default-storage-class", "events", "intelligent-tiering", "inventory", "lambdaArn"],
  ...["max-directory-buckets", "metadataConfiguration", "metadataTable", "metrics", "part", "restore", "select"],
  ...["session", "torrent"],
];

/** The further parameters of unsupported operations. A write with one of them is not meant as a plain put or deletion. */
const OF_UNSERVED_OPERATIONS = [
  ...["id", "annotationName", "annotation-prefix", "max-annotation-results", "renameObject", "select-type"],
  ...["metadataAnnotationTable", "metadataInventoryTable", "metadataJournalTable"],
  ...["append", "position"], // Alibaba's and Ceph's AppendObject
];
/** These operations change only an unfinished upload. */
const PART_OPERATIONS = ["UploadPart", "UploadPartCopy", "AbortMultipartUpload"];

export interface Operation extends Omit<Row, keyof SupportedOptions>, InputRules {
  readonly name: string;
  readonly action: Action;
}

const selectorOf = (route: string): string | undefined => /\?([\w-]+)/.exec(route)?.[1];

const BY_ROUTE: ReadonlyMap<string, Operation> = new Map(
  Object.entries(OPERATIONS).map(([name, row]) => {
    const query = new Set([...(row.query ?? []), selectorOf(row.route) ?? ""]);
    // An XML body can carry the same checksum headers as an object.
    const headers = new Set([...(row.headers ?? []), ...(row.xml === undefined ? [] : CHECKSUM_HEADERS)]);
    const action = row.action ?? ACTIONS.find((one) => one === name);
    assert(action !== undefined, `${name} has an action`);
    const changesNoObject = /^(?:GET|HEAD) /.test(row.route) || PART_OPERATIONS.includes(name);
    return [row.route, { ...row, name, action, query, headers, changesNoObject }];
  }),
);
/** Selecting parameters by priority. Unsupported ones come first (`GET ?part&uploadId` is not ListParts), `list-type` last. */
const SELECTORS = [...new Set([...NOT_SERVED, ...[...BY_ROUTE.keys()].flatMap((route) => selectorOf(route) ?? [])])].sort(
  (a, b) => Number(a === "list-type") - Number(b === "list-type"),
);
const PARAMETERS: ParameterNames = {
  selectors: new Set(SELECTORS.filter((name) => name !== "list-type").map((name) => name.toLowerCase())),
  others: new Set(
    ["list-type", ...OF_UNSERVED_OPERATIONS, ...Object.values(OPERATIONS).flatMap(({ query = [] }) => query)].map(looseSpelling),
  ),
};

/** Finds the operation of a request. @throws S3Error InvalidURI, MethodNotAllowed, NotImplemented */
export function operationOf(request: S3Request): Operation {
  const { method, bucket, key, query, headers } = request;
  if (request.hasInvalidQuery) throw invalidUri();
  const resource = bucket === "" ? "/" : key === "" ? "/bucket" : "/bucket/key";
  const selector = query.size === 0 ? undefined : SELECTORS.find((name) => query.has(name));
  const plain = `${method} ${resource}${selector === undefined ? "" : `?${selector}`}`;
  const route = method === "PUT" && headers.has("x-amz-copy-source") ? `${plain} from` : plain;
  const operation = BY_ROUTE.get(route);
  if (operation === undefined) {
    if (query.size === 0 && route === plain) throw new S3Error("MethodNotAllowed", `There is no such operation: ${route}`);
    throw refused(selector === undefined ? `${route} with these parameters` : route);
  }
  return operation;
}

/** The request as handlers and policies see it. @throws S3Error as withoutUnsupportedInput and withAclOfGrants */
export function acceptedRequest(request: S3Request, operation: Operation): S3Request {
  const supported = withoutUnsupportedInput(request, operation, PARAMETERS);
  return operation.headers.has("x-amz-acl") ? withAclOfGrants(supported) : supported;
}

/** Whether a parameter of this name selects an operation. */
export function isSelector(name: string): boolean {
  return SELECTORS.includes(name);
}

/** Parameters that only S3 clients send, whatever their value. */
const API_OF_BUCKET = /^(?:list-type|encoding-type)$/;
const API_OF_OBJECT = /^(?:uploadId|versionId|partNumber|lambdaArn|response-(?:cache-control|content-.+|expires))$/i;

/**
 * Whether the query of a read is meant for the S3 API. A client selects an operation with a parameter that has no value, as in
 * `?location`. The `?location=north` or `?v=2` of a web page selects none.
 */
export function namesOperation({ key, query }: Pick<S3Request, "key" | "query">): boolean {
  const [resource, api] = key === "" ? ["/bucket", API_OF_BUCKET] : ["/bucket/key", API_OF_OBJECT];
  return [...query].some(([name, value]) => {
    if (api.test(name) || (name === "events" && value.startsWith("s3:"))) return true;
    return value === "" && (BY_ROUTE.has(`GET ${resource}?${name}`) || NOT_SERVED.includes(name));
  });
}
