/** Policies that MinIO and S3 read differently, and the warnings about statements that never match. */
import { expect, test } from "bun:test";
import { ACTIONS, OF_VERSION } from "../../../src/frontends/iam/policy/actions.ts";
import { decide } from "../../../src/frontends/iam/policy/decide.ts";
import { parsePolicy } from "../../../src/frontends/iam/policy/parse.ts";
import { parseUserPolicy } from "../../../src/frontends/iam/policy/user-dialect.ts";
import { policyWarnings } from "../../../src/frontends/iam/policy/warnings.ts";
import { UserDirectory } from "../../../src/frontends/iam/user-directory.ts";
import { MINIO_ID_PREFIX, NO_USERS } from "../../../src/frontends/iam/users/model.ts";
import { BUILT_IN_POLICIES } from "../../../src/frontends/iam/users/named-policies.ts";
import { usersPolicyWarnings } from "../../../src/frontends/iam/users/policy-warnings.ts";

const SOURCE = "s3:x-amz-copy-source";
const arn = (name) => `arn:aws:s3:::${name}`;
const textOf = (...all) =>
  JSON.stringify({
    Version: "2012-10-17",
    Statement: all.map((fields) => ({ Effect: "Allow", Principal: "*", Action: "s3:*", Resource: arn("data/*"), ...fields })),
  });
const ofUser = (...all) => parseUserPolicy(textOf(...all));
const ofBucket = (...all) => parsePolicy(textOf(...all), "data");
const when = (operator, key, value, Effect = "Allow") => ({ Effect, Condition: { [operator]: { [key]: value } } });
const effectOf = ({ statements }, action, values = []) =>
  decide(statements, { caller: { name: "anna", accessKey: "anna" }, action, resource: "data/a", valuesOf: () => values });

test("the NotAction of an Allow also excludes the action for versions, and that of a Deny does not spare it", () => {
  for (const parse of [ofUser, ofBucket])
    for (const [action, ofVersion] of Object.entries(OF_VERSION)) {
      const allBut = { Action: undefined, NotAction: `s3:${action}` };
      expect(effectOf(parse(allBut), ofVersion)).toBeUndefined();
      expect(effectOf(parse(allBut), "PutObject")).toBe("Allow");
      expect(effectOf(parse({ ...allBut, Effect: "Deny" }), ofVersion)).toBe("Deny");
    }
});

test("a bucket policy whose NotAction left only actions on versions is still accepted", () => {
  const NotAction = ACTIONS.filter((action) => !/Version/.test(action)).map((action) => `s3:${action}`);
  expect(policyWarnings("it", ofBucket({ Action: undefined, NotAction }))).toHaveLength(1);
});

test.each([
  [SOURCE, "/data/secret/*", "data/secret/a"],
  [SOURCE, "data/caf%C3%A9%20x/*", "data/café x/a"],
  ["s3:x-amz-storage-class", "standard", "STANDARD"],
])("the spelling %s = %s takes rights away, but grants none", (key, written, sent) => {
  for (const parse of [ofUser, ofBucket]) {
    const effect = (operator, Effect, value = sent) =>
      effectOf(parse(when(operator, key, written, Effect)), "PutObject", [value]);
    for (const operator of ["StringLike", "StringNotLike"])
      expect([effect(operator, "Allow"), effect(operator, "Deny")]).toEqual([undefined, "Deny"]);
    expect([effect("StringNotLike", "Allow", "other"), effect("StringLike", "Deny", "other")]).toEqual(["Allow", undefined]);
  }
});

test("a resource with a leading slash takes rights away, but grants none", () => {
  for (const fields of [{ Resource: arn("/data/*") }, { Resource: undefined, NotResource: arn("/data/*") }]) {
    expect(effectOf(ofUser(fields), "DeleteObject")).toBeUndefined();
    expect(effectOf(ofUser({ ...fields, Effect: "Deny" }), "DeleteObject")).toBe("Deny");
  }
});

test.each(["s3:versionid", "aws:Referer", "aws:UserAgent"])("a request without %s needs both MinIO's and S3's consent", (key) => {
  const effects = (parse, operator, value, sent = []) =>
    ["Allow", "Deny"].flatMap((Effect) => effectOf(parse(when(operator, key, value, Effect)), "DeleteObject", sent) ?? []);
  for (const parse of [ofUser, ofBucket]) {
    expect(effects(parse, "StringEquals", "")).toEqual(["Deny"]);
    expect(effects(parse, "StringNotEquals", "")).toEqual(["Deny"]);
    expect(effects(parse, "StringNotEquals", "", ["x"])).toEqual(["Allow", "Deny"]);
    expect(effects(parse, "StringEqualsIfExists", "x")).toEqual(["Allow", "Deny"]);
    expect(effects(parse, "StringEquals", "x")).toEqual([]);
  }
  const ofMovedUser = (fields) => parseUserPolicy(textOf(fields), true);
  for (const value of [true, false]) expect(effects(ofMovedUser, "Null", value)).toEqual(["Deny"]);
  for (const parse of [ofUser, ofBucket]) {
    expect(effects(parse, "Null", true)).toEqual(["Allow", "Deny"]);
    expect(effects(parse, "Null", false)).toEqual([]);
  }
});

test("the conditions that the warning about an empty version ID names let only plain deletes through", () => {
  const [warning] = policyWarnings("it", ofUser(when("StringEquals", "s3:versionid", "")));
  const Condition = JSON.parse(/\{.*\}/.exec(warning)[0]);
  const Action = ["s3:DeleteObject", "s3:DeleteObjectVersion"];
  const deny = { Action, Effect: "Deny", Condition: { StringLike: Condition.StringNotLike } };
  for (const parse of [ofUser, ofBucket, (...all) => parseUserPolicy(textOf(...all), true)])
    for (const policy of [parse({ Action, Condition }), parse({}, deny)]) {
      expect(policyWarnings("it", policy)).toEqual([]);
      expect(effectOf(policy, "DeleteObject")).toBe("Allow");
      expect(effectOf(policy, "DeleteObjectVersion", ["1"])).not.toBe("Allow");
    }
});

test("a shared policy with Null is stricter only for the user that comes from MinIO", () => {
  const text = textOf({}, when("Null", "s3:versionid", false, "Deny"));
  const usersOf = (...ids) => ({
    ...NO_USERS,
    users: new Map(ids.map((id) => [id, { id, name: id, isEnabled: true, policies: ["shared"] }])),
    policies: new Map([["shared", { name: "shared", text }]]),
  });
  const ids = ["1", `${MINIO_ID_PREFIX}2`];
  const directory = new UserDirectory(usersOf(...ids));
  expect(ids.map((id) => effectOf(directory.get(id, 0).policies.granting[0], "DeleteObject"))).toEqual(["Allow", "Deny"]);
  expect(ids.map((id) => usersPolicyWarnings(usersOf(id)).length)).toEqual([0, 1]);
});

test.each([
  [{ Resource: arn("/data/*") }, 'never matches. Write "arn:aws:s3:::data/*"'],
  [{ Effect: "Deny", Resource: arn("/data/*") }, 'is read as "arn:aws:s3:::data/*"'],
  [{ Resource: arn("") }, "names no bucket"],
  [{ Action: "s3:GetObject", Resource: arn("data") }, "never match the resources"],
  [{ Action: "s3:ListBucket", Resource: arn("data/folder/*") }, "never match the resources"],
  [{ Action: "s3:DeleteBucket" }, "never match the resources"],
  [when("StringLike", SOURCE, "/data/*"), 'Write "data/*"'],
  [when("StringLike", SOURCE, "data/a?versionId=*"), "without its version"],
  [when("StringEquals", "s3:versionid", ""), "never matches a request without that key"],
  [when("StringEquals", "aws:PrincipalType", "Account"), "The values are"],
  [when("StringEquals", "aws:SourceIp", "192.0.2.0/24"), "IpAddress"],
  [{ Action: "s3:GetObject", ...when("StringLike", "s3:prefix", "a/*") }, "do not have that key"],
])("%j is accepted with a warning", (fields, expected) => {
  const warnings = policyWarnings("it", ofUser({ Action: "kms:*" }, fields));
  expect(warnings).toEqual([expect.stringContaining(expected)]);
  expect(warnings[0]).toStartWith("in statement 2 of it, ");
});

test("ordinary policies have no warnings", () => {
  const policies = [
    ...BUILT_IN_POLICIES.values().map(({ text }) => parseUserPolicy(text)),
    ofUser({ Action: "s3:ListBucket", ...when("StringLike", "s3:prefix", ["", "a/*"]) }),
    ofUser(when("StringLike", SOURCE, ["/data/*", "data/*"])),
    ofUser(when("StringEqualsIgnoreCase", "s3:x-amz-metadata-directive", "copy")),
    ofBucket(when("Null", "aws:Referer", true)),
  ];
  expect(policies.flatMap((policy) => policyWarnings("it", policy))).toEqual([]);
});

test.each(["data/* ", "Data/*", " data/a", "/DATA/a\t"])("a Deny of %p is read as it was meant, and an Allow is not", (name) => {
  const Resource = arn(name);
  for (const parse of name === "data/* " ? [ofUser, ofBucket] : [ofUser]) {
    expect(effectOf(parse({}, { Effect: "Deny", Resource }), "GetObject")).toBe("Deny");
    expect(effectOf(parse({ Resource: undefined, NotResource: Resource }), "GetObject")).toBeUndefined();
    expect(effectOf(parse({ Resource }), "GetObject")).toBeUndefined();
    expect(policyWarnings("it", parse({ Effect: "Deny", Resource })).join()).toContain("so it is read as");
  }
  expect(effectOf(ofUser({}, { Effect: "Deny", Resource: arn("data/A") }), "GetObject")).toBe("Allow");
});
