/** After a restore, every caller has the rights that it had, and nobody has more. */

import { expect, test } from "bun:test";
import { callRefusalOf } from "../../../../src/core/access/control-calls.ts";
import { compareAccess } from "../../../../src/frontends/iam/gains/compare.ts";
import { readAccessState } from "../../../../src/frontends/iam/gains/read-state.ts";
import { recordAdoption } from "../../../../src/host/backup/restore/take-over.ts";
import { parseSavedSettings, settingsOf } from "../../../../src/host/backup/settings/saved-settings.ts";
import { LONG } from "../../../support/long.ts";
import { until } from "../../../support/patience.ts";
import { runtime, type Store, startStore } from "./store.ts";

const WRITER = { role: "writer", prefixes: ["/"], untilMs: 0, policies: true };
const BUCKETS = ["by-root", "by-key", "by-user", "by-revoked"];
const OBJECTS = ["public", "for-anna", "secret", "private", "acl"];

function policy(bucket: string): string {
  const about = (key: string) => ({ Action: "s3:GetObject", Resource: `arn:aws:s3:::${bucket}/${key}` });
  const Statement = [
    { Effect: "Allow", Principal: "*", ...about("public") },
    { Effect: "Allow", Principal: { AWS: "anna" }, ...about("for-anna") },
    { Effect: "Deny", Principal: "*", ...about("secret*") },
  ];
  return JSON.stringify({ Version: "2012-10-17", Statement });
}

/** Returns the keys of all callers, and undefined for the anonymous one. */
async function fill(store: Store, isSecure: boolean) {
  const app = await store.keys.create({ ...WRITER, name: "app" });
  const revoked = await store.keys.create({ ...WRITER, name: "revoked" });
  const limited = isSecure
    ? [await store.keys.create({ name: "reader", role: "reader", prefixes: ["/by-key"], untilMs: 0 })]
    : [];
  const anna = await store.users.add("anna");
  const bert = await store.users.add("bert", { policies: ["readwrite"] });
  const service = await store.users.addServiceAccount("bert");
  for (const [index, author] of [store.s3.gateway, app, bert, revoked].entries()) {
    const bucket = BUCKETS[index];
    await store.ok("PUT", `/${bucket}`);
    await store.s3.honorAcls(bucket);
    for (const key of OBJECTS)
      await store.ok("PUT", `/${bucket}/${key}`, key, key === "acl" ? { "x-amz-acl": "public-read" } : {});
    expect(await store.status(author, "PUT", `/${bucket}?policy`, policy(bucket))).toBe(204);
  }
  await store.keys.revoke("revoked");
  await until(async () => (await store.status(revoked, "GET", "/")) === 403, "the key is refused");
  return [undefined, app, revoked, anna, bert, service, ...limited];
}

async function rights(store: Store, callers: Awaited<ReturnType<typeof fill>>): Promise<readonly string[]> {
  const requests = BUCKETS.flatMap((bucket) => [
    ...OBJECTS.map((key) => ["GET", `/${bucket}/${key}`]),
    ["DELETE", `/${bucket}/none`],
  ]);
  const ask = async (key, [method, path]) => `${key?.accessKey} ${method} ${path} ${await store.status(key, method, path)}`;
  return await Promise.all(callers.flatMap((key) => requests.map((request) => ask(key, request))));
}

const SECURE = { isSecure: true, isEncrypted: true };

test.if(LONG).each([
  ["an open store into an open one", {}, {}],
  ["an open store into a secure and encrypted one", {}, SECURE],
  ["a secure and encrypted store into another", SECURE, SECURE],
])("programs keep their keys and rights after a restore of %s", async (_, from, to) => {
  await using old = await startStore(from);
  await using store = await startStore(to);
  const callers = await fill(old, from === SECURE);
  const source = await old.save();
  expect(JSON.stringify(source.generation)).not.toContain(old.s3.gateway.secretKey);
  const before = await readAccessState(store.client, runtime);
  const result = await store.restore(source);
  expect(result.access).toEqual(await compareAccess(before, await readAccessState(store.client, runtime)));
  expect(result).toMatchObject({
    users: 2,
    failures: [],
    warnings: expect.stringContaining("revoked since"),
  });
  const expected = await rights(old, callers);
  expect(expected).toEqual(expect.arrayContaining(["anna GET /by-user/for-anna 200", "anna GET /by-revoked/for-anna 403"]));
  expect(await rights(store, callers)).toEqual(expected);

  await store.users.remove("anna");
  expect(await store.restore(source)).toMatchObject({ users: 0, failures: [], warnings: expect.stringContaining("--users") });
  expect(await store.restore(source, { users: true })).toMatchObject({ users: 1, keys: 0, failures: [] });
  expect(await rights(store, callers)).toEqual(expected);

  await store.restore(source, { path: "/by-root", into: "/copy" });
  await store.restore(source, { into: "/all" });
  for (const directory of ["/copy", "/all/by-key"]) {
    const statuses = (key) => Promise.all(OBJECTS.map((name) => store.status(key, "GET", `${directory}/${name}`)));
    expect(await statuses(undefined)).toEqual([403, 403, 403, 403, 403]);
    expect(await statuses(callers[1])).toEqual([200, 200, 403, 200, 200]);
  }
});

test.if(LONG)(
  "a weaker destination is refused, and even when it is accepted, a limited key does not become unlimited",
  async () => {
    await using old = await startStore(SECURE);
    await using store = await startStore();
    const [, app, , , , , reader] = await fill(old, true);
    expect((await old.client.exportSecrets()).map(({ secretKey }) => secretKey)).toEqual([app.secretKey, reader.secretKey]);
    const source = await old.save();
    await recordAdoption(store.client);
    await store.buckets.create("by-root", "", false, { publicRead: true });
    await store.users.add("anna");
    const { message } = await store.restore(source).catch((error) => error);
    for (const text of ["was secure", "was encrypted", "lets anybody read", "lacks a Deny", "somebody else"])
      expect(message).toContain(text);
    expect((await store.client.names("/")).entries).toHaveLength(1);

    expect((await store.restore(source, { acceptWiderAccess: true })).warnings).toContain('"by-key" allows nothing');
    expect(await store.status(undefined, "GET", "/by-key/public")).toBe(403);
    expect((await store.restore(source, { acceptWiderAccess: true, users: true })).failures).toHaveLength(2);
    await until(async () => (await store.status(undefined, "GET", "/by-key/public")) === 200, "the policy has its author");
    expect(await Promise.all([app, reader].map((key) => store.status(key, "GET", "/by-key/private")))).toEqual([200, 403]);
  },
);

test("only administrators may export secrets", () => {
  const mayExport = (role: string) => !callRefusalOf("exportSecrets", { node: 0, grant: { name: "x", role, prefixes: ["/"] } });
  expect(["reader", "writer", "gateway", "datanode", "newcomer", "admin"].filter(mayExport)).toEqual(["admin"]);
});

test("a saved setting that this version would ignore is refused", () => {
  for (const settings of [{ allowedNetworks: [] }, { objectLock: "strict" }, { cors: [{}] }])
    expect(() => settingsOf({ name: "docs", settings })).toThrow(Object.keys(settings)[0]);
  const known = { isSecure: false, isEncrypted: false, rootKeys: [], keys: [], users: {}, buckets: [] };
  expect(() => parseSavedSettings({ ...known, roles: [] })).toThrow('"roles"');
});

test.if(LONG)("a copy under another name is refused if a user or a key could read only the copy", async () => {
  await using old = await startStore({ isSecure: true });
  await using store = await startStore({ isSecure: true });
  const about = (Effect, resource, more = {}) => ({ Effect, Action: "s3:*", Resource: `arn:aws:s3:::${resource}`, ...more });
  const statements = {
    intern: [about("Allow", "*"), about("Deny", "wages/*")],
    guest: [about("Allow", "shared/*")],
    both: [about("Allow", "shared/*"), about("Allow", "wages/*"), about("Allow", "docs/*")],
    office: [about("Allow", "*"), about("Deny", "*", { Condition: { NotIpAddress: { "aws:SourceIp": "127.0.0.0/8" } } })],
    homely: [about("Allow", `docs/\${aws:username}/*`)],
  };
  for (const [name, Statement] of Object.entries(statements)) {
    await old.users.putPolicy(name, JSON.stringify({ Version: "2012-10-17", Statement }));
    await old.users.add(name, { policies: [name] });
  }
  await old.keys.create({ name: "viewer", role: "reader", prefixes: ["/shared"], untilMs: 0 });
  for (const path of ["/wages/a", "/docs/anna/a"]) await old.client.put(path, Buffer.from("a"));
  const source = await old.save();
  const gainers = (path, into, destination = old) =>
    destination.restore(source, { path, into, dryRun: true }).then(
      () => [],
      ({ message }) => message.match(/(?<=")\w+(?=")/g).sort(),
    );
  for (const path of ["/", "/wages", "/wages/a"]) expect(await gainers(path, "/copy")).toEqual(["intern"]);
  expect(await gainers("/wages", "/copy", store)).toEqual(["intern"]);
  expect(await gainers("/docs", "/shared/docs")).toEqual(["guest", "viewer"]);
  expect(await gainers("/docs/anna", "/docs/homely")).toEqual(["homely"]);
  for (const [path, into] of [["/docs", "/copy"], ["/wages", "/wages/old"], ["/docs/anna", "/docs/anna/old"], ["/wages"]])
    expect(await gainers(path, into)).toEqual([]);
});
