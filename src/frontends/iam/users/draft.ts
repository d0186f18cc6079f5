/**
 * A change of the users copies the map that it changes, so thousands of changes in a row would take quadratic time. A draft is a
 * private copy of the users, whose maps are changed in place instead.
 */
import type { Group, KeyLock, NamedPolicy, ServiceAccount, User, Users } from "./model.ts";

export type UsersEntry = User | Group | NamedPolicy | ServiceAccount;

/** For each list of locks that belongs to a draft: the list itself, and its locks by access key. */
const draftLocks = new WeakMap<readonly KeyLock[], { readonly list: KeyLock[]; readonly index: Map<string, KeyLock> }>();

class DraftMap<Entry extends UsersEntry> extends Map<string, Entry> {
  isChanged = false;
  /** The number of entries to which each policy is attached. */
  readonly attachments = new Map<string, number>();

  constructor(entries: ReadonlyMap<string, Entry>) {
    super(entries);
    for (const entry of this.values()) this.#count(entry, 1);
  }

  /** Call this before the entry is replaced or removed. */
  noteChange(name: string, entry: Entry | undefined): this {
    this.isChanged = true;
    this.#count(this.get(name), -1);
    this.#count(entry, 1);
    return this;
  }

  #count(entry: UsersEntry | undefined, step: number): void {
    if (entry === undefined || !("policies" in entry)) return;
    for (const policy of entry.policies) this.attachments.set(policy, (this.attachments.get(policy) ?? 0) + step);
  }
}

/**
 * Runs `edit` on a draft, and returns `before` itself if nothing has changed. `before` stays as it is, even if `edit` throws.
 * Within `edit`, the state from before a change is lost, so it cannot be compared with the result.
 */
export function withDraft(before: Users, edit: (draft: Users) => Users): Users {
  const maps = {
    users: new DraftMap(before.users),
    groups: new DraftMap(before.groups),
    policies: new DraftMap(before.policies),
    serviceAccounts: new DraftMap(before.serviceAccounts),
  };
  const keyLocks = [...(before.keyLocks ?? [])];
  draftLocks.set(keyLocks, { list: keyLocks, index: new Map(keyLocks.map((lock) => [lock.accessKey, lock])) });
  const draft = { ...before, ...maps, keyLocks };
  const after = edit(draft);
  if (after === draft && !Object.values(maps).some(({ isChanged }) => isChanged)) return before;
  return {
    ...after,
    keyLocks: after.keyLocks?.length ? [...after.keyLocks] : undefined,
    users: new Map(after.users),
    groups: new Map(after.groups),
    policies: new Map(after.policies),
    serviceAccounts: new Map(after.serviceAccounts),
  };
}

/** Sets an entry, or removes it if `entry` is undefined. The result is a copy, unless the map belongs to a draft. */
export function replaceEntry<Entry extends UsersEntry>(
  entries: ReadonlyMap<string, Entry>,
  name: string,
  entry: Entry | undefined,
): ReadonlyMap<string, Entry> {
  const result: Map<string, Entry> = entries instanceof DraftMap ? entries.noteChange(name, entry) : new Map(entries);
  if (entry === undefined) result.delete(name);
  else result.set(name, entry);
  return result;
}

/** Whether any user, group or entry of the directory has the policy. Only a draft knows this without a search. */
export function isAttached({ users, groups, ldap }: Users, policy: string): boolean {
  if (ldap?.mappings.values().some(({ policies }) => policies.includes(policy))) return true;
  return [users, groups].some((holders) =>
    holders instanceof DraftMap
      ? (holders.attachments.get(policy) ?? 0) > 0
      : [...holders.values()].some(({ policies }) => policies.includes(policy)),
  );
}

export function findLock(locks: readonly KeyLock[], accessKey: string): KeyLock | undefined {
  const draft = draftLocks.get(locks);
  return draft === undefined ? locks.find((lock) => lock.accessKey === accessKey) : draft.index.get(accessKey);
}

/** Removes `old`, and appends `lock`. The result is a copy, unless the list belongs to a draft. */
export function replacedLock(locks: readonly KeyLock[], old: KeyLock | undefined, lock: KeyLock | undefined): readonly KeyLock[] {
  const { list = [...locks], index } = draftLocks.get(locks) ?? {};
  if (old !== undefined) {
    list.splice(list.indexOf(old), 1);
    index?.delete(old.accessKey);
  }
  if (lock !== undefined) {
    list.push(lock);
    index?.set(lock.accessKey, lock);
  }
  return list;
}
