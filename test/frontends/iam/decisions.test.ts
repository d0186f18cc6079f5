/** Single rules of the authorizer and of sessions, each checked without a cluster. */
import { expect, test } from "bun:test";
import { seededRandom } from "../../../src/adapters/runtime/seeded-random.ts";
import { AccessKeys } from "../../../src/frontends/iam/access-keys.ts";
import { Authorizer } from "../../../src/frontends/iam/authorize.ts";
import { contextFor } from "../../../src/frontends/iam/condition-values.ts";
import { mayAssumeRole, mayChangeOwnSecret } from "../../../src/frontends/iam/managing.ts";
import { requireMayRemove } from "../../../src/frontends/iam/no-widening.ts";
import { parsePolicy } from "../../../src/frontends/iam/policy/parse.ts";
import { enforcedPolicy, isAuthor } from "../../../src/frontends/iam/policy/policies.ts";
import { parseUserPolicy } from "../../../src/frontends/iam/policy/user-dialect.ts";
import { holdsAlways } from "../../../src/frontends/iam/policy/user-rights.ts";
import { Sessions, stsResult } from "../../../src/frontends/iam/sessions.ts";
import { UserDirectory } from "../../../src/frontends/iam/user-directory.ts";
import * as changes from "../../../src/frontends/iam/users/changes.ts";
import { MINIO_ID_PREFIX, NO_USERS } from "../../../src/frontends/iam/users/model.ts";

const NOW_MS = 1_000;
const CONTEXT = { nowMs: NOW_MS, random: seededRandom(1), isS3Key: () => false };
const SESSION = { name: "job", untilMs: 9_000, policy: undefined, needsTags: false };

const allow = (Action, more = {}) => ({ Effect: "Allow", Action, Resource: "*", ...more });
const deny = (Action, more = {}) => allow(Action, { Effect: "Deny", ...more });
const textOf = (Statement) => JSON.stringify({ Version: "2012-10-17", Statement });
const keyWith = (rights = {}) => ({
  name: "app",
  owner: "app",
  accessKey: "APP",
  secret: "secret-of-app",
  rights: { role: "writer", prefixes: ["/"], policies: true, untilMs: 0, ...rights },
});
const usersWith = (statements, idPrefix = "") =>
  changes.inOrder(
    changes.addUser("anna", "secret-of-anna", idPrefix),
    changes.addServiceAccount("anna", "job", { secretKey: "secret-of-job", expiresAtMs: 5_000 }),
    changes.putPolicy("own", textOf(statements)),
    changes.attachPolicies({ user: "anna" }, ["own"]),
  )(NO_USERS, CONTEXT);
const annaWith = (statements, idPrefix = "") => new UserDirectory(usersWith(statements, idPrefix)).get("anna", NOW_MS);
const signedBy = (caller, session = undefined) => ({ signer: caller && { caller, session }, nowMs: NOW_MS });

function bucketPolicy(statement) {
  const text = textOf({ Principal: { AWS: "arn:aws:iam::qdfs:root" }, ...statement });
  return enforcedPolicy({ ...parsePolicy(text, "data"), text, newestUserMs: NOW_MS }, keyWith(), undefined);
}

/** Decides one action on the object data/a. The request belongs to `operation`, which uses all of `headers`. */
function allows(caller, action, { policy, session, operation = action, headers = {}, ...facts } = {}) {
  const need = { action, bucket: "data", key: action.includes("Bucket") ? "" : "a" };
  const plain = contextFor(signedBy(caller, session), need);
  const context = {
    ...plain,
    request: { ...plain.request, headers: new Map(Object.entries(headers)) },
    operation: { ...plain.operation, name: operation, headers: new Set(Object.keys(headers)) },
  };
  const usual = { usersAccount: keyWith(), authorOf: () => keyWith(), settingsOf: async () => ({}) };
  return new Authorizer({ ...usual, policyOf: async () => policy && bucketPolicy(policy), ...facts }, context).allows(need);
}

test.each([
  ["DeleteObjectVersion", "DeleteObject"],
  ["DeleteObjectVersionTagging", "DeleteObjectTagging"],
  ["GetObjectVersionTagging", "GetObjectTagging"],
  ["PutObjectVersionTagging", "PutObjectTagging"],
])("a user from MinIO gets %s only together with %s", async (action, second) => {
  expect(await allows(annaWith(allow(`s3:${action}`), MINIO_ID_PREFIX), action)).toBe(false);
  expect(await allows(annaWith(allow([`s3:${action}`, `s3:${second}`]), MINIO_ID_PREFIX), action)).toBe(true);
  expect(await allows(annaWith(allow(`s3:${action}`)), action)).toBe(true);
});

test("a user from MinIO keeps its other rights, and its Deny on versions wins over the bucket's Allow", async () => {
  const anna = annaWith([allow("s3:PutObject"), deny("s3:DeleteObjectVersion")], MINIO_ID_PREFIX);
  expect(await allows(anna, "DeleteObjectVersion", { policy: allow("s3:*") })).toBe(false);
  expect(await allows(anna, "DeleteObject", { policy: allow("s3:*") })).toBe(true);
  expect(await allows(anna, "PutObject")).toBe(true);
});

test("a header meets a condition only for the actions that it describes", async () => {
  const anna = annaWith(allow("s3:*", { Condition: { StringEquals: { "s3:x-amz-acl": "private" } } }));
  const copy = { operation: "CopyObject", headers: { "x-amz-acl": "private" } };
  expect(await allows(anna, "PutObject", copy)).toBe(true);
  expect(await allows(anna, "GetObject", copy)).toBe(false);
});

test("the parts of an upload need not repeat its headers, but must meet all other conditions", async () => {
  const needing = (key) => annaWith(allow("s3:PutObject", { Condition: { StringEquals: { [key]: "private" } } }));
  expect(await allows(needing("s3:x-amz-acl"), "PutObject", { operation: "CreateMultipartUpload" })).toBe(false);
  for (const operation of ["UploadPart", "UploadPartCopy", "CompleteMultipartUpload"]) {
    expect(await allows(needing("s3:x-amz-acl"), "PutObject", { operation })).toBe(true);
    expect(await allows(needing("s3:x-amz-copy-source"), "PutObject", { operation })).toBe(false);
  }
});

test("a caller without a key has no ARN, so it meets only a negated condition on the ARN", () => {
  for (const rule of [allow, deny]) {
    const conditionWith = (operator) =>
      bucketPolicy(rule("s3:*", { Condition: { [operator]: { "aws:PrincipalArn": "arn:aws:iam::qdfs:user/anna" } } }))
        .statements[0].conditions[0];
    expect(conditionWith("ArnEquals").holds([], undefined)).toBe(false);
    expect(conditionWith("ArnNotEquals").holds([], undefined)).toBe(true);
  }
});

test.each([
  [{ role: "reader" }, false],
  [{ prefixes: ["/other"] }, false],
  [{ prefixes: ["/data"] }, true],
])("a grant is limited by the rights %j of the key that carries it out", async (rights, expected) => {
  expect(await allows(annaWith(allow("s3:*")), "PutObject", { usersAccount: keyWith(rights) })).toBe(expected);
  const ofBucket = { policy: allow("s3:*"), authorOf: () => keyWith(rights) };
  expect(await allows(annaWith(allow("s3:GetObject")), "PutObject", ofBucket)).toBe(expected);
});

test("a bucket's policy is changed only with the right to do so, and never by a session", async () => {
  const action = "PutBucketPolicy";
  for (const caller of [keyWith(), annaWith(allow("s3:*"))]) {
    expect(await allows(caller, action)).toBe(true);
    expect(await allows(caller, action, { session: SESSION })).toBe(false);
  }
  for (const caller of [undefined, keyWith({ policies: false }), annaWith(allow("s3:GetObject"))])
    expect(await allows(caller, action, { policy: allow("s3:*") })).toBe(false);
});

test("a user lifts a Deny of the bucket only if it has stored it, is not bound by it, or is a manager", () => {
  const anna = annaWith(allow("s3:*"));
  const lift = (caller, AWS, userId) => () =>
    requireMayRemove(signedBy(caller), { ...bucketPolicy(deny("s3:GetObject", { Principal: { AWS } })), userId });
  expect(lift(anna, "anna")).toThrow("cannot lift");
  expect(lift(anna, "anna", anna.user.id)).not.toThrow();
  expect(lift(anna, "bert")).not.toThrow();
  expect(lift(annaWith(allow("admin:*")), "anna")).not.toThrow();
});

test.each([
  ["arn:aws:s3:::data/secret/*", false],
  ["arn:aws:s3:::data/*", false],
  ["arn:aws:s3:::other/*", true],
])("a right for everything except %s can be passed on for the whole bucket: %p", (NotResource, expected) => {
  const anna = annaWith(allow("s3:*", { Resource: undefined, NotResource }));
  expect(holdsAlways(anna.policies, anna, { action: "GetObject", bucket: "data" })).toBe(expected);
});

test("a new key with the name of a policy's author is not its author", () => {
  expect(isAuthor(keyWith(), { ...keyWith(), accessKey: "NEW" }, true)).toBe(false);
  expect(isAuthor(keyWith(), keyWith(), true)).toBe(true);
});

test.each([
  ["sts:AssumeRole", mayAssumeRole],
  ["admin:CreateUser", mayChangeOwnSecret],
])("a Deny of %s takes away what every user may do otherwise", (action, isAllowed) => {
  expect(isAllowed(signedBy(annaWith(deny(action))))).toBe(false);
  expect(isAllowed(signedBy(annaWith(deny("s3:*"))))).toBe(true);
});

test.each([
  [{ Action: "s4:DeleteObject" }, "invalid action"],
  [{ Resource: "arn:aws:s4:::data/*" }, "invalid resource"],
  [{ Principal: { AWS: "bert" } }, "Leave out the Principal"],
  [{ Condition: { ArnEquals: { "aws:PrincipalArn": "anna" } } }, "is not an ARN"],
  [{ Condition: { NumericLessThan: { "s3:max-keys": "ten" } } }, "is not a number"],
])("a user's Deny that would not work as written is refused: %j", (fields, message) => {
  expect(() => parseUserPolicy(textOf(deny("s3:*", fields)))).toThrow(message);
});

test("a service account works only while it is enabled, has not expired, and belongs to the same user", () => {
  const all = usersWith(allow("s3:*"));
  const findWith = (fields) => {
    const serviceAccounts = new Map([["job", { ...all.serviceAccounts.get("job"), ...fields }]]);
    return new UserDirectory({ ...all, serviceAccounts }).get("job", NOW_MS);
  };
  expect(findWith({}).name).toBe("anna");
  for (const fields of [{ isEnabled: false }, { expiresAtMs: NOW_MS }, { userId: "earlier" }])
    expect(findWith(fields)).toBeUndefined();
});

function identify(key, accessKey, token = undefined, nowMs = NOW_MS) {
  const [known, clock] = [new Map([[key.accessKey, key]]), { wallMs: () => nowMs }];
  const sessions = new Sessions(new AccessKeys(async () => known, known, clock), clock);
  return sessions.identify(accessKey, token, nowMs, new UserDirectory(usersWith(allow("s3:*"))));
}

const assumeRole = (caller, more = {}) =>
  stsResult({ caller }, new Map(Object.entries({ Action: "AssumeRole", ...more })), NOW_MS, CONTEXT.random).result.Credentials;

test("a session works until it expires, and only with its own token", () => {
  const { AccessKeyId, SessionToken, Expiration } = assumeRole(keyWith());
  const untilMs = Date.parse(Expiration);
  expect(identify(keyWith(), AccessKeyId, SessionToken, untilMs).caller.name).toBe("app");
  expect(() => identify(keyWith(), AccessKeyId, SessionToken, untilMs + 1)).toThrow("expired");
  expect(() => identify(keyWith(), AccessKeyId, assumeRole(keyWith()).SessionToken)).toThrow("not that of this access key");
});

test("no session begins with an expired key, for too long, or with a policy that cannot be used", () => {
  expect(() => assumeRole(keyWith({ untilMs: NOW_MS - 1 }))).toThrow("has expired");
  expect(() => assumeRole(keyWith(), { DurationSeconds: "604801" })).toThrow("DurationSeconds");
  expect(() => assumeRole(keyWith(), { Policy: textOf(allow("s3:Levitate")) })).toThrow("invalid action");
  expect(() => assumeRole(keyWith(), { Policy: textOf(allow("s3:*", { Principal: { AWS: "bert" } })) })).toThrow("Principal");
  expect(() => assumeRole(keyWith(), { Policy: textOf(allow("s3:*", { Sid: "x".repeat(4_096) })) })).toThrow("at most");
});

test("a user is not accepted while an S3 key has its name", () => {
  expect(identify(keyWith(), "job").caller.name).toBe("anna");
  expect(identify({ ...keyWith(), owner: "anna" }, "job")).toBeUndefined();
});
