/** What a move says about rights that are narrower than on MinIO. */
import { expect, test } from "bun:test";
import { widenedAction } from "../../../src/frontends/iam/policy/minio-rights.ts";
import { parsePolicy } from "../../../src/frontends/iam/policy/parse.ts";
import { NO_USERS } from "../../../src/frontends/iam/users/model.ts";
import { narrowedByBucketPolicy, narrowedUsers } from "../../../src/frontends/iam/users/narrowed-rights.ts";
import { policyOf, statement } from "./writer.ts";

const textOf = (statements) => JSON.stringify(policyOf(...statements));
const allow = (action: string, resource = "data/*", more = {}) => statement("Allow", action, resource, more);
const LOCAL = { Condition: { IpAddress: { "aws:SourceIp": "10.0.0.0/8" } } };

/** The user has the statements through a group. `keys`: the own statements of each service account. */
function narrowed(statements, keys = {}) {
  const accounts = Object.entries(keys).map(([accessKey, own]) => [
    accessKey,
    { accessKey, user: "anna", policy: own && textOf(own) },
  ]);
  return narrowedUsers({
    ...NO_USERS,
    users: new Map([["anna", { name: "anna", policies: [] }]]),
    groups: new Map([["staff", { members: ["anna"], policies: ["own"] }]]),
    policies: new Map([["own", { text: textOf(statements) }]]),
    serviceAccounts: new Map(accounts),
  });
}

test.each([
  ["s3:DeleteObjectVersion", [allow("DeleteObject")]],
  ["s3:DeleteObjectVersion", [allow("DeleteObject"), allow("DeleteObjectVersion", "data/tmp/*")]],
  ["s3:DeleteObjectVersion", [allow("DeleteObject"), allow("DeleteObjectVersion", "data/*", LOCAL)]],
  ["s3:CreateBucket", [allow("*")]],
  ["s3:GetObjectTagging", [allow("GetObject"), allow("PutObject")]],
  ["s3:PutObjectVersionTagging", [allow("PutObjectTagging")]],
  ["s3:GetObject", [allow("GetObjectVersion")]],
  ["s3:GetObjectAcl", [allow("GetBucketPolicy", "data")]],
  ["admin:ServerInfo", [{ Effect: "Allow", Action: "admin:ServerInfo" }]],
])("a user that loses %s is named, and the suggested statements restore it", (action, statements) => {
  const [found] = narrowed(statements);
  expect([found.user, found.actions]).toEqual(["anna", expect.arrayContaining([action])]);
  expect(narrowed([...statements, ...found.statements]).flatMap(({ actions }) => actions)).not.toContain(action);
});

test("a user that loses nothing is not named", () => {
  expect(narrowed([allow("*", "*")], { key: undefined })).toEqual([]);
  expect(narrowed([allow("*"), allow("*", "data")])).toEqual([]);
  expect(narrowed([allow("GetObject"), allow("ListBucket")])).toEqual([]);
  expect(narrowed([allow("DeleteObject"), statement("Deny", "DeleteObjectVersion", "*")])).toEqual([]);
});

test("a suggested statement keeps the resources and the conditions", () => {
  expect(narrowed([allow("DeleteObject", "data/a/*", LOCAL)])[0].statements).toEqual([
    { Effect: "Allow", Action: ["s3:DeleteObjectVersion"], Resource: ["arn:aws:s3:::data/a/*"], ...LOCAL },
  ]);
});

test("a key is named only for what both its user and its own policy allowed", () => {
  const keys = { full: undefined, deletes: [allow("DeleteObject", "*/tmp/*")], elsewhere: [allow("DeleteObject", "other/*")] };
  const [, ...found] = narrowed([allow("DeleteObject")], keys);
  expect(found).toMatchObject([
    { accessKey: "full", statements: [] },
    { accessKey: "deletes", statements: [{ Resource: ["arn:aws:s3:::*/tmp/*"] }] },
  ]);
});

test("a Deny that refuses more than on MinIO is named", () => {
  const deny = { Effect: "Deny", NotAction: "s3:GetObject", Resource: "*" };
  expect(narrowed([allow("GetObject"), deny])).toMatchObject([{ actions: ["s3:GetObjectVersion"], denies: [deny] }]);
});

test("a public bucket is named, because anonymous requests no longer read old versions", () => {
  const of = (statements) => narrowedByBucketPolicy("data", parsePolicy(textOf(statements), "data"));
  const download = allow("GetObject", "data/*", { Principal: "*" });
  expect(of([download])).toMatchObject([{ bucket: "data", actions: ["s3:GetObjectVersion"] }]);
  expect(of([download, ...of([download])[0].statements])).toEqual([]);
});

test.each([
  ["ListBucket", "s3:prefix", ""],
  ["PutObject", "s3:x-amz-copy-source", "data/a"],
  ["PutObject", "s3:RequestObjectTag/team", "red"],
  ["GetObject", "s3:ExistingObjectTag/team", "red"],
])("a condition for %s on %s is named only if requests could get past it on MinIO", (action, key, value) => {
  const stricter = (operator: string) =>
    narrowed([allow(action, "*", { Condition: { [operator]: { [key]: value } } })]).filter(({ what }) => /stricter/.test(what));
  expect(stricter("StringNotEquals")).toMatchObject([{ user: "anna", actions: expect.arrayContaining([`s3:${action}`]) }]);
  expect(stricter("StringEquals")).toEqual([]);
});

test.each([
  ["Allow", "getobject", "GetObject"],
  ["Deny", "GetObjectVersion", "GetObject"],
  ["Allow", "DeleteObjectVersion", "DeleteObjectVersion"],
  ["Allow", "PutObjectVersionTagging", "PutObjectVersionTagging"],
  ["Allow", "getobjectversion", "GetObjectVersion"],
  ["Allow", "GetObjectVersion", undefined],
  ["Allow", "Delete*", undefined],
  ["Allow", "GetObject", undefined],
  ["Allow", "*", undefined],
  ["Deny", "*", undefined],
  ["Deny", "getobject", undefined],
])("compared with MinIO, %s of %s in a bucket policy opens %p", (effect, action, opened) => {
  const { statements } = parsePolicy(textOf([statement(effect, action, "data/*", { Principal: "*" })]), "data");
  expect(widenedAction(statements)).toBe(opened);
});

test("a bucket policy may allow deleting versions where another statement allows deleting objects", () => {
  const allow = (action, resource) => statement("Allow", action, resource, { Principal: "*" });
  const opened = (resource) =>
    widenedAction(
      parsePolicy(textOf([allow("DeleteObjectVersion", "data/*"), allow("DeleteObject", resource)]), "data").statements,
    );
  expect([opened("data/*"), opened("data/tmp/*")]).toEqual([undefined, "DeleteObjectVersion"]);
});
