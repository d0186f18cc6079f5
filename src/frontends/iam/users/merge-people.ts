/** Adds the people of an LDAP directory whose keys an import or a restore brings. Pure. */
import { LDAP_PEOPLE_MAX } from "../../../core/limits.ts";
import { dnKey } from "../policy/dn.ts";
import type { ChangeContext } from "./changes.ts";
import { keyOwners, personName, tooManyPeople, unstoredPerson, withoutName } from "./ldap-people.ts";
import { isFromMinio, type Person, type Users } from "./model.ts";

export interface MergedPeople {
  readonly people: ReadonlyMap<string, Person>;
  /** The record in `people` of each owner of keys, by its name in the source. */
  readonly owners: ReadonlyMap<string, Person>;
}

/**
 * A person who is known already keeps the record, which is newer than the source. Anybody else may have left since the source was
 * written, and so is suspended until a gateway has asked the directory.
 * @throws UsersError LimitExceeded
 */
export function mergePeople(target: Users, source: Users, { random }: ChangeContext): MergedPeople {
  const people = new Map(target.ldap?.people);
  const owners = new Map<string, Person>();
  const arriving = keyOwners(source);
  if (arriving.length === 0) return { people, owners };
  const byEntryId = new Map(people.values().map((person) => [person.entryId, person]));
  const byDn = Map.groupBy(people.values(), ({ dn }) => dnKey(dn));
  for (const person of arriving) {
    const known = person.entryId === undefined ? amongSameDn(person, byDn.get(dnKey(person.dn))) : byEntryId.get(person.entryId);
    if (known === undefined && people.size >= LDAP_PEOPLE_MAX) throw tooManyPeople();
    const added: Person = {
      ...person,
      name: personName(person.loginName.toWellFormed()),
      id: unstoredPerson(person, isFromMinio(person)).id + random.hex(16),
      suspension: person.suspension ?? "unchecked",
      sessionEpoch: 0,
      keptUntilMs: 0,
    };
    const owner = known ?? (people.has(added.name) ? withoutName(added) : added);
    people.set(owner.name, owner);
    owners.set(person.name, owner);
  }
  return { people, owners };
}

/** If the source has found the person missing, whoever has the DN now may be a successor. */
function amongSameDn({ createdAtMs, suspension }: Person, candidates: readonly Person[] = []): Person | undefined {
  const copy = candidates.find((one) => one.createdAtMs === createdAtMs);
  if (copy !== undefined || suspension === "gone") return copy;
  return candidates.find((one) => one.suspension !== "gone") ?? candidates[0];
}
