/** The bodies and parameters of MinIO's admin API. */
import { expect } from "bun:test";
import * as fc from "fast-check";
import { decodeUsers, encodeUsers } from "../../src/frontends/iam/users/encoding.ts";
import { adminRefusal } from "../../src/frontends/s3/admin/admin-error.ts";
import { ROUTES } from "../../src/frontends/s3/admin/routes.ts";
import { openBody } from "../../src/frontends/s3/admin/sealed-body.ts";
import { random, UsersInMemory } from "../frontends/s3/admin/fixtures.ts";
import { fuzzing } from "./fuzz.ts";
import { anyText, changed } from "./texts.ts";

const fuzz = fuzzing(import.meta.path);

const mostly = (...values) =>
  fc.oneof({ weight: 6, arbitrary: fc.constantFrom(...values) }, anyText, fc.jsonValue({ maxDepth: 2 }));
const some = (fields) => fc.record(fields, { requiredKeys: [] });

const user = mostly("anna", "boris", "root-key", "s3-root", "__proto__", "newcomer");
const key = mostly("of-anna", "of-boris", "anna", "newcomer", "constructor");
const group = mostly("staff", "__proto__", "");
const policyName = mostly("readonly", "readwrite,writeonly", "mine", "__proto__");
const status = mostly("enabled", "disabled", "on", "off");
const secret = mostly("hidden-secret");
const time = mostly("2031-01-01T00:00:00Z", "0001-01-01T00:00:00Z", "9999-12-31T23:59:59-23:59", "2031-13-45T00:00:00Z");
const statement = { Effect: "Allow", Action: "s3:*", Resource: "arn:aws:s3:::a/*" };
const policy = mostly({ Version: "2012-10-17", Statement: [statement] }, { Statement: statement }, {}, null);
const association = some({ policies: fc.array(policyName, { maxLength: 3 }), user, group });

const BODIES = {
  "PUT add-user": some({ secretKey: secret, status, policy: policyName }),
  "PUT update-group-members": some({
    group,
    members: fc.array(user, { maxLength: 3 }),
    groupStatus: status,
    isRemove: mostly(true, false),
  }),
  "PUT add-canned-policy": policy,
  "POST idp/builtin/policy/attach": association,
  "POST idp/builtin/policy/detach": association,
  "PUT add-service-account": some({
    targetUser: user,
    accessKey: key,
    secretKey: secret,
    name: anyText,
    expiration: time,
    policy,
  }),
  "POST update-service-account": some({
    newSecretKey: secret,
    newStatus: status,
    newDescription: anyText,
    newExpiration: time,
    newPolicy: policy,
  }),
  "PUT set-bucket-quota": some({ quota: mostly(0, 1, -1, 2 ** 64), size: mostly(0, 0.5, 5), quotatype: mostly("hard") }),
};

const query = fc
  .record({
    accessKey: key,
    user,
    users: user,
    userOrGroup: user,
    group,
    name: policyName,
    policyName,
    status,
    isGroup: mostly("true", "false"),
    all: mostly("", "true"),
    listType: mostly("all", "svcacc-only"),
    bucket: mostly("photos"),
  })
  .map((fields) =>
    Object.entries(fields).map(([name, value]) => [name, typeof value === "string" ? value : JSON.stringify(value)]),
  );

const DEEP = `{"policy":${"[".repeat(30_000)}${"]".repeat(30_000)}}`;
const NEED_A_CLUSTER = ["GET info", "GET datausageinfo", "GET get-bucket-quota"];

const request = fc
  .constantFrom(...[...ROUTES.keys()].filter((route) => !NEED_A_CLUSTER.includes(route)), ...Object.keys(BODIES))
  .chain((route) => {
    const json = (BODIES[route] ?? fc.constant("")).map((value) => JSON.stringify(value));
    const body = fc.oneof({ weight: 20, arbitrary: json }, { weight: 4, arbitrary: changed(json) }, fc.constant(DEEP));
    return fc.record({
      route: fc.constant(route),
      query,
      body,
      isManager: ROUTES.get(route).openTo ? fc.boolean() : fc.constant(true),
    });
  });

function expectRefusal(error) {
  const { status } = adminRefusal(error, "", "");
  if (status >= 500 && status !== 501) throw error;
}

fuzz(
  "an admin call is answered or refused, reveals no stored secret, and lets a user change only its own service accounts",
  fc.array(request, { maxLength: 8 }),
  async (requests) => {
    const store = new UsersInMemory();
    const ofOthers = ({ serviceAccounts, keyLocks = [], ...rest }) => [
      rest,
      [...serviceAccounts.values(), ...keyLocks].filter(({ user }) => user !== "anna"),
    ];
    for (const { route, query, body, isManager } of requests) {
      const before = store.users;
      const answer = await store.call(isManager ? "root-key" : "anna", route, query, body).catch(expectRefusal);
      expect(JSON.stringify(answer ?? "")).not.toMatch(/hidden-(anna|boris)|(anna|boris)-secret/);
      if (!isManager) expect(ofOthers(store.users)).toEqual(ofOthers(before));
    }
    expect(decodeUsers(encodeUsers(store.users, undefined, random), undefined, random).users).toEqual(store.users);
    for (const route of ["GET list-users", "GET list-canned-policies", "GET idp/builtin/policy-entities"])
      await store.call("root-key", route);
    for (const accessKey of store.users.serviceAccounts.keys())
      await store.call("root-key", "GET info-service-account", { accessKey });
  },
  { runs: 40, cpuMsMax: 1_000 },
);

fuzz(
  "random bytes never pass as an encrypted body",
  // Argon2 is too slow for many cases, so they name PBKDF2 or an unknown algorithm.
  fc.tuple(fc.uint8Array({ maxLength: 200, size: "max" }), fc.constantFrom(2, 2, 3, 255)),
  async ([bytes, kind]) => {
    await expect(openBody(bytes.fill(kind, 32, 33), "a-secret-key")).rejects.toMatchObject({ code: "XMinioAdminConfigBadJSON" });
  },
  { runs: 30 },
);
