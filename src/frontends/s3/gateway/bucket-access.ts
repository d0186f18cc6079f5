/** Shows and changes who has access to a bucket: its policy, its public access block and its ownership controls. */

import { isUtf8 } from "node:buffer";
import { assert } from "../../../core/base/errors.ts";
import {
  ignoresAclsByOption,
  shownBlock,
  withBlock,
  withIgnoredAcls,
  withOwnership,
} from "../../../core/bucket-settings/acl-consent.ts";
import { type BucketSettings, OWNERSHIPS } from "../../../core/bucket-settings/settings.ts";
import { openedByAcls } from "../../buckets/public-acls.ts";
import type { CallerContext } from "../../iam/condition-values.ts";
import { grantsOf, limitedUser, requireMayGrant, requireMayRemove } from "../../iam/no-widening.ts";
import { LISTINGS, OBJECT_READS } from "../../iam/policy/actions.ts";
import { EVERY_KEY, EVERYBODY, POLICY_BYTES_MAX, parsePolicy } from "../../iam/policy/parse.ts";
import { type EditBase, type SentPolicy, type StoredPolicy, shownPolicy } from "../../iam/policy/policies.ts";
import { policyWarnings } from "../../iam/policy/warnings.ts";
import { isExternalPrincipal } from "../../iam/provider-roles.ts";
import type { Signer } from "../../iam/sessions.ts";
import { isPersonName } from "../../iam/users/ldap-people.ts";
import { NO_USERS, type Users } from "../../iam/users/model.ts";
import { readAll } from "../../s3-protocol/piece-reader.ts";
import { S3Error } from "../../s3-protocol/s3-error.ts";
import { noSuchKey } from "../../s3-protocol/secrets.ts";
import { isTrue, oneOf } from "../../s3-protocol/values.ts";
import { xml } from "../../s3-protocol/xml.ts";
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

export async function putBucketPolicy(call: Call): Promise<S3Response> {
  const { owners, callers, payload } = call;
  const bytes = await readAll(payload().body, POLICY_BYTES_MAX);
  // A user may have held back the body until it lost its rights.
  if (call.signer?.caller.kind === "user") await (await call.currentAuthorizer()).permit();
  if (!isUtf8(bytes)) throw new S3Error("MalformedPolicy", "The policy is not UTF-8.");
  const known = {
    hasKeyNamed: (name: string) => owners.hasKeyNamed(name),
    requireCurrentKeys: () => owners.requireCurrentKeys(),
    users: async () => (await callers.users()).users,
  };
  const text = new TextDecoder().decode(bytes);
  const policy = await checkedPolicy(text, call.request.bucket, known);
  if (call.record !== undefined) call.record.value = text;
  return await replacePolicy(call, policy);
}

/** The names that a policy may use as principals. */
interface KnownPrincipals {
  hasKeyNamed(name: string): boolean;
  requireCurrentKeys(): Promise<void>;
  users(): Promise<Users>;
}

/** Parses a policy that is about to be stored. @throws BucketError, S3Error: MalformedPolicy */
export async function checkedPolicy(text: string, bucket: string, known: KnownPrincipals): Promise<SentPolicy> {
  const policy = parsePolicy(text, bucket);
  // A mistyped name in a Deny would deny nothing.
  const principals = policy.statements.flatMap((statement) => [...statement.principals]);
  const others = principals.filter((name) => name !== EVERYBODY && name !== EVERY_KEY && !known.hasKeyNamed(name));
  const all = others.length === 0 ? NO_USERS : await known.users();
  const missing = others.filter((name) => !all.users.has(name) && !isExternalPrincipal(all, name));
  if (missing.length > 0) await known.requireCurrentKeys();
  const unknown = missing.find((name) => !known.hasKeyNamed(name));
  if (unknown?.includes("=")) {
    const form = isPersonName(unknown)
      ? "ldap=NAME needs a percent-encoded name"
      : "PROVIDER=SUBJECT needs a configured provider, and a percent-encoded subject";
    throw new S3Error("MalformedPolicy", `Invalid principal in policy: there is no key ${unknown}. ${form}.`);
  }
  if (unknown !== undefined)
    throw new S3Error("MalformedPolicy", `Invalid principal in policy: there is no key ${unknown}, and no user of that name.`);
  const newestUserMs = Math.max(0, ...others.map((name) => all.users.get(name)?.createdAtMs ?? 0));
  return { ...policy, text, newestUserMs };
}

/**
 * MinIO has no ACLs, so its clients make a bucket private by deleting its policy, as `mc anonymous set none` does. For them, this
 * also disables the public ACLs, until `--public-acls honor` enables them again. Amazon's clients expect ACLs to stay.
 */
export async function deleteBucketPolicy(call: Call): Promise<S3Response> {
  const { buckets, request, by } = call;
  const answer = await replacePolicy(call, undefined);
  const meansPrivate = request.headers.get("user-agent")?.startsWith("MinIO ");
  if (meansPrivate && openedByAcls(await buckets.requireCurrent(request.bucket)) !== undefined)
    await buckets.changeEverywhere(request.bucket, (old) => withIgnoredAcls(old, true), by);
  return answer;
}

async function replacePolicy(call: Call, policy: SentPolicy | undefined): Promise<S3Response> {
  const { policies, owners, signer, authorizer, request, by } = call;
  assert(signer !== undefined, "only a signed request may change a policy");
  await storePolicy({ policies, owners, caller: signer.caller, context: authorizer.context, by }, request.bucket, policy);
  // S3 has no field for warnings.
  for (const why of policy ? policyWarnings(`the policy of the bucket ${request.bucket}`, policy) : [])
    call.runtime.log.warn("a policy was stored with a warning", { by, why });
  return { status: 204 };
}

interface PolicyChange extends Pick<Call, "policies" | "owners" | "by"> {
  readonly caller: Signer["caller"];
  /** May be undefined if the caller is a key. */
  readonly context: CallerContext | undefined;
}

/** Stores a policy in the caller's name. Undefined removes it. @throws S3Error AccessDenied: it would widen a user's rights */
export async function storePolicy(
  change: PolicyChange,
  bucket: string,
  policy: SentPolicy | undefined,
  base?: EditBase,
): Promise<void> {
  const { policies, owners, caller, context, by } = change;
  if (caller.kind !== "user") return await policies.replace(bucket, policy, caller, undefined, base);
  assert(context !== undefined, "the rights of a user are known");
  requireMayGrant(context, grantsOf(bucket, policy));
  if (owners.usersAccount === undefined) throw noSuchKey(caller.name);
  const check = (replaced: StoredPolicy | undefined) => requireMayRemove(context, replaced);
  await policies.replace(bucket, policy, owners.usersAccount, { id: caller.user.id, by, check }, base);
}

/**
 * The public access block and the ownership can keep ACLs and a public policy from applying. So a user that changes them must
 * have the rights that it may thereby open. @throws S3Error AccessDenied
 */
async function requireMayUnblock({ authorizer, policies, request: { bucket } }: Call): Promise<void> {
  if (limitedUser(authorizer.context) === undefined) return;
  const policy = await policies.of(bucket);
  const byAcls = [...OBJECT_READS, ...LISTINGS].map((action) => ({ action, bucket }));
  requireMayGrant(authorizer.context, [...byAcls, ...grantsOf(bucket, policy)]);
  requireMayRemove(authorizer.context, policy);
}

/**
 * Overruling `--public-acls ignore` needs the right to publish by a policy. So does a user from MinIO, where only a policy can
 * publish data. @throws S3Error AccessDenied
 */
async function requireMayHonorAcls({ authorizer, buckets, request: { bucket } }: Call): Promise<void> {
  if (ignoresAclsByOption(await buckets.requireCurrent(bucket)) || authorizer.isMinioUser)
    await authorizer.require({ action: "PutBucketPolicy", bucket, key: "" });
}

export async function getPublicAccessBlock({ buckets, request }: Call): Promise<S3Response> {
  const block = shownBlock(await buckets.requireCurrent(request.bucket));
  if (block === undefined) throw new S3Error("NoSuchPublicAccessBlockConfiguration", "The bucket has no public access block.");
  const elements = {
    BlockPublicAcls: block.blockPublicAcls,
    IgnorePublicAcls: block.ignorePublicAcls,
    BlockPublicPolicy: block.blockPublicPolicy,
    RestrictPublicBuckets: block.restrictPublicBuckets,
  };
  return { body: xml("PublicAccessBlockConfiguration", elements) };
}

export async function putPublicAccessBlock(call: Call): Promise<S3Response> {
  const { buckets, request, by, document } = call;
  const sent = await document();
  const is = (name: string): boolean => isTrue(name, sent.textOf(name));
  const publicAccessBlock = {
    blockPublicAcls: is("BlockPublicAcls"),
    ignorePublicAcls: is("IgnorePublicAcls"),
    blockPublicPolicy: is("BlockPublicPolicy"),
    restrictPublicBuckets: is("RestrictPublicBuckets"),
  };
  if (!publicAccessBlock.ignorePublicAcls) await requireMayHonorAcls(call);
  if (Object.values(publicAccessBlock).includes(false)) await requireMayUnblock(call);
  await buckets.changeEverywhere(request.bucket, (old) => withBlock(old, publicAccessBlock), by);
  return {};
}

export async function deletePublicAccessBlock(call: Call): Promise<S3Response> {
  const { buckets, request, by } = call;
  await requireMayUnblock(call);
  await requireMayHonorAcls(call);
  await buckets.changeEverywhere(request.bucket, (old) => withBlock(old, undefined), by);
  return { status: 204 };
}

export async function getOwnership({ buckets, request }: Call): Promise<S3Response> {
  const { ownership } = await buckets.require(request.bucket);
  if (ownership === undefined) throw new S3Error("OwnershipControlsNotFoundError", "The bucket has no ownership controls.");
  return { body: xml("OwnershipControls", { Rule: { ObjectOwnership: ownership } }) };
}

export async function putOwnership(call: Call): Promise<S3Response> {
  const { buckets, request, by, document } = call;
  const ownership = oneOf("ObjectOwnership", (await document()).first("Rule")?.textOf("ObjectOwnership"), OWNERSHIPS);
  if (ownership === undefined) throw new S3Error("MalformedXML", "Ownership controls need a Rule with an ObjectOwnership.");
  if (ownership !== "BucketOwnerEnforced") await requireMayUnblock(call);
  const changed = (old: BucketSettings) => {
    if (ownership !== "BucketOwnerEnforced" || !old.publicGrants?.isListed) return withOwnership(old, ownership);
    throw new S3Error("InvalidBucketAclWithObjectOwnership", "A bucket with a public ACL cannot turn ACLs off.");
  };
  await buckets.changeEverywhere(request.bucket, changed, by);
  return {};
}

export async function deleteOwnership(call: Call): Promise<S3Response> {
  const { buckets, request, by } = call;
  await requireMayUnblock(call);
  await buckets.changeEverywhere(request.bucket, (old) => withOwnership(old, undefined), by);
  return { status: 204 };
}
