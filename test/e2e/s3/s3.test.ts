/** S3 clients on real gateways. The signatures are made by Bun's own client. */

import { afterAll, beforeAll, expect, test } from "bun:test";
import { S3Client } from "bun";
import type { LocalCluster } from "../../../src/tools/local-cluster.ts";
import { judge } from "../../../src/verify/check/judge.ts";
import { bytesOf, putText, startCluster, startSmallCluster, textOf, until } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";
import { NodeFailures } from "../../support/node-failures.ts";
import { S3Gateway } from "../../support/s3-gateway.ts";
import { recordRequests } from "../s3-history.ts";

const LARGE_BYTES = 12 * 1024 * 1024 + 5;
let cluster: LocalCluster;
let gateways: readonly [S3Gateway, S3Gateway];

beforeAll(async () => {
  cluster = await startSmallCluster();
  gateways = [await S3Gateway.start(cluster), await S3Gateway.start(cluster)];
  await cluster.ok(["mkdir", "/photos"]);
});

afterAll(async () => {
  for (const gateway of gateways) await gateway[Symbol.asyncDispose]();
  await cluster.stop();
});

test("S3 clients and qdfs see each other's files", async () => {
  const photos = gateways[0].bucket("photos");
  await photos.write("summer/a b+ü.txt", "from S3", { type: "text/plain" });
  expect(await textOf(cluster, "/photos/summer/a b+ü.txt")).toBe("from S3");
  await putText(cluster, "/photos/summer/b.txt", "from qdfs");
  expect(await photos.file("summer/b.txt").text()).toBe("from qdfs");
  const { contents = [] } = await photos.list({ prefix: "summer/" });
  expect(contents.map(({ key, size }) => [key, size])).toEqual([
    ["summer/a b+ü.txt", 7],
    ["summer/b.txt", 9],
  ]);
  await photos.delete("summer/b.txt");
  expect((await cluster.run(["cat", "/photos/summer/b.txt"])).exit).toBe(3);
});

test("a name that no file system could have is kept exactly", async () => {
  const odd = ["a//b", "e\u0301", "\u00e9", "dir/", "tab\tx", " "];
  for (const key of odd) await gateways[0].fetch("PUT", "photos", key, { body: `at ${key}` });
  for (const key of odd) expect(await (await gateways[1].fetch("GET", "photos", key)).text()).toBe(`at ${key}`);
  expect(await textOf(cluster, "exact:/photos/a//b")).toBe("at a//b");
  await cluster.ok(["rm", "-r", ...odd.map((key) => `exact:/photos/${key}`)]);
});

test("a large object that arrives in parts is one file", async () => {
  const bytes = bytesOf(LARGE_BYTES, 3);
  const photos = gateways[0].bucket("photos");
  const writer = photos.file("large").writer({ partSize: 5 * 1024 * 1024, queueSize: 3 });
  for (let at = 0; at < bytes.length; at += 999_999) await writer.write(bytes.subarray(at, at + 999_999));
  await writer.end();
  expect(Buffer.from(await gateways[1].bucket("photos").file("large").arrayBuffer()).equals(bytes)).toBe(true);
  expect((await cluster.ok(["cat", "/photos/large"])).stdout.equals(bytes)).toBe(true);
  expect((await photos.stat("large")).etag).toEndWith('-3"');
});

test("of many writers at several gateways, one creates an object", async () => {
  const headers = { "if-none-match": "*" };
  const create = async (writer: number) => {
    const gateway = writer % 2 === 0 ? gateways[0] : gateways[1];
    return (await gateway.fetch("PUT", "photos", "once", { body: String(writer), headers })).status;
  };
  const all = await Promise.all(Array.from({ length: 12 }, (_, writer) => create(writer)));
  expect(all.toSorted()).toEqual([200, ...new Array<number>(11).fill(412)]);
  expect(await textOf(cluster, "/photos/once")).toBe(String(all.indexOf(200)));
});

test("requests need an access key, which people can choose themselves", async () => {
  const [gateway] = gateways;
  expect((await fetch(`${gateway.ready.endpoint}/photos/once`)).status).toBe(403);
  expect((await fetch(gateway.bucket("photos", "another secret").presign("once"))).status).toBe(403);
  await using own = await S3Gateway.start(cluster, { QDFS_S3_ACCESS_KEY: "minioadmin", QDFS_S3_SECRET_KEY: "minioadmin" });
  expect(own.ready).toMatchObject({ accessKey: "minioadmin", secretKey: "minioadmin" });
  expect((await own.fetch("GET", "photos", "once")).status).toBe(200);
  const { endpoint, region } = gateway.ready;
  const client = new S3Client({ endpoint, region, accessKeyId: "minioadmin", secretAccessKey: "minioadmin", bucket: "photos" });
  await until(async () => (await fetch(client.presign("once"))).status === 200, "the running gateway accepts the new key");
});

test("a header that HTTP cannot carry is left out, and the gateway goes on", async () => {
  const [gateway] = gateways;
  const target = "/photos/odd?x-amz-meta-a=b%0D%0Aset-cookie:%20c&x-amz-meta-good=ü";
  expect((await gateway.send("PUT", target, { body: "odd" })).status).toBe(200);
  const answer = await gateway.send("GET", "/photos/odd?response-content-language=d%0D%0Aset-cookie:%20e&response-set-cookie=f");
  expect(await answer.text()).toBe("odd");
  expect(answer.headers.get("x-amz-missing-meta")).toBe("2");
  expect(answer.headers.get("set-cookie")).toBeNull();
});

test("a client that is refused in the middle of a large upload gets the reason", async () => {
  const [gateway] = gateways;
  const answer = await gateway.send("PUT", "/no-such-bucket/large", { body: new Uint8Array(LARGE_BYTES) });
  expect([answer.status, await answer.text()]).toEqual([404, expect.stringContaining("<Code>NoSuchBucket</Code>")]);
});

test("an empty part is empty, not the whole object", async () => {
  const [gateway] = gateways;
  const begin = await (await gateway.send("POST", "/photos/ends?uploads")).text();
  const target = `/photos/ends?uploadId=${/<UploadId>(.*)<\/UploadId>/.exec(begin)?.[1]}`;
  const parts = [new Uint8Array(5 * 1024 * 1024), ""].map(async (body, at) => {
    const { headers } = await gateway.send("PUT", `${target}&partNumber=${at + 1}`, { body });
    return `<Part><PartNumber>${at + 1}</PartNumber><ETag>${headers.get("etag")}</ETag></Part>`;
  });
  const body = `<CompleteMultipartUpload>${(await Promise.all(parts)).join("")}</CompleteMultipartUpload>`;
  expect((await gateway.send("POST", target, { body })).status).toBe(200);
  expect(await (await gateway.send("GET", "/photos/ends?partNumber=2")).text()).toBe("");
});

test("an upload that is completed again and again makes one version", async () => {
  const begin = await (await gateways[0].send("POST", "/photos/parts?uploads")).text();
  const target = `/photos/parts?uploadId=${/<UploadId>(.*)<\/UploadId>/.exec(begin)?.[1]}`;
  const part = await gateways[0].send("PUT", `${target}&partNumber=1`, { body: "only" });
  const list = `<Part><PartNumber>1</PartNumber><ETag>${part.headers.get("etag")}</ETag></Part>`;
  const body = `<CompleteMultipartUpload>${list}</CompleteMultipartUpload>`;
  const complete = async (at: 0 | 1) => (await gateways[at].send("POST", target, { body })).status;
  expect(await Promise.all([complete(0), complete(1), complete(0), complete(1)])).toEqual([200, 200, 200, 200]);
  await gateways[0].bucket("photos").write("parts", "newer");
  expect(await complete(1)).toBe(200);
  const answer = await gateways[0].send("GET", "/photos/parts");
  expect([await answer.text(), answer.headers.get("x-qdfs-version")]).toEqual(["newer", "2"]);
});

test("a repeated conditional put succeeds if only the answer to the first one was lost", async () => {
  const put = async (id: string, body: string, condition: Readonly<Record<string, string>>) => {
    const headers = { "amz-sdk-invocation-id": `${id}-0123456789abcdef`, ...condition };
    const answer = await gateways[0].send("PUT", "/photos/lock", { body, headers });
    return [answer.status, answer.headers.get("x-qdfs-version"), answer.headers.get("etag")];
  };
  const [, , etag] = await put("a", "mine", { "if-none-match": "*" });
  expect(await put("a", "mine", { "if-none-match": "*" })).toEqual([200, "1", etag ?? null]);
  expect(await put("b", "mine", { "if-none-match": "*" })).toEqual([412, null, null]);
  const match = { "if-match": String(etag) };
  const replaced = await put("c", "theirs", match);
  expect(await put("c", "theirs", match)).toEqual(replaced);
  expect(await put("d", "theirs", match)).toEqual([412, null, null]);
});

test("conditions and ranges hold", async () => {
  const [gateway] = gateways;
  const put = await gateway.send("PUT", "/photos/ten", { body: "0123456789" });
  const etag = put.headers.get("etag") ?? "";
  const get = async (headers: Readonly<Record<string, string>>) => {
    const answer = await gateway.send("GET", "/photos/ten", { headers });
    return [answer.status, answer.ok ? await answer.text() : answer.headers.get("etag")];
  };
  expect(await get({ range: "bytes=8-99", "if-range": etag })).toEqual([206, "89"]);
  expect(await get({ range: "bytes=8-99", "if-range": '"another"' })).toEqual([200, "0123456789"]);
  expect(await get({ range: "bytes=10-" })).toEqual([416, null]);
  expect(await get({ range: "bytes=10-", "if-none-match": etag })).toEqual([304, etag]);
  const remove = async (target: string, headers = {}) => (await gateway.send("DELETE", target, { headers })).status;
  expect(await remove("/photos/ten?versionId=1")).toBe(400);
  expect(await remove("/photos/ten", { "if-none-match": "*" })).toBe(501);
  expect(await remove("/photos/ten", { "if-match": '"another"' })).toBe(412);
  const object = (more: string) => `<Object><Key>ten</Key>${more}</Object>`;
  const some = `<Delete>${object("<ETag>another</ETag>")}${object("<VersionId>1</VersionId>")}</Delete>`;
  const refused = await (await gateway.send("POST", "/photos?delete", { body: some })).text();
  expect(refused.match(/<Code>\w+/g)).toEqual(["<Code>PreconditionFailed", "<Code>InvalidArgument"]);
  expect(await remove("/photos/ten", { "if-match": etag })).toBe(204);
});

test("a bucket can be public, and web pages can use it", async () => {
  const [gateway, other] = gateways;
  await gateway.bucket("photos").write("open.txt", "for all");
  const url = `${other.ready.endpoint}/photos/open.txt`;
  const rules = "<AllowedOrigin>https://*.example.com</AllowedOrigin><AllowedMethod>GET</AllowedMethod>";
  const body = `<CORSConfiguration><CORSRule>${rules}</CORSRule></CORSConfiguration>`;
  expect((await gateway.send("PUT", "/photos?cors", { body })).status).toBe(200);
  await cluster.ok(["bucket", "set", "/photos", "--public", "read", "--quota", "1.5GiB"]);
  const origin = "https://www.example.com";
  const read = await until(async () => {
    const answer = await fetch(url, { headers: { origin } });
    return answer.headers.has("access-control-allow-origin") && answer;
  }, "the other gateway knows");
  expect([read.status, read.headers.get("access-control-allow-origin")]).toEqual([200, origin]);
  const ask = async (method: string, from = origin) =>
    (await fetch(url, { method: "OPTIONS", headers: { origin: from, "access-control-request-method": method } })).status;
  expect([await ask("GET"), await ask("PUT"), await ask("GET", "https://example.org")]).toEqual([200, 403, 403]);
  expect((await fetch(url, { method: "PUT", body: "mine" })).status).toBe(403);
  expect((await fetch(`${other.ready.endpoint}/photos`)).status).toBe(403);
  for (const folder of ["", "about/"]) {
    await gateway.bucket("photos").write(`${folder}index.html`, `page of /${folder}`, { type: "text/html; charset=utf-8" });
    const page = await fetch(`${other.ready.endpoint}/photos/${folder}`);
    expect([await page.text(), page.headers.get("content-type")]).toEqual([`page of /${folder}`, "text/html; charset=utf-8"]);
  }
  expect((await cluster.ok(["bucket", "ls"])).stdout.toString()).toMatch(/photos +read +off +1.5 GiB/);
});

test.if(LONG)(
  "whatever conditional requests are told is linearizable, through all gateways and while DataNodes fail",
  async () => {
    const failures = new NodeFailures(cluster);
    const history = await recordRequests(gateways, "photos", 500);
    await failures.end();
    expect(judge(history, [])).toMatchObject({ verdict: "ok", violations: [] });
    const refusals = new Set(history.map(({ refusal }) => refusal));
    expect(refusals).toEqual(new Set([undefined, "exists", "version-differs", "not-found"]));
  },
);

test.if(LONG)("objects are put and read without a SuperNode and with a dead DataNode", async () => {
  const [gateway] = gateways;
  await cluster.supernode.stop("SIGKILL");
  await cluster.node(1).stop("SIGKILL");
  for (let count = 0; count < 5; count += 1) {
    expect((await gateway.fetch("PUT", "photos", `dark/${count}`, { body: `${count}` })).status).toBe(200);
    expect(await gateway.bucket("photos").file(`dark/${count}`).text()).toBe(`${count}`);
  }
  // A listing could lack something now, so there is none.
  await expect(gateway.bucket("photos").list()).rejects.toMatchObject({ code: "ServiceUnavailable" });
  await Promise.all([cluster.supernode.start(), cluster.node(1).start()]);
  await cluster.waitFor(({ state }) => state === "ok");
  const { contents = [] } = await gateway.bucket("photos").list({ prefix: "dark/" });
  expect(contents).toHaveLength(5);
});

test.if(LONG)("a bucket is imported from another service, and a second import copies only what is new", async () => {
  await using old = await startCluster({ nodes: 1, quorum: "n=1,w=1,r=1" });
  await using source = await S3Gateway.start(old);
  await old.ok(["mkdir", "/legacy"]);
  const legacy = source.bucket("legacy");
  const headers = {
    "x-amz-meta-colour": "blue",
    "x-amz-tagging": "a=1&b=2",
    "content-type": "text/plain",
    "cache-control": "no-store",
  };
  await source.send("PUT", "/legacy/a%20b", { body: "one", headers });
  await legacy.write("large", bytesOf(LARGE_BYTES, 5));
  await legacy.write("gone", "soon");
  const { accessKey, secretKey, endpoint } = source.ready;
  const env = { AWS_ACCESS_KEY_ID: accessKey, AWS_SECRET_ACCESS_KEY: secretKey };
  const bring = async () =>
    (await cluster.rows<{ event?: string }>(["import", "--delete", `${endpoint}/legacy`], { env })).at(-1);
  expect(await bring()).toMatchObject({ copied: 3, same: 0, deleted: 0, failed: 0 });
  const [stat] = await cluster.rows<{ metadata: object; contentType: string }>(["stat", "/legacy/a b"]);
  expect(stat).toMatchObject({ metadata: { colour: "blue" }, contentType: "text/plain" });
  expect(Buffer.from(await gateways[0].bucket("legacy").file("large").arrayBuffer()).equals(bytesOf(LARGE_BYTES, 5))).toBe(true);
  const answer = await gateways[0].send("GET", "/legacy/a%20b?tagging");
  expect(await answer.text()).toContain("<Key>b</Key><Value>2</Value>");

  await legacy.write("new", "since");
  await legacy.delete("gone");
  expect(await bring()).toMatchObject({ copied: 1, same: 2, deleted: 1, failed: 0 });

  // With versioning there, the versions come, too, and what is here already stays.
  await old.ok(["bucket", "set", "legacy", "--versions", "on"]);
  for (const text of ["second", "third"]) await legacy.write("new", text);
  await legacy.delete("a b");
  expect(await bring()).toMatchObject({ copied: 3, same: 1, deleted: 0, failed: 0 });
  expect(await bring()).toMatchObject({ copied: 0, same: 3, deleted: 0, failed: 0 });
  expect(await cluster.rows(["bucket", "ls"])).toContainEqual(expect.objectContaining({ name: "legacy", versions: "on" }));
  expect(await textOf(cluster, "/legacy/new@2")).toBe("second");
  expect((await cluster.run(["cat", "/legacy/a b"])).exit).toBe(3);

  await cluster.ok(["import", `${endpoint}/legacy/new`, "/legacy/elsewhere"], { env });
  expect(await textOf(cluster, "/legacy/elsewhere/new")).toBe("third");

  const wrong = await cluster.run(["import", `${endpoint}/legacy`], { env: { ...env, AWS_SECRET_ACCESS_KEY: "another one" } });
  expect(wrong.stderr).toContain("NOT_ALLOWED");
});
