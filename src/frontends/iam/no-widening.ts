/**
 * Keeps users from widening their own rights through the settings of a bucket. Whatever a user opens to others is open to that
 * user too, if only in an unsigned request. So a user may grant only what its policies allow it under every condition, and may
 * not remove a Deny that binds it. Managers are exempt, because they can change their own policies.
 */

import { S3Error } from "../s3-protocol/s3-error.ts";
import type { CallerContext } from "./condition-values.ts";
import { isManager } from "./managing.ts";
import { ACTIONS, type Action, POLICY_CHANGES } from "./policy/actions.ts";
import { bindsCaller } from "./policy/decide.ts";
import type { Policy } from "./policy/parse.ts";
import type { StoredPolicy } from "./policy/policies.ts";
import { type Grant, holdsAlways, mayReach } from "./policy/user-rights.ts";
import { userRightsOf } from "./sessions.ts";
import type { KnownUser } from "./user-directory.ts";

const GRANTABLE: readonly Action[] = ACTIONS.filter((action) => !POLICY_CHANGES.some((change) => change === action));

/** The caller, if it is a user to whom these limits apply. */
export function limitedUser(context: CallerContext): KnownUser | undefined {
  const caller = context.signer?.caller;
  return caller?.kind === "user" && !isManager(context) ? caller : undefined;
}

/** @throws S3Error AccessDenied: the caller is a user that lacks one of these rights */
export function requireMayGrant(context: CallerContext, grants: readonly Grant[]): void {
  const user = limitedUser(context);
  if (user === undefined) return;
  const rights = userRightsOf(user, context.signer?.session);
  const lacking = grants.find((grant) => !holdsAlways(rights, user, grant));
  if (lacking === undefined) return;
  const where = lacking.key === undefined ? "the whole bucket" : "the object";
  const why = `${user.name} does not have s3:${lacking.action} for ${where} without conditions`;
  throw new S3Error("AccessDenied", `A user can open to others only what it may do itself, and ${why}.`);
}

/** What the Allow statements of a bucket policy may grant. */
export function grantsOf(bucket: string, policy: Policy | undefined): readonly Grant[] {
  const allows = policy?.statements.filter(({ effect }) => effect === "Allow") ?? [];
  // `${aws:username}` in the place of the bucket matches for a caller that is named like the bucket.
  const anybody = { name: bucket, accessKey: bucket };
  return GRANTABLE.map((action) => ({ action, bucket })).filter((grant) => allows.some((one) => mayReach(one, anybody, grant)));
}

/** @throws S3Error AccessDenied: the caller is a user, and the policy has a Deny for it that somebody else has stored */
export function requireMayRemove(context: CallerContext, policy: StoredPolicy | undefined): void {
  const user = limitedUser(context);
  if (user === undefined || policy === undefined || policy.userId === user.user.id) return;
  if (policy.denies.some((deny) => bindsCaller(deny, user)))
    throw new S3Error("AccessDenied", `The policy of the bucket has a Deny for ${user.name}, so that user cannot lift it.`);
}
