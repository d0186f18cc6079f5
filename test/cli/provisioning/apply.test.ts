/** `qdfs provision FILE`, with --dry-run, --yes and --export. */
import { expect, spyOn, test } from "bun:test";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { newToken } from "../../../src/cli/locations/new-token.ts";
import { QdfsError } from "../../../src/core/base/errors.ts";
import { PROVISIONED, USERS } from "../../../src/core/base/register-name.ts";
import { Policies } from "../../../src/frontends/iam/policy/policies.ts";
import { readUsers } from "../../../src/frontends/iam/users/administration.ts";
import { inOrder } from "../../../src/frontends/iam/users/changes.ts";
import { applyDeclaration } from "../../../src/host/provisioning/apply.ts";
import { has, rule, stored, storedEarlier } from "../../frontends/iam/oidc/policies.ts";
import { runtime } from "../../host/backup/restore/store.ts";
import { LONG } from "../../support/long.ts";
import { patientClient } from "../../support/patient-client.ts";
import { ANNA, BERT, declare, SECRETS, startProvisioned } from "./store.ts";

const EVERYTHING = readFileSync(join(import.meta.dir, "everything.toml"), "utf8");
const anna = (fields = "") => `[users.anna]\nsecret-key-env = "ANNA_SECRET"\n${fields}\n`;
const policy = (Effect: string, user: string) =>
  `policy.Statement = [{ Effect = "${Effect}", Principal.AWS = "${user}", Action = "s3:*", Resource = "arn:aws:s3:::abc/*" }]\n`;
const expiring = (prefix: string, days: number) =>
  `lifecycle.Rules = [{ Status = "Enabled", Filter.Prefix = "${prefix}", Expiration.Days = ${days} }]`;

test("a file sets up a secure store, a second run writes nothing, and the export sets up an equal store", async () => {
  await using store = await startProvisioned({ isSecure: true });
  await using copy = await startProvisioned();
  const recorded = await store.versionsOf(PROVISIONED);
  const preview = await store.apply(EVERYTHING, { dryRun: true });
  expect(await store.buckets.list()).toEqual([]);
  expect(await store.versionsOf(PROVISIONED)).toEqual(recorded);
  expect(await store.apply(EVERYTHING)).toBe(preview);

  const key = { accessKey: "thumbnails", secretKey: SECRETS.KEY_SECRET };
  const requests = [
    [ANNA, "PUT", "/photos/shared/a", 200],
    [ANNA, "PUT", "/photos/b", 200],
    [ANNA, "DELETE", "/photos/b", 403],
    [ANNA, "PUT", "/records/a", 403],
    [BERT, "GET", "/photos/shared/a", 200],
    [BERT, "GET", "/photos/b", 403],
    [BERT, "PUT", "/example.com/index.html", 200],
    [undefined, "GET", "/example.com/index.html", 200],
    [undefined, "GET", "/photos/b", 403],
    [key, "GET", "/photos/b", 200],
    [key, "PUT", "/photos/b", 403],
  ] as const;
  for (const [caller, method, path, status] of requests)
    expect([method, path, await store.status(caller, method, path)]).toEqual([method, path, status]);
  expect(await store.buckets.requireCurrent("photos")).toMatchObject({
    quotaBytes: 100 * 2 ** 30,
    versioned: [{}],
    lifecycle: [{ id: "drafts", prefix: "tmp/", expireAfterMs: 7 * 86_400_000 }, { isOff: true }],
    cors: [{ origins: ["https://example.com"], maxAgeSec: 60 }],
    notifications: [{ suffix: ".jpg", since: expect.stringMatching(/./) }],
  });
  expect(await store.buckets.requireCurrent("records")).toMatchObject({
    objectLock: { mode: "GOVERNANCE", days: 1 },
    keep: { forMs: 30 * 86_400_000, sinceMs: expect.any(Number) },
  });
  const stored = await new Policies(store.client, runtime, store.buckets).of("example.com");
  expect(stored?.author.accessKey).toBe(store.s3.gateway.accessKey);

  const registers = [USERS, PROVISIONED, "policy /example.com", "bucket /photos", "bucket /records", "bucket /example.com"];
  const versions = await store.versionsOf(...registers);
  expect(versions[0]).toBe(1);
  expect(await store.apply(EVERYTHING)).toBe("");
  expect(await store.versionsOf(...registers)).toEqual(versions);

  const { token } = await newToken(store.client, [store.address], { name: "all", role: "writer", prefixes: ["/"], untilMs: 0 });
  const writer = await patientClient({ addresses: [token] });
  await expect(writer.read(PROVISIONED).finally(() => writer.close())).rejects.toMatchObject({ code: "ACCESS_DENIED" });

  const { text, tables, warnings } = await store.exported();
  const record = Buffer.from((await store.client.read(PROVISIONED)).bytes).toString();
  for (const secret of Object.values(SECRETS)) expect(preview + text + record).not.toContain(secret);
  expect(warnings).toEqual([]);
  expect(text).toContain('[buckets."example.com"]\npublic = "read"\ntrash = "off"\nstrict = "off"\n');
  const env = { SECRET_KEY_ANNA: ANNA.secretKey, SECRET_KEY_BERT: BERT.secretKey, SECRET_KEY_THUMBNAILS: key.secretKey };
  for (const file of [text, JSON.stringify(tables)]) expect(await store.apply(file, { env })).toBe("");
  await copy.apply(text, { env });
  expect((await copy.exported()).text).toBe(text);
  expect(await copy.apply(EVERYTHING)).toBe("");
});

test("with prune = false, what is left out stays, a stated list replaces the stored one, and absent removes", async () => {
  await using store = await startProvisioned();
  await store.buckets.create("old", "test");
  await store.apply(`
    [buckets.old]
    [buckets.abc]
    quota = "1GiB"
    ${anna('write = ["abc"]\nread = ["old"]\npolicies = ["readonly"]\nfrom-minio = true')}
    [users.bert]
    secret-key-env = "BERT_SECRET"
    [groups.team]
    members = ["anna"]
    policies = ["mine"]
    [policies.mine]
    policy.Statement = [{ Effect = "Allow", Action = "s3:GetObject", Resource = "arn:aws:s3:::abc/*" }]
    [service-accounts.key]
    user = "bert"
    secret-key-env = "KEY_SECRET"`);
  const before = (await readUsers(store.client, runtime)).users.get("anna");
  expect(
    await store.apply(
      `prune = false\n[buckets.abc]\nversions = "on"\n${anna('write = ["old/x"]')}[groups.team]\nmembers = ["bert"]`,
    ),
  ).toBe(
    'change user anna\n  write: ["abc"] -> ["old/x/"]\nchange group team\n  members: ["anna"] -> ["bert"]\nchange bucket abc\n  versions: off -> on',
  );
  const { tables } = await store.exported();
  expect(tables.buckets).toEqual({ abc: { versions: "on", quota: "1GiB" }, old: {} });
  expect(tables.users.anna).toMatchObject({ write: ["old/x/"], read: ["old"], policies: ["readonly"], "from-minio": true });
  expect(tables.groups).toEqual({ team: { members: ["bert"], policies: ["mine"] } });
  // Sessions depend on these two.
  expect((await readUsers(store.client, runtime)).users.get("anna")).toMatchObject({ id: before?.id, sessionEpoch: 0 });

  const absent = ["users.anna", "users.never", "groups.team", "policies.mine", "service-accounts.key"];
  await store.apply(absent.map((table) => `[${table}]\nabsent = true\n`).join(""));
  const after = await readUsers(store.client, runtime);
  expect([after.users, after.groups, after.policies, after.serviceAccounts].flatMap((all) => [...all.keys()])).toEqual(["bert"]);
});

test("a mistake that depends on the store is named with its line before anything changes", async () => {
  await using store = await startProvisioned();
  await store.buckets.create("locked", "test", true);
  await store.buckets.create("copy", "test", false, { copyOf: "http://127.0.0.1:1/source" });
  await store.buckets.create("tagged", "test", false, { tags: [["a", "b"]] });
  const mistakes = {
    '[groups.g]\nread = ["fotos"]': '5: groups.g.read: there is no bucket called "fotos"',
    '[groups.g]\npolicies = ["rw"]': '5: groups.g.policies: there is no policy called "rw"',
    '[groups.g]\nmembers = ["carl"]': '5: groups.g.members: there is no user called "carl"',
    "[users.bert]": "4: users.bert: it does not exist yet, so it needs secret-key-env",
    [`[users.${store.s3.gateway.accessKey}]\nsecret-key-env = "BERT_SECRET"`]: "4: users.QDFS",
    '[service-accounts.key]\nuser = "carl"\nsecret-key-env = "KEY_SECRET"': "5: service-accounts.key.user: there is no user",
    [`[buckets.abc]\n${policy("Deny", "carl")}`]: "5: buckets.abc.policy: Invalid principal",
    '[buckets.abc]\nversions = "on"\ntrash = "off"': "4: buckets.abc: A bucket that has or had versioning must keep its trash",
    '[buckets.locked]\nversions = "off"': "4: buckets.locked: A bucket with object lock must keep its versions",
    '[buckets.locked]\nobject-lock = "off"': "5: buckets.locked.object-lock: object lock cannot be turned off",
    "[buckets.copy]": "4: buckets.copy: a mirror fills this bucket",
  };
  for (const [mistake, message] of Object.entries(mistakes))
    await expect(store.apply(`[buckets.good]\n[users.anna]\nsecret-key-env = "ANNA_SECRET"\n${mistake}`)).rejects.toThrow(
      `store.toml:${message}`,
    );
  expect(await store.versionsOf("bucket /good", PROVISIONED)).toEqual([undefined, undefined]);
  expect((await store.exported()).warnings).toEqual([
    'the bucket "copy" is left out, because a mirror fills it',
    'the bucket "tagged" also has settings that a file cannot state: tags',
  ]);
});

test("changes that delete data need --yes, and similar harmless ones do not", async () => {
  await using store = await startProvisioned();
  await store.apply(`[buckets.kept]\nkeep = "30d"\n${expiring("logs/", 30)}\n[buckets.plain]\n[buckets.empty]\nkeep = "30d"`);
  for (const path of ["/kept/logs/a", "/kept/b", "/plain/deleted"]) await store.ok("PUT", path, "x");
  await store.ok("DELETE", "/plain/deleted");
  for (let count = 0; count < 11; count++) await store.ok("PUT", "/kept/b", "x");
  await store.client.put("/removed/a", Buffer.from("x"));
  await store.client.remove("/removed/a");
  const destructive = [
    'removed]\ntrash = "off"',
    'kept]\nkeep = "off"',
    'plain]\ntrash = "off"',
    `kept]\n${expiring("logs/", 7)}`,
    `kept]\n${expiring("", 30)}`,
  ];
  for (const rest of destructive) await expect(store.apply(`[buckets.${rest}`)).rejects.toThrow(/^store.toml:2: .*--yes/);
  expect(await store.start('[buckets.plain]\ntrash = "off"')).toContain("--yes");
  expect((await store.buckets.requireCurrent("plain")).hasNoTrash).toBeUndefined();

  const harmless = [
    'kept]\nkeep = "60d"',
    'kept]\nkeep = "7d"',
    `kept]\n${expiring("logs/", 60)}`,
    `kept]\n${expiring("unused/", 1)}`,
    'kept]\nlifecycle = "off"',
    'kept]\nlifecycle.Rules = [{ Status = "Enabled", AbortIncompleteMultipartUpload.DaysAfterInitiation = 1 }]',
    `empty]\nkeep = "off"\ntrash = "off"\n${expiring("", 1)}`,
  ];
  for (const rest of harmless)
    expect(await applyDeclaration(store.target, declare(`[buckets.${rest}`), { dryRun: true })).toMatchObject({
      differences: [{}],
      losses: [],
    });
  await store.apply('[buckets.plain]\ntrash = "off"\n[buckets.empty]\nkeep = "off"\ntrash = "off"', { yes: true });
  for (const name of ["plain", "empty"]) expect((await store.buckets.requireCurrent(name)).hasNoTrash).toBe(true);
});

test("a bucket gets its restrictions before it becomes public, and a failed run can be repeated", async () => {
  await using store = await startProvisioned();
  const file = `${anna()}[buckets.abc]\npublic = "read"\nquota = "1GiB"\n${policy("Deny", "anna")}`;
  for (const register of ["bucket /abc", "policy /abc"]) {
    const { client } = store.target;
    const put = client.put.bind(client);
    using _ = spyOn(client, "put").mockImplementation((name, ...rest) =>
      name === register ? Promise.reject(new QdfsError("QUORUM_UNAVAILABLE", "planted")) : put(name, ...rest),
    );
    await expect(store.apply(file)).rejects.toThrow("planted");
  }
  expect(await store.buckets.requireCurrent("abc")).toMatchObject({ publicRead: false, quotaBytes: 2 ** 30 });
  await store.apply(file);
  expect(await store.buckets.requireCurrent("abc")).toMatchObject({ publicRead: true });
});

test.if(LONG)("a bucket policy is stored again for a user that the file creates again", async () => {
  await using store = await startProvisioned();
  const file = `[buckets.abc]\n${policy("Allow", "anna")}${anna()}`;
  await store.apply(file);
  await store.apply("[users.anna]\nabsent = true");
  await store.apply(file);
  expect(await store.status(ANNA, "PUT", "/abc/a")).toBe(200);
});

test("a declared policy cannot take the name of somebody's grant, and a pattern in a grant is pointed out", async () => {
  await using store = await startProvisioned();
  const { warnings } = await applyDeclaration(
    store.target,
    declare(`[buckets.abc]\n${anna('read = ["abc"]\nwrite = ["abc/a*"]')}`),
  );
  expect(warnings).toEqual([expect.stringContaining("Patterns need a policy")]);
  const named = '[policies.read-abc]\npolicy.Statement = [{ Effect = "Allow", Action = "s3:*", Resource = "arn:aws:s3:::*" }]';
  await expect(store.apply(named)).rejects.toThrow("store.toml:1: policies.read-abc: a policy of this name stands for a grant");
});

test("a file can make a bucket drop leading slashes, unless an object has such a key", async () => {
  await using store = await startProvisioned();
  const file = '[buckets.old]\nleading-slashes = "drop"';
  await store.ok("PUT", "/old");
  await store.ok("PUT", "/old//a");
  expect(await store.apply(file).catch(String)).toContain('the keys "/a"');
  await store.ok("DELETE", "/old//a");
  await store.apply(file);
  expect((await store.exported()).tables.buckets.old["leading-slashes"]).toBe("drop");
  await store.apply(file.replace("drop", "keep"));
  expect((await store.buckets.requireCurrent("old")).dropsLeadingSlashes).toBeUndefined();
});

test("public ACLs cannot be turned on while the bucket's ownership controls forbid them", async () => {
  await using store = await startProvisioned();
  await store.ok("PUT", "/abc");
  await store.buckets.change("abc", () => ({ ownership: "BucketOwnerEnforced" }), "");
  expect(await store.apply('[buckets.abc]\npublic-acls = "honor"').catch(String)).toContain("forbid ACLs");
});

test("a bucket whose directory is gone is exported, and gets the stated values", async () => {
  await using store = await startProvisioned();
  await store.client.makeDirectory("/old");
  await store.apply(
    `[buckets.old]\npublic-acls = "honor"\n[buckets.abc]\nkeep = "30d"\n${policy("Deny", "anna")}${anna('write = ["abc"]')}`,
  );
  await store.client.remove("/abc/");
  await store.ok("PUT", "/old?acl", "", { "x-amz-acl": "public-read" });
  const { tables, warnings } = await store.exported();
  expect(tables.buckets).toMatchObject({ abc: { keep: "30d" }, old: { "public-acls": "honor" } });
  expect(warnings).toEqual([expect.stringContaining("public ACLs")]);
  const again = '[buckets.abc]\nkeep = "off"\npolicy = "off"\nversions = "off"\nobject-lock = "off"';
  await store.apply(again);
  expect(await store.apply(again, { dryRun: true })).toBe("");
});

test("the export warns of an old policy that uses claims", async () => {
  await using store = await startProvisioned();
  const allow = rule("Allow", "abc/*", has("realm_access.roles", "staff"));
  const change = inOrder(stored("new", allow), storedEarlier("old", allow));
  await store.s3.gateway.authority().callers.register.change(change, { isS3Key: () => false });
  expect((await store.exported()).warnings).toEqual([expect.stringMatching(/^the policy old .* grant more/)]);
});
