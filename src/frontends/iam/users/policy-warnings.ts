/** The warnings about the policies of users, groups and service accounts. Pure. */

import { BucketError } from "../../../core/bucket-settings/bucket-error.ts";
import { reviewWarnings } from "../policy/unreviewed.ts";
import { parseUserPolicy } from "../policy/user-dialect.ts";
import { policyWarnings } from "../policy/warnings.ts";
import { isFromMinio, NO_USERS, type Users } from "./model.ts";

/** The warnings about the policies in `all` that `before` does not have. Each names the users that the policy applies to. */
export function usersPolicyWarnings(all: Users, before: Users = NO_USERS): readonly string[] {
  return usersPolicyChecks(all, before).flatMap((check) => check());
}

/** The work of `usersPolicyWarnings` as one function for each policy, so that a server can pause between them. */
export function usersPolicyChecks(all: Users, before: Users = NO_USERS): readonly (() => readonly string[])[] {
  const isMoved = (name: string): boolean => {
    const user = all.users.get(name);
    return user !== undefined && isFromMinio(user);
  };
  const changed = [...all.policies.values()].filter(({ name, text }) => text !== before.policies.get(name)?.text);
  const usersWith = indexByPolicy(changed.length === 0 ? NO_USERS : all);
  const named = changed.map(({ name, text, needsReview }) => () => {
    const users = usersWith(name);
    const warnings = userPolicyWarnings(`the policy ${JSON.stringify(name)}`, text, users.some(isMoved), needsReview);
    if (warnings.length === 0 || users.length === 0) return warnings;
    const affected = users.map((user) => JSON.stringify(user)).join(", ");
    return warnings.map((warning) => `${warning}. This affects ${affected}`);
  });
  const ofKeys = [...all.serviceAccounts.values()].flatMap(({ accessKey, user, policy }) => {
    if (policy === undefined || policy === before.serviceAccounts.get(accessKey)?.policy) return [];
    const title = `the policy of the key ${JSON.stringify(accessKey)} of ${JSON.stringify(user)}`;
    return () => userPolicyWarnings(title, policy, isMoved(user));
  });
  return [...named, ...ofKeys];
}

/** `title`: as for policyWarnings. */
export function userPolicyWarnings(title: string, text: string, isOfMovedUser = false, needsReview = false): readonly string[] {
  try {
    const policy = parseUserPolicy(text, isOfMovedUser);
    return [...(needsReview ? reviewWarnings(title, policy) : []), ...policyWarnings(title, policy)];
  } catch (error) {
    if (!(error instanceof BucketError)) throw error;
    return [`${title} cannot be enforced: ${error.message}`];
  }
}

/** Returns a function that finds the users who have a policy, directly or through a group. */
function indexByPolicy({ users, groups }: Users): (policy: string) => readonly string[] {
  const byName = (a: { readonly name: string }, b: { readonly name: string }): number => (a.name < b.name ? -1 : 1);
  const holders = [
    ...[...users.values()].sort(byName).map(({ name, policies }) => ({ policies, members: [name] })),
    ...[...groups.values()].sort(byName),
  ];
  const attachments = holders.flatMap(({ policies, members }) => policies.map((policy) => ({ policy, members })));
  const index = Map.groupBy(attachments, ({ policy }) => policy);
  return (policy) => [...new Set(index.get(policy)?.flatMap(({ members }) => members))];
}
