/**
 * Adds users from elsewhere to those of a cluster, so that nobody gains a permission. An existing entry is never overwritten.
 * An entry that cannot be added is left out together with everything that depends on it: a user without one of its policies or
 * groups might escape a Deny. Pure.
 */
import { isDeepStrictEqual } from "node:util";
import type { UserImportResult } from "../../../client/user-types.ts";
import { ATTACHED_POLICIES_MAX, USERS_MAX } from "../../../core/limits.ts";
import { type ChangeContext, checkedName, checkedSecret, checkLabels, requireUnusedAccessKey, unknownSecret } from "./changes.ts";
import { entryName } from "./imported-entries.ts";
import {
  type Group,
  holdersOf,
  isFromMinio,
  MINIO_ID_PREFIX,
  membershipsOf,
  type NamedPolicy,
  type ServiceAccount,
  type User,
  type Users,
} from "./model.ts";
import { BUILT_IN_POLICIES, checkPolicy, isSamePolicy, policyNamed } from "./named-policies.ts";
import { UsersError } from "./users-error.ts";

export interface MergedUsers extends UserImportResult {
  /** The very argument `target` if nothing is new. */
  readonly users: Users;
}

/** `withheld` names entries that are not added. Only what depends on them counts as left out. @throws UsersError LimitExceeded */
export function mergeUsers(target: Users, source: Users, context: ChangeContext, withheld?: ReadonlySet<string>): MergedUsers {
  return new Merge(target, source, context, withheld).run();
}

class Merge {
  readonly #target: Users;
  readonly #source: Users;
  readonly #context: ChangeContext;
  readonly #withheld: ReadonlySet<string> | undefined;
  readonly #result;
  readonly #leftOut: string[] = [];

  constructor(target: Users, source: Users, context: ChangeContext, withheld: ReadonlySet<string> | undefined) {
    [this.#target, this.#source, this.#context, this.#withheld] = [target, source, context, withheld];
    this.#result = {
      ...target,
      users: new Map(target.users),
      groups: new Map(target.groups),
      policies: new Map(target.policies),
      serviceAccounts: new Map(target.serviceAccounts),
    };
  }

  run(): MergedUsers {
    const [source, target, result] = [this.#source, this.#target, this.#result];
    const attached = new Set([...source.users.values(), ...source.groups.values()].flatMap((holder) => holder.policies));
    const builtIn = [...BUILT_IN_POLICIES].filter(([name]) => attached.has(name));
    const policies = this.#addEach("policy", new Map([...builtIn, ...source.policies]), (policy) => this.#addPolicy(policy));
    const groups = this.#addEach("group", source.groups, (group) => this.#addGroup(group, policies));
    const [ofSource, ofTarget] = [membershipsOf(source), membershipsOf(target)];
    const users = this.#addEach("user", source.users, (user) => {
      const memberships = ofSource.get(user.name) ?? [];
      requireAll("group", memberships, groups);
      this.#addUser(user, policies, isDeepStrictEqual(memberships, ofTarget.get(user.name) ?? []));
    });
    for (const name of groups) this.#addMembers(name, source.groups.get(name)?.members.filter((one) => users.has(one)) ?? []);
    this.#addEach("service account", source.serviceAccounts, (account) => this.#addServiceAccount(account, users));
    this.#addLocks();
    const count = (kind: keyof MergedUsers["added"]): number => {
      if (result[kind].size <= USERS_MAX) return result[kind].size - target[kind].size;
      throw new UsersError("LimitExceeded", `a cluster can have at most ${USERS_MAX} users, and as many of each other kind`);
    };
    const added = {
      users: count("users"),
      groups: count("groups"),
      policies: count("policies"),
      serviceAccounts: count("serviceAccounts"),
    };
    return { users: Object.values(added).some(Boolean) ? result : target, added, leftOut: this.#leftOut };
  }

  /** Returns the names of the entries that the result has, whether they are new or not. */
  #addEach<Entry>(kind: string, entries: ReadonlyMap<string, Entry>, add: (entry: Entry) => void): ReadonlySet<string> {
    const accepted = new Set<string>();
    for (const [name, entry] of entries) {
      if (this.#withheld?.has(entryName(kind, name))) continue;
      try {
        add(entry);
        accepted.add(name);
      } catch (error) {
        if (!(error instanceof UsersError)) throw error;
        this.#leftOut.push(`the ${entryName(kind, name)}: ${error.message}`);
      }
    }
    return accepted;
  }

  #addPolicy(policy: NamedPolicy): void {
    const { name, text } = policy;
    const existing = policyNamed(this.#target, checkedName("policy", name));
    if (existing !== undefined && isSamePolicy(existing.text, text)) return;
    // A built-in policy may be overridden while nobody here depends on it.
    if (this.#target.policies.has(name) || (existing && Object.values(holdersOf(this.#target, name)).flat().length > 0))
      throw differs();
    checkPolicy(text);
    this.#result.policies.set(name, policy);
  }

  #addGroup(group: Group, policies: ReadonlySet<string>): void {
    requireAll("policy", group.policies, policies);
    const existing = this.#target.groups.get(checkedName("group", group.name));
    if (existing === undefined) this.#result.groups.set(group.name, { ...group, members: [] });
    else if (!agree(existing, group, ["isEnabled", "policies"])) throw differs();
  }

  #addMembers(name: string, members: readonly string[]): void {
    const group = this.#result.groups.get(name);
    if (group) this.#result.groups.set(name, { ...group, members: [...new Set([...group.members, ...members])].sort() });
  }

  #addUser(user: User, policies: ReadonlySet<string>, hasSameGroups: boolean): void {
    requireAll("policy", user.policies, policies);
    const existing = this.#target.users.get(user.name);
    if (existing !== undefined) {
      if (hasSameGroups && hasSameSecret(existing, user) && agree(existing, user, ["isEnabled", "policies"])) return;
      throw differs();
    }
    requireUnusedAccessKey(this.#result, user.name, this.#context);
    const id = (isFromMinio(user) ? MINIO_ID_PREFIX : "") + this.#context.random.hex(32);
    this.#result.users.set(user.name, { ...user, ...this.#secretOf(user), id, sessionEpoch: 0 });
  }

  #addServiceAccount(account: ServiceAccount, users: ReadonlySet<string>): void {
    const owner = this.#result.users.get(account.user);
    if (!owner || !users.has(account.user) || this.#source.users.get(account.user)?.id !== account.userId)
      throw missing("user", account.user);
    const existing = this.#target.serviceAccounts.get(account.accessKey);
    if (existing !== undefined) {
      if (hasSameSecret(existing, account) && agree(existing, account, ["user", "isEnabled", "expiresAtMs", "policy"])) return;
      throw differs();
    }
    requireUnusedAccessKey(this.#result, account.accessKey, this.#context);
    checkLabels(account);
    if (account.policy !== undefined) checkPolicy(account.policy);
    this.#result.serviceAccounts.set(account.accessKey, { ...account, ...this.#secretOf(account), userId: owner.id });
  }

  /** A new service account brings its lock, and a new user the locks of its deleted service accounts. */
  #addLocks(): void {
    const [target, result] = [this.#target, this.#result];
    const isNew = (kind: "users" | "serviceAccounts", name: string): boolean => result[kind].has(name) && !target[kind].has(name);
    const kept = target.keyLocks?.filter(({ accessKey }) => !isNew("serviceAccounts", accessKey)) ?? [];
    const added = (this.#source.keyLocks ?? []).filter(({ accessKey, user }) =>
      result.serviceAccounts.has(accessKey) ? isNew("serviceAccounts", accessKey) : isNew("users", user),
    );
    const locks = new Map([...kept, ...added].map((lock) => [lock.accessKey, lock]));
    result.keyLocks = locks.size === 0 ? undefined : [...locks.values()];
  }

  /** A secret that is marked as unknown is drawn again, because whoever has the source may know it. */
  #secretOf({ secretKey, needsSecret }: User | ServiceAccount): { readonly secretKey: string } {
    return needsSecret ? unknownSecret(this.#context.random) : { secretKey: checkedSecret(secretKey) };
  }
}

function requireAll(kind: "policy" | "group", names: readonly string[], accepted: ReadonlySet<string>): void {
  if (kind === "policy" && names.length > ATTACHED_POLICIES_MAX)
    throw new UsersError("LimitExceeded", `it has more than ${ATTACHED_POLICIES_MAX} policies`);
  const lacking = names.find((name) => !accepted.has(name));
  if (lacking !== undefined) throw missing(kind, lacking);
}

function agree<Entry>(a: Entry, b: Entry, fields: readonly (keyof Entry)[]): boolean {
  return fields.every((field) => isDeepStrictEqual(a[field], b[field]));
}

function hasSameSecret(a: User | ServiceAccount, b: User | ServiceAccount): boolean {
  return a.needsSecret ? b.needsSecret === true : a.secretKey === b.secretKey;
}

function differs(): UsersError {
  return new UsersError("NameInUse", "this cluster already has a different one with that name");
}

function missing(kind: string, name: string): UsersError {
  return new UsersError("InvalidArgument", `it depends on the ${kind} ${JSON.stringify(name)}, which is missing or left out`);
}
