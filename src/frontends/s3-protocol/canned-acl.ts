/**
 * Access control lists (ACLs). Two are supported: `private`, where only the owner has access, and `public-read`, where everybody
 * may also read the object or list the bucket. An object's public ACL is a stored header that holds the ID of the bucket's public
 * grants; it stops applying when those grants are revoked.
 */

import type { FileVersion } from "../../client/types.ts";
import { aclsInForce, type BucketSettings } from "../../core/bucket-settings/settings.ts";
import { OWNER, PUBLIC_ACL } from "./attributes.ts";
import type { XmlNode } from "./parse-xml.ts";
import type { S3Request } from "./request.ts";
import { invalidValue, refused, S3Error } from "./s3-error.ts";
import { type XmlElements, xml } from "./xml.ts";

export const PUBLIC_READ = "public-read";
export const GRANT_READ = "x-amz-grant-read";
export const GRANT_HEADERS: readonly string[] = ["full-control", "read", "read-acp", "write", "write-acp"].map(
  (permission) => `x-amz-grant-${permission}`,
);
/** The canned ACLs that give access only to the owner. An object always has the same owner as its bucket. */
const OWNER_ONLY = ["private", "bucket-owner-full-control", "bucket-owner-read"];
const ALL_USERS = "http://acs.amazonaws.com/groups/global/AllUsers";
/** A grant to one of these groups makes an ACL public. */
const PUBLIC_GROUPS = [ALL_USERS, "http://acs.amazonaws.com/groups/global/AuthenticatedUsers"];
/** The canned ACLs that grant access to a service of Amazon. */
const FOR_SERVICES: readonly unknown[] = ["aws-exec-read", "log-delivery-write"];
const ONLY_THESE = " The ACLs are private and public-read. A bucket policy can grant more.";

/** The refusal of a public ACL other than `public-read`. In a bucket that blocks public ACLs, `blockedAcl` takes its place. */
export class UnsupportedPublicAcl extends S3Error {
  constructor(what: string, hint = ONLY_THESE) {
    super("NotImplemented", refused(what, hint).message);
  }
}

export function blockedAcl(): S3Error {
  return new S3Error("AccessDenied", "The public access block of the bucket forbids a public ACL.");
}

function unsupportedGrants(what: string, grants: readonly string[]): S3Error {
  const isPublic = grants.some((grant) => PUBLIC_GROUPS.some((group) => grant.includes(group)));
  return isPublic ? new UnsupportedPublicAcl(what) : refused(what, ONLY_THESE);
}

/**
 * Amazon's libraries read the type from the attribute, and minio-java also requires it as an element. That element comes first,
 * because s3cmd takes the last one, other than DisplayName, for the identity.
 */
function grantee(Type: string, identity: XmlElements): XmlElements {
  return { [`Grantee xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance" xsi:type="${Type}"`]: { Type, ...identity } };
}

export function aclXml(isPublic: boolean): string {
  const everybody = isPublic ? { ...grantee("Group", { URI: ALL_USERS }), Permission: "READ" } : undefined;
  const Grant = [{ ...grantee("CanonicalUser", OWNER), Permission: "FULL_CONTROL" }, everybody];
  return xml("AccessControlPolicy", { Owner: OWNER, AccessControlList: { Grant } });
}

export function isOwnerOnly(acl: string | undefined): boolean {
  return OWNER_ONLY.includes(acl || "private");
}

export function isPublicObject(settings: BucketSettings, { headers }: Pick<FileVersion, "headers">): boolean {
  return headers[PUBLIC_ACL] !== undefined && headers[PUBLIC_ACL] === aclsInForce(settings)?.id;
}

/** The name of the canned ACL that matches an ACL document. @throws S3Error NotImplemented: none matches */
export function cannedAclIn(document: XmlNode): string {
  const grants = (document.first("AccessControlList")?.all("Grant") ?? []).map((grant) => {
    const named =
      grant.first("Grantee")?.children.filter(({ name, text }) => !["DisplayName", "Type"].includes(name) && text !== "") ?? [];
    return [...named.map(({ text }) => text), grant.textOf("Permission")].join(" ");
  });
  const everybody = `${ALL_USERS} READ`;
  const isKnown = grants.every((grant) => grant === everybody || grant === `${OWNER.ID} FULL_CONTROL`);
  if (!isKnown || (document.first("Owner")?.textOf("ID") ?? OWNER.ID) !== OWNER.ID)
    throw unsupportedGrants("other owners and grants", grants);
  return grants.includes(everybody) ? PUBLIC_READ : "private";
}

/**
 * If the request has its ACL in `x-amz-grant-*` headers, adds the `x-amz-acl` that means the same. The rights and conditions for
 * a public ACL then apply to both forms.
 * @throws S3Error InvalidRequest; NotImplemented: no canned ACL matches
 */
export function withAclOfGrants(request: S3Request): S3Request {
  const { headers } = request;
  if (!GRANT_HEADERS.some((name) => headers.has(name))) return request;
  if (headers.get("x-amz-acl")) throw new S3Error("InvalidRequest", "A request has x-amz-acl or x-amz-grant headers, not both.");
  let acl = "private";
  for (const name of GRANT_HEADERS) {
    for (const sent of headers.get(name)?.split(",") ?? []) {
      // Policies see the header as it was sent, so the grantee itself must have only one spelling.
      const named = sent.trim().replace(/^(id|uri)="(.*)"$/, "$1=$2");
      if (name === GRANT_READ && named === `uri=${ALL_USERS}`) acl = PUBLIC_READ;
      else if (named !== `id=${OWNER.ID}`)
        throw unsupportedGrants(
          `this grantee in ${name}`,
          GRANT_HEADERS.map((one) => headers.get(one) ?? ""),
        );
    }
  }
  return { ...request, headers: new Map(headers).set("x-amz-acl", acl) };
}

/**
 * Whether the canned ACL is `public-read`.
 * @throws S3Error InvalidArgument, NotImplemented; AccessDenied, AccessControlListNotSupported: the bucket forbids it
 */
export function isPublicAcl(acl: string | undefined, { ownership, publicAccessBlock }: Partial<BucketSettings>): boolean {
  if (isOwnerOnly(acl)) return false;
  if (FOR_SERVICES.includes(acl)) throw refused(`x-amz-acl: ${acl}`, ONLY_THESE);
  if (acl !== PUBLIC_READ) throw invalidValue("x-amz-acl", acl ?? "", ONLY_THESE);
  if (ownership === "BucketOwnerEnforced") throw new S3Error("AccessControlListNotSupported", "The bucket does not allow ACLs.");
  if (publicAccessBlock?.blockPublicAcls) throw blockedAcl();
  return true;
}
