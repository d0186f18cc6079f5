/** The people and mappings of an LDAP directory in the register `users`. People refer to their groups by number. Pure. */
import * as v from "valibot";
import { type LdapState, mappingKey, SUSPENSIONS } from "./model.ts";

const Count = v.pipe(v.number(), v.safeInteger(), v.minValue(0));
const Time = v.pipe(Count, v.maxValue(8.64e15));

/** The fields of each kind of entry, except for the groups of a person. */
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
  mapping: { kind: v.picklist(["user", "group"]), dn: v.string(), policies: v.array(v.string()), updatedAtMs: Time },
} as const;

export const StoredLdap = v.pipe(
  v.looseObject({
    salt: v.string(),
    groups: v.array(v.string()),
    people: v.array(v.looseObject({ ...LDAP_ENTRIES.person, groups: v.array(v.number()) })),
    mappings: v.array(v.looseObject(LDAP_ENTRIES.mapping)),
  }),
  v.check(({ groups, people }) => people.every((person) => person.groups.every((at) => groups[at] !== undefined))),
);
type StoredLdap = v.InferOutput<typeof StoredLdap>;

export function encodeLdap({ people, mappings, ...rest }: LdapState): object {
  const numbers = new Map<string, number>();
  const numberOf = (dn: string): number => numbers.get(dn) ?? numbers.set(dn, numbers.size).size - 1;
  const listed = [...people.values()].map((person) => ({ ...person, groups: person.groups.map(numberOf) }));
  return { ...rest, groups: [...numbers.keys()], people: listed, mappings: [...mappings.values()] };
}

export function decodeLdap({ groups, people, mappings, ...rest }: StoredLdap): LdapState {
  return {
    ...rest,
    people: new Map(people.map((person) => [person.name, { ...person, groups: person.groups.map((at) => groups[at] ?? "") }])),
    mappings: new Map(mappings.map((mapping) => [mappingKey(mapping), mapping])),
  };
}
