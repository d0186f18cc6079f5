/** What the plan of a provisioning file refuses, holds back and reports. The tests share a store, and make only dry runs. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import { describeAccess } from "../../../src/frontends/iam/gains/report.ts";
import * as changes from "../../../src/frontends/iam/users/changes.ts";
import { applyDeclaration } from "../../../src/host/provisioning/apply.ts";
import { effectsIn } from "../../../src/host/provisioning/dropped.ts";
import { extendsValidity } from "../../../src/host/provisioning/missing-record.ts";
import { declare, SECRETS, startProvisioned } from "../../cli/provisioning/store.ts";

const policy = (Effect: string, path: string, AWS = "*") =>
  JSON.stringify({ Statement: [{ Effect, Principal: { AWS }, Action: "s3:GetObject", Resource: `arn:aws:s3:::${path}` }] });
const SECRET = 'secret-key-env = "KEY_SECRET"';

let store: Awaited<ReturnType<typeof startProvisioned>>;
beforeAll(async () => {
  store = await startProvisioned();
  for (const path of ["/blocked", "/site", "/site/a", "/docs", "/docs/a"]) await store.ok("PUT", path);
  const block = "<PublicAccessBlockConfiguration><BlockPublicPolicy>true</BlockPublicPolicy></PublicAccessBlockConfiguration>";
  await store.ok("PUT", "/blocked?publicAccessBlock", block);
  await store.ok("PUT", "/site?policy", policy("Allow", "site/a*"));
  await store.buckets.setPublicRead("site", true, "owner");
  await store.users.change(
    changes.addUser("anna", SECRETS.ANNA_SECRET),
    changes.attachPolicies({ user: "anna" }, ["readonly"]),
    changes.addToGroup("team", ["anna"]),
    changes.attachPolicies({ group: "team" }, ["readonly"]),
    changes.addServiceAccount("anna", "job", { secretKey: SECRETS.KEY_SECRET, expiresAtMs: Date.UTC(2900, 0) }),
  );
});
afterAll(() => store[Symbol.asyncDispose]());

const plan = (text: string) => applyDeclaration(store.target, declare(text), { dryRun: true });
const describePlan = async (text: string) => describeAccess((await plan(text)).access).join("\n");

test("a public access block refuses a public policy, and no other", async () => {
  const planPolicy = (text: string) => plan(`[buckets.blocked]\npolicy = '${text}'`);
  await expect(planPolicy(policy("Allow", "blocked/*"))).rejects.toThrow("forbids a public policy");
  for (const text of [policy("Deny", "blocked/*"), policy("Allow", "blocked/*", "anna")])
    expect((await planPolicy(text)).differences).toHaveLength(1);
});

test("from-minio can be repeated for a user that exists, but not changed", async () => {
  await expect(plan("[users.anna]\nfrom-minio = true")).rejects.toThrow("cannot be changed for a user that exists");
  expect((await plan("[users.anna]\nfrom-minio = false\nenabled = false")).differences).toHaveLength(1);
});

test.each([
  ["[policies.own]", "it needs the field policy"],
  [`[service-accounts.new]\n${SECRET}`, "it needs the field user"],
  ['[service-accounts.new]\nuser = "anna"', "it needs secret-key-env"],
  [`[users.bert]\n${SECRET}\n[service-accounts.job]\nuser = "bert"`, "belongs to anna, and cannot move"],
  ['[users.anna]\nread = ["docs"]\n[groups.team]\npolicies = ["read-docs"]', "stands for a grant"],
])("the plan of %j is refused", async (text, message) => {
  await expect(plan(text)).rejects.toThrow(message);
});

test("a file that removes a public policy says that the bucket is still public", async () => {
  expect(await describePlan('[buckets.site]\npolicy = "off"\npublic = "read"')).toMatch(/everybody still .* site/);
  expect(await describePlan('[buckets.site]\npolicy = "off"')).toBe("");
});

test.each(["[groups.team]\nabsent = true", "[groups.team]\nmembers = []", "[users.anna]\npolicies = []"])(
  "the plan of %j names the access that the user keeps",
  async (text) => {
    expect(await describePlan(text)).toMatch(/anna.* still .* docs/);
  },
);

test("a file that prolongs a key names the gain, and one that shortens its life names none", async () => {
  const describeExpiry = (time: string) => describePlan(`[service-accounts.job]\nexpires = "${time}"`);
  for (const time of ["2901-01-01T00:00:00Z", "never"]) expect(await describeExpiry(time)).toMatch(/job gains .* a longer time/);
  expect(await describeExpiry("2899-01-01T00:00:00Z")).not.toContain("gain");
});

test.each([
  ["expires", 5, 6, true],
  ["expires", 5, 0, true],
  ["expires", 5, 5, false],
  ["expires", 5, 4, false],
  ["expires", 0, 5, false],
  ["enabled", false, true, true],
  ["enabled", true, true, false],
  ["enabled", true, false, false],
])("whether a change of %s from %p to %p revives a key is %p", (field, before, after, expected) => {
  expect(extendsValidity({ kind: "service-accounts", name: "job", values: { [field]: before } }, field, after)).toBe(expected);
});

test("a dropped policy counts as a right in force only while it is attached", () => {
  const findEffect = (attached: string) => {
    const { entries } = declare(`[policies.own]\n[users.anna]\npolicies = ["${attached}"]`);
    return effectsIn(entries, 0)({ kind: "policies", name: "own", field: "absent" });
  };
  expect(findEffect("own")).toBe("right");
  expect(findEffect("readonly")).toBe("setting");
});

test("the rights of an expired key are not in force", () => {
  const { entries } = declare("[service-accounts.job]\nenabled = true\nexpires = 2030-01-01T00:00:00Z");
  const findEffect = (year: number) => effectsIn(entries, Date.UTC(year, 0))({ ...entries[0], field: "absent" });
  expect([2029, 2030].map(findEffect)).toEqual(["right", "dormant"]);
});
