import { expect, test } from "bun:test";
import { BufferPool } from "../../../src/core/base/memory/buffer-pool.ts";

test("a buffer has the wanted size, and less than a quarter more behind it", () => {
  const pool = new BufferPool(0);
  for (const sizeBytes of [1, 7, 9, 1000, 2 ** 16 + 1, 2 ** 22 - 1, 2 ** 22, 2 ** 22 + 2]) {
    const bytes = pool.take(sizeBytes);
    expect(bytes.length).toBe(sizeBytes);
    expect(bytes.buffer.byteLength).toBeLessThan(1.25 * sizeBytes);
  }
});

test("a buffer that was given back serves one request of a similar size", () => {
  const pool = new BufferPool(10_000);
  const first = pool.take(1000);
  pool.give(first);
  expect(pool.take(100).buffer).not.toBe(first.buffer);
  expect(pool.take(1010).buffer).toBe(first.buffer);
  expect(pool.take(1010).buffer).not.toBe(first.buffer);
});

test("a full pool drops the buffers that have waited longest", () => {
  const pool = new BufferPool(2048);
  const given = [1, 2, 3].map(() => pool.take(1024));
  for (const bytes of given) pool.give(bytes);
  const taken = given.map(() => pool.take(1024).buffer);
  expect(taken.map((buffer) => given.findIndex((bytes) => bytes.buffer === buffer))).toEqual([2, 1, -1]);
});
