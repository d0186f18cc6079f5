/** Buckets that resolve keys with leading slashes as MinIO does. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import { realRuntime } from "../../../src/adapters/runtime/runtime.ts";
import { applyOptions, parseOptions } from "../../../src/frontends/buckets/bucket-options.ts";
import { Buckets } from "../../../src/frontends/buckets/buckets.ts";
import { checkOptions } from "../../../src/frontends/buckets/check-options.ts";
import { createForMinio, LEVEL_NOTICE } from "../../../src/frontends/buckets/leading-slashes.ts";
import { RemoteSource } from "../../../src/frontends/s3/mirror/source.ts";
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

const fromMinio = (name: string) => createForMinio({ client: s3.client, buckets, by: "" }, name, (text) => said.push(text));
const read = async (path: string) => (await s3.send("GET", path)).text;
const deletionOf = (key: string) => `<Delete><Object><Key>${key}</Key></Object></Delete>`;

async function keysIn(bucket: string) {
  return (await s3.send("GET", `/${bucket}`)).xml?.all("Contents").map((one) => one.textOf("Key"));
}

test("only a new bucket gets the setting, and the new store level is reported once", async () => {
  expect([said, s3.client.map.storeLevel]).toEqual([[LEVEL_NOTICE], 5]);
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
