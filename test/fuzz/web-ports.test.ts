/** The S3 endpoint and the page: other people's programs and browsers talk to them, and whoever else reaches them. */
import { describe, expect } from "bun:test";
import * as fc from "fast-check";
import { CALLS } from "../../src/frontends/console/calls.ts";
import { S3Caller } from "../support/s3-caller.ts";
import { fuzzing } from "./fuzz.ts";
import { AT_ONCE, expectNoBug, parsed, plain, startFuzzCluster } from "./ports.ts";
import { ascii, brokenRequest, exchange, latin1, methods, onOneLine, wholeRequest } from "./raw-requests.ts";
import { anyText, changed } from "./texts.ts";

const fuzz = fuzzing(import.meta.path);
const cluster = startFuzzCluster();

describe("the S3 endpoint", () => {
  const spaces = fc.nat(8_000).map((count) => `x${" ".repeat(count)}x`);
  const header = fc.oneof({ weight: 9, arbitrary: latin1 }, { weight: 1, arbitrary: spaces });
  const PARAMETERS = [
    ...["acl", "attributes", "cors", "delete", "legal-hold", "lifecycle", "location", "object-lock", "retention", "tagging"],
    ...["uploadId", "uploads", "versioning", "versions", "versionId", "partNumber", "list-type", "prefix", "delimiter", "marker"],
    ...["max-keys", "encoding-type", "key-marker", "continuation-token"],
  ];
  const parameter = fc.tuple(
    fc.oneof(fc.constantFrom(...PARAMETERS), anyText),
    fc.oneof(fc.constantFrom("", "0", "1", "2", "null", "url", "/"), anyText),
  );
  const query = fc
    .array(parameter, { maxLength: 3 })
    .map((pairs) => pairs.map(([name, value]) => `${encode(name)}=${encode(value)}`).join("&"));
  const place = fc.oneof(
    { weight: 6, arbitrary: fc.constantFrom("/", "/photos", "/photos/a", "/photos/a/b", "/other") },
    { weight: 1, arbitrary: anyText.map((text) => `/photos/${encode(text)}`) },
    { weight: 1, arbitrary: anyText.map((text) => `/${encode(text)}`) },
  );
  const target = fc.tuple(place, query).map(([path, text]) => (text === "" ? path : `${path}?${text}`));

  function encode(text: string): string {
    return encodeURIComponent(text.toWellFormed());
  }

  const CLAIM =
    "AWS4-HMAC-SHA256 Credential=AKEY/20261224/us-east-1/s3/aws4_request, SignedHeaders=host;x-amz-date, Signature=00";
  const strange = fc.record(
    {
      authorization: fc.oneof(changed(fc.constant(CLAIM)).map(onOneLine), header),
      "x-amz-date": fc.oneof(fc.constant("20261224T000000Z"), header),
      "x-amz-content-sha256": fc.oneof(fc.constantFrom("UNSIGNED-PAYLOAD", "STREAMING-UNSIGNED-PAYLOAD-TRAILER"), header),
      "content-type": fc.oneof(fc.constant("multipart/form-data; boundary=qaqa"), header),
      origin: header,
      "access-control-request-method": fc.constantFrom("GET", "PUT"),
      "access-control-request-headers": header,
      expect: fc.constant("100-continue"),
    },
    { requiredKeys: [] },
  );
  const FIELDS = [
    "key",
    "policy",
    "signature",
    "file",
    ...["algorithm", "credential", "date", "signature", "trailer"].map((name) => `x-amz-${name}`),
  ];
  const field = fc.tuple(fc.constantFrom(...FIELDS), fc.oneof(header, fc.constantFrom("AWS4-HMAC-SHA256", "e30=")));
  const form = fc
    .array(field, { maxLength: 8 })
    .map((fields) =>
      fields.map(([name, value]) => `--qaqa\r\nContent-Disposition: form-data; name="${name}"\r\n\r\n${value}\r\n`),
    )
    .map((parts) => Buffer.from(`${parts.join("")}--qaqa--\r\n`, "latin1"));
  const request = fc
    .tuple(methods, target, strange, fc.oneof(form, fc.uint8Array({ maxLength: 50 })))
    .map(([method, where, headers, body]) => wholeRequest(method, where, headers, body));

  fuzz(
    "refuses every request that is not signed",
    fc.array(fc.oneof({ weight: 9, arbitrary: request }, { weight: 1, arbitrary: brokenRequest }), {
      minLength: 1,
      maxLength: AT_ONCE,
      size: "max",
    }),
    async (requests) => {
      for (const answer of await Promise.all(requests.map((one) => exchange(plain(cluster.now.s3), one)))) {
        expectNoBug(answer);
        const { status } = parsed(answer);
        expect(status === 0 || status >= 400).toBe(true);
      }
      await cluster.expectWell();
    },
    { runs: 4 },
  );

  const XML = [
    "<Delete><Object><Key>a</Key><VersionId>1</VersionId></Object><Quiet>true</Quiet></Delete>",
    "<Delete><Object><Key>&#xd83e;&#0;</Key></Object></Delete>",
    "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>",
    "<Tagging><TagSet><Tag><Key>a</Key><Value>b</Value></Tag></TagSet></Tagging>",
    "<CORSConfiguration><CORSRule><AllowedOrigin>*</AllowedOrigin><AllowedMethod>GET</AllowedMethod></CORSRule></CORSConfiguration>",
    "<LifecycleConfiguration><Rule><Status>Enabled</Status><Filter><Prefix>a</Prefix></Filter><Expiration><Days>1</Days></Expiration></Rule></LifecycleConfiguration>",
    "<Retention><Mode>GOVERNANCE</Mode><RetainUntilDate>2026-12-25T00:00:00Z</RetainUntilDate></Retention>",
    "<LegalHold><Status>ON</Status></LegalHold>",
    "<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>x</ETag></Part></CompleteMultipartUpload>",
  ];
  const chunked = changed(fc.constant("3\r\nabc\r\n0\r\nx-amz-checksum-crc32:NSRBwg==\r\n\r\n"));
  const meant = fc.record(
    {
      "x-amz-content-sha256": fc.constantFrom(
        "UNSIGNED-PAYLOAD",
        "STREAMING-UNSIGNED-PAYLOAD-TRAILER",
        "STREAMING-AWS4-HMAC-SHA256-PAYLOAD",
      ),
      "x-amz-decoded-content-length": fc.constantFrom("3", "0", "99999999999"),
      "x-amz-trailer": fc.oneof(fc.constant("x-amz-checksum-crc32"), spaces),
      "x-amz-copy-source": changed(fc.constantFrom("/photos/a", "photos/a?versionId=1")).map(onOneLine),
      "x-amz-meta-a": ascii,
      "x-amz-tagging": fc.constantFrom("a=b", "a=b&a=c", "%"),
      "content-md5": fc.constantFrom("x", "1B2M2Y8AsgTpgAmY7PhCfg=="),
      "if-match": fc.constantFrom("*", '"x"', "W/"),
      "if-modified-since": ascii,
      range: fc.constantFrom("bytes=0-1", "bytes=-1", "bytes=9-", "x"),
    },
    { requiredKeys: ["x-amz-content-sha256"] },
  );

  fuzz(
    "carries out every signed request, or says what is wrong",
    fc.array(fc.tuple(methods, target, meant, fc.oneof(changed(fc.constantFrom(...XML)), chunked, anyText)), {
      minLength: 1,
      maxLength: AT_ONCE,
      size: "max",
    }),
    async (requests) => {
      const { s3: host, accessKey, secretKey } = cluster.now;
      const s3 = new S3Caller({ endpoint: `http://${host}`, accessKey, secretKey });
      const signed = (method: string, path: string, headers: Readonly<Record<string, string>>, body: string) => {
        const all = s3.sign(method, path, { headers, signsBody: true }); // The signature is that of an empty body.
        return wholeRequest(
          method,
          path,
          { ...Object.fromEntries(Object.entries(all).map(([name, value]) => [name.toLowerCase(), String(value)])), host },
          Buffer.from(body),
        );
      };
      await exchange(plain(host), signed("PUT", "/photos", { "x-amz-content-sha256": "UNSIGNED-PAYLOAD" }, ""));
      for (const answer of await Promise.all(requests.map((one) => exchange(plain(host), signed(...one))))) expectNoBug(answer);
      await cluster.expectWell();
    },
    { runs: 4 },
  );
});

describe("the page", () => {
  const parameter = fc.tuple(
    fc.constantFrom(
      "path",
      "after",
      "version",
      "bytes",
      "upload",
      "number",
      "parts",
      "spanMs",
      "nodes",
      "n",
      "w",
      "r",
      "name",
      "role",
      "bucket",
      "ttl",
      "public",
      "quota",
    ),
    fc.oneof(fc.constantFrom("/", "/a", "0", "1", "3", "0123456789abcdef"), anyText),
  );
  const call = fc.record({
    name: fc.oneof(
      { weight: 9, arbitrary: fc.constantFrom("GET status", ...CALLS.keys()) },
      { weight: 1, arbitrary: fc.constant("GET none") },
    ),
    query: fc.array(parameter, { maxLength: 5 }),
    headers: fc.record(
      {
        host: fc.oneof({ weight: 5, arbitrary: fc.constant("127.0.0.1") }, { weight: 1, arbitrary: latin1 }),
        origin: fc.oneof({ weight: 5, arbitrary: fc.constant("http://127.0.0.1") }, { weight: 1, arbitrary: latin1 }),
        cookie: latin1,
        "sec-fetch-site": fc.constantFrom("same-origin", "none", "cross-site"),
        "accept-encoding": fc.constantFrom("gzip", "x"),
      },
      { requiredKeys: ["host", "origin"] },
    ),
    body: fc.uint8Array({ maxLength: 50 }),
  });

  fuzz(
    "answers every call, and without a sign-in it refuses all",
    fc.array(call, { minLength: 1, maxLength: AT_ONCE, size: "max" }),
    async (calls) => {
      const answers = calls.map(async ({ name, query, headers, body }) => {
        const [method = "", what = ""] = name.split(" ");
        const request = wholeRequest(method, `/api/${what}?${new URLSearchParams(query)}`, headers, body);
        expectNoBug(await exchange(plain(cluster.now.page), request));
        const refused = await exchange(plain(cluster.now.console), request);
        expectNoBug(refused);
        expect([name, parsed(refused).status >= 400]).toEqual([name, true]);
      });
      await Promise.all(answers);
      await cluster.expectWell();
    },
    { runs: 4 },
  );
});
