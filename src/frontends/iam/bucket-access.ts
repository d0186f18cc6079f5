/** Lists everybody who can reach a bucket, for `qdfs bucket access`. */

import type { Client } from "../../client/client.ts";
import { isOpen } from "../../core/cluster/accounts.ts";
import type { Runtime } from "../../core/ports.ts";
import { type Account, SecurityMode } from "../../core/wire/generated/messages.ts";
import { type AccessKeys, hasExpired } from "./access-keys.ts";
import { type AnyCaller, type EffectiveGrant, effectiveGrants, hypotheticalContext } from "./effective-grants.ts";
import { listedKeys } from "./listed-keys.ts";
import { isManager } from "./managing.ts";
import { Owners } from "./owners.ts";
import type { EnforcedPolicy } from "./policy/policies.ts";
import { ALL_TOKENS, type ClaimMatch, directoryRoles, providerRoles, subjectsNamedIn } from "./provider-roles.ts";
import { type KnownUser, UserDirectory } from "./user-directory.ts";
import { readUsers } from "./users/administration.ts";
import type { Group, User, Users } from "./users/model.ts";

export interface Principal {
  readonly kind: "everybody" | "group" | "user" | "service-account" | "key" | "token" | "direct" | "provider";
  readonly name: string;
  /** The user of a service account. */
  readonly user?: string;
  /** The access key of an S3 key. */
  readonly accessKey?: string;
  /** The tokens of a provider that are meant. */
  readonly selection?: string;
  readonly match?: ClaimMatch | undefined;
  /** The members of a group. */
  readonly members?: readonly string[];
}

export type AccessRow = Principal &
  EffectiveGrant & {
    /** Whether a token or a direct connection may also change the bucket's settings. */
    readonly changesSettings?: boolean;
  };

export interface BucketAccess {
  readonly rows: readonly AccessRow[];
  /** The names of the principals whose policies are too complex to analyse completely. */
  readonly incomplete: readonly string[];
}

export type Subject = readonly [Principal, AnyCaller];

/** A caller that does not pass a gateway, so that no policy or ACL applies to it. */
export interface DirectCaller extends Principal {
  readonly role: string;
  readonly paths: readonly string[];
}

/** Everybody who might have access, and what the authorizer needs to decide about them. */
export interface Audience {
  readonly owners: Owners;
  /** The first one stands for requests without a key. */
  readonly subjects: readonly Subject[];
  readonly direct: readonly DirectCaller[];
  readonly runtime: Runtime;
}

const UNLIMITED = { statement: null, limitedBy: [] } as const;
const MANAGER: EffectiveGrant = {
  source: "manager",
  via: "the right to change all users' policies",
  actions: ["Manage"],
  ...UNLIMITED,
};

/** @throws QdfsError ACCESS_DENIED: the client is not an admin */
export async function audienceOf(client: Client, runtime: Runtime): Promise<Audience> {
  const { keys, signers } = await listedKeys(client, runtime);
  const nowMs = runtime.clock.wallMs();
  const subjects: Subject[] = [
    [{ kind: "everybody", name: "*" }, undefined],
    ...userSubjects(await readUsers(client, runtime), keys, nowMs),
    ...signers
      .filter((key) => !hasExpired(key, nowMs))
      .map((key): Subject => [{ kind: "key", name: key.name, accessKey: key.accessKey }, key]),
  ];
  return { owners: new Owners(client, runtime, keys), subjects, direct: await directCallers(client, nowMs), runtime };
}

/** @throws BucketError NoSuchBucket. QdfsError ACCESS_DENIED: the client is not an admin */
export async function bucketAccess(client: Client, runtime: Runtime, bucket: string): Promise<BucketAccess> {
  const audience = await audienceOf(client, runtime);
  const { owners, direct } = audience;
  const settings = await owners.gateway.buckets.require(bucket);
  const nowMs = runtime.clock.wallMs();
  const audited = { bucket, settings, policy: await owners.gateway.policies.of(bucket), owners, nowMs };
  const rows: AccessRow[] = [];
  const incomplete: string[] = [];
  for (const [principal, caller] of subjectsUnder(audience, [audited.policy])) {
    const { grants, isComplete } = await effectiveGrants(audited, caller);
    if (!isComplete) incomplete.push(principal.name);
    // A bucket cannot grant anything to a group, or to the holders of a claim.
    const isGroup = principal.kind === "group" || (principal.selection ?? ALL_TOKENS) !== ALL_TOKENS;
    for (const grant of grants) if (!isGroup || grant.source === "user-policy") rows.push({ ...principal, ...grant });
    if (isManager(hypotheticalContext(caller, nowMs))) rows.push({ ...principal, ...MANAGER });
  }
  return { rows: [...rows, ...direct.flatMap((one) => directRows(one, bucket))], incomplete };
}

/** The subjects, and also the people of providers whom these bucket policies name. */
export function subjectsUnder(
  { subjects }: Pick<Audience, "subjects">,
  policies: readonly (EnforcedPolicy | undefined)[],
): readonly Subject[] {
  const text = policies.map((policy) => policy?.text).join();
  const isListed = (name: string): boolean => subjects.some(([one]) => one.name === name && one.selection === ALL_TOKENS);
  const named = subjects.flatMap(([principal, caller]): Subject[] => {
    if (principal.selection !== ALL_TOKENS || caller === undefined) return [];
    const names = subjectsNamedIn(text, principal.name).filter((name) => !isListed(name));
    return names.map((name) => [
      { ...principal, name },
      { ...caller, name, accessKey: name },
    ]);
  });
  return [...subjects, ...named];
}

/** The groups, the users and service accounts that gateways accept, the providers in use, and the directory. */
export function* userSubjects(all: Users, keys: Pick<AccessKeys, "get" | "hasKeyNamed">, nowMs: number): Generator<Subject> {
  for (const group of [...all.groups.values()].sort((a, b) => (a.name < b.name ? -1 : 1))) {
    const member = newMemberOf(all, group, nowMs);
    if (member !== undefined) yield [{ kind: "group", name: group.name, members: group.members }, member];
  }
  const directory = new UserDirectory(all);
  for (const name of [...[...all.users.keys()].sort(), ...[...all.serviceAccounts.keys()].sort()]) {
    const caller = directory.get(name, nowMs);
    if (caller === undefined || keys.hasKeyNamed(caller.name) || keys.get(name) !== undefined) continue;
    yield [caller.serviceAccount ? { kind: "service-account", name, user: caller.name } : { kind: "user", name }, caller];
  }
  const roles = [...providerRoles(all, all.oidc?.providers ?? []), ...directoryRoles(all)];
  for (const { caller, ...role } of roles) yield [{ kind: "provider", ...role }, caller];
}

/** An imaginary user that has only the policies of this group. */
function newMemberOf(all: Users, group: Group, nowMs: number): KnownUser | undefined {
  const name = "(new member)";
  const user: User = {
    name,
    id: "",
    secretKey: "",
    isEnabled: true,
    sessionEpoch: 0,
    policies: [],
    createdAtMs: nowMs,
    updatedAtMs: nowMs,
  };
  const groups = new Map([[group.name, { ...group, members: [name] }]]);
  return new UserDirectory({ ...all, users: new Map([[name, user]]), groups }).get(name, nowMs);
}

async function directCallers(client: Client, nowMs: number): Promise<readonly DirectCaller[]> {
  const accounts = isOpen(client.map) ? [] : await client.accounts();
  const tokens = accounts.filter(({ untilMs }) => untilMs === 0 || nowMs <= untilMs).flatMap((one) => tokenCaller(one) ?? []);
  if (client.map.security?.mode === SecurityMode.SECURE) return tokens;
  return [{ kind: "direct", name: "*", role: "writer", paths: ["/"] }, ...tokens];
}

/** Undefined: the account is not a token that reaches files. */
export function tokenCaller({ name, role, prefixes, s3 }: Account): DirectCaller | undefined {
  if (s3 || !["reader", "editor", "writer", "admin", "gateway"].includes(role)) return undefined;
  // A gateway acts with the rights of any S3 key.
  return { kind: "token", name, role, paths: role === "gateway" ? ["/"] : prefixes };
}

function directRows({ kind, name, role, paths }: DirectCaller, bucket: string): readonly AccessRow[] {
  const rightsIn = (path: string): Pick<AccessRow, "actions" | "changesSettings"> => ({
    actions: role === "reader" ? ["Read"] : ["Read", "Write"],
    changesSettings: role !== "reader" && role !== "editor" && !path.includes("/", 1),
  });
  if (kind === "direct")
    return [
      {
        kind,
        name,
        source: "open-cluster",
        via: "the DataNodes' own ports, which require no token",
        ...rightsIn("/"),
        ...UNLIMITED,
      },
    ];
  return paths
    .filter((path) => path === "/" || `${path}/`.startsWith(`/${bucket}/`))
    .map((path) => ({ kind, name, source: "role", via: `the role ${role} for ${path}`, ...rightsIn(path), ...UNLIMITED }));
}
