import { expect, test } from "bun:test";
import { FakeRuntime } from "../../../src/adapters/runtime/fake-runtime.ts";
import { sleep } from "../../../src/core/base/concurrency/sleep.ts";
import { QdfsError } from "../../../src/core/base/errors.ts";
import { formatWorkers } from "../../../src/core/views/workers.ts";
import { RateLimit } from "../../../src/core/workers/rate-limit.ts";
import { Workers, workerMetrics } from "../../../src/core/workers/workers.ts";

function server() {
  const runtime = new FakeRuntime(1);
  const world = { hasClients: false, fatal: [] as unknown[] };
  const workers = new Workers({ runtime, hasClients: () => world.hasClients, onFatal: (error) => world.fatal.push(error) });
  return { runtime, world, workers };
}

test("a periodic worker pauses for its interval before each step, until it is stopped", () => {
  const { runtime, workers } = server();
  const beganMs: number[] = [];
  const zeroMs = runtime.clock.monotonicMs();
  const step = async () => {
    beganMs.push(runtime.clock.monotonicMs() - zeroMs);
    await sleep(runtime.timers, 10);
  };
  workers.add({ name: "test", unit: "rounds", step, intervalMs: () => 100 }).start();
  runtime.advance(325);
  workers.stop();
  runtime.advance(1_000);
  expect(beganMs).toEqual([100, 210, 320]);
});

test("waking a worker during a step causes one more step after it", () => {
  const { runtime, workers } = server();
  let steps = 0;
  const step = async () => {
    steps += 1;
    await sleep(runtime.timers, 10);
  };
  const worker = workers.add({ name: "test", unit: "rounds", step });
  for (let times = 0; times < 3; times += 1) worker.wake();
  expect(steps).toBe(1);
  runtime.advance(1_000);
  expect([steps, worker.report().state]).toEqual([2, "idle"]);
});

test("a worker runs at full speed without clients and at its share with them, and reports that", async () => {
  const { runtime, world, workers } = server();
  const step = async () => {
    await rate.spend(1);
    worker.advance();
    return true;
  };
  const worker = workers.add({ name: "test", unit: "files", step, busyShare: () => 0.1 });
  const rate = new RateLimit(worker, 10);
  worker.wake();
  runtime.advance(10_000);
  expect(worker.report()).toMatchObject({ state: "running", done: 100 });
  world.hasClients = true;
  runtime.advance(10_000);
  expect(worker.report()).toMatchObject({ state: "yielding", done: 110 });
  expect(worker.restMs(10)).toBe(90);
  expect(workerMetrics(workers.report())).toContain('qdfs_worker_state{worker="test",state="yielding"} 1\n');
  expect(workerMetrics(workers.report())).toContain('qdfs_worker_done_total{worker="test",unit="files"} 110\n');
  workers.stop();
  await workers.idle(); // no time passes, so this shows that stopping ends the pause
});

test("a step that rejects is fatal", () => {
  const { runtime, world, workers } = server();
  workers.add({ name: "test", unit: "rounds", step: () => Promise.reject(new Error("broken")), intervalMs: () => 1 }).start();
  runtime.advance(100);
  expect(world.fatal.map(String)).toEqual(["Error: broken"]);
});

test("the status lists each worker, and names the DataNodes that report none", () => {
  const workers = [{ name: "file-repair", state: "waiting", unit: "files", done: 1, remaining: 2 }];
  const supernodes = [{ number: 1, workers: [{ name: "rebalancer", state: "idle", unit: "partitions", done: 0, remaining: 0 }] }];
  const [, first, row, note] = formatWorkers({ supernodes, nodes: [{ node: { number: 1 }, workers }, { node: { number: 2 } }] });
  expect(first).toMatch(/^sn-1 +rebalancer +idle +0 partitions *$/);
  expect(row).toMatch(/^dn-1 +file-repair +waiting +1 file +2 files$/);
  expect(note).toStartWith("no workers reported by dn-2 ");
});

test("the status and the metrics show a worker's failures, and a bug is not counted as one", () => {
  const { runtime, workers } = server();
  const worker = workers.add({ name: "test", unit: "files" });
  worker.recordFailure("😀".repeat(1_000));
  expect(worker.report().lastError).toHaveLength(300);
  expect(worker.report().lastError.isWellFormed()).toBe(true);
  worker.recordOrThrow(new QdfsError("CORRUPT", "/a\nb is damaged"));
  expect(() => worker.recordOrThrow(new TypeError("a bug"))).toThrow("a bug");
  runtime.advance(5_000);
  const [, row] = formatWorkers({ nodes: [{ node: { number: 1 }, workers: workers.report() }] });
  expect(row).toMatch(/ 2 +5(\.0)? ?s ago: \/a\\nb is damaged$/);
  expect(workerMetrics(workers.report())).toContain('qdfs_worker_failures_total{worker="test"} 2\n');
});
