/**
 * Access control lists (ACLs). Two are supported: `private`, where only the owner has access, and `public-read`, where everybody
 * may also read the object or list the bucket. An object's public ACL is a stored header that holds the ID of the bucket's public
 * grants; it stops applying when those grants are revoked.
 */

import type { FileVersion } from "../../client/types.ts";
import { aclsInForce, type BucketSettings } from "../../core/bucket-settings/settings.ts";
import { OWNER, PUBLIC_ACL } from "./attributes.ts";
import type { XmlNode } from "./parse-xml.ts";
import { refused, S3Error } from "./s3-error.ts";
import { xml } from "./xml.ts";

export const PUBLIC_READ = "public-read";
/** The canned ACLs that give access only to the owner. An object always has the same owner as its bucket. */
const OWNER_ONLY = ["private", "bucket-owner-full-control", "bucket-owner-read"];
const ALL_USERS = "http://acs.amazonaws.com/groups/global/AllUsers";
const ONLY_THESE = " The ACLs are private and public-read. A bucket policy can grant more.";

const grantee = (type: string): string => `Grantee xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance" xsi:type="${type}"`;

export function aclXml(isPublic: boolean): string {
  const everybody = isPublic ? { [grantee("Group")]: { URI: ALL_USERS }, Permission: "READ" } : undefined;
  const Grant = [{ [grantee("CanonicalUser")]: OWNER, Permission: "FULL_CONTROL" }, everybody];
  return xml("AccessControlPolicy", { Owner: OWNER, AccessControlList: { Grant } });
}

export function isPublicObject(settings: BucketSettings, { headers }: FileVersion): boolean {
  return headers[PUBLIC_ACL] !== undefined && headers[PUBLIC_ACL] === aclsInForce(settings)?.id;
}

/** The name of the canned ACL that matches an ACL document. @throws S3Error NotImplemented: none matches */
export function cannedAclIn(document: XmlNode): string {
  const grants = (document.first("AccessControlList")?.all("Grant") ?? []).map((grant) => {
    const named = grant.first("Grantee")?.children.filter(({ name, text }) => name !== "DisplayName" && text !== "") ?? [];
    return [...named.map(({ text }) => text), grant.textOf("Permission")].join(" ");
  });
  const everybody = `${ALL_USERS} READ`;
  const isKnown = grants.every((grant) => grant === everybody || grant === `${OWNER.ID} FULL_CONTROL`);
  if (!isKnown || (document.first("Owner")?.textOf("ID") ?? OWNER.ID) !== OWNER.ID)
    throw refused("other owners and grants", ONLY_THESE);
  return grants.includes(everybody) ? PUBLIC_READ : "private";
}

/**
 * Whether the canned ACL is `public-read`.
 * @throws S3Error NotImplemented; AccessDenied, AccessControlListNotSupported: the bucket forbids it
 */
export function isPublicAcl(acl: string | undefined, { ownership, publicAccessBlock }: Partial<BucketSettings>): boolean {
  if (OWNER_ONLY.includes(acl || "private")) return false;
  if (acl !== PUBLIC_READ) throw refused(`x-amz-acl: ${acl}`, ONLY_THESE);
  if (ownership === "BucketOwnerEnforced") throw new S3Error("AccessControlListNotSupported", "The bucket does not allow ACLs.");
  if (publicAccessBlock?.blockPublicAcls)
    throw new S3Error("AccessDenied", "The public access block of the bucket forbids a public ACL.");
  return true;
}
