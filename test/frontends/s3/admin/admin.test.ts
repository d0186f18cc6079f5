import { describe, expect, test } from "bun:test";
import { once } from "node:events";
import { request as httpRequest } from "node:http";
import { json } from "node:stream/consumers";
import { realRuntime } from "../../../../src/adapters/runtime/runtime.ts";
import { QdfsError } from "../../../../src/core/base/errors.ts";
import { OWN_SERVICE_ACCOUNTS_MAX } from "../../../../src/frontends/iam/service-accounts.ts";
import { createS3Key, usersAccountKey } from "../../../../src/frontends/iam/users/account.ts";
import { addServiceAccount, addUser, attachPolicies, inOrder, setPolicies } from "../../../../src/frontends/iam/users/changes.ts";
import { UserRegister } from "../../../../src/frontends/iam/users/register.ts";
import { SEALED_CALLS_MAX } from "../../../../src/frontends/s3/admin/admin-api.ts";
import { adminRefusal } from "../../../../src/frontends/s3/admin/admin-error.ts";
import { ROUTES } from "../../../../src/frontends/s3/admin/routes.ts";
import { openBody, sealBody } from "../../../../src/frontends/s3/admin/sealed-body.ts";
import { LONG } from "../../../support/long.ts";
import { S3Caller } from "../../../support/s3-caller.ts";
import { random, startS3, UsersInMemory } from "./fixtures.ts";

const NARROW = { Version: "2012-10-17", Statement: [{ Effect: "Allow", Action: "s3:GetObject", Resource: "arn:aws:s3:::a/*" }] };

const codeOf = (promise) =>
  promise.then(
    () => "done",
    (error) => JSON.parse(adminRefusal(error, "", "").body).Code,
  );

describe("encrypted bodies", () => {
  test.each([
    ["Argon2 and AES", "Zl4YV7aypCggyTTLR5J8qMzIJjsghNf0cyX46jypR/IAzTS8M4oC0tRktt3fA6EmJ3ENZGaxop0gkRuLy8G8"],
    ["Argon2 and ChaCha20", "DPZ1srd0mee3Xj+hUO5ggFMDW0epVLnSJeWUdlz71g8Bnd57xdD0qtHALwe/tWP+RIbevVDqWjY/tnM3Gq+4"],
    ["PBKDF2 and AES", "B52HRQ9zYp5GVVObkceA0MJJM+FMJnM4l5cbc3gwBrYCj4u/GBqkO1kOeSMJyvqQFg1xlXjDiT6TnuvHFjkY"],
  ])("a body that Python has sealed with %s opens", async (_, body) => {
    expect((await openBody(Buffer.from(body, "base64"), "a-secret-key")).toString()).toBe("a text");
  });

  test("a body that ends after one of its two pieces is refused", async () => {
    const sealed = await sealBody(Buffer.alloc(32 * 1024), "a-secret-key", random);
    expect(await codeOf(openBody(sealed.subarray(0, -(16 * 1024 + 16)), "a-secret-key"))).toBe("XMinioAdminConfigBadJSON");
  });
});

test("without a SuperNode, `mc admin info` gets the reason with a status that is not retried", async () => {
  const fail = () => Promise.reject(new QdfsError("CLUSTER_UNREACHABLE", "no SuperNode answers"));
  const cluster = () => ({ client: { status: fail, serverMetrics: fail, usage: fail }, buckets: { list: fail } });
  const refusal = await ROUTES.get("GET info")
    .handler({ cluster })
    .catch((error) => adminRefusal(error, "", ""));
  expect(refusal).toMatchObject({ status: 424, body: expect.stringContaining("no SuperNode answers") });
});

test.each([
  ["GET info-service-account", "The specified service account is not found (Specified service account does not exist)"],
  ["GET group", "The specified group does not exist. (Specified group does not exist)"],
  ["GET user-info", "The specified user does not exist. (Specified user does not exist)"],
  ["GET info-canned-policy", "The canned policy does not exist. (Specified canned policy does not exist)"],
])("%s reports a missing entry with the words %p", async (route, words) => {
  const asked = new UsersInMemory().call("root-key", route, { accessKey: "gone", group: "gone", name: "gone" });
  expect(await asked.catch((error) => JSON.parse(adminRefusal(error, "", "").body).Message)).toBe(words);
});

describe("service accounts", () => {
  test("a user cannot enable one that a manager has disabled", async () => {
    const store = new UsersInMemory();
    const set = (caller, newStatus) =>
      codeOf(store.call(caller, "POST update-service-account", { accessKey: "of-anna" }, { newStatus }));
    expect([await set("root-key", "off"), await set("anna", "on")]).toEqual(["done", "AccessDenied"]);
  });

  test("an ordinary user cannot become the owner of those of the root key", async () => {
    const adding = new UsersInMemory().call(
      "root-key",
      "PUT add-user",
      { accessKey: "s3-root" },
      { secretKey: "a-secret-key", status: "enabled" },
    );
    await expect(adding).rejects.toThrow("reserved");
  });

  test("a user can neither see nor change those of another user", async () => {
    const store = new UsersInMemory();
    const { users } = store;
    const other = { accessKey: "of-boris" };
    for (const route of ["GET info-service-account", "GET info-access-key", "DELETE delete-service-account"])
      expect(await codeOf(store.call("anna", route, other))).toBe("XMinioInvalidIAMCredentials");
    const update = store.call("anna", "POST update-service-account", other, { newSecretKey: "now-it-is-mine" });
    expect(await codeOf(update)).toBe("XMinioInvalidIAMCredentials");
    for (const targetUser of ["boris", "s3-root", "root-key"])
      expect(await codeOf(store.call("anna", "PUT add-service-account", {}, { targetUser }))).toBe("AccessDenied");
    expect(await codeOf(store.call("anna", "GET list-service-accounts", { user: "boris" }))).toBe("AccessDenied");
    expect(await codeOf(store.call("anna", "GET list-access-keys-bulk", { all: "true", listType: "all" }))).toBe("AccessDenied");
    expect(store.users).toBe(users);
  });

  test("an update keeps the policy unless it names a blank one, and a repeated field is refused", async () => {
    const store = new UsersInMemory();
    const update = (body) => store.call("anna", "POST update-service-account", { accessKey: "of-anna" }, body);
    const info = () => store.call("anna", "GET info-service-account", { accessKey: "of-anna" });
    await update({ newPolicy: NARROW });
    await update({ newStatus: "off", newPolicy: null });
    expect(await info()).toMatchObject({ accountStatus: "off", impliedPolicy: false, policy: JSON.stringify(NARROW) });
    expect(await codeOf(update(`{"newPolicy":${JSON.stringify(NARROW)},"newPolicy":{}}`))).toBe("XMinioMalformedIAMPolicy");
    await update({ newPolicy: { Version: "", Statement: null } });
    expect(await info()).toMatchObject({ impliedPolicy: true, policy: expect.stringContaining("s3:GetBucketLocation") });
  });

  test.each(["2029-12-31T00:00:00Z", "1970-01-01T00:00:00.5Z", "tomorrow"])("the expiry %s is refused", async (expiration) => {
    const added = new UsersInMemory().call("anna", "PUT add-service-account", {}, { expiration });
    expect(await codeOf(added)).toBe("XMinioAdminInvalidArgument");
  });

  test("a user cannot fill the register with them", async () => {
    const store = new UsersInMemory();
    const add = (caller) => codeOf(store.call(caller, "PUT add-service-account", {}, { targetUser: "anna" }));
    for (let count = 1; count < OWN_SERVICE_ACCOUNTS_MAX; count++) expect(await add("anna")).toBe("done");
    expect([await add("anna"), await add("root-key")]).toEqual(["XMinioAdminInvalidArgument", "done"]);
  });

  test("those of the root key appear under its name, and add no listed user", async () => {
    const store = new UsersInMemory();
    const { credentials } = await store.call("root-key", "PUT add-service-account", {}, {});
    const { accounts } = await store.call("root-key", "GET list-service-accounts", { user: "root-key" });
    expect(accounts).toMatchObject([{ accessKey: credentials.accessKey, parentUser: "root-key" }]);
    expect(Object.keys(await store.call("root-key", "GET list-users"))).toEqual(["anna", "boris"]);
  });
});

describe("a gateway", () => {
  function signed({ endpoint }, [accessKey, secretKey, token], route, region = "", version = 3) {
    const [method, name] = route.split(" ");
    const path = `/minio/admin/v${version}/${name}`;
    const headers = new S3Caller({ endpoint, region, accessKey, secretKey, token }).sign(method, path);
    return new Request(endpoint + path, { method, headers });
  }

  async function outcomeOf(request, body) {
    const answer = await fetch(request, { body });
    const text = await answer.text();
    return answer.ok ? `${answer.status} ${text}`.trim() : `${answer.status} ${JSON.parse(text).Code}`;
  }

  async function withUsers() {
    const s3 = await startS3("secure");
    const register = new UserRegister(s3.client, realRuntime("warn"), await usersAccountKey(s3.client));
    const change = (...changes) => register.change(inOrder(...changes), { isS3Key: () => false });
    await change(
      ...["anna", "chief"].map((name) => addUser(name, `${name}-secret`)),
      attachPolicies({ user: "anna" }, ["readwrite"]),
      attachPolicies({ user: "chief" }, ["consoleAdmin"]),
      addServiceAccount("chief", "of-chief", { secretKey: "of-chief-secret" }),
    );
    return Object.assign(s3, { change });
  }

  const [ANNA, CHIEF, OF_CHIEF] = ["anna", "chief", "of-chief"].map((name) => [name, `${name}-secret`]);

  test("admits only managers, records who made a change, and leaves a bucket called minio usable", async () => {
    await using s3 = await withUsers();
    const { gateway } = s3;
    const root = [gateway.accessKey, gateway.secretKey];
    const call = (...args) => outcomeOf(signed(gateway, ...args));
    const chief = s3.as({ accessKey: CHIEF[0], secretKey: CHIEF[1] });
    const xml = await (await chief.send("POST", "/", { service: "sts", body: "Action=AssumeRole&Version=2011-06-15" })).text();
    const session = ["AccessKeyId", "SecretAccessKey", "SessionToken"].map((name) => xml.match(`<${name}>([^<]+)`)[1]);
    for (const [route, { openTo }] of ROUTES)
      for (const caller of [OF_CHIEF, session, ...(openTo === undefined ? [ANNA] : [])])
        expect(await call(caller, route), `${caller[0]} ${route}`).toBe("403 AccessDenied");
    expect(await call(["chief", "another-secret"], "GET groups")).toBe("403 SignatureDoesNotMatch");
    expect(await call(root, "GET groups", "", 4)).toBe("426 XMinioAdminVersionMismatch");
    const unsupported = await fetch(signed(gateway, root, "GET export-iam"));
    expect([unsupported.status, (await unsupported.json()).Message]).toEqual([
      501,
      expect.stringContaining("`qdfs user export`"),
    ]);

    expect(await outcomeOf(signed(gateway, CHIEF, "PUT update-group-members"), '{"group":"staff"}')).toBe("200");
    expect(await s3.client.head("users")).toMatchObject({ by: "user:chief" });
    expect(await call(root, "GET groups", "us-east-1")).toBe('200 ["staff"]');
    await s3.send("PUT", "/minio");
    expect((await s3.send("PUT", "/minio/admin/v3/docs/index.html", "a page")).status).toBe(200);
    expect((await s3.send("DELETE", "/minio/admin/v3/docs/index.html")).status).toBe(204);
    await s3.send("PUT", "/minio/admin/v1/groups", "an object");
    expect(await call(root, "GET groups", "us-east-1", 1)).toBe("200 an object");
    expect(await call(root, "GET groups", "us-east-1")).toBe('200 ["staff"]');
    expect(await call(root, "PUT update-group-members", "us-east-1")).toBe("400 XMinioAdminConfigBadJSON");
    expect(await call(root, "PUT update-group-members", "us-east-1", 4)).toBe("426 XMinioAdminVersionMismatch");
    expect(await call(root, "DELETE del-config-kv", "us-east-1")).toBe("501 NotImplemented");
  });

  test("refuses a user with the name of an S3 key that was created a moment ago", async () => {
    await using s3 = await withUsers();
    const body = await sealBody(Buffer.from('{"secretKey":"a-secret-key","status":"enabled"}'), CHIEF[1], random);
    expect(await outcomeOf(signed(s3.gateway, CHIEF, "GET groups"))).toStartWith("200");
    await createS3Key(s3.client, realRuntime("warn"), { name: "camera", role: "reader", prefixes: ["/"], untilMs: 0 });
    const answer = await fetch(signed(s3.gateway, CHIEF, "PUT add-user?accessKey=camera"), { body });
    expect(await answer.text()).toContain("already an S3 key called camera");
  });

  test("keeps a manager from locking itself out through a group", async () => {
    await using s3 = await withUsers();
    const update = (fields: object) => outcomeOf(signed(s3.gateway, CHIEF, "PUT update-group-members"), JSON.stringify(fields));
    expect(await update({ group: "staff", members: ["chief"] })).toBe("200");
    expect(await update({ group: "staff", groupStatus: "disabled" })).toContain("XMinioIAMActionNotAllowed");
    expect(await update({ group: "guests", members: ["anna"], groupStatus: "disabled" })).toBe("200");
  });

  test.if(LONG)("refuses the change of a manager who loses its rights while it sends the body", async () => {
    await using s3 = await withUsers();
    const { url, method, headers } = signed(s3.gateway, CHIEF, "PUT update-group-members");
    const body = '{"group":"staff"}';
    const request = httpRequest(url, {
      method,
      headers: { ...Object.fromEntries(headers), expect: "100-continue", "content-length": body.length },
    });
    request.flushHeaders();
    await once(request, "continue"); // the gateway asks for the body after it has authorized the headers
    await s3.change(setPolicies({ user: "chief" }, []));
    const [response] = await once(request.end(body), "response");
    expect([response.statusCode, (await json(response)).Code]).toEqual([403, "AccessDenied"]);
  });

  test.if(LONG)("bounds the queue for Argon2, and keeps room in it for managers", async () => {
    await using s3 = await withUsers();
    const statusOf = async (caller) => (await fetch(signed(s3.gateway, caller, "GET list-service-accounts"))).status;
    const flood = Array.from({ length: 3 * SEALED_CALLS_MAX.user }, () => statusOf(ANNA));
    await Promise.race(flood);
    expect(await statusOf(CHIEF)).toBe(200);
    expect(new Set(await Promise.all(flood))).toEqual(new Set([200, 503]));
  });
});
