/** What reports about access, backups and restores know about OpenID Connect providers. */

import { afterAll, beforeAll, expect, test } from "bun:test";
import { audienceOf, bucketAccess } from "../../../../src/frontends/iam/bucket-access.ts";
import { endedAllows } from "../../../../src/frontends/iam/ended-allows.ts";
import { allPolicies } from "../../../../src/frontends/iam/policy/authors.ts";
import { describeMove, whoCanReach } from "../../../../src/frontends/iam/reach/audience.ts";
import { readUsers } from "../../../../src/frontends/iam/users/administration.ts";
import { inOrder, putPolicy } from "../../../../src/frontends/iam/users/changes.ts";
import { recordProvider } from "../../../../src/frontends/iam/users/sign-ins.ts";
import { explainAccess } from "../../../../src/frontends/s3/gateway/explain.ts";
import { recordAdoption } from "../../../../src/host/backup/restore/take-over.ts";
import { TestProvider } from "../../../frontends/iam/oidc/test-provider.ts";
import { useLightClusters } from "../../../support/light-clusters.ts";
import { LONG } from "../../../support/long.ts";
import { until } from "../../../support/patience.ts";
import { send, webIdentity } from "../../minio/requests.ts";
import { policyOf, statement } from "../../minio/writer.ts";
import { runtime, type Store, startStore } from "./store.ts";

useLightClusters();

const COMMON = { issuer: "https://auth.example.com", clientId: "qdfs", rolePolicies: [], grants: [], isFromMinio: false };
const SSO = { ...COMMON, name: "sso", policyClaim: "policy" };
const PODS = { ...COMMON, name: "pods", grants: [{ claim: "sub", value: "job", policy: "homes" }] };
const POLICIES = {
  homes: statement("Allow", "GetObject", `home/\${jwt:sub}/*`),
  named: statement("Allow", "GetObject", `home/\${aws:username}/*`),
  chief: statement("Allow", "GetObject", "home/*", { Condition: { StringEquals: { "aws:username": "sso=1" } } }),
  elsewhere: statement("Allow", "GetObject", `user-\${jwt:sub}/*`),
};
let store: Store;

beforeAll(async () => {
  store = await startStore();
  const policies = Object.entries(POLICIES).map(([name, one]) => putPolicy(name, JSON.stringify(policyOf(one))));
  await store.users.change(inOrder(...policies, recordProvider(SSO), recordProvider(PODS)));
  await store.ok("PUT", "/home");
  await store.ok("PUT", "/home/anna/a", "a");
  const shared = statement("Allow", "GetObject", "home/anna/*", { Principal: { AWS: "sso=2" } });
  await store.ok("PUT", "/home?policy", JSON.stringify(policyOf(shared)));
});
afterAll(() => store[Symbol.asyncDispose]());

const titleOf = ({ name, selection }) => `${name} ${/"(.*)"/.exec(selection)?.[1] ?? "all"}`;
const isOfProvider = ({ kind }) => kind === "provider";

test("the access to a bucket lists each policy that a token can select, and the people whom policies name", async () => {
  const rows = (await bucketAccess(store.client, runtime, "home")).rows.filter(isOfProvider);
  const ofClaim = ["consoleAdmin", "homes", "named", "readonly", "readwrite", "writeonly"].map((name) => `sso ${name}`);
  expect(new Set(rows.map(titleOf))).toEqual(new Set([...ofClaim, "sso=1 chief", "sso=2 all", "pods job"]));
  expect(rows.filter(({ source }) => source === "manager").map(titleOf)).toEqual(["sso consoleAdmin"]);
});

test("a bucket policy can name a subject only as sessions are named, and that grant does not count as ended", async () => {
  for (const AWS of ["typo=2", "sso=", "sso=a:b"]) {
    const text = JSON.stringify(policyOf(statement("Deny", "GetObject", "home/*", { Principal: { AWS } })));
    expect((await store.s3.send("PUT", "/home?policy", text)).text).toContain("percent-encoded");
  }
  expect(await endedAllows(store.client, runtime)).toEqual([]);
  const question = { accessKey: "sso=2", action: "ListBucket", resource: "home" };
  expect(await explainAccess(store.client, runtime, question).catch(String)).toContain("depend on its token");
});

test("a folder that depends on a claim is reached in part, and a move into another person's folder is announced", async () => {
  const audience = await audienceOf(store.client, runtime);
  const readers = async (folder) =>
    (await whoCanReach(audience, folder))
      .filter((row) => isOfProvider(row) && !/Admin|read|write|chief/.test(row.selection))
      .map((row) => `${titleOf(row)}: ${row.reach.read}`);
  expect(await readers("/home/anna/")).toEqual(["sso homes: some", "sso=2 all: all"]);
  expect(await readers("/home/job/")).toEqual(["sso homes: some", "pods job: all"]);
  expect(await readers("/home/sso=3/")).toEqual(["sso homes: some", "sso named: some"]);
  expect(await describeMove(audience, { from: "/home/ben/a", to: "/home/ben/old/a" })).toEqual([]);
  expect(await describeMove(audience, { from: "/home/ben/a", to: "/home/cleo/a" })).toEqual([
    'The provider "sso" (tokens whose policy has "homes") will have access under different conditions.',
  ]);
});

test("a backup lacks the salt of sessions, and is not restored into the folder of another person", async () => {
  const source = await store.save();
  expect(JSON.stringify(source.generation.settings)).not.toContain((await readUsers(store.client, runtime)).oidc.salt);
  const restore = (into) => store.restore(source, { path: "/home/anna", into, dryRun: true }).then(() => "", String);
  for (const into of ["/home/ben", "/user-ben"]) expect(await restore(into)).toContain('the rights of "sso"');
  expect(await restore("/home/anna/old")).not.toContain("the rights of");
});

test.if(LONG)("a restore names the providers to configure, and refuses a namesake with another issuer", async () => {
  const source = await store.save();
  await using fresh = await startStore();
  expect((await fresh.restore(source)).warnings).toMatch(/provider "sso".*https:\/\/auth\.example\.com/);
  const { policies, oidc } = await readUsers(fresh.client, runtime);
  expect([[...policies.keys()].sort(), oidc]).toEqual([Object.keys(POLICIES).sort(), undefined]);

  await using other = await startStore();
  await other.users.change(recordProvider({ ...SSO, issuer: "https://other.example.com" }));
  expect(await other.restore(source).catch(String)).toContain('"sso=2", who is somebody else');
  await other.users.change(recordProvider(SSO));
  expect((await other.restore(source)).warnings).not.toContain('"sso"');
});

test.if(LONG)("a restore ends all sessions, and keeps what one person has shared with another", async () => {
  using provider = new TestProvider();
  await using old = await startStore({ providers: [provider.config()] });
  await using fresh = await startStore({ providers: [provider.config()] });
  const signIn = async ({ s3: { gateway } }: Store, sub: string) =>
    await webIdentity(gateway, { WebIdentityToken: await provider.token({ sub, policy: "own" }) });
  await old.users.putPolicy(
    "own",
    JSON.stringify(policyOf(...["", "/*"].map((end) => statement("Allow", "*", `\${jwt:sub}${end}`)))),
  );
  const anna = await signIn(old, "anna");
  const body = JSON.stringify(policyOf(statement("Allow", "GetObject", "anna/*", { Principal: { AWS: "sso=ben" } })));
  await send(anna, "PUT", "anna");
  await send(anna, "PUT", "anna/a", { body: "a" });
  expect((await send(anna, "PUT", "anna", { query: "policy", body })).status).toBe(204);

  await fresh.restore(await old.save());
  const readers = [await signIn(fresh, "ben"), await signIn(fresh, "cleo"), { ...anna, endpoint: fresh.s3.gateway.endpoint }];
  const answers = await Promise.all(readers.map(async (one) => (await send(one, "GET", "anna/a")).text()));
  expect(answers).toEqual(["a", expect.stringContaining("AccessDenied"), expect.stringContaining("InvalidToken")]);
  const authors = async ({ client }: Store) => (await allPolicies(client, runtime)).map(([, { userId }]) => userId);
  expect(await authors(fresh)).toEqual(await authors(old));
});

test.if(LONG)("after its take-over, a store with a provider gets no saved users by default if it has had its own", async () => {
  await using used = await startStore();
  await recordAdoption(used.client);
  await used.users.change(recordProvider(SSO));
  await used.users.putPolicy("gone", JSON.stringify(policyOf(POLICIES.homes)));
  await used.users.removePolicy("gone");
  expect((await used.restore(await store.save())).warnings).toContain("--users restores them");
});

test.if(LONG)(
  "a token that was revoked before the backup stays refused, and so do sessions that the target revoked",
  async () => {
    using provider = new TestProvider();
    await using old = await startStore({ providers: [provider.config()] });
    await using fresh = await startStore({ providers: [provider.config()] });
    const signIn = ({ s3: { gateway } }: Store, token: string) => webIdentity(gateway, { WebIdentityToken: token });
    const token = await provider.token({ sub: "anna" });
    await signIn(old, token);
    const session = await signIn(fresh, token);
    await fresh.users.revokeSessions("sso");
    await old.users.revokeSessions("sso=anna");
    const source = await old.save();
    for (const _ of ["first", "again"]) await fresh.restore(source, { users: true });
    expect((await readUsers(fresh.client, runtime)).oidc.revocations.map(({ name }) => name)).toEqual(["sso", "sso=anna"]);
    expect(await (await send(session, "GET", "")).text()).toContain("revoked");

    await using empty = await startStore({ providers: [provider.config()] });
    await empty.restore(source);
    const body = new URLSearchParams({ Action: "AssumeRoleWithWebIdentity", WebIdentityToken: token });
    expect(await (await fetch(empty.s3.gateway.endpoint, { method: "POST", body })).text()).toContain("were revoked");
    expect((await send(await signIn(empty, await provider.token({ sub: "ben" })), "GET", "")).status).toBe(200);
  },
);

test.if(LONG)("a store at which people have only signed in is still new, and a backup brings no sign-ins", async () => {
  using provider = new TestProvider();
  await using old = await startStore({ providers: [provider.config()] });
  await using fresh = await startStore({ providers: [provider.config()] });
  const subjects = async ({ users }: Store) => (await users.signIns()).people.map(({ subject }) => subject).join();
  for (const [one, sub] of [
    [old, "anna"],
    [fresh, "ben"],
  ]) {
    await webIdentity(one.s3.gateway, { WebIdentityToken: await provider.token({ sub }) });
    await until(async () => (await subjects(one)) === sub);
  }
  await old.users.add("app");
  expect((await fresh.restore(await old.save())).failures).toEqual([]);
  expect([(await fresh.users.list()).users.map(({ name }) => name), await subjects(fresh)]).toEqual([["app"], "ben"]);
});
