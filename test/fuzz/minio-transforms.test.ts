/** The decoders for MinIO's compressed and encrypted content either return the original bytes, or report damage. */
import { expect, test } from "bun:test";
import * as fc from "fast-check";
import { decryptDare, decryptDareValue } from "../../src/host/minio/dare.ts";
import { decompressBlock } from "../../src/host/minio/s2.ts";
import { decodePart } from "../../src/host/minio/transform.ts";
import { encodeS2, encryptPackages } from "../host/minio/encoders.ts";
import { fuzzing, outcomeOf, outcomeOfPromise, valueOr } from "./fuzz.ts";

const fuzz = fuzzing(import.meta.path);
const KEY = Buffer.alloc(32, 5);
const CORRUPT = { code: "CORRUPT" } as const;
const cases = fc.record({
  pieces: fc.array(fc.uint8Array({ minLength: 1, maxLength: 60 }), { minLength: 2, maxLength: 4 }),
  stepBytes: fc.integer({ min: 1, max: 100 }),
  position: fc.nat(),
  mask: fc.integer({ min: 1, max: 255 }),
  cipher: fc.nat(1),
});

function* split(bytes: Uint8Array, stepBytes: number): Generator<Uint8Array> {
  for (let at = 0; at < bytes.length; at += stepBytes) yield bytes.subarray(at, at + stepBytes);
}
const collect = (stream: AsyncIterable<Uint8Array>) => outcomeOfPromise(Array.fromAsync(stream).then(Buffer.concat));
const flip = (bytes: Buffer, position: number, mask: number): Buffer =>
  Buffer.from(bytes.map((byte, at) => (at === position % bytes.length ? byte ^ mask : byte)));

fuzz("DARE notices every change, cut and reordering", cases, async ({ pieces, stepBytes, position, mask, cipher }) => {
  const packages = encryptPackages(pieces, KEY, cipher);
  const whole = Buffer.concat(packages);
  expect(await collect(decryptDare(split(whole, stepBytes), KEY))).toEqual({ value: Buffer.concat(pieces) });
  expect(decryptDareValue(whole, KEY)).toEqual(Buffer.concat(pieces));
  const firstAsSecond = flip(packages[0], 12, 1);
  const rearranged = [packages.slice(1), packages.slice(0, -1), [whole, whole], packages.with(1, firstAsSecond)];
  const cut = whole.subarray(0, 1 + (position % (whole.length - 1)));
  for (const bad of [flip(whole, position, mask), cut, ...rearranged.map((list) => Buffer.concat(list))]) {
    expect(await collect(decryptDare(split(bad, stepBytes), KEY))).toEqual(CORRUPT);
    expect(outcomeOf(() => decryptDareValue(bad, KEY))).toEqual(CORRUPT);
  }
});

fuzz("a compressed part that is changed, cut or too long is refused", cases, async ({ pieces, stepBytes, position, mask }) => {
  const [plain, whole] = [Buffer.concat(pieces), await encodeS2(pieces)];
  const transform = {
    isCompressed: true,
    encodedBytes: whole.length,
    sealing: new Map(),
    parts: [{ number: 1, sizeBytes: plain.length }],
  };
  const decode = (bytes: Buffer) => collect(decodePart(split(bytes, stepBytes), transform, 0));
  expect(await decode(whole)).toEqual({ value: plain });
  const cuts = [whole.subarray(0, position % whole.length), await encodeS2(pieces.slice(0, -1))];
  for (const bad of [flip(whole, position, mask), ...cuts, Buffer.concat([whole, whole])])
    expect(await decode(bad)).toEqual(CORRUPT);
});

const elements = fc.array(fc.oneof(fc.nat(3), fc.nat(31), fc.nat(255)), { maxLength: 8 });
fuzz("any elements of an S2 block fit at most one size, and yield only bytes of the input", elements, (bytes) => {
  const decode = (size: number) => outcomeOf(() => decompressBlock(Buffer.from([size, 4, 65, 66, ...bytes])));
  const blocks = Array.from({ length: 64 }, (_, size) => valueOr(decode(size), "CORRUPT")).filter(Boolean);
  expect(blocks.length).toBeLessThan(2);
  expect([65, 66, ...bytes]).toEqual(expect.arrayContaining([...(blocks[0] ?? [])]));
});

test("an S2 block repeats its last offset, and cannot claim more than 4 MiB", () => {
  expect(decompressBlock(Buffer.from([16, 4, 65, 66, 1, 2, 21, 0, 2])).toString()).toBe("AB".repeat(8));
  expect(() => decompressBlock(Buffer.from([0x81, 0x80, 0x80, 2]))).toThrow("too large");
});
