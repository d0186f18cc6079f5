import { expect, test } from "bun:test";
import { createCipheriv } from "node:crypto";
import * as fc from "fast-check";
import { encodeStripe, shardsMatchChunk } from "../../../src/core/erasure/encode-stripe.ts";
import { times } from "../../../src/core/erasure/field.ts";
import { hasRightParity, ParityFingerprint } from "../../../src/core/erasure/parity-fingerprint.ts";
import { CHUNK_BYTES_MAX, DATA_SHARDS_MAX, PARITY_SHARDS_MAX } from "../../../src/core/limits.ts";

const keyOf = (seed) => seed.toString(16).padStart(32, "a");
const streamOf = (key, size) =>
  createCipheriv("aes-128-ctr", Buffer.from(key, "hex"), Buffer.alloc(16)).update(Buffer.alloc(size));
const bytesOf = (size, seed) => new Uint8Array(streamOf(keyOf(seed + 1), size));
const fingerprintOf = (bytes, key) => new ParityFingerprint(key).update(bytes).value;
const passes = (shards, k, key) =>
  hasRightParity(
    shards.map((shard) => fingerprintOf(shard, key)),
    k,
  );
const codes = fc.record({ k: fc.integer({ min: 2, max: DATA_SHARDS_MAX }), m: fc.integer({ min: 1, max: PARITY_SHARDS_MAX }) });

test("the kernel computes the function that the source describes, which all DataNodes of a cluster must share", () => {
  const [bytes, key] = [bytesOf(3 * 4096 + 100, 1), keyOf(7)];
  const stream = streamOf(key, 3 * 8192 + 16 + 4 * 6);
  const sums = new Uint8Array(3 * 8192);
  for (const [at, byte] of bytes.entries())
    for (const sum of [0, 1, 2]) {
      const shift = stream.readUInt16LE(sums.length + 16 + 6 * Math.floor(at / 4096) + 2 * sum) % 4096;
      sums[8192 * sum + shift + (at % 4096)] ^= byte;
    }
  const expected = Array.from({ length: 16 }, (_, row) => sums.reduce((sum, byte, at) => sum ^ times(byte, stream[at + row]), 0));
  expect(fingerprintOf(bytes, key)).toBe(Buffer.from(expected).toString("hex"));
});

test("the fingerprint does not depend on how the shard is cut into pieces", async () => {
  const property = fc.property(fc.array(fc.nat(20_000), { minLength: 1, maxLength: 6 }), fc.nat(), (sizes, seed) => {
    const bytes = bytesOf(
      sizes.reduce((a, b) => a + b),
      seed,
    );
    const fingerprint = new ParityFingerprint(keyOf(seed));
    for (const size of sizes) fingerprint.update(bytes.subarray(fingerprint.sizeBytes, fingerprint.sizeBytes + size));
    expect(fingerprint.value).toBe(fingerprintOf(bytes, keyOf(seed)));
  });
  await fc.assert(property, { seed: 1, numRuns: 50 });
});

test("right parity passes, and one flipped bit in any shard does not", async () => {
  const property = fc.property(codes, fc.integer({ min: 1, max: 200_000 }), fc.nat(), fc.nat(), (code, size, seed, bit) => {
    const { shards } = encodeStripe(bytesOf(size, seed), code);
    expect(passes(shards, code.k, keyOf(seed))).toBe(true);
    const shard = shards[seed % shards.length];
    shard[(bit >> 3) % shard.length] ^= 1 << (bit % 8);
    expect(passes(shards, code.k, keyOf(seed))).toBe(false);
  });
  await fc.assert(property, { seed: 1, numRuns: 60 });
});

test.each([
  ["the same bit in two blocks", (shard) => [0, 4096].map((at) => (shard[at] ^= 1))],
  ["the same bit in every block", (shard) => Array.from({ length: 8 }, (_, block) => (shard[4096 * block] ^= 1))],
  ["two blocks that have changed places", (shard) => shard.set([...shard.subarray(4096, 8192), ...shard.subarray(0, 4096)])],
])("errors that a plain XOR of the blocks would miss do not pass: %s", (_, spoil) => {
  const { shards } = encodeStripe(bytesOf(16 * 4096, 1), { k: 2, m: 2 });
  spoil(shards[3]);
  expect([...Array(50).keys()].filter((seed) => passes(shards, 2, keyOf(seed)))).toEqual([]);
});

test("the last bit of the largest body that a DataNode takes changes the fingerprint", () => {
  const bytes = new Uint8Array(CHUNK_BYTES_MAX);
  bytes[CHUNK_BYTES_MAX - 1] = 128;
  expect(fingerprintOf(bytes, keyOf(1))).not.toBe("0".repeat(32));
});

test("a bit that flips in a chunk or in its padded shard before the shards are hashed is noticed", () => {
  const bytes = bytesOf(1_001, 1);
  const encoded = encodeStripe(bytes, { k: 3, m: 2 });
  expect(shardsMatchChunk(encoded, bytes)).toBe(true);
  for (const [memory, at] of [
    [bytes, 0],
    [bytes, 1_000],
    [encoded.shards[2], 0],
    [encoded.shards[2], 333],
  ]) {
    memory[at] ^= 1;
    expect(shardsMatchChunk(encoded, bytes)).toBe(false);
    memory[at] ^= 1;
  }
});
