/** The users as commands and the library show them: sorted, and without secrets. Pure. */

import type { UserListing } from "../../../client/user-types.ts";
import { membershipsOf, type Users } from "./model.ts";
import { allPolicies } from "./named-policies.ts";
import { userPolicyWarnings } from "./policy-warnings.ts";

export function listingOf(all: Users): UserListing {
  const memberships = membershipsOf(all);
  return {
    users: sorted(all.users).map(({ name, isEnabled, needsSecret = false, policies, updatedAtMs }) => {
      return { name, isEnabled, needsSecret, policies, groups: memberships.get(name) ?? [], updatedAtMs };
    }),
    groups: sorted(all.groups).map(({ name, isEnabled, members, policies, updatedAtMs }) => {
      return { name, isEnabled, members, policies, updatedAtMs };
    }),
    policies: allPolicies(all).map(({ name, text, needsReview, updatedAtMs }) => ({
      name,
      text,
      isBuiltIn: !all.policies.has(name),
      ...warningsOf(text, needsReview),
      updatedAtMs,
    })),
    serviceAccounts: sorted(all.serviceAccounts).map((account) => {
      const { accessKey, user, isEnabled, needsSecret = false, name, description, expiresAtMs, policy, updatedAtMs } = account;
      return {
        accessKey,
        user,
        isEnabled,
        needsSecret,
        name,
        description,
        expiresAtMs,
        policy,
        updatedAtMs,
        ...warningsOf(policy),
      };
    }),
  };
}

function warningsOf(text: string | undefined, needsReview = false): { readonly warnings?: readonly string[] } {
  const warnings = text === undefined ? [] : userPolicyWarnings("the policy", text, false, needsReview);
  return warnings.length === 0 ? {} : { warnings };
}

function sorted<Entry>(entries: ReadonlyMap<string, Entry>): Entry[] {
  return [...entries].sort(([a], [b]) => (a < b ? -1 : 1)).map(([, entry]) => entry);
}
