/** Words a refusal for the person at the web console. The logs keep the authorizer's reason, which is about policies. */
import { QdfsError } from "../../../core/base/errors.ts";
import { PermissionDenied } from "../../iam/decider.ts";
import { isRead } from "../../iam/policy/actions.ts";
import type { Rights } from "./call.ts";
import { type Need, onCreation, onFolder } from "./needs.ts";
import { bucketsInPolicies, foldersInPolicies } from "./policy-folders.ts";

const TRIED_MAX = 10;
const NAMED_MAX = 3;

const ACTIVITIES: Readonly<Partial<Record<Need["action"], string>>> = {
  GetObject: "download this file",
  PutObject: "store this file here",
  DeleteObject: "delete or move this file",
  DeleteObjectVersion: "delete files permanently here",
  AbortMultipartUpload: "cancel this upload",
  PutObjectAcl: "move or restore a public file",
  GetObjectTagging: "see or copy the tags of this file",
  PutObjectTagging: "set these tags",
  PutObjectLegalHold: "change the legal hold of this file",
  ListBucket: "see the files in this folder",
  ListBucketVersions: "see old versions or deleted files here",
  CreateBucket: "create a bucket of this name",
  DeleteBucket: "delete this bucket",
  PutBucketPolicy: "change who has access to this bucket",
};

export async function plainRefusal(rights: Rights, need: Need, cause: unknown): Promise<QdfsError> {
  const instead = await alternative(rights, need);
  const advice = instead === undefined ? "Ask" : `You can ${instead}, or ask`;
  // The missing permission may be one that the request only implies, such as that for tags.
  const { action, whyDenyApplies }: Partial<PermissionDenied> = cause instanceof PermissionDenied ? cause : {};
  const message = `You may not ${activityOf(need)}. ${advice} an administrator for access${action ? ` (s3:${action})` : ""}.`;
  const remark = whyDenyApplies === undefined ? "" : ` A Deny applies because ${whyDenyApplies}.`;
  return Object.assign(new QdfsError("ACCESS_DENIED", message + remark), { cause });
}

function activityOf({ action, bucket, key, version }: Need): string {
  if (action === "ListAllMyBuckets") return "see the list of buckets";
  if (bucket === "") return "use files outside the buckets";
  if (version) return isRead(action) ? "download or restore this version" : "delete this version permanently";
  return ACTIVITIES[action] ?? `${isRead(action) ? "see" : "change"} this setting of the ${key === "" ? "bucket" : "file"}`;
}

/** Names only what the authorizer allows, and tells nothing about what is stored. */
async function alternative(rights: Rights, need: Need): Promise<string | undefined> {
  const { action, bucket, key, isCreation } = need;
  if (action === "PutObject" && bucket !== "") {
    if (!isCreation && (await rights.allows({ ...need, isCreation: true }))) return "store it under a new name";
    const name = /[^/]*\/?$/.exec(key)?.[0];
    return await offer(rights, "store it in", [bucket], (folder) => ({ ...need, key: folder.slice(bucket.length + 2) + name }));
  }
  if (action !== "ListBucket" && action !== "ListAllMyBuckets") return undefined;
  const buckets = bucket === "" ? await bucketsInPolicies(rights) : [bucket];
  return (
    (await offer(rights, "open", buckets, (folder) => onFolder("ListBucket", folder))) ??
    (await offer(rights, "upload into", buckets, (folder) => onCreation(`${folder}file`)))
  );
}

/** The verb, followed by those folders of the user's policies in which the user has a permission. Undefined if there are none. */
async function offer(
  rights: Rights,
  verb: string,
  buckets: readonly string[],
  needIn: (folder: string) => Need,
): Promise<string | undefined> {
  const folders = await Promise.all(buckets.slice(0, TRIED_MAX).map((bucket) => foldersInPolicies(rights, bucket)));
  const allowed: string[] = [];
  for (const folder of folders.flat().slice(0, TRIED_MAX))
    if (await rights.allows(needIn(folder))) allowed.push(JSON.stringify(folder.slice(1, -1)));
  return allowed.length === 0 ? undefined : `${verb} ${allowed.slice(0, NAMED_MAX).join(" or ")}`;
}
