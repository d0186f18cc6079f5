import { expect, spyOn, test } from "bun:test";
import { createHash } from "node:crypto";
import * as fc from "fast-check";
import { FakeRuntime } from "../../../src/adapters/runtime/fake-runtime.ts";
import { bodyHash } from "../../../src/frontends/s3-protocol/hash-thread.ts";
import { KERNEL_MODULE } from "../../../src/frontends/s3-protocol/md5/generated/kernel-module.ts";
import { Md5, Md5Lanes, RESERVED_BYTES } from "../../../src/frontends/s3-protocol/md5/lanes.ts";
import { Md5Queue } from "../../../src/frontends/s3-protocol/md5/queue.ts";
import { assembleMd5Kernel } from "../../../src/tools/md5-kernel.ts";

const bytesOf = (size, seed) => Uint8Array.from({ length: size }, (_, at) => Math.imul(at + seed, 2654435761) >>> 13);
const hexOf = (bytes) => Buffer.from(bytes).toString("hex");
const expected = (bytes, algorithm = "md5") => createHash(algorithm).update(bytes).digest("hex");

const memory = new WebAssembly.Memory({ initial: 2, maximum: 2, shared: true });
const content = new Uint8Array(memory.buffer);
content.set(bytesOf(content.length - RESERVED_BYTES, 1), RESERVED_BYTES);
const lanes = new Md5Lanes(memory);

function started(piecesMax = 8) {
  const runtime = new FakeRuntime(1);
  const queue = new Md5Queue(lanes, runtime, piecesMax);
  const hashed = [];
  const add = (message, openBodies, sizeBytes = 640) =>
    queue.add({ message, start: RESERVED_BYTES, end: RESERVED_BYTES + sizeBytes }, openBodies, () => hashed.push(message));
  return { runtime, queue, add, hashed };
}

test("the kernel in the executable is the one that src/tools/md5-kernel.ts writes", async () => {
  expect(KERNEL_MODULE).toBe(await assembleMd5Kernel());
});

test("messages of every length around the padding have the MD5 that the runtime computes", () => {
  for (let size = 0; size <= 200; size += 1) {
    const message = new Md5();
    lanes.advance([{ message, start: RESERVED_BYTES, end: RESERVED_BYTES + size }]);
    expect(hexOf(lanes.digest(message))).toBe(expected(content.subarray(RESERVED_BYTES, RESERVED_BYTES + size)));
  }
});

test("up to six messages get their own MD5, however their pieces are cut, mixed and delayed", async () => {
  const size = fc.oneof(fc.nat(130), fc.nat(9_000));
  const piece = fc.record({ of: fc.nat(5), at: fc.nat(100_000), size, open: fc.integer({ min: 1, max: 6 }), pauseMs: fc.nat(9) });
  const property = fc.property(fc.array(piece, { maxLength: 40, size: "max" }), (pieces) => {
    const { runtime, queue } = started();
    const messages = Array.from({ length: 6 }, () => ({ message: new Md5(), parts: [], hashed: [] }));
    for (const { of, at, size, open, pauseMs } of pieces) {
      const { message, parts, hashed } = messages[of];
      const [start, number] = [RESERVED_BYTES + at, parts.length];
      parts.push(content.subarray(start, start + size));
      queue.add({ message, start, end: start + size }, open, () => hashed.push(number));
      runtime.advance(pauseMs);
    }
    runtime.advance(50);
    for (const { message, parts, hashed } of messages) {
      expect(hashed).toEqual([...parts.keys()]);
      expect(hexOf(lanes.digest(message))).toBe(expected(Buffer.concat(parts)));
    }
  });
  await fc.assert(property, { seed: 1, numRuns: 200 });
});

test("a lone body never waits, also a moment after others have ended", () => {
  const { runtime, add, hashed } = started();
  add(new Md5(), 1);
  expect(hashed.length).toBe(1);
  add(new Md5(), 4);
  runtime.advance(300);
  add(new Md5(), 1);
  expect(hashed.length).toBe(3);
});

test.each([2, 3, 4])("the pieces of %d open bodies are hashed in one call", (count) => {
  const { add, hashed } = started();
  using advance = spyOn(lanes, "advance");
  for (let body = 0; body < count; body += 1) add(new Md5(), count);
  expect([hashed.length, advance.mock.calls.map(([pieces]) => pieces.length)]).toEqual([count, [count]]);
});

test("a body waits for a stalled one with a bounded number of pieces, and only briefly after its end", () => {
  const { runtime, add, hashed } = started(3);
  const message = new Md5();
  for (let piece = 0; piece < 5; piece += 1) add(message, 2);
  expect(hashed.length).toBe(2);
  runtime.advance(50);
  expect(hashed.length).toBe(5);
  add(message, 2);
  add(message, 2, 0);
  expect(hashed.length).toBe(5);
  runtime.advance(4);
  expect(hashed.length).toBe(7);
});

test("without SIMD, as on an x64 processor that lacks AVX, the hash thread computes MD5 all the same", () => {
  const source = (file) => JSON.stringify(Bun.resolveSync(`../../../src/frontends/s3-protocol/${file}`, import.meta.dir));
  const script = `
    import { bodyHash } from ${source("hash-thread.ts")};
    import { canLoadKernel } from ${source("md5/kernel.ts")};
    const hash = bodyHash(["md5"], undefined);
    await hash.update(new Uint8Array(1_000));
    process.stdout.write(canLoadKernel() + " " + (await hash.digests())[0].toString("hex"));`;
  const { stdout } = Bun.spawnSync([process.execPath, "--eval", script], { env: { BUN_JSC_useWasmSIMD: "0" } });
  expect(stdout.toString()).toBe(`false ${expected(new Uint8Array(1_000))}`);
});

test("the hash thread returns the digests of many concurrent bodies in the order of their algorithms", async () => {
  const digestsOf = async (seed) => {
    const [body, algorithms] = [bytesOf(300_000 + 77_777 * seed, seed), seed % 2 ? ["sha256", "md5"] : ["md5"]];
    const hash = bodyHash(algorithms, body.length);
    for (let at = 0; at < body.length; at += 100_001) await hash.update(body.subarray(at, at + 100_001));
    expect((await hash.digests()).map(hexOf)).toEqual(algorithms.map((algorithm) => expected(body, algorithm)));
  };
  await Promise.all(Array.from({ length: 20 }, (_, seed) => digestsOf(seed)));
});
