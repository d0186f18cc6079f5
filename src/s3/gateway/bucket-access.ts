/** Shows and changes who has access to a bucket: its policy, its public access block and its ownership controls. */
import { isUtf8 } from "node:buffer";
import { assert } from "../../base/errors.ts";
import { EVERY_KEY, EVERYBODY, POLICY_BYTES_MAX, parsePolicy } from "../../buckets/policy/parse.ts";
import { shownPolicy } from "../../buckets/policy/policies.ts";
import { type BucketSettings, OWNERSHIPS } from "../../buckets/settings.ts";
import { gathered } from "../piece-reader.ts";
import { S3Error } from "../s3-error.ts";
import { isTrue, oneOf } from "../values.ts";
import { xml } from "../xml.ts";
import type { Call, S3Response } from "./call.ts";

/** @throws S3Error NoSuchBucketPolicy */
async function policyInForce({ buckets, policies, owners, request: { bucket } }: Call) {
  const [settings, policy] = await Promise.all([buckets.require(bucket), policies.of(bucket)]);
  const shown = shownPolicy(bucket, settings, policy, policy !== undefined && owners.authorOf(policy) !== undefined);
  if (shown === undefined) throw new S3Error("NoSuchBucketPolicy", "The bucket has no policy.", { BucketName: bucket });
  return shown;
}

export async function getBucketPolicy(call: Call): Promise<S3Response> {
  return { headers: { "content-type": "application/json" }, body: (await policyInForce(call)).text };
}

export async function getPolicyStatus(call: Call): Promise<S3Response> {
  return { body: xml("PolicyStatus", { IsPublic: (await policyInForce(call)).isPublic }) };
}

export async function putBucketPolicy({ policies, owners, signer, request: { bucket }, payload }: Call): Promise<S3Response> {
  assert(signer !== undefined, "only a key may change a policy");
  const bytes = await gathered(payload().body, POLICY_BYTES_MAX);
  if (!isUtf8(bytes)) throw new S3Error("MalformedPolicy", "The policy is not UTF-8.");
  const text = new TextDecoder().decode(bytes);
  const policy = parsePolicy(text, bucket);
  // A mistyped name in a Deny would deny nothing.
  const principals = policy.statements.flatMap((statement) => [...statement.principals]);
  const unknown = principals.find((name) => name !== EVERYBODY && name !== EVERY_KEY && !owners.hasKeyNamed(name));
  if (unknown !== undefined) throw new S3Error("MalformedPolicy", `Invalid principal in policy: there is no key ${unknown}.`);
  await policies.replace(bucket, { ...policy, text }, signer.key.aliasOf ?? signer.key);
  return { status: 204 };
}

export async function deleteBucketPolicy({ policies, signer, request }: Call): Promise<S3Response> {
  assert(signer !== undefined, "only a key may change a policy");
  await policies.replace(request.bucket, undefined, signer.key);
  return { status: 204 };
}

export async function getPublicAccessBlock({ buckets, request }: Call): Promise<S3Response> {
  const { publicAccessBlock: block } = await buckets.require(request.bucket);
  if (block === undefined) throw new S3Error("NoSuchPublicAccessBlockConfiguration", "The bucket has no public access block.");
  const elements = {
    BlockPublicAcls: block.blockPublicAcls,
    IgnorePublicAcls: block.ignorePublicAcls,
    BlockPublicPolicy: block.blockPublicPolicy,
    RestrictPublicBuckets: block.restrictPublicBuckets,
  };
  return { body: xml("PublicAccessBlockConfiguration", elements) };
}

export async function putPublicAccessBlock({ buckets, request, by, document }: Call): Promise<S3Response> {
  const sent = await document();
  const is = (name: string): boolean => isTrue(name, sent.textOf(name));
  const publicAccessBlock = {
    blockPublicAcls: is("BlockPublicAcls"),
    ignorePublicAcls: is("IgnorePublicAcls"),
    blockPublicPolicy: is("BlockPublicPolicy"),
    restrictPublicBuckets: is("RestrictPublicBuckets"),
  };
  await buckets.changeEverywhere(request.bucket, () => ({ publicAccessBlock }), by);
  return {};
}

export async function deletePublicAccessBlock({ buckets, request, by }: Call): Promise<S3Response> {
  await buckets.changeEverywhere(request.bucket, () => ({ publicAccessBlock: undefined }), by);
  return { status: 204 };
}

export async function getOwnership({ buckets, request }: Call): Promise<S3Response> {
  const { ownership } = await buckets.require(request.bucket);
  if (ownership === undefined) throw new S3Error("OwnershipControlsNotFoundError", "The bucket has no ownership controls.");
  return { body: xml("OwnershipControls", { Rule: { ObjectOwnership: ownership } }) };
}

export async function putOwnership({ buckets, request, by, document }: Call): Promise<S3Response> {
  const ownership = oneOf("ObjectOwnership", (await document()).first("Rule")?.textOf("ObjectOwnership"), OWNERSHIPS);
  if (ownership === undefined) throw new S3Error("MalformedXML", "Ownership controls need a Rule with an ObjectOwnership.");
  const changed = ({ publicGrants }: BucketSettings) => {
    if (ownership !== "BucketOwnerEnforced" || !publicGrants?.isListed) return { ownership };
    throw new S3Error("InvalidBucketAclWithObjectOwnership", "A bucket with a public ACL cannot turn ACLs off.");
  };
  await buckets.changeEverywhere(request.bucket, changed, by);
  return {};
}

export async function deleteOwnership({ buckets, request, by }: Call): Promise<S3Response> {
  await buckets.changeEverywhere(request.bucket, () => ({ ownership: undefined }), by);
  return { status: 204 };
}
