/** How the stripe keeper finds its work in a large index. The index and the steps are stand-ins, and a page takes 100 ms. */
import { expect, test } from "bun:test";
import { FakeRuntime } from "../../../src/adapters/runtime/fake-runtime.ts";
import { sleep } from "../../../src/core/base/concurrency/sleep.ts";
import { QdfsError } from "../../../src/core/base/errors.ts";
import { NodeState } from "../../../src/core/wire/generated/messages.ts";
import { Workers } from "../../../src/core/workers/workers.ts";
import { StripeKeeper } from "../../../src/datanode/stripes/stripe-keeper.ts";
import { DROP_TIMES_MAX, TASKS_MAX } from "../../../src/datanode/stripes/stripe-tasks.ts";
import { stripeTiming } from "../../../src/datanode/stripes/stripe-timing.ts";
import { LONG } from "../../support/long.ts";

const CODED = { stripe: { k: 2, m: 1, holders: [1, 2, 3] }, hasCopy: false, recordedAtMs: 0 };
const nameOf = (at: number) => `${at}`.padStart(6, "0");

function mapOf({ version = 1, holders = [1, 2, 3], down = 0, dropCopiesAfterMs = 0 } = {}) {
  return {
    version,
    policy: { chunkSizeBytes: 1 },
    nodes: [1, 2, 3, 4].map((number) => ({ number, state: number === down ? NodeState.DOWN : NodeState.UP })),
    partitions: [{ sets: [{ nodes: [1] }] }],
    storage: { k: 2, m: 1, holders, dropCopiesAfterMs },
  };
}

/** A keeper of `count` chunks of one byte. A step stores its chunk as the map wants it, unless `check` throws. */
function keeperOf(count: number, recorded, check = (_chunk: string) => {}) {
  const runtime = new FakeRuntime();
  const rows = Array.from({ length: count }, (_, at) => ({ chunk: nameOf(at), owner: "/a", sizeBytes: 1 }));
  const stripes = Array(count).fill(recorded && { ...recorded, recordedAtMs: runtime.clock.wallMs() });
  const maps = { map: mapOf(), self: 1 };
  const seen = { scanned: 0, steps: 0 };
  let beforeCommit: (writes: object) => () => void;
  const record = (chunk: string, row) => {
    const after = beforeCommit({ chunks: [], droppedChunks: [], stripes: [{ chunk }] });
    stripes[Number(chunk)] = row;
    after();
  };
  const chunksAfter = (after: string, limit: number) => {
    const from = after === "" ? 0 : Number.parseInt(after, 10) + 1;
    const page = rows.slice(from, from + limit);
    seen.scanned += page.length;
    return page;
  };
  const keeper = new StripeKeeper({
    runtime,
    maps,
    workers: new Workers({ runtime }),
    stripeTiming: stripeTiming(),
    store: { chunksAfter, rowsOfChunk: (chunk) => [rows[Number(chunk)]], usage: () => ({ bytes: 0 }) },
    files: { freeBytes: () => 2 ** 40 },
    replica: {
      readBetweenCommits: (read) => sleep(runtime.timers, 100).then(read),
      aroundCommits: (before) => {
        beforeCommit = before;
      },
    },
    chunks: { bad: { has: () => false, isGivenUp: () => false, onReplaced: () => {} } },
    stripeRecords: { of: (chunk) => stripes[Number(chunk)] },
    stripeSteps: {
      take: async (chunk) => {
        check(chunk);
        seen.steps += 1;
        record(chunk, { ...CODED, stripe: { ...CODED.stripe, holders: maps.map.storage.holders } });
      },
      get situation() {
        return { ...maps, wallMs: runtime.clock.wallMs(), isUp: (node) => maps.map.nodes[node - 1].state === NodeState.UP };
      },
    },
  });
  const run = (durationMs: number) => {
    for (let passedMs = 0; passedMs < durationMs; passedMs += 500) {
      if (!keeper.worker.isRunning) keeper.worker.wake();
      runtime.advance(500);
    }
  };
  return { keeper, maps, record, run, runtime, seen };
}

test("more tasks than the queue keeps are done with one more scan, although a chunk always fails", () => {
  const count = 3 * TASKS_MAX + 1_000;
  let isStalled = true;
  const { keeper, run, seen } = keeperOf(count, { ...CODED, hasCopy: true }, (chunk) => {
    if (chunk === nameOf(0)) throw new QdfsError("CHUNKS_MISSING", "its shards are gone");
    if (isStalled) throw stalled;
  });
  const stalled = new QdfsError("NODE_SILENT", "no answer");
  while (keeper.survey === undefined) run(500);
  isStalled = false;
  run(100_000);
  expect(seen).toEqual({ steps: count - 1, scanned: 2 * count });
  expect(keeper.survey).toMatchObject({ waitingBytes: 1, codedBytes: count - 1 });
});

test.if(LONG)("copies are dropped after their waiting period, also if there are too many to remember their times", () => {
  const count = DROP_TIMES_MAX + 100;
  const { maps, run, seen } = keeperOf(count, { ...CODED, hasCopy: true });
  maps.map = mapOf({ dropCopiesAfterMs: 60_000 });
  run(59_000);
  expect(seen).toEqual({ steps: 0, scanned: count });
  run(30_000);
  expect(seen.steps).toBe(count);
});

test.each([
  ["just after a survey", 4_500],
  ["during a survey", 500],
])("a disk that is lost %s is acted on at once, and not after a pause or a whole scan", (_, lostAtMs) => {
  const { keeper, maps, run, seen } = keeperOf(20_000, CODED);
  run(lostAtMs);
  maps.map = mapOf({ version: 2, holders: [1, 2, 4], down: 3 });
  run(2_000);
  expect(seen.steps).toBeGreaterThan(0);
  run(7_000);
  expect(seen.steps).toBe(20_000);
  expect(keeper.survey).toMatchObject({ mapVersion: 2, moving: 0, spares: [0, 20_000] });
});

test("chunks that change during a survey are counted once, on either side of its position", () => {
  const { keeper, maps, record, run, runtime, seen } = keeperOf(5_000, CODED);
  maps.map = mapOf({ dropCopiesAfterMs: 60_000 });
  run(500);
  for (const at of [0, seen.scanned - 1, seen.scanned, 4_999])
    record(nameOf(at), { ...CODED, hasCopy: true, recordedAtMs: runtime.clock.wallMs() });
  run(20_000);
  expect(keeper.survey).toMatchObject({ droppingBytes: 4, codedBytes: 4_996 });
  expect(seen.scanned).toBe(5_000);
  runtime.advance(stripeTiming().surveyIntervalMs);
  run(2_000);
  expect(seen.scanned).toBe(10_000);
});

test("while no holder has room, only a few chunks are read to try again", () => {
  let tries = 0;
  const { run } = keeperOf(2_000, undefined, () => {
    tries += 1;
    throw new QdfsError("STORAGE_FULL", "no room");
  });
  run(120_000);
  expect(tries).toBeWithin(10, 100);
});
