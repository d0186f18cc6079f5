import { expect, test } from "bun:test";
import { ChunkFiller } from "../../src/client/chunks/chunk-filler.ts";
import { ContentReader } from "../../src/client/chunks/content-reader.ts";
import { MemorySpill } from "../../src/client/chunks/memory-spill.ts";
import { UploadMemory } from "../../src/client/chunks/upload-memory.ts";
import { checksumOf } from "../../src/core/base/checksum.ts";
import { Semaphore } from "../../src/core/base/concurrency/semaphore.ts";
import { CHUNK_BYTES_DEFAULT as CHUNK, CHUNK_BYTES_MAX, MIB, UPLOAD_BYTES_MAX } from "../../src/core/limits.ts";
import { HELD_ABSENT, mutated, someBytes, testCluster, testMap } from "./fakes.ts";

const BYTES = someBytes(2 * CHUNK + 5);

/** Sends the first bytes, and the others once `resumed` has resolved. */
async function* stalling(sentBytes: number, resumed: Promise<void>, sizeBytes = BYTES.length) {
  yield BYTES.subarray(0, sentBytes);
  await resumed;
  for (let at = sentBytes; at < sizeBytes; at += 300_000) yield BYTES.subarray(at, Math.min(at + 300_000, sizeBytes));
}

/** Spills go to a fake disk with this much room. */
function fillers(diskBytes = 1024 * MIB) {
  const c = testCluster();
  const { timers } = c.runtime;
  const memory = new UploadMemory(timers, 50_000);
  const disk = new Semaphore(diskBytes);
  memory.openDiskSpill = async () => new MemorySpill(disk);
  const failed = new Promise(() => {});
  const filler = (content, sizeHintBytes = 0, chunkSizeBytes = CHUNK) =>
    new ChunkFiller({ reader: new ContentReader(content), memory, timers, chunkSizeBytes, sizeHintBytes, failed });
  /** Compares each chunk with BYTES, and returns their sizes. */
  const drain = async (from: ChunkFiller) => {
    const sizes = [];
    for (let chunk = await from.next(); chunk !== undefined; chunk = await from.next()) {
      const start = sizes.length * CHUNK;
      expect(Buffer.compare(chunk.bytes, BYTES.subarray(start, start + chunk.bytes.length))).toBe(0);
      sizes.push(chunk.bytes.length);
      memory.give(chunk.buffer, true);
    }
    return sizes;
  };
  const pass = (ms: number) => c.run(new Promise((resolve) => timers.after(ms, resolve)));
  const expectAllFree = () => expect([memory.usedBytes, disk.used]).toEqual([0, 0]);
  return { c, memory, filler, drain, pass, expectAllFree };
}

test("twenty uploads that stall do not keep another from ending, and end themselves when they go on", async () => {
  const map = testMap();
  const c = testCluster(() => ({ ...map, policy: { ...map.policy, chunkSizeBytes: CHUNK } }));
  const client = await c.client();
  const { promise: resumed, resolve } = Promise.withResolvers<void>();
  for (const node of [1, 2, 3]) c.sessions.scripts.set(node, ({ mutate }) => (mutate ? mutated(mutate, 1) : HELD_ABSENT));
  const slow = Array.from({ length: 20 }, (_, at) => client.put(`/slow${at}`, stalling(100_000, resumed, 200_000)));
  await c.run(new Promise((done) => c.runtime.timers.after(100, done)));
  const quick = await c.run(client.put("/quick", BYTES));
  expect(quick.elapsedMs).toBeLessThan(2500);
  resolve();
  for (const { checksum } of await c.run(Promise.all(slow))) expect(checksum).toBe(checksumOf(BYTES.subarray(0, 200_000)));
});

test.each([
  ["has room", 1024 * MIB],
  ["fills up later", 3 * MIB],
])("slow uploads leave most of the memory to others, and keep their bytes if the disk %s", async (_, diskBytes) => {
  const { c, memory, filler, drain, pass, expectAllFree } = fillers(diskBytes);
  const { promise: resumed, resolve } = Promise.withResolvers<void>();
  const sizes = Array.from({ length: 16 }, () => drain(filler(stalling(70_000, resumed))));
  await pass(100);
  expect(memory.usedBytes).toBe(UPLOAD_BYTES_MAX);
  await pass(500);
  expect(memory.usedBytes).toBeLessThanOrEqual(UPLOAD_BYTES_MAX / 2);
  resolve();
  for (const each of sizes) expect(await c.run(each)).toEqual([CHUNK, CHUNK, 5]);
  expectAllFree();
});

test("large chunks that cannot spill wait for a bounded time, and do not hold up smaller ones", async () => {
  const { c, filler, drain, pass } = fillers(1);
  const large = () => filler(stalling(70_000, new Promise(() => {})), 0, CHUNK_BYTES_MAX).next();
  void large();
  const second = large().catch(({ code }) => code);
  await pass(10);
  const beganMs = c.runtime.clock.monotonicMs();
  expect(await c.run(drain(filler(BYTES, BYTES.length)))).toEqual([CHUNK, CHUNK, 5]);
  expect(c.runtime.clock.monotonicMs()).toBe(beganMs);
  expect(await c.run(second)).toBe("OVERLOADED");
});

test("an upload takes only the memory that its hint asks for, and more if the hint is wrong", async () => {
  const { c, filler, drain, expectAllFree } = fillers();
  const hinted = filler(BYTES.subarray(0, 100_000), 100_000);
  expect(await c.run(drain(hinted))).toEqual([100_000]);
  const wrong = Array.from({ length: 20 }, () => drain(filler(stalling(10, Promise.resolve()), 3_000_000)));
  for (const sizes of await c.run(Promise.all(wrong))) expect(sizes).toEqual([CHUNK, CHUNK, 5]);
  expectAllFree();
  expect((await fillers().filler(BYTES.subarray(0, 100_000), 100_000).next()).buffer).toHaveLength(100_000);
});

test.each([100, 1500])("an upload that is closed after %d ms of silence gives its memory back", async (ms) => {
  const { filler, pass, expectAllFree } = fillers();
  const { promise: resumed, resolve } = Promise.withResolvers<void>();
  const stalled = filler(stalling(70_000, resumed), 0, CHUNK_BYTES_MAX);
  void stalled.next();
  await pass(ms);
  stalled.close();
  resolve();
  await pass(10);
  expectAllFree();
});

test.each([
  ["ends", undefined],
  ["fails", "wrong digest"],
  ["has more bytes", "more than the announced 200000 bytes"],
])("content of a known size is stored before its stream %s, but only its end makes a version", async (how, message) => {
  const map = testMap();
  const c = testCluster(() => ({ ...map, policy: { ...map.policy, chunkSizeBytes: CHUNK } }));
  const client = await c.client();
  let versions = 0;
  for (const node of [1, 2, 3])
    c.sessions.scripts.set(node, ({ mutate }) => (mutate ? mutated(mutate, ++versions) : HELD_ABSENT));
  let [durableBytes, beforeEnd] = [0, {}];
  async function* content() {
    yield BYTES.subarray(0, 200_000);
    await new Promise((resolve) => c.runtime.timers.after(1000, resolve));
    beforeEnd = { durableBytes, versions };
    if (how === "fails") throw new Error("wrong digest");
    if (how === "has more bytes") yield BYTES.subarray(0, 1);
  }
  const onProgress = (bytes: number) => {
    durableBytes = bytes;
  };
  const put = c.run(client.put("/a", content(), { sizeHintBytes: 200_000, isSizeExact: true, onProgress }));
  if (message === undefined) expect((await put).checksum).toBe(checksumOf(BYTES.subarray(0, 200_000)));
  else await expect(put).rejects.toThrow(message);
  expect(beforeEnd).toEqual({ durableBytes: 200_000, versions: 0 });
  expect(versions).toBe(message === undefined ? 1 : 0);
});
