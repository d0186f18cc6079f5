/** Which of several gateways notifies a webhook. Time is virtual. */
import { beforeEach, describe, expect, spyOn, test } from "bun:test";
import { REST_AFTER_MS, Rest } from "../../../src/core/base/concurrency/rest.ts";
import { webhookName } from "../../../src/core/base/register-name.ts";
import type { ProgressByBucket } from "../../../src/core/bucket-settings/webhook-progress.ts";
import { Lease } from "../../../src/frontends/buckets/lease.ts";
import { encodeLease, readLease, WebhookLease } from "../../../src/frontends/s3/notifications/lease.ts";
import { MemoryCluster } from "../../datanode/memory-cluster.ts";

const NEVER = new AbortController().signal;
const at = (position: string): ProgressByBucket => ({ photos: { since: "log-1", position } });

let cluster: MemoryCluster;
let first: WebhookLease;
let second: WebhookLease;

beforeEach(async () => {
  cluster = new MemoryCluster({ n: 3, w: 2, r: 2, partitions: 4 });
  const [a, b] = [await cluster.client("a"), await cluster.client("b")];
  [first, second] = [new WebhookLease(a, cluster.runtime, "index"), new WebhookLease(b, cluster.runtime, "index")];
  expect(await cluster.until(first.take(NEVER))).toEqual({});
});

/** Lets the second gateway wait for the lease. */
function waitForLease(): { places: ProgressByBucket | undefined } {
  const waiting: { places: ProgressByBucket | undefined } = { places: undefined };
  void second.take(NEVER).then((places) => {
    waiting.places = places;
  });
  return waiting;
}

/** Holds the lease at `position`, until `leave` is called. */
function hold(lease: WebhookLease, position: string) {
  const left = Promise.withResolvers<void>();
  const holder = { position, lost: NEVER, leave };
  const work = (lost) => {
    holder.lost = lost;
    return left.promise;
  };
  const held = lease.whileHeld(work, () => at(holder.position));
  function leave() {
    left.resolve();
    return cluster.until(held);
  }
  return holder;
}

test("as long as one gateway notifies, the others wait, and its position is stored", async () => {
  const waiting = waitForLease();
  const holder = hold(first, "log-1");
  cluster.runtime.advance(30_000);
  expect([waiting.places, holder.lost.aborted]).toEqual([undefined, false]);
  expect((await cluster.until(readLease(await cluster.client("c"), "index"))).places).toEqual(at("log-1"));
});

test("if the notifying gateway falls silent, another goes on at its last position, and the first learns of that", async () => {
  await hold(first, "log-7").leave();
  await cluster.until(first.take(NEVER));
  const waiting = waitForLease();
  expect(cluster.runtime.advanceUntil(() => waiting.places !== undefined, 12_000)).toBe(false);
  expect(cluster.runtime.advanceUntil(() => waiting.places !== undefined, 12_000)).toBe(true);
  expect(waiting.places).toEqual(at("log-7"));
  const [former, current] = [hold(first, "log-8"), hold(second, "log-10")];
  cluster.runtime.advance(6_000);
  expect([former.lost.aborted, current.lost.aborted]).toEqual([true, false]);
  await current.leave();
  await former.leave();
  expect(await cluster.until(first.take(NEVER))).toEqual(at("log-10"));
  expect(hold(first, "log-11").lost.aborted).toBe(false);
});

describe("a resting gateway", () => {
  async function holdAtRest() {
    await hold(first, "log-1").leave();
    const { clock, timers, random, log } = cluster.runtime;
    const rest = new Rest({ clock, timers, log, needsNoConsent: true });
    const lease = new WebhookLease(await cluster.client("resting"), { clock, timers, random, log, rest }, "index");
    await cluster.until(lease.take(NEVER));
    const holder = hold(lease, "log-1");
    cluster.runtime.advance(3 * REST_AFTER_MS);
    return holder;
  }

  test("renews its lease half as often, but stores its progress as often as ever", async () => {
    const holder = await holdAtRest();
    const client = await cluster.client("c");
    const renewals = async () => (await cluster.until(client.head(webhookName("index")))).version;
    const before = await renewals();
    cluster.runtime.advance(300_000);
    expect((await renewals()) - before).toBeWithin(29, 32);
    holder.position = "log-2";
    cluster.runtime.advance(5_100);
    expect((await cluster.until(readLease(client, "index"))).places).toEqual(at("log-2"));
  });

  test.each([0, 1_000, 2_500, 4_900])("keeps its lease if another gateway begins to wait %d ms later", async (ms) => {
    const holder = await holdAtRest();
    cluster.runtime.advance(ms);
    const waiting = waitForLease();
    cluster.runtime.advance(300_000);
    expect([waiting.places, holder.lost.aborted]).toEqual([undefined, false]);
  });

  test.each([0, 2_500, 4_900, 7_500])(
    "keeps its lease if a gateway that fails to object begins to wait %d ms later",
    async (ms) => {
      const holder = await holdAtRest();
      cluster.runtime.advance(ms);
      using _neverObjects = spyOn(Lease.prototype, "amend").mockResolvedValue();
      const waiting = waitForLease();
      cluster.runtime.advance(60_000);
      expect([waiting.places, holder.lost.aborted]).toEqual([undefined, false]);
    },
  );

  test("that has ended is replaced after the usual 15 seconds", async () => {
    await holdAtRest();
    cluster.crashClient("resting");
    const waiting = waitForLease();
    expect(cluster.runtime.advanceUntil(() => waiting.places !== undefined, 14_900)).toBe(false);
    expect(cluster.runtime.advanceUntil(() => waiting.places !== undefined, 600)).toBe(true);
  });
});

test("if the notifying gateway stops in good order, another one goes on at once", async () => {
  const waiting = waitForLease();
  cluster.runtime.advance(100);
  await hold(first, "log-7").leave();
  expect(cluster.runtime.advanceUntil(() => waiting.places !== undefined, 6_000)).toBe(true);
  expect(waiting.places).toEqual(at("log-7"));
});

test("the notifying gateway goes on while the cluster cannot store anything, and keeps its lease afterwards", async () => {
  const holder = hold(first, "log-7");
  for (const node of [1, 2]) cluster.crash(node);
  cluster.runtime.advance(60_000);
  for (const node of [1, 2]) cluster.restart(node);
  holder.position = "log-9";
  cluster.runtime.advance(20_000);
  expect(holder.lost.aborted).toBe(false);
  expect((await cluster.until(readLease(await cluster.client("c"), "index"))).places).toEqual(at("log-9"));
});

test("the positions of very many buckets give up as few bookmarks as they must to fit", () => {
  const progress = { since: "a-1_b-2", position: "a-3_b-4" };
  const cursors = { one: progress, two: progress };
  const wholeBytes = encodeLease("g", cursors, Infinity).length;
  const without = (bytes) => {
    const { places } = JSON.parse(Buffer.from(encodeLease("g", cursors, wholeBytes - bytes)).toString());
    return Object.values(places).flatMap(({ since, position }) => [since, position]);
  };
  expect(without(0)).toEqual(["a-1_b-2", "a-3_b-4", "a-1_b-2", "a-3_b-4"]);
  expect(without(8)).toEqual(["a-1", "a-3_b-4", "a-1", "a-3_b-4"]);
  expect(without(9)).toEqual(["a-1", "a-3", "a-1", "a-3_b-4"]);
});

test("refused objects that do not fit are left out, and the position before them stays", () => {
  const mark = { writtenAtMs: 1, version: 1 };
  const objects = Array.from({ length: 100 }, (_, at) => ({ key: `key-${at}`, status: 400, first: mark, last: mark }));
  const cursors = { one: { since: "a-1", position: "a-3", refused: { position: "a-9", count: 100, objects } } };
  const within = (bytes) => JSON.parse(Buffer.from(encodeLease("g", cursors, bytes)).toString()).places.one;
  expect(within(65_536)).toEqual(cursors.one);
  expect(within(1_000)).toEqual({ ...cursors.one, refused: { position: "a-9", count: 100, objects: objects.slice(0, 3) } });
  expect(within(100)).toEqual({ since: "a-1", position: "a-3" });
});
