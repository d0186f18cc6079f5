/** Restores S3 keys and users. Only what yields (declared-users.ts) is replaced, and no key gets more rights than it had. */

import { isDeepStrictEqual } from "node:util";
import * as v from "valibot";
import { USERS_ACCOUNT } from "../../../core/cluster/accounts.ts";
import { S3Keys } from "../../../frontends/iam/keys/s3-keys.ts";
import { UserAdministration } from "../../../frontends/iam/users/administration.ts";
import type { ChangeContext } from "../../../frontends/iam/users/changes.ts";
import { ENTRIES } from "../../../frontends/iam/users/encoding.ts";
import { parseExportFile } from "../../../frontends/iam/users/export-file.ts";
import { type MergedUsers, mergeUsers } from "../../../frontends/iam/users/merge.ts";
import type { ProviderSummary, Users } from "../../../frontends/iam/users/model.ts";
import { enabledRootAccounts } from "../../../frontends/iam/users/root-accounts.ts";
import { restoreRevocations } from "../../../frontends/iam/users/sign-ins.ts";
import type { Administrator } from "../../provisioning/administrator.ts";
import { statementsOf } from "./bucket-access.ts";
import { replaceDeclared, type YieldRules } from "./declared-users.ts";
import type { SavedKey, SavedSettings } from "./saved-settings.ts";

export interface IdentityPlan {
  /** The saved keys that the store lacks. */
  readonly keys: readonly SavedKey[];
  /** How many entries of each kind the store lacks. */
  readonly added: MergedUsers["added"];
  /** What cannot be restored, each with the reason. */
  readonly leftOut: readonly string[];
  /** The users that the store has if this plan is carried out. */
  readonly users: Users;
  /** Carries the plan out on the stored users, which also have the IDs and providers that a backup leaves out. */
  applyTo(stored: Users): Users;
  readonly changesUsers: boolean;
  /** The service accounts of the saved root key that are restored as disabled ones, because the store has another root key. */
  readonly disabled: readonly string[];
  /** Undefined if no entry of the store yields. */
  readonly rules: YieldRules | undefined;
}

/** @throws QdfsError BAD_USAGE: the users have an unknown field */
export function usersIn({ users }: SavedSettings): Users {
  return parseExportFile(Buffer.from(JSON.stringify(users ?? null)), undefined, 0).users;
}

const WithRevocations = v.object({
  revocations: v.pipe(v.array(v.object({ name: v.string(), atMs: v.number() })), v.nonEmpty()),
});
const WithProviders = v.object({ providers: v.array(v.object(ENTRIES.provider)) });
const WithRemoved = v.object({ removed: v.array(v.string()) });

/** The users and service accounts that the saved store's provisioning file had named, and that somebody had removed. */
export function removedIn({ users }: SavedSettings): readonly string[] {
  return v.is(WithRemoved, users) ? users.removed : [];
}

/** The providers through which somebody has signed in. They are configuration, so a restore only reports on them. */
export function providersIn({ users }: SavedSettings): readonly ProviderSummary[] {
  return v.is(WithProviders, users) ? users.providers : [];
}

/** The secret of every key, user and service account, by each name that a policy can use for it. */
export function secretsByName(settings: SavedSettings, all: Users = usersIn(settings)): ReadonlyMap<string, string> {
  const { users, serviceAccounts } = all;
  const secrets = new Map([...users, ...serviceAccounts].map(([name, { secretKey }]) => [name, secretKey]));
  for (const { name, accessKey, secretKey } of settings.keys) secrets.set(name, secretKey).set(accessKey, secretKey);
  return secrets;
}

export async function planIdentities(
  { client, runtime }: Administrator,
  saved: SavedSettings,
  present: SavedSettings,
  rules: YieldRules | undefined,
): Promise<IdentityPlan> {
  const nowMs = client.timeMs();
  const accounts = present.isSecure ? await client.accounts() : [];
  const keyNames = new Set([
    USERS_ACCOUNT,
    ...[...present.rootKeys, ...present.keys].flatMap((key) => [key.name, key.accessKey]),
  ]);
  const taken = new Set([
    ...keyNames,
    ...secretsByName(present).keys(),
    ...accounts.flatMap(({ name, s3 }) => [name, s3?.accessKey]),
  ]);
  const keys: SavedKey[] = [];
  const leftOut: string[] = [];
  for (const key of saved.keys) {
    if ((key.untilMs !== 0 && key.untilMs < nowMs) || present.keys.some((other) => isSameKey(key, other))) continue;
    const subject = `the S3 key ${JSON.stringify(key.name)}`;
    if (taken.has(key.name) || taken.has(key.accessKey))
      leftOut.push(`${subject}: this cluster already has a different one with that name or access key`);
    else if (!present.isSecure && isLimited(key, saved)) leftOut.push(`${subject}: an open store cannot enforce its limits`);
    else keys.push(key);
  }
  const context = { nowMs, random: runtime.random, isS3Key: (name: string) => keyNames.has(name) };
  const before = usersIn(present);
  const hasSavedRoot =
    saved.rootKeys.length === 0 || saved.rootKeys.some((key) => present.rootKeys.some((own) => own.accessKey === key.accessKey));
  // An account that the owner has enabled since an earlier restore stays enabled.
  const isEnabledHere = (accessKey: string): boolean => before.serviceAccounts.get(accessKey)?.isEnabled === true;
  const disabled = hasSavedRoot ? [] : enabledRootAccounts(usersIn(saved)).filter((accessKey) => !isEnabledHere(accessKey));
  const merged = merge(before, saved, { rules, disabled }, context);
  const count = ({ users, serviceAccounts, ldap }: Users): number =>
    users.size + serviceAccounts.size + (ldap?.mappings.size ?? 0);
  const changesUsers = Object.values(merged.added).some(Boolean) || count(merged.users) < count(before);
  const applyTo = (stored: Users): Users => merge(stored, saved, { rules, disabled }, context).users;
  return { ...merged, keys, rules, disabled, applyTo, changesUsers, leftOut: [...leftOut, ...merged.leftOut] };
}

function merge(
  present: Users,
  saved: SavedSettings,
  { rules, disabled }: Pick<IdentityPlan, "rules" | "disabled">,
  context: ChangeContext,
): MergedUsers {
  const all = usersIn(saved);
  const serviceAccounts = new Map(all.serviceAccounts);
  for (const accessKey of disabled) {
    const account = serviceAccounts.get(accessKey);
    if (account !== undefined) serviceAccounts.set(accessKey, { ...account, isEnabled: false });
  }
  const users = { ...all, serviceAccounts };
  return rules === undefined ? mergeUsers(present, users, context) : replaceDeclared(present, users, rules, context);
}

/** The users come last and in one write, so a store that has users has got all keys. Returns what else had to be left out. */
export async function restoreIdentities(
  { client, runtime, by }: Administrator,
  saved: SavedSettings,
  plan: IdentityPlan,
): Promise<readonly string[]> {
  const keys = new S3Keys(client, runtime);
  for (const { accessKey, secretKey, ...rights } of plan.keys) await keys.create(rights, { accessKey, secretKey });
  const users = new UserAdministration(client, runtime, by);
  if (v.is(WithRevocations, saved.users)) await users.change(restoreRevocations(saved.users.revocations));
  if (!plan.changesUsers) return [];
  let leftOut: readonly string[] = [];
  await users.change((before, context) => {
    const merged = merge(before, saved, plan, context);
    leftOut = merged.leftOut;
    return merged.users;
  });
  const known = new Set(plan.leftOut);
  return leftOut.filter((one) => !known.has(one));
}

function isSameKey(a: SavedKey, b: SavedKey): boolean {
  return (["accessKey", "secretKey", "role", "prefixes", "untilMs"] as const).every((field) =>
    isDeepStrictEqual(a[field], b[field]),
  );
}

/** An open store knows a key only by its access key, so a Deny that uses its name would miss it there. */
function isLimited({ name, accessKey, role, prefixes, untilMs }: SavedKey, { isSecure, buckets }: SavedSettings): boolean {
  if (role !== "writer" || !prefixes.includes("/") || untilMs !== 0) return true;
  return (
    isSecure &&
    name !== accessKey &&
    buckets.some((bucket) => statementsOf(bucket, "Deny").some((one) => one.principals.has(name)))
  );
}
