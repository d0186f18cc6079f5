/** Public and presigned links work with what browsers, proxies and applications add to them, and grant no more because of it. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import { sign } from "aws4";
import { signV2 } from "../../../src/frontends/s3-protocol/signature-v2.ts";
import { ServedS3 } from "./served.ts";

let s3: ServedS3;
beforeAll(async () => {
  s3 = await ServedS3.start();
  await s3.send("PUT", "/site");
  for (const key of ["public", "private"]) await s3.send("PUT", `/site/${key}`, key);
  const Condition = { StringEquals: { "s3:x-amz-acl": "public-read" } };
  const Statement = [
    { Effect: "Allow", Principal: "*", Action: "s3:GetObject", Resource: "arn:aws:s3:::site/public" },
    { Effect: "Deny", Principal: "*", Action: "s3:PutObject", Resource: "arn:aws:s3:::site/guarded", Condition },
  ];
  await s3.send("PUT", "/site?policy", JSON.stringify({ Version: "2012-10-17", Statement }));
});
afterAll(() => s3[Symbol.asyncDispose]());

function presigned(method: string, path: string): string {
  const { endpoint, accessKey: accessKeyId, secretKey: secretAccessKey } = s3.gateway;
  return sign({ service: "s3", method, host: new URL(endpoint).host, path, signQuery: true }, { accessKeyId, secretAccessKey })
    .path;
}

function presignedV2(path: string): string {
  const Expires = "9999999999";
  const Signature = signV2(s3.gateway.secretKey, `GET\n\n\n${Expires}\n${path}`);
  return `${path}?${new URLSearchParams({ AWSAccessKeyId: s3.gateway.accessKey, Expires, Signature })}`;
}

async function statusOf(method: string, target: string, headers = {}): Promise<number> {
  return (await fetch(s3.gateway.endpoint + target, { method, headers })).status;
}

test.each(["Basic YTpi", "Token abc", "Bearer AWS", ""])(
  "Authorization: %s neither blocks a link nor grants anything",
  async (authorization) => {
    const links = [presigned("GET", "/site/private"), presignedV2("/site/private")];
    for (const link of [...links, "/site/public", "/site/public?sale=50%"])
      expect(await statusOf("GET", link, { authorization }), link).toBe(200);
    for (const link of [...links.map((one) => one.replace("private", "public")), "/site/private", "/site"])
      expect(await statusOf("GET", link, { authorization }), link).toBe(403);
    expect(await statusOf("PUT", presigned("PUT", "/site/new"), { authorization })).toBe(200);
    expect(await statusOf("PUT", "/site/public", { authorization })).toBe(403);
  },
);

test.each(["AWS4-HMAC-SHA256", "aws4-hmac-sha256 x", "AWS x", "Basic YTpi, AWS a:b"])(
  "the broken signature %s is not ignored",
  async (authorization) => {
    for (const link of ["/site/public", presigned("GET", "/site/private")])
      expect(await statusOf("GET", link, { authorization })).toBeOneOf([400, 403]);
  },
);

test.each([
  ["content-disposition", "attachment"],
  ["content-disposition", 'Attachment; filename="a, b.pdf"'],
  ["content-disposition", 'attachment;filename="報告 ü.pdf"'],
  ["content-type", "application/octet-stream"],
  ["content-language", "de-CH"],
  ["cache-control", "no-cache, no-store"],
])("an unsigned link may choose %s: %s", async (name, value) => {
  const query = `?response-${name}=${encodeURIComponent(value)}&response-expires=`;
  const answer = await fetch(`${s3.gateway.endpoint}/site/public${query}`);
  expect([await answer.text(), Buffer.from(answer.headers.get(name), "latin1").toString()]).toEqual(["public", value]);
  expect(await statusOf("GET", `/site/private${query}`)).toBe(403);
});

test.each([
  "content-disposition=inline",
  "content-disposition=attachment,inline",
  "content-disposition=attachment;%0A",
  "content-disposition=attachment&response-content-type=text/javascript",
  "content-type=text/html",
  "content-type=application/octet-stream,text/html",
  "content-encoding=gzip",
  "cache-control=max-age%3D31536000",
])("an unsigned link may not have response-%s", async (query) => {
  expect(await statusOf("GET", `/site/public?response-${query}`)).toBe(403);
});

test("a presigned put may repeat the parameters of its URL as headers, but may not change or add any", async () => {
  const link = presigned("PUT", "/site/tagged?X-Amz-Acl=private&x-amz-tagging=a%3Db");
  const acl = { "x-amz-acl": "public-read" };
  for (const headers of [acl, { "x-amz-tagging": "" }, { "x-amz-meta-a": "b" }])
    expect(await statusOf("PUT", link, headers)).toBe(403);
  for (const name of ["x-amz-acl", "X-Amz-Acl"]) expect(await statusOf("PUT", `${link}&${name}=public-read`, acl)).toBe(403);
  expect(await statusOf("PUT", presigned("PUT", "/site/guarded?x-amz-acl=public-read"), acl)).toBe(403);
  expect(await statusOf("PUT", link, { "x-amz-acl": "private", "x-amz-tagging": "a=b" })).toBe(200);
  expect((await s3.send("GET", "/site/tagged?tagging")).text).toContain("<Key>a</Key><Value>b</Value>");
});

test("a parameter that is repeated after signing cannot replace the signed value", async () => {
  const link = presigned("GET", "/site/private?response-content-type=image%2Fpng");
  const other = "response-content-type=text%2Fhtml";
  for (const changed of [`${link}&${other}`, link.replace("?", `?${other}&`)])
    expect((await fetch(s3.gateway.endpoint + changed)).headers.get("content-type")).not.toContain("html");
});

test("an empty encryption header does not satisfy a policy that requires encryption", async () => {
  const Condition = { Null: { "s3:x-amz-server-side-encryption": "true" } };
  const Statement = { Effect: "Deny", Principal: "*", Action: "s3:PutObject", Resource: "arn:aws:s3:::sealed/*", Condition };
  await s3.send("PUT", "/sealed");
  await s3.send("PUT", "/sealed?policy", JSON.stringify({ Statement }));
  expect((await s3.send("PUT", "/sealed/a", "a", { "x-amz-server-side-encryption": "" })).status).toBe(400);
});
