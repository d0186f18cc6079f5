import type { Change } from "../../../../src/frontends/iam/users/changes.ts";
import { type FoundPerson, unstoredPerson, withoutName } from "../../../../src/frontends/iam/users/ldap-people.ts";
import { ldapStateOf } from "../../../../src/frontends/iam/users/model.ts";

/** Stores a record without a sign-in, even if the entry has one. Whoever has the name already keeps it. */
export function storePerson(found: FoundPerson): Change {
  return (before, { random, nowMs }) => {
    const ldap = ldapStateOf(before, random);
    const named = { ...unstoredPerson(found), id: `ldap-${random.hex(16)}`, createdAtMs: Math.floor(nowMs) };
    const person = ldap.people.has(named.name) ? withoutName(named) : named;
    return { ...before, ldap: { ...ldap, people: new Map(ldap.people).set(person.name, person) } };
  };
}
