/**
 * The changes of users, groups, policies and service accounts. Each function returns a `Change`, which `UserRegister.change`
 * stores. A change that has nothing to do returns its argument, and a refused one throws a UsersError. Pure.
 */

import { isDeepStrictEqual } from "node:util";
import { validateAccessKey, validateSecretKey } from "../../../core/access/s3-keys.ts";
import { ATTACHED_POLICIES_MAX, USERS_MAX } from "../../../core/limits.ts";
import type { Random } from "../../../core/ports.ts";
import { isAttached, replaceEntry, type UsersEntry, withDraft } from "./draft.ts";
import { limitsOn, lockedLimits, withLock } from "./key-locks.ts";
import {
  expiredAmong,
  type Group,
  holdersOf,
  type KeyLimit,
  type NamedPolicy,
  ownerOf,
  type ServiceAccount,
  type User,
  type Users,
} from "./model.ts";
import { BUILT_IN_POLICIES, checkPolicy, isSamePolicy, policyNamed } from "./named-policies.ts";
import { UsersError } from "./users-error.ts";

export interface ChangeContext {
  readonly nowMs: number;
  readonly random: Random;
  /** Whether an S3 key (`qdfs key`) has this access key or name. Bucket policies could not tell it from a user of that name. */
  isS3Key(name: string): boolean;
}

export type Change = (before: Users, context: ChangeContext) => Users;

/** A user or a group, to which policies are attached. */
export type Holder = { readonly user: string } | { readonly group: string };

/** The settings of a service account that can be changed. Undefined fields stay as they are. */
export interface ServiceAccountSettings {
  readonly secretKey?: string | undefined;
  readonly isEnabled?: boolean | undefined;
  readonly name?: string | undefined;
  readonly description?: string | undefined;
  /** 0 removes the expiry. */
  readonly expiresAtMs?: number | undefined;
  /** Null removes the policy, so that the service account has all permissions of its user. */
  readonly policy?: string | null | undefined;
}

/** Who changes a service account. The limits that a manager names are locked, which iam/service-accounts.ts enforces. */
type Author = "manager" | "owner";

/** The user that owns the service accounts which are created with the root key. It has the policy `readwrite` and no secret. */
export const ROOT_USER = "s3-root";

/** Commas separate the names of policies in MinIO's admin API. */
const NAME = /^(?!\s)[^\p{C},]{1,128}(?<!\s)$/u;
const DESCRIPTION_CHARS_MAX = 1_024;

/** Applies several changes as one: either all of them are stored, or none. */
export function inOrder(...changes: readonly Change[]): Change {
  return (before, context) => changes.reduce((users, change) => change(users, context), before);
}

/** As `inOrder`, for thousands of changes. They work on a draft, so none of them may rely on an earlier state. */
export function inBatch(changes: readonly Change[]): Change {
  return (before, context) => withDraft(before, (draft) => changes.reduce((users, change) => change(users, context), draft));
}

export function drawSecret(random: Random): string {
  return random.hex(40);
}

export function requireUser({ users }: Users, name: string): User {
  const user = users.get(name);
  if (user !== undefined) return user;
  const advice = name.startsWith("ldap=") ? ". This works only for local users. For people, see docs/guides/ldap.md" : "";
  return refuse("NoSuchUser", `there is no user called ${JSON.stringify(name)}${advice}`);
}

export function requireGroup({ groups }: Users, name: string): Group {
  return groups.get(name) ?? refuse("NoSuchGroup", `there is no group called ${JSON.stringify(name)}`);
}

export function requirePolicy(all: Users, name: string): NamedPolicy {
  return policyNamed(all, name) ?? refuse("NoSuchPolicy", `there is no policy called ${JSON.stringify(name)}`);
}

export function requireServiceAccount({ serviceAccounts }: Users, accessKey: string): ServiceAccount {
  const found = serviceAccounts.get(accessKey);
  return found ?? refuse("NoSuchServiceAccount", `there is no service account with the access key ${JSON.stringify(accessKey)}`);
}

/** Adds an enabled user without policies. Without `secretKey`, the user cannot sign in until it gets one. */
export function addUser(name: string, secretKey: string | undefined, idPrefix = ""): Change {
  return (before, context) => {
    const { nowMs, random } = context;
    requireUnusedAccessKey(before, name, context);
    if (name === ROOT_USER && secretKey !== undefined) refuseRootName();
    const secret = secretKey === undefined ? unknownSecret(random) : { secretKey: checkedSecret(secretKey) };
    const user = { name, id: idPrefix + random.hex(32), ...secret, isEnabled: true, sessionEpoch: 0, policies: [] };
    return { ...before, users: withEntry(before.users, name, { ...user, createdAtMs: nowMs, updatedAtMs: nowMs }, "users") };
  };
}

/** Adds the user, or gives an existing one this secret and status. An existing user keeps its policies and groups. */
export function putUser(name: string, secretKey: string, isEnabled = true): Change {
  return (before, context) => {
    const first = before.users.has(name) ? setUserSecret(name, secretKey) : addUser(name, secretKey);
    return inOrder(first, setUserEnabled(name, isEnabled))(before, context);
  };
}

/** Adds ROOT_USER unless it exists. */
export function ensureRootUser(): Change {
  const add = inOrder(addUser(ROOT_USER, undefined), attachPolicies({ user: ROOT_USER }, ["readwrite"]));
  return (before, context) => (before.users.has(ROOT_USER) ? before : add(before, context));
}

function refuseRootName(): never {
  return refuse("NameInUse", `${ROOT_USER} is reserved for the owner of the root key's service accounts`);
}

export function setUserSecret(name: string, secretKey: string): Change {
  return changeUser(name, (user) => {
    if (user.secretKey === secretKey) return user;
    return { ...user, secretKey: checkedSecret(secretKey), needsSecret: undefined, sessionEpoch: user.sessionEpoch + 1 };
  });
}

/** Disabling counts as a change even for a disabled user, so that a provisioning file which has pruned it leaves it disabled. */
export function setUserEnabled(name: string, isEnabled: boolean): Change {
  return changeUser(name, (user) => ({
    ...user,
    isEnabled,
    sessionEpoch: user.sessionEpoch + (isEnabled ? 0 : 1),
  }));
}

/** Removes the user together with its service accounts and its memberships. */
export function removeUser(name: string): Change {
  return (before, context) => removeUsers([requireUser(before, name).name])(before, context);
}

/** As `removeUser`, for those of the users that exist. */
export function removeUsers(names: readonly string[]): Change {
  return (before, { nowMs }) => {
    const removed = new Set(names.filter((name) => before.users.has(name)));
    if (removed.size === 0) return before;
    const groups = new Map(before.groups);
    for (const group of before.groups.values()) {
      const members = group.members.filter((name) => !removed.has(name));
      if (members.length < group.members.length) groups.set(group.name, { ...group, members, updatedAtMs: nowMs });
    }
    const users = new Map([...before.users].filter(([name]) => !removed.has(name)));
    const serviceAccounts = new Map([...before.serviceAccounts].filter(([, { user }]) => !removed.has(user)));
    const keyLocks = before.keyLocks?.filter(({ user }) => !removed.has(user));
    return { ...before, users, groups, serviceAccounts, keyLocks };
  };
}

/** Adds users to a group, and creates the group if it does not exist. `members` may be empty. */
export function addToGroup(name: string, members: readonly string[]): Change {
  const create: Change = (before, { nowMs }) => {
    for (const member of members) requireUser(before, member);
    if (before.groups.has(name)) return before;
    const group = { name: checkedName("group", name), isEnabled: true, members: [], policies: [], updatedAtMs: nowMs };
    return { ...before, groups: withEntry(before.groups, name, group, "groups") };
  };
  return inOrder(
    create,
    changeGroup(name, (group) => ({ ...group, members: union(group.members, members) })),
  );
}

export function removeFromGroup(name: string, members: readonly string[]): Change {
  return changeGroup(name, (group, all) => {
    for (const member of members) requireUser(all, member);
    return { ...group, members: without(group.members, members) };
  });
}

export function setGroupEnabled(name: string, isEnabled: boolean): Change {
  return changeGroup(name, (group) => ({ ...group, isEnabled }));
}

/** Removes a group that has no members. */
export function removeGroup(name: string): Change {
  return (before) => {
    const { members } = requireGroup(before, name);
    if (members.length > 0) refuse("GroupNotEmpty", `the group ${name} still has members: ${someOf(members)}`);
    return { ...before, groups: replaceEntry(before.groups, name, undefined) };
  };
}

/** Creates or replaces a named policy. It may take the place of a built-in one. That counts as its review. */
export function putPolicy(name: string, text: string): Change {
  return (before, { nowMs }) => {
    checkedName("policy", name);
    checkPolicy(text);
    const old = before.policies.get(name);
    if (old?.text === text && !old.needsReview) return before;
    const policy = { ...old, name, text, needsReview: false, createdAtMs: old?.createdAtMs ?? nowMs, updatedAtMs: nowMs };
    return { ...before, policies: withEntry(before.policies, name, policy, "policies") };
  };
}

/** Removes a stored policy that is attached to nobody. */
export function removePolicy(name: string): Change {
  return (before) => {
    requirePolicy(before, name);
    if (!before.policies.has(name) && BUILT_IN_POLICIES.has(name))
      refuse("PolicyIsBuiltIn", `the policy ${name} is built in, and cannot be removed`);
    if (isAttached(before, name)) {
      const { users, groups, ldap } = holdersOf(before, name);
      const holders = [...users, ...groups.map((group) => `the group ${group}`), ...ldap];
      refuse("PolicyInUse", `the policy ${name} is still attached to ${someOf(holders)}`);
    }
    return { ...before, policies: replaceEntry(before.policies, name, undefined) };
  };
}

export function attachPolicies(holder: Holder, names: readonly string[]): Change {
  return changePolicies(holder, names, (attached) => union(attached, names));
}

export function detachPolicies(holder: Holder, names: readonly string[]): Change {
  return changePolicies(holder, names, (attached) => without(attached, names));
}

/** Replaces all policies of the user or group. */
export function setPolicies(holder: Holder, names: readonly string[]): Change {
  return changePolicies(holder, names, () => union([], names));
}

/** If the cluster has no room for another service account, the new one replaces the one that expired first. */
export function addServiceAccount(
  user: string,
  accessKey: string,
  settings: ServiceAccountSettings & { readonly secretKey: string },
  by: Author = "manager",
): Change {
  return (before, context) => {
    const { nowMs } = context;
    const owner = { user, userId: (ownerOf(before, user) ?? requireUser(before, user)).id };
    if (accessKey === ROOT_USER) refuseRootName();
    requireUnusedAccessKey(before, accessKey, context);
    const blank = { accessKey, secretKey: "", ...owner, isEnabled: true, name: "", description: "", expiresAtMs: 0 };
    const account = withSettings({ ...blank, createdAtMs: nowMs, updatedAtMs: nowMs }, settings, nowMs);
    const [expired] = before.serviceAccounts.size < USERS_MAX ? [] : expiredAmong(before.serviceAccounts.values(), nowMs);
    const all = expired === undefined ? before : removeServiceAccount(expired.accessKey)(before, context);
    const serviceAccounts = withEntry(all.serviceAccounts, accessKey, account, "service accounts");
    return withLock({ ...all, serviceAccounts }, account, by === "manager" ? limitsOn(account) : []);
  };
}

export function updateServiceAccount(accessKey: string, settings: ServiceAccountSettings, by: Author = "manager"): Change {
  return (before, { nowMs }) => {
    const old = requireServiceAccount(before, accessKey);
    const account = withSettings(old, settings, nowMs);
    const keeps = (...fields: (keyof ServiceAccount)[]): boolean => fields.every((field) => account[field] === old[field]);
    // As in `setUserEnabled`, a manager's disabling always counts as a change.
    const keepsAccess =
      !(by === "manager" && settings.isEnabled === false) &&
      keeps("secretKey", "needsSecret", "isEnabled", "expiresAtMs") &&
      isSamePolicy(account.policy ?? "", old.policy ?? "");
    const locked = lockedLimits(before, old);
    const isLocked = (limit: KeyLimit): boolean => locked.includes(limit) || (by === "manager" && settings[limit] !== undefined);
    const all = withLock(before, account, limitsOn(account).filter(isLocked));
    if (keepsAccess && keeps("name", "description", "policy")) return all;
    const updatedAtMs = keepsAccess ? old.updatedAtMs : Math.max(nowMs, old.updatedAtMs + 1);
    return { ...all, serviceAccounts: replaceEntry(all.serviceAccounts, accessKey, { ...account, updatedAtMs }) };
  };
}

export function removeServiceAccount(accessKey: string): Change {
  return (before) => {
    const account = requireServiceAccount(before, accessKey);
    return withLock({ ...before, serviceAccounts: replaceEntry(before.serviceAccounts, accessKey, undefined) }, account, []);
  };
}

/** A secret that nobody is told, for a user or a service account that must not sign in yet. */
export function unknownSecret(random: Random): { readonly secretKey: string; readonly needsSecret: true } {
  return { secretKey: drawSecret(random), needsSecret: true };
}

function withSettings(account: ServiceAccount, settings: ServiceAccountSettings, nowMs: number): ServiceAccount {
  const { secretKey, policy, expiresAtMs } = settings;
  const { isEnabled = account.isEnabled, name = account.name, description = account.description } = settings;
  checkLabels({ name, description });
  if (expiresAtMs !== undefined && expiresAtMs !== 0 && !(expiresAtMs > nowMs && new Date(expiresAtMs).getTime() === expiresAtMs))
    refuse("InvalidArgument", "the expiry of a service account must be a time in the future");
  if (typeof policy === "string") checkPolicy(policy);
  return {
    ...account,
    isEnabled,
    name,
    description,
    expiresAtMs: expiresAtMs ?? account.expiresAtMs,
    ...(secretKey !== undefined && { secretKey: checkedSecret(secretKey), needsSecret: undefined }),
    ...(policy !== undefined && { policy: policy ?? undefined }),
  };
}

export function checkLabels({ name, description }: Pick<ServiceAccount, "name" | "description">): void {
  if (name !== "") checkedName("service account", name);
  if (description.length > DESCRIPTION_CHARS_MAX || /[\p{Cc}\p{Cs}]/u.test(description))
    refuse("InvalidArgument", `a description has at most ${DESCRIPTION_CHARS_MAX} characters, and no control characters`);
}

function changePolicies(holder: Holder, names: readonly string[], next: (attached: readonly string[]) => string[]): Change {
  const change = <Entry extends User | Group>(entry: Entry, all: Users): Entry => {
    // A policy that is attached can always be detached, even if this version does not know it.
    for (const name of without(names, entry.policies)) requirePolicy(all, name);
    const policies = next(entry.policies);
    if (policies.length > ATTACHED_POLICIES_MAX)
      refuse("LimitExceeded", `a user or a group can have at most ${ATTACHED_POLICIES_MAX} policies`);
    return { ...entry, policies };
  };
  return "user" in holder ? changeUser(holder.user, change) : changeGroup(holder.group, change);
}

function changeUser(name: string, change: (user: User, all: Users) => User): Change {
  return (before, { nowMs }) => {
    const users = updated(before.users, name, change(requireUser(before, name), before), nowMs);
    return users === before.users ? before : { ...before, users };
  };
}

function changeGroup(name: string, change: (group: Group, all: Users) => Group): Change {
  return (before, { nowMs }) => {
    const groups = updated(before.groups, name, change(requireGroup(before, name), before), nowMs);
    return groups === before.groups ? before : { ...before, groups };
  };
}

export function requireUnusedAccessKey({ users, serviceAccounts }: Users, accessKey: string, { isS3Key }: ChangeContext): void {
  // In the principals of bucket policies, these characters are wildcards or begin reserved names.
  // With a slash, the folder that a policy gives to each user by name could lie inside that of another.
  const reserved = /^:|^arn:|[*?/]/.test(accessKey)
    ? 'an access key has no "/", "*" or "?", and does not begin with ":" or "arn:"'
    : undefined;
  const problem = validateAccessKey(accessKey) ?? reserved;
  if (problem !== undefined) refuse("InvalidAccessKey", `${JSON.stringify(accessKey)} cannot be used: ${problem}`);
  if (users.has(accessKey)) refuse("NameInUse", `there is already a user called ${accessKey}`);
  if (serviceAccounts.has(accessKey)) refuse("NameInUse", `${accessKey} is already the access key of a service account`);
  if (isS3Key(accessKey)) refuse("NameInUse", `there is already an S3 key called ${accessKey}`);
}

export function checkedSecret(secretKey: string): string {
  const problem = validateSecretKey(secretKey);
  return problem === undefined ? secretKey : refuse("InvalidSecretKey", problem);
}

export function checkedName(kind: string, name: string): string {
  if (NAME.test(name)) return name;
  const rule = "use 1 to 128 characters, without commas, and without a space at either end";
  return refuse("InvalidArgument", `a ${kind} cannot be called ${JSON.stringify(name)}: ${rule}`);
}

/** Replaces an entry and sets its update time. Returns `entries` itself if the entry has not changed. */
function updated<Entry extends UsersEntry>(
  entries: ReadonlyMap<string, Entry>,
  name: string,
  entry: Entry,
  nowMs: number,
): ReadonlyMap<string, Entry> {
  return isDeepStrictEqual(entries.get(name), entry) ? entries : replaceEntry(entries, name, { ...entry, updatedAtMs: nowMs });
}

function withEntry<Entry extends UsersEntry>(
  entries: ReadonlyMap<string, Entry>,
  name: string,
  entry: Entry,
  kind: string,
): ReadonlyMap<string, Entry> {
  if (!entries.has(name) && entries.size >= USERS_MAX) refuse("LimitExceeded", `a cluster can have at most ${USERS_MAX} ${kind}`);
  return replaceEntry(entries, name, entry);
}

function union(names: readonly string[], more: readonly string[]): string[] {
  return [...new Set([...names, ...more])].sort();
}

function without(names: readonly string[], others: readonly string[]): string[] {
  const removed = new Set(others);
  return names.filter((name) => !removed.has(name));
}

function someOf(names: readonly string[]): string {
  return names.slice(0, 5).join(", ") + (names.length > 5 ? ` and ${names.length - 5} more` : "");
}

function refuse(refusal: UsersError["refusal"], message: string): never {
  throw new UsersError(refusal, message);
}
