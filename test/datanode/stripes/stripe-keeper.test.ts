import { expect, test } from "bun:test";
import { FakeRuntime } from "../../../src/adapters/runtime/fake-runtime.ts";
import { sleep } from "../../../src/core/base/concurrency/sleep.ts";
import { QdfsError } from "../../../src/core/base/errors.ts";
import { Workers } from "../../../src/core/workers/workers.ts";
import { StripeKeeper, TASKS_MAX } from "../../../src/datanode/stripes/stripe-keeper.ts";
import { stripeTiming } from "../../../src/datanode/stripes/stripe-timing.ts";

test("the stripe keeper works through more chunks than a survey keeps, with one more pass, although a chunk always fails", () => {
  const runtime = new FakeRuntime();
  const count = 2 * TASKS_MAX + 1_000;
  const rows = Array.from({ length: count }, (_, at) => ({ chunk: `${at}`.padStart(6, "0"), owner: "/a", sizeBytes: 1 }));
  // The map has no erasure code any more, so every stripe has to become a copy.
  const map = { nodes: [{ number: 1 }], partitions: [{ sets: [{ nodes: [1] }] }] };
  const recorded = { stripe: { k: 1, m: 1, holders: [1, 1] }, hasCopy: true };
  const done = new Set<string>();
  let [rowsRead, steps] = [0, 0];
  const chunksAfter = (after: string, limit: number) => {
    const from = after === "" ? 0 : Number.parseInt(after, 10) + 1;
    const page = rows.slice(from, from + limit);
    rowsRead += page.length;
    return page;
  };
  const take = async (chunk: string): Promise<void> => {
    if (chunk === rows[0].chunk) throw new QdfsError("CHUNKS_MISSING", "its shards are gone");
    steps += 1;
    done.add(chunk);
  };
  const keeper = new StripeKeeper({
    runtime,
    workers: new Workers({ runtime }),
    stripeTiming: stripeTiming(),
    maps: { map, self: 1, numberOfPartition: () => 1 },
    store: { chunksAfter, usage: () => ({ bytes: 0 }) },
    files: { freeBytes: () => 2 ** 40 },
    replica: { readBetweenCommits: (read) => sleep(runtime.timers, 100).then(read) },
    chunks: { bad: { has: () => false, isGivenUp: () => false }, held: (chunk) => [rows[Number(chunk)]] },
    stripeRecords: { of: (chunk) => (done.has(chunk) ? undefined : recorded) },
    stripeSteps: { take, situation: { map, self: 1, isUp: () => true } },
  });
  keeper.worker.wake();
  runtime.advance(20_000);
  expect({ done: done.size, steps, rowsRead }).toEqual({ done: count - 1, steps: count - 1, rowsRead: 2 * count });
});
