/**
 * What the register of users knows about the people of an LDAP directory. A person is stored while they have a key or may have a
 * session, so that requests never ask the directory. Pure.
 */
import { isDeepStrictEqual } from "node:util";
import { LDAP_PEOPLE_MAX } from "../../../core/limits.ts";
import { dnKey, folded } from "../policy/dn.ts";
import type { Change, ChangeContext } from "./changes.ts";
import { unboundPolicies } from "./ldap-mappings.ts";
import { type LdapMapping, ldapStateOf, MINIO_ID_PREFIX, mappingKey, type Person, type Suspension, type Users } from "./model.ts";
import { subjectName } from "./sign-ins.ts";
import { UsersError } from "./users-error.ts";

/** People are named like the subjects of a provider with this name. */
export const LDAP = "ldap";

/** What the directory says about a person. */
export interface FoundPerson extends Pick<Person, "loginName" | "dn" | "entryId" | "groups" | "groupIds" | "suspension"> {
  /** When the entry was created, if the directory says so. */
  readonly entryCreatedAtMs?: number | undefined;
}

type Entry = Pick<FoundPerson, "dn" | "entryId" | "entryCreatedAtMs">;

/** No local user has "=" in its name, so a person is never taken for one. */
export function personName(loginName: string): string {
  return subjectName(LDAP, loginName);
}

export function isPersonName(name: string): boolean {
  return name.startsWith(`${LDAP}=`);
}

/** The stored person who is called `ldap=anna` or `anna`, or has this DN. Of several, one who is not suspended comes first. */
export function findPerson({ ldap }: Users, typed: string): Person | undefined {
  const exact = ldap?.people.get(typed) ?? ldap?.people.get(personName(typed.toWellFormed()));
  if (exact !== undefined) return exact;
  const [name, key] = [folded(isPersonName(typed) ? typed.slice(LDAP.length + 1) : typed), dnKey(typed)];
  const found = [...(ldap?.people.values() ?? [])].filter((one) => folded(one.loginName) === name || dnKey(one.dn) === key);
  return found.find(({ suspension }) => suspension === undefined) ?? found[0];
}

/**
 * An ID survives a renaming, and is never used again. Without one, the DN decides, unless the entry is newer than the record,
 * and the person has been found missing or comes from an import or a restore.
 */
export function isEntryOf(person: Person, entry: Entry): boolean {
  if (person.entryId !== undefined) return person.entryId === entry.entryId;
  const mayHaveLeft = person.suspension === "gone" || person.suspension === "unchecked";
  const isSuccessor = mayHaveLeft && (entry.entryCreatedAtMs ?? 0) > person.createdAtMs;
  return !isSuccessor && dnKey(person.dn) === dnKey(entry.dn);
}

export function personOfEntry({ ldap }: Users, entry: Entry): Person | undefined {
  return firstOfEntry(ldap?.people.values() ?? [], entry);
}

function firstOfEntry(people: Iterable<Person>, entry: Entry): Person | undefined {
  let byDn: Person | undefined;
  for (const person of people) {
    if (!isEntryOf(person, entry)) continue;
    if (person.entryId !== undefined) return person;
    byDn ??= person;
  }
  return byDn;
}

/** A record that is not stored, with which the rights of anybody in the directory can be explained. */
export function unstoredPerson(found: FoundPerson, isFromMinio = false): Person {
  const { loginName, dn, entryId, groups, groupIds, suspension } = found;
  const id = `${isFromMinio ? MINIO_ID_PREFIX : ""}${LDAP}-`;
  const times = { keptUntilMs: 0, createdAtMs: 0, updatedAtMs: 0 };
  return { name: personName(loginName), id, loginName, dn, entryId, groups, groupIds, suspension, sessionEpoch: 0, ...times };
}

/** Whether the record already says what the directory has said. */
export function isUpToDate(person: Person, found: FoundPerson): boolean {
  if (person.name !== personName(found.loginName)) return false;
  const fields = ["loginName", "dn", "entryId", "groups", "groupIds", "suspension"] as const;
  return fields.every((field) => isDeepStrictEqual(person[field], found[field]));
}

/** Changes any number of people with one copy of the register's maps. */
export class PeopleEditor {
  readonly #before: Users;
  readonly #context: ChangeContext;
  readonly #people: Map<string, Person>;
  /** The IDs of records that turned out to describe the entry of another record, each with the ID of that one. */
  readonly #merged = new Map<string, string>();
  #mappings: Map<string, LdapMapping> | undefined;
  #isChanged = false;

  constructor(before: Users, context: ChangeContext) {
    this.#before = before;
    this.#context = { ...context, nowMs: Math.floor(context.nowMs) };
    this.#people = new Map(before.ldap?.people);
  }

  /** The current record of this person, whose name may have changed. */
  current({ name, id }: Person): Person | undefined {
    const named = this.#people.get(name);
    return named?.id === id ? named : this.#people.values().find((one) => one.id === id);
  }

  ofEntry(entry: Entry): Person | undefined {
    return firstOfEntry(this.#people.values(), entry);
  }

  /** Undefined: there is no room. */
  add(found: FoundPerson, isFromMinio: boolean): Person | undefined {
    if (this.#people.size >= LDAP_PEOPLE_MAX) return undefined;
    const { nowMs, random } = this.#context;
    const blank = unstoredPerson(found, isFromMinio);
    const person = { ...blank, id: blank.id + random.hex(16), createdAtMs: nowMs, updatedAtMs: nowMs };
    return this.#takeName(person);
  }

  /** `found` must have a name that no other entry of the directory has. */
  update(person: Person, found: FoundPerson): Person {
    if (found.suspension !== undefined) return this.suspend(person, found.suspension);
    if (isUpToDate(person, found)) return person;
    const { loginName, dn, entryId, groups, groupIds } = found;
    this.#people.delete(person.name);
    // A move or a restore can bring a second record, without an ID, for an entry that is stored already.
    const twin =
      entryId === undefined || person.entryId === entryId
        ? undefined
        : this.#people.values().find((one) => one.entryId === entryId);
    if (twin !== undefined) {
      this.#merged.set(person.id, twin.id);
      return this.#set(twin);
    }
    const name = personName(loginName);
    return this.#takeName({
      ...person,
      name,
      loginName,
      dn,
      entryId,
      groups,
      groupIds,
      suspension: undefined,
      updatedAtMs: this.#after(person),
    });
  }

  /** The keys work again when the suspension ends, but the sessions do not. */
  suspend(person: Person, suspension: Suspension): Person {
    return person.suspension === suspension ? person : this.endSessions({ ...person, suspension });
  }

  endSessions(person: Person): Person {
    return this.#set({ ...person, sessionEpoch: person.sessionEpoch + 1, updatedAtMs: this.#after(person) });
  }

  keep(person: Person, keptUntilMs: number): Person {
    return keptUntilMs <= person.keptUntilMs ? person : this.#set({ ...person, keptUntilMs: Math.ceil(keptUntilMs) });
  }

  /** Notes that the entry with this ID has the DN of `read`, unless that mapping has changed since it was read. */
  bind(read: LdapMapping, entryId: string): void {
    const key = mappingKey(read);
    const mapping = (this.#mappings ?? this.#before.ldap?.mappings)?.get(key);
    if (mapping?.updatedAtMs !== read.updatedAtMs) return;
    const added = unboundPolicies(mapping).map((policy) => ({ policy, entryId }));
    if (added.length === 0) return;
    this.#mappings ??= new Map(this.#before.ldap?.mappings);
    this.#mappings.set(key, { ...mapping, bindings: [...(mapping.bindings ?? []), ...added] });
    this.#isChanged = true;
  }

  /** Forgets those who have neither a key nor a session. */
  forgetUnused(): void {
    for (const { name } of unusedAmong(this.#before, this.#context.nowMs)) {
      if (this.#people.get(name) !== this.#before.ldap?.people.get(name)) continue;
      this.#people.delete(name);
      this.#isChanged = true;
    }
  }

  /** The users with all changes. Keys and their locks follow a person whose name has changed. */
  result(): Users {
    const before = this.#before;
    if (!this.#isChanged) return before;
    const names = new Map(this.#people.values().map(({ id, name }) => [id, name]));
    const moved = <Owned extends { readonly user: string }>(owned: Owned): Owned => {
      const id = before.ldap?.people.get(owned.user)?.id ?? "";
      const userId = this.#merged.get(id) ?? id;
      const user = names.get(userId) ?? owned.user;
      if ("userId" in owned && owned.userId === id && userId !== id) return { ...owned, user, userId };
      return user === owned.user ? owned : { ...owned, user };
    };
    return {
      ...before,
      ldap: {
        ...ldapStateOf(before, this.#context.random),
        people: this.#people,
        ...(this.#mappings && { mappings: this.#mappings }),
      },
      serviceAccounts: new Map(before.serviceAccounts.entries().map(([accessKey, account]) => [accessKey, moved(account)])),
      keyLocks: before.keyLocks?.map(moved),
    };
  }

  /** Whoever had the name has left or has been renamed, and is suspended until a check finds out which. */
  #takeName(person: Person): Person {
    const former = this.#people.get(person.name);
    if (former !== undefined) this.endSessions(withoutName({ ...former, suspension: former.suspension ?? "gone" }));
    return this.#set(person);
  }

  #after({ updatedAtMs }: Person): number {
    return Math.max(this.#context.nowMs, updatedAtMs + 1);
  }

  #set(person: Person): Person {
    this.#people.set(person.name, person);
    this.#isChanged = true;
    return person;
  }
}

/** An encoded login name has no "=", so nobody else can have this name. */
export function withoutName(person: Person): Person {
  return { ...person, name: `${LDAP}=former=${person.id.slice(-16)}`, suspension: person.suspension ?? "unchecked" };
}

/** The people who have a key or a reserved access key. */
export function keyOwners({ ldap, serviceAccounts, keyLocks = [] }: Users): readonly Person[] {
  const names = new Set([...serviceAccounts.values(), ...keyLocks].map(({ user }) => user));
  return [...(ldap?.people.values() ?? [])].filter(({ name }) => names.has(name));
}

/** The people who have no key, no reserved access key and no session. */
export function unusedAmong(all: Users, nowMs: number): readonly Person[] {
  const owners = new Set(keyOwners(all));
  return [...(all.ldap?.people.values() ?? [])].filter((person) => person.keptUntilMs < nowMs && !owners.has(person));
}

export function editPeople(edit: (editor: PeopleEditor) => void): Change {
  return (before, context) => {
    const editor = new PeopleEditor(before, context);
    edit(editor);
    return editor.result();
  };
}

/** Ends all sessions and share links of a stored person. The keys stay. */
export function endSessionsOf(name: string): Change {
  return (before, context) => {
    const person = findPerson(before, name);
    if (person === undefined) throw new UsersError("NoSuchUser", `${JSON.stringify(name)} has no session and no key`);
    return editPeople((editor) => editor.endSessions(person))(before, context);
  };
}

export function tooManyPeople(): UsersError {
  return new UsersError("LimitExceeded", `at most ${LDAP_PEOPLE_MAX} people of the directory can have keys or sessions`);
}
