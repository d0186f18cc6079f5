/** Forms of requests and answers on which particular client libraries depend. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import { connect } from "node:net";
import { text } from "node:stream/consumers";
import { RequestSigner } from "aws4";
import { ServedS3 } from "./served.ts";

let s3: ServedS3;
beforeAll(async () => {
  s3 = await ServedS3.start({ region: "eu-west-1", configuredRegion: "eu-west-1" });
  await s3.send("PUT", "/photos");
});
afterAll(() => s3[Symbol.asyncDispose]());

function signed(method: string, path: string, { region = "us-east-1", signQuery = true, headers = {} } = {}) {
  const { endpoint, accessKey: accessKeyId, secretKey: secretAccessKey } = s3.gateway;
  const options = { service: "s3", method, host: new URL(endpoint).host, path, signQuery, headers: { ...headers } };
  // The constructor would replace an empty region.
  const result = Object.assign(new RequestSigner(options, { accessKeyId, secretAccessKey }), { region }).sign();
  return { url: `${endpoint}${result.path}`, headers: result.headers };
}

test.each(["us-east-1", "auto", ""])("a client that signs for the region %j is told the configured one", async (region) => {
  for (const signQuery of [false, true]) {
    const { url, headers } = signed("GET", "/photos?location", { region, signQuery });
    expect(await (await fetch(url, { headers })).text()).toEndWith(">eu-west-1</LocationConstraint>");
  }
  expect((await fetch(signed("PUT", "/photos/a", { region }).url, { method: "PUT", body: "text" })).status).toBe(200);
});

test.each(["GET", "HEAD"])("the answer to %s spells its headers as Amazon S3 does", async (method) => {
  await s3.send("PUT", "/photos/spelled", "text", { "cache-control": "no-cache", "x-amz-meta-owner": "ann" });
  const { host, hostname, port, pathname, search } = new URL(signed(method, "/photos/spelled").url);
  const socket = connect(Number(port), hostname);
  socket.write(`${method} ${pathname}${search} HTTP/1.1\r\nHost: ${host}\r\nConnection: close\r\n\r\n`);
  const names = (await text(socket)).match(/^[\w-]+(?=:)/gm) ?? [];
  const usual = ["Content-Length", "Content-Type", "Cache-Control", "ETag", "Last-Modified", "x-amz-meta-owner"];
  expect(names).toEqual(expect.arrayContaining(usual));
  expect(names.filter((name) => !/^(?:[A-Z]|x-)/.test(name))).toEqual([]);
});
