/** How `qdfs user` prints the people and groups of an LDAP directory. */

import { oneLine } from "../../core/base/text.ts";
import type { DirectoryListing, DirectoryMapping, PersonDetails } from "../../core/views/directory.ts";
import { type Output, table } from "./output.ts";

export function printDirectory(output: Output, { mappings, people }: DirectoryListing): void {
  printMappings(output, mappings);
  for (const person of people) output.row({ kind: "ldapPerson", ...person, suspension: person.suspension ?? null });
  if (people.length === 0) return;
  const lines = table(people, [
    { title: "person", cell: ({ name }) => name },
    { title: "status", cell: ({ suspension }) => (suspension ? "suspended" : "active") },
    { title: "keys", cell: ({ keyCount }) => String(keyCount) },
    { title: "DN", cell: ({ dn }) => dn },
  ]);
  output.text(mappings.length > 0 ? `\n${lines}` : lines);
}

export function printMappings(output: Output, mappings: readonly DirectoryMapping[]): void {
  for (const { kind, dn, policies } of mappings) output.row({ kind: kind === "user" ? "ldapUser" : "ldapGroup", dn, policies });
  if (mappings.length === 0) return;
  output.text(
    table(mappings, [
      { title: "LDAP", cell: ({ kind }) => kind },
      { title: "DN", cell: ({ dn }) => dn },
      { title: "policies", cell: ({ policies }) => policies.join(", ") },
    ]),
  );
}

export function printPerson(output: Output, person: Omit<PersonDetails, "keyCount" | "mappings">): void {
  const { name, loginName, dn, groups, suspension } = person;
  const lines = [
    `person  ${name}`,
    `DN      ${dn}`,
    `status  ${suspension ? `suspended, because ${suspension}` : "active"}`,
    ...(groups.length === 0 ? ["groups  none"] : groups.map((group) => `group   ${group}`)),
  ];
  output.row({ kind: "ldapPerson", name, loginName, dn, groups, suspension: suspension ?? null }, lines.map(oneLine).join("\n"));
}
