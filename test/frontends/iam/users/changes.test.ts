/** The changes of users that are refused, and how the logs describe the others. */
import { expect, test } from "bun:test";
import { ATTACHED_POLICIES_MAX } from "../../../../src/core/limits.ts";
import { addAs, removeAs, updateAs } from "../../../../src/frontends/iam/service-accounts.ts";
import * as changes from "../../../../src/frontends/iam/users/changes.ts";
import { describeDifferences } from "../../../../src/frontends/iam/users/differences.ts";
import { NO_USERS } from "../../../../src/frontends/iam/users/model.ts";
import { POLICY, runtime } from "./fixtures.ts";

const CONTEXT = { nowMs: 1_000, random: runtime.random, isS3Key: (name: string) => name === "a-key" };
const secretKey = "a-secret-key";
const before = changes.inOrder(
  changes.addUser("anna", secretKey),
  changes.addUser("bert", secretKey),
  changes.addServiceAccount("anna", "job", { secretKey }),
  changes.addToGroup("staff", ["anna"]),
  changes.putPolicy("photos", POLICY),
  changes.attachPolicies({ group: "staff" }, ["photos"]),
)(NO_USERS, CONTEXT);
const MANY = Array.from({ length: ATTACHED_POLICIES_MAX + 1 }, (_, at) => `policy-${at}`);
const putMany = changes.inBatch(MANY.map((name) => changes.putPolicy(name, POLICY)));

test.each([
  ["a user with the name of a service account", changes.addUser("job", secretKey), "access key of a service account"],
  ["a user with the name of an S3 key", changes.addUser("a-key", secretKey), "already an S3 key"],
  ["a user inside another's folder", changes.addUser("anna/private", secretKey), "cannot be used"],
  ["a user with the reserved name", changes.addUser(changes.ROOT_USER, secretKey), "is reserved"],
  ["a service account with the reserved name", addAs("anna", "anna", changes.ROOT_USER, { secretKey }), "is reserved"],
  ["a service account with the name of a user", addAs("anna", "anna", "bert", { secretKey }), "already a user"],
  ["a change of another's service account", updateAs("bert", "job", { secretKey }), "no service account"],
  ["the removal of another's service account", removeAs("bert", "job"), "no service account"],
  ["an expiry in the past", changes.updateServiceAccount("job", { expiresAtMs: 999 }), "in the future"],
  ["the removal of a group with members", changes.removeGroup("staff"), "still has members"],
  ["the removal of an attached policy", changes.removePolicy("photos"), "still attached"],
  ["the removal of a built-in policy", changes.removePolicy("readonly"), "is built in"],
  ["the removal of a mistyped member", changes.removeFromGroup("staff", ["ana"]), "no user"],
  ["a policy name with a comma", changes.putPolicy("photos,readwrite", POLICY), "without commas"],
  ["one policy too many", changes.inOrder(putMany, changes.setPolicies({ user: "anna" }, MANY)), "at most"],
])("%s is refused", (_, change, message) => {
  expect(() => change(before, CONTEXT)).toThrow(message);
});

test("a new member leaves a disabled group disabled, and setting the same secret ends no session", () => {
  const join = changes.inOrder(changes.setGroupEnabled("staff", false), changes.addToGroup("staff", ["bert"]));
  expect(join(before, CONTEXT).groups.get("staff")).toMatchObject({ isEnabled: false, members: ["anna", "bert"] });
  expect(changes.setUserSecret("anna", secretKey)(before, CONTEXT)).toBe(before);
});

test.each([
  ["removed user anna; changed group staff (-member anna); removed service account job", changes.removeUser("anna")],
  ["changed user bert (disabled, new secret)", changes.putUser("bert", "another-secret", false)],
  ["", changes.setUserEnabled("bert", true)],
])("the logs name exactly what has changed: %p", (expected, change) => {
  expect(describeDifferences({ before, after: change(before, CONTEXT) })).toBe(expected);
});
