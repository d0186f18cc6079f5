/** The users as commands and the library show them: sorted, and without secrets. Pure. */

import type { UserListing } from "../../../client/user-types.ts";
import { ldapMappings } from "./ldap-mappings.ts";
import { membershipsOf, SUSPENSION_REASONS, type Users } from "./model.ts";
import { allPolicies } from "./named-policies.ts";
import { userPolicyWarnings } from "./policy-warnings.ts";

export function listingOf(all: Users): UserListing {
  const memberships = membershipsOf(all);
  const mapped = ldapMappings(all).flatMap(({ dn, policies }) => policies.map((policy) => ({ dn, policy })));
  const ldapHolders = Map.groupBy(mapped, ({ policy }) => policy);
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
      ...(ldapHolders.has(name) && { ldapHolders: ldapHolders.get(name)?.map(({ dn }) => dn) ?? [] }),
      ...warningsOf(text, needsReview),
      updatedAtMs,
    })),
    serviceAccounts: sorted(all.serviceAccounts).map((account) => {
      const { accessKey, user, isEnabled, needsSecret = false, name, description, expiresAtMs, policy, updatedAtMs } = account;
      const suspension = all.ldap?.people.get(user)?.suspension;
      return {
        accessKey,
        user,
        isEnabled,
        ...(suspension && { suspension: SUSPENSION_REASONS[suspension] }),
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
