/** The record of each request, in the access log and in the audit log. */
import { expect, test } from "bun:test";
import { readdirSync, readFileSync, renameSync } from "node:fs";
import { join } from "node:path";
import { FakeRuntime } from "../../../src/adapters/runtime/fake-runtime.ts";
import { realRuntime } from "../../../src/adapters/runtime/runtime.ts";
import { openAccessLog } from "../../../src/adapters/storage/files/access-log-file.ts";
import { serveUpS3 } from "../../../src/cli/serve/up-s3.ts";
import { Buckets } from "../../../src/frontends/buckets/buckets.ts";
import { runLogged } from "../../../src/frontends/console/requests/logged-request.ts";
import { serveSharedPage } from "../../../src/frontends/console/serve.ts";
import { RequestLog, requestLogMetrics, STRANGERS_PER_SEC_MAX } from "../../../src/frontends/s3/log/request-log.ts";
import { newRecord } from "../../../src/frontends/s3/log/request-record.ts";
import { LONG } from "../../support/long.ts";
import { temporaryDirs } from "../../support/temporary-dirs.ts";
import { Visitor } from "../console/shared-console.ts";
import { ServedS3 } from "./served.ts";

const REVOKED = "QDFS0123456789ABCDEF";
const newDir = temporaryDirs();
const linesIn = (text: string) =>
  text
    .split("\n")
    .slice(0, -1)
    .map((line) => JSON.parse(line));

test.if(LONG)("each request has one line without secrets, and changes and refusals are audited", async () => {
  const file = join(newDir(), "access.log");
  const runtime = realRuntime("warn");
  const options = { accessLog: { file, sizeBytesMax: 2 ** 20 }, trustedProxies: ["127.0.0.1"], buckets: [] };
  const addresses: string[] = [];
  await using s3 = await ServedS3.start({}, (admin) => {
    addresses.push(admin);
    return serveUpS3(runtime, admin, 0, options);
  });
  const { gateway } = s3;
  const { accessKey, secretKey } = gateway;
  const deny = { Sid: "Keep", Effect: "Deny", Principal: "*", Action: "s3:DeleteObject", Resource: "arn:aws:s3:::data/kept" };
  const proxied = { "x-forwarded-for": "192.0.2.7" };
  await s3.send("PUT", "/data");
  await s3.send("PUT", "/data?policy", JSON.stringify({ Version: "2012-10-17", Statement: [deny] }));
  const put = await s3.send("PUT", "/data/a%0Ab", "hello", proxied);
  await s3.send("GET", "/data/a%0Ab");
  await s3.send("POST", "/data?delete", "<Delete><Object><Key>kept</Key></Object><Object><Key>gone</Key></Object></Delete>");
  await s3.send(
    "PUT",
    "/minio/admin/v3/add-canned-policy?name=keep",
    JSON.stringify({ Statement: [{ ...deny, Principal: undefined }] }),
  );
  await s3.send("PUT", "/minio/admin/v3/set-user-status?accessKey=nobody&status=disabled");
  await s3.send("OPTIONS", "/data/kept");
  for (const wrong of [{ secretKey: "wrong" }, { accessKey: secretKey }, { accessKey: REVOKED }]) {
    s3.gateway = { ...gateway, ...wrong };
    await s3.send("GET", "/data/kept");
  }
  const page = await serveSharedPage({ runtime, addresses, host: "127.0.0.1", port: 0, gateway });
  const post = (call: string, body = "", cookie = "") =>
    fetch(`${page.link}/api/${call}`, { method: "POST", body, headers: { ...proxied, origin: page.link, cookie } });
  await post("sign-in", `accessKey=${accessKey}&secretKey=wrong`);
  const signedIn = await post("sign-in", new URLSearchParams({ accessKey, secretKey }).toString());
  const cookie = signedIn.headers.get("set-cookie")?.split(";")[0] ?? "";
  const download = async (call: string) => (await fetch(`${page.link}/api/${call}`, { headers: { cookie } })).bytes();
  await download("content?path=/data/a%0Ab");
  const zip = await download("zip?path=/data");
  await post("remove-files", JSON.stringify([{ path: "/data/a\nb" }]), cookie);
  await post("create-group?name=team", JSON.stringify({ policy: "keep" }), cookie);
  await post("sign-out", "", cookie);
  const refusal = await download("content?path=/data/kept");
  await page.drain();

  const text = readFileSync(file, "utf8");
  const [user, client, requestId] = ["s3-of-up", "192.0.2.7", put.headers.get("x-amz-request-id")];
  expect(text).not.toContain(secretKey);
  expect(linesIn(text)).toMatchObject([
    { operation: "CreateBucket", client: "127.0.0.1" },
    { operation: "PutBucketPolicy" },
    { operation: "PutObject", client, accessKey, user, bucket: "data", key: "a\nb", status: 200, receivedBytes: 5, requestId },
    { operation: "GetObject", sentBytes: 5 },
    { operation: "DeleteObjects", statement: { Sid: "Keep" } },
    { api: "admin", operation: "add-canned-policy", target: "keep", changes: "added policy keep", user, status: 200 },
    { operation: "set-user-status", status: 404, error: "XMinioAdminNoSuchUser" },
    { operation: "Preflight" },
    { operation: "GetObject", accessKey, status: 403, error: "SignatureDoesNotMatch" },
    { status: 403 },
    { accessKey: REVOKED, error: "InvalidAccessKeyId" },
    { api: "console", operation: "POST sign-in", client, accessKey, status: 401 },
    { operation: "POST sign-in", user, status: 200 },
    { operation: "GET content", user, sentBytes: 5 },
    { operation: "GET zip", sentBytes: zip.length, objects: [{ bucket: "data", key: "a\nb" }] },
    { operation: "POST remove-files", user, objects: [{ bucket: "data", key: "a\nb" }] },
    { operation: "POST create-group", changes: "added group team (+policy keep)" },
    { operation: "POST sign-out", user },
    { operation: "GET content", key: "kept", status: 401, sentBytes: refusal.length },
  ]);
  const entries = await Array.fromAsync(s3.client.audit(0, () => {}));
  for (const expected of [
    { what: "s3:PutObject", who: user, from: client, accessKey, requestId, outcome: "done" },
    { what: "s3:DeleteObjects", path: "/data/kept", outcome: "ACCESS_DENIED", reason: expect.stringContaining("Keep") },
    { what: "s3:DeleteObjects", path: "/data/gone", outcome: "done" },
    { what: "s3:GetObject", who: "", accessKey, outcome: "SignatureDoesNotMatch" },
    { what: "console:GET content", who: "", path: "/data/kept", outcome: "ACCESS_DENIED" },
    { what: "console:POST create-group added group team (+policy keep)", who: user },
    { what: "put", path: "users", who: user },
    { what: "console:POST remove-files", who: user, from: client, path: "/data/a\nb" },
  ])
    expect(entries).toContainEqual(expect.objectContaining(expected));
  expect(entries.filter(({ what, outcome }) => what === "s3:GetObject" && outcome === "done")).toEqual([]);
  await expect(s3.client.auditSender(0)({ requests: [], dropped: 1 })).rejects.toMatchObject({ code: "ACCESS_DENIED" });
});

test.if(LONG)("the logs name each change and its new value", async () => {
  const [file, runtime, addresses] = [join(newDir(), "access.log"), realRuntime("warn"), [] as string[]];
  await using s3 = await ServedS3.start({}, (admin) => {
    addresses.push(admin);
    return serveUpS3(runtime, admin, 0, { accessLog: { file, sizeBytesMax: 2 ** 20 } });
  });
  const buckets = new Buckets(s3.client, runtime);
  await buckets.create("vault", "test", true);
  const versionId = (await s3.send("PUT", "/vault/a", "old")).headers.get("x-amz-version-id");
  await s3.send("PUT", "/vault/a", "new");
  const page = await serveSharedPage({ runtime, addresses, host: "127.0.0.1", port: 0, gateway: s3.gateway });
  const { headers } = await new Visitor(page.link).trySignIn(s3.gateway.accessKey, s3.gateway.secretKey);
  const root = new Visitor(page.link, headers.get("set-cookie")?.split(";")[0]);
  await root.call("GET content", { path: "/vault/a", version: "1" });
  for (const status of ["ON", "OFF"]) await root.call("POST legal-hold", { path: "/vault/a", current: "2", status });
  await root.call("POST public", { path: "/vault/", public: "on" });
  await root.call("POST change-bucket", { name: "vault", public: "none", quota: "1 MiB" });
  await root.call("POST cors-rule", { name: "vault" }, { origins: "https://example.com", methods: "GET" });
  await root.call("POST create-user", { name: "anna" }, { secretKey: "never-logged", path: "vault", level: "read" });
  await root.call("POST bucket-policy", { name: "vault" }, { text: "never-logged" });
  await s3.send("PUT", "/vault/a?legal-hold", "<LegalHold><Status>ON</Status></LegalHold>");
  await s3.send("PUT", "/vault/b", "", { "x-amz-object-lock-legal-hold": "ON" });
  await s3.send("PUT", "/vault/c", "", { "x-amz-tagging": "patient=never-logged" });
  await s3.send(
    "PUT",
    "/vault/c?tagging",
    "<Tagging><TagSet><Tag><Key>ward</Key><Value>never-logged</Value></Tag></TagSet></Tagging>",
  );
  await root.call("POST tags", { path: "/vault/c", current: "1" }, [["bed", "never-logged"]]);
  await root.call("POST change-user", { name: "anna" }, { "add-policy": "readwrite" });
  for (const forMs of [3_600_000, 0]) await buckets.change("vault", () => ({ keep: { forMs, isOwn: true } }), "test");
  await page.drain();

  const changes = [
    { s3Operation: "PutObjectLegalHold", value: "status=ON" },
    { s3Operation: "PutObjectLegalHold", value: "status=OFF" },
    { s3Operation: "PutBucketPolicy", value: "public=on" },
    { s3Operation: "PutBucketPolicy", value: 'public=none quota="1 MiB"' },
    { s3Operation: "PutBucketCors", value: expect.stringContaining("https://example.com") },
    { value: "path=vault level=read" },
    { value: "Status=ON" },
    { value: "object-lock-legal-hold=ON" },
    { value: 'tags=["patient"]' },
    { value: "TagSet(Tag(Key=ward))" },
    { value: 'tags=["bed"]' },
    { value: "add-policy=readwrite" },
  ];
  const text = readFileSync(file, "utf8");
  expect(text).not.toContain("never-logged");
  expect(linesIn(text).filter(({ value }) => value)).toMatchObject([{ s3Operation: "GetObject", versionId }, ...changes]);
  const entries = await Array.fromAsync(s3.client.audit(0, () => {}));
  expect(entries.filter(({ via, value }) => via && value)).toMatchObject(changes);
  const [kept, ended] = entries.filter(({ path }) => path === "bucket /vault").slice(-2);
  expect(kept.value).toContain("keep=1h");
  expect(ended.value).toStartWith("public=none versions=on trash=on keep=off quota=1048576");
});

test("a download from the web console that breaks off has one line, with the bytes that were sent", async () => {
  const [runtime, client, lines] = [new FakeRuntime(), new AbortController(), [] as string[]];
  const log = new RequestLog(runtime, { access: async (text) => void lines.push(text) });
  const request = new Request("http://localhost/api/content", { signal: client.signal });
  const endless = new Response(new ReadableStream({ pull: (controller) => controller.enqueue(new Uint8Array(7)) }));
  const response = await runLogged({ log, runtime, responseTo: Response.error }, request, "10.0.0.1", async () => endless);
  const reader = response.body?.getReader();
  await reader?.read();
  client.abort();
  await reader?.cancel();
  await log.flush();
  expect(linesIn(lines.join(""))).toMatchObject([{ status: 200, sentBytes: 7, error: "IncompleteResponse" }]);
});

test("what a flood of strangers or a full disk leaves out is counted", async () => {
  let [text, isFull] = ["", true];
  const access = async (lines: string) => {
    if (isFull) throw new Error("the disk is full");
    text += lines;
  };
  const log = new RequestLog(new FakeRuntime(), { access });
  const refused = { ...newRecord("s3", "GET", "10.0.0.1"), status: 403, key: "k".repeat(5_000) };
  for (let count = 0; count < 500; count++) log.write(refused, 0);
  expect(requestLogMetrics(log)).toContain(`qdfs_s3_log_dropped_total{log="access"} ${500 - STRANGERS_PER_SEC_MAX}\n`);
  for (let count = 0; count < 9_500; count++) log.write({ ...refused, who: "user:anna" }, 0);
  await log.flush();
  isFull = false;
  await log.flush();
  expect(text.length).toBeLessThan(9 * 2 ** 20);
  expect(linesIn(text).reduce((sum, { dropped = 1 }) => sum + dropped, 0)).toBe(10_000);
});

test("the file is rotated within its size, and is created again when another program has moved it", async () => {
  const dir = newDir();
  const file = join(dir, "log");
  const append = openAccessLog({ file, sizeBytesMax: 20 });
  for (const letter of "abcdefghijkl") await append(`${letter}\n`);
  const texts = readdirSync(dir)
    .sort()
    .map((name) => readFileSync(join(dir, name), "utf8"));
  expect(texts).toEqual(["k\nl\n", "i\nj\n", "g\nh\n", "e\nf\n", "c\nd\n"]);
  renameSync(file, join(dir, "moved"));
  await append("m\n");
  expect(readFileSync(file, "utf8")).toBe("m\n");
  expect(() => openAccessLog({ file: dir, sizeBytesMax: 20 })).toThrow("not a regular file");
});
