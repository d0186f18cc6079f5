import { expect, spyOn, test } from "bun:test";
import { createHash } from "node:crypto";
import * as fc from "fast-check";
import { encodeStripe } from "../../../src/core/erasure/encode-stripe.ts";
import * as kernels from "../../../src/core/erasure/kernel.ts";
import { hasRightFolds } from "../../../src/core/erasure/parity-folds.ts";

const bytesOf = (outputLength) => new Uint8Array(createHash("shake128", { outputLength }).update(`${outputLength}`).digest());
const stripes = fc.record({
  k: fc.integer({ min: 1, max: 16 }),
  m: fc.integer({ min: 1, max: 4 }),
  shardBytes: fc.oneof(fc.integer({ min: 1, max: 40_000 }), fc.constantFrom(255, 256, 16_064, 16_065, 16_066)),
});

test("a right stripe passes, and one with any flipped bit does not", async () => {
  await fc.assert(
    fc.property(stripes, fc.nat(), fc.nat(), fc.nat(7), (code, place, at, bit) => {
      const { shards } = encodeStripe(bytesOf(code.k * code.shardBytes), code);
      expect(hasRightFolds(shards, code.k)).toBe(true);
      shards[place % shards.length][at % code.shardBytes] ^= 1 << bit;
      expect(hasRightFolds(shards, code.k)).toBe(false);
    }),
    { numRuns: 60 },
  );
});

test.each([1, 16, 64, 4_096, 16_384])("an encoder that makes the same mistake every %d bytes is caught", (period) => {
  for (const shardBytes of [2 ** 16, 2 ** 19]) {
    const { shards } = encodeStripe(new Uint8Array(2 * shardBytes), { k: 2, m: 2 });
    for (let at = 0; at < shardBytes; at += period) shards[3][at] ^= 8;
    expect(hasRightFolds(shards, 2)).toBe(false);
  }
});

test("parity shards in the wrong order are caught", () => {
  const [first, second, third, fourth] = encodeStripe(bytesOf(8_192), { k: 2, m: 2 }).shards;
  expect(hasRightFolds([first, second, fourth, third], 2)).toBe(false);
});

test.each(["sum", "sumProducts"])("a kernel whose %s gives only zeros is caught, although it also computes the folds", (name) => {
  const kernel = kernels.kernel();
  const zeros = (to, _from, _stride, _count, sizeBytes) => kernel.heap.fill(0, to, to + sizeBytes);
  using _faulty = spyOn(kernels, "kernel").mockReturnValue({ ...kernel, [name]: zeros });
  expect(hasRightFolds(encodeStripe(bytesOf(8_192), { k: 2, m: 2 }).shards, 2)).toBe(false);
});

test("without the kernel, the whole shards are compared", () => {
  const { shards } = encodeStripe(bytesOf(8_192), { k: 2, m: 2 });
  using _old = spyOn(kernels, "canRunCodes").mockReturnValue(false);
  expect(hasRightFolds(shards, 2)).toBe(true);
  shards[3][4_000] ^= 1;
  expect(hasRightFolds(shards, 2)).toBe(false);
});
