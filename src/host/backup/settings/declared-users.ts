/**
 * A server that replaces a lost one may have created users from its provisioning file. Each of them yields to the saved one of
 * the same name, whose secret and rights may be newer, unless somebody has changed it in this store. Pure.
 */
import { dnKey } from "../../../frontends/iam/policy/dn.ts";
import type { ChangeContext } from "../../../frontends/iam/users/changes.ts";
import { type MergedUsers, mergeUsers } from "../../../frontends/iam/users/merge.ts";
import { type Group, type LdapHolder, membershipsOf, type Users } from "../../../frontends/iam/users/model.ts";
import { type Entry, indexOf, isLdapKind, isSameValue, type Kind } from "../../provisioning/entries.ts";
import { userEntries } from "../../provisioning/stored-entries.ts";

export interface YieldRules {
  /** Whether an entry of the store is only as a file has declared it, or as an earlier restore has left it. */
  mayYield(entry: Entry): boolean;
  /** Whether the saved store once had this user, service account or LDAP mapping, which the backup lacks. */
  wasRemoved(entry: Entry): boolean;
}

/** Entries, by `idOf`. */
type EntryIds = ReadonlySet<string>;

function idOf(kind: Kind, name: string): string {
  return `${kind} ${name}`;
}

function idOfMapping({ kind, dn }: LdapHolder): string {
  return idOf(`ldap-${kind}s`, dnKey(dn));
}

/** Adds the saved users to those of the store, in place of the entries that yield. */
export function replaceDeclared(present: Users, saved: Users, rules: YieldRules, context: ChangeContext): MergedUsers {
  const entries = userEntries(present);
  const findSaved = indexOf(userEntries(saved));
  const own = ownEntries(present, saved, rules);
  const isSavedKey = (name: string): boolean => saved.users.has(name) || saved.serviceAccounts.has(name);
  const isSuperseded = (entry: Entry): boolean =>
    entry.kind === "users" || entry.kind === "service-accounts"
      ? isSavedKey(entry.name) || rules.wasRemoved(entry)
      : findSaved(entry.kind, entry.name) !== undefined || (isLdapKind(entry.kind) && rules.wasRemoved(entry));
  const candidates = entries.filter((entry) => !own.has(idOf(entry.kind, entry.name)) && isSuperseded(entry));
  const mergeWithout = (yielding: readonly Entry[]): MergedUsers => {
    const kept = without(present, new Set(yielding.map(({ kind, name }) => idOf(kind, name))));
    const merged = mergeUsers(kept, saved, context);
    return { ...merged, users: withMembersKept(withIdsKept(merged.users, present), kept, present) };
  };
  const trial = mergeWithout(candidates);
  if (trial.leftOut.length === 0) return trial;
  // An entry stays if the saved one cannot take its place, for example because it needs a policy that differs here.
  const findMerged = indexOf(userEntries(trial.users));
  return mergeWithout(candidates.filter(({ kind, name }) => findMerged(kind, name) || !findSaved(kind, name)));
}

/** The entries that somebody has made or changed in this store, those that they depend on, and those that need no change. */
function ownEntries(present: Users, saved: Users, rules: YieldRules): EntryIds {
  const own = new Set(userEntries(present).flatMap((entry) => (rules.mayYield(entry) ? [] : idOf(entry.kind, entry.name))));
  for (const { accessKey, user } of present.serviceAccounts.values())
    if (own.has(idOf("service-accounts", accessKey))) own.add(idOf("users", user));
  for (const group of present.groups.values()) {
    const twin = saved.groups.get(group.name);
    const savedMembers = new Set(twin?.members);
    if (own.has(idOf("groups", group.name))) {
      for (const member of group.members) if (!savedMembers.has(member)) own.add(idOf("users", member));
    } else if (twin !== undefined && hasSameRights(group, twin)) own.add(idOf("groups", group.name));
  }
  for (const [key, mapping] of present.ldap?.mappings ?? [])
    if (isSameValue(mapping.policies, saved.ldap?.mappings.get(key)?.policies)) own.add(idOfMapping(mapping));
  for (const id of restoredKeys(present, saved)) own.add(id);
  return own;
}

function hasSameRights(a: Group, b: Group): boolean {
  return a.isEnabled === b.isEnabled && isSameValue(a.policies, b.policies);
}

/** The users and service accounts that are exact copies of the saved ones. */
function* restoredKeys(present: Users, saved: Users): Generator<string> {
  const [groups, savedGroups] = [membershipsOf(present), membershipsOf(saved)];
  const ids = { id: "", userId: "", sessionEpoch: 0 };
  const isCopy = (a: object, b: object | undefined): boolean => isSameValue({ ...a, ...ids }, { ...b, ...ids });
  for (const [name, user] of present.users)
    if (isCopy(user, saved.users.get(name)) && isSameValue(groups.get(name), savedGroups.get(name))) yield idOf("users", name);
  for (const [name, account] of present.serviceAccounts)
    if (isCopy(account, saved.serviceAccounts.get(name))) yield idOf("service-accounts", name);
}

/** A user that yields takes its memberships and service accounts with it, so the saved user gains nothing from them. */
function without(all: Users, yielding: EntryIds): Users {
  const staying = <Value>(kind: Kind, map: ReadonlyMap<string, Value>): [string, Value][] =>
    [...map].filter(([name]) => !yielding.has(idOf(kind, name)));
  const users = new Map(staying("users", all.users));
  const groups = staying("groups", all.groups).map(
    ([name, group]) => [name, { ...group, members: group.members.filter((member) => users.has(member)) }] as const,
  );
  const { ldap } = all;
  const stays = (owner: string): boolean => users.has(owner) || ldap?.people.has(owner) === true;
  const mappings = new Map(ldap?.mappings.entries().filter(([, mapping]) => !yielding.has(idOfMapping(mapping))));
  return {
    ...all,
    ...(ldap && { ldap: { ...ldap, mappings } }),
    users,
    groups: new Map(groups),
    policies: new Map(staying("policies", all.policies)),
    serviceAccounts: new Map(staying("service-accounts", all.serviceAccounts).filter(([, { user }]) => stays(user))),
    keyLocks: all.keyLocks?.filter(({ accessKey, user }) => stays(user) && !yielding.has(idOf("service-accounts", accessKey))),
  };
}

/** A user that stays must not leave a group, because it could escape a Deny. */
function withMembersKept(merged: Users, kept: Users, before: Users): Users {
  const groups = [...merged.groups].map(([name, group]) => {
    const staying = before.groups.get(name)?.members.filter((member) => kept.users.has(member)) ?? [];
    return [name, { ...group, members: [...new Set([...group.members, ...staying])].sort() }] as const;
  });
  return { ...merged, groups: new Map(groups) };
}

/** A user that is restored once more keeps its ID, because the bucket policies that it has stored name it. Its sessions end. */
function withIdsKept(merged: Users, before: Users): Users {
  const users = new Map(merged.users);
  for (const [name, { id, createdAtMs, sessionEpoch }] of before.users) {
    const user = users.get(name);
    if (user?.createdAtMs === createdAtMs && user.id !== id) users.set(name, { ...user, id, sessionEpoch: sessionEpoch + 1 });
  }
  const accounts = [...merged.serviceAccounts].map(
    ([name, account]) => [name, { ...account, userId: users.get(account.user)?.id ?? account.userId }] as const,
  );
  return { ...merged, users, serviceAccounts: new Map(accounts) };
}
