/** A restore notices each way in which files would be less protected than they were in the saved store. */
import { expect, test } from "bun:test";
import { defaultSettings } from "../../../../src/core/bucket-settings/settings.ts";
import { SecurityMode } from "../../../../src/core/wire/generated/messages.ts";
import { Policies } from "../../../../src/frontends/iam/policy/policies.ts";
import { addUser, attachPolicies, putPolicy } from "../../../../src/frontends/iam/users/changes.ts";
import { lostProtection } from "../../../../src/host/backup/restore/findings.ts";
import { requiredDenies, weakerProtection } from "../../../../src/host/backup/settings/bucket-access.ts";
import { usersIn } from "../../../../src/host/backup/settings/identities.ts";
import { newReaders } from "../../../../src/host/backup/settings/new-readers.ts";
import { readStoreSettings } from "../../../../src/host/backup/settings/read-settings.ts";
import { restoreBuckets } from "../../../../src/host/backup/settings/restore-buckets.ts";
import { openSite } from "../save/site.ts";
import { bucketWith, KEY, NOW_MS, policyText, settingsWith, statement, usersWith } from "./saved.ts";

const IN_PLACE = { from: "/docs/", to: "/docs/" };
const COPY = { from: "/docs/", to: "/copy/" };
const allow = (resource: string) => statement("Allow", resource);
const deny = (resource: string, fields = {}) => statement("Deny", resource, fields);
const plain = (settings = {}) => ({ name: "docs", settings });

const NO_DELETION = bucketWith([deny("docs/*", { Action: "s3:DeleteObject" })]);
const NO_PUBLIC_READING = bucketWith([deny("docs/*", { Principal: "*" })], "revoked");
const SHARED = bucketWith([allow("docs/*")]);
const ACLS = { publicGrants: { id: "grants", byObjects: true } };

test.each([
  ["lacks a Deny of deletions", NO_DELETION, plain(), "lacks a Deny"],
  ["lacks a Deny of a revoked author", NO_PUBLIC_READING, plain(), "lacks a Deny"],
  ["has a new Allow", plain(), SHARED, "has an Allow"],
  ["has an Allow whose saved author was revoked", bucketWith([allow("docs/*")], "revoked"), SHARED, "has an Allow"],
  ["is public", plain(), plain({ publicRead: true }), "lets anybody read"],
  ["has a public listing", plain(), plain({ publicGrants: { id: "grants", isListed: true } }), "lets anybody list"],
  ["honors ACLs again", plain({ ...ACLS, ownership: "BucketOwnerEnforced" }), plain(ACLS), "honors public ACLs"],
  ["has no object lock", plain({ objectLock: {} }), plain(), "has no object lock"],
])("a bucket is weaker than the saved one if it %s", (_, saved, destination, reason) => {
  expect(weakerProtection(saved, destination, IN_PLACE)).toEqual([expect.stringContaining(reason)]);
  for (const bucket of [saved, destination]) expect(weakerProtection(bucket, bucket, IN_PLACE)).toEqual([]);
});

test("a copy does not need the Deny that protects its original from deletion", () => {
  expect(requiredDenies(NO_DELETION, COPY)).toEqual([]);
});

const BY_PREFIX = deny("docs", { Action: "s3:ListBucket", Condition: { StringLike: { "s3:prefix": "secret/*" } } });

test.each([
  ["a folder", deny("docs/secret/*"), COPY, "copy/secret/*"],
  ["more than is restored", deny("docs/*"), { from: "/docs/a/", to: "/copy/b/" }, "copy/b/*"],
  ["a prefix of keys that stay", BY_PREFIX, COPY, "copy"],
  ["a prefix of keys that change", BY_PREFIX, { ...COPY, to: "/copy/old/" }, undefined],
  ["all but a folder", deny("", { Resource: undefined, NotResource: "arn:aws:s3:::docs/open/*" }), COPY, undefined],
  ["a destination that looks like a variable", deny("docs/*"), { ...COPY, to: `/copy/\${aws:username}/` }, undefined],
  ["a suffix at any depth", deny("docs/*.key"), { ...COPY, from: "/docs/a/" }, undefined],
])("a Deny is rewritten for a copy only if it keeps its meaning: %s", (_, saved, placement, resource) => {
  const resources = requiredDenies(bucketWith([saved]), placement).map((one) => one?.Resource);
  expect(resources).toStrictEqual([resource && [`arn:aws:s3:::${resource}`]]);
});

const ALL_BUCKETS = { from: "/", to: "/copy/" };
const FROM_OFFICE = { Condition: { IpAddress: { "aws:SourceIp": "192.0.2.0/24" } } };

test.each([
  ["the copy", [allow("copy/*")], ["anna"]],
  ["a folder of the copy", [allow("copy/reports/*")], ["anna"]],
  ["all but a folder of the original", [allow("*"), deny("docs/wages/*")], ["anna"]],
  ["both places", [allow("copy/*"), allow("docs/*")], []],
  ["neither place", [allow("other/*"), deny("docs/*")], []],
  ["all but the copy", [allow("*"), deny("copy/*")], []],
  ["old versions only in the copy", [allow("*"), deny("docs/*", { Action: "s3:GetObjectVersion" })], ["anna"]],
  ["the original only from one address", [statement("Allow", "docs/*", FROM_OFFICE), allow("copy/*")], ["anna"]],
  ["everything, but not the original from one address", [allow("*"), deny("docs/*", FROM_OFFICE)], ["anna"]],
  ["everything, but nothing from one address", [allow("*"), allow("copy/*"), deny("*", FROM_OFFICE)], []],
  ["everything, and all buckets are copied", [allow("*")], [], ALL_BUCKETS],
  ["all but one of the copied buckets", [allow("*"), deny("docs/*")], ["anna"], ALL_BUCKETS],
  ["one of the copied buckets in both places", [allow("docs/*"), allow("copy/docs/*")], [], ALL_BUCKETS],
  ["only the copy of one file", [allow("copy/a")], ["anna"], { from: "/docs/a", to: "/copy/a" }],
])("the new readers of a copy, if a user may read %s", async (_, statements, readers, placement = COPY) => {
  const policy = putPolicy("rights", policyText(statements));
  const users = usersWith(policy, addUser("anna", undefined), attachPolicies({ user: "anna" }, ["rights"]));
  expect(await newReaders(users, [], [], placement, NOW_MS)).toEqual(readers);
  expect(await newReaders(users, [], [], IN_PLACE, NOW_MS)).toEqual([]);
});

const withAnna = (secret: string) => ({ users: usersWith(addUser("anna", secret)) });

test.each([
  ["is open", { isSecure: true }, {}, "was secure"],
  ["is not encrypted", { isEncrypted: true }, {}, "was encrypted"],
  ["has a key for only the copy", { keys: [KEY] }, { keys: [{ ...KEY, prefixes: ["/copy"] }] }, 'the rights of "app"'],
  ["has a namesake of a user", withAnna("saved-secret"), withAnna("other-secret"), "somebody else"],
])("files lose protection in a store that %s", async (_, savedFields, presentFields, reason) => {
  const saved = settingsWith(savedFields);
  const lossesIn = (present) => {
    const client = { map: { security: present.isSecure ? { mode: SecurityMode.SECURE } : undefined }, timeMs: () => NOW_MS };
    return lostProtection({ client, saved, present }, usersIn(present), [{ ...SHARED, isNew: true, losses: [] }], COPY, {});
  };
  expect(await lossesIn(settingsWith(presentFields))).toEqual([expect.stringContaining(reason)]);
  expect(await lossesIn(saved)).toEqual([]);
});

test.each([
  ["a revoked key", "revoked", "revoked"],
  ["a key that this store lacks", "key", "revoked"],
  ["a user", "users", "users"],
])("a restored policy is in force only if its author is: %s", async (_, savedKind, kind) => {
  const { client, runtime, until } = await openSite();
  const plan = { ...bucketWith([allow("docs/*")], savedKind), isNew: true, settings: defaultSettings(0) };
  await until(restoreBuckets({ client, runtime, by: "" }, [plan], settingsWith()));
  const { settings } = await until(readStoreSettings(client, runtime, ["docs"]));
  expect(settings.buckets).toMatchObject([{ policy: { text: plan.policy.text, author: { kind } } }]);
});

test("a policy of the saved root key gets the newest root key as its author", async () => {
  const { client, runtime, buckets, until } = await openSite();
  const plan = { ...SHARED, isNew: true, settings: defaultSettings(0) };
  const rootKeys = ["older", "newest"].map((name) => ({ name, accessKey: name }));
  await until(restoreBuckets({ client, runtime, by: "" }, [plan], settingsWith({ rootKeys })));
  expect(await until(new Policies(client, runtime, buckets).of("docs"))).toMatchObject({ author: { accessKey: "newest" } });
});

test("a restored bucket does not promise encryption while a DataNode is unencrypted", async () => {
  const { client, runtime, buckets, until } = await openSite();
  const plan = { name: "docs", isNew: true, settings: { ...defaultSettings(0), encryption: { hasBucketKey: false } } };
  const failure = await until(restoreBuckets({ client, runtime, by: "" }, [plan], settingsWith())).catch((error) => error);
  expect(failure).toMatchObject({ code: "WRONG_STATE", message: expect.stringContaining("encrypt") });
  expect(await until(buckets.readSettings("docs"))).toBeUndefined();
});
