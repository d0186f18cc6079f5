/** How S3 clients, proxies and the deletion of a bucket take access away, and the harmless requests that look alike. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import { realRuntime } from "../../../../src/adapters/runtime/runtime.ts";
import { attachGrant } from "../../../../src/frontends/console/access/grant-changes.ts";
import { createS3Key } from "../../../../src/frontends/iam/users/account.ts";
import { addUser, attachPolicies, putPolicy, setUserEnabled } from "../../../../src/frontends/iam/users/changes.ts";
import { startProvisioned } from "../../../cli/provisioning/store.ts";

const [PUBLIC, PRIVATE] = ["public-read", "private"].map((acl) => ({ "x-amz-acl": acl }));
let store: Awaited<ReturnType<typeof startProvisioned>>;

beforeAll(async () => {
  store = await startProvisioned();
});
afterAll(() => store[Symbol.asyncDispose]());

const anonymous = async (path: string, headers = {}) => (await fetch(store.s3.gateway.endpoint + path, { headers })).status;
const keyOf = (accessKey: string) => ({ accessKey, secretKey: `secret-of-${accessKey}` });

async function createWithAcls(bucket: string): Promise<void> {
  await store.ok("PUT", `/${bucket}`);
  await store.s3.honorAcls(bucket);
  await store.ok("PUT", `/${bucket}/public`, "x", PUBLIC);
  await store.ok("PUT", `/${bucket}/private`, "x");
}

test.concurrent("a forwarding header from an untrusted address takes access away, and gives none", async () => {
  const reading = (Effect: string, key: string, range?: string) => ({
    Effect,
    Principal: "*",
    Action: "s3:GetObject",
    Resource: `arn:aws:s3:::office/${key}`,
    Condition: range && { IpAddress: { "aws:SourceIp": range } },
  });
  const Statement = [
    reading("Allow", "local", "127.0.0.0/8"),
    reading("Allow", "branch", "192.0.2.0/24"),
    reading("Allow", "most"),
    reading("Deny", "most", "192.0.2.0/24"),
  ];
  await store.ok("PUT", "/office");
  await store.ok("PUT", "/office?policy", JSON.stringify({ Statement }));
  const keys = ["local", "branch", "most"];
  for (const key of keys) await store.ok("PUT", `/office/${key}`, "x");
  const readable = async (headers: object) => {
    const statuses = await Promise.all(keys.map((key) => anonymous(`/office/${key}`, headers)));
    return keys.filter((_, index) => statuses[index] === 200);
  };
  for (const headers of [{}, { "x-forwarded-for": "127.0.0.9:80" }, { forwarded: 'for="127.0.0.9";by=192.0.2.1' }])
    expect(await readable(headers)).toEqual(["local", "most"]);
  for (const headers of [
    { "x-forwarded-for": "192.0.2.1" },
    { "x-forwarded-for": `${"127.0.0.1, ".repeat(40)}192.0.2.1` },
    { "x-real-ip": "192.0.2.1" },
    { forwarded: 'proto=https;For="192.0.2.1:80"' },
  ]) {
    expect(await readable(headers)).toEqual([]);
    expect(await anonymous("/.metrics", headers)).not.toBe(200);
  }
  expect(await readable({ "x-forwarded-for": "unknown" })).toEqual(["most"]);
});

test.concurrent("deleting the policy disables public ACLs for MinIO's clients only, until they are honoured again", async () => {
  await createWithAcls("site");
  await store.ok("DELETE", "/site?policy");
  expect(await anonymous("/site/public")).toBe(200);
  await store.ok("DELETE", "/site?policy", "", { "user-agent": "MinIO (linux; amd64) minio-go/v7.0.90 mc/RELEASE" });
  expect(await anonymous("/site/public")).toBe(403);
  await store.s3.honorAcls("site");
  expect(await anonymous("/site/public")).toBe(200);
});

test.concurrent("a bucket reports a public access block until that is lifted", async () => {
  await store.ok("PUT", "/new");
  expect((await store.ok("GET", "/new?publicAccessBlock")).text).toContain("<IgnorePublicAcls>true<");
  await store.ok("DELETE", "/new?publicAccessBlock");
  expect((await store.s3.send("GET", "/new?publicAccessBlock")).status).toBe(404);
});

test.concurrent("a writer may set private on an object only while it is private", async () => {
  await createWithAcls("uploads");
  const noAcls = { Statement: { Effect: "Deny", Action: "s3:PutObjectAcl", Resource: "arn:aws:s3:::*" } };
  const users = { writer: ["writeonly"], reader: ["readonly"], denied: ["writeonly", "no-acls"] };
  await store.users.change(
    putPolicy("no-acls", JSON.stringify(noAcls)),
    ...Object.entries(users).flatMap(([user, policies]) => [
      addUser(user, keyOf(user).secretKey),
      attachPolicies({ user }, policies),
    ]),
  );
  const camera = await createS3Key(store.client, realRuntime("quiet"), {
    name: "camera",
    role: "writer",
    prefixes: ["/"],
    untilMs: 0,
  });
  const setAcl = async (key: ReturnType<typeof keyOf>, name: string, headers: Record<string, string>) =>
    (await store.s3.as(key).send("PUT", `/uploads/${name}?acl`, { headers })).status;
  for (const key of [camera, keyOf("writer")]) {
    expect(await setAcl(key, "private", PRIVATE)).toBe(200);
    expect(await setAcl(key, "private", PUBLIC)).toBe(403);
    expect(await setAcl(key, "public", PRIVATE)).toBe(403);
  }
  for (const user of ["reader", "denied"]) expect(await setAcl(keyOf(user), "private", PRIVATE)).toBe(403);
  expect(await anonymous("/uploads/public")).toBe(200);
  expect(await anonymous("/uploads/private")).toBe(403);
});

test.concurrent("a grant that a deleted bucket has left opens no new one, and a grant that awaits its bucket stays", async () => {
  const anna = keyOf("anna");
  await store.ok("PUT", "/reused");
  const grants = ["/reused/", "/awaited/"].map((path) => attachGrant({ user: "anna" }, { path, level: "read" }));
  await store.users.change(addUser("anna", anna.secretKey), ...grants);
  await store.s3.send("PUT", "/reused");
  expect(await store.status(anna, "GET", "/reused")).toBe(200);
  await store.buckets.remove("reused", "an older release");
  for (const bucket of ["/reused", "/awaited"]) await store.ok("PUT", bucket);
  expect(await store.status(anna, "GET", "/reused")).toBe(403);
  expect(await store.status(anna, "GET", "/awaited")).toBe(200);
});

test.concurrent("a change has reached the gateways even if the step after storing it fails", async () => {
  const failing = () => Promise.reject(new Error("the record cannot be written"));
  const bert = keyOf("bert");
  await store.buckets.create("cached", "test", false, { publicRead: true });
  await store.ok("PUT", "/cached/a", "x");
  await store.users.change(addUser("bert", bert.secretKey));
  expect(await store.status(bert, "GET", "/cached/a")).toBe(200);
  await expect(store.users.store(setUserEnabled("bert", false), failing)).rejects.toThrow("the record");
  expect(await store.status(bert, "GET", "/cached/a")).toBe(403);
  expect(await anonymous("/cached/a")).toBe(200);
  await expect(store.buckets.changeEverywhere("cached", () => ({ publicRead: false }), "test", failing)).rejects.toThrow(
    "the record",
  );
  expect(await anonymous("/cached/a")).toBe(403);
});
