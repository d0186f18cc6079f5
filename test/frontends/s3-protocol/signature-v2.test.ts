/** Signatures of version 2. Each case spells out the text that a client signs. */
import { expect, test } from "bun:test";
import { createHmac } from "node:crypto";
import { realRuntime } from "../../../src/adapters/runtime/runtime.ts";
import { serveUpS3 } from "../../../src/cli/serve/up-s3.ts";
import { OPERATIONS } from "../../../src/frontends/s3/gateway/operations.ts";
import { parseRequest } from "../../../src/frontends/s3-protocol/request.ts";
import { verifySignature } from "../../../src/frontends/s3-protocol/signature.ts";
import { SUBRESOURCES } from "../../../src/frontends/s3-protocol/signature-v2.ts";
import { LONG } from "../../support/long.ts";
import { ServedS3 } from "../s3/served.ts";

const NOW_MS = Date.UTC(2026, 0, 31, 12);
const DATE = "Sat, 31 Jan 2026 12:00:00 GMT";
const EXPIRES = NOW_MS / 1_000;
const DOMAIN = "s3.example.com";
const IN_HOST = { host: `photos.${DOMAIN}` };

const sign = (text, secret = "secret") => createHmac("sha1", secret).update(text).digest("base64");

function outcome(line, headers, stsBody?) {
  const [method, target] = line.split(" ");
  const raw = Object.entries({ host: DOMAIN, ...headers }).flatMap(([name, value]) => (value === undefined ? [] : [name, value]));
  const secrets = (key) => (key === "AKEY" ? "secret" : undefined);
  try {
    return verifySignature(parseRequest(method, target, raw, DOMAIN), secrets, NOW_MS, stsBody).authType;
  } catch (error) {
    return error.code;
  }
}

/** `rest`: what is signed behind the date. */
function inHeader(line, rest, headers = {}, date = DATE) {
  const authorization = `AWS AKEY:${sign(`${line.split(" ")[0]}\n\n\n${date}\n${rest}`)}`;
  return outcome(line, { date, authorization, ...headers });
}

function inUrl(line, rest, headers = {}) {
  const signature = encodeURIComponent(sign(`${line.split(" ")[0]}\n\n\n${EXPIRES}\n${rest}`));
  return outcome(
    `${line}${line.includes("?") ? "&" : "?"}AWSAccessKeyId=AKEY&Expires=${EXPIRES}&Signature=${signature}`,
    headers,
  );
}

test.each([
  ["GET /", "/"],
  ["PUT /photos", "/photos"],
  ["PUT /photos", "/photos/"],
  ["PUT /photos/", "/photos/"],
  ["PUT /", "/photos/", IN_HOST],
  ["GET /photos/a", "/photos/photos/a", IN_HOST],
  ["GET /a=b:c%7e", "/photos/a=b:c%7e", IN_HOST],
  ["GET /photos/a(1)", "/photos/a%281%29"],
  ["GET /photos/?list-type=2&prefix=a&max-keys=1", "/photos/"],
  ["GET /photos?versions&prefix=a", "/photos/?versions"],
  ["POST /photos/a?uploads=", "/photos/a?uploads"],
  ["PUT /photos/a?uploadId=7&partNumber=1&x-id=UploadPart", "/photos/a?partNumber=1&uploadId=7"],
  ["GET /photos/a?response-content-type=a%2Fb%3B%20c", "/photos/a?response-content-type=a/b; c"],
  ["GET /photos?encryption", "/photos/"],
  ["GET /photos/a?tagging&versionId=3", "/photos/a?versionId=3"],
  ["PUT /photos?encryption", "/photos?encryption"],
  ["PUT /photos/a", "x-amz-meta-a:1\nx-amz-meta-a-b:2  3\n/photos/a", { "X-Amz-Meta-A-B": "2  3", "X-Amz-Meta-A": "1" }],
  ["PUT /photos/a", "x-amz-meta-a-b:2\nx-amz-meta-a:1\n/photos/a", { "X-Amz-Meta-A-B": "2", "X-Amz-Meta-A": "1" }],
])("%s may be signed as %j", (...row) => {
  const [line, rest, headers] = row;
  expect(inHeader(line, rest, headers)).toBe("REST-HEADER");
});

test.each([
  ["DELETE /photos/b", "/photos/a"],
  ["DELETE /photos/a/", "/photos/a"],
  ["DELETE /photos/a?versionId=3", "/photos/a"],
  ["DELETE /photos", "/photos?cors"],
  ["DELETE /other/a", "/other/a", IN_HOST],
  ["GET /photos", "/"],
  ["GET /photos/a?acl", "/photos/a"],
  ["PUT /photos/a", "/photos/a", { "x-amz-acl": "public-read" }],
  ["PUT /photos/a?X-Amz-Acl=public-read", "/photos/a"],
  ["PUT /photos/a?X-Amz-Acl=public-read&x-amz-acl=private", "x-amz-acl:private\n/photos/a"],
  ["PUT /photos/a", "/photos/a", { "content-type": "text/html" }],
])("%s does not pass with a signature for %j", (...row) => {
  const [line, rest, headers] = row;
  expect([inHeader(line, rest, headers), inUrl(line, rest, headers)]).toEqual(Array(2).fill("SignatureDoesNotMatch"));
});

test("a write is refused if the signature leaves out a parameter", () => {
  for (const line of ["PUT /photos/a?legal-hold", "PUT /photos/a?tagging", "PUT /photos/a?cache-control=a", "PUT /photos/a?new"])
    expect([inHeader(line, "/photos/a"), inUrl(line, "/photos/a")]).toEqual(["AccessDenied", "AccessDenied"]);
});

test("a URL may have the extras of web pages, but nothing else that is not signed", () => {
  expect(inUrl("GET /photos/a?v=2&SignatureMethod=HmacSHA256", "/photos/a")).toBe("REST-QUERY-STRING");
  expect(inUrl("PUT /photos/a?X-Amz-Acl=private", "x-amz-acl:private\n/photos/a")).toBe("REST-QUERY-STRING");
  for (const name of ["retention", "tagging", "response-content-type=text/html"])
    expect(inUrl(`GET /photos/a?${name}`, "/photos/a")).toBe("AccessDenied");
  expect(inUrl("GET /photos?prefix=a", "/photos")).toBe("AccessDenied");
});

test("all that selects an operation, and every parameter of an object, is a subresource", () => {
  const names = Object.values(OPERATIONS).flatMap(({ route, query = [] }) => [
    ...(/\?([\w-]+)/.exec(route)?.slice(1) ?? []),
    ...(route.includes("/key") ? query : []),
  ]);
  // These only page through a listing, or are extensions of MinIO or qdfs. No client signs them, so a presigned URL
  // with one of them is refused.
  const others = ["events", "list-type", "max-parts", "part-number-marker", "qdfs-changes"];
  expect(names.filter((name) => !SUBRESOURCES.has(name)).sort()).toEqual(others);
});

test("the time is that of x-amz-date or Date, in the forms that clients send", () => {
  const withAmzDate = (time, signedDate, date?) =>
    inHeader("GET /", `x-amz-date:${time}\n/`, { "x-amz-date": time, date }, signedDate);
  for (const time of [DATE, "Sat, 31 Jan 2026 13:00:00 +0100", "Sat, 31 Jan 2026 12:00:00 UTC", "20260131T120000Z"])
    expect([inHeader("GET /", "/", {}, time), withAmzDate(time, "")]).toEqual(["REST-HEADER", "REST-HEADER"]);
  const old = "Sat, 31 Jan 2026 11:44:59 GMT";
  expect([withAmzDate(DATE, "", old), withAmzDate(DATE, old, old)]).toEqual(["REST-HEADER", "REST-HEADER"]);
  expect([inHeader("GET /", "/", {}, old), withAmzDate(old, "", DATE)]).toEqual(Array(2).fill("RequestTimeTooSkewed"));
  for (const time of ["", "soon", String(EXPIRES), "Sat, 31 Jan 2026 12:00:00"])
    expect(inHeader("GET /", "/", {}, time)).toBe("AccessDenied");
});

test("a malformed header, an unknown key, two signatures and a request to STS are refused", () => {
  expect(outcome("GET /", { date: DATE, authorization: "AWS AKEY" })).toBe("InvalidArgument");
  expect(outcome("GET /", { date: DATE, authorization: "AWS BKEY:AA==" })).toBe("InvalidAccessKeyId");
  expect(inHeader("GET /?AWSAccessKeyId=AKEY", "/")).toBe("InvalidArgument");
  const authorization = `AWS AKEY:${sign(`POST\n\n\n${DATE}\n/`)}`;
  expect(outcome("POST /", { date: DATE, authorization }, "Action=AssumeRole")).toBe("AccessDenied");
});

test.if(LONG)("in a secure cluster, only keys with the flag can use it, and gateways get only their secrets", async () => {
  const secretKey = "a long secret";
  await using s3 = await ServedS3.start({}, (admin) => serveUpS3(realRuntime("quiet"), admin, 0));
  for (const [name, signatureV2] of [
    ["with", true],
    ["without", false],
  ]) {
    const account = { name, role: "writer", prefixes: ["/photos"], untilMs: 0, madeAtMs: 0, key: new Uint8Array(0), signatureV2 };
    await s3.client.addAccount({ ...account, s3: { accessKey: name, secret: new Uint8Array(0) } }, secretKey);
  }
  await s3.gateway.drain();
  s3.gateway = await s3.serve();
  for (const bucket of ["/photos", "/other"]) await s3.send("PUT", bucket);
  const { endpoint } = s3.gateway;
  const put = (key, path) => {
    const date = new Date().toUTCString();
    const authorization = `AWS ${key}:${sign(`PUT\n\ntext/plain\n${date}\n${path}`, secretKey)}`;
    return fetch(`${endpoint}${path}`, {
      method: "PUT",
      body: "x",
      headers: { date, authorization, "content-type": "text/plain" },
    });
  };
  const post = (AWSAccessKeyId) => {
    const policy = btoa(JSON.stringify({ expiration: "2999-01-01T00:00:00Z", conditions: [{ bucket: "photos" }, { key: "b" }] }));
    const body = new FormData();
    for (const field of Object.entries({ key: "b", AWSAccessKeyId, policy, signature: sign(policy, secretKey), file: "y" }))
      body.append(...field);
    return fetch(`${endpoint}/photos`, { method: "POST", body });
  };
  for (const answer of [await put("without", "/photos/a"), await post("without")])
    expect([answer.status, await answer.text()]).toEqual([403, expect.stringContaining("qdfs key create --signature-v2")]);
  const answers = [await put("with", "/photos/a"), await post("with"), await put("with", "/other/a")];
  expect(answers.map(({ status }) => status)).toEqual([200, 204, 403]);
  expect(await s3.client.versions("/photos/a")).toMatchObject([{ by: "with" }]);
});
