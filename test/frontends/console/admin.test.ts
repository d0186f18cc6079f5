/** The web console's calls for bucket settings and users, compared with what S3 clients then see. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { serveConsole } from "../../../src/frontends/console/serve.ts";
import { addServiceAccount, attachPolicies } from "../../../src/frontends/iam/users/changes.ts";
import { LONG } from "../../support/long.ts";
import { allow, ROOT_KEY, SharedConsole, secretOf, userWith, Visitor } from "./shared-console.ts";

function policyOf(bucket: string, Effect = "Allow", Principal: unknown = "*"): string {
  const Statement = [{ Effect, Principal, Action: "s3:GetObject", Resource: `arn:aws:s3:::${bucket}/*` }];
  return JSON.stringify({ Version: "2012-10-17", Statement });
}

function fieldOf({ json }: Awaited<ReturnType<Visitor["call"]>>): string | undefined {
  return json.details?.field;
}

// Each change waits a second for the gateways, so the tests run at the same time, each with a bucket or users of its own.
describe.concurrent.each(LONG ? (["secure", "open"] as const) : (["secure"] as const))("in a cluster that is %s", (kind) => {
  let served: SharedConsole;
  let root: Visitor;
  beforeAll(async () => {
    served = await SharedConsole.start(kind);
    const names = ["counted", "rules", "locked", "public", "delegated", "unsigned"];
    await Promise.all(names.map((name) => served.buckets.create(name, "test")));
    for (const name of ["counted/a", "counted/dir/b", "public/a", "unsigned/a"])
      await served.s3.client.put(`/${name}`, Buffer.from("abc"));
    await served.changeUsers(
      userWith(
        "partial",
        allow(["ListAllMyBuckets"]),
        allow(["ListBucket"], ["counted"], { StringLike: { "s3:prefix": "dir/*" } }),
      ),
      userWith("delegate", allow(["PutBucketPolicy", "DeleteBucketPolicy", "DeleteBucket"], ["delegated"])),
      userWith("owner"),
      userWith("other"),
      addServiceAccount("other", "key-of-other", { secretKey: secretOf("key-of-other") }),
      userWith("manager"),
      attachPolicies({ user: "manager" }, ["consoleAdmin"]),
    );
    root = await served.signIn(ROOT_KEY.accessKey);
  });
  afterAll(() => served?.[Symbol.asyncDispose]());

  const anonymously = async (path: string) => (await fetch(served.s3.gateway.endpoint + path)).status;

  test("the list has the sizes of buckets, but tells a user neither sizes nor settings that S3 would hide", async () => {
    expect((await root.call("GET bucket-sizes")).json).toContainEqual(
      expect.objectContaining({ name: "counted", count: { objects: 2, sizeBytes: 6 } }),
    );
    const partial = await served.signIn("partial");
    expect((await partial.call("GET bucket-sizes")).json).toEqual([]);
    expect(Object.keys((await partial.call("GET buckets")).json[0])).toEqual(["name", "createdAtMs", "trash"]);
  });

  test("S3 clients see the rules that are saved, beside those that they have stored", async () => {
    const query = { name: "rules" };
    const stored = "<CORSRule><ID>site</ID><AllowedOrigin>*</AllowedOrigin><AllowedMethod>GET</AllowedMethod></CORSRule>";
    await served.s3.send("PUT", "/rules?cors", `<CORSConfiguration>${stored}</CORSConfiguration>`);
    const added = await root.call("POST cors-rule", query, { origins: "https://example.com", methods: "put" });
    expect(added.code).toBe("OK");
    expect((await served.s3.send("GET", "/rules?cors")).text).toContain(`${stored}<CORSRule><AllowedOrigin>https://example.com<`);
    expect(fieldOf(await root.call("POST lifecycle-rule", query, { id: "logs", expireDays: "x" }))).toBe("expireDays");
    expect((await root.call("POST lifecycle-rule", query, { id: "logs", expiresDays: "3" })).code).toBe("BAD_REQUEST");
    await root.call("POST lifecycle-rule", query, { id: "logs", prefix: "logs/", expireDays: "3" });
    expect((await served.s3.send("GET", "/rules?lifecycle")).text).toContain(
      "<ID>logs</ID><Filter><Prefix>logs/</Prefix></Filter><Status>Enabled</Status><Expiration><Days>3<",
    );
  });

  test("only a retention mode turns object lock on, and a wrong setting changes none of the others", async () => {
    const query = { name: "locked" };
    const retain = (fields: object) => root.call("POST retention", query, fields);
    expect(fieldOf(await root.call("POST change-bucket", { ...query, versions: "on", quota: "much" }))).toBe("quota");
    expect(fieldOf(await retain({ mode: "GOVERNANCE", period: "2" }))).toBe("mode");
    await root.call("POST change-bucket", { ...query, versions: "on" });
    expect(fieldOf(await retain({ mode: "GOVERNANCE", period: "101", unit: "years" }))).toBe("period");
    for (const period of ["0x10", "1e1", "0b11", "2.0", ""]) {
      expect(fieldOf(await retain({ mode: "GOVERNANCE", period }))).toBe("period");
      const rule = `<Rule><DefaultRetention><Mode>GOVERNANCE</Mode><Days>${period}</Days></DefaultRetention></Rule>`;
      const body = `<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled>${rule}</ObjectLockConfiguration>`;
      expect((await served.s3.send("PUT", "/locked?object-lock", body)).text).toContain("InvalidRetentionPeriod");
    }
    expect([fieldOf(await retain({ period: "2" })), (await retain({})).code]).toEqual(["mode", "OK"]);
    expect((await served.s3.send("GET", "/locked?object-lock")).status).toBe(404);
    await retain({ mode: "GOVERNANCE", period: "2", unit: "years" });
    expect((await served.s3.send("GET", "/locked?object-lock")).text).toContain("<Mode>GOVERNANCE</Mode><Years>2<");
  });

  test("a policy of the root key is in force, and an outdated form does not replace it", async () => {
    const query = { name: "public", seen: (await root.call("GET bucket-policy", { name: "public" })).json.seen };
    for (const text of ["{", policyOf("elsewhere"), policyOf("public", "Deny", { AWS: "arn:aws:iam:::user/mistyped" })])
      expect(fieldOf(await root.call("POST bucket-policy", query, { text }))).toBe("text");
    expect((await root.call("POST bucket-policy", query, { text: policyOf("public") })).code).toBe("OK");
    expect(await anonymously("/public/a")).toBe(200);
    expect((await root.call("POST remove-bucket-policy", query)).code).toBe("VERSION_DIFFERS");
    const { json } = await root.call("GET bucket-policy", { name: "public" });
    expect(json).toMatchObject({ text: policyOf("public"), hasLapsed: false });
    await root.call("POST remove-bucket-policy", { ...query, seen: json.seen });
    expect(await anonymously("/public/a")).toBe(403);
  });

  test("a user cannot grant what it lacks, nor lift a Deny by replacing the policy or deleting the bucket", async () => {
    const [delegate, query] = [await served.signIn("delegate"), { name: "delegated" }];
    const codes = [(await delegate.call("POST bucket-policy", query, { text: policyOf("delegated") })).code];
    codes.push((await delegate.call("POST change-bucket", { ...query, public: "read" })).code);
    await root.call("POST bucket-policy", query, { text: policyOf("delegated", "Deny") });
    for (const call of ["POST remove-bucket-policy", "POST remove-bucket"]) codes.push((await delegate.call(call, query)).code);
    expect(codes).toEqual(Array(4).fill("ACCESS_DENIED"));
  });

  if (kind === "open")
    test("a console without a gateway stores a policy in the name of the gateway's key", async () => {
      const own = await serveConsole({ runtime: served.runtime, addresses: served.s3.client.map.supernodes, port: 0 });
      try {
        const cookie = (await fetch(own.link, { redirect: "manual" })).headers.get("set-cookie")?.split(";")[0];
        const visitor = new Visitor(new URL(own.link).origin, cookie);
        expect((await visitor.call("POST bucket-policy", { name: "unsigned" }, { text: policyOf("unsigned") })).code).toBe("OK");
        expect(await anonymously("/unsigned/a")).toBe(200);
        expect((await visitor.call("GET bucket-policy", { name: "unsigned" })).json.hasLapsed).toBe(false);
      } finally {
        await own.drain();
      }
    });

  test("a new user can do what the check says, and its secret is in no other answer", async () => {
    const manager = await served.signIn("manager");
    const { json: key } = await manager.call("POST create-user", { name: "anna" }, { policy: "readonly" });
    const { endpoint } = served.s3.gateway;
    const client = new Bun.S3Client({ endpoint, accessKeyId: "anna", secretAccessKey: key.secretKey, bucket: "counted" });
    const can = async (action: string) =>
      (await manager.call("GET can", { accessKey: "anna", action, resource: "counted/a" })).json.isAllowed;
    const does = async (method: "GET" | "DELETE") => (await fetch(client.presign("a", { method }), { method })).ok;
    expect([await can("GetObject"), await does("GET")]).toEqual([true, true]);
    expect([await can("DeleteObject"), await does("DELETE")]).toEqual([false, false]);
    const { text } = await manager.call("GET users");
    expect(text).toContain('"anna"');
    for (const secret of [key.secretKey, secretOf("key-of-other")]) expect(text).not.toContain(secret);
  });

  test.each([
    ["name", "POST create-user", { name: "owner" }, {}],
    ["name", "POST create-user", { name: "a b" }, {}],
    ["secretKey", "POST create-user", { name: "bert" }, { secretKey: "short" }],
    ["group", "POST create-user", { name: "bert" }, { group: "mistyped" }],
    ["add-policy", "POST change-user", { name: "owner" }, { "add-policy": "mistyped" }],
    ["name", "POST create-group", { name: "a,b" }, {}],
    ["name", "POST create-policy", { name: "readonly" }, { text: "{}" }],
    ["text", "POST create-policy", { name: "fresh" }, { text: "{}" }],
    ["policy", "POST create-service-account", { user: "owner" }, { policy: "{" }],
    ["description", "POST create-service-account", { user: "owner" }, { description: "\0" }],
    ["accessKey", "GET can", { accessKey: "mistyped", action: "ListAllMyBuckets" }, undefined],
    ["action", "GET can", { accessKey: "owner", action: "Read" }, undefined],
    ["resource", "GET can", { accessKey: "owner", action: "GetObject", resource: "counted" }, undefined],
  ])("the field %s is blamed by %s %j", async (field, call, query, body) => {
    expect(fieldOf(await root.call(call, query, body))).toBe(field);
  });

  test("a manager cannot lock itself out, nor overwrite a policy that it has not seen", async () => {
    const [manager, self] = [await served.signIn("manager"), { name: "manager" }];
    expect((await manager.call("POST remove-user", self)).code).toBe("WRONG_STATE");
    expect((await manager.call("POST change-user", self, { status: "off" })).code).toBe("WRONG_STATE");
    expect(fieldOf(await manager.call("POST user-secret", self))).toBe("secretKey");
    const text = JSON.stringify({ Statement: allow(["*"]) });
    expect((await manager.call("POST change-policy", { name: "of-partial", seen: "1" }, { text })).code).toBe("VERSION_DIFFERS");
  });

  test("a user manages its own service accounts, and those of others do not exist for it", async () => {
    const owner = await served.signIn("owner");
    const policy = JSON.stringify({ Statement: allow(["GetObject"]) });
    const { accessKey } = (await owner.call("POST create-service-account", { user: "owner" }, { policy, ttl: "1d" })).json;
    await owner.call("POST change-service-account", { accessKey }, { name: "backup" });
    await root.call("POST change-service-account", { accessKey }, { ttl: "2d" });
    expect((await owner.call("POST change-service-account", { accessKey }, { ttl: "" })).code).toBe("ACCESS_DENIED");
    const [listed, ...others] = (await owner.call("GET service-accounts", { user: "owner" })).json;
    expect([listed.name, listed.policy, listed.expiresAtMs > Date.now(), others]).toEqual(["backup", policy, true, []]);
    for (const call of ["GET service-accounts", "POST create-service-account"])
      expect((await owner.call(call, { user: "other" })).code).toBe("ACCESS_DENIED");
    for (const call of ["POST change-service-account", "POST remove-service-account"])
      expect((await owner.call(call, { accessKey: "key-of-other" })).code).toBe("NOT_FOUND");
    expect(fieldOf(await owner.call("POST change-service-account", { accessKey }, { policy: policy.padEnd(5_000) }))).toBe(
      "policy",
    );
  });
});
