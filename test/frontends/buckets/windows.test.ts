/** `qdfs bucket set --keep`: the window, what it keeps, and how that is counted. The simulator's recipe `window` adds faults. */

import { beforeAll, expect, test } from "bun:test";
import { warmUpChecksums } from "../../../src/core/base/checksum.ts";
import { QdfsError } from "../../../src/core/base/errors.ts";
import { DAY_MS } from "../../../src/core/base/units.ts";
import { exactnessAt, windowOf } from "../../../src/core/cluster/retention/window.ts";
import { NO_STEPS } from "../../../src/core/cluster/time/steps.ts";
import { windowFindings } from "../../../src/core/doctor/windows.ts";
import { parseKeep } from "../../../src/frontends/buckets/bucket-options.ts";
import { checkBucketRename } from "../../../src/frontends/buckets/bucket-rename.ts";
import { Buckets } from "../../../src/frontends/buckets/buckets.ts";
import { ObjectWrite, protectWindow, WRITE_RULES } from "../../../src/frontends/buckets/object-writes.ts";
import { withBucketRules } from "../../../src/frontends/buckets/rule-guard.ts";
import { bytesUnderKeep } from "../../../src/frontends/buckets/usage.ts";
import { storedId } from "../../../src/frontends/buckets/versions.ts";
import { Windows } from "../../../src/frontends/buckets/windows.ts";
import { keepingBuckets } from "../../../src/frontends/doctor/keeping-buckets.ts";
import { purgeableBytes } from "../../../src/frontends/doctor/purgeable.ts";
import { FilesView } from "../../../src/frontends/mount/files-view.ts";
import { MemoryCluster } from "../../datanode/memory-cluster.ts";
import { LONG } from "../../support/long.ts";

beforeAll(() => warmUpChecksums(8));

const PATH = "/kept/a";

async function open() {
  const cluster = new MemoryCluster({ n: 1, w: 1, r: 1, nodes: 1, partitions: 1, isOpen: true, keepVersions: 2 });
  const { runtime } = cluster;
  const client = await cluster.client();
  const until = (work) => cluster.until(work);
  const buckets = new Buckets(client, runtime);
  const windows = new Windows(client, runtime, buckets);
  await until(buckets.create("kept", ""));
  return {
    ...{ cluster, runtime, client, until, buckets, windows },
    setKeep: (forMs: number) => until(windows.setKeep("kept", forMs, "")),
    codeOf: (work) => until(work).catch(({ code }) => code),
    numbers: async () => (await until(client.versions(PATH))).map(({ version }) => version),
    window: async () => windowOf(await until(windows.facts("kept"))),
    findings: async () =>
      windowFindings({ ...(await until(client.examine(0))), keeping: await until(keepingBuckets(client, runtime)) }),
    async write(count: number) {
      for (let done = 0; done < count; done += 1) {
        await until(client.put(PATH, Buffer.alloc(10)));
        runtime.advance(2);
      }
    },
    async passDays(days: number) {
      runtime.wallSkewMs += days * DAY_MS;
      await until(client.confirmClock(runtime.clock.wallMs()));
      runtime.advance(5_000);
    },
    collect(forMs = 2_000) {
      cluster.member(1).node.workers.wake("lifecycle");
      runtime.advance(forMs);
    },
  };
}

test("a time is exact only inside the window, ahead of the collector, and apart from steps of the clock", () => {
  const reasonAt = (day: number, { keep = {}, setbacks = [], completeAtMs } = {}) => {
    const clocks = { slowestMs: 100 * DAY_MS, fastestMs: 100 * DAY_MS, steps: { ...NO_STEPS, setbacks } };
    return (
      exactnessAt({ keep: { forMs: 30 * DAY_MS, sinceMs: 0, ...keep }, clocks, completeAtMs }, day * DAY_MS).reason ?? "exact"
    );
  };
  expect([70.003, 70.004, 100, 100.001].map((day) => reasonAt(day))).toEqual(["too-early", "exact", "exact", "too-late"]);
  const keeps = [{ sinceMs: 91 * DAY_MS }, { sinceMs: undefined }, { forMs: 0 }, { endedAtMs: 90 * DAY_MS }];
  expect(keeps.map((keep) => reasonAt(90, { keep }))).toEqual(["too-early", "no-window", "no-window", "too-late"]);
  expect([0, 89 * DAY_MS].map((completeAtMs) => reasonAt(90, { completeAtMs }))).toEqual(["no-window", "too-late"]);
  const setbacks = [{ fromMs: 99 * DAY_MS, toMs: 102 * DAY_MS }];
  expect([71, 98, 99].map((day) => reasonAt(day, { setbacks }))).toEqual(["too-early", "exact", "ambiguous"]);
});

test("--keep takes off, or a duration within its bounds", () => {
  expect(["off", "1m", "30d"].map(parseKeep)).toEqual([0, 60_000, 30 * DAY_MS]);
  for (const typed of ["", "30", "5s", "101y", "on"]) expect(() => parseKeep(typed)).toThrow();
});

test("kept bytes count everywhere, and the bucket stays until they are given up", async () => {
  const { client, runtime, buckets, until, setKeep, write, codeOf, collect } = await open();
  await setKeep(DAY_MS);
  expect(await codeOf(buckets.remove("kept", ""))).toBe("BucketNotEmpty");
  await write(14);
  await until(client.remove(PATH));
  await until(buckets.change("kept", () => ({ quotaBytes: 145 }), ""));
  expect(await until(bytesUnderKeep(client, buckets, "/"))).toBe(140);
  expect(await until(purgeableBytes(client, runtime))).toBe(0);
  const put = await until(ObjectWrite.begin({ client, buckets }, WRITE_RULES.s3, PATH));
  expect([await codeOf(put.requireRoom(5)), await codeOf(put.requireRoom(6))]).toEqual([undefined, "QuotaExceeded"]);
  expect(await codeOf(checkBucketRename(client, "/kept"))).toBe("NOT_ALLOWED");
  expect(await codeOf(buckets.change("kept", () => ({ hasNoTrash: true }), ""))).toBe("InvalidBucketState");
  await setKeep(0);
  expect(await codeOf(buckets.remove("kept", ""))).toBe("BucketNotEmpty");
  collect();
  expect(await codeOf(buckets.remove("kept", ""))).toBeUndefined();
});

test.if(LONG)("versions go when their time is over, which for earlier ones counts from the setting", async () => {
  const { client, runtime, buckets, until, setKeep, write, codeOf, collect, passDays, numbers } = await open();
  const deletable = async () => {
    const found = [];
    for (const one of await until(client.versions(PATH)))
      if ((await codeOf(protectWindow({ client, buckets }, WRITE_RULES.s3, PATH, one))) === undefined) found.push(one.version);
    return found;
  };
  await write(2);
  await passDays(5);
  await setKeep(3 * DAY_MS);
  await passDays(2);
  await write(1);
  collect();
  expect([await numbers(), await deletable()]).toEqual([[3, 2, 1], []]);
  // A jump of the clock that nobody has confirmed expires nothing.
  runtime.wallSkewMs += 2 * DAY_MS;
  runtime.advance(5_000);
  expect(await deletable()).toEqual([]);
  await passDays(0);
  expect(await deletable()).toEqual([1]);
  collect();
  expect(await numbers()).toEqual([3, 2]);
});

test.if(LONG)("only a discard or purge that reaches into the window moves it", async () => {
  const { client, runtime, windows, until, setKeep, write, window, findings } = await open();
  const said: string[] = [];
  const say = (text: string) => void said.push(text);
  await write(2);
  await setKeep(DAY_MS);
  await write(1);
  const { fromMs } = await window();
  const [, inside, outside] = await until(client.versions(PATH));
  await until(windows.discard(PATH, outside, "", say));
  for (const options of [{ versions: true, dryRun: true }, { uploads: true }, { versions: true, olderMs: DAY_MS }])
    await until(windows.purge("/", { ...options, versioned: ["/kept"] }, "", say));
  await setKeep(2 * DAY_MS);
  expect([(await window()).fromMs, said, await findings()]).toEqual([fromMs, [expect.stringContaining("would start")], []]);
  const beforeMs = runtime.clock.wallMs();
  await until(windows.discard(PATH, inside, "", say));
  expect((await window()).fromMs).toBeGreaterThan(beforeMs);
  const laterMs = runtime.clock.wallMs();
  await until(windows.restart("kept", ""));
  expect((await window()).fromMs).toBeGreaterThan(laterMs);

  await until(windows.close("kept", ""));
  expect(await findings()).toMatchObject([{ kind: "window-closed", fix: [expect.stringContaining("kept --keep 2d ")] }]);
  await setKeep(2 * DAY_MS);
  expect(await window()).toBeDefined();
});

test("a discard that a read-only copy refuses leaves its window as it is", async () => {
  const { client, runtime, until, codeOf, buckets, setKeep, write, numbers } = await open();
  await setKeep(DAY_MS);
  await write(3);
  await until(buckets.changeEverywhere("kept", () => ({ copyOf: "http://source.invalid/kept" }), ""));
  const [before, [, inside]] = [await until(buckets.readSettings("kept")), await until(client.versions(PATH))];
  const windows = new Windows(withBucketRules(client, runtime), runtime);
  expect(await codeOf(windows.discard(PATH, inside, "", () => {}))).toBe("NOT_ALLOWED");
  expect([await until(buckets.readSettings("kept")), await numbers()]).toEqual([before, [3, 2, 1]]);
  expect(before?.keep?.sinceMs).toBeNumber();
});

test("a discard with a token that cannot read the bucket's settings is refused only while the bucket keeps its past", async () => {
  const { client, runtime, until, codeOf, setKeep, write, numbers } = await open();
  const denied = new Buckets(client, runtime);
  denied.readSettings = () => Promise.reject(new QdfsError("ACCESS_DENIED", "no access"));
  const discard = (version) => codeOf(new Windows(client, runtime, denied).discard(PATH, version, "", () => {}));
  await setKeep(DAY_MS);
  await write(5);
  const versions = await until(client.versions(PATH));
  for (const version of versions) expect(await discard(version)).toBe("ACCESS_DENIED");
  expect(await numbers()).toEqual([5, 4, 3, 2, 1]);
  await setKeep(0);
  await discard(versions[0]);
  expect((await numbers())[0]).toBe(4);
});

test.if(LONG)("a search by time finds every archived version, also beside gaps", async () => {
  const { client, until, setKeep, write } = await open();
  await setKeep(DAY_MS);
  await write(25);
  const all = await until(client.versions(PATH));
  const gone = all.filter(({ version }) => [1, 9, 10, 15].includes(version));
  for (const version of gone) await until(client.removeVersion(PATH, storedId(version)));
  for (const { version, writtenAtMs } of all) {
    const expected = all.find((one) => one.version <= version && !gone.includes(one));
    expect((await until(client.versionAtTime(PATH, writtenAtMs))).version?.version).toBe(expected?.version);
  }
});

test.if(LONG)("on a full disk, the doctor prints a purge of half of what the window has, each time", async () => {
  const { cluster, runtime, windows, until, setKeep, write, findings, numbers, passDays } = await open();
  await setKeep(30 * DAY_MS);
  await write(2);
  await passDays(5);
  await write(1);
  await passDays(3);
  cluster.disk(1).files.bytesMax = 1;
  for (const { days, left } of [
    { days: 4, left: [3, 2] },
    { days: 2, left: [3] },
  ]) {
    runtime.advance(5_000);
    const command = `qdfs purge /kept --versioned kept --older ${days}d `;
    expect(await findings()).toMatchObject([{ fix: [expect.stringContaining(command)] }]);
    await until(windows.purge("/kept", { versions: true, versioned: ["/kept"], olderMs: days * DAY_MS }, "", () => {}));
    expect(await numbers()).toEqual(left);
  }
});

test.if(LONG)("the doctor reports a backlog until the collector has caught up", async () => {
  const { setKeep, write, findings, passDays, collect, numbers } = await open();
  await setKeep(DAY_MS);
  await write(4_050);
  await passDays(2);
  collect(120_000);
  expect(await findings()).toMatchObject([{ kind: "expiry-backlog" }]);
  collect(20_000);
  expect([await findings(), await numbers()]).toEqual([[], [4_050]]);
});

test("a mount of a time inside the window does not take an older gap for a loss", async () => {
  const { client, runtime, until, setKeep } = await open();
  const path = "/kept/later/a";
  await until(client.put(path, Buffer.alloc(1)));
  const outsideMs = runtime.clock.wallMs();
  await until(client.remove(path));
  const old = await until(client.versions(path));
  await setKeep(DAY_MS);
  const insideMs = runtime.clock.wallMs();
  runtime.advance(10);
  await until(client.put(path, Buffer.alloc(1)));
  for (const version of old) await until(client.removeVersion(path, storedId(version))); // as if they had expired
  const seenAt = async (atMs: number) => {
    const warnings = [];
    const log = { warn: (text) => warnings.push(text) };
    const view = new FilesView(client, undefined, { atMs }, { clock: runtime.clock, timers: runtime.timers, log });
    return [await until(view.findPath(path, {})), (await until(view.findPath("/kept/later", {})))?.type, warnings];
  };
  expect(await seenAt(insideMs)).toEqual([undefined, undefined, []]);
  expect(await seenAt(outsideMs)).toEqual([undefined, "directory", [expect.stringContaining("not kept")]]);
});
