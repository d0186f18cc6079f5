/** Remembers what imports of MinIO's directory have stored, so that a later one does not bring back what was deleted. Pure. */
import { dnKey } from "../policy/dn.ts";
import type { LdapHolder, Users } from "./model.ts";

const KINDS = { policies: "policy", groups: "group", users: "user", serviceAccounts: "service account" } as const;

/** The name of an entry in `Users.imported`, and in messages. */
export function entryName(kind: string, name: string): string {
  return `${kind} ${JSON.stringify(name)}`;
}

export function mappingName({ kind, dn }: LdapHolder): string {
  return entryName(`LDAP ${kind}`, dnKey(dn));
}

/** The entries of `source` that `target` has got from an import, and has no more. */
export function deletedSinceImport(target: Users, source: Users): ReadonlySet<string> {
  const [imported, present] = [new Set(target.imported), entriesOf(target)];
  return new Set([...entriesOf(source)].filter((entry) => imported.has(entry) && !present.has(entry)));
}

/** Notes the entries of `source` that `merged` has. Returns the very argument if all of them are noted already. */
export function withImportNoted(merged: Users, source: Users): Users {
  const [known, present] = [new Set(merged.imported), entriesOf(merged)];
  const all = new Set([...known, ...[...entriesOf(source)].filter((entry) => present.has(entry))]);
  return all.size === known.size ? merged : { ...merged, imported: [...all] };
}

function entriesOf(all: Users): Set<string> {
  const fields = ["policies", "groups", "users", "serviceAccounts"] as const;
  const local = fields.flatMap((field) => [...all[field].keys()].map((name) => entryName(KINDS[field], name)));
  return new Set([...local, ...(all.ldap?.mappings.values().map(mappingName) ?? [])]);
}
