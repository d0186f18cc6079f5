/** One state of the stored users, indexed for requests. Parsing is slow, so a policy is parsed when it is first needed. */

import { BoundedCache } from "../../core/base/memory/bounded-cache.ts";
import { BucketError } from "../../core/bucket-settings/bucket-error.ts";
import { type ClaimSource, LDAP_CLAIMS } from "./policy/claims.ts";
import type { Caller } from "./policy/decide.ts";
import { folded, minioDn } from "./policy/dn.ts";
import { needsExistingTags, type Statement } from "./policy/parse.ts";
import { withUsualClaimsOnly } from "./policy/unreviewed.ts";
import { parseUserPolicy, withClaims } from "./policy/user-dialect.ts";
import type { AttachedPolicy, UserRights } from "./policy/user-rights.ts";
import { mappingsFor, policiesOfFormerDns, policiesOfPredecessor } from "./users/ldap-mappings.ts";
import { LDAP } from "./users/ldap-people.ts";
import {
  type Group,
  isFromMinio,
  MINIO_ID_PREFIX,
  type Person,
  type ProviderRules,
  type ServiceAccount,
  type User,
  type Users,
} from "./users/model.ts";
import { policyNamed } from "./users/named-policies.ts";

/**
 * A user, or one of its service accounts. `name` and `accessKey` are both the name of the user, because bucket policies count a
 * service account as its user. Unlike a KnownKey, a user has no rights of its own in the cluster, and no function that acts with
 * a caller's own rights accepts this type.
 */
export interface KnownUser extends Caller {
  readonly kind: "user";
  readonly secret: string;
  readonly user: User;
  /** Undefined: the user signs with its own secret. */
  readonly serviceAccount: ServiceAccount | undefined;
  readonly policies: UserRights;
  /** Whether a decision needs the tags of the stored object. */
  readonly needsTags: boolean;
  /** Sessions carry this text, and end when it changes. */
  readonly sessionBinding: string;
  /** The OpenID Connect provider through which the caller has signed in. Then `user` is not stored, and `secret` is empty. */
  readonly provider?: string;
  /** The caller is from an LDAP directory. Then `user` is not stored, and only its service accounts have a secret. */
  readonly person?: Person;
  /** What that provider or directory calls the person. It need not be unique. */
  readonly displayName?: string | undefined;
}

/** Somebody for whom a provider has vouched. */
export interface ProviderSubject {
  /** A result of `subjectName`. */
  readonly name: string;
  readonly displayName?: string | undefined;
  readonly policies: readonly string[];
  readonly doubtful?: readonly DoubtfulPolicy[];
  readonly claims: ClaimSource;
}

/** A policy that a token may or may not select. Only its Deny statements apply. */
export interface DoubtfulPolicy {
  readonly name: string;
  /** A clause for refusals. */
  readonly why: string;
}

/** Parsed policies that are kept. Each has up to 20 KiB of text. */
const PARSED_MAX = 2_000;
const DENY_EVERYTHING = parseUserPolicy('{"Statement": {"Effect": "Deny", "Action": "*", "Resource": "*"}}').statements;

/** By text, so that a change of the users does not make the gateway parse their policies again. */
const parsed = new BoundedCache<string, readonly Statement[]>(PARSED_MAX);

export class UserDirectory {
  readonly users: Users;
  readonly #known = new Map<string, KnownUser>();
  readonly #named = new Map<string, Attached>();
  readonly #people = new WeakMap<Person, KnownUser>();
  #peopleById: ReadonlyMap<string, Person> | undefined;
  #groupsByMember: Map<string, Group[]> | undefined;

  constructor(users: Users) {
    this.users = users;
  }

  /** Undefined: no user or service account has this access key, or it is disabled or has expired. */
  get(accessKey: string, nowMs: number): KnownUser | undefined {
    const known = this.#known.get(accessKey) ?? this.#load(accessKey);
    const expiresAtMs = known?.serviceAccount?.expiresAtMs ?? 0;
    return expiresAtMs !== 0 && nowMs >= expiresAtMs ? undefined : known;
  }

  /** A user with those of the subject's policies that exist now. A doubtful policy that is missing denies everything. */
  ofProvider(provider: Pick<ProviderRules, "name" | "isFromMinio">, subject: ProviderSubject): KnownUser {
    const { name, displayName, claims, doubtful = [] } = subject;
    const policies = subject.policies.filter((policy) => policyNamed(this.users, policy) !== undefined);
    const bound = (policy: string, holder: string, isKept: (statement: Statement) => boolean): AttachedPolicy => {
      const { title, statements } = this.#policy(policy, holder, provider.isFromMinio);
      const seen = this.users.policies.get(policy)?.needsReview ? withUsualClaimsOnly(claims) : claims;
      return { title, statements: withClaims(statements.filter(isKept), seen) };
    };
    const denying = doubtful.flatMap(({ name: policy, why }) => {
      const { title, statements } = bound(policy, `the provider ${provider.name}`, ({ effect }) => effect === "Deny");
      return statements.length === 0 ? [] : { title, statements: statements.map((one) => ({ ...one, doubt: why })) };
    });
    const granting = [...policies.map((policy) => bound(policy, name, () => true)), ...denying];
    const id = `${provider.isFromMinio ? MINIO_ID_PREFIX : ""}oidc-${name}`;
    return {
      kind: "user",
      name,
      accessKey: name,
      secret: "",
      user: { name, id, secretKey: "", isEnabled: true, sessionEpoch: 0, policies, createdAtMs: 0, updatedAtMs: 0 },
      serviceAccount: undefined,
      policies: { granting, limiting: [] },
      needsTags: granting.some(needsExistingTags),
      sessionBinding: id,
      provider: provider.name,
      displayName,
    };
  }

  personWithId(id: string): Person | undefined {
    this.#peopleById ??= new Map(this.users.ldap?.people.values().map((person) => [person.id, person]));
    return this.#peopleById.get(id);
  }

  /** The same user or person in this state of the users. Undefined: it has been removed, or its sessions have ended. */
  again({ name, person, sessionBinding }: KnownUser, nowMs: number): KnownUser | undefined {
    const stored = person && this.personWithId(person.id);
    const current = person === undefined ? this.get(name, nowMs) : stored && this.ofPerson(stored);
    return current?.sessionBinding === sessionBinding ? current : undefined;
  }

  /** A person with the policies of their entry and of their groups. Undefined: they are suspended. */
  ofPerson(person: Person): KnownUser | undefined {
    if (person.suspension !== undefined) return undefined;
    const cached = this.#people.get(person);
    if (cached !== undefined) return cached;
    const { name, id, sessionEpoch, updatedAtMs } = person;
    const mappings = mappingsFor(this.users, person);
    const granting = mappings
      .flatMap(({ kind, dn, policies }) =>
        policies.map((policy) => this.#policy(policy, `the LDAP ${kind} ${dn}`, isFromMinio(person))),
      )
      .concat(this.#lastingDenies(person))
      .map((policy) => this.#readFor(person, policy));
    const policies = [...new Set(mappings.flatMap((mapping) => mapping.policies))].sort();
    const known: KnownUser = {
      kind: "user",
      name,
      accessKey: name,
      secret: "",
      // A record comes and goes with sessions and keys, so its age cannot show whether a bucket policy meant an earlier person.
      user: { name, id, secretKey: "", isEnabled: true, sessionEpoch, policies, createdAtMs: 0, updatedAtMs },
      serviceAccount: undefined,
      policies: { granting, limiting: [] },
      needsTags: granting.some(needsExistingTags),
      sessionBinding: `${id}:${sessionEpoch}`,
      person,
      foldedName: folded(`${LDAP}=${person.loginName}`),
      displayName: person.loginName,
    };
    this.#people.set(person, known);
    return known;
  }

  /** A Deny outlasts the renaming or the move of its entry, and its replacement by a new one. An Allow does not. */
  #lastingDenies(person: Person): readonly AttachedPolicy[] {
    const denying = (policy: string, holder: string): AttachedPolicy => {
      const { title, statements } = this.#policy(policy, holder, isFromMinio(person));
      return { title, statements: statements.filter(({ effect }) => effect === "Deny") };
    };
    return [
      ...policiesOfFormerDns(this.users, person).map(({ kind, dn, policy }) =>
        denying(policy, `the LDAP ${kind} whose DN was ${dn}`),
      ),
      ...policiesOfPredecessor(this.users, person).map((policy) => denying(policy, `the earlier LDAP user ${person.dn}`)),
    ];
  }

  /** The statements with the person's names and groups put in. */
  readFor({ name, loginName, dn, groups }: Person, statements: readonly Statement[]): readonly Statement[] {
    const values: Readonly<Record<string, readonly string[]>> = {
      [LDAP_CLAIMS.user]: [minioDn(dn)],
      [LDAP_CLAIMS.username]: [loginName],
      [LDAP_CLAIMS.groups]: groups,
    };
    // The folder of that name belongs to the local user. With a slash, the folder would lie inside that of somebody else.
    const isTaken = hasFolder(this.users.users.get(loginName)) || /[/=]/.test(loginName);
    const get = (claim: string): readonly string[] => (Object.hasOwn(values, claim) ? values[claim] : undefined) ?? [];
    return withClaims(statements, { get, userNames: isTaken ? [name] : [loginName, name] });
  }

  #readFor(person: Person, { title, statements }: AttachedPolicy): AttachedPolicy {
    return { title, statements: this.readFor(person, statements) };
  }

  #loadKeyOf(person: Person, serviceAccount: ServiceAccount): KnownUser | undefined {
    const { accessKey, secretKey, isEnabled, userId, policy, updatedAtMs } = serviceAccount;
    const owner = isEnabled && userId === person.id ? this.ofPerson(person) : undefined;
    if (owner === undefined) return undefined;
    const limiting = limitOf(accessKey, policy, isFromMinio(person)).map((limit) => this.#readFor(person, limit));
    const known: KnownUser = {
      ...owner,
      secret: secretKey,
      serviceAccount,
      policies: { granting: owner.policies.granting, limiting },
      needsTags: owner.needsTags || limiting.some(needsExistingTags),
      sessionBinding: `${owner.sessionBinding}:${updatedAtMs}`,
    };
    this.#known.set(accessKey, known);
    return known;
  }

  #load(accessKey: string): KnownUser | undefined {
    const serviceAccount = this.users.serviceAccounts.get(accessKey);
    const person = serviceAccount && this.users.ldap?.people.get(serviceAccount.user);
    if (serviceAccount !== undefined && person !== undefined) return this.#loadKeyOf(person, serviceAccount);
    const user = this.users.users.get(serviceAccount?.user ?? accessKey);
    if (user === undefined || !user.isEnabled) return undefined;
    if (serviceAccount !== undefined && (!serviceAccount.isEnabled || serviceAccount.userId !== user.id)) return undefined;
    const isMoved = isFromMinio(user);
    const granting = [
      ...user.policies.map((name) => this.#policy(name, `the user ${user.name}`, isMoved)),
      ...this.#groupsOf(user).flatMap((group) => this.#policiesOf(group, isMoved)),
    ];
    const limiting = limitOf(accessKey, serviceAccount?.policy, isMoved);
    const known: KnownUser = {
      kind: "user",
      name: user.name,
      accessKey: user.name,
      secret: (serviceAccount ?? user).secretKey,
      user,
      serviceAccount,
      policies: { granting, limiting },
      needsTags: [...granting, ...limiting].some(needsExistingTags),
      sessionBinding: [user.id, user.sessionEpoch, serviceAccount?.updatedAtMs].join(":"),
    };
    this.#known.set(accessKey, known);
    return known;
  }

  /** As in MinIO, a disabled group locks its members out, whatever their other policies allow. */
  #policiesOf({ name, isEnabled, policies }: Group, isMoved: boolean): readonly AttachedPolicy[] {
    if (!isEnabled)
      return [
        denyingEverything(`The group ${name}, which is disabled,`, `the group ${name} is disabled, which locks its members out`),
      ];
    return policies.map((policy) => this.#policy(policy, `the group ${name}`, isMoved));
  }

  #policy(name: string, holder: string, isMoved: boolean): AttachedPolicy {
    const [key, title, text] = [`${isMoved} ${name}`, `The policy ${name} of ${holder}`, policyNamed(this.users, name)?.text];
    if (text === undefined)
      return denyingEverything(
        `${title}, which does not exist and so denies everything,`,
        `the policy ${name} does not exist, which blocks all access`,
      );
    if (!this.#named.has(key)) this.#named.set(key, statementsOf(text, isMoved));
    return titled(this.#named.get(key), title);
  }

  #groupsOf({ name }: User): readonly Group[] {
    if (this.#groupsByMember === undefined) {
      this.#groupsByMember = new Map();
      for (const group of this.users.groups.values()) {
        for (const member of group.members) {
          if (!this.#groupsByMember.has(member)) this.#groupsByMember.set(member, []);
          this.#groupsByMember.get(member)?.push(group);
        }
      }
    }
    return this.#groupsByMember.get(name) ?? [];
  }
}

/** Disabling a user must not give its folder away. Only one that has arrived disabled from MinIO had no rights beside LDAP. */
function hasFolder(local: User | undefined): boolean {
  return local !== undefined && (local.isEnabled || local.sessionEpoch > 0 || !isFromMinio(local));
}

/** The statements of a policy. Undefined: this version cannot parse it. */
type Attached = readonly Statement[] | undefined;

export function statementsOf(text: string, isMoved: boolean): Attached {
  try {
    const key = `${isMoved} ${text}`;
    const statements = parsed.get(key) ?? parseUserPolicy(text, isMoved).statements;
    parsed.set(key, statements);
    return statements;
  } catch (error) {
    if (error instanceof BucketError) return undefined;
    throw error;
  }
}

function limitOf(accessKey: string, text: string | undefined, isMoved: boolean): readonly AttachedPolicy[] {
  return text === undefined ? [] : [titled(statementsOf(text, isMoved), `The policy of the service account ${accessKey}`)];
}

/** A policy that cannot be read may contain a Deny, so it denies everything. */
function titled(statements: Attached, title: string): AttachedPolicy {
  if (statements !== undefined) return { title, statements };
  return denyingEverything(
    `${title}, which this version of qdfs cannot enforce,`,
    `this version of qdfs cannot enforce ${title.replace(/^The /, "the ")}, which blocks all access`,
  );
}

function denyingEverything(title: string, lockout: string): AttachedPolicy {
  return { title, statements: DENY_EVERYTHING, lockout };
}
