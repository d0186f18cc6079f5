/** The provisioning file of a server: restarts, several machines, bad files and restores. */
import { expect, spyOn, test } from "bun:test";
import { applyProvisionFile } from "../../../src/cli/serve/up-provision.ts";
import * as cacheGroup from "../../../src/client/cluster/cache-group.ts";
import { QdfsError } from "../../../src/core/base/errors.ts";
import { PROVISIONED, USERS } from "../../../src/core/base/register-name.ts";
import { ROOT_ACCOUNT } from "../../../src/core/cluster/accounts.ts";
import { provisionFindings } from "../../../src/core/doctor/provisioning.ts";
import {
  claimOf,
  emptyRecord,
  provisionProblems,
  provisionRegister,
  standingOf,
  withClaims,
} from "../../../src/frontends/buckets/provision-record.ts";
import { publicReadStatement } from "../../../src/frontends/iam/policy/policies.ts";
import { ProvisionMetrics } from "../../../src/frontends/s3/provision-metrics.ts";
import { provisionDrift } from "../../../src/host/provisioning/compare.ts";
import { runtime } from "../../host/backup/restore/store.ts";
import { LONG } from "../../support/long.ts";
import { ANNA, BERT, SECRETS, startProvisioned } from "./store.ts";

const file = (quota = "1GiB", more = "") => `
[buckets.abc]
quota = "${quota}"
[users.anna]
secret-key-env = "ANNA_SECRET"
write = ["abc"]
${more}`;
const WITH_BERT = '[users.bert]\nsecret-key-env = "BERT_SECRET"\n';

async function findingsOf({ client }) {
  return provisionFindings({
    provisionProblems: await provisionProblems(client),
    provisionDrift: await provisionDrift(client, runtime),
  });
}

async function quotaOf(store): Promise<string> {
  return (await store.exported()).tables.buckets.abc.quota;
}

test("a restart undoes nothing, applies only what has changed in the file, and the doctor notes the rest", async () => {
  await using store = await startProvisioned();
  expect(await store.start(file("1GiB", WITH_BERT))).toBe("applied 3 changes from QDFS_PROVISION_TEXT");
  expect(await findingsOf(store)).toEqual([]);
  const replaced = await store.users.setSecret("anna");
  await store.users.remove("bert");

  const versions = await store.versionsOf(USERS, PROVISIONED, "bucket /abc");
  expect(await store.start(`# a new comment${file("1024MiB", WITH_BERT)}`)).toBe("");
  expect(await store.versionsOf(USERS, PROVISIONED, "bucket /abc")).toEqual(versions);
  expect(await store.start(file("2GiB", `${WITH_BERT}read = ["abc"]`))).toContain("the user bert has been removed");
  expect(await quotaOf(store)).toBe("2GiB");
  expect([await store.status(ANNA, "GET", "/abc"), await store.status(replaced, "GET", "/abc")]).toEqual([403, 200]);
  expect(await findingsOf(store)).toMatchObject([
    { kind: "provision-differs", severity: "note", examples: ["users.anna.secret-key", "users.bert is missing"] },
  ]);

  await store.start(file("2GiB", WITH_BERT), { env: { ...SECRETS, ANNA_SECRET: "a-rotated-secret" } });
  expect(await store.status({ ...ANNA, secretKey: "a-rotated-secret" }, "GET", "/abc")).toBe(200);
  await store.apply(file("2GiB", `${WITH_BERT}read = ["abc"]`));
  expect([await store.status(ANNA, "GET", "/abc"), await store.status(BERT, "GET", "/abc")]).toEqual([200, 200]);
  expect(await findingsOf(store)).toEqual([]);
});

test("an older file does not undo a newer one, but an edit can return to an earlier value", async () => {
  await using store = await startProvisioned();
  const steps = [
    ["a", file("1GiB"), "1GiB"],
    ["b", file("1GiB"), "1GiB"],
    ["a", file("2GiB"), "2GiB"],
    ["b", file("1GiB"), "2GiB"],
    ["a", file("3GiB"), "3GiB"],
    ["b", file("2GiB"), "3GiB"],
    ["new", file("1GiB"), "3GiB"],
    ["b", file("2GiB", WITH_BERT), "3GiB"],
    ["a", file("2GiB", WITH_BERT), "2GiB"],
    ["a", file("1GiB"), "1GiB"],
    [undefined, file("4GiB"), "4GiB"],
    ["a", file("1GiB"), "4GiB"],
    ["a", file("1GiB", "[buckets.other]"), "4GiB"],
  ] as const;
  for (const [index, [server, text, quota]] of steps.entries()) {
    const said = await (server === undefined ? store.apply(text) : store.start(text, { server }));
    const isSkipped = said.includes("is not applied to buckets.abc.quota");
    expect([index, await quotaOf(store), isSkipped]).toEqual([index, quota, !text.includes(quota)]);
  }
});

test("machines that start at once apply the file once, also after one has died while it applied a file", async () => {
  await using store = await startProvisioned({ isSecure: LONG });
  await provisionRegister(store.client).update(() => ({ ...emptyRecord("salt"), holder: "dead" }));
  const policy = 'policy.Statement = [{ Effect = "Deny", Principal = "*", Action = "s3:*", Resource = "arn:aws:s3:::xyz/*" }]';
  const start = async (server: string) => {
    const said = await store.start(file("1GiB", `[buckets.xyz]\n${policy}`), { server });
    expect(await store.versionsOf(USERS, "bucket /abc", "policy /xyz")).toEqual([1, 1, 1]);
    return said;
  };
  expect((await Promise.all(["a", "b", "c"].map(start))).sort()).toEqual(["", "", "applied 3 changes from QDFS_PROVISION_TEXT"]);
});

test("a bad file ends the start of a new store, and raises an alarm in an existing one", async () => {
  await using store = await startProvisioned();
  const bad = file("much");
  for (const text of [bad, bad, file("1GiB", 'read = ["missing"]')])
    await expect(store.start(text)).rejects.toThrow("QDFS_PROVISION_TEXT:");
  await store.ok("PUT", "/mine");
  const metric = () => new ProvisionMetrics(store.client, runtime).text();
  const starting = { client: store.client, runtime, address: store.address, server: "" };
  for (const repair of [
    () => store.start(file()),
    () => store.start(file()),
    () => store.apply(file()),
    () => applyProvisionFile(undefined, starting),
  ]) {
    expect(await store.start(bad)).toContain("starts without applying all of its provisioning file: QDFS_PROVISION_TEXT:3: ");
    expect(await findingsOf(store)).toMatchObject([{ severity: "warning", examples: [expect.stringContaining('"much"')] }]);
    expect(await metric()).toContain("qdfs_provision_failed 1");
    await repair();
    expect(await findingsOf(store)).toEqual([]);
    expect(await metric()).toContain("qdfs_provision_failed 0");
  }
});

test.each(LONG ? [false, true] : [true])(
  "a restore replaces what the file has set up on the new server (secure: %p)",
  async (isSecure) => {
    const policy = (bucket: string) =>
      `[buckets.${bucket}]\npolicy.Statement = [{ Effect = "Allow", Principal = "*", Action = "s3:GetObject", Resource = "arn:aws:s3:::${bucket}/*" }]\n`;
    const text = file("1GiB", WITH_BERT + policy("closed") + policy("changed"));
    await using lost = await startProvisioned({ isSecure });
    await using fresh = await startProvisioned({ isSecure });
    const newer = `${text}[users.gone]\nsecret-key-env = "KEY_SECRET"\n[users.carl]\nsecret-key-env = "KEY_SECRET"\nwrite = ["abc"]`;
    // The stores start one after the other, because a restore takes buckets of the same name and creation time for the same one.
    await lost.start(text);
    await fresh.start(newer);
    const env = { ...SECRETS, ANNA_SECRET: "a-rotated-secret" };
    await lost.apply(
      file("5GiB", `[buckets.closed]\npolicy = "off"\n${policy("changed").replace("changed/", "changed/public/")}`),
      { env },
    );
    for (const bucket of ["abc", "closed", "changed"]) await lost.ok("PUT", `/${bucket}/a`, "saved");

    await lost.apply("[users.gone]\nabsent = true");
    const restored = await fresh.restore(await lost.save());
    expect(restored).toMatchObject({ failures: [], files: 3, buckets: 3, users: 2 });
    expect(restored.warnings).toMatch(/states for the user anna, the user gone, the bucket abc, .*qdfs provision FILE/);
    expect(await fresh.start(newer)).toBe("");
    const [before, after] = [(await lost.exported()).tables, (await fresh.exported()).tables];
    expect(after).toEqual({
      ...before,
      users: { ...before.users, carl: { "secret-key-env": "SECRET_KEY_CARL", write: ["abc"] } },
    });
    const reads = [
      fresh.status({ ...ANNA, secretKey: env.ANNA_SECRET }, "GET", "/abc/a"),
      fresh.status(ANNA, "GET", "/abc/a"),
      fresh.status(undefined, "GET", "/closed/a"),
      fresh.status(undefined, "GET", "/changed/a"),
    ];
    expect(await Promise.all(reads)).toEqual([200, 403, 403, 403]);
  },
);

test("neither a failed run, a file that leaves a field out, nor many other files make a start undo a later change", async () => {
  await using store = await startProvisioned();
  {
    const { client } = store.target;
    const put = client.put.bind(client);
    using _ = spyOn(client, "put").mockImplementation((name, ...rest) =>
      name === "bucket /abc" ? Promise.reject(new QdfsError("QUORUM_UNAVAILABLE", "planted")) : put(name, ...rest),
    );
    await expect(store.apply(file(), { server: "" })).rejects.toThrow("planted");
  }
  await store.users.setSecret("anna");
  expect(await store.start(file())).toBe("applied 1 change from QDFS_PROVISION_TEXT");
  await store.start("# nothing");
  await store.start("[buckets.other]");
  expect(await store.start(file())).toBe("");

  let record = emptyRecord("salt");
  const claim = (value: number) => ({ ...claimOf(record, "buckets", "abc", "quota", value), isApplied: true });
  for (let value = 0; value < 100; value++) record = withClaims(record, value === 0 ? "a" : undefined, [claim(value)]);
  expect([0, 1, 99].map((value) => standingOf(record, claim(value), "a"))).toEqual(["replaced", "new", "latest"]);
});

test("a run records its changes before it waits for the caches, where a kill would make the next start undo others", async () => {
  await using store = await startProvisioned();
  const text = '[buckets.abc]\nquota = "100GiB"';
  let nextStartChanges: string | undefined;
  using _ = spyOn(store.target.client, "dropCachedSettings").mockImplementation(async () => {
    await store.buckets.change("abc", (settings) => ({ ...settings, quotaBytes: 7 * 2 ** 30 }), "owner");
    nextStartChanges = await store.apply(text, { server: "", dryRun: true });
    return true;
  });
  await store.apply(text, { server: "" });
  expect(nextStartChanges).toBe("");
  expect(await store.apply(text, { dryRun: true })).toContain("7GiB -> 100GiB");
});

const readPolicy = (folder: string) =>
  JSON.stringify({
    Statement: [{ Effect: "Allow", Principal: "*", Action: "s3:GetObject", Resource: `arn:aws:s3:::abc/${folder}/*` }],
  });

test.each([
  ["a setting", '[buckets.abc]\nquota = "1GiB"', '[buckets.abc]\nquota = "2GiB"'],
  ["the end of versioning", "[buckets.abc]\nversions = true", "[buckets.abc]\nversions = false"],
  ["a policy", `[buckets.abc]\npolicy = '${readPolicy("a")}'`, `[buckets.abc]\npolicy = '${readPolicy("b")}'`],
  ["a user's rights", file(), file("1GiB", 'read = ["abc/a"]')],
])("a run records %s before the first wait for the caches", async (_, first, edited) => {
  await using store = await startProvisioned();
  await store.apply(first, { server: "" });
  const claims = async () => (await provisionRegister(store.target.client).read())?.value.fields;
  const before = await claims();
  const seen: unknown[] = [];
  const { untilUncached } = cacheGroup;
  using _wait = spyOn(cacheGroup, "untilUncached").mockImplementation(async (...given) => {
    seen.push(await claims());
    await untilUncached(...given);
  });
  await store.apply(edited, { server: "" });
  expect(await claims()).not.toEqual(before);
  expect(seen[0]).toEqual(await claims());
});

test("a start ends the public reading that a policy gave, and refuses a file that contradicts --bucket", async () => {
  await using store = await startProvisioned();
  const open = `[buckets.abc]\npolicy = '${JSON.stringify({ Statement: publicReadStatement("abc").map(({ source }) => source) })}'`;
  const off = '[buckets.abc]\npolicy = "off"';
  const flags = { buckets: [{ name: "abc", publicRead: true }] };
  for (const [text, given, access] of [
    [open, {}, "read"],
    [off, {}, undefined],
    [open, {}, "read"],
    [off, flags, "read"],
  ] as const) {
    await store.start(text, given);
    expect([(await store.exported()).tables.buckets.abc.public, await findingsOf(store)]).toEqual([access, []]);
  }
  expect(await store.start('[buckets.abc]\npublic = "none"', flags)).toContain("this contradicts --bucket abc:public");
});

test("an expired key, a deleted bucket and the future bucket of a mirror hold up no start", async () => {
  await using store = await startProvisioned();
  const text = (year: number, grants: string) =>
    file(
      "1GiB",
      `read = [${grants}]\n[service-accounts.key]\nuser = "anna"\nsecret-key-env = "KEY_SECRET"\nexpires = ${year}-01-01T00:00:00Z`,
    );
  expect(await store.start(text(2020, '"later", "abc/a"'), { hasMirror: true })).toContain(
    "key is not created, because it has expired",
  );
  expect(await store.start(text(2999, '"later"'))).toMatch(/relies on \[buckets\.later\].*\napplied 2 changes from \w+$/);
});

test("a machine waits for the root key, and a user that a start creates again has the rights of a bucket's policy", async () => {
  const bucket =
    '[buckets.abc]\npolicy.Statement = [{ Effect = "Allow", Principal.AWS = "bert", Action = "s3:*", Resource = "arn:aws:s3:::abc/*" }]\n';
  await using early = await startProvisioned({ isSecure: true });
  await early.client.removeAccount(ROOT_ACCOUNT);
  await expect(early.start(bucket + WITH_BERT, { server: "b" })).rejects.toMatchObject({ code: "CLUSTER_WAITING" });

  await using store = await startProvisioned();
  for (const user of [WITH_BERT, `${WITH_BERT}absent = true`, WITH_BERT]) await store.start(bucket + user);
  expect(await store.status(BERT, "PUT", "/abc/a")).toBe(200);
});

test("a quota of 0, which an export may have, does not end the start of a new store", async () => {
  await using store = await startProvisioned();
  expect(await store.start(file("0B"))).toContain("the bucket abc cannot grow");
  await using copy = await startProvisioned();
  await copy.start(file(await quotaOf(store)));
  expect(await quotaOf(copy)).toBe(await quotaOf(store));
});

test.each(["*", "/", "/*", "s3://"])("the grant %j opens no bucket", async (grant) => {
  await using store = await startProvisioned();
  await store.start(file());
  await store.start(file("1GiB", `${WITH_BERT}read = ["${grant}"]`));
  expect(await store.status(BERT, "GET", "/abc")).toBe(403);
});
