/** The policies that are attached to the people and groups of an LDAP directory. No function here asks the directory. Pure. */
import { isDeepStrictEqual } from "node:util";
import { ATTACHED_POLICIES_MAX, USERS_MAX } from "../../../core/limits.ts";
import { normalDn } from "../policy/dn.ts";
import { type Change, requirePolicy } from "./changes.ts";
import { type LdapHolder, type LdapMapping, ldapStateOf, mappingKey, type Person, type Users } from "./model.ts";
import { UsersError } from "./users-error.ts";

export function mappingOf({ ldap }: Users, holder: LdapHolder): LdapMapping | undefined {
  return ldap?.mappings.get(mappingKey(holder));
}

/** Groups come first, and each kind is sorted by DN. */
export function ldapMappings({ ldap }: Users): readonly LdapMapping[] {
  return [...(ldap?.mappings ?? [])].sort(([a], [b]) => (a < b ? -1 : 1)).map(([, mapping]) => mapping);
}

/** The mappings of a person's own entry and of its groups. */
export function mappingsFor(all: Users, { dn, groups }: Pick<Person, "dn" | "groups">): readonly LdapMapping[] {
  const holders: LdapHolder[] = [{ kind: "user", dn }, ...groups.map((group) => ({ kind: "group" as const, dn: group }))];
  return holders.flatMap((holder) => mappingOf(all, holder) ?? []);
}

export function attachLdapPolicies(holder: LdapHolder, names: readonly string[]): Change {
  return changeMapping(holder, names, (attached) => [...attached, ...names]);
}

export function detachLdapPolicies(holder: LdapHolder, names: readonly string[]): Change {
  return changeMapping(holder, names, (attached) => attached.filter((name) => !names.includes(name)));
}

/** Replaces all policies of the entry. */
export function setLdapPolicies(holder: LdapHolder, names: readonly string[]): Change {
  return changeMapping(holder, names, () => names);
}

function changeMapping(
  holder: LdapHolder,
  names: readonly string[],
  next: (attached: readonly string[]) => readonly string[],
): Change {
  return (before, { nowMs, random }) => {
    const dn = normalDn(holder.dn);
    if (dn === undefined)
      throw new UsersError(
        "InvalidArgument",
        `${JSON.stringify(holder.dn)} is not a DN such as cn=design,ou=groups,dc=example,dc=org`,
      );
    const old = mappingOf(before, holder);
    const attached = old?.policies ?? [];
    for (const name of names) if (!attached.includes(name)) requirePolicy(before, name);
    const policies = [...new Set(next(attached))].sort();
    if (isDeepStrictEqual(policies, attached)) return before;
    if (policies.length > ATTACHED_POLICIES_MAX)
      throw new UsersError("LimitExceeded", `a person or a group can have at most ${ATTACHED_POLICIES_MAX} policies`);
    const ldap = ldapStateOf(before, random);
    if (old === undefined && ldap.mappings.size >= USERS_MAX)
      throw new UsersError("LimitExceeded", `at most ${USERS_MAX} entries of the directory can have policies`);
    const mappings = new Map(ldap.mappings);
    if (policies.length === 0) mappings.delete(mappingKey(holder));
    else mappings.set(mappingKey(holder), { kind: holder.kind, dn: old?.dn ?? dn, policies, updatedAtMs: Math.floor(nowMs) });
    return { ...before, ldap: { ...ldap, mappings } };
  };
}
