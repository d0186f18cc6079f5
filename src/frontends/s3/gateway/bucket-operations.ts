/** Creates, lists and deletes buckets. */

import { withOwnership } from "../../../core/bucket-settings/acl-consent.ts";
import { OWNERSHIPS } from "../../../core/bucket-settings/settings.ts";
import { isOpen } from "../../../core/cluster/accounts.ts";
import { endingOfGrants, type Occasion } from "../../iam/grants/ending.ts";
import { requireMayRemove } from "../../iam/no-widening.ts";
import { OWNER } from "../../s3-protocol/attributes.ts";
import { XmlNode } from "../../s3-protocol/parse-xml.ts";
import { invalidValue, refused, type S3Code, S3Error } from "../../s3-protocol/s3-error.ts";
import { header } from "../../s3-protocol/target.ts";
import { isTrue, oneOf } from "../../s3-protocol/values.ts";
import { xml } from "../../s3-protocol/xml.ts";
import { publishes } from "./acl.ts";
import type { Call, Handler, S3Response } from "./call.ts";
import { limitIn, nameInToken, tokenOf } from "./listing.ts";
import { bucketTagsIn } from "./tags.ts";

const BUCKETS_LISTED_MAX = 10_000;

/** Accepts any location constraint, because a cluster has only one location. */
export async function createBucket(call: Call): Promise<S3Response> {
  const { buckets, request, by } = call;
  const { bucket } = request;
  const namespace = oneOf("x-amz-bucket-namespace", header(call, "x-amz-bucket-namespace"), ["global", "account-regional"]);
  // That namespace promises that no other account can ever take the bucket's name.
  if (namespace === "account-regional") throw refused("the bucket namespace account-regional", " Use the namespace global.");
  const ownership = oneOf("x-amz-object-ownership", header(call, "x-amz-object-ownership"), OWNERSHIPS);
  // A new bucket ignores a public ACL, so this only refuses an invalid one.
  publishes(call, header(call, "x-amz-acl"), { ownership });
  const hasLock = isTrue("x-amz-bucket-object-lock-enabled", header(call, "x-amz-bucket-object-lock-enabled"));
  const tags = (await call.document(new XmlNode(""))).first("Tags");
  if (tags?.first("Tag") !== undefined) await call.authorizer.require({ action: "TagResource", bucket, key: "" });
  const settings = { ...(ownership && withOwnership({}, ownership)), tags: tags && bucketTagsIn(tags) };
  await buckets.create(bucket, by, hasLock, settings, () => endGrants(call, "creation"));
  return { headers: { location: `/${bucket}` } };
}

export async function headBucket({ buckets, region, request: { bucket } }: Call): Promise<S3Response> {
  await buckets.require(bucket);
  return { headers: { "x-amz-bucket-region": region } };
}

/** S3 returns an empty name for us-east-1. */
export async function getLocation(call: Call): Promise<S3Response> {
  await headBucket(call);
  return { body: xml("LocationConstraint", call.region === "us-east-1" ? "" : call.region) };
}

export async function deleteBucket(call: Call): Promise<S3Response> {
  const { buckets, policies, authorizer, by } = call;
  const { bucket } = call.request;
  // Deleting a bucket also deletes its policy, which requires the permission to change policies.
  const policy = await policies.of(bucket);
  if (policy !== undefined) await authorizer.requirePolicyRight(bucket);
  requireMayRemove(authorizer.context, policy);
  await buckets.remove(bucket, by, () => endGrants(call, "deletion"));
  return { status: 204 };
}

/** The gateway does this with the account of the users, because the caller need not be allowed to manage them. */
async function endGrants({ callers: { register }, owners, request, by }: Call, occasion: Occasion): Promise<void> {
  if (register === undefined) return;
  const ending = await endingOfGrants(owners.gateway.client, (await register.read()).users, request.bucket, occasion);
  const isS3Key = (name: string): boolean => owners.hasKeyNamed(name);
  if (ending !== undefined) await register.change(ending, { isS3Key, ...(isOpen(owners.gateway.client.map) && { by }) });
}

export async function listBuckets(call: Call): Promise<S3Response> {
  const { query } = call.request;
  const prefix = query.get("prefix");
  const limit = query.has("max-buckets") ? limitIn(call, "max-buckets", BUCKETS_LISTED_MAX) : Number.POSITIVE_INFINITY;
  if (limit === 0) throw invalidValue("max-buckets", "0");
  const after = nameInToken(call) ?? "";
  const isOwnRegion = (query.get("bucket-region") ?? call.region) === call.region;
  const accepts = (name: string): boolean => isOwnRegion && name.startsWith(prefix ?? "");
  const found = await call.authorizer.visibleBuckets({ after, limit: limit + 1, accepts, namesOnly: true });
  const page = found.slice(0, limit);
  const last = found.length > limit ? page.at(-1) : undefined;
  const Bucket = page.map(({ name, createdAtMs }) => ({
    Name: name,
    CreationDate: new Date(createdAtMs).toISOString(),
    BucketRegion: call.region,
  }));
  const result = { Owner: OWNER, Buckets: { Bucket }, Prefix: prefix, ContinuationToken: last && tokenOf(last.name) };
  return { body: xml("ListAllMyBucketsResult", result) };
}

/** A handler that returns the same XML document for every existing bucket. */
export function always(name: string, content: Parameters<typeof xml>[1]): Handler {
  return async (call) => {
    await headBucket(call);
    return { body: xml(name, content) };
  };
}

/** A handler for a setting that no bucket can have: it fails with `code` if the bucket exists. */
export function unset(code: S3Code): Handler {
  return async (call) => {
    await headBucket(call);
    throw new S3Error(code, "The bucket has no such setting.");
  };
}
