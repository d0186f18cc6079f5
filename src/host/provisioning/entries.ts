/**
 * The entries of a provisioning file, with their values in a normal form. A file and a store are both read into this form, so
 * they can be compared field by field. The names are those of the file. Pure.
 */
import { canonicalJson } from "../../core/base/json.ts";
import type { CorsRule, ObjectLock } from "../../core/bucket-settings/settings.ts";
import type { LifecycleRule } from "../../core/cluster/retention/lifecycle.ts";
import type { NewRule } from "../../frontends/s3/gateway/notification-rules.ts";

/** A parsed policy document, or null for none. */
export type PolicyValue = object | null;

export interface BucketValues {
  /** `custom`: a policy or an ACL grants something to everybody. In a file, which has a policy then: anything but `read`. */
  readonly public: "read" | "none" | "custom";
  readonly "public-acls": "ignore" | "honor";
  readonly versions: boolean;
  readonly trash: boolean;
  /** In bytes. */
  readonly quota: number | null;
  readonly strict: boolean;
  readonly "leading-slashes": "drop" | "keep";
  /** In milliseconds; 0 is off. */
  readonly keep: number;
  readonly "object-lock": ObjectLock | null;
  readonly lifecycle: readonly LifecycleRule[];
  readonly cors: readonly CorsRule[];
  readonly notifications: readonly NewRule[];
  readonly policy: PolicyValue;
}

/** All lists are sorted. `read` and `write` have buckets (`photos`) and folders (`photos/2026/`). */
export interface HolderValues {
  readonly enabled: boolean;
  readonly read: readonly string[];
  readonly write: readonly string[];
  /** The attached policies, without those that `read` and `write` stand for. */
  readonly policies: readonly string[];
}

/** The directory decides who exists and who is enabled, so these entries have only rights. Their names are results of `dnKey`. */
export type LdapValues = Omit<HolderValues, "enabled">;

export interface KeyValues {
  readonly user: string;
  readonly "secret-key": string;
  readonly enabled: boolean;
  readonly name: string;
  readonly description: string;
  /** A Unix time in milliseconds; 0 is never. */
  readonly expires: number;
  readonly policy: PolicyValue;
}

interface ValuesByKind {
  readonly buckets: BucketValues;
  readonly policies: { readonly policy: PolicyValue };
  readonly users: HolderValues & { readonly "secret-key": string; readonly "from-minio": boolean };
  readonly groups: HolderValues & { readonly members: readonly string[] };
  readonly "ldap-users": LdapValues;
  readonly "ldap-groups": LdapValues;
  readonly "service-accounts": KeyValues;
}

export type Kind = keyof ValuesByKind;
export type Values<Of extends Kind> = ValuesByKind[Of] & { readonly absent: boolean };

/** Every entry states `absent`. An entry of a store states all its fields. */
export type Entry<Of extends Kind = Kind> = {
  [One in Of]: { readonly kind: One; readonly name: string; readonly values: Partial<Values<One>> };
}[Of];

export interface Difference {
  /** It has only the fields that change. */
  readonly entry: Entry;
  readonly before: Entry | undefined;
}

export const NOUNS: Readonly<Record<Kind, string>> = {
  buckets: "bucket",
  policies: "policy",
  users: "user",
  groups: "group",
  "ldap-users": "LDAP user",
  "ldap-groups": "LDAP group",
  "service-accounts": "service account",
};

export type LdapKind = "ldap-users" | "ldap-groups";

export function isLdapKind(kind: string): kind is LdapKind {
  return kind === "ldap-users" || kind === "ldap-groups";
}

/** Whether policies can be attached to the entry. */
export function isHolder(entry: Entry): entry is Entry<"users" | "groups" | LdapKind> {
  return entry.kind === "users" || entry.kind === "groups" || isLdapKind(entry.kind);
}

type AllValues = BucketValues & ValuesByKind["users"] & ValuesByKind["groups"] & KeyValues;

const DEFAULTS: ReadonlyMap<string, unknown> = new Map(
  Object.entries({
    public: "none",
    "public-acls": "ignore",
    versions: false,
    trash: true,
    quota: null,
    strict: true,
    "leading-slashes": "keep",
    keep: 0,
    "object-lock": null,
    lifecycle: [],
    cors: [],
    notifications: [],
    policy: null,
    enabled: true,
    read: [],
    write: [],
    policies: [],
    members: [],
    "from-minio": false,
    name: "",
    description: "",
    expires: 0,
  } satisfies Omit<AllValues, "user" | "secret-key">),
);

export function isSameValue(a: unknown, b: unknown): boolean {
  return canonicalJson(a) === canonicalJson(b);
}

export function defaultOf(field: string): unknown {
  return DEFAULTS.get(field);
}

/** Whether a new entry has this value by itself. */
export function isDefault(field: string, value: unknown): boolean {
  return isSameValue(DEFAULTS.get(field), value);
}

/** The stated fields of an entry. */
export function fieldsOf({ values }: Entry): ReadonlyMap<string, unknown> {
  return new Map(Object.entries(values).filter(([, value]) => value !== undefined));
}

export function withFields<One extends Entry>(entry: One, isKept: (field: string, value: unknown) => boolean): One {
  return { ...entry, values: Object.fromEntries([...fieldsOf(entry)].filter(([field, value]) => isKept(field, value))) };
}

/** The fields of `entry` that differ from the stored ones, and the `forced` ones. Undefined: there are none. */
export function changedFields<One extends Entry>(
  entry: One,
  before: Entry | undefined,
  forced: readonly string[] = [],
): One | undefined {
  if (before === undefined && entry.values.absent) return undefined;
  const old = before === undefined ? DEFAULTS : fieldsOf(before);
  const changed = withFields(entry, (field, value) => !isSameValue(old.get(field), value) || forced.includes(field));
  return fieldsOf(changed).size === 0 ? undefined : changed;
}

/** Joins the entries of one kind and name. A later value replaces an earlier one. */
export function merged(...lists: readonly (readonly Entry[])[]): readonly Entry[] {
  const all = new Map<string, Entry>();
  for (const entry of lists.flat()) {
    const key = `${entry.kind} ${entry.name}`;
    const earlier = all.get(key);
    all.set(key, earlier ? { ...entry, values: Object.fromEntries([...fieldsOf(earlier), ...fieldsOf(entry)]) } : entry);
  }
  return [...all.values()];
}

export function ofKind<Of extends Kind>(entries: readonly Entry[], kind: Of): readonly Extract<Entry, { kind: Of }>[] {
  return entries.filter((entry): entry is Extract<Entry, { kind: Of }> => entry.kind === kind);
}

/** Returns a function that finds an entry. */
export function indexOf(entries: readonly Entry[]): (kind: string, name: string) => Entry | undefined {
  const index = new Map(entries.map((entry) => [`${entry.kind} ${entry.name}`, entry]));
  return (kind, name) => index.get(`${kind} ${name}`);
}

/** The path of a grant in the web console, as in `/photos/`. */
export function pathOfGrant(grant: string): string {
  return grant.includes("/") ? `/${grant}` : `/${grant}/`;
}
