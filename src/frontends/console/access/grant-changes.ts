/**
 * Stores grants. A user or a group gets one named policy for each, such as `read-photos-2024`, so that no document that others
 * share is ever edited. A service account has only one policy, which gets the statements.
 */

import { typedFolder } from "../../../core/base/typed-path.ts";
import type { FolderGrant } from "../../../core/views/reach.ts";
import { bucketOf } from "../../buckets/bucket-name.ts";
import { grantsIn, NO_ACCESS, withGrant } from "../../iam/grants/statements.ts";
import { grantNamed, grantOfPolicy, removeIfUnused } from "../../iam/grants/stored.ts";
import { type Owner, requireVisible, updateAs } from "../../iam/service-accounts.ts";
import * as changes from "../../iam/users/changes.ts";
import { type AnyHolder, attachTo, policiesOf } from "../../iam/users/holders.ts";
import { isSamePolicy, policyNamed } from "../../iam/users/named-policies.ts";
import type { ConsoleRequest } from "../requests/call.ts";
import { changedMeanwhile, fieldError, fingerprintOf, type SentFields } from "../requests/fields.ts";
import { folderMistake } from "../requests/mistyped.ts";

/** Folders whose names have no ASCII letters all give a policy the same name. Beyond this count, a digest tells them apart. */
const NAMESAKES_MAX = 9;

interface WantedGrant {
  readonly path: string;
  /** Undefined removes the grant. */
  readonly level: "read" | "write" | undefined;
}

/**
 * Parses the fields of a form. Except for the level `none`, the bucket must exist, and is marked as having grants.
 * @throws QdfsError BAD_USAGE
 */
export async function wantedGrant(
  request: ConsoleRequest,
  { path: typed = "", level = "read" }: SentFields<"path" | "level">,
): Promise<WantedGrant> {
  const { rights, buckets, by } = request;
  const path = typedFolder(typed);
  if (level === "none") return { path, level: undefined };
  if (level !== "read" && level !== "write") throw fieldError("level", "The level must be read, write or none.");
  const mistake = await folderMistake(request, path);
  if (mistake !== undefined) throw fieldError("path", `There is no such folder. ${mistake}`);
  const bucket = bucketOf(`${path}file`) ?? typed;
  const known = rights.isManager ? await buckets.list() : await rights.visibleBuckets();
  if (!known.some(({ name }) => name === bucket) || /[*?$]/.test(bucket))
    throw fieldError("path", `${rights.isManager ? "There is" : "You can see"} no bucket called ${JSON.stringify(bucket)}.`);
  if (rights.isManager) await buckets.change(bucket, () => ({ hasConsoleGrants: true }), by, { skipsSame: true });
  return { path, level };
}

export function setGrant(holder: changes.Holder, { path, level }: WantedGrant): changes.Change {
  return (before, context) => {
    const { policies } = "user" in holder ? changes.requireUser(before, holder.user) : changes.requireGroup(before, holder.group);
    const old = policies.filter((name) => grantOfPolicy(before, name)?.path === path);
    if (level === undefined && old.length === 0) throw changedMeanwhile("this access");
    const added = level === undefined ? [] : [attachGrant(holder, { path, level })];
    return changes.inOrder(changes.detachPolicies(holder, old), ...added, ...old.map(removeIfUnused))(before, context);
  };
}

/** Removes a user or a group, and the policies that were generated for its grants, unless somebody else has them too. */
export function removeWithGrants(holder: changes.Holder): changes.Change {
  return (before, context) => {
    const generated = policiesOf(before, holder).filter((name) => grantNamed(before, name) !== undefined);
    const remove = "user" in holder ? changes.removeUser(holder.user) : changes.removeGroup(holder.group);
    return changes.inOrder(remove, ...generated.map(removeIfUnused))(before, context);
  };
}

export function attachGrant(holder: AnyHolder, { path, level }: FolderGrant): changes.Change {
  return (before, context) => {
    const text = withGrant("", path, level);
    const base = `${level}${path}`
      .replace(/[^\w.]+/g, "-")
      .slice(0, 100)
      .replace(/-$/, "");
    let name = base;
    for (let count = 2; !isSamePolicy(policyNamed(before, name)?.text ?? text, text); count++)
      name = count <= NAMESAKES_MAX ? `${base}-${count}` : `${base}-${fingerprintOf(`${count}${path}`)}`;
    return changes.inOrder(changes.putPolicy(name, text), attachTo(holder, [name]))(before, context);
  };
}

export function setGrantOfKey(owner: Owner, accessKey: string, { path, level }: WantedGrant): changes.Change {
  return (before, context) => {
    const { policy = "" } = requireVisible(owner, before, accessKey);
    if (level === undefined && !grantsIn(policy).some((grant) => grant.path === path)) throw changedMeanwhile("this access");
    return updateAs(owner, accessKey, { policy: withGrant(policy, path, level) || NO_ACCESS })(before, context);
  };
}
