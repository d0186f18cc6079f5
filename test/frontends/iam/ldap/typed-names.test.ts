import { expect, test } from "bun:test";
import { realRuntime } from "../../../../src/adapters/runtime/runtime.ts";
import { enrolling } from "../../../../src/frontends/iam/ldap/typed-names.ts";
import { unstoredPerson } from "../../../../src/frontends/iam/users/ldap-people.ts";
import { NO_USERS } from "../../../../src/frontends/iam/users/model.ts";

test("only an active person who is stored under the name that the manager has given gets a key", () => {
  const context = { nowMs: 1, random: realRuntime("quiet").random, isS3Key: () => false };
  const anna = { loginName: "anna", dn: "uid=anna,dc=org", entryId: "entryUUID=1", groups: [] };
  const stored = enrolling(unstoredPerson(anna))(NO_USERS, context);
  expect([...stored.ldap.people.keys()]).toEqual(["ldap=anna"]);
  expect(enrolling(unstoredPerson(anna))(stored, context)).toBe(stored);
  expect(() => enrolling(unstoredPerson({ ...anna, suspension: "disabled" }))(NO_USERS, context)).toThrow("cannot get a key");
  expect(() => enrolling(unstoredPerson({ ...anna, loginName: "anne" }))(stored, context)).toThrow("is stored as ldap=anna");
});
