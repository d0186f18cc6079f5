/** Users in the web console: their sessions, and the policies, locks and quotas that bind them. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { codeOf } from "../../../src/core/base/errors.ts";
import { onObject } from "../../../src/frontends/console/requests/needs.ts";
import { SharedSignIn } from "../../../src/frontends/console/sign-in/shared-sign-in.ts";
import { FAILURES_PER_ADDRESS, FAILURES_PER_KEY, SignInLimit } from "../../../src/frontends/iam/sign-in-limit.ts";
import * as changes from "../../../src/frontends/iam/users/changes.ts";
import { MINIO_ID_PREFIX } from "../../../src/frontends/iam/users/model.ts";
import { LONG } from "../../support/long.ts";
import { allow, deny, ROOT_KEY, SharedConsole, secretOf, userWith, Visitor } from "./shared-console.ts";

const HOUR_MS = 3_600_000;
const HOME = [
  allow(["ListBucket"], ["homes"], { StringLike: { "s3:prefix": "anna/*" }, StringEquals: { "s3:delimiter": "/" } }),
  allow(["GetObject", "PutObject"], ["homes/anna/*"]),
];

// rights.test.ts covers a secure cluster in every run.
describe.each(LONG ? (["open", "secure"] as const) : (["open"] as const))("in a cluster that is %s", (kind) => {
  let served: SharedConsole;
  const serviceAccount = (accessKey: string, more = {}) =>
    changes.addServiceAccount("writer", accessKey, { secretKey: secretOf(accessKey), ...more });

  beforeAll(async () => {
    served = await SharedConsole.start(kind);
    for (const bucket of ["homes", "small", "guarded", "copy"]) await served.buckets.create(bucket, "test");
    for (const path of ["/homes/anna/a", "/homes/boris/b", "/guarded/secret", "/guarded/open", "/homes/plain", "/outside"])
      await served.s3.client.put(path, Buffer.from(path));
    await served.changeUsers(
      userWith("anna", ...HOME),
      userWith("writer", allow(["*"])),
      userWith("tenant", allow(["*"], ["homes/tenant/*"])),
      userWith("in-office", allow(["GetObject"], ["*"], { IpAddress: { "aws:SourceIp": "10.1.0.0/16" } })),
      userWith(
        "by-tag",
        allow(["GetObject*"], ["*"], { StringEquals: { "s3:ExistingObjectTag/open": "yes" } }),
        allow(["DeleteObject"]),
      ),
      userWith("never-opens", allow(["*"]), deny(["PutObject"], ["*"], { StringEquals: { "s3:RequestObjectTag/open": "yes" } })),
      userWith(
        "photographer",
        allow(["PutObject", "DeleteObject"], ["homes/*.jpg"]),
        deny(["DeleteObject"], ["homes/archive/*"]),
      ),
      ...["disabled", "removed", "rekeyed", "recreated", "reenabled"].map((name) => userWith(name)),
      serviceAccount("dropped-key"),
      serviceAccount("short-key", { expiresAtMs: Date.now() + HOUR_MS }),
    );
  });

  afterAll(() => served?.[Symbol.asyncDispose]());

  test("a user reaches its own prefix, and no other", async () => {
    const anna = await served.signIn("anna");
    expect((await anna.call("GET session")).json).toMatchObject({ user: "anna", isOperator: false, isManager: false });
    expect((await anna.call("GET files", { path: "/homes/anna" })).json.entries).toMatchObject([{ path: "/homes/anna/a" }]);
    expect((await anna.call("PUT content", { path: "/homes/anna/new" }, "new")).code).toBe("OK");
    expect((await served.s3.client.stat("/homes/anna/new")).version.by).toContain("user:anna");
    for (const call of ["GET files", "GET names"])
      for (const after of ["/", "/homes/a", "/homes/b"])
        expect((await anna.call(call, { path: "/homes/anna", begin: "", after })).text).not.toContain("/homes/boris");
    for (const path of ["/homes", "/homes/boris", "/homes/annabel", "/small"])
      expect([path, (await anna.call("GET files", { path })).code]).toEqual([path, "ACCESS_DENIED"]);
    expect((await anna.call("GET content", { path: "/homes/boris/b" })).code).toBe("ACCESS_DENIED");
    expect((await anna.call("GET content", { path: "/homes/anna/../boris/b" })).code).toBe("NOT_FOUND");
  });

  test("only a user whose rights can name a bucket is offered a new one", async () => {
    for (const [user, mayCreateBuckets] of Object.entries({ anna: false, tenant: false, writer: true }))
      expect((await (await served.signIn(user)).call("GET session")).json).toMatchObject({ user, mayCreateBuckets });
  });

  test("a user with every S3 right cannot leave the buckets, or create one by uploading", async () => {
    const writer = await served.signIn("writer");
    for (const path of ["/outside", "//outside", "/homes", "/homes/"])
      expect([path, (await writer.call("PUT content", { path }, "x")).code]).toEqual([path, "ACCESS_DENIED"]);
    expect((await writer.call("GET content", { path: "/outside" })).code).toBe("ACCESS_DENIED");
    expect((await writer.call("PUT content", { path: "/missing/a" }, "x")).code).toBe("NOT_FOUND");
    expect(await served.s3.client.head("/missing/a")).toBeUndefined();
  });

  test("a Deny in a bucket's policy and conditions on the address apply", async () => {
    const Statement = { Effect: "Deny", Principal: "*", Action: "s3:GetObject", Resource: "arn:aws:s3:::guarded/secret" };
    expect((await served.s3.send("PUT", "/guarded?policy", JSON.stringify({ Statement }))).status).toBe(204);
    const [writer, inOffice] = [await served.signIn("writer"), await served.signIn("in-office")];
    const read = async (visitor: Visitor, path: string, address = "10.2.0.1") =>
      (await visitor.call("GET content", { path }, undefined, { "x-forwarded-for": address })).code;
    expect([await read(writer, "/guarded/open"), await read(writer, "/guarded/secret")]).toEqual(["OK", "ACCESS_DENIED"]);
    expect(await read(inOffice, "/guarded/open", "10.1.0.1")).toBe("OK");
    expect(await read(inOffice, "/guarded/open")).toBe("ACCESS_DENIED");
  });

  test("a user cannot get around a Deny by making the bucket public", async () => {
    const Statement = { ...deny(["GetObject"], ["small/secret"]), Principal: { AWS: "writer" } };
    expect((await served.s3.send("PUT", "/small?policy", JSON.stringify({ Statement }))).status).toBe(204);
    const { text } = await (await served.signIn("writer")).call("POST change-bucket", { name: "small", public: "read" });
    expect(text).toContain("has a Deny for writer");
    expect((await served.buckets.requireCurrent("small")).publicRead).toBe(false);
  });

  test("each version is judged by its own tags, and a replaced file is not served on the old decision", async () => {
    const path = "/homes/tagged";
    await served.s3.send("PUT", path, "private");
    await served.s3.send("PUT", path, "public", { "x-amz-tagging": "open=yes" });
    const byTag = await served.signIn("by-tag");
    expect((await byTag.call("GET content", { path })).text).toBe("public");
    expect((await byTag.call("GET content", { path, version: "2" })).text).toBe("public");
    expect((await byTag.call("GET content", { path, version: "1" })).code).toBe("ACCESS_DENIED");

    const { gateway, client } = served.s3;
    const request = new Request(served.link, { headers: { cookie: byTag.cookie } });
    const user = await new SharedSignIn(gateway, gateway.authority(), served.runtime).check(request, "10.0.0.1");
    const permitted = await user?.accessFor([onObject("GetObject", path)]);
    permitted?.requireJudged(path, (await client.stat(path)).version);
    await served.s3.send("PUT", path, "private again");
    const { version } = await client.stat(path);
    expect(() => permitted?.requireJudged(path, version)).toThrow("has just been replaced");
  });

  test("a user sees nothing of what was deleted before its bucket was created", async () => {
    const { client } = served.s3;
    for (const path of ["/reused/a", "/reused/b"]) await client.put(path, Buffer.from("earlier")).then(() => client.remove(path));
    await served.buckets.create("reused", "test");
    await client.put("/reused/b", Buffer.from("later")).then(() => client.remove("/reused/b"));
    const [writer, root] = [await served.signIn("writer"), await served.signIn(ROOT_KEY.accessKey)];
    const { entries, next } = (await writer.call("GET trash", { path: "/reused", limit: "1" })).json;
    expect([entries, next]).toMatchObject([[{ path: "/reused/b" }], ""]);
    expect((await writer.call("GET versions", { path: "/reused/b" })).json).toMatchObject([{ version: 4 }, { version: 3 }]);
    expect((await writer.call("GET content", { path: "/reused/b", version: "1" })).code).toBe("NOT_FOUND");
    expect((await writer.call("GET content", { path: "/reused/b", version: "3" })).text).toBe("later");
    expect((await writer.call("POST restore", { path: "/reused/a" })).code).toBe("NOT_FOUND");
    expect((await writer.call("POST purge-files", {}, entries)).json).toEqual([{ path: "/reused/b" }]);
    expect((await root.call("GET content", { path: "/reused/a", version: "1" })).text).toBe("earlier");
  });

  test("a public ACL ends when its object is deleted", async () => {
    await served.s3.honorAcls("guarded");
    await served.s3.send("PUT", "/guarded/published", "text", { "x-amz-acl": "public-read" });
    const anna = await served.signIn("anna");
    const read = async () => (await anna.call("GET content", { path: "/guarded/published", version: "1" })).code;
    expect(await read()).toBe("OK");
    await served.s3.send("DELETE", "/guarded/published");
    expect(await read()).toBe("ACCESS_DENIED");
  });

  test("a user from MinIO needs PutObjectAcl to move a public file, because the file keeps its ACL", async () => {
    await served.changeUsers(userWith("moved", allow(["*"]), deny(["PutObjectAcl"], ["*"])), (all) => ({
      ...all,
      users: new Map(all.users).set("moved", { ...all.users.get("moved"), id: `${MINIO_ID_PREFIX}1` }),
    }));
    await served.s3.honorAcls("guarded");
    await served.s3.send("PUT", "/guarded/public", "x", { "x-amz-acl": "public-read" });
    const move = async (name: string) =>
      await (await served.signIn(name)).call("POST move-files", {}, [{ path: "/guarded/public", to: "/guarded/renamed" }]);
    expect((await move("moved")).text).toContain("s3:PutObjectAcl");
    await move("writer");
    expect((await served.s3.send("GET", "/guarded/renamed")).text).toBe("x");
  });

  test.if(LONG)("a move or a restore publishes nothing in a bucket that blocks public ACLs", async () => {
    await served.s3.send("PUT", "/blocked");
    await served.s3.honorAcls("blocked");
    for (const key of ["moved", "restored"]) await served.s3.send("PUT", `/blocked/${key}`, "x", { "x-amz-acl": "public-read" });
    await served.s3.send("DELETE", "/blocked/restored");
    const block = "<PublicAccessBlockConfiguration><BlockPublicAcls>true</BlockPublicAcls></PublicAccessBlockConfiguration>";
    expect((await served.s3.send("PUT", "/blocked?publicAccessBlock", block)).status).toBe(200);
    const writer = await served.signIn("writer");
    const moved = await writer.call("POST move-files", {}, [{ path: "/blocked/moved", to: "/blocked/new" }]);
    const restored = await writer.call("POST restore", { path: "/blocked/restored" });
    for (const { text } of [moved, restored]) expect(text).toContain("forbids a public ACL");
  });

  test("the rights of a folder rule a change out only if no file below it allows it", async () => {
    const rightsOf = async (name: string, path: string) => {
      const { json } = await (await served.signIn(name)).call("GET folder-rights", { path });
      return Object.keys(json).filter((right) => json[right]);
    };
    expect(await rightsOf("anna", "/homes/anna/deep")).toEqual(["mayWrite"]);
    expect(await rightsOf("anna", "/homes/boris")).toEqual([]);
    expect(await rightsOf("anna", "/no-such-bucket")).toEqual([]);
    expect(await rightsOf("photographer", "/homes/boris")).toEqual(["mayWrite", "mayDelete"]);
    expect(await rightsOf("photographer", "/homes/archive")).toEqual(["mayWrite"]);
    expect(await rightsOf("writer", "/homes")).toEqual(["mayWrite", "mayDelete", "maySeeTrash", "mayPublish", "mayPurge"]);

    const Statement = { ...allow(["PutObject"], ["inbox/*"]), Principal: "*" };
    await served.s3.send("PUT", "/inbox");
    expect((await served.s3.send("PUT", "/inbox?policy", JSON.stringify({ Statement }))).status).toBe(204);
    expect(await rightsOf("anna", "/inbox")).toEqual(["mayWrite"]);
  });

  test("the tags that a move or a restore writes must meet the conditions of the policy", async () => {
    await served.s3.send("PUT", "/homes/labelled", "x", { "x-amz-tagging": "open=yes" });
    const user = await served.signIn("never-opens");
    const move = (path: string) => user.call("POST move-files", {}, [{ path, to: `${path}-moved` }]);
    expect((await move("/homes/labelled")).code).toBe("ACCESS_DENIED");
    expect((await user.call("POST restore", { path: "/homes/labelled", version: "1" })).code).toBe("ACCESS_DENIED");
    expect((await move("/homes/plain")).json).toEqual([{ path: "/homes/plain" }]);
  });

  test("quotas, locks and the read-only copy of a mirror hold", async () => {
    const writer = await served.signIn("writer");
    const rule = "<Rule><DefaultRetention><Mode>COMPLIANCE</Mode><Days>1</Days></DefaultRetention></Rule>";
    const lock = `<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled>${rule}</ObjectLockConfiguration>`;
    await served.buckets.change("small", () => ({ quotaBytes: 10 }), "test");
    await served.buckets.change("copy", () => ({ copyOf: "http://source.example.com/photos" }), "test");
    await served.s3.send("PUT", "/locked", "", { "x-amz-bucket-object-lock-enabled": "true" });
    expect((await served.s3.send("PUT", "/locked?object-lock", lock)).status).toBe(200);
    await served.s3.gateway.authority().settingsChanged();
    expect((await writer.call("PUT content", { path: "/small/a" }, "x".repeat(11))).code).toBe("STORAGE_FULL");
    expect((await writer.call("PUT content", { path: "/locked/a" }, "kept")).code).toBe("OK");
    expect((await served.s3.send("HEAD", "/locked/a")).headers.get("x-amz-object-lock-mode")).toBe("COMPLIANCE");
    expect((await writer.call("POST remove", { path: "/locked/a" })).code).toBe("OK");
    expect((await writer.call("POST purge-files", {}, [{ path: "/locked/a", version: 1 }])).text).toContain("object lock");
    expect((await writer.call("GET content", { path: "/locked/a", version: "1" })).text).toBe("kept");
    expect((await writer.call("PUT content", { path: "/copy/a" }, "x")).text).toContain("read-only copy");
    expect((await writer.call("GET folder-rights", { path: "/copy" })).json.mayWrite).toBe(false);
  });

  test("a user's link is signed with its own key, and does not outlast a service account", async () => {
    const share = async (accessKey: string, ttl: string) => {
      const form = new URLSearchParams({ endpoint: served.s3.gateway.endpoint, ttl, ...ROOT_KEY }).toString();
      return (await (await served.signIn(accessKey)).call("POST link", { path: "/homes/anna/a" }, form)).json;
    };
    const { url } = await share("anna", "1h");
    expect(new URL(url).searchParams.get("X-Amz-Credential")).toStartWith("anna/");
    expect(await (await fetch(url)).text()).toBe("/homes/anna/a");
    expect((await fetch((await share("short-key", "10m")).url)).status).toBe(200);
    expect((await share("short-key", "1d")).message).toContain("expires before the link");
  });

  test("another machine accepts a session, and the session ends with its key on both", async () => {
    const other = await served.anotherMachine();
    const ending = ["disabled", "removed", "rekeyed", "recreated", "reenabled", "dropped-key"];
    const visitors = await Promise.all([ROOT_KEY.accessKey, "anna", ...ending].map((name) => served.signIn(name)));
    // Behind a load balancer both machines have one port, which is part of the cookie's name.
    const there = visitors.map(({ cookie }) => new Visitor(other, cookie.replace(/\d+/, new URL(other).port)));
    const signedIn = async (all: readonly Visitor[]) =>
      (await Promise.all(all.map((visitor) => visitor.call("GET session")))).flatMap(({ json }) => json.user ?? []);
    expect(await signedIn(there)).toEqual([ROOT_KEY.accessKey, "anna", ...ending]);
    await served.changeUsers(
      changes.setUserEnabled("disabled", false),
      changes.removeUser("removed"),
      changes.setUserSecret("rekeyed", "another-secret"),
      changes.removeUser("recreated"),
      userWith("recreated"),
      changes.setUserEnabled("reenabled", false),
      changes.setUserEnabled("reenabled", true),
      changes.removeServiceAccount("dropped-key"),
    );
    for (const all of [visitors, there]) expect(await signedIn(all)).toEqual([ROOT_KEY.accessKey, "anna"]);
    expect((await new Visitor(served.link).trySignIn("disabled", secretOf("disabled"))).code).toBe("ACCESS_DENIED");
  });

  test("a cookie is refused after a sign-out, after twelve hours, and if any part is changed", async () => {
    const anna = await served.signIn("anna");
    const [name, key, untilMs, id, signature] = anna.cookie.split(/[=.]/);
    const root = Buffer.from(ROOT_KEY.accessKey).toString("base64url");
    for (const parts of [
      [root, untilMs, id, signature],
      [key, Number(untilMs) + 1, id, signature],
      [key, untilMs, `${id}0`, signature],
      [key, untilMs, id, ""],
    ])
      expect((await new Visitor(served.link, `${name}=${parts.join(".")}`).call("GET session")).status).toBe(401);

    const { gateway } = served.s3;
    const checkAfter = (ms: number) => {
      const runtime = { ...served.runtime, clock: { monotonicMs: () => 0, wallMs: () => Date.now() + ms } };
      const request = new Request(served.link, { headers: { cookie: anna.cookie } });
      return new SharedSignIn(gateway, gateway.authority(), runtime).check(request, "10.0.0.1");
    };
    expect((await checkAfter(11 * HOUR_MS))?.rights.user).toBe("anna");
    await expect(checkAfter(12 * HOUR_MS)).rejects.toThrow("not signed in");

    expect((await anna.call("POST sign-out")).headers.get("set-cookie")).toContain("Max-Age=0");
    expect((await anna.call("GET session")).json.details).toEqual({ needsKey: true });
  });

  test("each new cookie counts once as a sign-in, and the limit does not stop a running session", async () => {
    const { gateway } = served.s3;
    const signIn = new SharedSignIn(gateway, gateway.authority(), served.runtime);
    const check = (cookie: string) =>
      signIn.check(new Request(served.link, { headers: { cookie } }), "10.8.0.1").then(() => "OK", codeOf);
    const [running, fresh] = [await served.signIn(ROOT_KEY.accessKey), await served.signIn(ROOT_KEY.accessKey)];
    expect(await check(running.cookie)).toBe("OK");
    for (let count = 0; count < 2 * FAILURES_PER_KEY; count++)
      expect(await check(running.cookie + (count % FAILURES_PER_KEY))).toBe("ACCESS_DENIED");
    const results = [await check(`${running.cookie}x`), await check(fresh.cookie), await check(running.cookie)];
    expect(results).toEqual(["OVERLOADED", "OVERLOADED", "OK"]);
  });

  test("guessing is stopped for one address, even with the right secret, and does not lock others out", async () => {
    const attempt = async (secret: string, address: string) =>
      (await new Visitor(served.link).trySignIn("anna", secret, { "x-forwarded-for": address })).status;
    const statuses = await Promise.all(Array.from({ length: FAILURES_PER_KEY + 2 }, () => attempt("wrong", "10.9.0.1")));
    expect(statuses.sort()).toEqual([...new Array(FAILURES_PER_KEY).fill(401), 429, 429]);
    expect([await attempt(secretOf("anna"), "10.9.0.1"), await attempt(secretOf("anna"), "10.9.0.2")]).toEqual([429, 200]);
  });
});

test("the limit counts failures for a minute, over all keys and over an IPv6 network", () => {
  let nowMs = 0;
  const limit = new SignInLimit({ monotonicMs: () => nowMs, wallMs: () => nowMs });
  const refusal = (address: string, accessKey: string) => {
    try {
      return void limit.attempt(address, accessKey);
    } catch (error) {
      return codeOf(error);
    }
  };
  for (let count = 0; count < 2 * FAILURES_PER_ADDRESS; count++) limit.attempt("2001:db8::1", "anna")();
  for (let count = 0; count < FAILURES_PER_ADDRESS; count++) limit.attempt(`2001:db8::${count}:0:0:1`, `key-${count}`);
  expect(refusal("2001:DB8:0:0:1:2:3:4", "anna")).toBe("OVERLOADED");
  expect(refusal("2001:db8:0:1::1", "anna")).toBeUndefined();
  nowMs += 60_000;
  expect(refusal("2001:db8::1", "anna")).toBeUndefined();
});
