/**
 * The bytes of the register `users` (docs/internals/formats.md): two lines of JSON, deflated. The first line lists everything
 * but the secrets, and the second has the secrets. In a secure cluster, the second line is sealed together with a hash of the
 * first, so a DataNode can neither read a secret nor change anything. The first line stays readable, so that names and policies
 * survive the loss of the sealing key. Pure.
 */
import { createHash, hkdfSync } from "node:crypto";
import { deflateRawSync, inflateRawSync } from "node:zlib";
import * as v from "valibot";
import { NONCE_BYTES, sealText, unsealText } from "../../../core/access/sealing.ts";
import { QdfsError } from "../../../core/base/errors.ts";
import { USERS_BYTES_MAX, USERS_TEXT_BYTES_MAX } from "../../../core/limits.ts";
import type { Random } from "../../../core/ports.ts";
import type { AccessKey } from "../keys/open-keys.ts";
import { unknownSecret } from "./changes.ts";
import { decodeLdap, encodeLdap, StoredLdap } from "./ldap-encoding.ts";
import { KEY_LIMITS, type Users } from "./model.ts";
import { decodePolicies } from "./stored-policies.ts";
import { UsersError } from "./users-error.ts";

export interface DecodedUsers {
  /** Secrets that could not be unsealed are replaced by random ones, and marked with `needsSecret`. */
  readonly users: Users;
  /**
   * * `current`: stored under the cluster's current keys, or in a cluster that is still open. Only these users are in force.
   * * `open`: stored while the cluster was open, so anybody who reached it could have written them.
   * * `other-key`: sealed with a key that the cluster no longer has, so neither their secrets nor their origin is known.
   */
  readonly origin: "current" | "open" | "other-key";
  /** A hash of the stored bytes. An administrator confirms it, so that what is adopted is exactly what was reviewed. */
  readonly fingerprint: string;
}

const Count = v.pipe(v.number(), v.safeInteger(), v.minValue(0));
/** The limit is the latest time that a Date can hold. */
const Time = v.pipe(Count, v.maxValue(8.64e15));
const Names = v.array(v.string());
const Times = { createdAtMs: Time, updatedAtMs: Time };
const Credential = { isEnabled: v.boolean(), needsSecret: v.optional(v.boolean()), ...Times };
/** The fields of each kind of entry, except for the secret keys. */
export const ENTRIES = {
  user: { name: v.string(), id: v.string(), sessionEpoch: Count, policies: Names, ...Credential },
  group: { name: v.string(), isEnabled: v.boolean(), members: Names, policies: Names, updatedAtMs: Time },
  policy: { name: v.string(), text: v.string(), needsReview: v.optional(v.boolean()), ...Times },
  serviceAccount: {
    accessKey: v.string(),
    user: v.string(),
    userId: v.string(),
    name: v.string(),
    description: v.string(),
    expiresAtMs: Time,
    policy: v.optional(v.string()),
    ...Credential,
  },
  keyLock: { accessKey: v.string(), user: v.string(), limits: v.array(v.picklist(KEY_LIMITS)) },
  reviewedPolicy: { name: v.string(), digest: v.string() },
  provider: {
    name: v.string(),
    issuer: v.string(),
    clientId: v.string(),
    policyClaim: v.optional(v.string()),
    rolePolicies: Names,
    grants: v.array(v.looseObject({ claim: v.string(), value: v.string(), policy: v.string() })),
    isFromMinio: v.boolean(),
  },
} as const;
const Oidc = v.looseObject({
  salt: v.string(),
  epoch: Count,
  revocations: v.array(v.looseObject({ name: v.string(), epoch: Count, atMs: Time })),
  providers: v.array(v.looseObject(ENTRIES.provider)),
  recordings: v.optional(Count),
});
const Listed = v.looseObject({
  serial: Count,
  users: v.array(v.looseObject(ENTRIES.user)),
  groups: v.array(v.looseObject(ENTRIES.group)),
  policies: v.array(v.looseObject(ENTRIES.policy)),
  serviceAccounts: v.array(v.looseObject(ENTRIES.serviceAccount)),
  keyLocks: v.optional(v.array(v.looseObject(ENTRIES.keyLock))),
  reviewedPolicies: v.optional(v.array(v.looseObject(ENTRIES.reviewedPolicy))),
  imported: v.optional(Names),
  oidc: v.optional(Oidc),
  ldap: v.optional(StoredLdap),
});
/** The secrets of the users and then of the service accounts, in the order of the first line. */
const Secrets = v.object({ hash: v.string(), secrets: Names });
const Sealed = v.object({ sealedBy: v.string(), sealed: v.string() });

/**
 * `account`: the key of the account `s3-users`, or undefined in an open cluster.
 * @throws UsersError InvalidArgument, LimitExceeded
 */
export function encodeUsers(all: Users, account: AccessKey | undefined, random: Random): Uint8Array {
  const [users, serviceAccounts] = [[...all.users.values()], [...all.serviceAccounts.values()]];
  const listed = JSON.stringify({
    ...all,
    users: users.map(({ secretKey, ...user }) => user),
    groups: [...all.groups.values()],
    policies: [...all.policies.values()],
    serviceAccounts: serviceAccounts.map(({ secretKey, ...serviceAccount }) => serviceAccount),
    ldap: all.ldap && encodeLdap(all.ldap),
  });
  const secrets = JSON.stringify({ hash: hashOf(listed), secrets: [...users, ...serviceAccounts].map((one) => one.secretKey) });
  requireReadable(Listed, listed);
  requireReadable(Secrets, secrets);
  const seal = (key: AccessKey): string => {
    const bytes = sealText(secrets, sealingKey(key), Buffer.from(random.hex(2 * NONCE_BYTES), "hex"));
    return JSON.stringify({ sealedBy: key.accessKey, sealed: bytes.toString("base64") });
  };
  const text = Buffer.from(`${listed}\n${account === undefined ? secrets : seal(account)}`);
  const bytes = deflateRawSync(text);
  if (text.length <= USERS_TEXT_BYTES_MAX && bytes.length <= USERS_BYTES_MAX) return bytes;
  throw new UsersError("LimitExceeded", `all users and their policies must fit into ${USERS_BYTES_MAX} bytes when compressed`);
}

/** @throws QdfsError CORRUPT */
export function decodeUsers(bytes: Uint8Array, account: AccessKey | undefined, random: Random): DecodedUsers {
  const [first = "", second = ""] = inflated(bytes).split("\n");
  const { reviewedPolicies, ldap, ...listed } = parsed(Listed, first);
  const { origin, found } = secretsIn(second, account);
  const count = listed.users.length + listed.serviceAccounts.length;
  if (found !== undefined && (found.hash !== hashOf(first) || found.secrets.length !== count)) throw corrupt();
  const secretAt = (index: number) => {
    const secretKey = found?.secrets[index];
    return secretKey === undefined ? unknownSecret(random) : { secretKey };
  };
  const users: Users = {
    ...listed,
    ...(ldap && { ldap: decodeLdap(ldap) }),
    users: new Map(listed.users.map((user, at) => [user.name, { ...user, ...secretAt(at) }])),
    groups: new Map(listed.groups.map((group) => [group.name, group])),
    policies: new Map(decodePolicies({ ...listed, reviewedPolicies }).map((policy) => [policy.name, policy])),
    serviceAccounts: new Map(
      listed.serviceAccounts.map((one, at) => [one.accessKey, { ...one, ...secretAt(listed.users.length + at) }]),
    ),
  };
  return { users, origin, fingerprint: hashOf(bytes).slice(0, 24) };
}

/** The library can be called with values of any type, and one such value would make all users unreadable. */
function requireReadable(schema: v.GenericSchema, text: string): void {
  const [issue] = v.safeParse(schema, JSON.parse(text), { abortEarly: true }).issues ?? [];
  if (issue === undefined) return;
  const field = issue.path?.findLast(({ key }) => typeof key === "string")?.key;
  throw new UsersError("InvalidArgument", `nothing was changed, because the value for ${field} is missing or has the wrong type`);
}

function secretsIn(
  line: string,
  account: AccessKey | undefined,
): Pick<DecodedUsers, "origin"> & { readonly found?: v.InferOutput<typeof Secrets> } {
  const stored = parsed(v.union([Sealed, Secrets]), line);
  if ("secrets" in stored) return { origin: account === undefined ? "current" : "open", found: stored };
  if (stored.sealedBy !== account?.accessKey) return { origin: "other-key" };
  return {
    origin: "current",
    found: parsed(Secrets, unsealText(Buffer.from(stored.sealed, "base64"), sealingKey(account)) ?? ""),
  };
}

function sealingKey({ secretKey }: AccessKey): Buffer {
  return Buffer.from(hkdfSync("sha256", secretKey, "", "qdfs users", 32));
}

function hashOf(content: string | Uint8Array): string {
  return createHash("sha256").update(content).digest("hex");
}

function inflated(bytes: Uint8Array): string {
  try {
    return inflateRawSync(bytes, { maxOutputLength: USERS_TEXT_BYTES_MAX }).toString();
  } catch {
    throw corrupt();
  }
}

function parsed<Value>(schema: v.GenericSchema<unknown, Value>, text: string): Value {
  const result = v.safeParse(v.pipe(v.string(), v.parseJson(), schema), text);
  if (!result.success) throw corrupt();
  return result.output;
}

function corrupt(): QdfsError {
  return new QdfsError("CORRUPT", "the stored users cannot be read");
}
