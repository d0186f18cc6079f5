/** Reads MinIO's users, groups, policies and service accounts from its directory, so that nobody gains a right. */
import * as v from "valibot";
import { parseJson } from "../../core/base/json.ts";
import type { Runtime } from "../../core/ports.ts";
import { mergeUsers } from "../../frontends/iam/users/merge.ts";
import { fromMinio, MINIO_RECORDS, type MinioRecords } from "../../frontends/iam/users/minio-records.ts";
import { type NamedPolicy, NO_USERS, type ProviderRules, type Users } from "../../frontends/iam/users/model.ts";
import { isSamePolicy, policyNamed } from "../../frontends/iam/users/named-policies.ts";
import { IAM, walkIfThere } from "./directory.ts";
import type { OnObstacle } from "./findings.ts";
import { shaped } from "./message-pack.ts";
import { jsonIn } from "./server-config.ts";
import { damaged, reasonOf, unsupported } from "./unreadable.ts";
import type { FoundPath } from "./walk.ts";

/** Temporary credentials and their policies are not copied: programs get new ones when they expire. */
const IGNORED = /^(format\.json$|sts\/|policydb\/sts-users\/)/;
const Identity = v.object({ credentials: v.looseObject({ accessKey: v.string() }) });
const ServiceCredentials = v.object({ sessionToken: v.string(), parentUser: v.string() });
const Claims = v.record(v.string(), v.unknown());
const WrappedPolicy = v.object({ Policy: v.looseObject({}) });
const LEFT_OUT_POLICY = JSON.stringify({
  Version: "2012-10-17",
  Statement: [{ Sid: "LeftOutOfTheMoveFromMinIO", Effect: "Deny", Action: "*", Resource: "*" }],
});

export interface UsersSource {
  readonly root: string;
  /** The name of MinIO's root user, which owns service accounts but has no record. */
  readonly rootUser: string | undefined;
  readonly runtime: Pick<Runtime, "clock" | "random">;
  /** False if something other than the stored policies decided what users may do. */
  readonly arePoliciesInForce: boolean;
  readonly providers?: readonly ProviderRules[] | undefined;
  readRecord(path: string): Promise<Buffer>;
}

type Records = { readonly [Kind in keyof MinioRecords]: Map<string, v.InferOutput<(typeof MINIO_RECORDS)[Kind]>> };

/** The records of users, groups, policies and service accounts. */
export function userRecordsIn(root: string): readonly FoundPath[] {
  return [...walkIfThere(root, IAM)].filter(({ kind, path }) => kind !== "stray" && !IGNORED.test(path.slice(IAM.length + 1)));
}

/** A user whose rights cannot be reproduced is reported, and is returned disabled and without any policy or group. */
export async function readUsers(source: UsersSource, onObstacle: OnObstacle): Promise<Users> {
  const { root, rootUser, runtime } = source;
  const records: Records = {
    policies: new Map(),
    users: new Map(),
    groups: new Map(),
    serviceAccounts: new Map(),
    userPolicies: new Map(),
    groupPolicies: new Map(),
  };
  let areRightsKnown = source.arePoliciesInForce;
  const policyNames: string[] = [];
  for (const found of userRecordsIn(root)) {
    const name = found.path.slice(IAM.length + 1);
    policyNames.push(...(/^policies\/(.+)\/policy\.json$/s.exec(name)?.slice(1) ?? []));
    try {
      if (found.kind === "unreadable") throw unsupported(found.why);
      addRecord(records, name, jsonIn(await source.readRecord(found.path)));
    } catch (error) {
      onObstacle({ kind: "user", name: `the record ${name}`, why: reasonOf(error) });
      // Any other record might have held a Deny for anybody.
      if (!/^(users|service-accounts)\//.test(name)) areRightsKnown = false;
    }
  }
  const nowMs = runtime.clock.wallMs();
  const converted = fromMinio(records, rootUser, nowMs, "in MINIO_ROOT_USER");
  const context = { nowMs, random: runtime.random, isS3Key: (name: string) => name === rootUser };
  const merged = mergeUsers(NO_USERS, converted.users, context);
  for (const text of [...converted.leftOut, ...merged.leftOut]) {
    const [, name = "", why = text] = /^(the [a-z ]+ "(?:[^"\\]|\\.)*"): (.*)$/s.exec(text) ?? [];
    onObstacle({ kind: "user", name, why });
  }
  const isKept = (name: string) => areRightsKnown && merged.users.users.has(name);
  const kept = mergeUsers(NO_USERS, withOthersDisabled(converted.users, isKept), context).users;
  if (!source.providers?.length) return kept;
  // A token that names a left-out policy would escape its Deny, or get the built-in policy that it has replaced.
  const standIns = policyNames
    .filter((name) => !hasSamePolicy(kept, converted.users.policies.get(name)))
    .map((name) => [name, { name, text: LEFT_OUT_POLICY, createdAtMs: nowMs, updatedAtMs: nowMs }] as const);
  return mergeUsers(kept, { ...NO_USERS, policies: new Map(standIns) }, context).users;
}

function hasSamePolicy(all: Users, wanted: NamedPolicy | undefined): boolean {
  const found = wanted && policyNamed(all, wanted.name);
  return wanted !== undefined && found !== undefined && isSamePolicy(found.text, wanted.text);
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

/** `path` is relative to the directory of all records. @throws QdfsError CORRUPT, WRONG_STATE */
function addRecord(records: Records, path: string, json: unknown): void {
  const [, folder, name = ""] =
    /^(users|service-accounts|groups|policies)\/(.+)\/(?:identity|members|policy)\.json$/s.exec(path) ??
    /^(policydb\/(?:users|groups))\/(.+)\.json$/s.exec(path) ??
    [];
  if (folder === "users") records.users.set(name, shaped(MINIO_RECORDS.users, credentialsIn(json, name)));
  else if (folder === "service-accounts") records.serviceAccounts.set(name, serviceAccountOf(credentialsIn(json, name)));
  else if (folder === "groups") records.groups.set(name, shaped(MINIO_RECORDS.groups, json));
  else if (folder === "policies") records.policies.set(name, v.is(WrappedPolicy, json) ? json.Policy : json);
  else if (folder === "policydb/users") records.userPolicies.set(name, shaped(MINIO_RECORDS.userPolicies, json));
  else if (folder === "policydb/groups") records.groupPolicies.set(name, shaped(MINIO_RECORDS.groupPolicies, json));
  else throw unsupported("qdfs does not know this kind of record");
}

function credentialsIn(json: unknown, name: string): object {
  const { credentials } = shaped(Identity, json);
  if (credentials.accessKey !== name) throw damaged("it has another access key than its name says");
  return credentials;
}

/** The policy that limits a service account is only in the claims of its session token, a JWT. */
function serviceAccountOf(credentials: object): v.InferOutput<typeof MINIO_RECORDS.serviceAccounts> {
  const { sessionToken, parentUser } = shaped(ServiceCredentials, credentials);
  const claims = shaped(Claims, parseJson(Buffer.from(sessionToken.split(".")[1] ?? "", "base64url").toString()));
  return shaped(MINIO_RECORDS.serviceAccounts, { ...credentials, parent: parentUser, claims });
}
