/** The operations on access control lists (canned-acl.ts). */

import { ignoreFailure } from "../../../core/base/errors.ts";
import { shellCommand } from "../../../core/base/shell.ts";
import { asQdfsError } from "../../../core/bucket-settings/bucket-error.ts";
import { aclsInForce, type BucketSettings, withGrants } from "../../../core/bucket-settings/settings.ts";
import type { Buckets } from "../../buckets/buckets.ts";
import { permissionFor } from "../../iam/needs.ts";
import { LISTINGS, OBJECT_READS } from "../../iam/policy/actions.ts";
import { PUBLIC_ACL } from "../../s3-protocol/attributes.ts";
import {
  aclXml,
  blockedAcl,
  cannedAclIn,
  isOwnerOnly,
  isPublicAcl,
  isPublicObject,
  PUBLIC_READ,
  UnsupportedPublicAcl,
} from "../../s3-protocol/canned-acl.ts";
import { XmlNode } from "../../s3-protocol/parse-xml.ts";
import { S3Error } from "../../s3-protocol/s3-error.ts";
import { header, targetOf } from "../../s3-protocol/target.ts";
import type { Call, S3Response } from "./call.ts";
import { versionHeaders } from "./versioning.ts";
import { amendObject, requiredVersion } from "./versions.ts";

/** Placeholder for the empty body of a request whose ACL is in the `x-amz-acl` header. */
export const NO_DOCUMENT = new XmlNode("");
/** MinIO ignores these public ACLs, too. They are refused where they would have to take effect. */
const UNSUPPORTED_ACLS: readonly unknown[] = ["public-read-write", "authenticated-read"];
const IGNORE_HINT =
  " Use private or public-read, or let the bucket ignore all public ACLs: qdfs bucket set BUCKET --public-acls ignore";

/** Whether the ACL is public, and is to be stored as such. @throws S3Error as isPublicAcl */
export function publishes({ authorizer }: Call, acl: string | undefined, settings: Partial<BucketSettings>): boolean {
  const isDiscarded = authorizer.discardsPublicAcl(settings);
  const isUnsupported = UNSUPPORTED_ACLS.includes(acl);
  if (isUnsupported && !isDiscarded) throw new UnsupportedPublicAcl(`x-amz-acl: ${acl}`, IGNORE_HINT);
  return isPublicAcl(isUnsupported ? PUBLIC_READ : acl, settings) && !isDiscarded;
}

/** As `publishes`, for a request that only sets an ACL, and so must not succeed without storing it. */
function publishesExplicitly(call: Call, acl: string, settings: BucketSettings): boolean {
  if (publishes(call, acl, settings)) return true;
  if (acl !== PUBLIC_READ && !UNSUPPORTED_ACLS.includes(acl)) return false;
  const command = shellCommand`qdfs bucket set ${call.request.bucket} --public-acls honor`;
  const amazon = "set its ownership controls to BucketOwnerPreferred and lift its public access block";
  throw new S3Error(
    "AccessControlListNotSupported",
    `The bucket does not allow public ACLs. To allow them, ${amazon}, or run: ${command}`,
  );
}

/**
 * Reports an unsupported public ACL as blocked if the bucket blocks all of them. Some are refused before its settings are read.
 */
export async function asBlockedAcl(error: unknown, buckets: Buckets, bucket: string): Promise<unknown> {
  if (!(error instanceof UnsupportedPublicAcl)) return error;
  const settings = await buckets.settings(bucket).catch((failure: unknown) => ignoreFailure(asQdfsError(failure)));
  return settings?.publicAccessBlock?.blockPublicAcls ? blockedAcl() : error;
}

/**
 * The header to store with a new object if its ACL is public. The first public object in a bucket takes a second longer, because
 * all gateways must learn of the changed bucket settings.
 */
export async function aclHeaders(
  call: Call,
  settings: BucketSettings,
  acl = header(call, "x-amz-acl"),
): Promise<Record<string, string>> {
  if (!publishes(call, acl, settings)) return {};
  const { buckets, request, by, random } = call;
  const { publicGrants } = settings.publicGrants?.byObjects
    ? settings
    : await buckets.changeEverywhere(request.bucket, (old) => withGrants(old, { byObjects: true }, random.hex(16)), by);
  return { [PUBLIC_ACL]: publicGrants?.id ?? "" };
}

/** @throws S3Error MalformedXML, InvalidRequest, NotImplemented */
async function wantedAcl(call: Call): Promise<string> {
  const [sent, named] = [await call.document(NO_DOCUMENT), header(call, "x-amz-acl")];
  if (sent === NO_DOCUMENT && named !== undefined) return named;
  if (sent === NO_DOCUMENT)
    throw new S3Error("MalformedXML", "The request needs an access control list, or the header x-amz-acl.");
  if (named !== undefined)
    throw new S3Error("InvalidRequest", "A request has an access control list or the header x-amz-acl, not both.");
  return cannedAclIn(sent);
}

export async function getBucketAcl({ buckets, request }: Call): Promise<S3Response> {
  return { body: aclXml(aclsInForce(await buckets.require(request.bucket))?.isListed === true) };
}

export async function putBucketAcl(call: Call): Promise<S3Response> {
  const { buckets, request, by, random } = call;
  const settings = await buckets.requireCurrent(request.bucket);
  const acl = await wantedAcl(call);
  const isPublic = publishesExplicitly(call, acl, settings);
  if (isPublic) await call.authorizer.requireMayPublish(LISTINGS.map((action) => ({ action, bucket: request.bucket })));
  const changed = (old: BucketSettings) => withGrants(old, { isListed: publishesExplicitly(call, acl, old) }, random.hex(16));
  if (isPublic || settings.publicGrants?.isListed) await buckets.changeEverywhere(request.bucket, changed, by);
  return {};
}

export async function getObjectAcl(call: Call): Promise<S3Response> {
  const version = await requiredVersion(call, targetOf(call));
  return { body: aclXml(isPublicObject(await call.buckets.require(call.request.bucket), version)) };
}

export async function putObjectAcl(call: Call): Promise<S3Response> {
  const acl = await wantedAcl(call);
  const version = await requiredVersion(call, targetOf(call));
  const { bucket, key } = call.request;
  const settings = await call.buckets.require(bucket);
  if (call.authorizer.mustKeepAcl) {
    // A public ACL that the bucket ignores for now would apply again later, so such an object does not count as private.
    const hasPublicAcl = isPublicObject({ ...settings, publicAccessBlock: undefined, ownership: undefined }, version);
    if (isOwnerOnly(acl) && !hasPublicAcl) return { headers: versionHeaders(settings.versioned, version) };
    await call.authorizer.require(permissionFor("PutObjectAcl", targetOf(call)));
  }
  if (publishesExplicitly(call, acl, settings))
    await call.authorizer.requireMayPublish(OBJECT_READS.map((action) => ({ action, bucket, key })));
  const headers = await aclHeaders(call, settings, acl);
  return { headers: await amendObject(call, { [PUBLIC_ACL]: "", ...headers }) };
}
