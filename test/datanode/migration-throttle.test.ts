import { expect, test } from "bun:test";
import { FakeRuntime } from "../../src/adapters/runtime/fake-runtime.ts";
import { parseRebalanceRate } from "../../src/cli/flags/rebalance-rate-flag.ts";
import { MIB, MIGRATION_BYTES_PER_SEC, MIGRATION_FILES_PER_SEC } from "../../src/core/limits.ts";
import { Workers } from "../../src/core/workers/workers.ts";
import { MIGRATION_SHARE_MIN, MigrationThrottle } from "../../src/datanode/migration/migration-throttle.ts";

/** Copies files one after another. Each settle takes `calmMs()`. Returns how many files were copied in `spanMs`. */
async function copy(runtime: FakeRuntime, throttle: MigrationThrottle, spanMs: number, calmMs: () => number): Promise<number> {
  let files = 0;
  let stopped = false;
  const working = (async () => {
    while (!stopped) {
      await throttle.file();
      await throttle.settling(() => new Promise<void>((resolve) => runtime.timers.after(calmMs(), resolve)));
      files += 1;
    }
  })();
  runtime.advance(spanMs);
  stopped = true;
  runtime.advance(1_000);
  await working;
  return files;
}

test("a migration starts slowly, and reaches the allowed rate if the load does not suffer", async () => {
  const runtime = new FakeRuntime();
  const throttle = throttleOf(runtime, () => true);
  expect(await copy(runtime, throttle, 1_000, () => 0.1)).toBeLessThan(3 * MIGRATION_SHARE_MIN * MIGRATION_FILES_PER_SEC);
  await copy(runtime, throttle, 20_000, () => 0.1);
  expect(throttle.busyShare).toBe(1);
});

test("settles that take more than twice as long slow a migration down to the minimum, and it recovers afterwards", async () => {
  const runtime = new FakeRuntime();
  const throttle = throttleOf(runtime, () => true);
  await copy(runtime, throttle, 10_000, () => 2);
  const before = throttle.busyShare;
  await copy(runtime, throttle, 15_000, () => 5);
  expect(throttle.busyShare).toBe(MIGRATION_SHARE_MIN);
  await copy(runtime, throttle, 60_000, () => 2);
  expect(throttle.busyShare).toBeGreaterThan(before / 2);
});

test("one slow settle in sixteen is chance, not load", async () => {
  const runtime = new FakeRuntime();
  const throttle = throttleOf(runtime, () => true);
  let count = 0;
  await copy(runtime, throttle, 20_000, () => (count++ % 16 === 0 ? 50 : 2));
  expect(throttle.busyShare).toBeGreaterThan(MIGRATION_SHARE_MIN);
});

test("a network that stays slower becomes the new normal after a while", async () => {
  const runtime = new FakeRuntime();
  const throttle = throttleOf(runtime, () => true);
  await copy(runtime, throttle, 5_000, () => 2);
  await copy(runtime, throttle, 15_000, () => 20);
  expect(throttle.busyShare).toBe(MIGRATION_SHARE_MIN);
  await copy(runtime, throttle, 600_000, () => 20);
  expect(throttle.busyShare).toBeGreaterThan(10 * MIGRATION_SHARE_MIN);
});

test("without clients, slow settles do not slow a migration down, but they do as soon as clients are back", async () => {
  const runtime = new FakeRuntime();
  let hasClients = false;
  const throttle = throttleOf(runtime, () => hasClients);
  await copy(runtime, throttle, 1_000, () => 0.5);
  expect(await copy(runtime, throttle, 10_000, () => 2)).toBeGreaterThan(4_900);
  hasClients = true;
  await copy(runtime, throttle, 15_000, () => 2);
  expect(throttle.busyShare).toBe(MIGRATION_SHARE_MIN);
  hasClients = false;
  expect(await copy(runtime, throttle, 1_000, () => 0.1)).toBeGreaterThan(4 * MIGRATION_FILES_PER_SEC);
});

test("without clients, the chunks of a single large file are copied at the full rate", async () => {
  const runtime = new FakeRuntime();
  await runtime.until(throttleOf(runtime, () => false).bytes(MIGRATION_BYTES_PER_SEC));
  expect(runtime.clock.monotonicMs()).toBeLessThanOrEqual(1_000);
});

test.each([
  { limit: 1_000, hasClients: false, expected: 1_000 },
  { limit: 2, hasClients: false, expected: 2 },
  { limit: 2_000, hasClients: true, expected: 12.5 },
  { limit: 100, hasClients: true, expected: 8 },
  { limit: 2, hasClients: true, expected: 2 },
])("the operator's limit in MiB/s is never exceeded, and clients lower it: %j", async ({ limit, hasClients, expected }) => {
  const runtime = new FakeRuntime();
  await runtime.until(throttleOf(runtime, () => hasClients, limit * MIB).bytes(10 * expected * MIB));
  expect(runtime.clock.monotonicMs()).toBeWithin(9_900, 10_100);
});

test("without the operator's limit, the bytes of a rebuild wait neither for clients nor for a rebalancing", async () => {
  const runtime = new FakeRuntime();
  const throttle = throttleOf(runtime, () => true, parseRebalanceRate(undefined));
  const rebalanced = throttle.bytes(80 * MIB);
  await runtime.until(throttle.bytes(10_000 * MIB, true));
  expect(runtime.clock.monotonicMs()).toBeLessThan(100);
  await runtime.until(rebalanced);
  expect(runtime.clock.monotonicMs()).toBeWithin(9_900, 10_100);
});

test.each([false, true])("a rebuild and a rebalancing share the operator's limit (clients: %p)", async (hasClients) => {
  const runtime = new FakeRuntime();
  const throttle = throttleOf(runtime, () => hasClients, parseRebalanceRate("20MiB"));
  await runtime.until(Promise.all([throttle.bytes(40 * MIB), throttle.bytes(160 * MIB, true)]));
  expect(runtime.clock.monotonicMs()).toBeWithin(9_900, 10_100);
});

test("clients slow a rebuild to no less than 500 files per second", async () => {
  const runtime = new FakeRuntime();
  const throttle = throttleOf(runtime, () => true);
  await runtime.until(Promise.all(Array.from({ length: 500 }, () => throttle.file(true))));
  expect(runtime.clock.monotonicMs()).toBeWithin(900, 1_100);
});

test("at most one second's worth of chunks is fetched at a time, but at least one", () => {
  const atOnce = (limit) => throttleOf(new FakeRuntime(), () => false, limit * MIB).chunksAtOnce(4 * MIB);
  expect([1, 10, 256].map(atOnce)).toEqual([1, 2, 64]);
});

function throttleOf(runtime: FakeRuntime, hasClients: () => boolean, bytesPerSec?: number): MigrationThrottle {
  const worker = new Workers({ runtime, hasClients }).add({ name: "migration", busyShare: () => throttle.busyShare });
  const throttle = new MigrationThrottle(worker, bytesPerSec);
  return throttle;
}
