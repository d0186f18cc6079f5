/** Compares the records of webhooks and listeners with those of a real MinIO, and runs the programs that depend on them. */

import { expect, test } from "bun:test";
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { uriEncoded } from "../../../../src/core/base/uri.ts";
import { type Access, send } from "../../../host/minio/requests.ts";
import { builtBinary, readLines, until } from "../../../support/harness.ts";
import { LONG } from "../../../support/long.ts";
import { RELEASE_0_4_0, releaseOf } from "../../../support/old-release.ts";
import { launch, ROOT_KEY } from "../../../support/qdfs-server.ts";
import { S3Caller } from "../../../support/s3-caller.ts";
import { temporaryDirs } from "../../../support/temporary-dirs.ts";
import { installClients } from "../clients/install.ts";
import { startMinio } from "./server.ts";

const newDir = temporaryDirs();
const EVENTS = ["Created", "Removed", "Accessed"].map((kind) => `s3:Object${kind}:*`);
const NAMES = ["a b", "a+b", "a%20b", "dir/year=2026/café 😀", "!'()*~,;:@$", '&<>"?#'];

function receiver(tls = undefined) {
  const bodies = [];
  const fetch = async (request: Request): Promise<Response> => {
    const text = await request.text();
    if (text) bodies.push(JSON.parse(text));
    return new Response();
  };
  const server = Bun.serve({ hostname: "127.0.0.1", port: 0, fetch, tls });
  const variables = { MINIO_NOTIFY_WEBHOOK_ENABLE_APP: "on", MINIO_NOTIFY_WEBHOOK_ENDPOINT_APP: server.url.href };
  return { bodies, variables, url: server.url.href, [Symbol.asyncDispose]: () => server.stop(true) };
}

async function notifyingBucket(store: Access, bucket: string, headers = {}): Promise<void> {
  await send(store, "PUT", bucket, { headers });
  const rule = `<Id>mine</Id><Queue>arn:minio:sqs::APP:webhook</Queue>${EVENTS.map((name) => `<Event>${name}</Event>`).join("")}`;
  const body = `<NotificationConfiguration><QueueConfiguration>${rule}</QueueConfiguration></NotificationConfiguration>`;
  expect((await send(store, "PUT", bucket, { query: "notification=", body })).status).toBe(200);
}

/** Appends to `records` until the server ends. */
async function listen(store: Access, bucket: string, event: string, records): Promise<void> {
  const path = `/${bucket}?events=${uriEncoded(event)}&ping=1`;
  const answer = await new S3Caller(store).send("GET", path, { signsBody: true });
  expect(answer.status).toBe(200);
  readLines(answer.body, (line) => records.push(...(JSON.parse(line).Records ?? []))).catch(() => {});
}

/** Causes every kind of event, and returns what the webhook and the listener got for each. */
async function eventsOf(store: Access, bodies, bucket: "plain" | "locked" | "suspended") {
  await notifyingBucket(store, bucket, bucket === "locked" ? { "x-amz-bucket-object-lock-enabled": "true" } : {});
  const suspended = "<VersioningConfiguration><Status>Suspended</Status></VersioningConfiguration>";
  if (bucket === "suspended") await send(store, "PUT", bucket, { query: "versioning=", body: suspended });
  const Statement = [{ Effect: "Allow", Principal: "*", Action: "s3:PutObject", Resource: `arn:aws:s3:::${bucket}/*` }];
  await send(store, "PUT", bucket, { query: "policy=", body: JSON.stringify({ Version: "2012-10-17", Statement }) });
  const heard = [];
  await Promise.all(EVENTS.map((event) => listen(store, bucket, event, heard)));
  const posted = () => bodies.filter(({ Key }) => Key.startsWith(`${bucket}/`));
  const events = {};
  const step = async (title: string, method: string, key: string, options = {}, access = store): Promise<void> => {
    const at = Object.keys(events).length;
    const answer = await send(access, method, key ? `${bucket}/${key}` : bucket, options);
    expect(answer.status, `${title}: ${answer.text()}`).toBeLessThan(300);
    await until(() => heard.length > at && posted().length > at, `${title} is reported`);
    events[`${bucket}: ${title}`] = { webhook: posted()[at], listener: heard[at] };
  };
  const text = { body: "content", headers: { "content-type": "text/plain" } };
  if (bucket === "plain") for (const name of NAMES) await step(`put ${name}`, "PUT", name, text);
  const headers = {
    ...text.headers,
    "x-amz-meta-my-room": "4",
    "cache-control": "no-cache",
    "content-disposition": "inline",
    "content-encoding": "identity",
    "content-language": "de",
    expires: "Fri, 01 Jan 2100 00:00:00 GMT",
    "x-amz-tagging": "a=b",
    "x-amz-storage-class": "REDUCED_REDUNDANCY",
    ...(bucket === "locked" && { "x-amz-object-lock-legal-hold": "ON" }),
  };
  await step("headers", "PUT", "headers", { ...text, headers });
  await step("empty", "PUT", "empty", { ...text, body: "" });
  await step("anonymous", "PUT", "x y", text, { endpoint: store.endpoint });
  await step("get", "GET", "x y");
  await step("range", "GET", "x y", { headers: { range: "bytes=1-2" } });
  await step("head", "HEAD", "x y");
  await step("copy", "PUT", "copy", { headers: { "x-amz-copy-source": `/${bucket}/x%20y` } });
  const begun = await send(store, "POST", `${bucket}/parts`, { query: "uploads=", headers: text.headers });
  const query = `uploadId=${/<UploadId>(.*?)</.exec(begun.text())[1]}`;
  const part = await send(store, "PUT", `${bucket}/parts`, { query: `partNumber=1&${query}`, body: "part" });
  const parts = `<Part><PartNumber>1</PartNumber><ETag>${part.headers.get("etag")}</ETag></Part>`;
  await step("multipart", "POST", "parts", { query, body: `<CompleteMultipartUpload>${parts}</CompleteMultipartUpload>` });
  await step("form", "POST", "", signedForm(bucket), { endpoint: store.endpoint });
  await step("delete", "DELETE", "x y");
  await step("batch delete", "POST", "", { query: "delete=", body: "<Delete><Object><Key>copy</Key></Object></Delete>" });
  return events;
}

function signedForm(bucket: string) {
  const date = new Date().toISOString().replace(/[-:]|\.\d+/g, "");
  const scope = [date.slice(0, 8), "us-east-1", "s3", "aws4_request"];
  const fields = {
    key: "form",
    "content-type": "text/plain",
    "x-amz-algorithm": "AWS4-HMAC-SHA256",
    "x-amz-credential": [ROOT_KEY.accessKey, ...scope].join("/"),
    "x-amz-date": date,
  };
  const conditions = Object.entries({ bucket, ...fields }).map(([name, value]) => ["eq", `$${name}`, value]);
  const policy = btoa(JSON.stringify({ expiration: new Date(Date.now() + 3_600_000), conditions }));
  const hmac = (key, text) => new Bun.CryptoHasher("sha256", key).update(text).digest();
  const signature = [...scope, policy].reduce(hmac, `AWS4${ROOT_KEY.secretKey}`).toString("hex");
  const parts = Object.entries({ ...fields, policy, "x-amz-signature": signature, 'file"; filename="f': "content" }).map(
    ([name, value]) => `--edge\r\nContent-Disposition: form-data; name="${name}"\r\n\r\n${value}\r\n`,
  );
  return { body: `${parts.join("")}--edge--\r\n`, headers: { "content-type": "multipart/form-data; boundary=edge" } };
}

/** The fields whose values differ between any two servers, and the form that both must have. */
const FORMS = {
  eventTime: /^[\d-]{10}T[\d:]{8}\.\d{3}Z$/,
  sequencer: /^[\dA-F]{16}$/,
  versionId: /^[\da-f-]{18,}$/,
  "x-minio-deployment-id": /./,
  "x-minio-origin-endpoint": /^http:\/\/127\.0\.0\.1:\d+$/,
};

/** The fields that qdfs leaves empty or omits, as docs/reference/notifications.md lists them. */
const EMPTY = /x-amz-(request-id|id-2)$|\.listener\..*(sourceIPAddress|host|userAgent|origin-endpoint)$/;
const OMITTED = /\.listener\..*object-lock|(copy|multipart|form|delete)\..*responseElements\.content-length$/;
/** The values that only qdfs reports: who has signed a form, and the null version after two kinds of requests. */
const ADDED = /form\..*principalId$|suspended: (copy|batch delete)\..*versionId$/;

function fieldsOf(value, path = "", name = ""): [string, unknown][] {
  if (typeof value !== "object") return [[path, FORMS[name]?.test(value) ? "valid" : value]];
  return Object.entries(value).flatMap(([key, inner]) => fieldsOf(inner, `${path}.${key}`, key));
}

test.if(LONG)("webhooks and listeners get MinIO's records, field by field", async () => {
  await using theirs = receiver();
  await using ours = receiver();
  await using minio = await startMinio(newDir(), { ...ROOT_KEY, variables: theirs.variables });
  await using qdfs = await launch(newDir(), [], builtBinary(), ours.variables);
  await qdfs.ready;
  const all = async (store: Access, { bodies }) =>
    fieldsOf(await Promise.all((["plain", "locked", "suspended"] as const).map((bucket) => eventsOf(store, bodies, bucket))));
  const [reference, actual] = await Promise.all([all(minio, theirs), all(qdfs, ours)]);
  const expected = reference.flatMap(([path, value]) => (OMITTED.test(path) ? [] : [[path, EMPTY.test(path) ? "" : value]]));
  const compared = (fields) => Object.fromEntries(fields.filter(([path]) => !ADDED.test(path)));
  expect(compared(actual)).toEqual(compared(expected));
});

test.if(LONG)("mc mirror --watch --remove copies odd names, and deletes the right one", async () => {
  const mc = join(await installClients(), "mc");
  await using qdfs = await launch(newDir());
  await qdfs.ready;
  const copy = newDir();
  const put = (name: string) => send(qdfs, "PUT", `data/${name}`, { body: name });
  await send(qdfs, "PUT", "data");
  const MC_HOST_own = qdfs.endpoint.replace("//", `//${qdfs.accessKey}:${qdfs.secretKey}@`);
  const env = { HOME: newDir(), PATH: process.env.PATH, MC_HOST_own, MC_UPDATE: "off" };
  await using _mirror = Bun.spawn([mc, "mirror", "--watch", "--remove", "own/data", copy], { env, stdout: "ignore" });
  // The first copy can come from mc's initial listing. A later one shows that it listens.
  for (const stage of ["listed", "heard"]) {
    const hasArrived = () => readdirSync(copy).some((name) => name.startsWith(stage));
    await until(
      async () => (await put(`${stage}-${Date.now()}`)) && hasArrived(),
      `mc has copied an object that it has ${stage}`,
    );
  }
  const missing = () => NAMES.filter((name) => !existsSync(join(copy, name)));
  for (const name of NAMES) await put(name);
  await until(() => missing().length === 0, "all objects are copied");
  for (const name of NAMES) expect(readFileSync(join(copy, name), "utf8")).toBe(name);
  await send(qdfs, "DELETE", "data/a b");
  await until(() => missing().length > 0, "a copy is deleted");
  expect(missing()).toEqual(["a b"]);
});

test.if(LONG)("the format of 0.4.0 stays until it is switched, and the store remembers the choice", async () => {
  await using hook = receiver();
  const [root, old] = [newDir(), releaseOf(RELEASE_0_4_0.commit)];
  const run = async (binary: string, ...flags: string[]) => {
    await using server = await launch(root, flags, binary, hook.variables);
    await server.ready;
    await notifyingBucket(server, "data");
    const name = `data/${crypto.randomUUID()}`;
    await send(server, "PUT", name, { body: "1" });
    const body = () => hook.bodies.find(({ Key }) => Key === name);
    await until(() => body() !== undefined, "the webhook is notified");
    return body().Records[0].eventSource;
  };
  expect(await run(old)).toBe("aws:s3");
  expect(await run(builtBinary())).toBe("aws:s3");
  expect(await run(builtBinary(), "--webhook-format", "minio")).toBe("minio:s3");
  expect(await run(builtBinary())).toBe("minio:s3");
  expect(await run(builtBinary(), "--webhook", `APP=${hook.url}`)).toBe("aws:s3");
});

test.if(LONG)("all gateways trust a webhook's certificate once it is in certs/CAs", async () => {
  const [root, certs] = [newDir(), newDir()];
  const subject = ["-subj", "/CN=app", "-addext", "subjectAltName=IP:127.0.0.1"];
  await Bun.$`openssl req -x509 -newkey rsa:2048 -nodes -keyout key -out cert ${subject}`.cwd(certs).quiet();
  const [cert, key] = ["cert", "key"].map((name) => readFileSync(join(certs, name), "utf8"));
  await using hook = receiver({ cert, key });
  mkdirSync(join(certs, "CAs", "..data"), { recursive: true });
  writeFileSync(join(certs, "CAs", "notes"), "no certificate");
  const start = () => launch(root, ["--certs-dir", certs, "--gateways", "2"], builtBinary(), hook.variables);
  {
    await using server = await start();
    await server.ready;
    await notifyingBucket(server, "data");
    await send(server, "PUT", "data/a", { body: "1" });
    await until(() => /notifications are waiting.*self.signed certificate/.test(server.log()), "the certificate is refused");
    expect(server.log()).toContain("has no certificate in PEM format");
    expect(hook.bodies).toEqual([]);
  }
  writeFileSync(join(certs, "CAs", "app.crt"), cert);
  await using server = await start();
  await server.ready;
  await Promise.all(Array.from({ length: 20 }, () => send(server, "GET", "data/a")));
  await until(() => hook.bodies.length >= 21, "the write and all reads are reported");
  expect(hook.bodies.every(({ Records }) => Records[0].eventSource === "minio:s3")).toBe(true);
});
