/** Object lock, lifecycle rules and quotas of buckets, through a real gateway. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import { realRuntime } from "../../../src/adapters/runtime/runtime.ts";
import { bucketName } from "../../../src/core/base/register-name.ts";
import { SETTINGS_KNOWN_MS } from "../../../src/core/limits.ts";
import { Buckets } from "../../../src/frontends/buckets/buckets.ts";
import { xml } from "../../../src/frontends/s3-protocol/xml.ts";
import { ServedS3 } from "./served.ts";

const WITH_LOCK = { "x-amz-bucket-object-lock-enabled": "true" };
const BYPASS = { "x-amz-bypass-governance-retention": "true" };
const HOUR_MS = 3_600_000;
const inHours = (hours: number) => new Date(Date.now() + hours * HOUR_MS).toISOString();
const lock = (mode: string, until: string) => ({ "x-amz-object-lock-mode": mode, "x-amz-object-lock-retain-until-date": until });
const retention = (mode: string, until: string) =>
  `<Retention><Mode>${mode}</Mode><RetainUntilDate>${until}</RetainUntilDate></Retention>`;

let s3: ServedS3;

beforeAll(async () => {
  s3 = await ServedS3.start();
  await Promise.all(["locked", "defaults"].map((bucket) => s3.send("PUT", `/${bucket}`, "", WITH_LOCK)));
  await s3.send("PUT", "/plain");
});

afterAll(async () => {
  await s3[Symbol.asyncDispose]();
});

/** The status of an answer, and its error code if it has one. */
async function send(...request: Parameters<ServedS3["send"]>): Promise<string> {
  const { status, xml } = await s3.send(...request);
  return [status, xml?.textOf("Code")].filter((one) => one !== undefined).join(" ");
}

/** Puts an object, and returns the path of the new version. */
async function put(path: string, headers: Readonly<Record<string, string>> = {}): Promise<string> {
  const answer = await s3.send("PUT", path, "text", headers);
  return `${path}?versionId=${answer.headers.get("x-amz-version-id")}`;
}

test("a locked version stays until its time has come, and nobody can shorten that", async () => {
  const until = inHours(1);
  const version = await put("/locked/a", lock("COMPLIANCE", until));
  const { headers } = await s3.send("HEAD", "/locked/a");
  expect([headers.get("x-amz-object-lock-mode"), headers.get("x-amz-object-lock-retain-until-date")]).toEqual([
    "COMPLIANCE",
    until,
  ]);
  expect(await send("DELETE", version, "", BYPASS)).toBe("403 AccessDenied");
  expect(await send("PUT", `${version}&retention`, "<Retention/>", BYPASS)).toBe("403 AccessDenied");
  const later = inHours(2);
  expect(await send("PUT", `${version}&retention`, retention("COMPLIANCE", later))).toBe("200");
  expect((await s3.send("GET", "/locked/a?retention")).xml?.textOf("RetainUntilDate")).toBe(later);
  // A delete marker removes nothing.
  expect(await send("DELETE", "/locked/a")).toBe("204");
  expect((await s3.send("GET", version)).text).toBe("text");
});

test("in governance mode, a client can ignore the lock if it says so", async () => {
  const versions = await Promise.all(["b", "c", "d"].map((key) => put(`/locked/${key}`, lock("GOVERNANCE", inHours(1)))));
  const [one = "", two = "", three = ""] = versions;
  expect([await send("DELETE", one), await send("DELETE", one, "", BYPASS)]).toEqual(["403 AccessDenied", "204"]);
  const change = (headers = {}) => send("PUT", `${two}&retention`, "<Retention/>", headers);
  expect([await change(), await change(BYPASS), await send("DELETE", two)]).toEqual(["403 AccessDenied", "200", "204"]);
  const many = `<Delete><Object><Key>d</Key><VersionId>${three.split("=")[1]}</VersionId></Object></Delete>`;
  expect((await s3.send("POST", "/locked?delete", many)).text).toContain("<Code>AccessDenied</Code>");
  expect((await s3.send("POST", "/locked?delete", many, BYPASS)).text).toContain("<Deleted>");
});

test("a legal hold stays until somebody ends it", async () => {
  const version = await put("/locked/held", { "x-amz-object-lock-legal-hold": "ON" });
  expect(await send("DELETE", version, "", BYPASS)).toBe("403 AccessDenied");
  expect((await s3.send("GET", `${version}&legal-hold`)).xml?.textOf("Status")).toBe("ON");
  expect(await send("GET", `${version}&retention`)).toBe("404 NoSuchObjectLockConfiguration");
  await s3.send("PUT", `${version}&legal-hold`, "<LegalHold><Status>OFF</Status></LegalHold>");
  expect(await send("DELETE", version)).toBe("204");
});

test("whatever way an object is written, it gets the bucket's default lock, or its own", async () => {
  const rule = "<Rule><DefaultRetention><Mode>GOVERNANCE</Mode><Years>2</Years></DefaultRetention></Rule>";
  const configuration = `<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled>${rule}</ObjectLockConfiguration>`;
  expect(await send("PUT", "/defaults?object-lock", configuration)).toBe("200");
  expect((await s3.send("GET", "/defaults?object-lock")).text).toContain(rule);
  const own = lock("COMPLIANCE", inHours(1));
  const complete = async (key: string, headers: Readonly<Record<string, string>>) => {
    const id = (await s3.send("POST", `/defaults/${key}?uploads`, "", headers)).xml?.textOf("UploadId");
    const { headers: part } = await s3.send("PUT", `/defaults/${key}?uploadId=${id}&partNumber=1`, "text");
    const parts = `<Part><PartNumber>1</PartNumber><ETag>${part.get("etag")}</ETag></Part>`;
    await s3.send("POST", `/defaults/${key}?uploadId=${id}`, `<CompleteMultipartUpload>${parts}</CompleteMultipartUpload>`);
  };
  await put("/defaults/put");
  await put("/defaults/own-put", own);
  await put("/defaults/copy", { "x-amz-copy-source": "/defaults/own-put" });
  await put("/defaults/own-copy", { "x-amz-copy-source": "/defaults/put", ...own });
  await complete("parts", {});
  await complete("own-parts", own);
  for (const key of ["put", "copy", "parts"]) {
    const { headers } = await s3.send("HEAD", `/defaults/${key}`);
    expect([key, headers.get("x-amz-object-lock-mode")]).toEqual([key, "GOVERNANCE"]);
    const until = Date.parse(headers.get("x-amz-object-lock-retain-until-date") ?? "");
    expect(until).toBeGreaterThan(Date.now() + 729 * 24 * HOUR_MS);
    const { headers: locked } = await s3.send("HEAD", `/defaults/own-${key}`);
    expect([key, locked.get("x-amz-object-lock-mode")]).toEqual([key, "COMPLIANCE"]);
  }
});

test("object lock needs versioning, and keeps it on", async () => {
  const suspended = "<VersioningConfiguration><Status>Suspended</Status></VersioningConfiguration>";
  expect(await send("PUT", "/locked?versioning", suspended)).toBe("409 InvalidBucketState");
  const enabled = "<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled></ObjectLockConfiguration>";
  expect(await send("PUT", "/plain?object-lock", enabled)).toBe("409 InvalidBucketState");
  expect(await send("GET", "/plain?object-lock")).toBe("404 ObjectLockConfigurationNotFoundError");
  expect(await send("PUT", "/plain/a", "text", lock("GOVERNANCE", inHours(1)))).toBe("400 InvalidRequest");
  expect(await send("PUT", "/locked/past", "text", lock("GOVERNANCE", inHours(-1)))).toBe("400 InvalidArgument");
});

test("lifecycle rules are stored where the DataNodes read them", async () => {
  expect(await send("GET", "/plain?lifecycle")).toBe("404 NoSuchLifecycleConfiguration");
  const rule = "<Rule><ID>a</ID><Prefix>tmp/</Prefix><Status>Enabled</Status><Expiration><Days>1</Days></Expiration></Rule>";
  expect(await send("PUT", "/plain?lifecycle", `<LifecycleConfiguration>${rule}</LifecycleConfiguration>`)).toBe("200");
  expect((await s3.send("GET", "/plain?lifecycle")).text).toContain("<ID>a</ID><Prefix>tmp/</Prefix><Status>");
  const stored = async () => JSON.parse(Buffer.from((await s3.client.read(bucketName("/plain"))).bytes).toString());
  expect((await stored()).lifecycle).toEqual([
    { id: "a", isOldForm: true, prefix: "tmp/", tags: {}, expireAfterMs: 24 * HOUR_MS },
  ]);
  expect(await send("DELETE", "/plain?lifecycle")).toBe("204");
  expect((await stored()).lifecycle).toEqual([]);
});

test("a write that would take a bucket over its quota is refused", async () => {
  await s3.client.makeDirectory("/small");
  await s3.client.put("/small/a", Buffer.alloc(600));
  await new Buckets(s3.client, realRuntime("warn")).change("small", () => ({ quotaBytes: 1_000 }), "");
  expect(await send("PUT", "/small/b", "x".repeat(401))).toBe("403 QuotaExceeded");
  expect(await send("PUT", "/small/b", "", { "x-amz-copy-source": "/small/a" })).toBe("403 QuotaExceeded");
  const id = (await s3.send("POST", "/small/b?uploads")).xml?.textOf("UploadId");
  expect(await send("PUT", `/small/b?uploadId=${id}&partNumber=1`, "x".repeat(401))).toBe("403 QuotaExceeded");
  expect(await send("PUT", "/small/b", "x".repeat(400))).toBe("200");
});

test("in a bucket that keeps its versions, the quota counts all of them", async () => {
  expect(await send("PUT", "/kept")).toBe("200");
  await new Buckets(s3.client, realRuntime("warn")).change("kept", () => ({ versioned: [{ fromMs: 0 }] }), "");
  for (let count = 0; count < 3; count += 1) expect(await send("PUT", "/kept/a", "x".repeat(400))).toBe("200");
  await new Buckets(s3.client, realRuntime("warn")).change("kept", () => ({ quotaBytes: 1_500 }), "");
  await Bun.sleep(2 * SETTINGS_KNOWN_MS); // gateways know the settings for a while
  expect(await send("PUT", "/kept/a", "x".repeat(400))).toBe("403 QuotaExceeded");
});

test("a gateway shows at once the tags, CORS rules and encryption that were set or removed through another", async () => {
  await using own = await ServedS3.start({}, undefined, { isEncrypted: true });
  const [writing, reading] = [own.gateway, await own.serve()];
  const through = async (gateway, ...request: Parameters<ServedS3["send"]>) => {
    own.gateway = gateway;
    return (await own.send(...request)).status;
  };
  await through(writing, "PUT", "/shared");
  const documents = {
    tagging: xml("Tagging", { TagSet: { Tag: { Key: "team", Value: "web" } } }),
    cors: xml("CORSConfiguration", { CORSRule: { AllowedOrigin: "*", AllowedMethod: "GET" } }),
    encryption: xml("ServerSideEncryptionConfiguration", {
      Rule: { ApplyServerSideEncryptionByDefault: { SSEAlgorithm: "AES256" } },
    }),
  };
  for (const [name, document] of Object.entries(documents)) {
    const path = `/shared?${name}`;
    const shown = [await through(reading, "GET", path)];
    await through(writing, "PUT", path, document);
    shown.push(await through(reading, "GET", path));
    await through(writing, "DELETE", path);
    shown.push(await through(reading, "GET", path));
    expect([name, ...shown]).toEqual([name, 404, 200, 404]);
  }
  await writing.drain();
});
