/** Buckets without a trash, and what is left when a bucket is deleted, through a real gateway. */
import { afterAll, beforeAll, expect, spyOn, test } from "bun:test";
import { realRuntime } from "../../../src/adapters/runtime/runtime.ts";
import { Client } from "../../../src/client/client.ts";
import { Buckets } from "../../../src/frontends/buckets/buckets.ts";
import { ServedS3 } from "./served.ts";

const VERSIONING = "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>";
const OBJECT_LOCK = "<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled></ObjectLockConfiguration>";
const RULE = { id: "", arn: "arn:minio:sqs::index:webhook", events: [], prefix: "", suffix: "", since: "" };

let s3: ServedS3;
let buckets: Buckets;

beforeAll(async () => {
  s3 = await ServedS3.start();
  buckets = new Buckets(s3.client, realRuntime("quiet"));
});

afterAll(async () => {
  await s3[Symbol.asyncDispose]();
});

const turnTrashOff = (name: string) => buckets.change(name, () => ({ hasNoTrash: true }), "");

test("a bucket without a trash gets neither versioning, object lock nor notifications", async () => {
  await s3.send("PUT", "/cache");
  await turnTrashOff("cache");
  const refused = await s3.send("PUT", "/cache?versioning", VERSIONING);
  expect([refused.status, refused.xml?.textOf("Code")]).toEqual([409, "InvalidBucketState"]);
  expect(refused.xml?.textOf("Message")).toContain("qdfs bucket set cache --trash on");
  expect((await s3.send("PUT", "/cache?object-lock", OBJECT_LOCK)).xml?.textOf("Code")).toBe("InvalidBucketState");
  await expect(buckets.change("cache", () => ({ notifications: [RULE] }), "")).rejects.toThrow("cannot have notifications");
  await buckets.change("cache", () => ({ publicRead: true }), "");
  expect(await buckets.require("cache")).toMatchObject({ hasNoTrash: true, versioned: [], notifications: [], publicRead: true });
});

test("a bucket that has one of them, or had versioning, keeps its trash", async () => {
  const needs = {
    "has or had versioning": { versioned: [{ fromMs: 1, toMs: 2 }] },
    "has object lock": { versioned: [{ fromMs: 1 }], objectLock: {} },
    "has notifications": { notifications: [RULE] },
  };
  for (const [why, settings] of Object.entries(needs)) {
    const name = why.replaceAll(" ", "-");
    await s3.send("PUT", `/${name}`);
    await buckets.change(name, () => settings, "");
    await expect(turnTrashOff(name)).rejects.toThrow(`A bucket that ${why} must keep its trash`);
  }
});

test("the uploads of a bucket end with it, and those of others stay", async () => {
  const begin = async (bucket: string) => {
    await s3.send("PUT", `/${bucket}`);
    return (await s3.send("POST", `/${bucket}/big?uploads`)).xml?.textOf("UploadId");
  };
  const open = async (bucket: string) => (await s3.send("GET", `/${bucket}?uploads`)).xml?.all("Upload").length;
  const [id] = [await begin("gone"), await begin("gone-not")];
  expect((await s3.send("DELETE", "/gone")).status).toBe(204);
  await s3.send("PUT", "/gone");
  expect([await open("gone"), await open("gone-not")]).toEqual([0, 1]);
  expect((await s3.send("PUT", `/gone/big?partNumber=1&uploadId=${id}`, "part")).xml?.textOf("Code")).toBe("NoSuchUpload");
});

test("an object that is overwritten in the middle of a request is not reported as missing", async () => {
  await buckets.create("busy", "", false, { hasNoTrash: true });
  const uploadId = (await s3.send("POST", "/busy/copy?uploads")).xml?.textOf("UploadId");
  const source = { "x-amz-copy-source": "/busy/table" };
  const requests = [
    ["GET", "/busy/table", { range: "bytes=-2" }, /^(ld|ew)$/],
    ["GET", "/busy/table?partNumber=1", {}, /^(old|new)$/],
    ["GET", "/busy/table?versionId=null", {}, /^(old|new)$/],
    ["PUT", "/busy/copy", source, /<CopyObjectResult/],
    ["PUT", "/busy/copy", { ...source, "x-amz-checksum-algorithm": "SHA1" }, /<ChecksumSHA1>/],
    ["PUT", `/busy/copy?partNumber=1&uploadId=${uploadId}`, source, /<CopyPartResult/],
  ] as const;
  const { get } = Client.prototype;
  let isDue = false;
  using _ = spyOn(Client.prototype, "get").mockImplementation(async function (this: Client, path, options) {
    if (path !== "/busy/table" || !isDue) return await get.call(this, path, options);
    isDue = false;
    // The overwrite comes after the request has learned the number of the version.
    const found = options?.version ? undefined : await get.call(this, path, options);
    // A DataNode keeps a few versions until it has read the bucket's settings.
    do await s3.client.put(path, Buffer.from("new"));
    while ((await s3.client.versions(path)).length > 1);
    return found ?? (await get.call(this, path, options));
  });
  for (const [method, path, headers, expected] of requests) {
    await s3.send("PUT", "/busy/table", "old");
    isDue = true;
    expect((await s3.send(method, path, "", headers)).text).toMatch(expected);
    expect(isDue).toBe(false);
  }
  await s3.send("DELETE", "/busy/table");
  expect((await s3.send("PUT", "/busy/copy", "", source)).xml?.textOf("Code")).toBe("NoSuchKey");
});
