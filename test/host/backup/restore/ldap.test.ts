/** A backup carries the mappings and keys of an LDAP directory, and a restore brings back no access that has ended. */
import { expect, test } from "bun:test";
import { claimOf, emptyRecord, withClaims } from "../../../../src/frontends/buckets/provision-record.ts";
import { readUsers } from "../../../../src/frontends/iam/users/administration.ts";
import { addServiceAccount, putPolicy, removeServiceAccount } from "../../../../src/frontends/iam/users/changes.ts";
import { ldapMappings, setLdapPolicies } from "../../../../src/frontends/iam/users/ldap-mappings.ts";
import { editPeople } from "../../../../src/frontends/iam/users/ldap-people.ts";
import { replaceDeclared } from "../../../../src/host/backup/settings/declared-users.ts";
import { newReaders } from "../../../../src/host/backup/settings/new-readers.ts";
import { UserHistory } from "../../../../src/host/backup/settings/user-history.ts";
import { useLightClusters } from "../../../support/light-clusters.ts";
import { CONTEXT, NOW_MS, policyText, settingsWith, statement, usersWith } from "./saved.ts";
import { runtime, startStore } from "./store.ts";

useLightClusters();

const [STAFF, TEMPS] = ["cn=staff,dc=org", "cn=temps,dc=org"].map((dn) => ({ kind: "group" as const, dn }));
const ANNA = { loginName: "anna", dn: "uid=anna,dc=org", entryId: "entryUUID=1", groups: [STAFF.dn] };
const withAnna = editPeople((editor) => editor.add(ANNA, false));
const keyOfAnna = (accessKey: string) => addServiceAccount("ldap=anna", accessKey, { secretKey: `${accessKey}-secret` });

test("a restore suspends the keys until the directory is asked, and a newer generation ends what an older one has brought", async () => {
  await using lost = await startStore();
  const rights = [setLdapPolicies(STAFF, ["readwrite"]), setLdapPolicies(TEMPS, ["readwrite"])];
  await lost.users.change(...rights, withAnna, keyOfAnna("kept"), keyOfAnna("deleted"));
  await lost.ok("PUT", "/docs");
  const older = await lost.save();
  await lost.users.change(setLdapPolicies(STAFF, ["readonly"]), setLdapPolicies(TEMPS, []), removeServiceAccount("deleted"));
  const newer = await lost.save();

  await using store = await startStore();
  const first = await store.restore(older);
  expect([first.failures, first.keys]).toEqual([[], 2]);
  expect(first.warnings).toContain("the settings of the LDAP directory are not restored");
  const restored = await readUsers(store.client, runtime);
  expect(ldapMappings(restored)).toMatchObject([STAFF, TEMPS]);
  expect([...restored.ldap.people.values()]).toMatchObject([{ ...ANNA, suspension: "unchecked" }]);
  expect(restored.ldap.salt).not.toBe((await readUsers(lost.client, runtime)).ldap.salt);

  expect((await store.restore(newer)).failures).toEqual([]);
  const latest = await readUsers(store.client, runtime);
  expect(ldapMappings(latest)).toMatchObject([{ ...STAFF, policies: ["readonly"] }]);
  expect([...latest.serviceAccounts.keys()]).toEqual(["kept"]);
});

test.each([
  ["had been detached in the saved store", ["readwrite"], []],
  ["is new in the file", ["readonly"], [STAFF]],
])("a declared mapping that the backup lacks, and that %s", (_, declaredThen, left) => {
  const claim = claimOf({ salt: "saved" }, "ldap-groups", STAFF.dn, "policies", declaredThen);
  const provisioned = withClaims(emptyRecord("saved"), undefined, [{ ...claim, isApplied: true }]);
  const history = new UserHistory(settingsWith({ extras: { provisioned } }), { isDeclared: () => true }, undefined);
  const present = usersWith(setLdapPolicies(STAFF, ["readwrite"]));
  expect(ldapMappings(replaceDeclared(present, usersWith(), history, CONTEXT).users)).toMatchObject(left);
});

test("the keys and mappings that were made in a replacement store stay", () => {
  const present = usersWith(setLdapPolicies(STAFF, ["readonly"]), withAnna, keyOfAnna("own"));
  const history = new UserHistory(settingsWith(), { isDeclared: () => false }, undefined);
  const { users } = replaceDeclared(present, usersWith(), history, CONTEXT);
  expect([ldapMappings(users), [...users.serviceAccounts.keys()]]).toEqual([ldapMappings(present), ["own"]]);
});

test.each([
  ["/home/anna/", [STAFF.dn]],
  ["/elsewhere/", []],
])("who may read a copy of secret files in %s", async (to, readers) => {
  const homes = putPolicy("homes", policyText([statement("Allow", `home/\${ldap:username}/*`)]));
  const all = usersWith(homes, setLdapPolicies(STAFF, ["homes"]));
  expect(await newReaders(all, [], [], { from: "/secret/", to }, NOW_MS)).toEqual(readers);
});
