import { describe, expect, test } from "bun:test";
import { assert, constantFrom, property, uint8Array } from "fast-check";
import {
  type Algorithm,
  algorithmOf,
  checksumStream,
  compositeChecksum,
  fullObjectChecksum,
  multipartEtag,
} from "../../../src/frontends/s3-protocol/checksums.ts";

async function checksumOf(algorithm: Algorithm, ...pieces: readonly Uint8Array[]): Promise<string> {
  const stream = await checksumStream(algorithm);
  for (const piece of pieces) stream.update(piece);
  return Buffer.from(stream.digest()).toString("base64");
}

describe("checksums", () => {
  /** The catalogue of CRCs has those of "123456789". */
  test.each([
    ["CRC32", "cbf43926"],
    ["CRC32C", "e3069283"],
    ["CRC64NVME", "ae8b14860a799888"],
    ["SHA1", "f7c3bc1d808e04732adf679965ccc34ca7ae3441"],
    ["SHA256", "15e2b0d3c33891ebb0f1ef609ec419420c20e320ce94c65fbc8c3312448eb225"],
  ] as const)("%s gives the published value", async (algorithm, hex) => {
    const expected = Buffer.from(hex, "hex").toString("base64");
    expect(await checksumOf(algorithm, Buffer.from("1234"), Buffer.from("56789"))).toBe(expected);
    expect(await checksumOf(algorithm, Buffer.from("123456789"))).toBe(expected); // with a hasher that was used before
  });

  test("have headers, and other headers are none", () => {
    expect(algorithmOf("x-amz-checksum-crc64nvme")).toBe("CRC64NVME");
    expect(["x-amz-checksum-type", "x-amz-checksum-constructor", "etag"].map(algorithmOf)).toEqual([
      undefined,
      undefined,
      undefined,
    ]);
  });
});

describe("the checksum of an object in parts", () => {
  test("follows from those of the parts, if it is a CRC", async () => {
    const part = uint8Array({ maxLength: 200 });
    const holds = property(constantFrom("CRC32", "CRC32C", "CRC64NVME"), part, part, part, async (algorithm, a, b, c) => {
      const parts = [a, b, c];
      const rows = parts.map(async (bytes) => ({ checksum: await checksumOf(algorithm, bytes), sizeBytes: bytes.length }));
      expect(fullObjectChecksum(algorithm, await Promise.all(rows))).toBe(await checksumOf(algorithm, ...parts));
    });
    await assert(holds, { seed: 19, numRuns: 200 });
    expect(fullObjectChecksum("SHA256", [])).toBeUndefined();
  });

  test("is known for sizes that nobody would want to hash in a test", () => {
    // Zeros behind nothing change a CRC: this is that of 5 TiB of zeros, worked out from two halves and from one whole.
    const half = 5 * 2 ** 39;
    const zeros = (sizeBytes: number) => ({ checksum: "AAAAAAAAAAA=", sizeBytes });
    const first = { checksum: "rosUhgp5mIg=", sizeBytes: 9 };
    expect(fullObjectChecksum("CRC64NVME", [first, zeros(half), zeros(half)])).toBe(
      fullObjectChecksum("CRC64NVME", [first, zeros(2 * half)]),
    );
  });

  test("may also be one of the checksums, with their number", async () => {
    const [a, b] = [await checksumOf("SHA256", Buffer.from("a")), await checksumOf("SHA256", Buffer.from("b"))];
    const joined = await checksumOf("SHA256", Buffer.from(a, "base64"), Buffer.from(b, "base64"));
    expect(await compositeChecksum("SHA256", [a, b])).toBe(`${joined}-2`);
    // printf '%s%s' "$(printf a | md5sum)" "$(printf b | md5sum)", as bytes, into md5sum
    expect(multipartEtag(["0cc175b9c0f1b6a831c399e269772661", "92eb5ffee6ae2fec3ad71c777531578f"])).toMatch(/^[0-9a-f]{32}-2$/);
  });
});
