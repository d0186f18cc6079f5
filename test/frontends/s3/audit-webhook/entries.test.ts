/** What a collector gets from a real gateway. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import { createHash, createHmac } from "node:crypto";
import { readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { realRuntime } from "../../../../src/adapters/runtime/runtime.ts";
import { serveSharedPage } from "../../../../src/frontends/console/serve.ts";
import { lineSpool } from "../../../../src/frontends/s3/log/audit-webhook/line-spool.ts";
import { AUDIT_WEBHOOK_DEFAULTS } from "../../../../src/frontends/s3/log/audit-webhook/options.ts";
import type { RequestDetails } from "../../../../src/frontends/s3/log/request-details.ts";
import { until } from "../../../support/patience.ts";
import { temporaryDirs } from "../../../support/temporary-dirs.ts";
import { ServedS3 } from "../served.ts";
import { startCollector } from "./collector.ts";

const newDir = temporaryDirs();
const collector = startCollector();
let s3: ServedS3;

beforeAll(async () => {
  const webhook = { ...AUDIT_WEBHOOK_DEFAULTS, name: "siem", url: collector.url, authorization: "as it is", batchSize: 50 };
  s3 = await ServedS3.start({ auditWebhooks: [webhook] });
  await s3.send("PUT", "/data");
});
afterAll(async () => {
  await s3[Symbol.asyncDispose]();
  await collector[Symbol.asyncDispose]();
});

async function entryOf(sent: Promise<{ readonly headers: Headers }>) {
  const id = (await sent).headers.get("x-amz-request-id");
  const find = () => collector.entries().find(({ requestID }) => requestID === id);
  await until(() => find() !== undefined);
  return find();
}

test("entries have MinIO's fields and names, and health checks have none", async () => {
  const { endpoint, accessKey } = s3.gateway;
  await fetch(`${endpoint}/minio/health/live`);
  expect(await entryOf(s3.send("PUT", "/data/a%20b", "hello", { "user-agent": "tester" }))).toMatchObject({
    version: "1",
    deploymentid: s3.gateway.clusterId(),
    trigger: "incoming",
    api: { name: "PutObject", bucket: "data", object: "a b", status: "OK", statusCode: 200, rx: 5, tx: 0 },
    remotehost: "127.0.0.1",
    userAgent: "tester",
    requestPath: "/data/a b",
    requestHost: new URL(endpoint).host,
    requestHeader: { "Content-Length": "5", Authorization: expect.stringContaining(`Credential=${accessKey}/`) },
    responseHeader: { ETag: "5d41402abc4b2a76b9719d911017c592" },
    accessKey,
  });
  expect(await entryOf(s3.send("GET", "/data?prefix=a"))).toMatchObject({
    api: { name: "ListObjectsV1" },
    requestQuery: { prefix: "a" },
  });
  const batch = "<Delete><Object><Key>one</Key></Object><Object><Key>two</Key></Object></Delete>";
  expect((await entryOf(s3.send("POST", "/data?delete", batch))).api).toMatchObject({
    name: "DeleteMultipleObjects",
    objects: [{ objectName: "one" }, { objectName: "two" }],
  });
  expect((await entryOf(s3.send("GET", "/minio/admin/v3/info"))).api.name).toBe("ServerInfo");
  expect(await entryOf(fetch(`${endpoint}/data/a%20b`))).toMatchObject({
    api: { name: "GetObject", status: "Forbidden" },
    qdfs: { error: "AccessDenied", reason: expect.any(String) },
  });
  expect(collector.text()).not.toContain("health");
  expect(new Set(collector.posts.map(({ authorization }) => authorization))).toEqual(new Set(["as it is"]));
});

test("a session names its parent, and a wrong signature is not put down to the key's owner", async () => {
  const { accessKey } = s3.gateway;
  const body = "Action=AssumeRole&Version=2011-06-15";
  const asked = s3.as(s3.gateway).send("POST", "/", { body, service: "sts", signsBody: true });
  const wrongKey = s3.as({ accessKey, secretKey: "wrong" });
  expect(await entryOf(asked)).toMatchObject({ api: { name: "AssumeRole", statusCode: 200 }, accessKey });
  const text = await (await asked).text();
  const [key = "", secretKey = "", token = ""] = ["AccessKeyId", "SecretAccessKey", "SessionToken"].map(
    (name) => new RegExp(`<${name}>([^<]+)`).exec(text)?.[1],
  );
  const session = s3.as({ accessKey: key, secretKey, token });
  expect(await entryOf(session.send("GET", "/data"))).toMatchObject({ accessKey: key, parentUser: accessKey });
  const refused = await entryOf(wrongKey.send("POST", "/", { body, service: "sts", signsBody: true }));
  expect(refused).toMatchObject({ api: { name: "AssumeRole" }, qdfs: { refusedKey: accessKey } });
  expect(refused.accessKey).toBeUndefined();
  for (const secret of [secretKey, token]) expect(collector.text()).not.toContain(secret);
});

test("neither listeners nor collectors get a secret, wherever a request has it", async () => {
  const heard: RequestDetails[] = [];
  const stop = s3.gateway.authority().requestLog?.listen((details) => void heard.push(details));
  const { endpoint, accessKey, secretKey } = s3.gateway;
  const SECRET = "hush-hush";
  const root = s3.as(s3.gateway);
  const customerKey = Buffer.alloc(32, 7);
  const keyHeaders = (prefix: string) => ({
    [`${prefix}-algorithm`]: "AES256",
    [`${prefix}-key`]: customerKey.toString("base64"),
    [`${prefix}-key-md5`]: createHash("md5").update(customerKey).digest("base64"),
  });
  const link = root.presign("GET", "/data/page");
  const signature = new URL(link).searchParams.get("X-Amz-Signature") ?? "";
  const form = new FormData();
  const conditions = [{ bucket: "data" }, ["eq", "$x-amz-meta-token", SECRET]];
  const policy = btoa(JSON.stringify({ expiration: "2100-01-01T00:00:00Z", conditions }));
  const fields = { AWSAccessKeyId: accessKey, signature: createHmac("sha1", secretKey).update(policy).digest("base64") };
  for (const [name, value] of Object.entries({ key: "form", policy, ...fields })) form.set(name, value);
  form.set("file", new Blob([SECRET]), "file");
  const requests = [
    () => s3.send("PUT", "/data/page", SECRET, { "x-amz-meta-a": SECRET, "x-amz-tagging": `a=${SECRET}` }),
    () => s3.send("GET", "/data/page", "", { cookie: `a=${SECRET}`, "x-api-key": SECRET, "proxy-authorization": SECRET }),
    () => s3.send("PUT", "/data/moved", "", { "x-amz-website-redirect-location": link }),
    () => s3.send("GET", "/data/moved"),
    () => s3.send("PUT", "/data/sealed", SECRET, keyHeaders("x-amz-server-side-encryption-customer")),
    () =>
      s3.send("PUT", "/data/copy", "", {
        "x-amz-copy-source": `/data/page?token=${SECRET}`,
        ...keyHeaders("x-amz-copy-source-server-side-encryption-customer"),
      }),
    () => s3.send("PUT", "/data?tagging", `<${SECRET}>`),
    () => fetch(link, { headers: { referer: link.replace("//", `//anna:${SECRET}@`) } }),
    () => fetch(`${link}&response-content-type=changed`),
    () => fetch(link.replaceAll("&", "&amp;")),
    () => fetch(link.replace(/\?.*/, encodeURIComponent)),
    () => fetch(link.replace(/(?<=\?).*/, encodeURIComponent)),
    () => fetch(`${endpoint}/data/page?access_token=${SECRET}`, { headers: { authorization: `Bearer ${SECRET}` } }),
    () => fetch(`${endpoint}/?Action=AssumeRoleWithLDAPIdentity&LDAPUsername=a&LDAPPassword=${SECRET}`, { method: "POST" }),
    () => fetch(`${endpoint}/?Action=AssumeRoleWithWebIdentity&WebIdentityToken=${SECRET}`, { method: "POST" }),
    () => fetch(`${endpoint}/data`, { method: "POST", body: form }),
    () => s3.as({ accessKey, secretKey: "wrong" }).send("GET", "/data/page", { headers: { "x-amz-meta-a": SECRET } }),
    () => s3.as({ accessKey: SECRET, secretKey: accessKey }).send("GET", "/data/page"),
    () => s3.as({ accessKey, secretKey, token: SECRET }).send("GET", "/data/page"),
  ];
  for (const request of requests) await entryOf(request());
  stop?.();
  await entryOf(s3.send("GET", "/data"));

  expect(heard).toHaveLength(requests.length);
  expect(heard.find(({ minioName }) => minioName === "PostPolicyBucket")?.reason).toContain("Policy Condition failed");
  expect(heard.find(({ error }) => error === "SignatureDoesNotMatch")?.errorBody).toMatch(/<\/Message><\/Error>$/);
  const shown = JSON.stringify(heard) + collector.text();
  for (const secret of [SECRET, signature, secretKey, policy, customerKey.toString("base64")])
    expect(shown).not.toContain(secret);
  expect(shown).not.toMatch(/Signature=[\da-f]{64}/);
});

test("calls of the web console have entries without its cookie and the password", async () => {
  const { gateway } = s3;
  const addresses = s3.client.map.nodes.map(({ grpc }) => grpc);
  const page = await serveSharedPage({ runtime: realRuntime("warn"), addresses, host: "127.0.0.1", port: 0, gateway });
  const body = new URLSearchParams({ accessKey: gateway.accessKey, secretKey: gateway.secretKey });
  const signIn = fetch(`${page.link}/api/sign-in`, { method: "POST", body, headers: { origin: page.link } });
  const cookie = (await signIn).headers.get("set-cookie")?.split(";")[0] ?? "";
  await s3.send("PUT", "/data/shown", "text");
  expect(await entryOf(fetch(`${page.link}/api/content?path=/data/shown`, { headers: { cookie } }))).toMatchObject({
    api: { name: "GetObject", bucket: "data", object: "shown", tx: 4 },
    accessKey: gateway.accessKey,
    qdfs: { api: "console" },
  });
  expect((await entryOf(signIn)).api.name).toBe("POST sign-in");
  await page.drain();
  for (const secret of [cookie.split("=")[1] ?? "", gateway.secretKey]) expect(collector.text()).not.toContain(secret);
});

test("a gateway that stops sends its last entries first", async () => {
  const second = await s3.serve();
  const id = (await fetch(`${second.endpoint}/data`)).headers.get("x-amz-request-id") ?? "none";
  await second.drain();
  expect(collector.text()).toContain(id);
});

test("a spool returns its own lines in the order of their files, and leaves other files alone", async () => {
  const directory = newDir();
  let nowMs = 9;
  writeFileSync(join(directory, "other.http.log"), "{}\n");
  const { random } = realRuntime("quiet");
  await lineSpool(directory, "other", () => 1, random).add(["x\n"]);
  const spool = lineSpool(directory, "_", () => nowMs++, random);
  await spool.add(["a\n", "b\n"]);
  await spool.add(["c\n"]);
  expect(await spool.count()).toBe(3);
  for (const lines of [["a\n", "b\n"], ["c\n"]]) {
    const oldest = await spool.oldest();
    expect(oldest).toMatchObject({ lines, missing: 0 });
    await oldest?.remove();
  }
  expect([await spool.oldest(), readdirSync(directory).length]).toEqual([undefined, 2]);
});
