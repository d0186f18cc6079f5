/** Converts MinIO's records of users, groups, policies and service accounts, wherever they were read from. Pure. */
import * as v from "valibot";
import { parseJson } from "../../../core/base/json.ts";
import { normalDn } from "../policy/dn.ts";
import { ROOT_USER } from "./changes.ts";
import { locksFor } from "./key-locks.ts";
import { convertMappings, ldapWarnings, type MinioKey, ownersOf } from "./minio-ldap.ts";
import { type Group, MINIO_ID_PREFIX, type NamedPolicy, type ServiceAccount, type User, type Users } from "./model.ts";
import { BUILT_IN_POLICIES } from "./named-policies.ts";

const Status = v.optional(v.string(), "");
const Mapping = v.object({ policy: v.nullish(v.string(), "") });

/** The schema of each kind of record. */
export const MINIO_RECORDS = {
  policies: v.unknown(),
  users: v.object({ secretKey: v.string(), status: Status }),
  groups: v.object({ status: Status, members: v.nullish(v.array(v.string()), []) }),
  serviceAccounts: v.object({
    parent: v.string(),
    groups: v.nullish(v.array(v.string()), []),
    secretKey: v.string(),
    status: Status,
    name: v.nullish(v.string(), ""),
    description: v.nullish(v.string(), ""),
    expiration: v.nullish(v.string()),
    sessionPolicy: v.optional(v.unknown()),
    // Exports of an older MinIO have null here, unless the owner came from LDAP.
    claims: v.optional(v.nullable(v.record(v.string(), v.unknown())), {}),
  }),
  userPolicies: Mapping,
  groupPolicies: Mapping,
  /** The policies of the owners of temporary credentials. Only those of LDAP outlast a session. */
  personPolicies: Mapping,
} as const;

/** The records of each kind, by name or access key. */
export type MinioRecords = {
  readonly [Kind in keyof typeof MINIO_RECORDS]: ReadonlyMap<string, v.InferOutput<(typeof MINIO_RECORDS)[Kind]>>;
};
type MinioServiceAccount = v.InferOutput<typeof MINIO_RECORDS.serviceAccounts>;

export interface ConvertedUsers {
  /** Input for `mergeUsers`, which validates it and assigns the IDs. */
  readonly users: Users;
  readonly leftOut: readonly string[];
  readonly warnings?: readonly string[];
}

/** MinIO's older console stores this for a key that inherits its owner's rights. Other empty policies allow nothing. */
const BlankPolicy = v.strictObject({ Version: v.literal(""), Statement: v.null() });

/** Claims that show that the owner of a service account came from LDAP or OpenID, even if a user has the same name. */
const OPENID_CLAIMS = ["sub", "roleArn"];
const EXTERNAL_CLAIMS = ["ldapUser", "ldapUsername", ...OPENID_CLAIMS];

/** What MinIO's records do not say. */
export interface MinioSetup {
  /** The name of MinIO's root user, which its records do not tell apart from a removed or an external user. */
  readonly rootUser?: string | undefined;
  /** Completes the advice for service accounts of an unknown owner. */
  readonly howToNameRoot?: string;
  /** Undefined: MinIO's settings do not tell, so it has used LDAP if any record is about a directory. */
  readonly usesLdap?: boolean | undefined;
}

export function fromMinio(records: MinioRecords, nowMs: number, setup: MinioSetup = {}): ConvertedUsers {
  const { rootUser, howToNameRoot = "with --root-user" } = setup;
  const ofLdap = ldapRecordsIn(records, rootUser);
  const usesLdap = setup.usesLdap ?? ofLdap.holders.length + ofLdap.keys.length > 0;
  const times = { createdAtMs: nowMs, updatedAtMs: nowMs };
  const policies = new Map<string, NamedPolicy>();
  for (const [name, document] of records.policies)
    policies.set(name, { name, text: policyText(document), needsReview: false, ...times });
  // MinIO keeps the names of deleted policies in its mappings. They grant nothing there, and must not find a namesake here.
  const attached = (mapping: { readonly policy: string } | undefined): string[] => {
    const names = new Set(mapping?.policy.split(",").map((name) => name.trim()));
    return [...names].filter((name) => policies.has(name) || BUILT_IN_POLICIES.has(name)).sort();
  };
  const users = new Map<string, User>();
  const common = { id: MINIO_ID_PREFIX, sessionEpoch: 0, ...times };
  for (const [name, { secretKey, status }] of records.users) {
    const isEnabled = isOn(status) && !usesLdap;
    users.set(name, { name, secretKey, isEnabled, policies: attached(records.userPolicies.get(name)), ...common });
  }
  const groups = new Map<string, Group>();
  for (const [name, { status, members }] of records.groups) {
    const group = { name, isEnabled: isOn(status), members: members.filter((member) => users.has(member)) };
    groups.set(name, { ...group, policies: attached(records.groupPolicies.get(name)), updatedAtMs: nowMs });
  }
  const holders = ofLdap.holders.map(({ mapping, ...holder }) => ({ ...holder, policies: attached(mapping) }));
  const mapped = convertMappings(holders, policies, nowMs);
  const people = ownersOf(ofLdap.keys, nowMs);
  const leftOut = [...mapped.leftOut];
  const serviceAccounts = new Map<string, ServiceAccount>();
  for (const [accessKey, record] of records.serviceAccounts) {
    const { parent, secretKey, status, name } = record;
    const description = record.description.replace(/\p{Cc}+/gu, " "); // MinIO allows line breaks
    const isOfRoot = parent === rootUser && !records.users.has(parent) && !records.users.has(ROOT_USER);
    const person = people.get(accessKey);
    const problem = person ? undefined : problemOfOwner(record, isOfRoot || records.users.has(parent), howToNameRoot);
    const limits = problem ?? limitsOf(record);
    if (typeof limits === "string") {
      leftOut.push(`the service account ${JSON.stringify(accessKey)}: ${limits}`);
      continue;
    }
    if (isOfRoot)
      users.set(ROOT_USER, {
        name: ROOT_USER,
        secretKey: "",
        needsSecret: true,
        isEnabled: true,
        policies: ["readwrite"],
        ...common,
      });
    const owner = { user: isOfRoot ? ROOT_USER : (person?.name ?? parent), userId: (person ?? common).id };
    serviceAccounts.set(accessKey, {
      accessKey,
      secretKey,
      ...owner,
      isEnabled: isOn(status),
      name,
      description,
      ...limits,
      ...times,
    });
  }
  // MinIO does not record who has set a limit, and lets only administrators change one.
  const keyLocks = locksFor(serviceAccounts.values());
  const ldap = { salt: "", mappings: mapped.mappings, people: new Map(people.values().map((one) => [one.name, one])) };
  const converted: Users = { serial: 0, users, groups, policies: mapped.policies, serviceAccounts, keyLocks, ldap };
  const disabled = [...records.users].flatMap(([name, { status }]) => (usesLdap && isOn(status) ? name : []));
  return { users: converted, leftOut, warnings: ldapWarnings(ofLdap.keys, disabled) };
}

/** The mappings and keys that belong to DNs. Early releases also allowed such names for local users and groups. */
export function ldapRecordsIn(records: MinioRecords, rootUser: string | undefined) {
  const isDn = (name: string): boolean => normalDn(name) !== undefined;
  const holders = [
    ...[...records.groupPolicies].map(([dn, mapping]) => ({ kind: "group" as const, dn, mapping })),
    ...[...records.personPolicies].map(([dn, mapping]) => ({ kind: "user" as const, dn, mapping })),
  ].filter(({ kind, dn }) => isDn(dn) && !(kind === "group" && records.groups.has(dn)));
  const keys = [...records.serviceAccounts].flatMap(([accessKey, { parent, groups, claims }]): MinioKey[] => {
    const isLocal = parent === rootUser || records.users.has(parent);
    if (!isDn(parent) || isLocal || hasAny(claims, OPENID_CLAIMS)) return [];
    return [{ accessKey, parent, groups, typedName: claims?.ldapUsername }];
  });
  return { holders, keys };
}

/** Restores a policy as its author wrote it. MinIO stores an empty `Action` beside `NotAction`, and the resource `*` as `**`. */
function policyText(document: unknown): string {
  return JSON.stringify(document, (field, value: unknown) => {
    if (field === "Action" && (value === null || (Array.isArray(value) && value.length === 0))) return undefined;
    if (!/^(?:Not)?Resource$/.test(field) || !Array.isArray(value)) return value;
    return value.map((resource: unknown) => (typeof resource === "string" ? resource.replace(/^\*+$/, "*") : resource));
  });
}

function hasAny(claims: MinioServiceAccount["claims"], names: readonly string[]): boolean {
  return names.some((name) => name in (claims ?? {}));
}

function isOn(status: string): boolean {
  return status === "enabled" || status === "on";
}

function problemOfOwner({ parent, claims }: MinioServiceAccount, isKnown: boolean, howToNameRoot: string): string | undefined {
  if (hasAny(claims, EXTERNAL_CLAIMS))
    return "it belongs to a user of an external identity provider. Create a user for the program that needs it";
  if (isKnown) return undefined;
  return `its owner ${JSON.stringify(parent)} is not among the users. If that is MinIO's root user, name it ${howToNameRoot}`;
}

/** The expiry and the own policy of a service account, or the reason why they cannot be known. */
function limitsOf({
  expiration,
  sessionPolicy,
  claims,
}: MinioServiceAccount): Pick<ServiceAccount, "expiresAtMs" | "policy"> | string {
  const atMs = expiration ? Date.parse(expiration) : 0;
  if (Number.isNaN(atMs)) return `its expiry ${JSON.stringify(expiration)} is not a time`;
  // MinIO writes "never" as the start of 1970 or of the year 1. Any other time in the past must stay expired.
  const expiresAtMs = atMs === 0 || expiration?.startsWith("0001-01-01T") ? 0 : Math.max(atMs, 1);
  const claimed = typeof claims?.sessionPolicy === "string" ? Buffer.from(claims.sessionPolicy, "base64").toString() : undefined;
  const policy = claimed === undefined ? sessionPolicy : (parseJson(claimed) ?? claimed);
  if (v.is(BlankPolicy, policy)) return { expiresAtMs };
  if (policy !== undefined && policy !== null) return { expiresAtMs, policy: policyText(policy) };
  const inherits = claims === null ? policy === null : claims["sa-policy"] === "inherited-policy";
  return inherits ? { expiresAtMs } : "it is limited by a policy that is missing";
}
