/** What web pages, browsers and people need of a gateway. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import { S3Client } from "bun";
import { realRuntime } from "../../../src/adapters/runtime/runtime.ts";
import { Buckets } from "../../../src/frontends/buckets/buckets.ts";
import { ServedS3 } from "./served.ts";

let s3: ServedS3;

beforeAll(async () => {
  s3 = await ServedS3.start();
});

afterAll(async () => {
  await s3[Symbol.asyncDispose]();
});

/** What somebody without an access key gets. */
async function visit(path: string): Promise<string> {
  const answer = await fetch(`${s3.gateway.endpoint}${path}`);
  const text = await answer.text();
  return `${answer.status} ${/<Code>(.*)<\/Code>/.exec(text)?.[1] ?? text}`;
}

test("a website's addresses can have parameters that S3 does not know", async () => {
  await s3.client.makeDirectory("/site");
  await new Buckets(s3.client, realRuntime("warn")).change("site", () => ({ publicRead: true }), "");
  await s3.client.put("/site/index.html", Buffer.from("the page"));
  for (const path of ["/site/", "/site/?utm_source=mail", "/site/index.html?v=2"]) expect(await visit(path)).toBe("200 the page");
  for (const path of [
    "/site/?list-type=2",
    "/site/index.html?versionId=null",
    "/site/index.html?response-expires=0",
    "/site",
    "/",
  ])
    expect(await visit(path)).toBe("403 AccessDenied");
});

test("a load balancer can ask whether a gateway is up, without an access key", async () => {
  expect(await visit("/.healthz")).toBe("200 ok\n");
  expect(await visit("/.healthz/other")).toBe("403 AccessDenied");
});

test("a request to follow the events of all buckets gets no listing", async () => {
  const { status, xml } = await s3.send("GET", "/?events=s3%3AObjectCreated%3A%2A");
  expect([status, xml?.textOf("Code")]).toEqual([501, "NotImplemented"]);
});

test("answers about an object say which version is meant, and what is guaranteed", async () => {
  await s3.send("PUT", "/facts");
  const facts = async (method: string) => {
    const { headers } = await s3.send(method, "/facts/a", method === "PUT" ? "text" : undefined);
    return [headers.get("x-qdfs-version"), headers.get("x-qdfs-guarantee")];
  };
  for (const method of ["PUT", "GET", "HEAD"]) expect(await facts(method)).toEqual(["1", "linearizable"]);
  expect(await facts("DELETE")).toEqual(["2", "linearizable"]);
});

test("all other answers say what is guaranteed, and which version is meant if they are about one", async () => {
  await s3.send("PUT", "/others");
  await s3.send("PUT", "/others/a", "text");
  const upload = (await s3.send("POST", "/others/b?uploads")).xml?.textOf("UploadId");
  const tags = "<Tagging><TagSet><Tag><Key>colour</Key><Value>blue</Value></Tag></TagSet></Tagging>";
  const answers: Readonly<Record<string, string>> = {
    "GET /": "linearizable",
    "GET /others": "linearizable",
    "GET /others?versions": "linearizable",
    "GET /others?uploads": "linearizable",
    "HEAD /others": "eventual",
    "GET /others?versioning": "eventual",
    "PUT /others/a?tagging": "linearizable 1",
    "GET /others/a?tagging": "linearizable 1",
    "GET /others/a?attributes": "linearizable 1",
    [`PUT /others/b?uploadId=${upload}&partNumber=1`]: "linearizable",
    [`GET /others/b?uploadId=${upload}`]: "linearizable",
    [`DELETE /others/b?uploadId=${upload}`]: "linearizable",
  };
  const found: Record<string, string> = {};
  for (const request of Object.keys(answers)) {
    const [method = "", target = ""] = request.split(" ");
    const body = method === "PUT" ? tags : undefined;
    const { headers } = await s3.send(method, target, body, { "x-amz-object-attributes": "ETag" });
    found[request] = ["x-qdfs-guarantee", "x-qdfs-version"].flatMap((name) => headers.get(name) ?? []).join(" ");
  }
  expect(found).toEqual(answers);
});

test("a web page can create and delete a bucket", async () => {
  const origin = { Origin: "http://files.example" };
  expect((await s3.send("PUT", "/pages", "", origin)).status).toBe(200);
  expect((await s3.send("DELETE", "/pages", "", origin)).status).toBe(204);
});

test("a bucket that was made by putting a file stays when its last object is deleted", async () => {
  await s3.client.put("/notes/a", Buffer.from("text"));
  expect((await s3.send("DELETE", "/notes/a")).status).toBe(204);
  // Another gateway remembers nothing.
  expect(await new Buckets(s3.client, realRuntime("warn")).require("notes")).toMatchObject({ publicRead: false });
});

test("an object that was uploaded in parts has the address that the client knows", async () => {
  await s3.send("PUT", "/parts");
  const begun = await s3.send("POST", "/parts/a%20b/c?uploads");
  const upload = `/parts/a%20b/c?uploadId=${begun.xml?.textOf("UploadId")}`;
  const etag = (await s3.send("PUT", `${upload}&partNumber=1`, "text")).headers.get("etag");
  const parts = `<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>${etag}</ETag></Part></CompleteMultipartUpload>`;
  const location = async (headers = {}) => (await s3.send("POST", upload, parts, headers)).xml?.textOf("Location");
  const address = `${s3.gateway.endpoint}/parts/a%20b/c`;
  expect(await location()).toBe(address);
  expect(await location({ "x-forwarded-proto": "https" })).toBe(address.replace("http:", "https:"));
});

test("only the buckets and objects that a client means are listed and deleted", async () => {
  for (const bucket of ["tmp-1", "tmp-2", "keep"]) await s3.send("PUT", `/${bucket}`);
  const { xml } = await s3.send("GET", "/?prefix=tmp-");
  expect(xml?.first("Buckets")?.children.map((bucket) => bucket.textOf("Name"))).toEqual(["tmp-1", "tmp-2"]);
  await s3.send("PUT", "/keep/a", "text");
  const some = "<Delete><Object><Key>a</Key><LastModifiedTime>2020-01-01T00:00:00Z</LastModifiedTime></Object></Delete>";
  expect((await s3.send("POST", "/keep?delete", some)).xml?.textOf("Code")).toBe("NotImplemented");
  expect((await s3.send("GET", "/keep/a")).text).toBe("text");
});

test("programs can go on with the region that they used with another service", async () => {
  const { endpoint, accessKey: accessKeyId, secretKey: secretAccessKey } = s3.gateway;
  const access = { endpoint, accessKeyId, secretAccessKey, region: "garage", bucket: "abroad" };
  await s3.send("PUT", "/abroad");
  await new S3Client(access).write("a", "text");
  expect(await new S3Client({ ...access, region: "eu-central-1" }).file("a").text()).toBe("text");
});

test("an error says what is not supported, because clients show only its message", async () => {
  const message = async (...request: Parameters<ServedS3["send"]>) => (await s3.send(...request)).xml?.textOf("Message");
  await s3.send("PUT", "/any");
  expect(await message("PUT", "/any/a", "", { "x-amz-acl": "log-delivery-write" })).toBe(
    "qdfs does not support x-amz-acl: log-delivery-write. The ACLs are private and public-read. A bucket policy can grant more.",
  );
  expect(await message("PUT", "/any/a", "", { "x-amz-write-offset-bytes": "1" })).toBe(
    "qdfs does not support x-amz-write-offset-bytes in this request.",
  );
  expect(await message("PUT", "/any?replication")).toBe("qdfs does not support PUT /bucket?replication.");
});

test("a connection can be used again after a form was refused", async () => {
  await s3.send("PUT", "/forms");
  const body = new FormData();
  for (const name of ["key", "file"]) body.append(name, "a");
  const refused = await fetch(`${s3.gateway.endpoint}/forms`, { method: "POST", body });
  expect([refused.status, await refused.text()]).toEqual([403, expect.stringContaining("AccessDenied")]);
  expect((await s3.send("HEAD", "/forms")).status).toBe(200);
});
