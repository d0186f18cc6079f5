/** Wrong clocks in a simulated cluster without random faults (P59). */

import { expect, test } from "bun:test";
import { warmUpChecksums } from "../../src/core/base/checksum.ts";
import { bucketName } from "../../src/core/base/register-name.ts";
import { DAY_MS } from "../../src/core/base/units.ts";
import { LOCK } from "../../src/core/cluster/retention/locks.ts";
import { withClusterTime } from "../../src/core/cluster/time/running-time.ts";
import { clockFindings } from "../../src/core/doctor/clocks.ts";
import { CLOCK_AGREEMENT_MS, CLOCK_CHECK_MS } from "../../src/core/limits.ts";
import { Buckets } from "../../src/frontends/buckets/buckets.ts";
import { idOf, NULL, storedId, storedVersions } from "../../src/frontends/buckets/versions.ts";
import { shareLink } from "../../src/frontends/iam/keys/share-link.ts";
import { addUser } from "../../src/frontends/iam/users/changes.ts";
import { UserRegister } from "../../src/frontends/iam/users/register.ts";
import { LONG } from "../support/long.ts";
import { codeFrom } from "../support/refusal.ts";
import { collectingCluster, HOUR_MS } from "./garbage/collecting-cluster.ts";
import { MemoryCluster } from "./memory-cluster.ts";

const YEAR_MS = 365 * DAY_MS;
const BYTES = new Uint8Array(3);
/** Enough files that each DataNode is the home of some. */
const PATHS = Array.from({ length: 12 }, (_, index) => `/b/${index}`);

/** A cluster whose DataNodes are on these machines, with files that are locked for a day. */
async function withLockedFiles(...machines: string[]) {
  const { cluster, client, skip, run } = await collectingCluster({
    n: 3,
    w: 2,
    r: 2,
    partitions: 64,
    nodes: machines.length,
    machines,
  });
  const { clock } = cluster.runtime;
  const lock = { [LOCK.MODE]: "COMPLIANCE", [LOCK.UNTIL]: new Date(clock.wallMs() + DAY_MS).toISOString() };
  const each = <T>(run: (path: string) => Promise<T>): Promise<T[]> => cluster.until(Promise.all(PATHS.map(run)));
  await each((path) => client.put(path, BYTES, { headers: () => lock }));
  const discard = async (path: string) => {
    const { version, operation } = (await client.versions(path))[0];
    return (await codeFrom(client.removeVersion(path, { version, random: operation.random }))) ?? "discarded";
  };
  const timeErrorMs = async (path: string) => {
    await client.put(`${path}.new`, BYTES);
    return Math.abs((await client.versions(`${path}.new`))[0].writtenAtMs - clock.wallMs());
  };
  return {
    cluster,
    client,
    each,
    skip,
    run,
    settle: () => cluster.runtime.advance(3 * CLOCK_CHECK_MS),
    discards: async () => [...new Set(await each(discard))],
    timeErrorMs: async () => Math.max(...(await each(timeErrorMs))),
    findings: async () => clockFindings(await cluster.until(client.examine())),
    alarms: (node: number) =>
      [
        ...cluster
          .member(node)
          .node.metrics()
          .matchAll(/^qdfs_alarms\{kind="(.*)"/gm),
      ]
        .map(([, kind]) => kind)
        .sort(),
  };
}

test.each(LONG ? [YEAR_MS, -YEAR_MS] : [YEAR_MS])(
  "one machine of three is outvoted although it has most DataNodes (%d ms)",
  async (skewMs) => {
    const { cluster, settle, discards, timeErrorMs, findings, alarms } = await withLockedFiles(
      "big",
      "big",
      "big",
      "two",
      "three",
    );
    cluster.skewClock(1, skewMs);
    settle();
    expect(await discards()).toEqual(["NOT_ALLOWED"]);
    expect(await timeErrorMs()).toBeLessThan(1_000);
    expect([alarms(2), alarms(4)]).toEqual([["clock"], []]);
    expect(await findings()).toMatchObject([{ kind: "clock-skew", fix: ["timedatectl set-ntp true   # set the clock on big"] }]);
    cluster.skewClock(1, 0);
    settle();
    expect([alarms(2), await findings()]).toEqual([[], []]);
  },
);

test("a new disk that was cut off for a minute does not date versions by its own clock", async () => {
  const { cluster, timeErrorMs } = await withLockedFiles("one", "two", "three");
  const cut = (dropShare: number): void => {
    for (const other of ["dn-2", "dn-3"]) cluster.network.link("dn-1", other).dropShare = dropShare;
  };
  cluster.crash(1);
  await cluster.until(cluster.disk(1).store.commit({ accepts: [], trims: [], chunks: [], droppedChunks: [], writtenAtMs: 0 }));
  cluster.skewClock(1, -YEAR_MS);
  cut(1);
  cluster.restart(1);
  cluster.runtime.advance(61_500);
  cut(0);
  expect(await timeErrorMs()).toBeLessThan(CLOCK_AGREEMENT_MS);
});

test("disks that know no time do not wait for a wiped disk, whose address a new one has taken", async () => {
  await warmUpChecksums(8);
  const cluster = new MemoryCluster();
  for (const node of [1, 2, 3]) cluster.crash(node);
  for (const { store } of [cluster.disk(1), cluster.disk(2)])
    await cluster.until(store.commit({ accepts: [], trims: [], chunks: [], droppedChunks: [], writtenAtMs: 0 }));
  cluster.wipe(3);
  cluster.skewClock(1, DAY_MS);
  for (const node of [3, 1, 2]) cluster.restart(node);
  cluster.runtime.advance(3 * CLOCK_CHECK_MS);
  const client = await cluster.client();
  expect(await cluster.until(client.put("/f", BYTES))).toMatchObject({ version: 1 });
});

test("disks that know no time wait for a DataNode that holds data, and name the command that ends the wait", async () => {
  const { cluster, client, timeErrorMs } = await withLockedFiles("one", "one", "one");
  for (const node of [1, 2, 3]) cluster.crash(node);
  for (const { store } of [cluster.disk(2), cluster.disk(3)])
    await cluster.until(store.commit({ accepts: [], trims: [], chunks: [], droppedChunks: [], writtenAtMs: 0 }));
  cluster.skewClock(1, -YEAR_MS);
  for (const node of [2, 3]) cluster.restart(node);
  cluster.runtime.advance(10_000);
  const { message = "written" } = await cluster.until(client.put("/f", BYTES).catch((error) => error));
  expect(message).toContain("qdfs remove --dead dn-1");
  expect(message.length).toBeLessThan(200);
  cluster.restart(1);
  expect(await timeErrorMs()).toBeLessThan(CLOCK_AGREEMENT_MS);
});

test("without agreement, the cluster keeps its data, serves, and raises an alarm", async () => {
  const { cluster, client, settle, discards, timeErrorMs, findings, alarms } = await withLockedFiles("one", "two", "three");
  cluster.skewClock(1, YEAR_MS);
  cluster.skewClock(2, 2 * YEAR_MS);
  cluster.runtime.advance(70_000);
  expect(await cluster.until(codeFrom(client.confirmClock(cluster.runtime.clock.wallMs() + YEAR_MS)))).toBe("WRONG_STATE");
  expect(await cluster.until(codeFrom(client.purge("/", { versions: true, olderMs: 1 })))).toBe("WRONG_STATE");
  expect(await discards()).toEqual(["NOT_ALLOWED"]);
  expect(await timeErrorMs()).toBeLessThan(1_000);
  expect(alarms(3)).toEqual(["cluster-time"]);
  expect((await findings()).map(({ kind }) => kind)).toEqual(["clock-skew", "clock-skew", "cluster-time"]);
  cluster.skewClock(2, YEAR_MS);
  settle();
  expect(await discards()).toEqual(["discarded"]);
});

test("a single machine ends no lock by a jump, also after a restart, until the doctor's command confirms it", async () => {
  const { cluster, client, settle, discards, findings, alarms } = await withLockedFiles("one", "one", "one");
  cluster.runtime.wallSkewMs = 30 * DAY_MS;
  settle();
  for (const node of [1, 2, 3]) cluster.crash(node);
  for (const node of [1, 2, 3]) cluster.restart(node);
  settle();
  expect(await discards()).toEqual(["NOT_ALLOWED"]);
  expect(alarms(1)).toEqual([]);
  const behindMs = cluster.runtime.clock.wallMs() - (await cluster.until(client.freshTimeMs()));
  expect(behindMs / DAY_MS).toBeCloseTo(0);

  const [jump] = await findings();
  expect(jump.severity).toBe("note");
  const shownMs = Date.parse(/^qdfs confirm-clock (\S+)/.exec(jump.fix[1])?.[1] ?? "");
  expect(await cluster.until(codeFrom(client.confirmClock(shownMs - 30 * DAY_MS)))).toBe("WRONG_STATE");
  cluster.crash(3);
  expect((await cluster.until(client.confirmClock(shownMs))).map(({ outcome }) => outcome)).toEqual([
    "confirmed",
    "confirmed",
    "absent",
  ]);
  cluster.restart(3);
  settle();
  expect([await discards(), alarms(3), await findings()]).toEqual([["discarded"], [], []]);
});

test.each([
  [1, 2, 3],
  [3, 1, 2],
])("a disk that has missed a jump does not take it for downtime (start order %d, %d, %d)", async (...order) => {
  const { cluster, settle, discards } = await withLockedFiles("one", "one", "one");
  cluster.crash(3);
  cluster.runtime.wallSkewMs = 30 * DAY_MS;
  settle();
  for (const node of [1, 2]) cluster.crash(node);
  for (const node of order) cluster.restart(node);
  settle();
  expect(await discards()).toEqual(["NOT_ALLOWED"]);
});

test("after a jump, new locks and deletions age by the elapsed time, and older ones do not age by the jump", async () => {
  const { cluster, client, settle } = await withLockedFiles("one", "one", "one");
  const write = async (path: string) => {
    const until = new Date(cluster.runtime.clock.wallMs() + 30_000).toISOString();
    await client.put(path, BYTES, { headers: () => ({ [LOCK.MODE]: "COMPLIANCE", [LOCK.UNTIL]: until }) });
    await client.put(`/trash${path}`, BYTES);
    await client.remove(`/trash${path}`);
    const id = storedId((await client.versions(path))[0]);
    return () => cluster.until(codeFrom(client.removeVersion(path, id)));
  };
  const due = async () =>
    (await cluster.until(client.purge("/trash", { trash: true, olderMs: 30_000, dryRun: true }))).trashFiles;
  const discardOld = await cluster.until(write("/old"));
  cluster.runtime.wallSkewMs = 3 * DAY_MS;
  const discardNew = await cluster.until(write("/new"));
  settle();
  expect([await discardOld(), await discardNew(), await due()]).toEqual(["NOT_ALLOWED", "NOT_ALLOWED", 0]);
  cluster.runtime.advance(30_000);
  expect([await discardOld(), await discardNew(), await due()]).toEqual([undefined, undefined, 2]);
});

const MORE_EVENTS = [
  "ahead on right write",
  "ahead on right write on write",
  "on ahead write right off on write",
  "on ahead off null on right write",
  "on write behind confirm write off",
];

test.each([
  "ahead on right write off",
  "on ahead write right off",
  "ahead on right upgrade write",
  "behind on confirm write",
  ...(LONG ? MORE_EVENTS : []),
])("no step of the clock makes a versioned bucket drop a version: %s", async (events) => {
  const { cluster, client, settle } = await withLockedFiles("one", "one", "one");
  const { runtime } = cluster;
  const buckets = new Buckets(client, runtime);
  await cluster.until(client.put(bucketName("/vault"), Buffer.from(JSON.stringify({ versioned: [] }))));
  const write = async () => {
    for (let count = 0; count < 25; count += 1) await cluster.until(client.put("/vault/key", BYTES));
  };
  const loseRecordOfSteps = async () => {
    const writes = { accepts: [], trims: [], chunks: [], droppedChunks: [], clockSteps: "{}" };
    for (const node of [1, 2, 3]) cluster.crash(node);
    for (const node of [1, 2, 3]) await cluster.until(cluster.disk(node).store.commit(writes));
    for (const node of [1, 2, 3]) cluster.restart(node);
  };
  for (const event of events.split(" ")) {
    if (event === "write") await write();
    else if (event === "null") await cluster.until(client.put("/vault/key", BYTES));
    else if (event === "upgrade") await loseRecordOfSteps();
    else if (event === "confirm") await cluster.until(client.confirmClock(runtime.clock.wallMs()));
    else if (event === "on" || event === "off") await cluster.until(buckets.setVersioning("vault", event === "on", ""));
    else runtime.wallSkewMs = { ahead: YEAR_MS, behind: -2 * DAY_MS }[event] ?? 0;
    settle();
  }
  const writtenCount = (await cluster.until(client.versions("/vault/key")))[0].version;
  await write();
  const periods = await cluster.until(buckets.versioned("vault"));
  const kept = await cluster.until(Array.fromAsync(storedVersions({ client }, "/vault/key")));
  const listed = kept.filter((one) => one.version <= writtenCount && idOf(periods, one) !== NULL);
  expect(listed.length).toBe(writtenCount - Number(events.includes("null")));
});

test("links and users are dated by the cluster time, whatever the caller's clock shows", async () => {
  await warmUpChecksums(8);
  const cluster = new MemoryCluster({ n: 3, w: 2, r: 2, isOpen: true });
  const client = await cluster.client();
  const { clock } = cluster.runtime;
  const runtime = withClusterTime(cluster.runtime, () => clock.wallMs() + YEAR_MS);
  await cluster.until(client.put("/b/a", BYTES));
  const signer = { key: { accessKey: "anna", secretKey: "annas-secret" }, ofUser: { expiresAtMs: 0 } };
  const wanted = { path: "/b/a", endpoint: "http://127.0.0.1:9000", region: "us-east-1", lifetimeMs: DAY_MS, ...signer };
  const link = await cluster.until(shareLink(client, runtime, wanted));
  const register = new UserRegister(client, runtime, undefined);
  const { after } = await cluster.until(register.change(addUser("anna", "annas-secret"), { isS3Key: () => false }));
  const daysFromNow = (timeMs = 0): number => Math.round(Math.abs(timeMs - clock.wallMs()) / DAY_MS);
  expect([daysFromNow(link.untilMs), daysFromNow(after.users.get("anna")?.createdAtMs)]).toEqual([1, 0]);
});

test("a clock that is a year ahead removes no object, old version, deleted file or upload", async () => {
  const { cluster, client, each, skip, run } = await withLockedFiles("one", "two", "three");
  const afterMs = 90 * DAY_MS;
  const lifecycle = [{ id: "all", prefix: "", tags: {}, expireAfterMs: afterMs, discardAfterMs: afterMs, abortAfterMs: afterMs }];
  await cluster.until(client.put(bucketName("/c"), Buffer.from(JSON.stringify({ versioned: [{ fromMs: 0 }], lifecycle }))));
  const uploads = await each(async (path) => {
    for (const directory of ["/c", "/c", "/deleted"]) await client.put(directory + path, BYTES);
    await client.remove(`/deleted${path}`);
    return await client.uploads.begin(`/c${path}`, {}, "");
  });
  cluster.skewClock(1, YEAR_MS);
  await run("tombstone-collector");
  skip(HOUR_MS); // a tombstone is watched for an hour first
  for (const collector of ["tombstone-collector", "lifecycle"]) await run(collector);
  for (const directory of ["/c", "/deleted"])
    expect(await each(async (path) => (await client.versions(directory + path).catch(() => [])).length)).toEqual(
      PATHS.map(() => 2),
    );
  for (const upload of uploads) expect(await cluster.until(codeFrom(client.uploads.attributes(upload)))).toBeUndefined();
});
