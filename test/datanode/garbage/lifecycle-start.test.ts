/** When lifecycle rules begin to apply, and how fast. No test here wakes the worker itself. */

import { expect, spyOn, test } from "bun:test";
import { DAY_MS } from "../../../src/core/base/units.ts";
import { LifecycleCollector } from "../../../src/datanode/garbage/expiry/lifecycle-collector.ts";
import { codeFrom } from "../../support/refusal.ts";
import { collectingCluster, MINUTE_MS } from "./collecting-cluster.ts";

const withRule = (rule: object) => ({ lifecycle: [{ id: "rule", prefix: "", tags: {}, ...rule }] });
const EXPIRED = withRule({ expireFromMs: DAY_MS });

async function bucketWithFiles(count: number, shape = {}) {
  const store = await collectingCluster(shape);
  const { cluster, client, until, put } = store;
  const paths = Array.from({ length: count }, (_, index) => `/b/${index}`);
  await until(Promise.all(paths.map((path) => put(path))));
  const leftAfter = async (spanMs: number) => {
    cluster.runtime.advance(spanMs);
    const codes = await until(Promise.all(paths.map((path) => codeFrom(client.stat(path)))));
    return codes.filter((code) => code !== "NOT_FOUND").length;
  };
  /** The clock is later by `offMs` when the DataNode starts again. */
  const restartAfter = (offMs: number) => {
    cluster.crash(1);
    cluster.skewAllClocks(offMs);
    cluster.restart(1);
  };
  return { ...store, leftAfter, restartAfter };
}

test.each([
  [0, 0, 1],
  [10, 200, 800],
])("a new rule applies at once, and slowly only beside clients (%d requests a second)", async (perSec, least, below) => {
  const { cluster, client, until, set, leftAfter } = await bucketWithFiles(800);
  const useFor = async (seconds: number) => {
    for (let tenth = 0; tenth < 10 * seconds; tenth++) {
      if (perSec > 0) await until(codeFrom(client.stat("/other")));
      cluster.runtime.advance(100);
    }
  };
  await useFor(12);
  await until(set("/b", EXPIRED));
  await useFor(2);
  expect(await leftAfter(0)).toBeWithin(least, below);
  expect(await leftAfter(4_000)).toBe(0);
});

test("a new rule also reaches the DataNodes that do not store it", async () => {
  const { cluster, until, set, leftAfter } = await bucketWithFiles(16, { nodes: 2, partitions: 16 });
  cluster.runtime.advance(35_000);
  await until(set("/b", EXPIRED));
  expect(await leftAfter(2_000)).toBeWithin(1, 16);
  expect(await leftAfter(2 * MINUTE_MS + 5_000)).toBe(0);
});

test("settings without a rule begin no round", async () => {
  const { until, set, leftAfter } = await bucketWithFiles(1);
  using round = spyOn(LifecycleCollector.prototype, "round");
  await until(set("/b", withRule({ expireFromMs: DAY_MS, isOff: true })));
  await leftAfter(5_000);
  expect(round).not.toHaveBeenCalled();
});

test("a second start with a clock that is ahead still leaves NTP its time", async () => {
  const { until, set, leftAfter, restartAfter } = await bucketWithFiles(1);
  await until(set("/b", withRule({ expireAfterMs: 7 * DAY_MS })));
  restartAfter(30 * DAY_MS);
  await leftAfter(MINUTE_MS);
  restartAfter(30 * DAY_MS);
  expect([await leftAfter(5 * MINUTE_MS), await leftAfter(15 * MINUTE_MS)]).toEqual([1, 0]);
});

test("a machine that boots with a clock that is ahead deletes nothing early, even by a new rule", async () => {
  const { until, set, leftAfter, restartAfter } = await bucketWithFiles(1);
  restartAfter(30 * DAY_MS);
  await leftAfter(5_000);
  await until(set("/b", withRule({ expireAfterMs: 7 * DAY_MS })));
  expect(await leftAfter(MINUTE_MS)).toBe(1);
});

test("a new rule applies at once after a jump of the clock has been confirmed, and not before", async () => {
  const { cluster, client, until, set, leftAfter } = await bucketWithFiles(1);
  cluster.skewAllClocks(30 * DAY_MS);
  await leftAfter(5_000);
  await until(set("/b", withRule({ expireAfterMs: 7 * DAY_MS })));
  expect(await leftAfter(MINUTE_MS)).toBe(1);
  await until(client.confirmClock(cluster.runtime.clock.wallMs() + 30 * DAY_MS));
  await until(set("/b", withRule({ expireAfterMs: 8 * DAY_MS })));
  expect(await leftAfter(5_000)).toBe(0);
});
