/** Who may trace, and what the call of `mc admin trace` sends. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import { realRuntime } from "../../../../src/adapters/runtime/runtime.ts";
import { callRefusalOf } from "../../../../src/core/access/control-calls.ts";
import { usersAccountKey } from "../../../../src/frontends/iam/users/account.ts";
import {
  addServiceAccount,
  addUser,
  attachPolicies,
  type Change,
  inOrder,
  putPolicy,
  setPolicies,
} from "../../../../src/frontends/iam/users/changes.ts";
import { UserRegister } from "../../../../src/frontends/iam/users/register.ts";
import { until } from "../../../support/patience.ts";
import { S3Caller } from "../../../support/s3-caller.ts";
import { startS3 } from "../admin/fixtures.ts";
import type { ServedS3 } from "../served.ts";

const policy = (...Statement) => JSON.stringify({ Version: "2012-10-17", Statement });
const keyOf = (name) => ({ accessKey: name, secretKey: `${name}-secret` });
const USERS = {
  anna: ["readwrite"],
  chief: ["consoleAdmin"],
  doctor: ["diagnostics"],
  leaver: ["consoleAdmin"],
  barred: ["consoleAdmin", "no-trace"],
};

let s3: ServedS3;
let change: (...changes: Change[]) => Promise<unknown>;
beforeAll(async () => {
  s3 = await startS3("secure");
  const register = new UserRegister(s3.client, realRuntime("warn"), await usersAccountKey(s3.client));
  change = (...changes) => register.change(inOrder(...changes), { isS3Key: () => false });
  await change(
    putPolicy("no-trace", policy({ Effect: "Deny", Action: "admin:ServerTrace" })),
    ...Object.entries(USERS).flatMap(([user, names]) => [addUser(user, `${user}-secret`), attachPolicies({ user }, names)]),
    addServiceAccount("chief", "of-chief", { secretKey: "of-chief-secret" }),
  );
});
afterAll(() => s3[Symbol.asyncDispose]());

async function trace(key, query = "s3=true") {
  const aborted = new AbortController();
  const caller = new S3Caller({ ...key, endpoint: s3.gateway.endpoint, region: "" });
  const response = await caller.send("GET", `/minio/admin/v3/trace?${query}`, { signal: aborted.signal });
  let text = "";
  const read = async () => {
    for await (const piece of response.body.pipeThrough(new TextDecoderStream())) text += piece;
  };
  const entries = () => text.split("\n").slice(0, -1).map(JSON.parse);
  return { status: response.status, entries, ended: read().catch(() => {}), [Symbol.dispose]: () => aborted.abort() };
}

async function statusOf(key, query) {
  using traced = await trace(key, query);
  return traced.status;
}

test("only managers may trace, and only with their own secret", async () => {
  const xml = await (
    await s3.as(keyOf("chief")).send("POST", "/", { service: "sts", body: "Action=AssumeRole&Version=2011-06-15" })
  ).text();
  const [accessKey, secretKey, token] = ["AccessKeyId", "SecretAccessKey", "SessionToken"].map(
    (name) => xml.match(`<${name}>([^<]+)`)[1],
  );
  const refused = [...["anna", "barred", "doctor", "of-chief"].map(keyOf), { accessKey, secretKey, token }];
  expect(await Promise.all(refused.map((key) => statusOf(key)))).toEqual(refused.map(() => 403));
  expect(await Promise.all([s3.gateway, keyOf("chief")].map((key) => statusOf(key)))).toEqual([200, 200]);
});

test("of the cluster's tokens, only those of admins and gateways may trace", () => {
  const roles = ["reader", "editor", "writer", "admin", "gateway", "datanode", "supernode", "newcomer"];
  const allowed = (call) => roles.filter((role) => !callRefusalOf(call, { grant: { name: "a", role, prefixes: ["/"] } }));
  expect([allowed("readTrace"), allowed("feedTrace")]).toEqual([["admin", "gateway"], ["gateway"]]);
});

test("a trace ends when its user loses the right, before any later request is shown", async () => {
  using traced = await trace(keyOf("leaver"));
  await change(setPolicies({ user: "leaver" }, ["readonly"]));
  await s3.send("GET", "/nowhere/later");
  await until(() => traced.entries().length > 0 && traced.entries().some(({ msg, path }) => msg || path === "/nowhere/later"));
  expect(traced.entries().filter(({ path }) => path === "/nowhere/later")).toEqual([]);
  expect(traced.entries().at(-1).msg).toContain("the trace has ended");
  await traced.ended;
});

test("a denial comes with its reason, without secrets or control characters, and err=true leaves out successes", async () => {
  using traced = await trace(s3.gateway, "s3=true&err=true&threshold=1ns");
  await s3.send("PUT", "/photos");
  const url = s3.as(keyOf("doctor")).presign("GET", "/photos/a%1B%5B2J");
  await fetch(url, { headers: { "user-agent": "a\tb" } });
  await until(() => traced.entries().length > 0);
  const [entry] = traced.entries();
  expect(entry).toMatchObject({
    type: 4,
    funcname: "s3.GetObject",
    path: "/photos/a%1B%5B2J",
    error: expect.stringContaining("s3:GetObject"),
  });
  expect(entry.http).toMatchObject({ request: { headers: { "User-Agent": ["a\\tb"] } }, response: { statuscode: 403 } });
  const all = JSON.stringify(entry) + entry.error + atob(entry.http.response.body);
  for (const hidden of ["\x1b", new URL(url).searchParams.get("X-Amz-Signature")]) expect(all).not.toContain(hidden);
});

test("a malformed duration, and a trace of MinIO's internals, are refused", async () => {
  expect([await statusOf(s3.gateway, "s3=true&threshold=5"), await statusOf(s3.gateway, "storage=true")]).toEqual([400, 400]);
});
