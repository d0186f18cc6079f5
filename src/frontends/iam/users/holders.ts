/** Changes the policies of a user, a group or an entry of the LDAP directory, for code that treats all of them alike. Pure. */
import { attachPolicies, type Change, detachPolicies, type Holder, requireGroup, requireUser, setPolicies } from "./changes.ts";
import { attachLdapPolicies, detachLdapPolicies, mappingOf, setLdapPolicies } from "./ldap-mappings.ts";
import type { LdapHolder, Users } from "./model.ts";

export type AnyHolder = Holder | LdapHolder;

/** @throws UsersError NoSuchUser, NoSuchGroup */
export function policiesOf(all: Users, holder: AnyHolder): readonly string[] {
  if ("dn" in holder) return mappingOf(all, holder)?.policies ?? [];
  return ("user" in holder ? requireUser(all, holder.user) : requireGroup(all, holder.group)).policies;
}

export function attachTo(holder: AnyHolder, names: readonly string[]): Change {
  return "dn" in holder ? attachLdapPolicies(holder, names) : attachPolicies(holder, names);
}

export function detachFrom(holder: AnyHolder, names: readonly string[]): Change {
  return "dn" in holder ? detachLdapPolicies(holder, names) : detachPolicies(holder, names);
}

export function setPoliciesOf(holder: AnyHolder, names: readonly string[]): Change {
  return "dn" in holder ? setLdapPolicies(holder, names) : setPolicies(holder, names);
}
