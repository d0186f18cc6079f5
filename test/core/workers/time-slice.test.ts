import { expect, test } from "bun:test";
import { FakeRuntime } from "../../../src/adapters/runtime/fake-runtime.ts";
import { inParallel } from "../../../src/core/base/concurrency/parallel.ts";
import { sleep } from "../../../src/core/base/concurrency/sleep.ts";
import { BATCH, forEachInBatches } from "../../../src/core/workers/batches.ts";
import { RateLimit } from "../../../src/core/workers/rate-limit.ts";
import { SLICE_MS } from "../../../src/core/workers/time-slice.ts";
import { WorkQueue } from "../../../src/core/workers/work-queue.ts";
import { Workers } from "../../../src/core/workers/workers.ts";

const ITEMS = Array.from({ length: 40 }, (_, index) => index);
const NAMED = { name: "test", unit: "items" };

function server() {
  const runtime = new FakeRuntime(1);
  return { runtime, workers: new Workers({ runtime, onFatal: (error) => expect(error).toBeUndefined() }) };
}

const LOOPS: Record<string, (workers: Workers, compute: () => Promise<boolean>) => unknown> = {
  "work that is slower than its rate limit": async (workers, compute) => {
    const rate = new RateLimit(workers.add(NAMED), 1_000);
    while (await compute()) await rate.spend(1);
  },
  "a worker whose steps follow each other": (workers, step) => workers.add({ ...NAMED, step }).wake(),
  "a queue with concurrent attempts": (workers, compute) => {
    const queue = new WorkQueue(workers, { ...NAMED, inFlight: 16, run: () => compute().then(() => true) });
    for (const item of ITEMS) queue.add(item);
  },
  "a batch": (workers, compute) =>
    forEachInBatches(
      workers.add(NAMED),
      ITEMS,
      () => 1,
      async () => void (await compute()),
    ),
};

test.each(Object.keys(LOOPS))("%s lets the event loop run after each time slice", (name) => {
  const { runtime, workers } = server();
  const waitsMs: number[] = [];
  let done = 0;
  LOOPS[name](workers, async () => {
    const arrivedMs = runtime.clock.monotonicMs();
    runtime.timers.soon(() => waitsMs.push(runtime.clock.monotonicMs() - arrivedMs));
    runtime.skip(SLICE_MS / 2);
    return ++done < ITEMS.length;
  });
  runtime.runUntilIdle();
  expect(done).toBe(ITEMS.length);
  expect(Math.max(...waitsMs)).toBeLessThanOrEqual(2 * SLICE_MS);
});

test("a batch is bounded by its number of items and by their size, and a larger item runs alone", async () => {
  const { runtime, workers } = server();
  const sizes = [...Array(BATCH.itemsMax + 1).fill(0), 2 * BATCH.bytesMax, ...Array(3).fill(BATCH.bytesMax / 2)];
  const batches = new Map<number, number>();
  const work = (): Promise<void> => {
    const nowMs = runtime.clock.monotonicMs();
    batches.set(nowMs, (batches.get(nowMs) ?? 0) + 1);
    return sleep(runtime.timers, 1);
  };
  await runtime.until(forEachInBatches(workers.add(NAMED), sizes, (size) => size, work));
  expect([...batches.values()]).toEqual([BATCH.itemsMax, 1, 1, 2, 1]);
});

test("if a listing fails, parallel work reports that only after its running tasks have ended", async () => {
  const { runtime } = server();
  function* listing() {
    yield 1;
    throw new Error("the listing has failed");
  }
  const work = inParallel(
    listing(),
    { count: 4, weight: 0 },
    () => 0,
    () => sleep(runtime.timers, 50),
  );
  expect(await runtime.until(work.catch((error) => error.message))).toBe("the listing has failed");
  expect(runtime.clock.monotonicMs()).toBe(50);
});
