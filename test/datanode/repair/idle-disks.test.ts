/** Outside its daily maintenance, an idle cluster leaves its disks alone. */
import { expect, spyOn, test } from "bun:test";
import { FakeRuntime } from "../../../src/adapters/runtime/fake-runtime.ts";
import { warmUpChecksums } from "../../../src/core/base/checksum.ts";
import { bucketName } from "../../../src/core/base/register-name.ts";
import { DAY_MS } from "../../../src/core/base/units.ts";
import { MIB, SCRUB_PERIOD_MS } from "../../../src/core/limits.ts";
import { AWAKE_MS, DailyMaintenance } from "../../../src/core/workers/daily-maintenance.ts";
import { Workers } from "../../../src/core/workers/workers.ts";
import { BucketSettings } from "../../../src/datanode/coordinator/bucket-settings.ts";
import { ROUND_INTERVAL_MS_MAX } from "../../../src/datanode/garbage/scheduling.ts";
import { Scrub } from "../../../src/datanode/repair/scrub.ts";
import { Buckets } from "../../../src/frontends/buckets/buckets.ts";
import { LONG } from "../../support/long.ts";
import { MemoryCluster } from "../memory-cluster.ts";

const MINUTE_MS = 60_000;
const HOUR_MS = 60 * MINUTE_MS;

test("a use or a new day wakes the disk for long enough that every collector begins a round", () => {
  expect(AWAKE_MS).toBeGreaterThan(ROUND_INTERVAL_MS_MAX);
  const runtime = new FakeRuntime();
  const maintenance = new DailyMaintenance(runtime.clock);
  const after = (spanMs: number, usage: string): string => {
    runtime.advance(spanMs);
    maintenance.observe(usage);
    return `${maintenance.isIdle ? "idle" : "used"} ${maintenance.isAwake ? "awake" : "asleep"}`;
  };
  expect([after(0, "a"), after(AWAKE_MS, "a"), after(1, "b")]).toEqual(["used awake", "idle asleep", "used awake"]);
  expect(after(maintenance.nextAtMs - runtime.clock.wallMs() - 1, "b")).toBe("idle asleep");
  const beforeMs = runtime.clock.monotonicMs();
  expect([after(1, "b"), after(AWAKE_MS, "b")]).toEqual(["idle awake", "idle asleep"]);
  expect([maintenance.allowsRoundAfter(beforeMs), maintenance.allowsRoundAfter(beforeMs + 2)]).toEqual([true, false]);
});

test.each([1, 0.25])("the scrub of an idle disk of 8 TiB rests, and keeps its period (expected size × %d)", (reportedShare) => {
  const runtime = new FakeRuntime();
  const [rows, rowBytes] = [1024, 8192 * MIB];
  const activeHours = new Set<number>();
  const access = (): void => void activeHours.add(Math.floor(runtime.clock.wallMs() / HOUR_MS));
  const store = {
    diskState: {},
    sequence: rows,
    usage: () => ({ bytes: rows * rowBytes * reportedShare }),
    shardUsage: () => ({ shards: 0 }),
    chunksAfter: () => [],
    damage: () => [],
    checkStep: () => false,
    rowsAfter: (after: number) => {
      access();
      return after >= rows ? [] : [{ sequence: Math.max(0, after) + 1, head: { length: rowBytes } }];
    },
  };
  const workers = new Workers({ runtime, onFatal: (error) => Promise.reject(error) });
  const scrub = new Scrub({
    runtime,
    store,
    workers,
    periodMs: SCRUB_PERIOD_MS,
    replica: { write: access, readBetweenCommits: async (read: () => unknown) => read() },
    maps: { numberOf: () => undefined },
    fileRepair: { hasRoom: true },
    alarms: { clear: () => {} },
    copyFaults: { foundCount: 0, repairedCount: 0 },
  } as never);
  const run = (spanMs: number): void => {
    for (let passedMs = 0; passedMs < spanMs; passedMs += 10 * MINUTE_MS) {
      workers.maintenance.observe("");
      scrub.tick();
      runtime.advance(10 * MINUTE_MS);
    }
  };
  run(DAY_MS);
  expect(activeHours.size).toBeLessThan(7);
  run(SCRUB_PERIOD_MS / 2);
  expect(scrub.state).toMatchObject({ pass: 1, bytes: rows * rowBytes });
  expect(scrub.state?.finishedAtMs).toBeGreaterThan(0);
  expect(activeHours.size).toBeLessThan(30);
  run(SCRUB_PERIOD_MS / 2);
  expect(scrub.state?.pass).toBe(2);
});

/** These calls are answered from memory. The end of the change log and the empty table of stripes stay in the cache. */
const WITHOUT_DISK = [
  "constructor",
  "usage",
  "shardUsage",
  "copyBytes",
  "cursor",
  "damage",
  "maintain",
  "shrink",
  "changesAfter",
  "freeBytes",
  "inodes",
  "needsRewrite",
  "stripesAfter",
  "stripeOf",
];

/** The names of the methods of all stores that are called within this time. */
function accessesWithin({ members, runtime }: MemoryCluster, spanMs: number): readonly string[] {
  const spies = members
    .flatMap(({ store, files }) => [store, files])
    .flatMap((disk) =>
      Object.entries(Object.getOwnPropertyDescriptors(Object.getPrototypeOf(disk)))
        .filter(([name, { value }]) => value !== undefined && !WITHOUT_DISK.includes(name))
        .map(([name]) => ({ name, spy: spyOn(disk, name) })),
    );
  runtime.advance(spanMs);
  const called = spies.filter(({ spy }) => spy.mock.calls.length > 0).map(({ name }) => name);
  for (const { spy } of spies) spy.mockRestore();
  return called;
}

test.if(LONG)(
  "an idle cluster uses no disk until its daily maintenance, which finds a loss; a missed write does not wait",
  async () => {
    await warmUpChecksums(8);
    const cluster = new MemoryCluster({ n: 3, w: 2, r: 2 }, 1, "comparing");
    const { runtime } = cluster;
    const client = await cluster.client();
    await cluster.until(client.put("/small", new Uint8Array(10)));
    await cluster.until(client.put("/large", new Uint8Array(10_000).fill(1)));
    runtime.advance(AWAKE_MS + MINUTE_MS);
    const { store } = cluster.disk(2);
    store.rows.loseAccepted("/small");
    const untilMaintenanceMs = DAY_MS - (runtime.clock.wallMs() % DAY_MS);
    expect(untilMaintenanceMs).toBeGreaterThan(HOUR_MS + MINUTE_MS);
    expect(accessesWithin(cluster, untilMaintenanceMs - MINUTE_MS)).toEqual([]);

    expect(accessesWithin(cluster, 3 * MINUTE_MS)).toContain("commit");
    expect(cluster.member(2).node.repairs.antiEntropy.findings.lost).toBe(1);
    runtime.advance(AWAKE_MS + MINUTE_MS);
    expect(accessesWithin(cluster, ROUND_INTERVAL_MS_MAX)).toEqual([]);

    const others = ["client", "dn-1:1", "dn-3:1"];
    for (const other of others) cluster.network.setCut("dn-2:1", other, true);
    await cluster.until(client.put("/missed", new Uint8Array(10_000).fill(2)));
    runtime.advance(10_000);
    for (const other of others) cluster.network.setCut("dn-2:1", other, false);
    runtime.advance(MINUTE_MS);
    expect(store.register("/missed")).toBeDefined();
    expect(store.chunksAfter("", 100)).toHaveLength(6);
    expect(cluster.fatal).toEqual([]);
  },
);

/** A cluster with two versions of /bucket/file. `round` lets its lifecycle collectors take a turn, and counts the versions. */
async function sleepingBucket(keepMs: number) {
  await warmUpChecksums(8);
  using adding = spyOn(Workers.prototype, "add");
  const cluster = new MemoryCluster({ n: 3, w: 2, r: 2, isOpen: true });
  const client = await cluster.client();
  const allWorkers = new Set(adding.mock.contexts as Workers[]);
  const buckets = new Buckets(client, cluster.runtime);
  await cluster.until(buckets.create("bucket", "", false, { keep: { forMs: keepMs, isOwn: true } }));
  for (const byte of [1, 2]) await cluster.until(client.put("/bucket/file", Uint8Array.of(byte)));
  const round = async (state: "awake" | "asleep"): Promise<number> => {
    using _ = spyOn(DailyMaintenance.prototype, "allowsRoundAfter").mockReturnValue(state === "awake");
    cluster.runtime.advance(5_000);
    for (const workers of allWorkers) workers.wake("lifecycle");
    cluster.runtime.advance(1_000);
    return (await cluster.until(client.versions("/bucket/file"))).length;
  };
  return { cluster, round };
}

test("a version that --keep holds for an hour does not wait for the daily maintenance", async () => {
  const { cluster, round } = await sleepingBucket(HOUR_MS);
  expect(await round("awake")).toBe(2);
  cluster.skewAllClocks(2 * HOUR_MS);
  expect(await round("asleep")).toBe(1);
});

test("a bucket whose settings were late in the daily maintenance, as when a disk spins up, does not wait for the next one", async () => {
  const { cluster, round } = await sleepingBucket(DAY_MS);
  expect(await round("awake")).toBe(2);
  cluster.skewAllClocks(2 * DAY_MS);
  expect(await round("asleep")).toBe(2);
  {
    using _ = spyOn(BucketSettings.prototype, "of").mockResolvedValue(undefined);
    expect(await round("awake")).toBe(2);
  }
  expect(await round("asleep")).toBe(1);
});

test("new settings of a bucket also wake the DataNodes that do not store them", async () => {
  await warmUpChecksums(8);
  const cluster = new MemoryCluster(LONG ? { n: 3, w: 2, r: 2, nodes: 4 } : { n: 1, w: 1, r: 1, nodes: 2 });
  const client = await cluster.client();
  cluster.runtime.advance(10_000);
  using observing = spyOn(DailyMaintenance.prototype, "observe");
  cluster.runtime.advance(1_000);
  await cluster.until(client.put(bucketName("/bucket"), Buffer.from("{}")));
  cluster.runtime.advance(2 * MINUTE_MS + 5_000);
  const { calls, contexts } = observing.mock;
  const byNode = [...Map.groupBy(calls.flat(), (_, at) => contexts[at]).values()];
  expect(byNode.filter((usages) => usages[0] !== usages.at(-1))).toHaveLength(cluster.members.length);
});
