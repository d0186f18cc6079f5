/** Everything that decides who can reach the buckets of a store, as plain values. A dry run derives its result from it. Pure. */
import { type BucketSettings, defaultSettings, withGrants } from "../../../core/bucket-settings/settings.ts";
import { validUntilMs } from "../../../core/cluster/time/expired-accounts.ts";
import { OPEN_USERS_AUTHOR } from "../../../core/cluster/user-authors.ts";
import type { Account } from "../../../core/wire/generated/messages.ts";
import type { KnownKey } from "../access-keys.ts";
import { type DirectCaller, tokenCaller } from "../bucket-access.ts";
import type { AccessFacts } from "../decider.ts";
import type { OpenKey } from "../keys/open-keys.ts";
import { isValidAuthor } from "../owners.ts";
import { allowsAnonymous } from "../policy/decide.ts";
import { type EnforcedPolicy, enforcedPolicy, type SentPolicy } from "../policy/policies.ts";
import type { Users } from "../users/model.ts";

export interface AccessState {
  readonly nowMs: number;
  readonly users: Users;
  readonly keys: readonly KeyState[];
  readonly direct: readonly TokenState[];
  readonly buckets: ReadonlyMap<string, BucketState>;
  /** The parts that could not be read, and are missing here. */
  readonly unread: readonly string[];
}

export interface KeyState extends KnownKey {
  /** In a secure cluster, this is the sealed secret, which also changes when the same secret is stored again. */
  readonly secret: string;
}

export interface TokenState extends DirectCaller {
  readonly publicKey: string;
  /** 0 if the token does not expire. */
  readonly untilMs: number;
}

export interface BucketState {
  readonly settings: BucketSettings;
  readonly policy: EnforcedPolicy | undefined;
  readonly hasData: boolean;
}

export interface BucketChange {
  readonly settings?: Partial<BucketSettings> | undefined;
  /** A valid author stores this policy after the settings have changed. Null removes the policy. */
  readonly policy?: SentPolicy | null | undefined;
  readonly hasData?: boolean | undefined;
}

export const UNREAD_KEYS = "the keys and tokens";

/** A key that may do everything. It stands for the accounts that a step creates when it needs them. */
export const UNLIMITED_KEY: KeyState = { ...OPEN_USERS_AUTHOR, secret: "" };
const PLANNED_GRANTS_ID = "planned";

/** Buckets that do not exist are created. */
export function withBuckets(state: AccessState, changes: Iterable<readonly [string, BucketChange]>): AccessState {
  const buckets = new Map(state.buckets);
  for (const [name, change] of changes) {
    const old = buckets.get(name);
    let settings = { ...(old?.settings ?? defaultSettings(state.nowMs)), ...change.settings };
    let policy = old?.policy;
    if (change.policy !== undefined) {
      const byPolicy = change.policy?.statements.some(allowsAnonymous);
      settings = { ...settings, ...withGrants(settings, { byPolicy }, PLANNED_GRANTS_ID) };
      policy = change.policy ? enforcedPolicy(change.policy, UNLIMITED_KEY, settings.publicGrants?.id) : undefined;
    }
    buckets.set(name, { settings, policy, hasData: change.hasData ?? old?.hasData ?? false });
  }
  return { ...state, buckets };
}

/** Adds keys and tokens of a secure cluster. They replace those with the same names. */
export function withAccounts(state: AccessState, accounts: readonly Account[]): AccessState {
  const names = new Set(accounts.map(({ name }) => name));
  const keys = state.keys.filter(({ name }) => !names.has(name));
  const direct = state.direct.filter(({ name }) => !names.has(name));
  for (const account of accounts) {
    const { name, role, prefixes, policies = false, s3 } = account;
    const [token, untilMs] = [tokenCaller(account), validUntilMs(account)];
    const secret = Buffer.from(s3?.secret ?? account.key).toString("hex");
    if (token) direct.push({ ...token, publicKey: secret, untilMs });
    if (s3) keys.push({ name, owner: name, accessKey: s3.accessKey, secret, rights: { role, prefixes, policies, untilMs } });
  }
  return { ...state, keys, direct };
}

/** Adds keys of an open cluster. They replace those with the same access keys. */
export function withOpenKeys(state: AccessState, added: readonly OpenKey[]): AccessState {
  const keys = new Map(state.keys.map((key) => [key.accessKey, key]));
  for (const { accessKey, secretKey, name, objectsOnly } of added)
    keys.set(accessKey, { name: accessKey, accessKey, secret: secretKey, isOfGateway: name === undefined, objectsOnly });
  return { ...state, keys: [...keys.values()] };
}

/** Lets the authorizer decide by this state. If the keys are unknown, the authors of all policies count as valid. */
export function factsOf({ keys, buckets, unread, nowMs }: AccessState): AccessFacts {
  const byAccessKey = new Map(keys.map((key) => [key.accessKey, key]));
  return {
    usersAccount: UNLIMITED_KEY,
    authorOf: (policy) => {
      if (policy.author === UNLIMITED_KEY || unread.includes(UNREAD_KEYS)) return UNLIMITED_KEY;
      const key = byAccessKey.get(policy.author.accessKey);
      return key && isValidAuthor(policy, key, nowMs) ? key : undefined;
    },
    settingsOf: async (bucket) => buckets.get(bucket)?.settings,
    policyOf: async (bucket) => buckets.get(bucket)?.policy,
    versionOf: async () => undefined,
    errorFor: async (thrown) => thrown,
  };
}
