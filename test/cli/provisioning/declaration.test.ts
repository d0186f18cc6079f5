/** Reading a provisioning file, without a store. */
import { expect, test } from "bun:test";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { declarationOf } from "../../../src/cli/provisioning/at-start.ts";
import { parseDeclaration } from "../../../src/cli/provisioning/declaration.ts";
import { readSource } from "../../../src/cli/provisioning/source.ts";
import { scratch } from "../../support/harness.ts";
import { declare, SECRETS } from "./store.ts";

const EVERYTHING = readFileSync(join(import.meta.dir, "everything.toml"), "utf8");
const rule = (fields: string) => `[buckets.abc]\n[[buckets.abc.lifecycle.Rules]]\nStatus = "Enabled"\n${fields}`;
const valuesOf = (text: string) => declare(text).entries[0].values;

test("JSON with the same structure declares the same", () => {
  const asJson = JSON.stringify(Bun.TOML.parse(EVERYTHING), undefined, 2);
  expect(declare(asJson).entries).toEqual(declare(EVERYTHING).entries);
});

test.each([
  ["[buckets.abc]\nversions = on", "2: this is not valid TOML"],
  ["\n[bucket.abc]", '2: bucket: a provisioning file has no field "bucket". Did you mean buckets?'],
  ['[buckets.abc]\n\nversion = "on"', '3: buckets.abc.version: a bucket has no field "version". Did you mean versions?'],
  ["[buckets.example.com]", 'A name with dots needs quotes, as in [buckets."a.b"]'],
  ["[buckets.abc]\n[buckets.Photos]", "2: buckets.Photos: The name of a bucket has"],
  ['[buckets.abc]\nquota = "much"', '2: buckets.abc.quota: "much" is not a size'],
  ["[buckets.abc]\nkeep = 30", "2: buckets.abc.keep: 30 has no unit"],
  ['[buckets.abc]\npublic = "write"', '2: buckets.abc.public: this takes "read" or "none"'],
  ["[buckets.abc]\nabsent = true", "2: buckets.abc.absent: a file never removes a bucket"],
  [rule("Expiraton.Days = 1"), '4: buckets.abc.lifecycle: Rule has no field "Expiraton". Did you mean Expiration?'],
  [rule("Transitions = []"), '4: buckets.abc.lifecycle: Rule has no field "Transitions". There is only one kind of storage.'],
  [rule("Expiration.Days = 0"), "2: buckets.abc.lifecycle:"],
  ["[buckets.abc]\ncors = '{\"CORSRules\": [],}'", "2: buckets.abc.cors: the string must be JSON"],
  ['[buckets.abc]\nversions = "off"\nobject-lock.ObjectLockEnabled = "Enabled"', "2: buckets.abc.versions: object lock needs"],
  [
    '[buckets.abc]\npublic = "none"\npolicy.Statement = [{ Effect = "Allow", Principal = "*", Action = "s3:GetObject", Resource = "arn:aws:s3:::abc/*" }]',
    "2: buckets.abc.public: the policy of this bucket allows anonymous access",
  ],
  ['[policies.p]\npolicy = { Statement = [{ Effect = "Permit" }] }', "2: policies.p.policy:"],
  ['[users.anna]\nsecret-key-env = "NO_SUCH"', "2: users.anna.secret-key-env: the variable NO_SUCH is not set, or empty"],
  ['[users.anna]\nsecret-key-file = "/dev/null"', "2: users.anna.secret-key-file: /dev/null: it is empty"],
  ['[service-accounts.key]\nexpires = "90d"', "2: service-accounts.key.expires: this takes a time"],
  ['{"buckets": {\n"abc": {\n"qouta": "1GiB"}}}', '3: buckets.abc.qouta: a bucket has no field "qouta"'],
  ['{"buckets": {"abc": {"lifecycle": {"Rules": [{},\n{\n"Id": "a"}]}}}}', '3: buckets.abc.lifecycle: Rule has no field "Id"'],
  ['{"buckets": {\n"abc": {},\n}}', "2: this is not valid JSON at column 10: remove the comma"],
  ['{"users": {"anna": {},\n"anna": {}}}', '2: "anna" is given twice'],
  [
    '[buckets.abc]\nlifecycle = \'{"Rules": [{"Filter": {"Prefix": "a"}, "Filter": {}}]}\'',
    '2: buckets.abc.lifecycle: "Filter" is given twice',
  ],
  ['{"buckets": {"abc": {"lifecycle": {"Rules": [{"Filter": {"Prefix": null}}]}}}}', "1: buckets.abc.lifecycle: Prefix is null"],
  ['[users.a]\nabsent = true\n[groups.g]\nmembers = ["a"]', "4: groups.g.members: this file removes the user a"],
  ['[users.a]\nabsent = true\n[service-accounts.k]\nuser = "a"', "4: service-accounts.k.user: this file removes the user a"],
  ['[users.a]\npolicy = "readwrite"', "Did you mean policies?"],
  [`${'{"a":'.repeat(40)}1${"}".repeat(40)}`, "nested only 32 levels"],
  [`a = ${"[".repeat(40)}${"]".repeat(40)}`, "nested only 32 levels"],
  [`[buckets.abc]\ncors = '{"CORSRules": ${"[".repeat(40)}${"]".repeat(40)}}'`, "nested only 32 levels"],
  [rule('Filter.Prefix = ["a", "b"]'), "Prefix takes a single value"],
  [rule("Filter = 2024\nExpiration.Days = 1"), "Filter takes a table"],
  ["[buckets.abc]\nlifecycle = 30", "2: buckets.abc.lifecycle: this takes a table"],
  ['[users.a]\nenabled = "disabled"', '2: users.a.enabled: this takes "on" or "off"'],
  ['[users.a]\nsecret-key-env = "ANNA_SECRET"\nsecret-key-file = "a"', "cannot be combined with secret-key-env"],
  ['[policies.p]\nabsent = true\n[users.a]\npolicies = ["p"]', "4: users.a.policies: this file removes the policy p"],
  ["\n", "store.toml is empty"],
  ['{"buckets": ["abc"]}', "1: buckets: this must be a table"],
])("the mistake in %j is named with its line", (text, message) => {
  expect(() => declare(text)).toThrow(/^\d/.test(message) ? `store.toml:${message}` : message);
});

test.each([
  '[users.anna]\nsecret-key = "hunter2hunter2"',
  '[users.anna]\npassword = "hunter2hunter2"',
  '[users.anna]\nsecret-key-env = "hunter2hunter2"',
  '[users.anna]\nsecret-key-file = "hunter2hunter2"',
  "[users.anna]\nsecret-key-env = hunter2hunter2",
  '{"users": {"anna": {"secret-key-env": hunter2hunter2}}}',
  '[users.anna]\nsecret-key-env = "TOO_SHORT"',
])("the error about %j does not show the secret", (text) => {
  expect(() => declare(text, { TOO_SHORT: "hunter2" })).toThrow(/^store\.toml:\d: (?!.*hunter2)/s);
});

test("values may be written as people and other tools write them", () => {
  expect(valuesOf("[buckets.abc]\nversions = true\nquota = 1024\nkeep = false")).toMatchObject({
    versions: true,
    quota: 1024,
    keep: 0,
  });
  expect(valuesOf('{"buckets": {"abc": null}, "users": null}')).toEqual({ absent: false });
  expect(valuesOf('[groups.g]\nread = ["s3://b/", "/a/x/*", "b"]\nwrite = "c"')).toMatchObject({
    read: ["a/x/", "b"],
    write: ["c"],
  });
  for (const time of ['"2030-01-01 00:00:00Z"', "2030-01-01", "2030-01-01T01:00:00+01:00"])
    expect(valuesOf(rule(`Expiration.Date = ${time}`))).toMatchObject({ lifecycle: [{ expireFromMs: Date.UTC(2030, 0, 1) }] });
  const printed = {
    "object-lock": { ObjectLockConfiguration: { ObjectLockEnabled: "Enabled" } },
    lifecycle: { TransitionDefaultMinimumObjectSize: "all_storage_classes_128K", Rules: [] },
    policy: {
      Policy: JSON.stringify({
        Version: "2012-10-17",
        Statement: [
          {
            Sid: "QdfsPublicRead",
            Effect: "Allow",
            Principal: { AWS: ["*"] },
            Action: ["s3:GetObject"],
            Resource: ["arn:aws:s3:::abc/*"],
          },
        ],
      }),
    },
  };
  const expected = { "object-lock": {}, versions: true, lifecycle: [], policy: null, public: "read" };
  expect(valuesOf(JSON.stringify({ buckets: { abc: printed } }))).toMatchObject(expected);
});

test("a policy may be the output of `mc admin policy info`", () => {
  const Policy = { Statement: [{ Effect: "Allow", Action: "s3:*", Resource: "arn:aws:s3:::*" }] };
  expect(valuesOf(`[policies.p]\npolicy = '${JSON.stringify({ PolicyName: "p", Policy })}'`)).toMatchObject({ policy: Policy });
});

test("files from Windows work, and the path of a secret is relative to the file", () => {
  using dir = scratch();
  const windows = (text: string) => Buffer.from(`\ufeff${text.replaceAll("\n", "\r\n")}`, "utf16le");
  writeFileSync(join(dir.path, "anna.txt"), windows(`${SECRETS.ANNA_SECRET}\n`));
  writeFileSync(join(dir.path, "store.toml"), windows(EVERYTHING.replace('env = "ANNA_SECRET"', 'file = "anna.txt"')));
  const { entries } = parseDeclaration(readSource(join(dir.path, "store.toml"), {}), { env: SECRETS });
  expect(entries).toEqual(declare(EVERYTHING).entries);
});

test("a server refuses a notification for a webhook that it does not have", () => {
  const source = readSource(undefined, { QDFS_PROVISION_TEXT: EVERYTHING });
  expect(() => parseDeclaration(source, { env: SECRETS, targets: new Set(["other"]) })).toThrow(
    /^QDFS_PROVISION_TEXT:20: buckets.photos.notifications: .*--webhook/,
  );
});

test("a text in place of a file's name is refused without being quoted, and a name with brackets is not", () => {
  for (const text of ['{"users": {"anna": {"password": "hunter2"}}}', 'prune = true\npassword = "hunter2"'])
    expect(() => readSource(text, {})).toThrow(/^this is not the name of a provisioning file(?!.*hunter2)/s);
  expect(() => readSource("[missing].toml", {})).toThrow("[missing].toml");
});

test("a server refuses to choose between a file and a text", () => {
  const start = { file: join(import.meta.dir, "everything.toml"), targets: [], buckets: [], hasMirror: false };
  expect(() => declarationOf({ ...start, env: { QDFS_PROVISION_TEXT: "{}" } })).toThrow("cannot be combined");
});
