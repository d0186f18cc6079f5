/** A start applies a file once, also after a restore or without a usable record, and each run names its effect on access. */

import { expect, spyOn, test } from "bun:test";
import { applyProvisionFile } from "../../../src/cli/serve/up-provision.ts";
import { QdfsError } from "../../../src/core/base/errors.ts";
import { PROVISIONED } from "../../../src/core/base/register-name.ts";
import { describeAccess } from "../../../src/frontends/iam/gains/report.ts";
import { attachPolicies } from "../../../src/frontends/iam/users/changes.ts";
import { applyDeclaration } from "../../../src/host/provisioning/apply.ts";
import { ANNA, BERT, declare, startProvisioned } from "./store.ts";

const MAIN = "prune = true\n[buckets.abc]\n";
const PUBLIC = 'public = "read"\n';
const user = (name: string, more = 'read = ["abc"]') =>
  `[users.${name}]\nsecret-key-env = "${name.toUpperCase()}_SECRET"\n${more}\n`;
const policy = (Effect: string, path: string, Principal?: string) =>
  JSON.stringify({ Statement: [{ Effect, Principal, Action: "s3:GetObject", Resource: `arn:aws:s3:::${path}` }] });

function failWritesOf({ target: { client } }, register: string) {
  const put = client.put.bind(client);
  return spyOn(client, "put").mockImplementation((name, ...rest) =>
    name === register ? Promise.reject(new QdfsError("QUORUM_UNAVAILABLE", "planted")) : put(name, ...rest),
  );
}

test("after a restore, neither the server's older file nor that of an unknown machine gives back what was pruned", async () => {
  await using lost = await startProvisioned();
  await using store = await startProvisioned();
  const [oldest, older] = [MAIN + PUBLIC + user("anna") + user("bert"), MAIN + user("anna")];
  for (const text of [oldest, older, MAIN]) await lost.start(text);
  await lost.ok("PUT", "/abc/a", "saved");
  await store.start(older);
  await store.restore(await lost.save());
  const reads = () => Promise.all([ANNA, BERT, undefined].map((key) => store.status(key, "GET", "/abc/a")));

  for (const _ of ["first start", "second start"]) {
    expect(await store.start(older)).toContain("the user anna stays disabled");
    expect(await store.start(oldest, { server: "other" })).toContain("is not applied to buckets.abc.public");
    expect(await reads()).toEqual([403, 403, 403]);
  }
  expect((await store.users.list()).users.filter(({ isEnabled }) => isEnabled)).toEqual([]);
  await store.apply(older);
  expect(await store.start(oldest)).toContain("everybody gains");
  expect(await reads()).toEqual([200, 200, 200]);
});

test("without a record, a start opens no existing bucket and enables no key, but applies the rest", async () => {
  await using store = await startProvisioned();
  for (const path of ["/abc", "/abc/a", "/shared", "/flagged"]) await store.ok("PUT", path);
  await store.users.add("anna");
  await store.users.setEnabled("anna", false);
  const text = `[buckets.abc]\n${PUBLIC}policy = '${policy("Deny", "abc/secret", "*")}'
[buckets.shared]\npolicy = '${policy("Allow", "shared/*", "*")}'
[buckets.flagged]\n${PUBLIC}[buckets.fresh]\n${PUBLIC}${user("anna", 'enabled = true\nread = ["abc"]')}${user("bert")}`;
  const flags = { buckets: [{ name: "flagged" }] };
  const reads = () => Promise.all([undefined, ANNA, BERT].map((key) => store.status(key, "GET", "/abc/a")));

  expect(await store.start(text, flags)).toMatch(
    /not applied to buckets.abc.public, buckets.shared.policy and users.anna.enabled, .*`qdfs provision FILE --supernode \S+`/,
  );
  expect(await store.start(text, flags)).toBe("");
  expect(await reads()).toEqual([403, 403, 200]);
  const { buckets } = (await store.exported()).tables;
  expect(buckets).toMatchObject({ abc: { policy: expect.anything() }, flagged: { public: "read" }, fresh: { public: "read" } });
  expect(buckets.shared.policy).toBeUndefined();
  await store.apply(text);
  expect(await reads()).toEqual([200, 200, 200]);
});

test.each([false, true])(
  "a first file after a start without one is an edit, unless a bucket was restored (%p)",
  async (isRestored) => {
    await using store = await startProvisioned({ isSecure: true });
    await applyProvisionFile(undefined, { client: store.client, server: "" });
    await using lost = isRestored ? await startProvisioned() : undefined;
    for (const path of ["/abc", "/abc/a"]) await (lost ?? store).ok("PUT", path);
    if (lost) await store.restore(await lost.save(), { path: "/abc" });
    expect(await store.start(MAIN + PUBLIC)).toContain(isRestored ? "is not applied" : "everybody gains");
    expect(await store.status(undefined, "GET", "/abc/a")).toBe(isRestored ? 403 : 200);
  },
);

test("a record that cannot be written or read opens nothing, and the server still starts", async () => {
  await using store = await startProvisioned();
  await store.start(MAIN);
  {
    using _ = failWritesOf(store, PROVISIONED);
    await expect(store.apply(MAIN + PUBLIC, { server: "" })).rejects.toThrow("planted");
  }
  await store.client.put(PROVISIONED, Buffer.from("damaged"));
  expect(await store.start(MAIN + PUBLIC)).toMatch(/starts without applying .* cannot be read.*`qdfs provision FILE/);
  expect((await store.exported()).tables.buckets.abc.public).toBeUndefined();
});

test("a lifted Deny is named by the dry run, and by a run that fails after lifting it", async () => {
  await using store = await startProvisioned();
  const tables = (name: string) =>
    `[policies.never]\npolicy = '${policy("Deny", "abc/*")}'\n${user("anna", `policies = ["${name}"]`)}`;
  await store.apply(MAIN + tables("readwrite"));
  await store.ok("PUT", "/abc/a", "data");
  await store.users.change(attachPolicies({ user: "anna" }, ["never"]));
  const edited = `${MAIN}quota = "1GiB"\n${tables("readonly")}`;
  const { access } = await applyDeclaration(store.target, declare(edited), { dryRun: true });
  expect(access.gains).toMatchObject([{ who: [{ kind: "user", name: "anna" }], buckets: ["abc"] }]);

  const reports = [];
  using _ = failWritesOf(store, "bucket /abc");
  await expect(store.apply(edited, { reportAccess: (report) => reports.push(report) })).rejects.toThrow("planted");
  expect(reports).toEqual([access]);
  expect(await store.status(ANNA, "GET", "/abc/a")).toBe(200);
});

test("a withdrawal names what a policy or a group still allows, and is quiet if it ends the access", async () => {
  await using store = await startProvisioned();
  const team = '[groups.team]\nmembers = ["anna"]\nread = ["abc"]\n';
  await store.apply(`${MAIN}${PUBLIC}[buckets.scans]\n${PUBLIC}${user("anna")}${user("bert")}${team}`);
  for (const path of ["/abc/a", "/scans/a"]) await store.ok("PUT", path, "data");
  await store.ok("PUT", "/scans?policy", policy("Allow", "scans/a*", "*"));
  const { access } = await applyDeclaration(store.target, declare(MAIN + user("anna", "") + user("bert", "") + team));
  expect(describeAccess(access)).toEqual([
    expect.stringMatching(/everybody still .* scans/),
    expect.stringMatching(/user anna still .* abc/),
  ]);
});
