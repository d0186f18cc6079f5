/** Reading the metadata and the parts of compressed and encrypted objects. transforms.test.ts uses the files of a real MinIO. */
import { expect, test } from "bun:test";
import { decodePart, deriveKey, parseTransform, SEALING } from "../../../src/host/minio/transform.ts";
import { unsealObject } from "../../../src/host/minio/unseal.ts";
import { encryptPackages, encryptVersion } from "./encoders.ts";

const KEY = Buffer.alloc(32, 9);
const SEALED = encryptVersion("vault/a", "secret", KEY);
const COMPRESSION = "x-minio-internal-compression";

function parse(fields: Record<string, string>, lists = {}) {
  const internal = new Map(Object.entries(fields).map(([name, text]) => [name, Buffer.from(text)]));
  return parseTransform(internal, { Size: 38, PartNums: [7], PartSizes: [38], ...lists });
}

/** Unseals an object whose first version is not encrypted, and returns the ETags. */
function readEtags({ fields = {}, etag = SEALED.headers.etag, path = "vault/a", canEncrypt = true }) {
  const versions = [
    { content: { headers: new Map([["etag", "plain"]]) } },
    { content: { headers: new Map([["etag", etag]]), transform: parse({ ...SEALED.internal, ...fields }) } },
  ];
  return unsealObject({ versions }, path, { kmsKey: KEY, canEncrypt }).versions.map(({ content }) => content.headers.get("etag"));
}

test("a compressed version needs a known format and its original size", () => {
  const s2 = { [COMPRESSION]: "klauspost/compress/s2" };
  expect(parse(s2, { PartASizes: [90] }).parts).toEqual([{ number: 7, sizeBytes: 90 }]);
  for (const PartASizes of [undefined, [-1], [[90]]]) expect(() => parse(s2, { PartASizes })).toThrow("is unknown");
  expect(() => parse({ [COMPRESSION]: "zstd" }, { PartASizes: [90] })).toThrow("does not know");
});

test("only a sealed ETag is decrypted", () => {
  const multipart = `${"a".repeat(32)}-2`;
  expect(readEtags({})).toEqual(["plain", Bun.MD5.hash("secret", "hex")]);
  expect(readEtags({ etag: multipart })).toEqual(["plain", multipart]);
});

test.each([
  ["a client's key", { fields: { [SEALING.keyForClient]: "" } }],
  ["a format that qdfs does not know", { fields: { [SEALING.algorithm]: "DARE-SHA256" } }],
  ["under another name", { path: "vault/b" }],
  ["the cluster is not", { canEncrypt: false }],
])("an encrypted version is refused: %s", (why, differences) => {
  expect(() => readEtags(differences)).toThrow(why);
});

test("a part of a multipart upload is decrypted with the key of its number", async () => {
  const transform = parse({ [SEALING.hasPartKeys]: "" });
  const stored = encryptPackages([Buffer.from("secret")], deriveKey(KEY, Uint8Array.of(7, 0, 0, 0)));
  expect(String(await Array.fromAsync(decodePart(stored, { ...transform, objectKey: KEY }, 0)))).toBe("secret");
  await expect(Array.fromAsync(decodePart(stored, transform, 0))).rejects.toThrow("it is encrypted");
});
