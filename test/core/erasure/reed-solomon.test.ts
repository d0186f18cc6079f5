import { expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import * as fc from "fast-check";
import wabt from "wabt";
import { encodeStripe } from "../../../src/core/erasure/encode-stripe.ts";
import { KERNEL_MODULE } from "../../../src/core/erasure/generated/kernel-module.ts";
import { decodeData } from "../../../src/core/erasure/reed-solomon.ts";
import { DATA_SHARDS_MAX, PARITY_SHARDS_MAX } from "../../../src/core/limits.ts";
import { shardName } from "../../../src/core/wire/stripe.ts";
import { LONG } from "../../support/long.ts";

// The oracle shares nothing with the product: it multiplies bit by bit, and divides by searching.
function times(a, b) {
  let product = 0;
  for (let [x, y] = [a, b]; y > 0; y >>= 1, x = x & 128 ? (x << 1) ^ 0x11d : x << 1) if (y & 1) product ^= x;
  return product;
}
const over = (a, b) => [...Array(256).keys()].find((quotient) => times(quotient, b) === a);

function plainParity(data, i) {
  const factors = data.map((_, j) => over(255 ^ j, (255 - i) ^ j));
  return data[0].map((_, at) => data.reduce((sum, shard, j) => sum ^ times(factors[j], shard[at]), 0));
}

const bytesOf = (size, seed) => Uint8Array.from({ length: size }, (_, at) => Math.imul(at + seed, 2654435761) >>> 13);
const codes = fc.record({ k: fc.integer({ min: 2, max: DATA_SHARDS_MAX }), m: fc.integer({ min: 1, max: PARITY_SHARDS_MAX }) });

test("the kernel in the executable is kernel.wat, assembled", async () => {
  const text = readFileSync(new URL("../../../src/core/erasure/kernel.wat", import.meta.url), "utf8");
  const { buffer } = (await wabt()).parseWat("kernel.wat", text, { simd: true }).toBinary({});
  expect(KERNEL_MODULE).toBe(Buffer.from(buffer).toString("base64"));
});

test("the kernel makes the same parity as plain arithmetic, also across its tiles", async () => {
  const property = fc.property(codes, fc.integer({ min: 1, max: 70_000 }), fc.nat(), (code, size, seed) => {
    const { shards } = encodeStripe(bytesOf(size, seed), code);
    const data = shards.slice(0, code.k);
    expect(Buffer.concat(data).subarray(0, size)).toEqual(Buffer.from(bytesOf(size, seed)));
    for (let i = 0; i < code.m; i += 1) expect(shards[code.k + i]).toEqual(plainParity(data, i));
  });
  await fc.assert(property, { seed: 1, numRuns: LONG ? 40 : 8, examples: [[{ k: 2, m: 4 }, 2 * 16_384 + 2, 1]] });
});

test("any k shards give the data", async () => {
  const picks = codes.chain(({ k, m }) =>
    fc.tuple(fc.constant({ k, m }), fc.shuffledSubarray([...Array(k + m).keys()], { minLength: k, maxLength: k })),
  );
  const property = fc.property(picks, fc.integer({ min: 1, max: 40_000 }), ([code, places], size) => {
    const { shards } = encodeStripe(bytesOf(size, size), code);
    const lost = [...Array(code.k).keys()].filter((place) => !places.includes(place));
    const lacking = new Map(lost.map((place) => [place, new Uint8Array(shards[0].length).fill(7)]));
    decodeData(new Map(places.map((place) => [place, shards[place]])), lacking);
    for (const [place, bytes] of lacking) expect(bytes).toEqual(shards[place]);
  });
  await fc.assert(property, { seed: 2, numRuns: LONG ? 300 : 60 });
});

test("shards and their names never change, because they are on disks", () => {
  const { stripe, shards } = encodeStripe(new TextEncoder().encode("erasure coding"), { k: 4, m: 2 });
  expect(shards.map((shard) => Buffer.from(shard).toString("hex")).join(" ")).toMatchInlineSnapshot(
    `"65726173 75726520 636f6469 6e670000 1d08603a 7113d61d"`,
  );
  expect(shardName("0123456789abcdef-7", stripe, 5)).toMatchInlineSnapshot(
    `"0123456789abcdef-7-4337d0d13b95a75d89c45616348acd5d-a2153dcf1f474a5a"`,
  );
});
