/** The people and mappings of an LDAP directory in the register `users`. People refer to their groups by number. Pure. */
import * as v from "valibot";
import { type LdapState, mappingKey, SUSPENSIONS } from "./model.ts";

const Count = v.pipe(v.number(), v.safeInteger(), v.minValue(0));
const Time = v.pipe(Count, v.maxValue(8.64e15));

/** The fields of each kind of entry, except for the groups of a person and their IDs. */
export const LDAP_ENTRIES = {
  person: {
    name: v.string(),
    id: v.string(),
    loginName: v.string(),
    dn: v.string(),
    entryId: v.optional(v.string()),
    suspension: v.optional(v.picklist(SUSPENSIONS)),
    sessionEpoch: Count,
    keptUntilMs: Time,
    createdAtMs: Time,
    updatedAtMs: Time,
  },
  mapping: {
    kind: v.picklist(["user", "group"]),
    dn: v.string(),
    policies: v.array(v.string()),
    bindings: v.optional(v.array(v.object({ policy: v.string(), entryId: v.string() }))),
    updatedAtMs: Time,
  },
} as const;

const Numbers = v.array(v.number());

export const StoredLdap = v.pipe(
  v.looseObject({
    salt: v.string(),
    groups: v.array(v.string()),
    people: v.array(v.looseObject({ ...LDAP_ENTRIES.person, groups: Numbers, groupIds: v.optional(Numbers) })),
    mappings: v.array(v.looseObject(LDAP_ENTRIES.mapping)),
  }),
  v.check(({ groups, people }) =>
    people.every((person) => [...person.groups, ...(person.groupIds ?? [])].every((at) => groups[at] !== undefined)),
  ),
);
type StoredLdap = v.InferOutput<typeof StoredLdap>;

export function encodeLdap({ people, mappings, ...rest }: LdapState): object {
  const numbers = new Map<string, number>();
  const numberOf = (text: string): number => numbers.get(text) ?? numbers.set(text, numbers.size).size - 1;
  const listed = [...people.values()].map((person) => ({
    ...person,
    groups: person.groups.map(numberOf),
    groupIds: person.groupIds?.map(numberOf),
  }));
  return { ...rest, groups: [...numbers.keys()], people: listed, mappings: [...mappings.values()] };
}

export function decodeLdap({ groups, people, mappings, ...rest }: StoredLdap): LdapState {
  const textAt = (at: number): string => groups[at] ?? "";
  const decoded = people.map((person) => ({
    ...person,
    groups: person.groups.map(textAt),
    groupIds: person.groupIds?.map(textAt),
  }));
  return {
    ...rest,
    people: new Map(decoded.map((person) => [person.name, person])),
    mappings: new Map(mappings.map((mapping) => [mappingKey(mapping), mapping])),
  };
}
