/** The queue of an audit webhook, with virtual time and a scripted collector. */
import { expect, test } from "bun:test";
import { FakeRuntime } from "../../../../src/adapters/runtime/fake-runtime.ts";
import { Delivery, type DeliveryParts } from "../../../../src/frontends/s3/log/audit-webhook/delivery.ts";
import type { LineSpool } from "../../../../src/frontends/s3/log/audit-webhook/line-spool.ts";
import { AUDIT_WEBHOOK_DEFAULTS } from "../../../../src/frontends/s3/log/audit-webhook/options.ts";
import type { Failure } from "../../../../src/frontends/s3/log/audit-webhook/post.ts";

const DOWN: Failure = { why: "answers with status 503", isRefusal: false };
const REFUSED: Failure = { why: "answers with status 400", isRefusal: true };
const numbers = (count: number): string[] => Array.from({ length: count }, (_, index) => `${index}`);

/** `answer` decides about each batch. "never": the collector hangs. */
function setUp(options: Partial<DeliveryParts["options"]> = {}, spool?: LineSpool) {
  const runtime = new FakeRuntime();
  const collector = { answer: (_: string[]): Failure | "never" | undefined => undefined, posts: 0, batches: [] as string[][] };
  const post: DeliveryParts["post"] = (body, stop) =>
    new Promise((resolve) => {
      const lines = body.split("\n").slice(0, -1);
      const answer = collector.answer(lines);
      collector.posts += 1;
      if (answer === undefined) collector.batches.push(lines);
      if (answer === "never") stop.addEventListener("abort", () => resolve(DOWN));
      else runtime.timers.after(5, () => resolve(answer));
    });
  const all = { ...AUDIT_WEBHOOK_DEFAULTS, name: "siem", ...options };
  const delivery = new Delivery({ options: all, runtime, post, spool, readsSpool: true, onChange: () => {} });
  const add = (lines: readonly string[], isOfStranger = false): void => {
    for (const line of lines) delivery.add(`${line}\n`, isOfStranger);
  };
  return { runtime, collector, delivery, add, received: () => collector.batches.flat().sort((a, b) => Number(a) - Number(b)) };
}

function memorySpool(): LineSpool & { readonly files: Set<readonly string[]> } {
  const files = new Set<readonly string[]>();
  return {
    files,
    count: async () => [...files].flat().length,
    add: async (lines) => void files.add(lines),
    oldest: async () => {
      const [lines] = files;
      return lines && { lines, missing: 0, remove: async () => void files.delete(lines) };
    },
  };
}

test("full batches leave at once, and the rest within 50 ms", () => {
  const { runtime, collector, delivery, add } = setUp({ batchSize: 5 });
  add(numbers(12));
  expect(collector.batches.map(({ length }) => length)).toEqual([5, 5]);
  runtime.advance(50);
  expect(collector.batches.map(({ length }) => length)).toEqual([5, 5, 2]);
  expect([delivery.sent, delivery.waiting, runtime.waiting]).toEqual([12, 0, 0]);
});

test.each([DOWN, REFUSED])("a collector that $why for a minute is not flooded, and then gets everything", (failure) => {
  const { runtime, collector, delivery, add, received } = setUp({ batchSize: 3 });
  collector.answer = () => failure;
  add(numbers(500));
  runtime.advance(60_000);
  expect(collector.posts).toBeLessThan(400);
  expect(delivery.problem).toBe(`the collector ${failure.why}`);
  collector.answer = () => undefined;
  runtime.advance(10_000);
  expect([received(), delivery.dropped, delivery.problem]).toEqual([numbers(500), 0, undefined]);
});

test("an entry that the collector never takes is dropped alone, and blocks no other", () => {
  const { runtime, collector, delivery, add, received } = setUp({ batchSize: 10 });
  collector.answer = (lines) => (lines.includes("bad") ? REFUSED : undefined);
  add(["bad", ...numbers(9)]);
  runtime.advance(10_000);
  expect([received(), delivery.dropped, delivery.waiting]).toEqual([numbers(9), 1, 0]);
});

test("a full queue counts what it drops, and strangers leave room for users", () => {
  const { runtime, collector, delivery, add, received } = setUp({ queueSize: 10 });
  collector.answer = () => DOWN;
  add(Array(20).fill("-1"), true);
  add(numbers(7));
  collector.answer = () => undefined;
  runtime.advance(10_000);
  expect([received(), delivery.dropped]).toEqual([[...Array(5).fill("-1"), ...numbers(5)], 17]);
});

test("a limit on the attempts drops and counts an entry", () => {
  const { runtime, collector, delivery, add } = setUp({ attemptsMax: 3 });
  collector.answer = () => DOWN;
  add(["0"]);
  runtime.advance(60_000);
  expect([collector.posts, delivery.dropped, delivery.waiting]).toEqual([3, 1, 0]);
});

test("a stop delivers what waits, without waiting for the next retry", async () => {
  const { runtime, collector, delivery, add, received } = setUp({ batchSize: 7, retryMs: 60_000 });
  collector.answer = () => DOWN;
  add(numbers(100));
  runtime.advance(100);
  collector.answer = () => undefined;
  await runtime.until(delivery.stop(), 100);
  expect([received(), delivery.dropped]).toEqual([numbers(100), 0]);
});

test.each([
  [DOWN, 1_000],
  ["never", 4_100],
] as const)("a stop gives up on a collector that fails or hangs, and counts the loss (%#)", async (answer, spanMs) => {
  const { runtime, collector, delivery, add } = setUp();
  collector.answer = () => answer;
  add(numbers(30));
  await runtime.until(delivery.stop(), spanMs);
  runtime.advance(10);
  expect([delivery.dropped, runtime.waiting]).toEqual([30, 0]);
});

test.each([DOWN, "never"] as const)("with a spool, entries survive an outage and two restarts (%#)", async (answer) => {
  const spool = memorySpool();
  for (const lines of [numbers(2_500).slice(0, 1_200), numbers(2_500).slice(1_200)]) {
    const { runtime, collector, delivery, add } = setUp({}, spool);
    collector.answer = () => answer;
    add(lines);
    runtime.advance(1_000);
    await runtime.until(delivery.stop());
    expect(delivery.dropped).toBe(0);
  }
  const { runtime, received } = setUp({}, spool);
  runtime.advance(3_000);
  expect([received(), spool.files.size]).toEqual([numbers(2_500), 0]);
});

test("during an outage, entries reach the spool before any stop, up to the size of the queue", () => {
  const spool = memorySpool();
  const { runtime, collector, delivery, add, received } = setUp({ queueSize: 100 }, spool);
  collector.answer = () => DOWN;
  for (const line of numbers(150)) {
    add([line]);
    runtime.advance(1_000);
  }
  expect([...spool.files].flat()).toHaveLength(100);
  collector.answer = () => undefined;
  runtime.advance(20_000);
  expect([received(), delivery.dropped, spool.files.size]).toEqual([numbers(150), 0, 0]);
});

test("a spool that cannot be written is reported, and its entries stay in memory", () => {
  const spool = { ...memorySpool(), add: () => Promise.reject(new Error("the disk is full")) };
  const { runtime, collector, delivery, add, received } = setUp({}, spool);
  collector.answer = () => DOWN;
  add(numbers(20));
  runtime.advance(20_000);
  expect(delivery.problem).toContain("the disk is full");
  collector.answer = () => undefined;
  runtime.advance(20_000);
  expect([received(), delivery.problem]).toEqual([numbers(20), undefined]);
});
