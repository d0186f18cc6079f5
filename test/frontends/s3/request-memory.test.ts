import { expect, test } from "bun:test";
import { MIB, REQUEST_MEMORY_WAIT_MS } from "../../../src/core/limits.ts";
import { GIVE_WAY_MS, RequestMemory } from "../../../src/frontends/s3/request-memory.ts";
import { asS3Error } from "../../../src/frontends/s3-protocol/s3-error.ts";
import { testCluster } from "../../client/fakes.ts";

/** Two requests hold all the memory, and the queue has four places. */
function full() {
  const { runtime } = testCluster();
  const memory = new RequestMemory(MIB);
  const request = () => {
    const { add, release } = memory.reserve(runtime.timers, { hasBody: true, stalledMs: () => 0, close: () => {} });
    return {
      release,
      outcome: add(MIB / 2).then(
        () => "admitted",
        (error) => asS3Error(error).code,
      ),
    };
  };
  return { runtime, memory, request, holders: [request(), request()] };
}

test("beyond the budget, a request waits for a bounded time in a bounded queue, and then gets SlowDown", async () => {
  const { runtime, memory, request, holders } = full();
  const queued = Array.from({ length: 4 }, request);
  expect(await request().outcome).toBe("SlowDown");
  runtime.advance(REQUEST_MEMORY_WAIT_MS - 1);
  holders[0].release();
  runtime.advance(1);
  expect(await Promise.all(queued.map(({ outcome }) => outcome))).toEqual(["admitted", "SlowDown", "SlowDown", "SlowDown"]);
  expect(memory.metrics()).toContain("qdfs_s3_memory_refusals_total 4");
});

test("a request whose client leaves keeps no memory, whether it was waiting or had just been admitted", async () => {
  const { memory, request, holders } = full();
  const queued = [request(), request()];
  for (const { release } of [queued[0], ...holders, queued[1], ...holders]) release();
  await Promise.all(queued.map(({ outcome }) => outcome));
  expect(memory.usedBytes).toBe(0);
});

test("borrowed memory goes to requests that need it, the oldest loan first, and is not given back twice", async () => {
  const { runtime } = testCluster();
  const memory = new RequestMemory(MIB);
  const [first, second, third] = [1, 2, 3].map(() => memory.reserve(runtime.timers));
  const reclaimed: number[] = [];
  expect([first, second, third].map(({ borrow }, at) => borrow(MIB / 2, () => reclaimed.push(at)))).toEqual([true, true, false]);
  await third.add(MIB / 4);
  expect([reclaimed, memory.usedBytes]).toEqual([[0], 0.75 * MIB]);
  for (const { release } of [first, second, third, second]) release();
  expect(first.borrow(1, () => {})).toBe(false);
  expect(memory.usedBytes).toBe(0);
});

test("memory is plentiful only up to an eighth of the limit", () => {
  const memory = new RequestMemory(MIB);
  const { addIfPlentiful, release } = memory.reserve(testCluster().runtime.timers);
  expect([addIfPlentiful(MIB / 8), addIfPlentiful(1), memory.usedBytes]).toEqual([true, false, MIB / 8]);
  release();
  expect([addIfPlentiful(1), memory.usedBytes]).toEqual([false, 0]);
});

test("with the smallest budget, 1,000 listings wait for their turn", async () => {
  const { runtime } = testCluster();
  const memory = new RequestMemory(26 * MIB);
  const listings = Array.from({ length: 1_000 }, () => memory.reserve(runtime.timers));
  await Promise.all(listings.map(({ add, release }) => add(2 * MIB).then(release)));
  expect(memory.metrics()).toContain("qdfs_s3_memory_refusals_total 0");
});

test("stalled responses give way, but only to waiting requests, and slow ones never do", async () => {
  const { runtime } = testCluster();
  const memory = new RequestMemory(3 * MIB);
  const stalledMs = [GIVE_WAY_MS - 1, GIVE_WAY_MS, 2 * GIVE_WAY_MS];
  const closed: number[] = [];
  for (const at of stalledMs.keys())
    await memory
      .reserve(runtime.timers, { hasBody: false, stalledMs: () => stalledMs[at], close: () => closed.push(at) })
      .add(MIB);
  runtime.advance(60_000);
  expect(closed).toEqual([]);
  const another = () => runtime.until(memory.reserve(runtime.timers).add(MIB), 2 * REQUEST_MEMORY_WAIT_MS);
  await another();
  expect(closed).toEqual([2]);
  await another();
  await expect(another()).rejects.toMatchObject({ code: "OVERLOADED" });
  expect(closed).toEqual([2, 1]);
});
