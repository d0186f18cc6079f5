/** Schedules on a cluster in memory, with a virtual clock, and what `doctor`, the console and the metrics say about them. */
import { expect, test } from "bun:test";
import { pause, sleep } from "../../../src/core/base/concurrency/sleep.ts";
import { BACKUP_SCHEDULE } from "../../../src/core/base/register-name.ts";
import { backupFindings, formatBackups } from "../../../src/core/doctor/store-backups.ts";
import { backupRuns, readTarget, recordBackupRun } from "../../../src/frontends/buckets/backup-runs.ts";
import { backupStatuses, readBackups } from "../../../src/frontends/buckets/backup-status.ts";
import { statusOf } from "../../../src/frontends/console/cluster/status.ts";
import { backupMetrics } from "../../../src/frontends/s3/backup-metrics.ts";
import { dueAttempt, parseTimesOfDay } from "../../../src/host/backup-schedule/due.ts";
import { BackupSchedule } from "../../../src/host/backup-schedule/schedule.ts";
import { observationsOf } from "../../core/doctor/fakes.ts";
import { MemoryCluster } from "../../datanode/memory-cluster.ts";
import { LONG } from "../../support/long.ts";

const [MINUTE, HOUR, DAY] = [60_000, 3_600_000, 86_400_000];
const target = "/mnt/usb";
const local = (day: number, hours: number, minutes = 0) => new Date(2026, 0, day, hours, minutes).getTime();

/** Every DataNode makes the minutes of waiting more expensive, so only the long tests always have three. */
async function scheduled({ runMs = 20_000, isReplicated = LONG } = {}) {
  const quorum = isReplicated ? { n: 3, w: 2, r: 2 } : { n: 1, w: 1, r: 1 };
  const cluster = new MemoryCluster({ ...quorum, partitions: LONG ? 64 : 8 });
  const { runtime } = cluster;
  const client = await cluster.client();
  const at = new Date(runtime.clock.wallMs() + 12 * HOUR).toTimeString().slice(0, 5);
  const runs: string[] = [];
  const said: string[] = [];
  const start = (name: string, problem?: string) => {
    const stopping = new AbortController();
    const { signal } = stopping;
    const backUp = async (stop) => {
      runs.push(name);
      await pause(runtime.timers, runMs, stop);
      return stop.aborted ? "interrupted" : problem;
    };
    const running = new BackupSchedule(client, runtime, {
      target,
      at,
      keepMs: 365 * DAY,
      signal,
      backUp,
      say: (text) => said.push(text),
    }).run();
    return () => {
      stopping.abort();
      return cluster.until(running);
    };
  };
  const wait = async (forMs: number) => {
    for (let ms = 0; ms < forMs; ms += 5_000) await cluster.until(sleep(runtime.timers, 5_000));
  };
  const status = async () => await cluster.until(readBackups(client, runtime.clock.wallMs()));
  return { cluster, client, at, runs, said, start, wait, status };
}

test("a server confirms its schedule once, when it starts", async () => {
  const { at, said, start, wait } = await scheduled();
  start("a");
  await wait(2 * MINUTE);
  expect(said.filter((text) => text.startsWith("scheduled"))).toEqual([`scheduled daily at ${at}, to ${target}`]);
});

test("a schedule records its period, so that a run by hand does not expire generations sooner", async () => {
  const { cluster, client, start, wait } = await scheduled();
  start("a");
  await wait(5_000);
  expect((await cluster.until(readTarget(client, target))).schedule.keepMs).toBe(365 * DAY);
});

test("the doctor shows a schedule only while a server has it", async () => {
  const { at, start, wait, status } = await scheduled();
  const [stopFirst, stopLast] = [start("a"), start("b")];
  await wait(30_000);
  await stopFirst();
  await wait(MINUTE + 5_000);
  expect(formatBackups({ backups: await status() })[0]).toContain(`daily at ${at}`);
  await stopLast();
  expect(formatBackups({ backups: await status() })[0]).toContain("no longer scheduled");
  const killed = backupStatuses([{ target, schedule: since(DAY, 3 * HOUR) }], NOW);
  expect(formatBackups({ backups: killed })[0]).toContain("no longer scheduled");
});

test("three machines with the same schedule make one backup", async () => {
  const { runs, start, wait, status } = await scheduled();
  for (const name of ["a", "b", "c"]) start(name);
  await wait(2 * MINUTE);
  expect(runs).toHaveLength(1);
  expect(await status()).toMatchObject([{ target, successAtMs: expect.any(Number), problem: null }]);
});

test("no other machine tries again while a slow backup is still running", async () => {
  const { runs, start, wait } = await scheduled({ runMs: HOUR });
  for (const name of ["a", "b"]) start(name);
  await wait(7 * MINUTE);
  expect(runs).toHaveLength(1);
});

test("a backup stops when its lease is lost, and records no failure", async () => {
  const { cluster, client, said, start, wait } = await scheduled({ runMs: HOUR });
  start("a");
  await wait(10_000);
  await cluster.until(client.put(BACKUP_SCHEDULE, Buffer.from('{"holder":"another"}')));
  await wait(10_000);
  expect(said.at(-1)).toBe("the backup was stopped, because another machine has taken over");
  expect((await cluster.until(readTarget(client, target))).ranAtMs).toBeUndefined();
});

test("a backup goes on while its lease cannot be renewed", async () => {
  const { cluster, runs, said, start, wait } = await scheduled({ runMs: MINUTE, isReplicated: true });
  start("a");
  await wait(5_000);
  for (const node of [1, 2]) cluster.crash(node);
  await wait(30_000);
  for (const node of [1, 2]) cluster.restart(node);
  await wait(35_000);
  expect([runs, said.at(-1)]).toEqual([["a"], "the backup has succeeded"]);
});

test("a failure is reported, and another machine makes the next attempt", async () => {
  const { runs, start, wait, status } = await scheduled();
  start("without the disk", "not mounted");
  await wait(MINUTE);
  expect(backupFindings({ backups: await status() })).toMatchObject([
    { kind: "backup-failed", severity: "warning", examples: ["not mounted"] },
  ]);
  start("with the disk");
  await wait(6 * MINUTE);
  expect(runs).toEqual(["without the disk", "with the disk"]);
  expect(backupFindings({ backups: await status() })).toEqual([]);
});

test("a run that a shutdown interrupts is no failure, and continues at the next start", async () => {
  const { runs, start, wait, status } = await scheduled();
  const stop = start("before");
  await wait(5_000);
  await stop();
  expect(await status()).toMatchObject([{ successAtMs: null, problem: null }]);
  start("after");
  await wait(5_000);
  expect(runs).toEqual(["before", "after"]);
});

test("failures and mistyped targets erase neither the last success nor a pin, and no password is stored", async () => {
  const { cluster, client } = await scheduled();
  const record = (run) => cluster.until(recordBackupRun(client, cluster.runtime, { startedAtMs: 9, ...run }));
  await record({ target: `${target}/`, startedAtMs: 5, pinned: "photos is empty" });
  await record({ target, problem: "full" });
  for (let n = 0; n < 12; n++) await record({ target: `https://me:hunter2@a.example/${n}`, problem: "wrong" });
  expect(await cluster.until(readTarget(client, target))).toMatchObject({ successAtMs: 5, pinned: "photos is empty" });
  const { value } = await cluster.until(backupRuns(client).read());
  expect([value.length, JSON.stringify(value).includes("hunter2")]).toEqual([10, false]);
  await record({ target, pinned: null });
  expect(await cluster.until(readTarget(client, target))).toEqual({ target, successAtMs: 9, ranAtMs: expect.any(Number) });
});

test.each([
  ["before its time", "03:00", local(2, 2, 59), undefined],
  ["at its time", "03:00", local(2, 3), 1],
  ["after the machine was off", "03:00", local(5, 1), 1],
  ["at a second time of day", "3:00, 15:30", local(1, 15, 30), 1],
  ["by a clock that is slightly behind", "03:00", local(1, 2, 58), undefined],
  ["after a wrong clock was set back", "03:00", local(-300, 12), 1],
])("whether a backup is due %s", (_name, at, nowMs, expected) => {
  expect(dueAttempt({ target, successAtMs: local(1, 3) }, parseTimesOfDay(at), nowMs)).toBe(expected);
});

test("a failing backup is tried six times a day", () => {
  const attempts = [];
  for (let atMs = local(1, 3); atMs <= local(2, 3); atMs += MINUTE) {
    const number = dueAttempt({ target, attempt: attempts.at(-1) }, [180], atMs);
    if (number !== undefined) attempts.push({ number, atMs });
  }
  expect(attempts.map(({ atMs }) => (atMs - local(1, 3)) / MINUTE)).toEqual([0, 5, 20, 65, 200, 605, 1_440]);
});

test.each(["", "3", "24:00", "03:60", "03:00,", "0 3 * * *"])("%j is no time of day", (text) => {
  expect(() => parseTimesOfDay(text)).toThrow("--backup-at takes");
});

const NOW = local(20, 12);
const ran = (agoMs: number) => ({ target, ranAtMs: NOW - agoMs, successAtMs: NOW - agoMs });
const since = (agoMs: number, seenAgoMs = 0) => ({
  at: "03:00",
  sinceMs: NOW - agoMs,
  startedAtMs: NOW - agoMs,
  seenAtMs: NOW - seenAgoMs,
});

test.each([
  ["a new schedule", [{ target, schedule: since(HOUR) }], []],
  ["a schedule that never ran", [{ target, schedule: since(2 * DAY) }], ["warning backup-overdue"]],
  ["a schedule whose server is gone", [{ ...ran(2 * DAY), schedule: since(9 * DAY, 2 * DAY) }], ["warning backup-overdue"]],
  ["a schedule that was given up", [{ ...ran(9 * DAY), schedule: since(20 * DAY, 9 * DAY) }], ["note backup-old"]],
  [
    "a corrected target",
    [
      { ...ran(0), schedule: since(0) },
      { target: "/typo", ranAtMs: NOW - HOUR, problem: "no", schedule: since(HOUR, HOUR) },
    ],
    [],
  ],
  ["a retired disk", [ran(HOUR), { ...ran(9 * DAY), target: "/old", problem: "full" }], []],
  ["one of two targets failing", [ran(HOUR), { ...ran(DAY), target: "/other", problem: "full" }], ["warning backup-failed"]],
  ["a daily cron job", [{ ...ran(2 * DAY), cron: { expression: "0 3 * * *", seenAtMs: NOW } }], ["warning backup-overdue"]],
  ["a weekly cron job", [{ ...ran(6 * DAY), cron: { expression: "0 3 * * 0", seenAtMs: NOW } }], []],
  ["expiry that is held back", [{ ...ran(HOUR), heldBack: "a clock has jumped" }], ["note backup-expiry-held"]],
  ["a pin", [{ ...ran(HOUR), pinned: "photos is empty" }], ["warning backup-pinned"]],
  ["a success in the future", [ran(-DAY)], ["warning backup-failed"]],
])("the doctor's findings about %s", (_name, records, expected) => {
  const findings = backupFindings({ backups: backupStatuses(records, NOW) });
  expect(findings.map(({ severity, kind }) => `${severity} ${kind}`)).toEqual(expected);
});

test("the doctor, the console and the metrics show the same age, and tell none from unknown", () => {
  const backups = backupStatuses([{ ...ran(3 * HOUR), schedule: since(DAY), problem: "full" }], NOW);
  expect(formatBackups({ backups })).toEqual(["backup to /mnt/usb, daily at 03:00: the last success was 3 h ago"]);
  expect(backupMetrics(backups, 2_000)).toContain('qdfs_store_backup_age_seconds{target="/mnt/usb"} 10802\n');
  expect([backups, [], undefined].map((backups) => statusOf({ ...observationsOf({}), backups }).backup)).toEqual([
    { newest: { target, ageMs: 3 * HOUR }, hasProblem: true },
    { newest: null, hasProblem: false },
    null,
  ]);
});
