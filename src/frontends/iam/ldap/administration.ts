/** What `qdfs user` does with the people and groups of the directory. `directory` is undefined if its settings are not known. */
import type { NewServiceAccountOptions, UserCredentials } from "../../../client/user-types.ts";
import type { PersonDetails } from "../../../core/views/directory.ts";
import { dnKey } from "../policy/dn.ts";
import type { UserAdministration } from "../users/administration.ts";
import { personDetailsOf } from "../users/ldap-listing.ts";
import { attachLdapPolicies, detachLdapPolicies, mappingsFor } from "../users/ldap-mappings.ts";
import type { LdapHolder, Users } from "../users/model.ts";
import type { Directory } from "./directory.ts";
import { enrolling, holderCalled, mappedHolderCalled, personCalled, recordCalled } from "./typed-names.ts";

const KEPT_NAMED_MAX = 10;

interface TypedHolder {
  readonly kind: LdapHolder["kind"];
  /** A name or a DN. */
  readonly typed: string;
}

interface MappingChange {
  readonly dn: string;
  /** Who still has a detached policy in another way, as clauses. Only people with a key or a recent session are known. */
  readonly kept: readonly string[];
}

export async function attachByName(
  users: UserAdministration,
  directory: Directory | undefined,
  { kind, typed }: TypedHolder,
  policies: readonly string[],
): Promise<MappingChange> {
  const holder = await holderCalled(await users.read(), directory, kind, typed);
  await users.change(attachLdapPolicies(holder, policies));
  return { dn: holder.dn, kept: [] };
}

export async function detachByName(
  users: UserAdministration,
  directory: Directory | undefined,
  { kind, typed }: TypedHolder,
  policies: readonly string[],
): Promise<MappingChange> {
  const holder = await mappedHolderCalled(await users.read(), directory, kind, typed);
  const { after } = await users.change(detachLdapPolicies(holder, policies));
  const kept = keptPolicies(after, holder, policies);
  const more = kept.length > KEPT_NAMED_MAX ? [`there are ${kept.length - KEPT_NAMED_MAX} more such cases`] : [];
  return { dn: holder.dn, kept: [...kept.slice(0, KEPT_NAMED_MAX), ...more] };
}

function keptPolicies(all: Users, holder: LdapHolder, detached: readonly string[]): readonly string[] {
  const key = dnKey(holder.dn);
  const affected = [...(all.ldap?.people.values() ?? [])].filter(
    ({ dn, groups, suspension }) =>
      suspension === undefined && (holder.kind === "user" ? [dn] : groups).some((one) => dnKey(one) === key),
  );
  return affected.flatMap((person) =>
    mappingsFor(all, person).flatMap(({ kind, dn, policies }) =>
      detached
        .filter((policy) => policies.includes(policy))
        .map((policy) => `${person.name} still has ${policy} ${kind === "user" ? "directly" : `through the group ${dn}`}`),
    ),
  );
}

export async function describePerson(
  users: UserAdministration,
  directory: Directory | undefined,
  typed: string,
): Promise<PersonDetails> {
  const all = await users.read();
  return personDetailsOf(all, await recordCalled(all, directory, typed));
}

export async function addKeyOfPerson(
  users: UserAdministration,
  directory: Directory | undefined,
  typed: string,
  options: NewServiceAccountOptions,
): Promise<UserCredentials> {
  const person = await personCalled(await users.read(), directory, typed);
  return await users.addServiceAccount(person.name, options, enrolling(person));
}
