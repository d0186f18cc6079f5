/** Selects the handler of each request. */
import type { Guarantee } from "../../client/types.ts";
import type { S3Request } from "../request.ts";
import { type S3Code, S3Error } from "../s3-error.ts";
import { xml } from "../xml.ts";
import { getObjectAttributes } from "./attributes.ts";
import type { Call, Handler, S3Response } from "./call.ts";
import { completeMultipartUpload } from "./complete-upload.ts";
import { copyObject } from "./copies.ts";
import { deleteCors, getCors, putCors } from "./cors.ts";
import { deleteObjects } from "./delete-many.ts";
import { checkDemands, HOW_TO_OPEN, refused } from "./demands.ts";
import { deleteLifecycle, getLifecycle, putLifecycle } from "./lifecycle.ts";
import { listObjectVersions } from "./list-versions.ts";
import { listBuckets, listObjects, OWNER } from "./listing.ts";
import {
  abortMultipartUpload,
  createMultipartUpload,
  listMultipartUploads,
  listParts,
  uploadPart,
  uploadPartCopy,
} from "./multipart.ts";
import { getNotification, putNotification } from "./notification-rules.ts";
import { getLegalHold, getObjectLock, getRetention, putLegalHold, putObjectLock, putRetention } from "./object-lock.ts";
import { deleteObject, putObject } from "./objects.ts";
import { getObject } from "./read-object.ts";
import { deleteTagging, getTagging, putTagging } from "./tags.ts";
import { getVersioning, putVersioning } from "./versioning.ts";

/** Query parameters that select an operation. */
const SUBRESOURCES = [
  "accelerate",
  "acl",
  "attributes",
  "cors",
  "delete",
  "encryption",
  "events",
  "legal-hold",
  "lifecycle",
  "location",
  "logging",
  "notification",
  "object-lock",
  "ownershipControls",
  "policy",
  "policyStatus",
  "publicAccessBlock",
  "replication",
  "requestPayment",
  "restore",
  "retention",
  "select",
  "tagging",
  "torrent",
  "uploadId",
  "uploads",
  "versioning",
  "versions",
  "website",
];
/** Query parameters that select a version, a part or the names of a listing. */
const SELECTORS = ["versionId", "partNumber", "list-type", "prefix", "delimiter", "marker", "max-keys", "encoding-type"];

const createBucket: Handler = async ({ buckets, request: { bucket, headers }, by }) => {
  await buckets.create(bucket, by, headers.get("x-amz-bucket-object-lock-enabled")?.toLowerCase() === "true");
  return { headers: { location: `/${bucket}` } };
};

const headBucket: Handler = async ({ buckets, region, request: { bucket } }) => {
  await buckets.require(bucket);
  return { headers: { "x-amz-bucket-region": region } };
};

/** S3 returns an empty name for us-east-1. */
const getLocation: Handler = async (call) => {
  await headBucket(call);
  return { body: xml("LocationConstraint", call.region === "us-east-1" ? "" : call.region) };
};

const deleteBucket: Handler = async ({ buckets, request: { bucket }, by }) => {
  await buckets.remove(bucket, by);
  return { status: 204 };
};

/** Gives the same answer for every bucket. */
const always =
  (name: string, content: Parameters<typeof xml>[1]): Handler =>
  async (call) => {
    await headBucket(call);
    return { body: xml(name, content) };
  };

/** For settings that no bucket has. */
const unset =
  (code: S3Code): Handler =>
  async (call) => {
    await headBucket(call);
    throw new S3Error(code, "The bucket has no such setting.");
  };

const GRANT = { Grantee: { ID: OWNER.ID, DisplayName: OWNER.DisplayName }, Permission: "FULL_CONTROL" };
const ACL = { Owner: OWNER, AccessControlList: { Grant: [GRANT] } };

const OPERATIONS: Readonly<Record<string, Handler>> = {
  "GET /": listBuckets,
  "PUT /bucket": createBucket,
  "HEAD /bucket": headBucket,
  "DELETE /bucket": deleteBucket,
  "GET /bucket": listObjects,
  "POST /bucket?delete": deleteObjects,
  "GET /bucket?uploads": listMultipartUploads,
  "GET /bucket?location": getLocation,
  "GET /bucket?versioning": getVersioning,
  "PUT /bucket?versioning": putVersioning,
  "GET /bucket?versions": listObjectVersions,
  "GET /bucket?acl": always("AccessControlPolicy", ACL),
  "GET /bucket?logging": always("BucketLoggingStatus", {}),
  "GET /bucket?notification": getNotification,
  "PUT /bucket?notification": putNotification,
  "GET /bucket?accelerate": always("AccelerateConfiguration", {}),
  "GET /bucket?requestPayment": always("RequestPaymentConfiguration", { Payer: "BucketOwner" }),
  "GET /bucket?cors": getCors,
  "PUT /bucket?cors": putCors,
  "DELETE /bucket?cors": deleteCors,
  "GET /bucket?lifecycle": getLifecycle,
  "PUT /bucket?lifecycle": putLifecycle,
  "DELETE /bucket?lifecycle": deleteLifecycle,
  "GET /bucket?object-lock": getObjectLock,
  "PUT /bucket?object-lock": putObjectLock,
  "GET /bucket?encryption": unset("ServerSideEncryptionConfigurationNotFoundError"),
  "GET /bucket?ownershipControls": unset("OwnershipControlsNotFoundError"),
  "GET /bucket?policy": unset("NoSuchBucketPolicy"),
  "GET /bucket?publicAccessBlock": unset("NoSuchPublicAccessBlockConfiguration"),
  "GET /bucket?replication": unset("ReplicationConfigurationNotFoundError"),
  "GET /bucket?tagging": unset("NoSuchTagSet"),
  "GET /bucket?website": unset("NoSuchWebsiteConfiguration"),
  "GET /bucket/key": getObject,
  "HEAD /bucket/key": getObject,
  "PUT /bucket/key": putObject,
  "PUT /bucket/key from": copyObject,
  "DELETE /bucket/key": deleteObject,
  "GET /bucket/key?acl": always("AccessControlPolicy", ACL),
  "GET /bucket/key?attributes": getObjectAttributes,
  "GET /bucket/key?tagging": getTagging,
  "PUT /bucket/key?tagging": putTagging,
  "DELETE /bucket/key?tagging": deleteTagging,
  "GET /bucket/key?retention": getRetention,
  "PUT /bucket/key?retention": putRetention,
  "GET /bucket/key?legal-hold": getLegalHold,
  "PUT /bucket/key?legal-hold": putLegalHold,
  "POST /bucket/key?uploads": createMultipartUpload,
  "PUT /bucket/key?uploadId": uploadPart,
  "PUT /bucket/key?uploadId from": uploadPartCopy,
  "GET /bucket/key?uploadId": listParts,
  "POST /bucket/key?uploadId": completeMultipartUpload,
  "DELETE /bucket/key?uploadId": abortMultipartUpload,
};

/** Bucket operations whose answers are read afresh each time. Gateways cache a bucket's settings for a second. */
const LISTINGS = ["GET /bucket", "GET /bucket?uploads", "GET /bucket?versions"];

interface Operation {
  readonly handler: Handler;
  /** What the answer promises unless the handler says something else. */
  readonly guarantee: Guarantee;
}

/** @throws S3Error NotImplemented, MethodNotAllowed */
function operationOf({ method, bucket, key, query, headers }: S3Request): Operation {
  const place = bucket === "" ? "/" : key === "" ? "/bucket" : "/bucket/key";
  const subresource = SUBRESOURCES.find((name) => query.has(name));
  const copies = method === "PUT" && headers.has("x-amz-copy-source") ? " from" : "";
  const name = `${method} ${place}${subresource === undefined ? "" : `?${subresource}`}${copies}`;
  const handler = OPERATIONS[name];
  const isSetting = place === "/bucket" && (method === "GET" || method === "HEAD") && !LISTINGS.includes(name);
  if (handler !== undefined) return { handler, guarantee: isSetting ? "eventual" : "linearizable" };
  if (subresource === undefined) throw new S3Error("MethodNotAllowed", `There is no such operation: ${name}`);
  throw refused(name, subresource === "policy" || subresource === "acl" ? HOW_TO_OPEN : "");
}

export async function carryOut(call: Call): Promise<S3Response> {
  checkDemands(call.request);
  const { handler, guarantee } = operationOf(call.request);
  const answer = await handler(call);
  return { ...answer, headers: { "x-qdfs-guarantee": guarantee, ...answer.headers } };
}

/** Whether the query changes the answer. S3 ignores other parameters, like the `?v=2` of a web page. */
export function isSelective({ query }: Pick<S3Request, "query">): boolean {
  const names = [...SUBRESOURCES, ...SELECTORS];
  return [...query.keys()].some((name) => names.includes(name) || name.startsWith("response-"));
}
