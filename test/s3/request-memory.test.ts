import { expect, test } from "bun:test";
import { MIB, REQUEST_MEMORY_WAIT_MS } from "../../src/limits.ts";
import { RequestMemory } from "../../src/s3/request-memory.ts";
import { asS3Error } from "../../src/s3/s3-error.ts";
import { testCluster } from "../client/fakes.ts";

/** Two requests hold all the memory, and the queue has four places. */
function full() {
  const { runtime } = testCluster();
  const memory = new RequestMemory(MIB);
  const request = () => {
    const { add, release } = memory.reserve(runtime.timers);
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
