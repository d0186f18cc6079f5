/** Access control lists. Every bucket and object has the same one: its owner may do everything. */

import { OWNER } from "../facts.ts";
import { XmlNode } from "../parse-xml.ts";
import { refused, S3Error } from "../s3-error.ts";
import { xml } from "../xml.ts";
import { type Call, header, type S3Response, targetOf } from "./call.ts";
import { requiredVersion } from "./versions.ts";

/** With these, only the owner has access. An object always has the same owner as its bucket. */
const OWNER_ONLY = ["private", "bucket-owner-full-control", "bucket-owner-read"];
const GRANTEE = 'Grantee xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance" xsi:type="CanonicalUser"';
const ACL = { Owner: OWNER, AccessControlList: { Grant: { [GRANTEE]: OWNER, Permission: "FULL_CONTROL" } } };

/** A hint for people who want to make a bucket public. */
export const HOW_TO_OPEN = " `qdfs bucket set NAME --public read` lets everybody read a bucket.";

/** @throws S3Error NotImplemented: the request gives others access */
export function requireOwnerOnly(call: Call): void {
  const acl = header(call, "x-amz-acl") || "private";
  if (!OWNER_ONLY.includes(acl)) throw refused(`x-amz-acl: ${acl}`, HOW_TO_OPEN);
}

export async function getBucketAcl(call: Call): Promise<S3Response> {
  await call.buckets.require(call.request.bucket);
  return { body: xml("AccessControlPolicy", ACL) };
}

export async function getObjectAcl(call: Call): Promise<S3Response> {
  await requiredVersion(call, targetOf(call));
  return { body: xml("AccessControlPolicy", ACL) };
}

export async function putBucketAcl(call: Call): Promise<S3Response> {
  await call.buckets.require(call.request.bucket);
  return await putAcl(call);
}

export async function putObjectAcl(call: Call): Promise<S3Response> {
  await requiredVersion(call, targetOf(call));
  return await putAcl(call);
}

/** Accepts only the list that is in force. */
async function putAcl(call: Call): Promise<S3Response> {
  requireOwnerOnly(call);
  const none = new XmlNode("");
  const sent = await call.document(none);
  if (sent === none && header(call, "x-amz-acl") === undefined)
    throw new S3Error("MalformedXML", "The request needs an access control list, or the header x-amz-acl.");
  const grants = sent.first("AccessControlList")?.all("Grant") ?? [];
  const isOwners = (grant: XmlNode) =>
    grant.first("Grantee")?.textOf("ID") === OWNER.ID && grant.textOf("Permission") === "FULL_CONTROL";
  if (!grants.every(isOwners) || (sent.first("Owner")?.textOf("ID") ?? OWNER.ID) !== OWNER.ID)
    throw refused("other owners and grants", HOW_TO_OPEN);
  return {};
}
