/** When a DataNode wipes what removals have left without a purge, and how much of its time that takes. */
import { expect, mock, test } from "bun:test";
import { FakeRuntime } from "../../../src/adapters/runtime/fake-runtime.ts";
import { sleep } from "../../../src/core/base/concurrency/sleep.ts";
import { Workers } from "../../../src/core/workers/workers.ts";
import { Wiper } from "../../../src/datanode/garbage/expiry/wiper.ts";

const STEP_MS = 20;
const MINUTE_MS = 60_000;

/** A wiper whose store needs `stepCount` steps for each wipe. */
function wiperWith({ hasClients = false, stepCount = 3, exist = false }) {
  const runtime = new FakeRuntime(1);
  const disk = { stepsLeft: 0, busyMs: 0, touches: 0 };
  const remains = {
    exist,
    needsSearch: false,
    search: mock(),
    beginWipe: () => {
      if (remains.exist) [remains.exist, disk.stepsLeft] = [false, stepCount];
    },
  };
  const wipeStep = async () => {
    if (disk.stepsLeft === 0) return "done";
    await sleep(runtime.timers, STEP_MS);
    Object.assign(disk, { stepsLeft: disk.stepsLeft - 1, busyMs: disk.busyMs + STEP_MS });
    return "advanced";
  };
  const touch = async () => {
    disk.touches += 1;
  };
  const unchosen: string[] = [];
  const replica = {
    hasTrims: false,
    flush: touch,
    untrimmed: () => unchosen,
    chosen: () => unchosen.pop(),
    readBetweenCommits: async (read) => read(),
  };
  const coordinator = { settle: () => touch().then(() => ({ ballot: {} })) };
  const workers = new Workers({ runtime, hasClients: () => hasClients, onFatal: (error) => expect.unreachable(String(error)) });
  const wiper = new Wiper({ runtime, replica, coordinator, store: { remains, wipeStep, sequence: 0 } } as never, workers);
  wiper.worker.start();
  return { runtime, disk, remains, unchosen, wiper };
}

test("a node that has nothing to wipe leaves its disk alone", () => {
  const { runtime, disk } = wiperWith({});
  runtime.advance(60 * MINUTE_MS);
  expect(disk).toEqual({ stepsLeft: 0, busyMs: 0, touches: 0 });
});

test.each([
  ["a quiet node within a minute", false, MINUTE_MS],
  ["a busy node within six minutes", true, 6 * MINUTE_MS],
])("remains are wiped by %s", (_, hasClients, withinMs) => {
  const { runtime, disk, remains } = wiperWith({ hasClients });
  remains.exist = true;
  runtime.advance(withinMs);
  expect(disk.busyMs).toBe(3 * STEP_MS);
});

test("a wipe that never ends takes a fiftieth of a busy node's time", () => {
  const { runtime, disk } = wiperWith({ hasClients: true, stepCount: 1e9, exist: true });
  runtime.advance(10 * MINUTE_MS);
  expect(disk.busyMs / (10 * MINUTE_MS)).toBeWithin(0.018, 0.021);
});

test("a value whose hint got lost is settled once", () => {
  const { runtime, disk, unchosen } = wiperWith({});
  unchosen.push("/f");
  runtime.advance(5 * MINUTE_MS);
  expect([unchosen, disk.touches]).toEqual([[], 1]);
});

test("a stop wipes for three seconds, and leaves the files that keep bytes to the next start", () => {
  const { runtime, disk, remains, unchosen, wiper } = wiperWith({ hasClients: true, stepCount: 1e9 });
  remains.exist = true;
  unchosen.push("/f");
  wiper.worker.stop();
  void wiper.finish(Number.POSITIVE_INFINITY);
  runtime.advance(MINUTE_MS);
  expect([disk.busyMs, remains.needsSearch]).toEqual([3_000, true]);
});
