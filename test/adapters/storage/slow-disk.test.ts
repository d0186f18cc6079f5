/** When work is sent to a slow disk. test/power checks that it is durable. */
import { expect, spyOn, test } from "bun:test";
import { join } from "node:path";
import { FakeRuntime } from "../../../src/adapters/runtime/fake-runtime.ts";
import { ChunkOrder } from "../../../src/adapters/storage/datanode/chunk-order.ts";
import { SqliteNodeStore } from "../../../src/adapters/storage/datanode/node-store.ts";
import { DiskLatency } from "../../../src/adapters/storage/files/disk-latency.ts";
import { GroupFlush } from "../../../src/adapters/storage/files/group-flush.ts";
import { Database } from "../../../src/adapters/storage/sqlite/sqlite.ts";
import { MIB } from "../../../src/core/limits.ts";
import { chunkId } from "../../../src/core/wire/extents.ts";
import { temporaryDirs } from "../../support/temporary-dirs.ts";
import { acceptOf, writes } from "../conformance/node-writes.ts";

const temporary = temporaryDirs();

/** When the flushes of files that arrive at these times begin. */
function flushesOf(flushMs: number, arrivalsMs: readonly number[]): number[] {
  const runtime = new FakeRuntime();
  const rounds = new GroupFlush(runtime, () => flushMs / 2);
  const beganMs: number[] = [];
  const flush = (): Promise<void> => {
    beganMs.push(runtime.clock.monotonicMs());
    return new Promise((done) => runtime.timers.after(flushMs, done));
  };
  for (const atMs of arrivalsMs) runtime.timers.after(atMs, () => void rounds.run(100_000, flush));
  runtime.runUntilIdle();
  return beganMs;
}

test("a lone writer does not wait for a round, and nobody does on a fast disk", () => {
  expect(flushesOf(20, [0, 50, 100, 150])).toEqual([0, 50, 100, 150]);
  expect(flushesOf(3, [0, 50, 51, 52, 53])).toEqual([0, 50, 51, 52, 53]);
});

test("concurrent writers come to share one round", () => {
  expect(flushesOf(20, [0, 50, 55, 60, 90, 150, 160, 170])).toEqual([0, 50, 123, 123, 123, 170, 170, 170]);
});

test("a writer that has left delays only one round", () => {
  expect(flushesOf(20, [0, 50, 55, 200])).toEqual([0, 50, 120, 200]);
});

test("a steady trickle of small files does not keep a round open", () => {
  const arrivalsMs = Array.from({ length: 200 }, (_, index) => 15 * index);
  const waitsMs = flushesOf(20, arrivalsMs).map((beganMs, index) => beganMs - 15 * index);
  expect(waitsMs).toHaveLength(200);
  expect(Math.max(...waitsMs)).toBeLessThan(80);
});

test("chunks of one upload take turns on a hard disk, also after a failure, and others do not wait", () => {
  for (const [tookMs, expected] of [
    [30, "a0 a1 b0 a2 a3"],
    [4, "a0 a1 a3 a2 b0"],
  ] as const) {
    const runtime = new FakeRuntime();
    const order = new ChunkOrder(runtime.clock.monotonicMs);
    const begun: string[] = [];
    for (const names of [["a0"], ["a1", "a3", "a2", "b0"]]) {
      for (const name of names) {
        const transfer = (): Promise<void> => {
          begun.push(name);
          return new Promise((done, fail) => runtime.timers.after(tookMs, name === "a2" ? fail : done));
        };
        order.run(chunkId(name.charAt(0).repeat(16), Number(name[1])), 4 * MIB, transfer).catch(() => {});
      }
      runtime.runUntilIdle();
    }
    expect(begun.join(" ")).toBe(expected);
  }
});

test("an aborted chunk leaves the queue at once, and one that has begun keeps its turn", () => {
  const runtime = new FakeRuntime();
  const order = new ChunkOrder(runtime.clock.monotonicMs);
  const transfer = (): Promise<void> => new Promise((done) => runtime.timers.after(30, done));
  const events: string[] = [];
  for (const [index, abortMs] of [500, 40, 10, 500].entries()) {
    const abort = new AbortController();
    runtime.timers.after(abortMs, () => abort.abort());
    const note = (what: string) => () => events.push(`${index} ${what} at ${runtime.clock.monotonicMs()}`);
    order.run(chunkId("a".repeat(16), index), 4 * MIB, transfer, abort.signal).then(note("ended"), note("left"));
  }
  runtime.runUntilIdle();
  expect(events).toEqual(["2 left at 10", "0 ended at 30", "1 ended at 60", "3 ended at 90"]);
});

test("chunks stop taking turns while the CPUs are overloaded, but not for a short burst", () => {
  const runtime = new FakeRuntime();
  let load = 0;
  const order = new ChunkOrder(runtime.clock.monotonicMs, () => load);
  const transfer = (): Promise<void> => new Promise((done) => runtime.timers.after(30, done));
  const spansMs = [20, 20, 20, 1].map((runnable) => {
    load = runnable;
    const beganMs = runtime.clock.monotonicMs();
    for (const index of [0, 1, 2, 3]) void order.run(chunkId("a".repeat(16), index), 4 * MIB, transfer);
    runtime.runUntilIdle();
    return runtime.clock.monotonicMs() - beganMs;
  });
  expect(spansMs).toEqual([120, 120, 30, 120]);
});

test("a small commit is flushed on the main thread only while the disk is fast", async () => {
  const { observe } = DiskLatency.prototype;
  let flushMs = 10;
  using _ = spyOn(DiskLatency.prototype, "observe").mockImplementation(function (this: DiskLatency) {
    observe.call(this, flushMs);
  });
  const store = SqliteNodeStore.open(join(temporary(), "node.db"), "disk");
  using blocking = spyOn(Database.prototype, "syncNow");
  flushMs = 0.2;
  await store.commit(writes({ accepts: [acceptOf("/a", 1)] }));
  expect(blocking).toHaveBeenCalledTimes(0);
  await store.commit(writes({ accepts: [acceptOf("/a", 2)] }));
  expect(blocking).toHaveBeenCalledTimes(1);
  store.close();
});
