/** Statuses, codes and headers that clients rely on in unusual requests. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { signV2 } from "../../../src/frontends/s3-protocol/signature-v2.ts";
import { xml } from "../../../src/frontends/s3-protocol/xml.ts";
import { ServedS3 } from "./served.ts";

let s3: ServedS3;
const ORIGIN = "https://app.example.com";
const GROUPS = "http://acs.amazonaws.com/groups/global";

beforeAll(async () => {
  s3 = await ServedS3.start();
  for (const bucket of ["data", "blocked", "open"]) await s3.send("PUT", `/${bucket}`);
  for (const bucket of ["data", "blocked"]) await s3.send("PUT", `/${bucket}/a`, "a");
  await s3.honorAcls("data");
  await s3.send("PUT", "/blocked?publicAccessBlock", xml("PublicAccessBlockConfiguration", { BlockPublicAcls: true }));
  const CORSRule = { AllowedOrigin: ORIGIN, AllowedMethod: ["GET", "PUT"] };
  await s3.send("PUT", "/data?cors", xml("CORSConfiguration", { CORSRule }));
  const Statement = [{ Effect: "Allow", Principal: "*", Action: "s3:PutObject", Resource: "arn:aws:s3:::open/*" }];
  await s3.send("PUT", "/open?policy", JSON.stringify({ Version: "2012-10-17", Statement }));
});
afterAll(() => s3[Symbol.asyncDispose]());

const outcomeOf = (status: number, text: string) => `${status} ${/<Code>(.*?)</.exec(text)?.[1] ?? ""}`.trim();
const outcome = async (...sent: Parameters<ServedS3["send"]>) => {
  const { status, text } = await s3.send(...sent);
  return outcomeOf(status, text);
};

async function post(bucket: string, fields: Record<string, string>) {
  const body = new FormData();
  for (const [name, value] of Object.entries(fields)) body.append(name, value);
  body.append("file", new Blob(["content"]), "upload");
  const answer = await fetch(`${s3.gateway.endpoint}/${bucket}`, { method: "POST", body });
  return outcomeOf(answer.status, await answer.text());
}

describe("a form", () => {
  const signed = (conditions: unknown[]) => {
    const policy = btoa(JSON.stringify({ expiration: "2999-01-01T00:00:00Z", conditions }));
    return { key: "form", AWSAccessKeyId: s3.gateway.accessKey, policy, signature: signV2(s3.gateway.secretKey, policy) };
  };
  const whole = [{ bucket: "data" }, { key: "form" }];

  test("with an access key ID gets 400 if the signature is missing, and 403 if it is wrong", async () => {
    const { signature, policy, ...rest } = signed(whole);
    expect(await post("data", { ...rest, policy })).toBe("400 InvalidArgument");
    expect(await post("data", rest)).toBe("400 InvalidArgument");
    expect(await post("data", { ...rest, policy, signature: "d3Jvbmc=" })).toBe("403 SignatureDoesNotMatch");
    expect(await post("data", { key: "form" })).toBe("403 AccessDenied");
    expect(await post("data", { ...rest, policy, signature })).toBe("204");
  });

  test("with an access key ID alone still uploads where everybody may", async () => {
    expect(await post("open", { key: "form", AWSAccessKeyId: "unused" })).toBe("204");
  });

  test("whose policy has no conditions gets 400", async () => {
    expect(await post("data", signed([]))).toBe("400 InvalidPolicyDocument");
    expect(await post("data", signed([{}]))).toBe("400 InvalidPolicyDocument");
  });

  test.each([
    ["a.png", {}, "binary/octet-stream"],
    ["b.png", { "Content-Type": "" }, "image/png"],
    ["c.html", { "Content-Type": "" }, "binary/octet-stream"],
    ["d.html", { "Content-Type": "text/html" }, "text/html"],
  ])("for %s with %j stores the type %s", async (key, fields, type) => {
    expect(await post("open", { key, ...fields })).toBe("204");
    expect((await s3.send("HEAD", `/open/${key}`)).headers.get("content-type")).toBe(type);
  });
});

test.each([{}, { origin: ORIGIN }, { "access-control-request-method": "GET" }])(
  "OPTIONS with only %j gets 400",
  async (headers) => {
    const answer = await fetch(`${s3.gateway.endpoint}/data/a`, { method: "OPTIONS", headers });
    expect(outcomeOf(answer.status, await answer.text())).toBe("400 BadRequest");
  },
);

test("an answer names the methods of the CORS rule that allows it, also if it is an error", async () => {
  const methods = async (path: string, origin: string) =>
    (await s3.send("GET", path, "", { origin })).headers.get("access-control-allow-methods");
  expect(await methods("/data/a", ORIGIN)).toBe("GET, PUT");
  expect(await methods("/data/absent", ORIGIN)).toBe("GET, PUT");
  expect(await methods("/data/a", "https://other.example.com")).toBeNull();
});

test.each([
  [{ "x-amz-acl": "public-ready" }, "400 InvalidArgument", "400 InvalidArgument"],
  [{ "x-amz-acl": "aws-exec-read" }, "501 NotImplemented", "501 NotImplemented"],
  [{ "x-amz-acl": "public-read-write" }, "501 NotImplemented", "403 AccessDenied"],
  [{ "x-amz-acl": "authenticated-read" }, "501 NotImplemented", "403 AccessDenied"],
  [{ "x-amz-grant-write": `uri="${GROUPS}/AllUsers"` }, "501 NotImplemented", "403 AccessDenied"],
  [{ "x-amz-grant-read": "id=somebody" }, "501 NotImplemented", "501 NotImplemented"],
  [{ "x-amz-acl": "private" }, "200", "200"],
])("the ACL %j gets %s, and %s under BlockPublicAcls", async (headers, plain, blocked) => {
  for (const path of ["/a", "/a?acl", "?acl"]) {
    expect(await outcome("PUT", `/data${path}`, "", headers)).toBe(plain);
    expect(await outcome("PUT", `/blocked${path}`, "", headers)).toBe(blocked);
  }
});

test("an ACL document with an unsupported public grant gets 403 under BlockPublicAcls", async () => {
  const Grant = { Grantee: { URI: `${GROUPS}/AuthenticatedUsers` }, Permission: "READ" };
  const body = xml("AccessControlPolicy", { AccessControlList: { Grant } });
  expect(await outcome("PUT", "/data/a?acl", body)).toBe("501 NotImplemented");
  expect(await outcome("PUT", "/blocked/a?acl", body)).toBe("403 AccessDenied");
});

test.each(["", "list-type=2&", "versions&", "uploads&"])(
  "the listing ?%s has a Delimiter only if it is not empty",
  async (query) => {
    expect((await s3.send("GET", `/data?${query}delimiter=`)).text).not.toContain("Delimiter");
    expect((await s3.send("GET", `/data?${query}delimiter=x`)).text).toContain("<Delimiter>x</Delimiter>");
  },
);

test("a truncated listing of version 1 has a NextMarker if the request has a delimiter, even an empty one", async () => {
  for (const key of ["a%2Bb", "c"]) await s3.send("PUT", `/data/paged/${key}`, { body: "x" });
  const list = async (query) => (await s3.send("GET", `/data?prefix=paged/&max-keys=1&encoding-type=url${query}`)).text;
  for (const query of ["&delimiter=", "&delimiter=/"])
    expect(await list(query)).toContain("<NextMarker>paged/a%2Bb</NextMarker>");
  expect(await list("")).not.toContain("NextMarker");
});

test.each([
  ["deflate, gzip", "deflate, gzip"],
  ["deflate,gzip", "deflate,gzip"],
  ["aws-chunked, deflate, gzip", "deflate, gzip"],
  ["gzip, aws-chunked", "gzip"],
  ["aws-chunked, aws-chunked", null],
])("the Content-Encoding %j is stored as %j", async (sent, stored) => {
  await s3.send("PUT", "/data/encoded", "x", { "content-encoding": sent });
  expect((await s3.send("HEAD", "/data/encoded")).headers.get("content-encoding")).toBe(stored);
});

test.each([
  [{ "x-amz-server-side-encryption": "AES256" }, "cannot encrypt"],
  [{ "x-amz-object-lock-legal-hold": "ON" }, "Object Lock"],
  [{ "x-amz-checksum-crc32": "aGVsbG8=" }, "x-amz-checksum-crc32"],
])("a put with %j is refused with a code whose message Go clients show", async (headers, reason) => {
  for (const agent of ["rclone/v1.71.0", "OpenTofu/1.10.0 aws-sdk-go-v2/1.36.0 ua/2.1"]) {
    const { status, xml } = await s3.send("PUT", "/data/b?x-id=PutObject", "b", { ...headers, "user-agent": agent });
    expect([status, xml.textOf("Code"), xml.textOf("Message")]).toEqual([
      400,
      "InvalidArgument",
      expect.stringContaining(reason),
    ]);
  }
  expect(await outcome("PUT", "/data/b", "b", headers)).toBe("400 InvalidRequest");
});
