/** What is stored about the LDAP directory, as commands and the web console show it. Pure. */

import type { DirectoryListing, DirectoryMapping, DirectoryPerson, PersonDetails } from "../../../core/views/directory.ts";
import { ldapMappings, mappingsFor } from "./ldap-mappings.ts";
import { type LdapMapping, type Person, SUSPENSION_REASONS, serviceAccountsOf, type Users } from "./model.ts";

export function directoryListingOf(all: Users): DirectoryListing {
  const keys = Map.groupBy(all.serviceAccounts.values(), ({ user }) => user);
  const people = [...(all.ldap?.people.values() ?? [])].sort((a, b) => (a.name < b.name ? -1 : 1));
  return {
    mappings: ldapMappings(all).map(shownMapping),
    people: people.map((person) => shownPerson(person, keys.get(person.name)?.length ?? 0)),
  };
}

/** The person need not be stored. */
export function personDetailsOf(all: Users, person: Person): PersonDetails {
  const keys = serviceAccountsOf(all, person.name).filter(({ userId }) => userId === person.id);
  return { ...shownPerson(person, keys.length), groups: person.groups, mappings: mappingsFor(all, person).map(shownMapping) };
}

export function shownPerson({ name, loginName, dn, suspension }: Person, keyCount = 0): DirectoryPerson {
  return { name, loginName, dn, suspension: suspension && SUSPENSION_REASONS[suspension], keyCount };
}

function shownMapping({ kind, dn, policies }: LdapMapping): DirectoryMapping {
  return { kind, dn, policies };
}
