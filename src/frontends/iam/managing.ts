/** Who may manage users, and who may manage their own service accounts. */

import { isRootAccount } from "../../core/cluster/accounts.ts";
import { hasExpired } from "./access-keys.ts";
import { type CallerContext, conditionValues, contextFor } from "./condition-values.ts";
import type { UserAction } from "./policy/actions.ts";
import type { Question } from "./policy/decide.ts";
import { isDenied, type Ruling, ruleOn, type UserRights } from "./policy/user-rights.ts";
import { isDelegatedSession } from "./sessions.ts";

/**
 * Managers are the users who are allowed `admin:*`, the root key, and in an open cluster the key of any gateway. Other
 * keys, service accounts and sessions manage nobody, so that they cannot create credentials that outlast or exceed their own.
 * The people of an LDAP directory have no secret key, so a sign-in without a session policy takes its place.
 */
export function isManager(context: CallerContext): boolean {
  const { signer, nowMs } = context;
  if (signer === undefined || isDelegatedSession(signer.session)) return false;
  const { caller } = signer;
  if (caller.kind === "user")
    return caller.serviceAccount === undefined && ruleOn(caller.policies, questionFor("Manage", context))?.isAllowed === true;
  if (caller.owner === undefined) return caller.isOfGateway === true;
  const { rights } = caller;
  const hasAllRights = rights?.role === "writer" && rights.policies === true && rights.prefixes.includes("/");
  return isRootAccount(caller.owner) && hasAllRights && !hasExpired(caller, nowMs);
}

/** Why a manager's change is refused if it would no longer be a manager afterwards, because it could not undo that. */
export const LOCKS_OUT = "This would end your own right to manage users. Another administrator can make this change.";

/** Whether the caller is a user that signs with its own secret, and no policy denies it the actions on service accounts. */
export function mayManageOwnServiceAccounts(context: CallerContext): boolean {
  return mayActOnItself("ManageOwnServiceAccounts", context);
}

/** Whether the caller is a user that signs with its own secret, and no policy denies it `admin:CreateUser`. */
export function mayChangeOwnSecret(context: CallerContext): boolean {
  const caller = context.signer?.caller;
  if (caller?.kind === "user" && caller.person !== undefined) return false;
  return mayActOnItself("ChangeOwnSecret", context);
}

function mayActOnItself(action: UserAction, context: CallerContext): boolean {
  const { caller, session } = context.signer ?? {};
  if (caller?.kind !== "user" || caller.serviceAccount !== undefined || isDelegatedSession(session)) return false;
  // A key would outlive the person's account at the provider.
  if (caller.provider !== undefined) return false;
  return !isDenied(caller.policies, questionFor(action, context));
}

/** Everybody may begin a session, except for users to whom a policy denies it. */
export function mayAssumeRole(context: CallerContext): boolean {
  const caller = context.signer?.caller;
  return caller?.kind !== "user" || !isDenied(caller.policies, questionFor("AssumeRole", context));
}

/** The ruling that denies the sign-in to the subject of a provider, or to a person. Undefined: no policy does. */
export function denialOfSignIn(
  context: CallerContext,
  { granting }: UserRights,
  action: UserAction = "AssumeRoleWithWebIdentity",
): Ruling | undefined {
  const ruling = ruleOn({ granting, limiting: [] }, questionFor(action, context));
  return ruling?.isAllowed === false ? ruling : undefined;
}

/** Conditions see only the keys about the caller and its connection, as for a listing of buckets. */
function questionFor(action: UserAction, context: CallerContext): Question {
  const need = { action: "ListAllMyBuckets", bucket: "", key: "" } as const;
  const valuesOf = (key: string) => conditionValues(key, contextFor(context, need), need, undefined);
  return { caller: context.signer?.caller, action, resource: "", valuesOf };
}
