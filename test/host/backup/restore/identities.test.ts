/** Which keys and users a restore brings back, and which secrets it recognizes as revoked. */
import { expect, test } from "bun:test";
import { claimOf, emptyRecord, provisionRegister, withClaims } from "../../../../src/frontends/buckets/provision-record.ts";
import { readUsers } from "../../../../src/frontends/iam/users/administration.ts";
import {
  addServiceAccount,
  addToGroup,
  addUser,
  attachPolicies,
  ensureRootUser,
  putPolicy,
  ROOT_USER,
  setUserEnabled,
  updateServiceAccount,
} from "../../../../src/frontends/iam/users/changes.ts";
import { attachLdapPolicies, mappingOf } from "../../../../src/frontends/iam/users/ldap-mappings.ts";
import { NO_USERS } from "../../../../src/frontends/iam/users/model.ts";
import { BUILT_IN_POLICIES } from "../../../../src/frontends/iam/users/named-policies.ts";
import { situationOf } from "../../../../src/host/backup/restore/situation.ts";
import { recordAdoption } from "../../../../src/host/backup/restore/take-over.ts";
import { replaceDeclared } from "../../../../src/host/backup/settings/declared-users.ts";
import { planIdentities, restoreIdentities } from "../../../../src/host/backup/settings/identities.ts";
import { restoreProvisionRecord } from "../../../../src/host/backup/settings/saved-record.ts";
import { UserHistory, withRestoredUsers } from "../../../../src/host/backup/settings/user-history.ts";
import { openSite } from "../save/site.ts";
import { bucketWith, CONTEXT, KEY, NOW_MS, policyText, settingsWith, statement, usersWith } from "./saved.ts";

const SECURE = { isSecure: true };
const DENIED_BY_NAME = { buckets: [bucketWith([statement("Deny", "docs/*", { Principal: { AWS: KEY.name } })])] };
const withKey = (fields = {}) => ({ keys: [{ ...KEY, ...fields }] });

test.each([
  ["is missing", withKey(), {}, 1, 0],
  ["is already there", withKey(), withKey(), 0, 0],
  ["has expired", withKey({ untilMs: NOW_MS - 1 }), SECURE, 0, 0],
  ["expires later", withKey({ untilMs: NOW_MS + 1 }), SECURE, 1, 0],
  ["has another secret here", withKey(), withKey({ secretKey: "a-rotated-secret" }), 0, 1],
  ["would get to write in an open store", withKey({ role: "reader" }), {}, 0, 1],
  ["would lose its prefix in an open store", withKey({ prefixes: ["/docs"] }), {}, 0, 1],
  ["would never expire in an open store", withKey({ untilMs: NOW_MS + 1 }), {}, 0, 1],
  ["would escape a Deny in an open store", { ...withKey(), ...DENIED_BY_NAME }, {}, 0, 1],
])("the plan for a saved key that %s", async (_, saved, present, restoredCount, leftOutCount) => {
  const admin = { client: { timeMs: () => NOW_MS, accounts: async () => [] }, runtime: CONTEXT };
  const plan = await planIdentities(admin, settingsWith({ ...SECURE, ...saved }), settingsWith(present), undefined);
  expect(plan.keys).toHaveLength(restoredCount);
  expect(plan.leftOut).toHaveLength(leftOutCount);
});

const rootCalled = (accessKey: string) => ({ rootKeys: [{ name: accessKey, accessKey }] });
const rootAccount = (isEnabled: boolean) =>
  usersWith(
    ensureRootUser(),
    addServiceAccount(ROOT_USER, "of-root", { secretKey: "secret-of-root" }),
    updateServiceAccount("of-root", { isEnabled }),
  );

test.each([
  ["has the same root key", rootCalled("first"), true],
  ["has another one", rootCalled("second"), false],
  ["has another one, and was restored before", { ...rootCalled("second"), users: rootAccount(false) }, false],
  ["has another one, and has enabled it since", { ...rootCalled("second"), users: rootAccount(true) }, true],
])("a saved service account of the root key, if the store %s", async (_, present, isEnabled) => {
  const admin = { client: { timeMs: () => NOW_MS }, runtime: CONTEXT };
  const saved = settingsWith({ ...rootCalled("first"), users: rootAccount(true) });
  const { users, leftOut } = await planIdentities(admin, saved, settingsWith(present), undefined);
  expect([users.serviceAccounts.get("of-root").isEnabled, leftOut]).toEqual([isEnabled, []]);
});

const [OLD, SAVED, NEW] = ["the-old-secret", "the-saved-secret", "the-new-secret"];
const anna = (secret: string, ...changes) => usersWith(addUser("anna", secret), ...changes);

/** The record of a store whose provisioning file has given this secret to anna. */
function recordOf(secret: string, salt = "saved") {
  const claim = claimOf({ salt }, "users", "anna", "secret-key", secret);
  return withClaims(emptyRecord(salt), undefined, [{ ...claim, isApplied: true }]);
}

const WITH_RECORD = { extras: { provisioned: recordOf(OLD) } };
const [BY_FILE, BY_HAND] = [{ isDeclared: () => true }, { isDeclared: () => false }];

test.each([
  ["was replaced, and added again by hand", WITH_RECORD, OLD, BY_HAND, ["anna"]],
  ["is the saved one", WITH_RECORD, SAVED, BY_HAND, []],
  ["is new in the file", WITH_RECORD, NEW, BY_FILE, []],
  ["is of unknown age in the file", {}, NEW, BY_FILE, ["anna"]],
  ["is new, and was set by hand", {}, NEW, BY_HAND, []],
  ["belongs to a disabled user", { users: anna(SAVED, setUserEnabled("anna", false)) }, SAVED, BY_HAND, ["anna"]],
])("the revoked users, if a secret in this store %s", (_, saved, secret, provisioned, revoked) => {
  const history = new UserHistory(settingsWith({ users: anna(SAVED), ...saved }), provisioned, undefined);
  expect(history.revokedUsers(anna(secret), NOW_MS)).toEqual(revoked);
});

test("users and keys from an older generation count as revoked if the newer one lacks them", () => {
  const older = settingsWith({ users: anna(OLD), keys: [KEY] });
  const restored = withRestoredUsers({ savedAtMs: 0, salt: "salt", digests: [] }, older, 1);
  const revokedBy = (saved) => {
    const history = new UserHistory(saved, BY_HAND, restored);
    const keys = [KEY, { ...KEY, name: "own", accessKey: "own" }];
    return [...history.revokedUsers(anna(OLD), NOW_MS), ...history.revokedKeys(keys)];
  };
  expect(revokedBy(settingsWith())).toEqual(["anna", "app"]);
  expect(revokedBy(older)).toEqual([]);
});

const WIDE_POLICY = putPolicy("readonly", policyText([statement("Allow", "*", { Action: "s3:*" })]));

test.each([
  ["yields to the saved one together with its policy", ["users", "policies"], SAVED, 0],
  ["stays if the saved one needs a policy that was changed here", ["users"], OLD, 2],
])("a declared user %s", (_, yielding, secretKey, leftOutCount) => {
  const attach = attachPolicies({ user: "anna" }, ["readonly"]);
  const saved = anna(SAVED, WIDE_POLICY, putPolicy("readonly", BUILT_IN_POLICIES.get("readonly").text), attach);
  const rules = { mayYield: ({ kind }) => yielding.includes(kind), wasRemoved: () => false };
  const { users, leftOut } = replaceDeclared(anna(OLD, WIDE_POLICY, attach), saved, rules, CONTEXT);
  expect(users.users.get("anna")?.secretKey).toBe(secretKey);
  expect(leftOut).toHaveLength(leftOutCount);
});

test.each([
  ["has applied no file takes the saved one", emptyRecord("own"), recordOf(OLD)],
  ["has applied a file keeps its own", recordOf(NEW, "own"), { ...recordOf(NEW, "own"), restored: { salt: "saved" } }],
  ["is applying a file keeps its own", { ...emptyRecord("own"), holder: "a server" }, { salt: "own", holder: "a server" }],
])("the provisioning record: a store that %s", async (_, own, expected) => {
  const { client, until } = await openSite();
  const register = provisionRegister(client);
  await until(register.update(() => own));
  await until(restoreProvisionRecord(client, settingsWith(WITH_RECORD), NO_USERS));
  expect((await until(register.read())).value).toMatchObject(expected);
});

test.each([
  ["that only a file has declared yields to the saved one", true, "readonly", 0],
  ["that somebody has changed here stays", false, "readwrite", 1],
])("an LDAP mapping %s", (_, isDeclared, policy, leftOutCount) => {
  const group = { kind: "group", dn: "cn=Design,dc=org" } as const;
  const mapped = (name: string) => attachLdapPolicies(group, [name])(NO_USERS, CONTEXT);
  const rules = { mayYield: () => isDeclared, wasRemoved: () => false };
  const { users, leftOut } = replaceDeclared(mapped("readwrite"), mapped("readonly"), rules, CONTEXT);
  expect([mappingOf(users, group)?.policies, leftOut.length]).toEqual([[policy], leftOutCount]);
});

test("a declared user that was put into a group here stays in it, so that it escapes no Deny", () => {
  const rules = { mayYield: ({ kind }) => kind === "users", wasRemoved: () => false };
  const { users } = replaceDeclared(anna(OLD, addToGroup("limited", ["anna"])), anna(SAVED), rules, CONTEXT);
  expect(users.groups.get("limited").members).toEqual(["anna"]);
});

test.each([
  ["gets the saved users if it has only a saved key", KEY.accessKey, true],
  ["does not get the saved users if it has a key of its own", "own", false],
])("an empty store that has taken over %s", async (_, accessKey, withUsers) => {
  const { client, runtime, backup, until } = await openSite();
  await until(recordAdoption(client));
  const [saved, present] = [settingsWith(withKey()), settingsWith(withKey({ accessKey }))];
  const source = { backup, generation: { clusterId: "lost", startedAtMs: NOW_MS } };
  expect(await until(situationOf({ client, runtime, saved, present, provisioned: {} }, source, {}))).toMatchObject({ withUsers });
});

test("a revoked sign-in stays revoked, even if the backup has no users", async () => {
  const { client, runtime, until } = await openSite();
  const admin = { client, runtime, by: "" };
  const revocations = [{ name: "a-provider", atMs: Math.floor(client.timeMs()) }];
  const saved = settingsWith({ extras: { revocations } });
  await until(restoreIdentities(admin, saved, await planIdentities(admin, saved, settingsWith(), undefined)));
  expect(await until(readUsers(client, runtime))).toMatchObject({ oidc: { revocations } });
});
