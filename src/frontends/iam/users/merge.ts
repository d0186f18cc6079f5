/**
 * Adds users from elsewhere to those of a cluster, so that nobody gains a permission. An existing entry is never overwritten.
 * An entry that cannot be added is left out together with everything that depends on it: a user without one of its policies or
 * groups might escape a Deny. Pure.
 */
import { isDeepStrictEqual } from "node:util";
import type { UserImportResult } from "../../../client/user-types.ts";
import { parseJson } from "../../../core/base/json.ts";
import { ATTACHED_POLICIES_MAX, USERS_MAX } from "../../../core/limits.ts";
import { normalDn } from "../policy/dn.ts";
import { type ChangeContext, checkedName, checkedSecret, checkLabels, requireUnusedAccessKey, unknownSecret } from "./changes.ts";
import { entryName, mappingName } from "./imported-entries.ts";
import { mappingOf } from "./ldap-mappings.ts";
import { type MergedPeople, mergePeople } from "./merge-people.ts";
import {
  type Group,
  holdersOf,
  isFromMinio,
  type LdapMapping,
  ldapStateOf,
  MINIO_ID_PREFIX,
  mappingKey,
  membershipsOf,
  type NamedPolicy,
  ownerOf,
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
  readonly #people: MergedPeople;
  readonly #mappings: Map<string, LdapMapping>;
  readonly #leftOut: string[] = [];
  /** A mapping whose Deny does not arrive. Only the directory knows whom it binds, so nothing else of LDAP is added either. */
  #lostDeny: LdapMapping | undefined;

  constructor(target: Users, source: Users, context: ChangeContext, withheld: ReadonlySet<string> | undefined) {
    [this.#target, this.#source, this.#context, this.#withheld] = [target, source, context, withheld];
    this.#result = {
      ...target,
      users: new Map(target.users),
      groups: new Map(target.groups),
      policies: new Map(target.policies),
      serviceAccounts: new Map(target.serviceAccounts),
    };
    this.#people = mergePeople(target, source, context);
    this.#mappings = new Map(target.ldap?.mappings);
  }

  run(): MergedUsers {
    const [source, target, result] = [this.#source, this.#target, this.#result];
    const mappings = [...(source.ldap?.mappings.values() ?? [])].filter((one) => !this.#withheld?.has(mappingName(one)));
    const attached = new Set([...source.users.values(), ...source.groups.values(), ...mappings].flatMap((one) => one.policies));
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
    this.#lostDeny = mappings.find((mapping) => this.#losesDeny(mapping, policies));
    for (const mapping of mappings) this.#attempt(mappingName(mapping), () => this.#addMapping(mapping, policies));
    this.#addEach("service account", source.serviceAccounts, (account) => this.#addServiceAccount(account, users));
    this.#addLocks();
    const count = (after: ReadonlyMap<string, unknown>, before: ReadonlyMap<string, unknown> | undefined): number => {
      if (after.size <= USERS_MAX) return after.size - (before?.size ?? 0);
      throw new UsersError("LimitExceeded", `a cluster can have at most ${USERS_MAX} users, and as many of each other kind`);
    };
    const ldapMappings = count(this.#mappings, target.ldap?.mappings);
    const added = {
      users: count(result.users, target.users),
      groups: count(result.groups, target.groups),
      policies: count(result.policies, target.policies),
      serviceAccounts: count(result.serviceAccounts, target.serviceAccounts),
      ...(ldapMappings > 0 && { ldapMappings }),
    };
    const { people } = this.#people;
    if (this.#mappings.size + people.size > 0)
      result.ldap = { ...ldapStateOf(target, this.#context.random), mappings: this.#mappings, people };
    return { users: Object.values(added).some(Boolean) ? result : target, added, leftOut: this.#leftOut };
  }

  /** Returns the names of the entries that the result has, whether they are new or not. */
  #addEach<Entry>(kind: string, entries: ReadonlyMap<string, Entry>, add: (entry: Entry) => void): ReadonlySet<string> {
    const accepted = new Set<string>();
    for (const [name, entry] of entries) if (this.#attempt(entryName(kind, name), () => add(entry))) accepted.add(name);
    return accepted;
  }

  #attempt(name: string, add: () => void): boolean {
    if (this.#withheld?.has(name)) return false;
    try {
      add();
      return true;
    } catch (error) {
      if (!(error instanceof UsersError)) throw error;
      this.#leftOut.push(`the ${name}: ${error.message}`);
      return false;
    }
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

  #losesDeny(mapping: LdapMapping, policies: ReadonlySet<string>): boolean {
    const isAddable = mapping.policies.length <= ATTACHED_POLICIES_MAX && mapping.policies.every((name) => policies.has(name));
    const inForce = mappingOf(this.#target, mapping)?.policies ?? (isAddable ? mapping.policies : []);
    const isLost = (name: string): boolean => !policies.has(name) || !inForce.includes(name);
    return mapping.policies.some((name) => isLost(name) && mayDeny(policyNamed(this.#source, name)));
  }

  #requireNoLostDeny(): void {
    if (this.#lostDeny !== undefined)
      throw new UsersError("InvalidArgument", `it might escape a Deny of the ${mappingName(this.#lostDeny)}, which is left out`);
  }

  #addMapping(mapping: LdapMapping, policies: ReadonlySet<string>): void {
    requireAll("policy", mapping.policies, policies);
    const dn = normalDn(mapping.dn);
    if (dn === undefined || mapping.policies.length === 0)
      throw new UsersError("InvalidArgument", "it needs a valid DN and at least one policy");
    const existing = mappingOf(this.#target, mapping);
    if (existing !== undefined) {
      if (agree(existing, mapping, ["policies"])) return;
      throw differs();
    }
    this.#requireNoLostDeny();
    this.#mappings.set(mappingKey(mapping), { ...mapping, dn });
  }

  #addServiceAccount(stated: ServiceAccount, users: ReadonlySet<string>): void {
    const person = this.#people.owners.get(stated.user);
    const owner = person ?? (users.has(stated.user) ? this.#result.users.get(stated.user) : undefined);
    if (!owner || ownerOf(this.#source, stated.user)?.id !== stated.userId) throw missing("user", stated.user);
    const account = { ...stated, user: owner.name };
    const existing = this.#target.serviceAccounts.get(account.accessKey);
    if (existing !== undefined) {
      if (hasSameSecret(existing, account) && agree(existing, account, ["user", "isEnabled", "expiresAtMs", "policy"])) return;
      throw differs();
    }
    if (person !== undefined) this.#requireNoLostDeny();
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
    const { people, owners } = this.#people;
    const isNewOwner = (name: string): boolean => isNew("users", name) || (people.has(name) && !target.ldap?.people.has(name));
    const added = (this.#source.keyLocks ?? [])
      .map((lock) => ({ ...lock, user: owners.get(lock.user)?.name ?? lock.user }))
      .filter(({ accessKey, user }) =>
        result.serviceAccounts.has(accessKey) ? isNew("serviceAccounts", accessKey) : isNewOwner(user),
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

/** This also works for a policy that qdfs cannot enforce. */
function mayDeny(policy: NamedPolicy | undefined): boolean {
  const document = parseJson(policy?.text ?? "");
  return document === undefined || /"deny"/i.test(JSON.stringify(document));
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
