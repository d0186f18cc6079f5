/** Buckets that resolve keys with leading slashes as MinIO does. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import { realRuntime } from "../../../src/adapters/runtime/runtime.ts";
import { newToken } from "../../../src/cli/locations/new-token.ts";
import { warnOfChangedKeys } from "../../../src/cli/output/access-warnings.ts";
import { applyOptions, parseOptions } from "../../../src/frontends/buckets/bucket-options.ts";
import { Buckets } from "../../../src/frontends/buckets/buckets.ts";
import { checkOptions } from "../../../src/frontends/buckets/check-options.ts";
import { createForMinio } from "../../../src/frontends/buckets/leading-slashes.ts";
import { importUsers } from "../../../src/frontends/iam/gains/import-users.ts";
import { describeAccess } from "../../../src/frontends/iam/gains/report.ts";
import { UserAdministration } from "../../../src/frontends/iam/users/administration.ts";
import { explainAccess } from "../../../src/frontends/s3/gateway/explain.ts";
import { RemoteSource } from "../../../src/frontends/s3/mirror/source.ts";
import { RemoteBucket } from "../../../src/frontends/s3-client/remote-bucket.ts";
import { signV2 } from "../../../src/frontends/s3-protocol/signature-v2.ts";
import { patientClient } from "../../support/patient-client.ts";
import { SharedConsole } from "../console/shared-console.ts";
import { ServedS3 } from "./served.ts";

let s3: ServedS3;
let buckets: Buckets;
const said: string[] = [];

beforeAll(async () => {
  s3 = await ServedS3.start();
  buckets = new Buckets(s3.client, realRuntime("warn"));
  await s3.send("PUT", "/usual");
  await Promise.all(["moved", "guarded", "mixed"].map(fromMinio));
});

afterAll(() => s3[Symbol.asyncDispose]());

const fromMinio = (name: string) => createForMinio({ buckets, by: "" }, name, (text) => said.push(text));
const read = async (path: string) => (await s3.send("GET", path)).text;
const deletionOf = (key: string) => `<Delete><Object><Key>${key}</Key></Object></Delete>`;

async function keysIn(bucket: string) {
  return (await s3.send("GET", `/${bucket}`)).xml?.all("Contents").map((one) => one.textOf("Key"));
}

test("only a new bucket gets the setting", async () => {
  expect(said).toEqual([]);
  await fromMinio("usual");
  expect(said.at(-1)).toContain("qdfs bucket set usual --leading-slashes drop");
  for (const key of ["/a", "a"]) await s3.send("PUT", `/usual/${key}`, key);
  expect(await keysIn("usual")).toEqual(["/a", "a"]);
});

test.each([
  ["/a", "a"],
  ["///b/c", "b/c"],
  ["/d//e/", "d/e/"],
  ["f//g", "f//g"],
  ["/", "/"],
])("the key %s names the object %s", async (sent, stored) => {
  await s3.send("PUT", `/moved/${sent}`);
  expect([await keysIn("moved"), (await s3.send("HEAD", `/moved/${sent}`)).status]).toEqual([[stored], 200]);
  await s3.send("DELETE", `/moved/${sent}`);
  expect(await keysIn("moved")).toEqual([]);
});

test("each side of a copy follows its own bucket, and a bulk deletion reports the stored key", async () => {
  await s3.send("PUT", "/usual//source", "text");
  await s3.send("PUT", "/moved//copy", "", { "x-amz-copy-source": "usual//source" });
  await s3.send("PUT", "/usual//back", "", { "x-amz-copy-source": "/moved/%2Fcopy" });
  expect([await read("/moved/copy"), await read("/usual//back")]).toEqual(["text", "text"]);
  const { xml } = await s3.send("POST", "/moved?delete", deletionOf("/copy"));
  expect([xml?.first("Deleted")?.textOf("Key"), await keysIn("moved")]).toEqual(["copy", []]);
});

test("a copy source can have both a leading slash and a plus sign for a space", async () => {
  await s3.send("PUT", "/moved/a%20b", "spaced");
  await s3.send("PUT", "/usual/spaced", "", { "x-amz-copy-source": "moved//a+b" });
  expect(await read("/usual/spaced")).toBe("spaced");
});

test("the change feed reports the setting to mirrors", async () => {
  const options = { ...s3.gateway, endpoint: new URL(s3.gateway.endpoint), runtime: realRuntime("warn") };
  const feeds = await Promise.all(["moved", "usual"].map((bucket) => new RemoteSource({ ...options, bucket }).changes("")));
  expect(feeds.map((feed) => feed?.dropsLeadingSlashes)).toEqual([true, false]);
});

test("a multipart upload can use both spellings", async () => {
  const id = (await s3.send("POST", "/moved//large?uploads")).xml?.textOf("UploadId");
  const etag = (await s3.send("PUT", `/moved/large?partNumber=1&uploadId=${id}`, "part")).headers.get("etag");
  const parts = `<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>${etag}</ETag></Part></CompleteMultipartUpload>`;
  await s3.send("POST", `/moved//large?uploadId=${id}`, parts);
  expect(await read("/moved/large")).toBe("part");
});

test("policies see the key without its slashes", async () => {
  for (const key of ["open/a", "private/a"]) await s3.send("PUT", `/guarded/${key}`, key);
  const common = { Principal: "*", Action: ["s3:GetObject", "s3:PutObject", "s3:DeleteObject"] };
  const Statement = [
    { ...common, Effect: "Allow", Resource: "arn:aws:s3:::guarded/*" },
    { ...common, Effect: "Deny", Resource: "arn:aws:s3:::guarded/private/*" },
  ];
  await s3.send("PUT", "/guarded?policy", JSON.stringify({ Statement }));
  const anybody = s3.as(undefined);
  const attempts = async (key: string) => {
    const form = new FormData();
    form.set("key", key);
    form.set("file", new Blob(["form"]));
    const posted = await fetch(`${s3.gateway.endpoint}/guarded`, { method: "POST", body: form });
    return [
      posted.headers.get("location")?.split("/guarded/")[1] ?? posted.status,
      (await anybody.send("GET", `/guarded/${key}`)).status,
      (await s3.send("PUT", "/guarded/copy", "", { "x-amz-copy-source": `guarded/${key}` })).status,
      (await s3.send("POST", "/guarded?delete", deletionOf(key))).xml?.first("Error")?.textOf("Code"),
    ];
  };
  expect(await attempts("/open/a")).toEqual(["open/a", 200, 200, undefined]);
  expect(await attempts("/private/a")).toEqual([403, 403, 403, "AccessDenied"]);
  expect([await keysIn("guarded"), await read("/guarded/copy")]).toEqual([["copy", "private/a"], "form"]);
});

test("a signature and a form's condition apply to the key as it was sent", async () => {
  const { endpoint, accessKey: AWSAccessKeyId, secretKey } = s3.gateway;
  const conditions = [{ bucket: "moved" }, ["starts-with", "$key", "/inbox/"]];
  const policy = btoa(JSON.stringify({ expiration: "2200-01-01T00:00:00Z", conditions }));
  const post = async (key: string) => {
    const body = new FormData();
    const fields = { key, AWSAccessKeyId, policy, signature: signV2(secretKey, policy), file: new Blob(["form"]) };
    for (const [name, value] of Object.entries(fields)) body.set(name, value);
    return (await fetch(`${endpoint}/moved`, { method: "POST", body })).status;
  };
  expect(await Promise.all(["/inbox//a", "/inbox/../b", "//inbox/c", "/other"].map(post))).toEqual([204, 204, 403, 403]);
  expect((await keysIn("moved")).filter((key) => key.includes("inbox"))).toEqual(["inbox/../b", "inbox/a"]);
  const Signature = signV2(secretKey, "GET\n\n\n9999999999\n/moved//inbox/a");
  const query = new URLSearchParams({ AWSAccessKeyId, Expires: "9999999999", Signature });
  const get = async (key: string) => (await fetch(`${endpoint}/moved/${key}?${query}`)).status;
  expect(await Promise.all(["/inbox/a", "inbox/a", "//inbox/a"].map(get))).toEqual([200, 403, 403]);
});

test("invalid input does not show a stranger which buckets exist", async () => {
  for (const rest of ["/a?versionId=wrong", "/a?uploadId=wrong", `/${"a".repeat(5_000)}`, "/a%00"]) {
    const statusIn = async (bucket: string) => (await s3.as(undefined).send("GET", `/${bucket}/${rest}`)).status;
    expect(await statusIn("moved"), rest.slice(0, 20)).toBe(await statusIn("missing"));
  }
  expect((await s3.send("DELETE", "/moved//a?versionId=wrong")).status).toBe(400);
});

test("the setting is refused while it would end a Deny of the bucket's policy", async () => {
  await s3.send("PUT", "/denying");
  const checkWith = async (...keys: string[]) => {
    const Resource = keys.map((key) => `arn:aws:s3:::denying/${key}`);
    const Statement = { Effect: "Deny", Principal: "*", Action: "s3:GetObject", Resource };
    await s3.send("PUT", "/denying?policy", JSON.stringify({ Statement }).replaceAll("/", "\\/"));
    await checkOptions(s3.client, "denying", await buckets.requireCurrent("denying"), parseOptions({ leadingSlashes: "drop" }));
  };
  expect(await checkWith("/private/*").catch(String)).toContain('"arn:aws:s3:::denying//private/*"');
  await checkWith("/private/*", "private/*", "a//b");
});

test("an upload that began before the setting can be continued and aborted", async () => {
  await s3.send("PUT", "/uploading");
  const id = (await s3.send("POST", "/uploading//a?uploads")).xml?.textOf("UploadId");
  await applyOptions(buckets, "uploading", parseOptions({ leadingSlashes: "drop" }), "");
  expect((await s3.send("PUT", `/uploading//a?partNumber=1&uploadId=${id}`, "part")).status).toBe(200);
  await s3.send("DELETE", `/uploading//a?uploadId=${id}`);
  expect(await read("/uploading?uploads")).not.toContain(id);
});

test("a mirror or an import does not take an object for its deleted namesake with a slash", async () => {
  await fromMinio("renamed");
  for (const key of ["a", "/kept"]) await s3.client.put(`/renamed/${key}`, Buffer.from(key));
  await s3.send("PUT", "/renamed/empty");
  const endpoint = new URL(s3.gateway.endpoint);
  const remote = new RemoteBucket({ ...s3.gateway, endpoint, bucket: "renamed", runtime: realRuntime("quiet") });
  await Array.fromAsync(remote.list("", false));
  expect(await Promise.all(["/a", "/empty", "a", "/kept"].map((key) => remote.has(key)))).toEqual([false, false, true, true]);
});

test("only a token that may create the bucket creates it for MinIO's data", async () => {
  await using secure = await SharedConsole.start("secure");
  for (const [name, role, prefix, mayCreate] of [
    ["reads", "reader", "/new", false],
    ["edits", "editor", "/new", false],
    ["elsewhere", "writer", "/other", false],
    ["inside", "writer", "/new/folder", false],
    ["writes", "writer", "/new", true],
  ]) {
    const { token } = await newToken(secure.s3.client, [secure.address], { name, role, prefixes: [prefix], untilMs: 0 });
    const client = await patientClient({ addresses: [token] });
    const parts = { client, buckets: new Buckets(client, realRuntime("quiet")), by: "" };
    const refusal = await createForMinio(parts, "new", () => {}).catch(({ code }) => code);
    await client.close();
    expect(refusal, name).toBe(mayCreate ? undefined : "ACCESS_DENIED");
  }
});

test("an object that another writer has stored with its slash is not confused with its namesake", async () => {
  for (const key of ["/a", "a"]) await s3.client.put(`/mixed/${key}`, Buffer.from(key));
  expect(await read("/mixed//a")).toBe("/a");
  await s3.send("DELETE", "/mixed//a");
  expect(await keysIn("mixed")).toEqual(["a"]);
});

test("the setting is refused while an object has such a key, and its old versions stay within reach", async () => {
  await buckets.create("earlier", "", false, { versioned: [{ fromMs: 0 }] });
  const idAfter = async (method: string, body = "") =>
    (await s3.send(method, "/earlier//a", body)).headers.get("x-amz-version-id");
  const options = parseOptions({ leadingSlashes: "drop" });
  const check = async () => await checkOptions(s3.client, "earlier", await buckets.requireCurrent("earlier"), options);
  const old = await idAfter("PUT", "old");
  expect(await check().catch((error) => error)).toMatchObject({ code: "WRONG_STATE", details: { keys: ["/a"] } });
  const marker = await idAfter("DELETE");
  await check();
  await applyOptions(buckets, "earlier", options, "");
  const current = await idAfter("PUT", "new");
  expect([await read(`/earlier//a?versionId=${old}`), await read(`/earlier//a?versionId=${current}`)]).toEqual(["old", "new"]);
  for (const id of [old, marker]) await s3.send("DELETE", `/earlier//a?versionId=${id}`);
  expect((await read("/earlier?versions")).match(/<Key>.*?</g)).toEqual(["<Key>a<"]);
});

test("an import and the setting name the user who gains access, and `user can` agrees with the gateway", async () => {
  const [{ client }, runtime] = [s3, realRuntime("quiet")];
  const lifecycle = ["/", "tmp/"].map((prefix, id) => ({ id: `rule${id}`, prefix, tags: {}, expireAfterMs: 86_400_000 }));
  await buckets.create("app", "", false, { lifecycle });
  await client.put("/app/private/a", Buffer.from("a"));
  const users = new UserAdministration(client, runtime);
  const Statement = Object.entries({ Allow: "app/*", Deny: "app//private/*" }).map(([Effect, path]) => ({
    Effect,
    Action: "s3:GetObject",
    Resource: `arn:aws:s3:::${path}`,
  }));
  await users.putPolicy("most", JSON.stringify({ Statement }));
  const guest = await users.add("guest", { policies: ["most"] });
  const file = await users.export();
  await users.remove("guest");
  const gain = "the user guest gains access to the bucket app: read in some cases";
  const imported = async (dryRun: boolean) =>
    describeAccess((await importUsers({ client, runtime, by: "" }, file, { dryRun })).access);
  expect([await imported(true), await imported(false), await imported(false)]).toEqual([[gain], [gain], []]);

  const ask = () => explainAccess(client, runtime, { accessKey: "guest", action: "GetObject", resource: "app//private/a" });
  expect(await ask()).toMatchObject({ isAllowed: false });
  const warnings: string[] = [];
  const drop = () => applyOptions(buckets, "app", { dropsSlashes: true }, "");
  await warnOfChangedKeys(client, { warning: (line) => warnings.push(line) }, "app", drop);
  expect(warnings).toEqual([gain, expect.stringContaining('rule "rule0" for the prefix "/" matches no new object')]);
  expect(await ask()).toMatchObject({ isAllowed: true });
  expect(await (await s3.as(guest).send("GET", "/app//private/a")).text()).toBe("a");
});
