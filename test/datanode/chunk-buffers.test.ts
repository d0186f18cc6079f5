import { expect, test } from "bun:test";
import { FakeRuntime } from "../../src/adapters/runtime/fake-runtime.ts";
import { encodeStripe } from "../../src/core/erasure/encode-stripe.ts";
import { MIB } from "../../src/core/limits.ts";
import { ChunkBuffers } from "../../src/datanode/chunks/chunk-buffers.ts";

function use(buffers, count, sizeBytes) {
  return buffers.lend(async (allocate) => Array.from({ length: count }, () => allocate(sizeBytes).buffer));
}

test("a DataNode keeps at most 32 MiB of idle buffers", async () => {
  const buffers = new ChunkBuffers(new FakeRuntime().clock);
  const first = new Set(await use(buffers, 12, 4 * MIB));
  expect((await use(buffers, 12, 4 * MIB)).filter((buffer) => first.has(buffer))).toHaveLength(8);
});

test("idle buffers are freed within ten seconds, and those in use are not", async () => {
  const runtime = new FakeRuntime();
  const buffers = new ChunkBuffers(runtime.clock);
  buffers.tick();
  const [idle] = await use(buffers, 1, 1024);
  await buffers.lend(async (allocate) => {
    const busy = allocate(2048);
    buffers.tick();
    expect(idle.byteLength).toBe(1024);
    runtime.advance(10_000);
    buffers.tick();
    expect([idle.byteLength, busy.length]).toEqual([0, 2048]);
  });
});

test("old bytes in a buffer reach neither padding nor parity", () => {
  const allocate = (sizeBytes) => new Uint8Array(sizeBytes).fill(255);
  for (const sizeBytes of [1, 5, 1001]) {
    const bytes = new Uint8Array(sizeBytes).fill(7);
    expect(encodeStripe(bytes, { k: 4, m: 2 }, { allocate })).toEqual(encodeStripe(bytes, { k: 4, m: 2 }));
  }
});

test("at most 16 MiB of chunks are encoded at a time, a larger one alone, and a failure frees its share", async () => {
  const buffers = new ChunkBuffers(new FakeRuntime().clock);
  const running = new Set();
  const seen = [];
  const encode = (mib) =>
    buffers.lendToEncode(mib * MIB, async () => {
      seen.push([...running.add(mib)]);
      await Bun.sleep(0);
      running.delete(mib);
      throw new Error("a holder is down");
    });
  await Promise.allSettled([7, 9, 64, 1].map(encode));
  expect(seen).toEqual([[7], [7, 9], [64], [1]]);
});
