/** Reads the buckets and users of a store as the entries of a provisioning file. */

import type { Client } from "../../client/client.ts";
import { forEachConcurrently } from "../../core/base/concurrency/parallel.ts";
import { publicAclsOption } from "../../core/bucket-settings/acl-consent.ts";
import type { BucketSettings } from "../../core/bucket-settings/settings.ts";
import { isKeeping } from "../../core/cluster/retention/mirror-keep.ts";
import { ownStoreFlags } from "../../core/doctor/other-port.ts";
import type { Runtime } from "../../core/ports.ts";
import { type Bucket, Buckets } from "../../frontends/buckets/buckets.ts";
import { statusOf } from "../../frontends/buckets/versions.ts";
import { grantNamed, grantsAsStated } from "../../frontends/iam/grants/stored.ts";
import { lapsedPolicies } from "../../frontends/iam/policy/authors.ts";
import { dnKey } from "../../frontends/iam/policy/dn.ts";
import { formatPolicy, type Policy } from "../../frontends/iam/policy/parse.ts";
import { Policies, type StoredPolicy, statementsInForce } from "../../frontends/iam/policy/policies.ts";
import { readUsers } from "../../frontends/iam/users/administration.ts";
import { ldapMappings } from "../../frontends/iam/users/ldap-mappings.ts";
import { type Group, isFromMinio, NO_USERS, type User, type Users } from "../../frontends/iam/users/model.ts";
import {
  type BucketValues,
  type Entry,
  type HolderValues,
  indexOf,
  isLdapKind,
  type LdapValues,
  type PolicyValue,
} from "./entries.ts";

const BUCKETS_IN_FLIGHT = 32;

export interface StoredBucket {
  readonly settings: Bucket;
  readonly policy: StoredPolicy | undefined;
  readonly entry: Entry<"buckets">;
}

export interface StoreState {
  readonly buckets: ReadonlyMap<string, StoredBucket>;
  readonly users: Users;
  readonly entries: readonly Entry[];
  readonly nowMs: number;
  /** The flags with which a suggested command reaches this store. */
  readonly flags: readonly string[];
  find(kind: string, name: string): Entry | undefined;
}

/** @throws BucketError ServiceUnavailable; QdfsError ACCESS_DENIED */
export async function readStore(client: Client, runtime: Runtime, withUsers = true): Promise<StoreState> {
  const [buckets, users] = await Promise.all([readBuckets(client, runtime), withUsers ? readUsers(client, runtime) : NO_USERS]);
  const entries = [...[...buckets.values()].map(({ entry }) => entry), ...userEntries(users)];
  const stored = indexOf(entries);
  const find: StoreState["find"] = (kind, name) => stored(kind, name) ?? withoutRights(kind, name);
  return { buckets, users, entries, nowMs: client.timeMs(), flags: ownStoreFlags(client.map), find };
}

/** Nothing is stored about an entry of the directory that has no rights, but a file neither creates nor removes it. */
function withoutRights(kind: string, name: string): Entry | undefined {
  return isLdapKind(kind) ? { kind, name, values: { absent: false, read: [], write: [], policies: [] } } : undefined;
}

/** All buckets, by name. @throws BucketError ServiceUnavailable */
export async function readBuckets(client: Client, runtime: Runtime): Promise<ReadonlyMap<string, StoredBucket>> {
  const buckets = new Buckets(client, runtime);
  const policies = new Policies(client, runtime, buckets);
  const all = await buckets.list();
  const found = new Map<string, StoredPolicy>();
  await forEachConcurrently(all, BUCKETS_IN_FLIGHT, async ({ name }) => {
    const policy = await policies.of(name);
    if (policy !== undefined) found.set(name, policy);
  });
  const lapsed = new Set((await lapsedPolicies(client, runtime, async () => [...found]))?.map(({ bucket }) => bucket));
  return new Map(
    all.map((settings) => {
      const { name } = settings;
      const policy = found.get(name);
      const inForce = policy && { ...policy, statements: statementsInForce(policy, settings, !lapsed.has(name)) };
      const values = { absent: false, ...bucketValues(settings, client.timeMs()), policy: policyValue(inForce) };
      return [name, { settings, policy, entry: { kind: "buckets", name, values } }];
    }),
  );
}

export function policyValue(policy: Policy | undefined): PolicyValue {
  return policy?.statements.length ? JSON.parse(formatPolicy(policy)) : null;
}

/** The rules that a restore has paused count as if they were active. */
function bucketValues(settings: BucketSettings, nowMs: number): Omit<BucketValues, "policy"> {
  const { objectLock, keep, notifications, pausedNotifications = [] } = settings;
  return {
    public: settings.publicRead ? "read" : settings.publicGrants ? "custom" : "none",
    "public-acls": publicAclsOption(settings),
    versions: statusOf(settings.versioned) === "Enabled",
    trash: !settings.hasNoTrash,
    quota: settings.quotaBytes ?? null,
    strict: !settings.exemptsWriters,
    "leading-slashes": settings.dropsLeadingSlashes ? "drop" : "keep",
    keep: keep !== undefined && isKeeping(keep, nowMs) ? keep.forMs : 0,
    "object-lock": objectLock ? { mode: objectLock.mode, days: objectLock.days, years: objectLock.years } : null,
    lifecycle: settings.lifecycle.map(({ isPaused, isOff, ...rule }) => ({ ...rule, ...(isOff && !isPaused && { isOff }) })),
    cors: settings.cors,
    notifications: [...notifications, ...pausedNotifications].map(({ since: _, ...rule }) => rule),
  };
}

/** Policies that stand for somebody's grants are no entries of their own. */
export function userEntries(all: Users): readonly Entry[] {
  const mappings = ldapMappings(all);
  const attached = new Set([...all.users.values(), ...all.groups.values(), ...mappings].flatMap(({ policies }) => policies));
  const grants = new Map([...attached].map((name) => [name, grantNamed(all, name)]));
  const rightsIn = (policies: readonly string[]): LdapValues => {
    const held = policies.flatMap((name) => grants.get(name) ?? []);
    const others = policies.filter((name) => grants.get(name) === undefined);
    return { read: grantsAsStated(held, "read"), write: grantsAsStated(held, "write"), policies: others };
  };
  const holderValues = ({ isEnabled, policies }: User | Group): HolderValues => ({ enabled: isEnabled, ...rightsIn(policies) });
  const absent = false;
  return [
    ...[...all.policies.values()]
      .filter(({ name }) => grants.get(name) === undefined)
      .map(({ name, text }): Entry => ({ kind: "policies", name, values: { absent, policy: JSON.parse(text) } })),
    ...[...all.users.values()].map((user): Entry => {
      const values = { absent, "secret-key": user.secretKey, "from-minio": isFromMinio(user), ...holderValues(user) };
      return { kind: "users", name: user.name, values };
    }),
    ...[...all.groups.values()].map(
      (group): Entry => ({
        kind: "groups",
        name: group.name,
        values: { absent, members: group.members, ...holderValues(group) },
      }),
    ),
    ...mappings.map(
      ({ kind, dn, policies }): Entry => ({ kind: `ldap-${kind}s`, name: dnKey(dn), values: { absent, ...rightsIn(policies) } }),
    ),
    ...[...all.serviceAccounts.values()].map((account): Entry => {
      const { user, secretKey, isEnabled: enabled, name, description, expiresAtMs: expires } = account;
      const policy = JSON.parse(account.policy ?? "null");
      const values = { absent, user, "secret-key": secretKey, enabled, name, description, expires, policy };
      return { kind: "service-accounts", name: account.accessKey, values };
    }),
  ];
}

/** Changes whenever somebody disables the key or gives it a new secret. Undefined: it is not disabled. */
export function stampOf({ users, serviceAccounts }: Users, accessKey: string): string | undefined {
  const [user, account] = [users.get(accessKey), serviceAccounts.get(accessKey)];
  if (user?.isEnabled === false) return `${user.id}:${user.sessionEpoch}`;
  return account?.isEnabled === false ? String(account.updatedAtMs) : undefined;
}
