/** What S3 clients send: each part is read, or refused with an S3 error, and quickly. */
import { describe } from "bun:test";
import * as fc from "fast-check";
import { parseXml } from "../../src/frontends/s3-protocol/parse-xml.ts";
import { payloadOf } from "../../src/frontends/s3-protocol/payload.ts";
import { parsePostForm } from "../../src/frontends/s3-protocol/post-form.ts";
import { parseRequest, type S3Request } from "../../src/frontends/s3-protocol/request.ts";
import { S3Error } from "../../src/frontends/s3-protocol/s3-error.ts";
import { verifySignature } from "../../src/frontends/s3-protocol/signature.ts";
import { cut, textOf } from "../frontends/s3/streams.ts";
import { fuzzing } from "./fuzz.ts";
import { latin1, onOneLine } from "./raw-requests.ts";
import { anyText, changed } from "./texts.ts";

const fuzz = fuzzing(import.meta.path);
/** One thread serves all clients, and nobody has to prove anything for most of this. */
const QUICK = { cpuMsMax: 400 };
const NOW_MS = Date.UTC(2026, 0, 31);
const secrets = (accessKey: string) => (accessKey === "AKEY" ? "a/secret+key" : undefined);

/** Some patterns take the square of its length. Headers can have half of it, so that it is noticed in time. */
const long = fc
  .tuple(fc.constantFrom(" ", "\t ", ",", "=", ";", '"', "a", "%", "<a ", "&"), fc.integer({ min: 1_000, max: 32_000 }))
  .map(([part, sizeBytes]) => `x${part.repeat(sizeBytes / part.length)}x`);
const value = fc.oneof({ weight: 9, arbitrary: latin1 }, { weight: 1, arbitrary: long });

/** Undefined: it is refused. Any other error is a bug, and is thrown again. */
async function unlessRefused<T>(read: () => T | Promise<T>): Promise<T | undefined> {
  try {
    return await read();
  } catch (error) {
    if (error instanceof S3Error) return undefined;
    throw error;
  }
}

function requestWith(method: string, target: string, headers: Readonly<Record<string, string>>): Promise<S3Request | undefined> {
  return unlessRefused(() => parseRequest(method, target, Object.entries(headers).flat(), "s3.example.com"));
}

describe("a request", () => {
  const CLAIM = "AWS4-HMAC-SHA256 Credential=AKEY/20260131/eu-1/s3/aws4_request, SignedHeaders=host;x-amz-date, Signature=00";
  const headers = fc.record(
    {
      host: fc.oneof(fc.constantFrom("photos.s3.example.com", "x:1"), value),
      authorization: fc.oneof(changed(fc.constant(CLAIM)).map(onOneLine), value),
      "x-amz-date": fc.oneof(changed(fc.constant("20260131T000000Z")), value),
      "x-amz-content-sha256": value,
    },
    { requiredKeys: [] },
  );
  const URLS = [
    "/photos/a?X-Amz-Algorithm=AWS4-HMAC-SHA256&X-Amz-Credential=AKEY/20260131/eu-1/s3/aws4_request&X-Amz-Date=20260131T000000Z&X-Amz-Expires=60&X-Amz-SignedHeaders=host&X-Amz-Signature=00",
    "/photos/a?AWSAccessKeyId=AKEY&Expires=99999999999&Signature=AA==",
    "/photos/a%2Fb?versions&prefix=a",
  ];

  fuzz(
    "is never taken for a signed one",
    fc.tuple(fc.oneof(changed(fc.constantFrom(...URLS)).map(onOneLine), value), headers),
    async ([target, fields]) => {
      const request = await requestWith("GET", target, fields);
      const signed = request && (await unlessRefused(() => verifySignature(request, secrets, NOW_MS)));
      if (signed !== undefined) throw new Error("nobody has signed it");
    },
    { ...QUICK, runs: 300 },
  );
});

describe("a body", () => {
  const CHUNKED = "3\r\nabc\r\n0\r\nx-amz-checksum-crc32:NSRBwg==\r\n\r\n";
  const headers = fc.record(
    {
      "x-amz-content-sha256": fc.oneof(
        fc.constantFrom("UNSIGNED-PAYLOAD", "STREAMING-UNSIGNED-PAYLOAD-TRAILER", "STREAMING-UNSIGNED-PAYLOAD-TRAILER"),
        value,
      ),
      "x-amz-decoded-content-length": fc.oneof(fc.constant("3"), value),
      "x-amz-trailer": fc.oneof(fc.constant("x-amz-checksum-crc32"), value),
      "content-length": fc.oneof(fc.constant("3"), value),
      "content-md5": fc.oneof(fc.constant("kAFQmDzST7DWlj99KOF/cg=="), value),
      "x-amz-checksum-crc32": fc.oneof(fc.constant("NSRBwg=="), value),
    },
    { requiredKeys: ["x-amz-content-sha256", "x-amz-decoded-content-length"] },
  );
  const trailer = long.map((text) => `0\r\nx-amz-checksum-crc32:${text.slice(0, 4_000)}\r\n`);

  fuzz(
    "is what its headers say, or refused",
    fc.tuple(
      headers,
      fc.oneof(changed(fc.constantFrom(CHUNKED, "abc")), anyText, trailer),
      fc.array(fc.nat(50), { maxLength: 3 }),
    ),
    async ([fields, body, borders]) => {
      const request = await requestWith("PUT", "/photos/a", fields);
      if (request === undefined) return;
      await unlessRefused(async () => {
        const payload = payloadOf(request, undefined, cut(Buffer.from(body), borders));
        const text = await textOf(payload.body);
        const { sizeBytes } = payload.summary();
        if (sizeBytes !== (payload.sizeBytes ?? sizeBytes)) throw new Error(`it has ${sizeBytes} bytes: ${text}`);
      });
    },
    { ...QUICK, runs: 300 },
  );

  const XML =
    '<?xml version="1.0"?><a:Delete xmlns="x"><Object><Key>a&amp;b&#x41;<![CDATA[<]]></Key><!-- --></Object><Quiet/></a:Delete>';

  fuzz(
    "in XML is one element, or refused",
    fc.oneof(changed(fc.constant(XML)), value),
    (text) => unlessRefused(() => parseXml(text)),
    {
      ...QUICK,
      runs: 300,
    },
  );
});

describe("a form", () => {
  const NAMES =
    "key,policy,x-amz-trailer,x-amz-credential,x-amz-date,x-amz-signature,x-amz-algorithm,x-amz-content-sha256,content-md5,acl";
  const policy = fc
    .oneof(fc.record({ expiration: fc.constantFrom("2030-01-01T00:00:00Z", 1), conditions: fc.jsonValue() }), fc.jsonValue())
    .map((document) => Buffer.from(JSON.stringify(document)).toString("base64"));
  const field = fc
    .tuple(fc.oneof(fc.constantFrom(...NAMES.split(",")), anyText), fc.oneof(value, policy))
    .map(([name, text]) => `--qaqa\r\nContent-Disposition: form-data; name="${name}"\r\n\r\n${text}\r\n`);
  const file = '--qaqa\r\nContent-Disposition: form-data; name="file"; filename="a"\r\n\r\nabc\r\n--qaqa--\r\n';
  const body = fc.array(field, { maxLength: 6 }).map((fields) => `${fields.join("")}${file}`);

  fuzz(
    "without a signature is refused, or named as such",
    fc.tuple(
      fc.oneof(body, changed(body)),
      fc.oneof({ weight: 9, arbitrary: fc.constant("qaqa") }, { weight: 1, arbitrary: value }),
    ),
    async ([text, boundary]) => {
      const request = await requestWith("POST", "/photos", { "content-type": `multipart/form-data; boundary=${boundary}` });
      const form =
        request &&
        (await unlessRefused(() => parsePostForm(request, cut(Buffer.from(text)), async (verify) => verify(secrets), NOW_MS)));
      if (form?.signed !== undefined) throw new Error("nobody has signed it");
    },
    { ...QUICK, runs: 300 },
  );
});
