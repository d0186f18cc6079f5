/** The S3 users of a cluster, with their groups, named policies and service accounts. Times are Unix times. Pure. */
import { dnKey } from "../policy/dn.ts";

export interface User {
  /** The name is also the user's access key. */
  readonly name: string;
  /** A random ID. Service accounts and sessions refer to it, so that a later user with the same name inherits nothing. */
  readonly id: string;
  readonly secretKey: string;
  /** The secret is a random one that nobody has been shown, so the user cannot sign in until it gets a new one. */
  readonly needsSecret?: boolean | undefined;
  readonly isEnabled: boolean;
  /** Rises when the user is disabled or gets another secret. Sessions from before that must stay ended. */
  readonly sessionEpoch: number;
  /** The names of the attached policies, sorted. */
  readonly policies: readonly string[];
  readonly createdAtMs: number;
  readonly updatedAtMs: number;
}

export interface Group {
  readonly name: string;
  readonly isEnabled: boolean;
  /** The names of users, sorted. */
  readonly members: readonly string[];
  /** The names of the attached policies, sorted. */
  readonly policies: readonly string[];
  readonly updatedAtMs: number;
}

export interface NamedPolicy {
  readonly name: string;
  /** The policy document, as JSON. */
  readonly text: string;
  /** The policy sees only the usual claims until it is stored again (policy/unreviewed.ts). */
  readonly needsReview: boolean;
  /** Both times are 0 for a built-in policy. */
  readonly createdAtMs: number;
  readonly updatedAtMs: number;
}

/** An additional access key of a user. It has at most the permissions of that user. */
export interface ServiceAccount {
  readonly accessKey: string;
  readonly secretKey: string;
  /** See User. */
  readonly needsSecret?: boolean | undefined;
  /** The name and the ID of the user that it belongs to. */
  readonly user: string;
  readonly userId: string;
  readonly isEnabled: boolean;
  /** A label and a description for people. Both may be empty. */
  readonly name: string;
  readonly description: string;
  /** 0 if the service account does not expire. */
  readonly expiresAtMs: number;
  /** A policy document that limits the service account. If it is undefined, the account has all permissions of its user. */
  readonly policy?: string | undefined;
  readonly createdAtMs: number;
  /** The last change of the secret or of a limit. Sessions end when it changes, so a new name or description leaves it alone. */
  readonly updatedAtMs: number;
}

/** The settings that can limit a service account. */
export const KEY_LIMITS = ["isEnabled", "policy", "expiresAtMs"] as const;
export type KeyLimit = (typeof KEY_LIMITS)[number];

/** The limits that a manager has set for a service account. If the owner has deleted it, this reserves its access key. */
export interface KeyLock {
  readonly accessKey: string;
  readonly user: string;
  readonly limits: readonly KeyLimit[];
}

/** How the tokens of an OpenID Connect provider select policies. A token gets the policies from all three sources. */
export interface ProviderRules {
  readonly name: string;
  /** The claim that lists the names of policies. */
  readonly policyClaim?: string | undefined;
  /** The policies of every valid token. */
  readonly rolePolicies: readonly string[];
  /** Each grant gives a policy to the tokens in which a claim has, or includes, exactly this value. */
  readonly grants: readonly Readonly<Record<"claim" | "value" | "policy", string>>[];
  /** MinIO's variables define the provider, so its sessions follow the rules for users from MinIO. */
  readonly isFromMinio: boolean;
}

/** A provider as a gateway last recorded it. It informs commands that lack the configuration, and grants nothing. */
export interface ProviderSummary extends ProviderRules {
  /** The configured issuer, or else the base of the discovery URL. */
  readonly issuer: string;
  readonly clientId: string;
}

export interface Revocation {
  /** PROVIDER or PROVIDER=SUBJECT */
  readonly name: string;
  /** Sessions that began in an earlier epoch have ended. This does not depend on any clock. */
  readonly epoch: number;
  readonly atMs: number;
}

/** What is stored for single sign-on. Without it, no session of a provider is valid. */
export interface OidcState {
  /** A random secret, from which the keys of sessions derive. */
  readonly salt: string;
  /** Rises with each revocation. */
  readonly epoch: number;
  /** Oldest first. */
  readonly revocations: readonly Revocation[];
  readonly providers: readonly ProviderSummary[];
  /** How many changes only recorded a provider or restored revocations. If it equals `serial`, there have never been users. */
  readonly recordings?: number | undefined;
}

/** Why the sessions and keys of a person do not work. Each text completes "because …". */
export const SUSPENSION_REASONS = {
  gone: "the user filter no longer finds the entry",
  disabled: "the account is disabled in the directory",
  expired: "the account has expired in the directory",
  ambiguous: "the name fits several entries of the directory",
  unchecked: "the directory has not confirmed the entry yet",
} as const;
export type Suspension = keyof typeof SUSPENSION_REASONS;
export const SUSPENSIONS = Object.keys(SUSPENSION_REASONS) as readonly Suspension[];

/** Somebody from an LDAP directory, as the directory has last described them. Their keys are service accounts. */
export interface Person {
  /** `ldap=` and the encoded login name. It is unique, and changes with the login name. */
  readonly name: string;
  /** See User. */
  readonly id: string;
  /** As the directory spells it. */
  readonly loginName: string;
  readonly dn: string;
  /** The entry's `entryUUID` or `objectGUID`, if it has one. */
  readonly entryId?: string | undefined;
  /** The sorted DNs of all groups, so that a policy applies as soon as it is attached to one. */
  readonly groups: readonly string[];
  /** The sorted IDs of those groups that have one. */
  readonly groupIds?: readonly string[] | undefined;
  readonly suspension?: Suspension | undefined;
  /** Sessions end when it rises. */
  readonly sessionEpoch: number;
  /** No session lasts longer. Afterwards, a person without keys is forgotten. */
  readonly keptUntilMs: number;
  readonly createdAtMs: number;
  /** Rises with every change except one of `keptUntilMs`. */
  readonly updatedAtMs: number;
}

/** An entry of an LDAP directory to which policies can be attached. */
export interface LdapHolder {
  readonly kind: "user" | "group";
  readonly dn: string;
}

export interface LdapMapping extends LdapHolder {
  /** Sorted, and never empty. */
  readonly policies: readonly string[];
  /** For each policy, the ID of the entry that had the DN at the first check after the policy was attached. */
  readonly bindings?: readonly Readonly<Record<"policy" | "entryId", string>>[] | undefined;
  readonly updatedAtMs: number;
}

export interface LdapState {
  /** A random secret, from which the keys of sessions derive. */
  readonly salt: string;
  /** By name. */
  readonly people: ReadonlyMap<string, Person>;
  /** By `mappingKey`. */
  readonly mappings: ReadonlyMap<string, LdapMapping>;
}

export interface Users {
  /** Rises with each stored change, so that a gateway notices an outdated copy. It is 0 if nothing is stored. */
  readonly serial: number;
  readonly users: ReadonlyMap<string, User>;
  readonly groups: ReadonlyMap<string, Group>;
  /** Only the stored policies. `policyNamed` also finds the built-in ones. */
  readonly policies: ReadonlyMap<string, NamedPolicy>;
  /** By access key. */
  readonly serviceAccounts: ReadonlyMap<string, ServiceAccount>;
  /** At most one for each access key, oldest first. */
  readonly keyLocks?: readonly KeyLock[] | undefined;
  /** The entries that imports of MinIO's directory have stored, including deleted ones (imported-entries.ts). */
  readonly imported?: readonly string[] | undefined;
  /** Undefined until a gateway has a provider. */
  readonly oidc?: OidcState | undefined;
  /** Undefined until an entry of an LDAP directory gets a policy or a key. */
  readonly ldap?: LdapState | undefined;
}

export const NO_USERS: Users = {
  serial: 0,
  users: new Map(),
  groups: new Map(),
  policies: new Map(),
  serviceAccounts: new Map(),
};

/** The ID of a user from MinIO begins with this text. */
export const MINIO_ID_PREFIX = "minio-";

export function isFromMinio({ id }: Pick<User, "id">): boolean {
  return id.startsWith(MINIO_ID_PREFIX);
}

export function isEmpty({ users, groups, policies, serviceAccounts, ldap }: Users): boolean {
  return users.size + groups.size + policies.size + serviceAccounts.size + (ldap?.mappings.size ?? 0) === 0;
}

export function mappingKey({ kind, dn }: LdapHolder): string {
  return `${kind} ${dnKey(dn)}`;
}

/** The stored state, or else an empty one with a new salt. */
export function ldapStateOf({ ldap }: Users, random: { hex(digits: number): string }): LdapState {
  return ldap ?? { salt: random.hex(64), people: new Map(), mappings: new Map() };
}

/** The user or the person with this name. Both can own service accounts. */
export function ownerOf({ users, ldap }: Users, name: string): User | Person | undefined {
  return users.get(name) ?? ldap?.people.get(name);
}

/** The groups of which the user is a member, including disabled ones. This searches all groups. */
export function groupsOf({ groups }: Users, user: string): readonly Group[] {
  return [...groups.values()].filter(({ members }) => members.includes(user));
}

/** The sorted names of each user's groups, by the name of the user. */
export function membershipsOf({ groups }: Users): ReadonlyMap<string, readonly string[]> {
  const memberships = new Map<string, string[]>();
  for (const name of [...groups.keys()].sort())
    for (const member of groups.get(name)?.members ?? []) {
      const known = memberships.get(member);
      if (known === undefined) memberships.set(member, [name]);
      else known.push(name);
    }
  return memberships;
}

export function serviceAccountsOf({ serviceAccounts }: Users, user: string): readonly ServiceAccount[] {
  return [...serviceAccounts.values()].filter((account) => account.user === user);
}

/** The service accounts that have expired, in the order of their expiry. */
export function expiredAmong(accounts: Iterable<ServiceAccount>, nowMs: number): readonly ServiceAccount[] {
  const expired = [...accounts].filter(({ expiresAtMs }) => expiresAtMs !== 0 && expiresAtMs <= nowMs);
  return expired.sort((a, b) => a.expiresAtMs - b.expiresAtMs);
}

/** The names of the users and groups to which the policy is attached, and the DNs of such entries of the directory. */
export function holdersOf(all: Users, policy: string): Readonly<Record<"users" | "groups" | "ldap", string[]>> {
  const names = (holders: Iterable<User | Group>): string[] =>
    [...holders].flatMap(({ name, policies }) => (policies.includes(policy) ? name : [])).sort();
  const ldap = [...(all.ldap?.mappings.values() ?? [])].flatMap(({ dn, policies }) => (policies.includes(policy) ? dn : []));
  return { users: names(all.users.values()), groups: names(all.groups.values()), ldap: ldap.sort() };
}
