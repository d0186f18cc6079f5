import { describe, expect, test } from "bun:test";
import { createHash } from "node:crypto";
import { array, assert, integer, nat, property, uint8Array } from "fast-check";
import { checksumStream, headerOf } from "../../../src/frontends/s3-protocol/checksums.ts";
import { bodyHash } from "../../../src/frontends/s3-protocol/hash-thread.ts";
import { payloadOf } from "../../../src/frontends/s3-protocol/payload.ts";
import { readAll } from "../../../src/frontends/s3-protocol/piece-reader.ts";
import { parseRequest } from "../../../src/frontends/s3-protocol/request.ts";
import { S3Error } from "../../../src/frontends/s3-protocol/s3-error.ts";
import { verifySignature } from "../../../src/frontends/s3-protocol/signature.ts";
import { cut, textOf } from "../s3/streams.ts";

function put(headers: Readonly<Record<string, string>>) {
  return parseRequest("PUT", "/examplebucket/chunkObject.txt", Object.entries(headers).flat());
}

/** Reads a body whole. Returns its text and what is known about it. */
async function read(headers: Readonly<Record<string, string>>, body: string | Uint8Array, borders: readonly number[] = []) {
  const request = put({ "content-length": `${body.length}`, ...headers });
  const payload = payloadOf(request, undefined, cut(Buffer.from(body), borders));
  return { text: await textOf(payload.body), ...payload.summary() };
}

const HELLO_MD5 = "5d41402abc4b2a76b9719d911017c592";
test("large bodies are hashed in a thread, several at a time", async () => {
  const bodies = [1, 2, 3].map((seed) => Buffer.alloc(3_000_000, `${seed}`));
  const hash = (algorithm: string, body: Buffer) => createHash(algorithm).update(body).digest("hex");
  const sent = bodies.map((body) => read({ "x-amz-content-sha256": hash("sha256", body) }, body, [1, 1_000_000]));
  expect((await Promise.all(sent)).map(({ md5 }) => md5)).toEqual(bodies.map((body) => hash("md5", body)));
});

test("small pieces are hashed in order, and stalled bodies do not hold up others", async () => {
  const body = Buffer.from(Array.from({ length: 1_200_000 }, (_, at) => at % 251));
  const md5Of = (bytes) => createHash("md5").update(bytes).digest("hex");
  const stalled = Array.from({ length: 40 }, () => bodyHash(["md5"], undefined));
  for (const hash of stalled) for (const at of [0, 10]) await hash.update(body.subarray(at, at + 10));
  const borders = Array.from({ length: 17 }, (_, index) => (index + 1) * 70_001);
  expect((await read({}, body, borders)).md5).toBe(md5Of(body));
  for (const hash of stalled) expect((await hash.digests())[0].toString("hex")).toBe(md5Of(body.subarray(0, 20)));
});

const base64 = (algorithm: string, text: string) => createHash(algorithm).update(text).digest("base64");

describe("a plain body", () => {
  test("passes, and its MD5 is known then", async () => {
    expect(await read({ "content-length": "5" }, "hello", [2])).toEqual({
      text: "hello",
      sizeBytes: 5,
      md5: HELLO_MD5,
      checksums: {},
    });
    expect(await read({}, "")).toMatchObject({ text: "", sizeBytes: 0 });
  });

  test("is compared with each checksum that the client sent", async () => {
    for (const algorithm of ["CRC32", "CRC32C", "CRC64NVME", "SHA1", "SHA256"] as const) {
      const stream = await checksumStream(algorithm);
      stream.update(Buffer.from("hello"));
      const headers = { [headerOf(algorithm)]: Buffer.from(stream.digest()).toString("base64") };
      expect((await read(headers, "hello", [1, 3])).checksums).toEqual(headers);
      await expect(read(headers, "hellO")).rejects.toMatchObject({ code: "BadDigest" });
    }
  });

  test.each([
    ["XAmzContentSHA256Mismatch", { "x-amz-content-sha256": createHash("sha256").update("hello").digest("hex") }],
    ["BadDigest", { "content-md5": base64("md5", "hello") }],
    ["IncompleteBody", { "content-length": "5" }],
  ])("is refused with %s if it is another one", async (code, headers) => {
    expect((await read(headers, "hello")).md5).toBe(HELLO_MD5);
    await expect(read(headers, "hello!")).rejects.toMatchObject({ code });
    await expect(read(headers, "hell")).rejects.toMatchObject({ code });
  });

  test.each([
    ["InvalidDigest", { "content-md5": "aGVsbG8=" }],
    ["InvalidRequest", { "x-amz-checksum-crc32": "aGVsbG8=" }],
    ["InvalidArgument", { "x-amz-content-sha256": "hello" }],
    ["InvalidArgument", { "x-amz-content-sha256": "STREAMING-AWS4-HMAC-SHA256-PAYLOAD" }], // of an anonymous request
    ["InvalidArgument", { "content-length": "-1" }],
    ["MissingContentLength", { "x-amz-content-sha256": "STREAMING-UNSIGNED-PAYLOAD-TRAILER" }],
  ])("is refused with %s before it is read if the headers are wrong", (code, headers) => {
    expect(() => payloadOf(put(headers), undefined, cut(Buffer.from("hello")))).toThrow(expect.objectContaining({ code }));
  });
});

test("a connection that breaks is an incomplete body, and no bug", async () => {
  async function* broken(error: Error) {
    yield Buffer.from("hel");
    throw error;
  }
  const body = (error: Error) => textOf(payloadOf(put({ "content-length": "5" }), undefined, broken(error)).body);
  await expect(body(Object.assign(new Error("aborted"), { code: "ECONNRESET" }))).rejects.toMatchObject({
    code: "IncompleteBody",
  });
  await expect(body(new TypeError("a bug"))).rejects.toThrow(TypeError);
});

describe("unsigned chunks", () => {
  const headers = {
    "x-amz-content-sha256": "STREAMING-UNSIGNED-PAYLOAD-TRAILER",
    "x-amz-decoded-content-length": "11",
    "x-amz-trailer": "x-amz-checksum-crc32",
  };
  const BODY = "6\r\nhello \r\n5\r\nworld\r\n0\r\nx-amz-checksum-crc32:DUoRhQ==\r\n\r\n";

  test("are joined, wherever a read ends", async () => {
    const checksums = { "x-amz-checksum-crc32": "DUoRhQ==" };
    for (let border = 0; border <= BODY.length; border += 1) {
      expect(await read(headers, BODY, [border])).toMatchObject({ text: "hello world", sizeBytes: 11, checksums });
    }
    expect(
      await read(
        headers,
        BODY,
        [...BODY].map((_, at) => at),
      ),
    ).toMatchObject({ text: "hello world", checksums });
  });

  test("are refused if they are cut off anywhere, or if any character is another one", async () => {
    const essential = BODY.length - 4; // the empty lines at the end
    for (let at = 0; at < essential; at += 1) {
      await expect(read(headers, BODY.slice(0, at))).rejects.toMatchObject({ name: "S3Error" });
      await expect(read(headers, `${BODY.slice(0, at)}~${BODY.slice(at + 1)}`)).rejects.toMatchObject({ name: "S3Error" });
    }
  });

  test("may not have a line without an end", async () => {
    await expect(read(headers, "1".repeat(1_000))).rejects.toMatchObject({ code: "EntityTooLarge" });
    await expect(read(headers, `0\r\n${"x-a:b\r\n".repeat(1_000)}`)).rejects.toMatchObject({ code: "EntityTooLarge" });
  });

  test("give the same content for any bytes, chunks and reads", async () => {
    const holds = property(uint8Array({ maxLength: 300 }), array(nat(300)), array(nat(600)), async (content, cuts, reads) => {
      const parts: Uint8Array[] = [];
      for await (const piece of cut(content, cuts)) {
        if (piece.length > 0)
          parts.push(Buffer.from(`${piece.length.toString(16)}\r\n`), Buffer.from(piece), Buffer.from("\r\n"));
      }
      const source = cut(Buffer.concat([...parts, Buffer.from("0\r\n\r\n")]), reads);
      const ours = { ...headers, "x-amz-decoded-content-length": `${content.length}`, "x-amz-trailer": "" };
      const payload = payloadOf(put(ours), undefined, source);
      expect(Buffer.compare(await readAll(payload.body, 300), content)).toBe(0);
      expect(payload.summary().md5).toBe(createHash("md5").update(content).digest("hex"));
    });
    await assert(holds, { seed: 19, numRuns: 200 });
  });
});

/** The two examples in Amazon's documentation of signed chunks. */
describe("signed chunks", () => {
  const secrets = () => "wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY";
  const A = "a".repeat(65_536);
  const common = {
    host: "s3.amazonaws.com",
    "x-amz-date": "20130524T000000Z",
    "x-amz-storage-class": "REDUCED_REDUNDANCY",
    "content-encoding": "aws-chunked",
    "x-amz-decoded-content-length": "66560",
    "content-length": "66824",
  };
  const authorization = (signed: string, signature: string) =>
    `AWS4-HMAC-SHA256 Credential=AKIAIOSFODNN7EXAMPLE/20130524/us-east-1/s3/aws4_request,SignedHeaders=${signed},Signature=${signature}`;

  const plain = {
    headers: {
      ...common,
      "x-amz-content-sha256": "STREAMING-AWS4-HMAC-SHA256-PAYLOAD",
      authorization: authorization(
        "content-encoding;content-length;host;x-amz-content-sha256;x-amz-date;x-amz-decoded-content-length;x-amz-storage-class",
        "4f232c4386841ef735655705268965c44a0e4690baa4adea153f7db9fa80a0a9",
      ),
    },
    body: [
      `10000;chunk-signature=ad80c730a21e5b8d04586a2213dd63b9a0e99e0e2307b0ade35a65485a288648\r\n${A}\r\n`,
      `400;chunk-signature=0055627c9e194cb4542bae2aa5492e3c1575bbb81b612b7d234b86a503ef5497\r\n${"a".repeat(1_024)}\r\n`,
      "0;chunk-signature=b6c6ea8a5354eaf15b3cb7646744f4275b71ea724fed81ceb9323e279d449df9\r\n\r\n",
    ],
  };
  const withTrailer = {
    headers: {
      ...common,
      "x-amz-content-sha256": "STREAMING-AWS4-HMAC-SHA256-PAYLOAD-TRAILER",
      "x-amz-trailer": "x-amz-checksum-crc32c",
      authorization: authorization(
        "content-encoding;host;x-amz-content-sha256;x-amz-date;x-amz-decoded-content-length;x-amz-storage-class;x-amz-trailer",
        "106e2a8a18243abcf37539882f36619c00e2dfc72633413f02d3b74544bfeb8e",
      ),
    },
    body: [
      `10000;chunk-signature=b474d8862b1487a5145d686f57f013e54db672cee1c953b3010fb58501ef5aa2\r\n${A}\r\n`,
      `400;chunk-signature=1c1344b170168f8e65b41376b44b20fe354e373826ccbbe2c1d40a8cae51e5c7\r\n${"a".repeat(1_024)}\r\n`,
      "0;chunk-signature=2ca2aba2005185cf7159c6277faf83795951dd77a3a99e6e65d5c9f85863f992\r\n",
      "x-amz-checksum-crc32c:sOO8/Q==\r\n",
      "x-amz-trailer-signature:d81f82fc3505edab99d459891051a732e8730629a2e4a59689829ca17fe2e435\r\n\r\n",
    ],
  };

  async function read({ headers }: typeof plain, body: string | Uint8Array, borders: readonly number[] = []): Promise<string> {
    const request = put(headers);
    const signed = verifySignature(request, secrets, Date.UTC(2013, 4, 24));
    return textOf(payloadOf(request, signed, cut(Buffer.from(body), borders)).body);
  }

  test.each([plain, withTrailer])("are accepted as Amazon signs them", async (example) => {
    expect(await read(example, example.body.join(""), [3, 90, 65_600, 66_000])).toBe(A + "a".repeat(1_024));
  });

  test("may have the empty line that minio-go puts into the trailer", async () => {
    const body = withTrailer.body.join("").replace("Q==\r\n", "Q==\n\r\n");
    expect(await read(withTrailer, body)).toHaveLength(66_560);
  });

  test.each([
    ["a byte is changed", (body: string) => body.replace("aaaa", "aaba")],
    ["a signature is changed", (body: string) => body.replace("=1c13", "=1c14")],
    ["a signature is missing", (body: string) => body.replace(/400;.*\r/, "400\r")],
    ["a checksum is changed", (body: string) => body.replace("sOO8", "sOO9")],
  ])("are refused if %s", async (_, change) => {
    await expect(read(withTrailer, change(withTrailer.body.join("")))).rejects.toMatchObject({ code: "SignatureDoesNotMatch" });
  });

  test("never give other content, whichever byte is changed", async () => {
    const body = Buffer.from(withTrailer.body.join(""));
    const expected = await read(withTrailer, body);
    const holds = property(nat(body.length - 1), integer({ min: 1, max: 255 }), async (at, change) => {
      const changed = Buffer.from(body);
      changed[at] = (body[at] ?? 0) ^ change;
      const text = await read(withTrailer, changed).catch((error) => error);
      if (text !== expected) expect(text).toBeInstanceOf(S3Error);
    });
    await assert(holds, { seed: 19, numRuns: 50 });
  });

  test("are refused if one is left out", async () => {
    const [first, , ...others] = plain.body;
    await expect(read(plain, [first, ...others].join(""))).rejects.toMatchObject({ code: "SignatureDoesNotMatch" });
    await expect(read(plain, first ?? "")).rejects.toMatchObject({ code: "IncompleteBody" });
  });
});

describe("signed chunks that are hashed in a thread", () => {
  const sha256 = (bytes) => createHash("sha256").update(bytes).digest("hex");
  const chunkSigner = { first: "", sign: (...lines) => sha256(lines.join()) };
  // Chunks that fill a block of the thread, span two, and outnumber what one may hold.
  const sizes = [512 * 1024, 600_000, ...Array(300).fill(3), 65_536, 1];
  const chunks = sizes.map((size, at) => Buffer.alloc(size, `${at}`));
  const content = Buffer.concat(chunks);
  let previous = chunkSigner.first;
  const encoded = [...chunks, Buffer.alloc(0)].map((chunk) => {
    previous = chunkSigner.sign("PAYLOAD", previous, sha256(""), sha256(chunk));
    return Buffer.from(`${chunk.length.toString(16)};chunk-signature=${previous}\r\n${chunk}\r\n`);
  });
  const headers = {
    "x-amz-content-sha256": "STREAMING-AWS4-HMAC-SHA256-PAYLOAD",
    "x-amz-decoded-content-length": `${content.length}`,
  };
  const send = (parts) =>
    readAll(payloadOf(put(headers), { chunkSigner }, cut(Buffer.concat(parts), [700_000])).body, content.length);

  test.each([0, 1, 280, sizes.length - 1])("a wrong byte in chunk %i fails only its own body", async (at) => {
    const changed = Buffer.from(encoded[at]);
    changed[changed.length - 3] ^= 1;
    const [wrong, right] = await Promise.allSettled([send(encoded.with(at, changed)), send(encoded)]);
    expect([wrong.reason?.code, right.value?.equals(content)]).toEqual(["SignatureDoesNotMatch", true]);
  });

  test("they must be in order, and end with a signed empty chunk", async () => {
    for (const parts of [encoded.with(5, encoded[6]).with(6, encoded[5]), encoded.with(-1, Buffer.from("0\r\n\r\n"))])
      await expect(send(parts)).rejects.toMatchObject({ code: "SignatureDoesNotMatch" });
    await expect(send(encoded.slice(0, -1))).rejects.toMatchObject({ code: "IncompleteBody" });
  });
});
