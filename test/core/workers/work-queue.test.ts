import { expect, test } from "bun:test";
import { FakeRuntime } from "../../../src/adapters/runtime/fake-runtime.ts";
import { RETRY_MAX_MS, WorkQueue } from "../../../src/core/workers/work-queue.ts";
import { Workers } from "../../../src/core/workers/workers.ts";

function queueOf(run: (key: string, tries: number) => Promise<boolean>, inFlight = 2, sizeMax?: number) {
  const runtime = new FakeRuntime(1);
  const fatal: unknown[] = [];
  const workers = new Workers({ runtime, hasClients: () => false, onFatal: (error) => fatal.push(error) });
  return {
    runtime,
    fatal,
    workers,
    queue: new WorkQueue<string>(workers, { name: "test", unit: "keys", run, inFlight, sizeMax }),
  };
}

test("each item is tried once at a time, a few at a time, and again only if it was added while being tried", () => {
  const begun: string[] = [];
  const { runtime, queue } = queueOf(async (key) => {
    begun.push(key);
    await new Promise<void>((resolve) => runtime.timers.after(10, resolve));
    return true;
  });
  for (const key of ["a", "b", "c", "c", "d", "d"]) queue.add(key);
  runtime.advance(5);
  expect(begun).toEqual(["a", "b"]);
  for (const key of ["a", "b", "d"]) queue.add(key);
  runtime.advance(100);
  expect(begun).toEqual(["a", "b", "c", "d", "a", "b"]);
  expect(queue.size).toBe(0);
});

test("a failed item is tried again after growing pauses, or at once when there is reason to hope", () => {
  const atMs: number[] = [];
  let helps = false;
  const { runtime, queue } = queueOf(async () => {
    atMs.push(runtime.clock.monotonicMs());
    return helps;
  });
  queue.add("a");
  runtime.advance(20 * 60_000);
  const pausesMs = atMs.slice(1).map((ms, at) => ms - (atMs[at] ?? 0));
  expect(pausesMs[0]).toBeLessThan(1_001);
  expect(Math.max(...pausesMs)).toBeLessThanOrEqual(RETRY_MAX_MS);
  expect(pausesMs.slice(-3).every((ms) => ms >= RETRY_MAX_MS / 2)).toBe(true);
  const tries = atMs.length;
  queue.add("a"); // suspecting it again does not make it run sooner
  runtime.advance(10);
  expect(atMs.length).toBe(tries);
  helps = true;
  queue.retryNow();
  runtime.advance(10);
  expect([atMs.length, queue.size]).toEqual([tries + 1, 0]);
});

test("a caller who asks for an item gets the result of a try that began after that", async () => {
  let good = false;
  const { runtime, queue } = queueOf(async () => {
    const looked = good;
    await new Promise<void>((resolve) => runtime.timers.after(10, resolve));
    return looked;
  });
  queue.add("a");
  runtime.advance(5);
  good = true;
  const repaired = queue.now("a");
  expect(await runtime.until(repaired, 1_000)).toBe(true);
  expect(queue.untried).toBe(0);
});

test("a broken invariant is passed on to the code that ends the process", () => {
  const { runtime, fatal, queue } = queueOf(async () => {
    throw new Error("broken");
  });
  queue.add("a");
  runtime.advance(10);
  expect(String(fatal[0])).toContain("broken");
});

test("a full queue refuses new keys, and drain waits for the keys that are due but not for delayed ones", async () => {
  const ended: string[] = [];
  const run = async (key: string) => {
    await new Promise<void>((resolve) => runtime.timers.after(10, resolve));
    return ended.push(key) > 0;
  };
  const { runtime, queue } = queueOf(run, 1, 3);
  expect([queue.add("late", 5_000), queue.add("a"), queue.add("b"), queue.add("c"), queue.add("b")]).toEqual([
    true,
    true,
    true,
    false,
    true,
  ]);
  await runtime.until(queue.drain(), 1_000);
  expect(ended).toEqual(["a", "b"]);
  expect(queue.worker.report()).toMatchObject({ done: 2, remaining: 1 });
});

test("a stopped queue begins no attempts, and leaves no caller waiting", async () => {
  const begun: string[] = [];
  const { runtime, workers, queue } = queueOf(async (key) => {
    begun.push(key);
    await new Promise<void>((resolve) => runtime.timers.after(10, resolve));
    return true;
  }, 1);
  const results = [queue.now("a"), queue.now("b")];
  queue.add("c", 100);
  runtime.advance(5);
  workers.stop();
  expect(await runtime.until(Promise.all([...results, queue.now("d")]), 1_000)).toEqual([true, false, false]);
  runtime.advance(1_000);
  expect(begun).toEqual(["a"]);
});
