/** The policies that are attached to the people and groups of an LDAP directory. No function here asks the directory. Pure. */
import { isDeepStrictEqual } from "node:util";
import { ATTACHED_POLICIES_MAX, USERS_MAX } from "../../../core/limits.ts";
import { dnKey, normalDn } from "../policy/dn.ts";
import { type Change, requirePolicy } from "./changes.ts";
import { type LdapHolder, type LdapMapping, type LdapState, ldapStateOf, mappingKey, type Person, type Users } from "./model.ts";
import { UsersError } from "./users-error.ts";

export function mappingOf({ ldap }: Users, holder: LdapHolder): LdapMapping | undefined {
  return ldap?.mappings.get(mappingKey(holder));
}

/** Groups come first, and each kind is sorted by DN. */
export function ldapMappings({ ldap }: Users): readonly LdapMapping[] {
  return [...(ldap?.mappings ?? [])].sort(([a], [b]) => (a < b ? -1 : 1)).map(([, mapping]) => mapping);
}

type Member = Pick<Person, "dn" | "entryId" | "groups" | "groupIds">;

/** A policy that is attached to a DN. */
export interface MappedPolicy extends LdapHolder {
  readonly policy: string;
}

/** The mappings of a person's own entry and of its groups, without the policies of an earlier person with the same DN. */
export function mappingsFor(all: Users, person: Member): readonly LdapMapping[] {
  const [own, earlier] = [mappingOf(all, { kind: "user", dn: person.dn }), policiesOfPredecessor(all, person)];
  const policies = own?.policies.filter((policy) => !earlier.includes(policy)) ?? [];
  const ofGroups = person.groups.flatMap((dn) => mappingOf(all, { kind: "group", dn }) ?? []);
  return own === undefined || policies.length === 0 ? ofGroups : [{ ...own, policies }, ...ofGroups];
}

/** The policies that were attached to this DN while another entry had it. */
export function policiesOfPredecessor(all: Users, { dn, entryId }: Pick<Person, "dn" | "entryId">): readonly string[] {
  const bindings = entryId === undefined ? undefined : mappingOf(all, { kind: "user", dn })?.bindings;
  return bindings?.flatMap((binding) => (binding.entryId === entryId ? [] : binding.policy)) ?? [];
}

/** A sentence to append to a refusal. It is empty unless the person lacks the policies of an earlier entry. */
export function remarkOnPredecessor(all: Users, person: Pick<Person, "dn" | "entryId">): string {
  const policies = policiesOfPredecessor(all, person).join(", ");
  const advice = "To give them to this one, detach and attach them again";
  return policies && ` These policies belong to an earlier entry with the same DN: ${policies}. ${advice}.`;
}

/** The bound policies by the ID of their entry, for each state of the mappings. */
const byEntryId = new WeakMap<LdapState["mappings"], ReadonlyMap<string, readonly MappedPolicy[]>>();

/** The policies that were attached to the person's entry or to one of their groups while it had another DN. */
export function policiesOfFormerDns({ ldap }: Users, { dn, entryId, groups, groupIds = [] }: Member): readonly MappedPolicy[] {
  if (ldap === undefined) return [];
  const index = byEntryId.get(ldap.mappings) ?? boundPolicies(ldap.mappings.values());
  byEntryId.set(ldap.mappings, index);
  const current = new Set([dn, ...groups].map(dnKey));
  return [entryId ?? [], groupIds].flat().flatMap((id) => index.get(id)?.filter((one) => !current.has(dnKey(one.dn))) ?? []);
}

function boundPolicies(mappings: Iterable<LdapMapping>): ReadonlyMap<string, readonly MappedPolicy[]> {
  const bound = [...mappings].flatMap(({ kind, dn, bindings = [] }) => bindings.map((binding) => ({ kind, dn, ...binding })));
  return Map.groupBy(bound, ({ entryId }) => entryId);
}

/** The policies for which no check has found the ID of the entry yet. */
export function unboundPolicies({ policies, bindings = [] }: LdapMapping): readonly string[] {
  return policies.filter((policy) => !bindings.some((binding) => binding.policy === policy));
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
    const bindings = old?.bindings?.filter(({ policy }) => policies.includes(policy));
    const mapping = {
      kind: holder.kind,
      dn: old?.dn ?? dn,
      policies,
      ...(bindings && { bindings }),
      updatedAtMs: Math.floor(nowMs),
    };
    if (policies.length === 0) mappings.delete(mappingKey(holder));
    else mappings.set(mappingKey(holder), mapping);
    return { ...before, ldap: { ...ldap, mappings } };
  };
}
