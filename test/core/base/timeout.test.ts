import { expect, test } from "bun:test";
import { FakeRuntime } from "../../../src/adapters/runtime/fake-runtime.ts";
import { sleep } from "../../../src/core/base/concurrency/sleep.ts";
import { withTimeout } from "../../../src/core/base/concurrency/timeout.ts";

const never = new Promise<never>(() => {});

test("work that ends in time gives its result, and leaves no timer", async () => {
  const runtime = new FakeRuntime();
  const work = sleep(runtime.timers, 99).then(() => "done");
  expect(await runtime.until(withTimeout(runtime.timers, 100, work, () => "late"))).toBe("done");
  expect(runtime.waiting).toBe(0);
});

test("work that fails in time gives its error, and leaves no timer", async () => {
  const runtime = new FakeRuntime();
  await expect(withTimeout(runtime.timers, 100, Promise.reject(new Error("failed")))).rejects.toThrow("failed");
  expect(runtime.waiting).toBe(0);
});

test("the wait ends with undefined exactly at the timeout", async () => {
  const runtime = new FakeRuntime();
  expect(await runtime.until(withTimeout(runtime.timers, 100, never))).toBeUndefined();
  expect(runtime.clock.monotonicMs()).toBe(100);
});

test("after the timeout, the caller gets what onTimeout returns or throws", async () => {
  const runtime = new FakeRuntime();
  expect(await runtime.until(withTimeout(runtime.timers, 100, never, () => "late"))).toBe("late");
  const failing = withTimeout(runtime.timers, 100, never, () => {
    throw new Error("too late");
  });
  await expect(runtime.until(failing)).rejects.toThrow("too late");
});

test("work that has already ended wins against a timeout of zero", async () => {
  const runtime = new FakeRuntime();
  expect(await runtime.until(withTimeout(runtime.timers, 0, Promise.resolve("done")))).toBe("done");
});

test("the work continues after the timeout, and its late error is no unhandled rejection", async () => {
  const runtime = new FakeRuntime();
  let hasEnded = false;
  const work = sleep(runtime.timers, 200).then(() => {
    hasEnded = true;
    throw new Error("the test runner fails this test if nobody handles this error");
  });
  await runtime.until(withTimeout(runtime.timers, 100, work));
  expect(hasEnded).toBe(false);
  runtime.runUntilIdle();
  await new Promise((resolve) => setImmediate(resolve)); // Unhandled rejections are reported at the end of a turn.
  expect(hasEnded).toBe(true);
});
