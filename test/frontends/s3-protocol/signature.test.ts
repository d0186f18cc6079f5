/** Signatures that others make: Bun's S3 client, and the package aws4. */

import { describe, expect, test } from "bun:test";
import { createHash, createHmac } from "node:crypto";
import { createServer } from "node:http";
import { sign } from "aws4";
import { payloadOf } from "../../../src/frontends/s3-protocol/payload.ts";
import { parseRequest, type S3Request } from "../../../src/frontends/s3-protocol/request.ts";
import { verifySignature, verifySignatureNow } from "../../../src/frontends/s3-protocol/signature.ts";
import { textOf } from "../s3/streams.ts";

const KEY = { accessKeyId: "AKEY", secretAccessKey: "a/secret+key" };
const secrets = (accessKey: string) => (accessKey === KEY.accessKeyId ? KEY.secretAccessKey : undefined);
const NOW_MS = Date.UTC(2026, 0, 31, 23, 59);
const MINUTE_MS = 60_000;
const HOST = "s3.example.com:9000";
const NAMES = [
  "a",
  "a b+c",
  "100%",
  "a%2Fb",
  "ü/ß 日本",
  "e\u0301",
  "dir/",
  "//x",
  "a/../b",
  "q'\"<&>~!*()",
  ";,=?#[]{}|^`\\",
  "🦆",
  "\t",
  " ",
];

const at = (ms: number) => new Date(ms).toISOString().replace(/[-:]|\.\d+/g, "");
const pathOf = (name: string) => `/photos/${name.split("/").map(encodeURIComponent).join("/")}`;

interface Sent {
  readonly method?: string;
  readonly target?: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly atMs?: number;
}

/** A request that aws4 has signed. */
function signed({ method = "GET", target = "/photos/a", headers = {}, atMs = NOW_MS }: Sent = {}): S3Request {
  const options = { service: "s3", region: "eu-1", method, host: HOST, path: target };
  const all = { "X-Amz-Date": at(atMs), "X-Amz-Content-Sha256": "UNSIGNED-PAYLOAD", ...headers };
  const result = sign({ ...options, headers: all }, KEY);
  return parseRequest(method, result.path, Object.entries(result.headers).flat());
}

/** One with a presigned URL, by aws4. */
function presigned(query = "X-Amz-Expires=60", headers: Readonly<Record<string, string>> = {}): S3Request {
  const options = { service: "s3", region: "eu-1", method: "GET", host: HOST, signQuery: true };
  const { path } = sign({ ...options, path: `/photos/a?X-Amz-Date=${at(NOW_MS)}&${query}` }, KEY);
  return parseRequest("GET", path, ["Host", HOST, ...Object.entries(headers).flat()]);
}

const verify = (request: S3Request, nowMs = NOW_MS) => verifySignature(request, secrets, nowMs);
const error = (code: string, message = "") => expect.objectContaining({ code, message: expect.stringContaining(message) });

test("a request may be dated by the cluster time or by the gateway's clock, but a link expires by the cluster time", () => {
  const HOUR_MS = 60 * MINUTE_MS;
  const verifyAt = (request: S3Request, clusterMs: number, systemMs: number) =>
    verifySignatureNow(request, secrets, {
      monotonicMs: () => 0,
      wallMs: () => NOW_MS + clusterMs,
      systemMs: () => NOW_MS + systemMs,
    })?.accessKey;
  for (const request of [signed(), presigned()])
    expect([verifyAt(request, 0, HOUR_MS), verifyAt(request, -HOUR_MS, 0)]).toEqual(["AKEY", "AKEY"]);
  expect(() => verifyAt(signed(), -HOUR_MS, HOUR_MS)).toThrow(error("RequestTimeTooSkewed"));
  expect(() => verifyAt(presigned(), HOUR_MS, 0)).toThrow(error("AccessDenied", "expired"));
});

describe("signed headers", () => {
  test.each(NAMES)("are accepted for the name %j", (name) => {
    const request = signed({
      method: "PUT",
      target: `${pathOf(name)}?b-c=1&b=2&b=1&x=%20+%2B&uploads`,
      headers: { "X-Amz-Meta-A": "x   y" },
    });
    expect(request.key).toBe(name);
    expect(verify(request)).toMatchObject({ accessKey: KEY.accessKeyId });
  });

  test("are refused if anything in the request is changed", () => {
    const request = signed({ headers: { "X-Amz-Meta-A": "x" } });
    const { headers } = request;
    const other = (name: string, value: string) => ({ ...request, headers: new Map(headers).set(name, value) });
    const changed = [
      { ...request, method: "DELETE" },
      { ...request, path: "/photos/b" },
      { ...request, query: new Map([["versionId", "1"]]) },
      other("host", "other.example.com"),
      other("x-amz-meta-a", "y"),
      other("x-amz-content-sha256", "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"),
      other("x-amz-date", at(NOW_MS + 1_000)),
    ];
    for (const each of changed) expect(() => verify(each)).toThrow(error("SignatureDoesNotMatch"));
    expect(() => verifySignature(request, () => "another secret", NOW_MS)).toThrow(error("SignatureDoesNotMatch"));
  });

  test("must include every header that changes what the request does", () => {
    const { headers, ...request } = signed();
    const more = { ...request, headers: new Map(headers).set("x-amz-acl", "public-read") };
    expect(() => verify(more)).toThrow(error("AccessDenied", "not signed"));
  });

  test("are valid for 15 minutes before and after the server's time", () => {
    for (const sign of [-1, 1]) {
      expect(verify(signed({ atMs: NOW_MS + sign * 15 * MINUTE_MS }))).toBeDefined();
      expect(() => verify(signed({ atMs: NOW_MS + sign * 16 * MINUTE_MS }))).toThrow(error("RequestTimeTooSkewed"));
    }
  });

  const good = signed().headers.get("authorization") ?? "";
  test.each([
    ["InvalidAccessKeyId", good.replace("AKEY", "BKEY")],
    ["AuthorizationHeaderMalformed", good.replace("/s3/", "/iam/")],
    ["SignatureDoesNotMatch", good.replace("/eu-1/", "//")],
    ["AuthorizationHeaderMalformed", good.replace("/20260131/", "/20260130/")],
    ["AuthorizationHeaderMalformed", good.replace(/SignedHeaders=\S+/, "")],
    ["InvalidArgument", good.replace("HMAC", "ECDSA")],
    ["InvalidArgument", `Bearer token,${good}`],
    ["SignatureDoesNotMatch", "AWS AKEY:c2lnbmF0dXJl"],
  ])("are refused with %s: %s", (code, authorization) => {
    const { headers, ...request } = signed();
    expect(() => verify({ ...request, headers: new Map(headers).set("authorization", authorization) })).toThrow(error(code));
  });
});

describe("a presigned URL", () => {
  test("is valid until it expires", () => {
    expect(verify(presigned(), NOW_MS + MINUTE_MS)).toMatchObject({ accessKey: KEY.accessKeyId });
    expect(() => verify(presigned(), NOW_MS + MINUTE_MS + 1)).toThrow(error("AccessDenied", "Request has expired"));
    expect(() => verify(presigned(), NOW_MS - 16 * MINUTE_MS)).toThrow(error("AccessDenied", "Request is not valid yet"));
  });

  test("may be signed with the path as it is sent, as botocore does", () => {
    const query = new URLSearchParams({
      "X-Amz-Algorithm": "AWS4-HMAC-SHA256",
      "X-Amz-Credential": "AKEY/20260131/eu-1/s3/aws4_request",
      "X-Amz-Date": "20260131T235900Z",
      "X-Amz-Expires": "60",
      "X-Amz-SignedHeaders": "host",
      "X-Amz-Signature": "c7d9cc2c30ae6ecfdd9fe09f92914d6231bf62ef39bc9b5ce4a51239248691cd",
    });
    const sent = (path: string) => parseRequest("GET", `${path}?${query}`, ["Host", "s3.example.com"]);
    expect(verify(sent("/photos/a%2Fb"))).toMatchObject({ accessKey: "AKEY" });
    expect(() => verify(sent("/photos/a/b"))).toThrow(error("SignatureDoesNotMatch"));
  });

  test("is valid for at most seven days", () => {
    const code = "AuthorizationQueryParametersError";
    expect(verify(presigned(`X-Amz-Expires=${7 * 86_400}`), NOW_MS + 7 * 86_400_000)).toBeDefined();
    expect(() => verify(presigned(`X-Amz-Expires=${7 * 86_400 + 1}`))).toThrow(error(code));
    expect(() => verify(presigned("X-Amz-Expires=-1"))).toThrow(error(code));
  });

  test("cannot be given another method, name or header", () => {
    const request = presigned();
    expect(() => verify({ ...request, method: "DELETE" })).toThrow(error("SignatureDoesNotMatch"));
    expect(() => verify({ ...request, path: "/photos/b" })).toThrow(error("SignatureDoesNotMatch"));
    expect(() => verify(presigned(undefined, { "X-Amz-Tagging": "a=b" }))).toThrow(error("AccessDenied", "not signed"));
    expect(() => verify(presigned(undefined, { Authorization: "AWS4-HMAC-SHA256 " }))).toThrow(error("InvalidArgument"));
  });

  test("of Bun is accepted", () => {
    const client = new Bun.S3Client({ ...KEY, endpoint: `http://${HOST}`, bucket: "photos", region: "eu-1" });
    const url = client.presign("a b/ü+", { method: "PUT", expiresIn: 60, acl: "private" });
    const request = parseRequest("PUT", url.slice(url.indexOf("/photos")), ["Host", HOST]);
    expect(request.key).toBe("a b/ü+");
    expect(verify(request, Date.now())).toMatchObject({ accessKey: KEY.accessKeyId });
  });
});

/** These URLs were made by boto3 1.45.7, as it does by default. */
describe("a URL that is presigned with version 2", () => {
  const EXPIRES_MS = 1_798_043_084_000;
  const GET =
    "/photos/a%20b/%C3%BC%2B%281%29?versionId=3&response-content-type=a%2Fb&AWSAccessKeyId=AKEY&Signature=rUS%2Fy5hqmmHTOr9adseRyVgK0gg%3D&Expires=1798043084";
  const PUT =
    "/photos/a?AWSAccessKeyId=AKEY&Signature=%2B%2BMOzso3bvpLsigAKdne3ovkzAE%3D&content-type=text%2Fplain&x-amz-meta-n=x%20y&Expires=1798043084";
  const check = (method: string, target: string, headers: readonly string[] = [], nowMs = EXPIRES_MS) =>
    verify(parseRequest(method, target, ["Host", HOST, ...headers]), nowMs);

  test("is accepted until it expires", () => {
    expect(check("GET", GET)).toMatchObject({ accessKey: "AKEY" });
    expect(check("PUT", PUT, ["Content-Type", "text/plain"])).toMatchObject({ accessKey: "AKEY" });
    expect(() => check("GET", GET, [], EXPIRES_MS + 1)).toThrow(error("AccessDenied", "Request has expired"));
  });

  test("cannot be used for anything else", () => {
    expect(() => check("DELETE", GET)).toThrow(error("SignatureDoesNotMatch"));
    expect(() => check("GET", GET.replace("versionId=3", "versionId=2"))).toThrow(error("SignatureDoesNotMatch"));
    expect(() => check("GET", GET.replace("Expires=1", "Expires=2"))).toThrow(error("SignatureDoesNotMatch"));
    expect(() => check("GET", GET.replace("AKEY", "BKEY"))).toThrow(error("InvalidAccessKeyId"));
    expect(() => check("GET", `${GET}&attributes`)).toThrow(error("AccessDenied", "does not cover"));
    expect(() => check("PUT", PUT, ["Content-Type", "text/html"])).toThrow(error("SignatureDoesNotMatch"));
    expect(() => check("PUT", PUT, ["X-Amz-Meta-N", "z"])).toThrow(error("SignatureDoesNotMatch"));
    expect(() => check("PUT", PUT, ["X-Amz-Acl", "public-read"])).toThrow(error("SignatureDoesNotMatch"));
  });
});

test("a request without a signature is anonymous", () => {
  expect(verify(parseRequest("GET", "/photos/a?prefix=b", ["Host", HOST]))).toBeUndefined();
});

test("the requests of Bun's S3 client are accepted", async () => {
  const seen: string[] = [];
  const server = createServer(async (incoming, answer) => {
    const request = parseRequest(incoming.method ?? "", incoming.url ?? "", incoming.rawHeaders);
    const who = verifySignature(request, secrets, Date.now());
    const body = await textOf(payloadOf(request, who, incoming).body);
    seen.push([request.method, request.bucket, request.key, request.query.get("prefix"), body].join(" "));
    answer.end();
  });
  await new Promise<void>((resolve) => void server.listen(0, "127.0.0.1", resolve));
  const address = server.address();
  const port = typeof address === "object" ? address?.port : undefined;
  const client = new Bun.S3Client({ ...KEY, endpoint: `http://127.0.0.1:${port}`, bucket: "photos", region: "eu-1" });
  try {
    await client.write("a b/ü+", "hello");
    await client.delete("a b/ü+");
    await client.list({ prefix: "a b/" }).catch(() => undefined); // the answer is no list
  } finally {
    server.closeAllConnections();
    server.close();
  }
  expect(seen).toEqual(["PUT photos a b/ü+  hello", "DELETE photos a b/ü+  ", "GET photos  a b/ "]);
});

describe("a signature that follows the specification to the letter", () => {
  function byHand(headers: Record<string, string>, query = "", unsent = "") {
    const all = { host: HOST, "x-amz-content-sha256": "UNSIGNED-PAYLOAD", ...headers };
    const names = Object.keys(all).sort();
    const lines = names.map((name) => `${name}:${all[name]}`);
    const canonical = ["PUT", "/photos/a", query, ...lines, "", names.join(";"), "UNSIGNED-PAYLOAD"].join("\n");
    const scope = `${at(NOW_MS).slice(0, 8)}/eu-1/s3/aws4_request`;
    const text = ["AWS4-HMAC-SHA256", at(NOW_MS), scope, createHash("sha256").update(canonical).digest("hex")].join("\n");
    const hmac = (key, part) => createHmac("sha256", key).update(part).digest();
    const signature = [...scope.split("/"), text].reduce(hmac, `AWS4${KEY.secretAccessKey}`).toString("hex");
    const authorization = `AWS4-HMAC-SHA256 Credential=AKEY/${scope}, SignedHeaders=${names.join(";")}, Signature=${signature}`;
    const sent = Object.entries({ ...all, authorization }).filter(([name]) => name !== unsent);
    return parseRequest(
      "PUT",
      `/photos/a?${query}`,
      sent.flat().map((part) => Buffer.from(part).toString("latin1")),
    );
  }
  const dated = { "x-amz-date": at(NOW_MS) };

  test.each([
    ["a narrow space in a header", byHand({ ...dated, "content-disposition": "9.15\u202fAM.png" })],
    ["Date instead of x-amz-date", byHand({ date: at(NOW_MS) })],
    ["a Date as in HTTP", byHand({ date: new Date(NOW_MS).toUTCString() })],
    ["an Expect that a proxy has removed", byHand({ ...dated, expect: "100-continue" }, "", "expect")],
    ["a repeated parameter", byHand(dated, "a=1&a=2")],
    ["the values of a repeated parameter signed in the order sent", byHand(dated, "a=2&a=1&b=0")],
  ])("is accepted with %s", (_, request) => {
    expect(verify(request)?.accessKey).toBe("AKEY");
  });

  test("that lost a signed header on its way is told which one, and not to check its secret key", () => {
    const request = byHand({ ...dated, "x-amz-meta-a_b": "1" }, "", "x-amz-meta-a_b");
    expect(() => verify(request)).toThrow(/^The signature covers headers that did not arrive: x-amz-meta-a_b\.(?!.*secret)/);
  });
});
