/** Reads MinIO's users, groups, policies and service accounts from its directory, so that nobody gains a right. */
import * as v from "valibot";
import { parseJson } from "../../core/base/json.ts";
import type { Runtime } from "../../core/ports.ts";
import { normalDn } from "../../frontends/iam/policy/dn.ts";
import { mergeUsers } from "../../frontends/iam/users/merge.ts";
import { LEFT_OUT_POLICY } from "../../frontends/iam/users/minio-ldap.ts";
import { fromMinio, ldapRecordsIn, MINIO_RECORDS, type MinioRecords } from "../../frontends/iam/users/minio-records.ts";
import { type NamedPolicy, NO_USERS, type ProviderRules, type Users } from "../../frontends/iam/users/model.ts";
import { isSamePolicy, policyNamed } from "../../frontends/iam/users/named-policies.ts";
import { IAM } from "./directory.ts";
import { type Drives, driveAlone } from "./drives.ts";
import type { OnObstacle } from "./findings.ts";
import { requireShape } from "./message-pack.ts";
import { type Revision, type RevisionOf, TimeNs, withoutRevoked } from "./revocations.ts";
import { jsonIn } from "./server-config.ts";
import { damaged, reasonOf, unsupported } from "./unreadable.ts";
import { type FoundPath, walkIfThere } from "./walk.ts";

const KIND_OF_FOLDER: Readonly<Record<string, keyof MinioRecords>> = {
  users: "users",
  "service-accounts": "serviceAccounts",
  groups: "groups",
  policies: "policies",
  "policydb/users": "userPolicies",
  "policydb/groups": "groupPolicies",
  "policydb/sts-users": "personPolicies",
};

const Deleted = v.object({ deleted: v.literal(true) });
/** MinIO writes neither of these fields. */
const WrittenBySilo = v.union([Deleted, v.object({ revokedBefore: v.string() })]);
const COMMON_FIELDS = { version: v.optional(v.number()), updatedAt: TimeNs, deleted: v.optional(v.literal(false)) };
// The records are strict objects, because an unknown field might take a right away.
const Identity = v.strictObject({
  ...COMMON_FIELDS,
  credentials: v.looseObject({ accessKey: v.string() }),
  revokedBefore: TimeNs,
  // Silo sets this only for temporary credentials.
  expiresAt: TimeNs,
});
const StoredMapping = v.strictObject({ ...COMMON_FIELDS, ...MINIO_RECORDS.userPolicies.entries });
const StoredGroup = v.strictObject({
  ...COMMON_FIELDS,
  ...MINIO_RECORDS.groups.entries,
  revokedBefore: TimeNs,
  // `v.record` would drop a user with a name such as "prototype".
  memberGrants: v.pipe(
    v.nullish(
      v.custom<object>((grants) => typeof grants === "object"),
      {},
    ),
    v.transform((grants) => new Map(Object.entries(grants))),
    v.map(v.string(), TimeNs),
  ),
});
const RevocationClaim = v.object({ siloParentRevocation: TimeNs });
const ServiceCredentials = v.object({ sessionToken: v.string(), parentUser: v.string() });
const Claims = v.record(v.string(), v.unknown());
const WrappedPolicy = v.object({ Policy: v.looseObject({}) });
const SILO_POLICY_NAME = "consolereadonly";
const SILO_POLICY = {
  Version: "2012-10-17",
  Statement: [
    { Effect: "Allow", Action: ["s3:GetBucketLocation", "s3:GetObject", "s3:ListBucket"], Resource: ["arn:aws:s3:::*"] },
  ],
};

export interface UsersSource {
  readonly drives: Drives;
  /** The name of MinIO's root user, which owns service accounts but has no record. */
  readonly rootUser: string | undefined;
  readonly runtime: Pick<Runtime, "clock" | "random">;
  /** False if something other than the stored policies decided what users may do. */
  readonly arePoliciesInForce: boolean;
  /** See `MinioSetup`. */
  readonly usesLdap?: boolean | undefined;
  readonly onWarning?: ((text: string) => void) | undefined;
  readonly providers?: readonly ProviderRules[] | undefined;
  /** Undefined: the record was deleted, and only stale drives have it. */
  readRecord(path: string): Promise<Buffer | undefined>;
}

interface Place {
  readonly kind: keyof MinioRecords | undefined;
  readonly name: string;
}

type Records = { readonly [Kind in keyof MinioRecords]: Map<string, v.InferOutput<(typeof MINIO_RECORDS)[Kind]>> };

/** The records of users, groups, policies and service accounts. */
export function userRecordsIn(root: string): readonly FoundPath[] {
  return userRecordsOn(driveAlone(root));
}

function userRecordsOn(drives: Drives): readonly FoundPath[] {
  return [...walkIfThere(drives, IAM)].filter(({ kind, path }) => kind !== "stray" && !isIgnored(path.slice(IAM.length + 1)));
}

/** Temporary credentials are not copied, because programs get new ones. Nor are their policies, unless they belong to a DN. */
function isIgnored(path: string): boolean {
  if (path.startsWith("policydb/sts-users/")) return normalDn(path.slice("policydb/sts-users/".length)) === undefined;
  return path === "format.json" || path.startsWith("sts/");
}

/** A user whose rights cannot be reproduced is reported, and is returned disabled and without any policy or group. */
export async function readUsers(source: UsersSource, onObstacle: OnObstacle): Promise<Users> {
  const { drives, rootUser, runtime } = source;
  const records: Records = {
    policies: new Map(),
    users: new Map(),
    groups: new Map(),
    serviceAccounts: new Map(),
    userPolicies: new Map(),
    groupPolicies: new Map(),
    personPolicies: new Map(),
  };
  let areRightsKnown = source.arePoliciesInForce;
  let isSilo = false;
  const revisions = new Map<string, Revision>();
  const revisionOf: RevisionOf = (kind, name) => revisions.get(`${kind}/${name}`) ?? {};
  const policyNames: string[] = [];
  for (const found of userRecordsOn(drives)) {
    const name = found.path.slice(IAM.length + 1);
    const place = placeOf(name);
    try {
      if (found.kind === "unreadable") throw unsupported(found.why);
      const record = await source.readRecord(found.path);
      if (record === undefined) continue;
      const json = jsonIn(record);
      isSilo ||= v.is(WrittenBySilo, json);
      revisions.set(`${place.kind}/${place.name}`, addRecord(records, place, json));
    } catch (error) {
      onObstacle({ kind: "user", name: `the record ${name}`, why: reasonOf(error) });
      // Any other record might have held a Deny for anybody.
      if (!/^(users|service-accounts)\//.test(name)) areRightsKnown = false;
    }
    if (place.kind === "policies" && !revisionOf("policies", place.name).deleted) policyNames.push(place.name);
  }
  const nowMs = runtime.clock.wallMs();
  const inForce = withoutRevoked(records, revisionOf, rootUser);
  const complete = policyNames.includes(SILO_POLICY_NAME) ? inForce : withSiloPolicy(inForce, isSilo, onObstacle);
  const converted = fromMinio(complete, nowMs, { rootUser, howToNameRoot: "in MINIO_ROOT_USER", usesLdap: source.usesLdap });
  for (const warning of converted.warnings ?? []) source.onWarning?.(warning);
  const context = { nowMs, random: runtime.random, isS3Key: (name: string) => name === rootUser };
  const merged = mergeUsers(NO_USERS, converted.users, context);
  for (const text of [...converted.leftOut, ...merged.leftOut]) {
    const [, name = "", why = text] = /^(the [a-zA-Z ]+ "(?:[^"\\]|\\.)*"): (.*)$/s.exec(text) ?? [];
    onObstacle({ kind: "user", name, why });
  }
  const isKept = (name: string) => areRightsKnown && merged.users.users.has(name);
  const known = areRightsKnown ? converted.users : withoutMappings(converted.users);
  const kept = mergeUsers(NO_USERS, withOthersDisabled(known, isKept), context).users;
  if (!source.providers?.length) return kept;
  // A token that names a left-out policy would escape its Deny, or get the built-in policy that it has replaced.
  const standIns = policyNames
    .filter((name) => !hasSamePolicy(kept, converted.users.policies.get(name)))
    .map((name) => [name, { name, text: LEFT_OUT_POLICY, needsReview: false, createdAtMs: nowMs, updatedAtMs: nowMs }] as const);
  return mergeUsers(kept, { ...NO_USERS, policies: new Map(standIns) }, context).users;
}

function hasSamePolicy(all: Users, wanted: NamedPolicy | undefined): boolean {
  const found = wanted && policyNamed(all, wanted.name);
  return wanted !== undefined && found !== undefined && isSamePolicy(found.text, wanted.text);
}

function withoutMappings(all: Users): Users {
  return { ...all, ldap: all.ldap && { ...all.ldap, mappings: new Map() } };
}

function withOthersDisabled(all: Users, isKept: (name: string) => boolean): Users {
  return {
    ...all,
    users: new Map(
      [...all.users].map(([name, user]) => [name, isKept(name) ? user : { ...user, isEnabled: false, policies: [] }]),
    ),
    groups: new Map([...all.groups].map(([name, group]) => [name, { ...group, members: group.members.filter(isKept) }])),
  };
}

/** `path` is relative to the directory of all records. */
function placeOf(path: string): Place {
  const [, folder = "", name = ""] =
    /^(users|service-accounts|groups|policies)\/(.+)\/(?:identity|members|policy)\.json$/s.exec(path) ??
    /^(policydb\/(?:users|groups|sts-users))\/(.+)\.json$/s.exec(path) ??
    [];
  return { kind: KIND_OF_FOLDER[folder], name };
}

/** Adds nothing if the record is deleted or invalid. @throws QdfsError CORRUPT, WRONG_STATE */
function addRecord(records: Records, { kind, name }: Place, json: unknown): Revision {
  if (v.is(Deleted, json)) return { deleted: true };
  switch (kind) {
    case "users": {
      const { credentials, revokedBefore } = identityIn(json, name);
      records.users.set(name, requireShape(MINIO_RECORDS.users, credentials));
      return { revokedBefore };
    }
    case "serviceAccounts": {
      const account = serviceAccountOf(identityIn(json, name).credentials);
      const revision = requireShape(RevocationClaim, account.claims);
      records.serviceAccounts.set(name, account);
      return revision;
    }
    case "groups": {
      const { status, members, revokedBefore, memberGrants } = requireShape(StoredGroup, json);
      records.groups.set(name, { status, members });
      return { revokedBefore, memberGrants };
    }
    case "userPolicies":
    case "groupPolicies":
    case "personPolicies": {
      const { policy, updatedAt } = requireShape(StoredMapping, json);
      records[kind].set(name, { policy });
      return { updatedAt };
    }
    case "policies":
      records.policies.set(name, v.is(WrappedPolicy, json) ? json.Policy : json);
      return {};
    default:
      throw unsupported("qdfs does not know this kind of record");
  }
}

function identityIn(json: unknown, name: string): v.InferOutput<typeof Identity> {
  const identity = requireShape(Identity, json);
  if (identity.credentials.accessKey !== name) throw damaged("it has another access key than its name says");
  return identity;
}

/** Adds Silo's built-in policy as a stored one if it is attached, because no gateway has it built in. */
function withSiloPolicy(records: MinioRecords, isSilo: boolean, onObstacle: OnObstacle): MinioRecords {
  const mappings = [
    ...records.users.keys().map((name) => records.userPolicies.get(name)),
    ...records.groups.keys().map((name) => records.groupPolicies.get(name)),
    ...ldapRecordsIn(records, undefined).holders.map(({ mapping }) => mapping),
  ];
  const isAttached = mappings.some((mapping) => mapping?.policy.split(",").some((name) => name.trim() === SILO_POLICY_NAME));
  if (!isAttached) return records;
  if (isSilo) return { ...records, policies: new Map(records.policies).set(SILO_POLICY_NAME, SILO_POLICY) };
  const why =
    "it is attached but not stored, so it is either a deleted policy or Silo's built-in one, which reads all buckets. " +
    "Detach it, or create a policy of that name";
  onObstacle({ kind: "user", name: `the policy "${SILO_POLICY_NAME}"`, why });
  return records;
}

/** The policy that limits a service account is only in the claims of its session token, a JWT. */
function serviceAccountOf(credentials: object): v.InferOutput<typeof MINIO_RECORDS.serviceAccounts> {
  const { sessionToken, parentUser } = requireShape(ServiceCredentials, credentials);
  const claims = requireShape(Claims, parseJson(Buffer.from(sessionToken.split(".")[1] ?? "", "base64url").toString()));
  return requireShape(MINIO_RECORDS.serviceAccounts, { ...credentials, parent: parentUser, claims });
}
