/** Nothing expires by accident: the remembered period, the two clocks, and pins. */
import { expect, mock, test } from "bun:test";
import { expireGenerations } from "../../../../src/cli/transfers/backup-inspect.ts";
import { QdfsError } from "../../../../src/core/base/errors.ts";
import { BACKUP_COUNTERS } from "../../../../src/core/base/register-name.ts";
import { padded } from "../../../../src/host/backup/format/records.ts";
import { readRetention } from "../../../../src/host/backup/format/retention.ts";
import { chooseGeneration } from "../../../../src/host/backup/restore/selection.ts";
import { expireOnly } from "../../../../src/host/backup/save/expire.ts";
import { initBackup } from "../../../../src/host/backup/save/init.ts";
import { BackupLock } from "../../../../src/host/backup/save/lock.ts";
import { Losses } from "../../../../src/host/backup/save/losses.ts";
import { impliedPeriod, judgeAge } from "../../../../src/host/backup/save/period.ts";
import { judgeLosses } from "../../../../src/host/backup/save/routine.ts";
import { codeFrom } from "../../../support/refusal.ts";
import { openSite } from "./site.ts";

const DAY = 86_400_000;
const NO_FLAG = { keepMs: undefined, defaultKeepMs: 0 };
const pinned = ({ generation }) => generation.pins.map((pin) => Number.parseInt(pin.generation, 10));
const failing = (prefix: string) => async (what, operation) => {
  if (what.startsWith(prefix)) throw new QdfsError("LOCAL_FILE", "the disk reports an error");
  return operation();
};
const scheduled = (keepMs, target = "/here", rest = {}) => ({
  records: [{ target, schedule: { keepMs, seenAtMs: 0, ...rest } }],
});

test.each([
  ["nothing is known", {}, 30],
  ["one is remembered", { remembered: 7 }, 7],
  ["the schedule has a shorter one", { remembered: 365, ...scheduled(7) }, 365],
  ["the schedule has a longer one", { remembered: 30, ...scheduled(365) }, 365],
  ["a stopped schedule had a longer one", { remembered: 7, ...scheduled(365, "/here", { stoppedAfterMs: 0 }) }, 7],
  ["only the schedule has one", scheduled(7), 7],
  ["the schedule has no flag", scheduled(null), 30],
  ["the schedule is one of 0.5.0", scheduled(undefined), undefined],
  ["a schedule under another name has a longer one", scheduled(365, "/there"), 365],
  ["a schedule under another name has a shorter one", scheduled(7, "/there"), 30],
  ["a backup without one is adopted", { adopts: true, ...scheduled(7) }, undefined],
])("the period of a run without --keep if %s", (_, sources, expected) => {
  expect(impliedPeriod({ defaultKeepMs: 30, records: [], target: "/here", nowMs: 0, ...sources })).toBe(expected);
});

test.each([
  [31, 31, "old"],
  [400, 8, "disputed"],
  [8, 400, "disputed"],
  [31, Number.NaN, "disputed"],
  [30.001, 29.999, "young"],
  [20, 0, "young"],
])("with 30 days, a recorded age of %p and a file age of %p days is %s", (recorded, file, expected) => {
  expect(judgeAge({ keepMs: 30 * DAY }, recorded * DAY, file * DAY)).toBe(expected);
});

test("the period outlasts an interruption, a jump of a clock and the loss of its file, until a flag shortens it", async () => {
  const { target, backup, save, ...site } = await openSite();
  const expire = (keepMs?) => expireOnly(backup, new BackupLock(target, site.runtime.timers), keepMs);
  expect(await codeFrom(save({ keepMs: DAY, around: failing("put generations/") }))).toBe("LOCAL_FILE");
  for (let run = 0; run < 8; run++) expect(await save(NO_FLAG)).toMatchObject({ expiredGenerations: 0, heldBack: null });
  target.nowMs += 400 * DAY;
  expect((await save(NO_FLAG)).heldBack).toContain("2 generations");
  expect([(await expire()).expiredGenerations, (await expire(0)).expiredGenerations]).toEqual([0, 2]);
  expect((await readRetention(backup, undefined)).keepMs).toBe(DAY);
  target.files.delete("retention");
  for (let run = 0; run < 2; run++)
    expect(await save(NO_FLAG)).toMatchObject({ expiredGenerations: 0, heldBack: expect.stringContaining("lost or damaged") });
  const failLater = mock();
  await expireGenerations({ row() {}, failLater }, backup);
  expect(failLater.mock.calls).toMatchObject([[{ code: "INCOMPLETE" }]]);
  expect(await save({ keepMs: 0 })).toMatchObject({ expiredGenerations: 3, heldBack: null });
});

test("a shorter period that deletes generations at once needs --yes, and the run still saves one", async () => {
  const { backup, save } = await openSite();
  await save({ keepMs: 2 * DAY });
  for (let run = 0; run < 7; run++) expect(await save({ keepMs: DAY, yes: false })).not.toHaveProperty("needsYes");
  expect(await save({ keepMs: 0, yes: false })).toMatchObject({ expiredGenerations: 0, needsYes: true });
  expect((await readRetention(backup, undefined)).keepMs).toBe(DAY);
  expect(await save({ keepMs: 0, yes: true })).toMatchObject({ expiredGenerations: 3 });
  expect((await readRetention(backup, undefined)).keepMs).toBe(0);
});

// Each word is the bucket on one night. A letter is the content of a file, "0" is an empty file, and "-" a missing one.
test.each([
  ["a nightly dump", "a b c d e", [1]],
  ["a nightly dump with a new name", "a- -b c- -d", [1]],
  ["a dump that pauses for a weekend", "a b c c c d e", [1]],
  ["a weekly dump", "a b b b b b b b c c c c c c c d", [1, 8]],
  ["a dump that disappears", "a b c d -", [1, 4]],
  ["a dump that becomes empty", "a b c d 0", [1, 4]],
  ["a bucket whose routine has ended", "a b c c c c c d", [1, 7]],
  ["a small bucket that is renamed and encrypted", "aa-- aa-- --bb", [2]],
  ["an edit of the smaller of two files", "a0 ab", []],
  ["the replacement of the larger of two files", "a0 b0", [1]],
  ["less than half being replaced", "aaaaaaaaaa bbbbaaaaaa", []],
  ["half being replaced or gone", "aaaaaaaaaa bbb--aaaaa", [1]],
])("the generations that are pinned by %s", (_, history, expected) => {
  const line = (sha256) =>
    sha256 === "-" ? undefined : { versions: [{ kind: "file", sizeBytes: Number(sha256 !== "0"), pieces: [{ sha256 }] }] };
  const [nights, pins] = [history.split(" "), []];
  let earlier = [];
  for (let after = 1; after < nights.length; after++) {
    const losses = new Losses();
    for (const [at, file] of [...nights[after]].entries()) losses.compare(`/b/${at}`, line(nights[after - 1][at]), line(file));
    const { unusual, replacements } = judgeLosses(losses.large(), earlier, pins, { after, atMs: after * DAY });
    if (unusual.length > 0) pins.push({ generation: padded(after) });
    earlier = replacements;
  }
  expect(pinned({ generation: { pins } })).toEqual(expected);
});

test("a pin names its buckets and is released alone, and an exemption lasts until it is undone", async () => {
  const { save, put, until, client } = await openSite();
  const remove = (...buckets) => until(Promise.all(buckets.map((bucket) => client.remove(`/${bucket}/file`))));
  for (const bucket of "abcde") await put(`/${bucket}/file`, "x");
  await save({ exempts: ["/c/", "/d/"] });
  await remove("a", "b", "c");
  await put("/e/file", "y");
  expect((await save()).generation.pins[0]?.why.match(/\/.\//g).sort()).toEqual(["/a/", "/b/", "/e/"]);
  await put("/e/file", "z");
  expect(pinned(await save())).toEqual([1]);
  await remove("d");
  expect(pinned(await save({ unexempts: ["/d/"] }))).toEqual([1, 3]);
  expect(pinned(await save({ releases: [1] }))).toEqual([3]);
});

test("a store that has gone back pins the newer generation once, and one that has missed a count pins nothing", async () => {
  const { save, put, ...site } = await openSite();
  await save();
  const heal = site.intercept("put", () => Promise.reject(new QdfsError("CORRUPT", "the write has failed")));
  await save();
  heal();
  expect([site.warnings.join(), pinned(await save())]).toEqual([expect.stringContaining("may not notice"), []]);
  await put(BACKUP_COUNTERS, JSON.stringify([{ backupId: site.backup.id, runs: 1 }]));
  expect(await codeFrom(save({ around: failing("put generations/") }))).toBe("LOCAL_FILE");
  expect([pinned(await save()), pinned(await save())]).toEqual([[3], [3]]);
});

test("--init can be repeated until there is a generation, which its start time then selects", async () => {
  const { client, runtime, target, backup, until, save } = await openSite();
  const init = () => until(initBackup(client, runtime, target, undefined));
  expect((await init()).id).toBe(backup.id);
  const { generation } = await save();
  expect(await codeFrom(init())).toBe("ALREADY_EXISTS");
  const slow = { ...generation, startedAtMs: 5_500, finishedAtMs: 60_000 };
  await backup.writeText(`generations/${slow.name}`, Buffer.from(JSON.stringify(slow)));
  expect((await chooseGeneration(backup, { atMs: 5_000 })).name).toBe(slow.name);
  expect(await codeFrom(chooseGeneration(backup, { atMs: 4_000 }))).toBe("NOT_FOUND");
});

test.each(["generations/", "packs/"])("expiry deletes no more %s once a signal has released the lock", async (folder) => {
  const { target, backup, runtime, save } = await openSite();
  for (let run = 0; run < 9; run++) await save({ keepMs: DAY });
  for (let id = 0; id < 20; id++) await target.put(`packs/${String(id).padStart(32, "0")}`, "unused");
  const [lock, unlocked] = [new BackupLock(target, runtime.timers), []];
  target.around = async (what, operation) => {
    if (!what.startsWith(`delete ${folder}`)) return operation();
    if (!lock.isHeld) unlocked.push(what);
    operation();
    await lock.release();
  };
  expect([await codeFrom(expireOnly(backup, lock, 0)), unlocked]).toEqual(["CONFLICT", []]);
});
