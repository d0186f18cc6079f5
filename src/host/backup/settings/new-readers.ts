/**
 * The policies of users and the prefixes of keys name paths, so they do not follow files that are restored under another name.
 * This finds who may read such a copy, but not its original. Pure.
 */
import { isAtOrBelow, isMarker } from "../../../core/base/register-name.ts";
import { factsOf } from "../../../frontends/iam/gains/state.ts";
import { providerRoles } from "../../../frontends/iam/provider-roles.ts";
import { gainsReading } from "../../../frontends/iam/reach/copy-readers.ts";
import { type KnownUser, UserDirectory } from "../../../frontends/iam/user-directory.ts";
import { ldapMappings } from "../../../frontends/iam/users/ldap-mappings.ts";
import { unstoredPerson } from "../../../frontends/iam/users/ldap-people.ts";
import type { ProviderRules, Users } from "../../../frontends/iam/users/model.ts";
import type { Placement } from "./placement.ts";
import type { SavedKey } from "./saved-settings.ts";

/**
 * Returns the names of users, service accounts, S3 keys, providers and DNs. bucket-access.ts compares the buckets' own policies.
 */
export async function newReaders(
  all: Users,
  allKeys: readonly SavedKey[],
  providers: readonly ProviderRules[],
  { from, to }: Placement,
  nowMs: number,
): Promise<readonly string[]> {
  if (from === to) return [];
  const directory = new UserDirectory(all);
  const { users, serviceAccounts } = directory.users;
  const callers = [...users.keys(), ...serviceAccounts.keys()].map((name) => ({ name, caller: directory.get(name, nowMs) }));
  const owners = factsOf({ nowMs, users: all, keys: [], direct: [], buckets: new Map(), unread: [] });
  const readers: string[] = [];
  for (const { name, caller } of [...callers, ...providerRoles(directory.users, providers), ...mappedPeople(directory, to)])
    if (caller !== undefined && (await gainsReading(caller, from, to, { owners, nowMs }))) readers.push(name);
  const keys = allKeys.filter(
    ({ prefixes }) =>
      prefixes.some((prefix) => isAtOrBelow(to, prefix) || (isMarker(to) && prefix.startsWith(to))) &&
      !prefixes.some((prefix) => prefix === "/" || isAtOrBelow(from, prefix)),
  );
  return [...readers, ...keys.map(({ name }) => name)];
}

/** Imaginary people who have only one LDAP mapping. A policy may give each a folder, so they are named after those in `path`. */
function mappedPeople(directory: UserDirectory, path: string): readonly { name: string; caller: KnownUser | undefined }[] {
  const loginNames = new Set(["(anybody)", ...path.split("/").filter(Boolean)]);
  return ldapMappings(directory.users).flatMap(({ kind, dn }) =>
    [...loginNames].map((loginName) => {
      const entry = kind === "user" ? { dn, groups: [] } : { dn: "cn=(anybody)", groups: [dn] };
      return { name: dn, caller: directory.ofPerson(unstoredPerson({ loginName, ...entry })) };
    }),
  );
}
