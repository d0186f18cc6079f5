/** Finds the grants among the stored users. A user or a group has a named policy for each, such as `read-photos-2024`. Pure. */
import type { FolderGrant } from "../../../core/views/reach.ts";
import * as changes from "../users/changes.ts";
import { isAttached } from "../users/draft.ts";
import type { Users } from "../users/model.ts";
import { isSamePolicy, policyNamed } from "../users/named-policies.ts";
import { isSelectable } from "../users/sign-ins.ts";
import { grantsIn, withGrant } from "./statements.ts";

/** The grant of a named policy that consists of nothing else. */
export function grantOfPolicy(all: Users, name: string): FolderGrant | undefined {
  const text = policyNamed(all, name)?.text ?? "";
  return grantsIn(text).find(({ path, level }) => isSamePolicy(text, withGrant("", path, level)));
}

/** The grant that a policy stands for, if the web console or a provisioning file has made the policy for that purpose. */
export function grantNamed(all: Users, policy: string): FolderGrant | undefined {
  return /^(read|write)-/.test(policy) ? grantOfPolicy(all, policy) : undefined;
}

/** The path of a grant as a provisioning file has it, as in `photos` or `photos/2024/`. */
export function grantOfPath(path: string): string {
  return path.slice(1).replace(/^([^/]+)\/$/, "$1");
}

/** The value of a provisioning file's field `read` or `write` that stands for these grants. */
export function grantsAsStated(grants: readonly FolderGrant[], wanted: FolderGrant["level"]): string[] {
  return [...new Set(grants.filter(({ level }) => level === wanted).map(({ path }) => grantOfPath(path)))].sort();
}

export function removeIfUnused(name: string): changes.Change {
  return (before, context) =>
    isAttached(before, name) || isSelectable(before, name) ? before : changes.removePolicy(name)(before, context);
}
